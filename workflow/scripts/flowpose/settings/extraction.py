"""The keys of `video_poses`, of the command `flowpose`, and of the rule `extract`."""

from typing import Any, Literal

from pydantic import Field

from flowpose._utils.validation import Model
from flowpose.settings.fields import Count, Height, Positive, Side, Text
from flowpose.settings.merging import get_value
from flowpose.settings.parts import DENSEFLOW_BOUND_PX, WORKING_SIDE_PX

FlowExport = Literal["flo", "kitti", "denseflow"]
Export = Literal["bvh", "trc", "c3d", "openpose", "coco", "mmaction", "overlay", FlowExport, "rgb"]


def only_guides(flow: Any) -> bool:
    """Tell whether the keys of a flow only say how the poses guide it. A video then keeps DIS."""
    names = flow.keys() if isinstance(flow, dict) else set()
    return bool(names) and names <= {"crop_area_px", "use_pose_motion", "fusion"}


class PeopleSettings(Model):
    """The keywords of `video_poses`. Those without a type are validated like a study's keys."""

    people: Count | None = None
    person: Count | None = None
    heights: list[Height] = Field(default_factory=list)
    frames: Any = None
    cuts: Any = "auto"
    crop: Any = None
    fps: Any = None
    rotate: Any = 0
    focal_length: Any = None
    intrinsics: Any = None
    detector: Any = "mediapipe"
    landmarks: Any = None
    estimator: Any = "mediapipe"
    refinement: Any = "guided-sparse"
    device: Literal["auto", "cpu", "cuda"] = "auto"


class ExtractionSettings(PeopleSettings):
    """Those keywords, three of `video_flow`, and the files to write (docs/own-video.md)."""

    flow: Any = "dis"
    max_side: Side | None = WORKING_SIDE_PX
    jobs: Count | None = None
    exports: list[Export] = Field(default_factory=list)
    bound: Positive = DENSEFLOW_BOUND_PX
    page: bool = True
    labels: Text | None = None

    @property
    def has_other_network(self) -> bool:
        """Whether the keys name a flow network, a pose model or a detector, which may be large."""
        names = [
            get_value(self.estimator, key) for key in ("model", "pose.model", "keypoints.model")
        ]
        is_dis = "dis" in (self.flow, get_value(self.flow, "model")) or only_guides(self.flow)
        return any(names) or not is_dis or self.detector != "mediapipe"

    def for_clips(self) -> "ExtractionSettings":
        """Make the settings of each clip of a data set. With exports, pages must be asked for."""
        names = self.model_fields_set & ExtractionSettings.model_fields.keys() - {"jobs"}
        given = {name: getattr(self, name) for name in names}
        return ExtractionSettings.parse({"page": not self.exports} | given)


class ShardSettings(ExtractionSettings):
    """The section `extract` of the workflow's config (docs/data-set.md)."""

    videos: Text
    out: Text
    shards: Count = 20
