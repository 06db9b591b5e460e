"""Settings that describe a video and its camera, and select the frames and person to process.

These settings apply before any pose or flow is estimated, so all methods share them.
"""

from collections.abc import Callable
from typing import Annotated, Any, Literal, Self

from pydantic import Field, Strict, model_validator
from pydantic.json_schema import SkipJsonSchema

from flowpose._utils.validation import Model, expects, make_error
from flowpose.settings.fields import (
    ABOVE_0,
    Count,
    FilePath,
    Height,
    Index,
    NonNegative,
    Positive,
    Side,
)

PersonField = Annotated[Count | Literal["largest"], expects("largest, or a number of at least 1")]
FocalLength = Annotated[
    str,
    Field(pattern=rf"^{ABOVE_0} ?(px|mm)$"),
    expects("a length with its unit, such as 1500 px or 26 mm"),
]
Intrinsics = Annotated[
    tuple[Positive, Positive, Positive, Positive], Strict(False), expects("[fx, fy, cx, cy] in px")
]
CropField = Annotated[
    Annotated[tuple[Index, Index, Count, Count], Strict(False)] | Literal["person"],
    expects("[x, y, width, height] in whole px, or person"),
]
Rotation = Annotated[
    int, Field(ge=0, le=270, multiple_of=90), expects("0, 90, 180 or 270 degrees, clockwise")
]
Cuts = Annotated[
    list[Index] | Literal["auto"], expects("auto, or a list of frame numbers, which may be empty")
]
DetectorField = Annotated[
    Annotated[str, Field(pattern=r"^(mediapipe|[^{}]+\.py:\w+|[\w-][\w.-]*/[\w.-]+)$")]
    | SkipJsonSchema[Callable[..., Any]],
    expects("mediapipe, FILE.py:FUNCTION, or a name such as facebook/detr-resnet-50"),
]

# Pairs of keys in the section `frames` that exclude each other.
ALTERNATIVES = (("step", "rate"), ("width", "max_side"))


class FrameSettings(Model):
    """Settings that select the frames of a video to process, and the size they are scaled to.

    This is the config section `frames`. Only one of `step` and `rate` may be set, and only one of
    `width` and `max_side`.
    """

    first: Index = 1
    """Index of the first frame to process, counted from 0 at `start`."""

    step: Count | None = None
    """Process every n-th frame; 5 unless `rate` is set."""

    rate: Positive | None = None
    """Frames to process per second, roughly; replaces `step`."""

    count: Annotated[int, Field(ge=3), expects("an integer of at least 3")] | None = None
    """Maximum number of frames to process. With this limit, `person: largest` selects the largest
    person at the start of the video, if MediaPipe finds a person there.
    """

    start: NonNegative | None = None
    """Time in the video at which to start, in seconds."""

    end: NonNegative | None = None
    """Time in the video at which to stop, in seconds."""

    width: Side | None = None
    """Width in px to which the cropped frames are scaled."""

    max_side: Side | None = None
    """Scale the cropped frames down to this longer side in px; replaces `width`."""

    jpeg: bool = False
    """`true` compresses a video file's scaled frames as JPEG, as the paper's authors do."""

    @model_validator(mode="after")
    def _check_alternatives(self) -> Self:
        """Reject settings that have both `step` and `rate`, or both `width` and `max_side`."""
        for one, other in ALTERNATIVES:
            if getattr(self, one) is not None and getattr(self, other) is not None:
                both = f"{{{one}: {getattr(self, one)}, {other}: null}}"
                problem = f"cannot be combined with {other}; set one of them to null: frames={both}"
                raise make_error([((one,), problem)])
        return self


class VideoSettings(Model):
    """Settings that describe a video and its camera, and select the frames and person to process.

    In the workflow's config, these keys can be set for all sequences at once, and be overridden for
    each single sequence.
    """

    fps: Positive | None = None
    """True frame rate of the recording in Hz, for a folder of images or a slow-motion video. The
    times and the rate in `frames` then refer to real time.
    """

    rotate: Rotation = 0
    """[Rotate the video](../docs/own-video.md#a-video-on-its-side) clockwise by 90, 180 or 270
    degrees. `crop`, `intrinsics`, estimates and labels then refer to the rotated video.
    """

    focal_length: FocalLength | None = None
    """Focal length with its unit: `1500 px` of the original video, or `26 mm` (35 mm equivalent).
    By default, the file's metadata is used, or 0.85 times the longer side.
    """

    intrinsics: Intrinsics | None = None
    """`[fx, fy, cx, cy]` of a calibrated camera in px of the original video, as in OpenCV. This
    overrides `focal_length`. Human3.6M and 3DPW come with their own intrinsics.
    """

    height: Height | None = None
    """The person's height in m; the guided method scales the joints and trajectory to it."""

    crop: CropField | None = None
    """The region to process: `[x, y, width, height]` in px of the original video, `person` for a
    crop that follows the person, or `null` for the whole image.
    """

    person: PersonField = "largest"
    """The person to process: a number from `people.png`, or `largest` for the one who is largest,
    most central and moves most. People in another tool's keypoints are numbered by the same
    ranking.
    """

    detector: DetectorField = "mediapipe"
    """The [person detector](../docs/detectors.md) of flowpose's tracker: `mediapipe`, your own
    function such as `my.py:build`, or the name of a model on Hugging Face.
    """

    landmarks: FilePath | None = None
    """The file of [another landmark network](../docs/detectors.md#the-landmark-network) of
    MediaPipe, such as `pose_landmark_heavy.tflite`.
    """

    cuts: Cuts = "auto"
    """The first frame of each [shot](../docs/own-video.md#shots) of an edited video, counted from
    0. `auto` detects the cuts, and `[]` treats the video as one continuous shot.
    """

    frames: FrameSettings = Field(default_factory=FrameSettings)
