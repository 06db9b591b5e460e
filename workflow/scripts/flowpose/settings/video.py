"""The keys of a video and of the person in it, with the section `frames`."""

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
    key,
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

# Keys of `frames` of which only one can be set.
ALTERNATIVES = (("step", "rate"), ("width", "max_side"))


class FrameSettings(Model):
    """Which frames of a video are used, and their size."""

    first: Index = key(1, "the first frame used, counted from 0 at `start`")
    step: Count | None = key(None, "use every n-th frame; 5 unless `rate` is set")
    rate: Positive | None = key(None, "instead of `step`, use about this many frames per second")
    count: Annotated[int, Field(ge=3), expects("an integer of at least 3")] | None = key(
        None,
        "use at most this many frames. MediaPipe then takes the largest person at the start of "
        "the video, if anybody is there",
    )
    start: NonNegative | None = key(None, "start of the part to use, in seconds")
    end: NonNegative | None = key(None, "its end")
    width: Side | None = key(None, "scale the crop to this width in px")
    max_side: Side | None = key(
        None, "instead of `width`, scale the crop down so that no side exceeds this length"
    )
    jpeg: bool = key(
        False,
        "`true` compresses the frames of a video file after scaling, as the paper's authors do",
    )

    @model_validator(mode="after")
    def _check_alternatives(self) -> Self:
        for one, other in ALTERNATIVES:
            if getattr(self, one) is not None and getattr(self, other) is not None:
                both = f"{{{one}: {getattr(self, one)}, {other}: null}}"
                problem = f"{other} is set, too; set one of them to null: frames={both}"
                raise make_error([((one,), problem)])
        return self


class VideoSettings(Model):
    """The settings of a video and of the person in it. Each sequence may have its own."""

    fps: Positive | None = key(
        None,
        "frame rate of the recording, for images and slow motion; `frames` then refers to the "
        "corrected times",
    )
    rotate: Rotation = key(
        0,
        "[rotate the video](../docs/own-video.md#a-video-on-its-side) clockwise by 90, 180 or 270 "
        "degrees. `crop`, `intrinsics`, estimates and labels then refer to the rotated video",
    )
    focal_length: FocalLength | None = key(
        None,
        "`1500 px` of the video, or `26 mm` as on 35 mm film. Otherwise it is read from the file, "
        "or is 0.85 of the image's longer side",
    )
    intrinsics: Intrinsics | None = key(
        None,
        "`[fx, fy, cx, cy]` of a calibrated camera, in px of the video as in OpenCV. If set, "
        "`focal_length` is not used. Human3.6M and 3DPW have their own",
    )
    height: Height | None = key(
        None,
        "the person's height in m, to which the guided method scales the joints and the trajectory",
    )
    crop: CropField | None = key(
        None,
        "`[x, y, width, height]` in px of the video; `person` follows the person; `null` is the "
        "whole image",
    )
    person: PersonField = key(
        "largest",
        "`largest` is the person who is largest, most central and moves most. Or a number in "
        "`people.png`. Another tool's keypoints number their people by the same rule",
    )
    detector: DetectorField = key(
        "mediapipe",
        "[what finds the people](../docs/detectors.md) for flowpose's tracker: `mediapipe`, "
        "`my.py:build`, or the name of a detector on Hugging Face",
    )
    landmarks: FilePath | None = key(
        None,
        "the file of [another landmark network](../docs/detectors.md#the-landmark-network) of "
        "MediaPipe, such as `pose_landmark_heavy.tflite`",
    )
    cuts: Cuts = key(
        "auto",
        "the first frame of each [shot](../docs/own-video.md#shots), counted from 0. `auto` finds "
        "them, and `[]` takes the video as one shot",
    )
    frames: FrameSettings = Field(default_factory=FrameSettings)
