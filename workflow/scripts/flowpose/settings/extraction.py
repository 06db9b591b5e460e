"""The keys of `video_poses`, and those of the command `flowpose`."""

from typing import Any, Literal

from pydantic import Field

from flowpose._utils.validation import Model
from flowpose.settings.fields import Count, Height, Side
from flowpose.settings.parts import MAX_PEOPLE, WORKING_SIDE_PX

Export = Literal["bvh", "trc", "c3d", "openpose", "coco", "overlay", "flo", "kitti"]


class PeopleSettings(Model):
    """The keywords of `video_poses`. Those without a type are validated like a study's keys."""

    people: Count = MAX_PEOPLE
    person: Count | None = None
    heights: list[Height] = Field(default_factory=list)
    frames: Any = None
    cuts: Any = "auto"
    crop: Any = None
    fps: Any = None
    focal_length: Any = None
    intrinsics: Any = None
    detector: Any = "mediapipe"
    estimator: Any = "mediapipe"
    refinement: Any = "guided-sparse"
    device: Literal["auto", "cpu", "cuda"] = "auto"


class ExtractionSettings(PeopleSettings):
    """Those keywords, three of `video_flow`, and the files to write (docs/own-video.md)."""

    flow: Any = "dis"
    max_side: Side | None = WORKING_SIDE_PX
    jobs: Count | None = None
    exports: list[Export] = Field(default_factory=list)
    page: bool = True
