"""Settings for extracting the poses and the flow of whole videos, without any evaluation.

Three entry points share these settings: the function `video_poses`, the command `flowpose`, and the
workflow's rule `extract`, which processes a data set on a cluster.
"""

from typing import Annotated, Any, Literal

from pydantic import Field

from flowpose._utils.validation import Model
from flowpose.limits import MAX_SHARDS
from flowpose.settings.fields import Count, Height, Positive, Side, Text
from flowpose.settings.merging import get_value
from flowpose.settings.parts import DENSEFLOW_BOUND_PX, WORKING_SIDE_PX

FlowExport = Literal["flo", "kitti", "denseflow"]
Export = Literal["bvh", "glb", "trc", "c3d", "openpose", "coco", "overlay", FlowExport]


def only_guides(flow: Any) -> bool:
    """Tell whether the setting `flow` only configures how poses are used to improve the flow.

    The setting `flow` can both choose a flow estimator and configure this improvement. A value such
    as `{"use_pose_motion": False}` does only the latter. The caller then uses the default
    estimator, dense inverse search (DIS).

    Args:
        flow: The value of the setting `flow` as the user wrote it, before validation.

    Returns:
        True for a non-empty dictionary with no keys but `crop_area_px`, `use_pose_motion` and
        `fusion`.
    """
    names = flow.keys() if isinstance(flow, dict) else set()
    return bool(names) and names <= {"crop_area_px", "use_pose_motion", "fusion"}


class PeopleSettings(Model):
    """The keyword arguments of `video_poses`, which tracks people and estimates their poses.

    `video_poses` describes each argument. The fields of type `Any` are not validated here. Other
    settings classes, such as `VideoSettings`, validate them later.
    """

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
    trust_inputs: bool = False
    device: Literal["auto", "cpu", "cuda"] = "auto"


class ExtractionSettings(PeopleSettings):
    """The options of the command-line tool `flowpose`, which extracts poses and flow from videos.

    The options for the poses are inherited. This class adds those for the optical flow and for the
    output files.

    Attributes:
        flow: The optical flow estimator: a name such as "dis" or "raft", or a dictionary of its
            settings.
        max_side: The maximum length in px of the frames' longer side for computing the flow. A
            larger video is scaled down.
        jobs: The number of videos to process in parallel. For a single video, it is the number of
            frame pairs whose flow is computed in parallel.
        exports: The additional file formats to write, such as "bvh" or "flo".
        bound: The largest displacement in px that the export format "denseflow" (flow as JPEG
            images) can store. Larger values are clipped.
        page: Whether to write the web page that shows the results.
    """

    flow: Any = "dis"
    max_side: Side | None = WORKING_SIDE_PX
    jobs: Count | None = None
    exports: list[Export] = Field(default_factory=list)
    bound: Positive = DENSEFLOW_BOUND_PX
    page: bool = True

    @property
    def has_other_network(self) -> bool:
        """Whether these settings select a neural network that the default pipeline does not use.

        This is the case with a flow network such as RAFT, a user's own pose model, or a person
        detector other than MediaPipe's. Such networks need PyTorch, more memory and possibly a GPU.
        """
        names = [
            get_value(self.estimator, key) for key in ("model", "pose.model", "keypoints.model")
        ]
        is_dis = "dis" in (self.flow, get_value(self.flow, "model")) or only_guides(self.flow)
        return any(names) or not is_dis or self.detector != "mediapipe"

    def for_clips(self) -> "ExtractionSettings":
        """Derive the settings for a single video from the settings of a whole data set.

        Returns:
            A copy without the settings for distributing the work, such as `jobs` and `shards`, and
            without the input and output folders. If the user has requested `exports` and has not
            set `page`, the copy sets `page` to False, so that no web page of results is written.
        """
        names = self.model_fields_set & ExtractionSettings.model_fields.keys() - {"jobs"}
        given = {name: getattr(self, name) for name in names}
        return ExtractionSettings.parse({"page": not self.exports} | given)


class ShardSettings(ExtractionSettings):
    """The config section `extract`, which processes a data set of videos in parallel jobs.

    The section takes the options of the command `flowpose`, and the keys below
    (docs/how-to/data-set.md).

    Attributes:
        videos: The folder with the videos.
        out: The folder for the results.
        shards: The number of jobs among which the videos are divided.
    """

    videos: Text
    out: Text
    shards: Annotated[int, Field(ge=1, le=MAX_SHARDS)] = 20
