"""Value types that several settings share.

Each type combines pydantic's constraints with a phrase for error messages, such as "a number above
0".
"""

from typing import Annotated

from pydantic import Field

from flowpose._utils.validation import expects
from flowpose.limits import MAX_CYCLES, MAX_SIDE_PX

Count = Annotated[int, Field(ge=1), expects("an integer of at least 1")]
Index = Annotated[int, Field(ge=0), expects("an integer of at least 0")]
Seed = Annotated[int, Field(ge=0, lt=2**32), expects(f"an integer from 0 to {2**32 - 1}")]
Positive = Annotated[float, Field(gt=0), expects("a number above 0")]
NonNegative = Annotated[float, Field(ge=0), expects("a number of at least 0")]
Text = Annotated[str, Field(min_length=1), expects("a text")]
# Snakemake would read braces as wildcards.
FilePath = Annotated[str, Field(pattern=r"^[^{}]+$"), expects("a path without braces")]
FolderPath = Annotated[
    str, Field(pattern=r"^[^{}]*[^{}/]$"), expects("a folder without braces or a trailing slash")
]
Cycles = Annotated[int, Field(ge=1, le=MAX_CYCLES), expects(f"an integer from 1 to {MAX_CYCLES}")]
Side = Annotated[int, Field(ge=16, le=MAX_SIDE_PX), expects(f"an integer from 16 to {MAX_SIDE_PX}")]
Height = Annotated[float, Field(ge=0.4, le=2.6), expects("a height in m, from 0.4 to 2.6")]
# A regular expression for a positive decimal number, for values that are written with a unit.
ABOVE_0 = r"(0*[1-9][0-9]*(\.[0-9]+)?|0+\.0*[1-9][0-9]*)"
Width = Annotated[
    str,
    Field(pattern=rf"^{ABOVE_0} ?(px|%)$"),
    expects("a width with its unit, such as 3 % or 30 px"),
]


def is_function(name: str) -> bool:
    """Tell whether a setting's value names a function in a user's file, such as `my.py:build`."""
    return ".py:" in name
