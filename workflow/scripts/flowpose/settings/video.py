"""Settings that describe a video and its camera, and select the frames and person to process.

These settings apply before any pose or flow is estimated, so all methods share them.
"""

from collections.abc import Callable
from pathlib import Path
from typing import Annotated, Any, Literal, Self

from pydantic import Field, Strict, model_validator
from pydantic.json_schema import SkipJsonSchema

from flowpose._utils.validation import Model, expects, make_error
from flowpose.limits import MAX_SIDE_PX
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
_CropSide = Annotated[int, Field(ge=1, le=MAX_SIDE_PX)]
CropField = Annotated[
    Annotated[tuple[Index, Index, _CropSide, _CropSide], Strict(False)] | Literal["person"],
    expects(f"[x, y, width, height] in whole px up to {MAX_SIDE_PX}, or person"),
]
Rotation = Annotated[
    int, Field(ge=0, le=270, multiple_of=90), expects("0, 90, 180 or 270 degrees, clockwise")
]
Cuts = Annotated[
    list[Index] | Literal["auto"], expects("auto, or a list of frame numbers, which may be empty")
]

# Pairs of keys in the section `frames` that exclude each other.
ALTERNATIVES = (("step", "rate"), ("width", "max_side"))


class DetectorSettings(Model):
    """A user's own person detector, with the files whose change repeats the tracking."""

    model: Annotated[str, Field(pattern=r"^[^{}]+\.py:\w+$")]
    """The function that builds the detector, such as `my.py:build`."""

    weights: FilePath | None = None
    """A file or a folder, whose path is passed as in `build(device, weights)`."""

    files: list[FilePath] = []
    """Further files or folders that the detector reads."""


DetectorField = Annotated[
    Annotated[str, Field(pattern=r"^(mediapipe|[^{}]+\.py:\w+|[\w-][\w.-]*/[\w.-]+)$")]
    | DetectorSettings
    | SkipJsonSchema[Callable[..., Any]],
    expects(
        "mediapipe, FILE.py:FUNCTION, a name such as facebook/detr-resnet-50, "
        "or {model: FILE.py:FUNCTION, weights: FILE, files: [FILE]}"
    ),
]


def unpack_detector(detector: object) -> tuple[Any, str | None, list[str]]:
    """Split the setting `detector` into its name or function, its weights, and further files."""
    if isinstance(detector, DetectorSettings):
        return detector.model, detector.weights, detector.files
    # Hugging Face's library takes a local folder in place of the model of that name.
    if isinstance(detector, str) and "/" in detector and Path(detector).is_dir():
        return detector, detector, []
    return detector, None, []


class FrameSettings(Model):
    """Settings that select the frames of a video to process, and the size they are scaled to.

    This is the config section `frames`. Only one of `step` and `rate` may be set, and only one of
    `width` and `max_side`.
    """

    first: Index = 1
    """Index of the first frame to process. Index 0 is the video's first frame, or the frame at the
    time `start` if that key is set.
    """

    step: Count | None = None
    """Process every n-th frame. With `rate: null`, the default is 5."""

    rate: Positive | None = None
    """Roughly how many frames to process from each second of video. Set either this key or `step`.
    """

    count: Annotated[int, Field(ge=3), expects("an integer of at least 3")] | None = None
    """Maximum number of frames to process. If this key is set, `person: largest` chooses among the
    people at the start of the video. The rest of the video is searched only if nobody is found
    reliably at the start.
    """

    start: NonNegative | None = None
    """Time in the video at which to start, in seconds."""

    end: NonNegative | None = None
    """Time in the video at which to stop, in seconds."""

    width: Side | None = None
    """Width in px to which the cropped frames are scaled."""

    max_side: Side | None = None
    """Maximum length in px of the longer side of the cropped frames; larger frames are scaled down,
    which [costs accuracy](#what-scaling-down-costs). Set either this key or `width`.
    """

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
    """True frame rate of the recording in Hz, for a folder of images or a slow-motion video.
    `frames.start`, `frames.end` and `frames.rate` then refer to real time, and not to the time of
    playback.
    """

    rotate: Rotation = 0
    """[Rotate the video](../docs/how-to/own-video.md#a-video-on-its-side) clockwise by 90, 180 or
    270 degrees. `crop`, `intrinsics`, estimates and labels then refer to the rotated video.
    """

    focal_length: FocalLength | None = None
    """Focal length with its unit, such as `1500 px` (in pixels of the original video) or `26 mm`
    (35 mm equivalent). By default, the focal length is read from the video's metadata. Without such
    metadata, it is taken to be 0.85 times the image's longer side.
    """

    intrinsics: Intrinsics | None = None
    """`[fx, fy, cx, cy]` of a calibrated camera in px of the original video, as in OpenCV. This
    overrides `focal_length`. Human3.6M and 3DPW come with their own intrinsics.
    """

    height: Height | None = None
    """The person's height in m. The guided method scales the 3D pose and the person's path through
    space to match this height.
    """

    crop: CropField | None = None
    """The region to process: `[x, y, width, height]` in px of the original video, `person` for a
    crop that follows the person, or `null` for the whole image.
    """

    person: PersonField = "largest"
    """The person to process: `largest`, or a person's number. flowpose numbers the people by how
    large and central they are and how much they move, and `largest` is the first of them. The image
    `people.png` in the results shows the numbers. People in another tool's files are numbered by
    the same rules.
    """

    detector: DetectorField = "mediapipe"
    """The [person detector](../docs/how-to/detectors.md) with which flowpose finds the people to
    track: `mediapipe`, your own function such as `my.py:build`, or the name of a model on Hugging
    Face. A function with weights is written as `{model: my.py:build, weights: my.pt}`.
    """

    landmarks: FilePath | None = None
    """The file of [another landmark network](../docs/how-to/detectors.md#the-landmark-network),
    such as `pose_landmark_heavy.tflite`. This is the network of MediaPipe that locates the joints
    of a detected person.
    """

    cuts: Cuts = "auto"
    """A list of the frames at which an edited video cuts to a new
    [shot](../docs/how-to/own-video.md#shots), counted from 0. `auto` detects the cuts, and `[]`
    treats the video as one continuous shot.
    """

    interpolate_bad_poses: bool = True
    """Whether the filter and the paper's method first replace [impossible
    poses](../docs/explanations/paper.md#impossible-poses) by interpolation. The paper's authors do
    not, and the guided method always does.
    """

    trust_inputs: bool = False
    """Whether to use labels, keypoints and poses that [a
    heuristic](../docs/reference/doubts.md#override-a-verdict) refuses. The results then have the
    doubt `overridden`.
    """

    frames: FrameSettings = Field(default_factory=FrameSettings)
