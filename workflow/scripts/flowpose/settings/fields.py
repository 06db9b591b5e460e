"""The types of values that keys may have, and `key`, which defines a key."""

from collections.abc import Callable
from typing import Annotated, Any, Literal

from pydantic import (
    Field,
    Strict,
)
from pydantic.json_schema import SkipJsonSchema

from flowpose._utils.validation import expects

Count = Annotated[int, Field(ge=1), expects("an integer of at least 1")]
Index = Annotated[int, Field(ge=0), expects("an integer of at least 0")]
Positive = Annotated[float, Field(gt=0), expects("a number above 0")]
NonNegative = Annotated[float, Field(ge=0), expects("a number from 0")]
Text = Annotated[str, Field(min_length=1), expects("a text")]
# Snakemake would read braces as wildcards.
FilePath = Annotated[str, Field(pattern=r"^[^{}]+$"), expects("a path without braces")]
FolderPath = Annotated[
    str, Field(pattern=r"^[^{}]*[^{}/]$"), expects("a folder without braces or a trailing slash")
]
# The workflow fills in their placeholders, such as {sequence}.
FilePattern = Annotated[
    str,
    Field(pattern=r"^([^{}]|\{\w+\})+$"),
    expects("a path with braces only around placeholders, such as {sequence}"),
]
FolderPattern = Annotated[
    str,
    Field(pattern=r"^([^{}]|\{\w+\})*([^{}/]|\{\w+\})$"),
    expects("a folder without a trailing slash, and with braces only around placeholders"),
]
PersonField = Annotated[Count | Literal["largest"], expects("largest, or a number of at least 1")]
Side = Annotated[int, Field(ge=16), expects("an integer of at least 16")]
Height = Annotated[float, Field(ge=0.4, le=2.6), expects("a height in m, from 0.4 to 2.6")]
PoseError = Annotated[float, Field(ge=1, le=500), expects("an error in mm, from 1 to 500")]
_ABOVE_0 = r"(0*[1-9][0-9]*(\.[0-9]+)?|0+\.0*[1-9][0-9]*)"
FocalLength = Annotated[
    str,
    Field(pattern=rf"^{_ABOVE_0} ?(px|mm)$"),
    expects("a length with its unit, such as 1500 px or 26 mm"),
]
Width = Annotated[
    str,
    Field(pattern=rf"^{_ABOVE_0} ?(px|%)$"),
    expects("a width with its unit, such as 3 % or 30 px"),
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


def is_function(name: str) -> bool:
    """Tell whether a value names a user's function, such as `my.py:build`."""
    return ".py:" in name


def key(default: Any, meaning: str) -> Any:
    """Define a key. The default `...` makes it required, and `meaning` goes to config/README.md."""
    return Field(default, description=meaning)
