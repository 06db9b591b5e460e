"""Settings of a user's own functions in the paper's method (docs/reference/terms.md)."""

from collections.abc import Callable, Iterable
from typing import Annotated, Any

from pydantic import Field
from pydantic.json_schema import SkipJsonSchema

from flowpose._utils.validation import Model, expects, make_error
from flowpose.settings.fields import FilePath, NonNegative

Function = Annotated[str, Field(pattern=r"^[^{}]+\.py:\w+$")] | SkipJsonSchema[Callable[..., Any]]
TermName = Annotated[
    str, Field(pattern=r"^[\w-]+$"), expects("a name of letters, digits and dashes")
]


class FunctionSettings(Model):
    """A user's function, with the files whose change repeats the jobs that call it."""

    function: Annotated[Function, expects("FILE.py:FUNCTION")]
    """The function, such as `my_terms.py:acceleration`. In Python, you can pass the function
    itself.
    """

    files: list[FilePath] = []
    """Files or folders that the function reads; if one changes, the function's jobs run again."""


class TermSettings(FunctionSettings):
    """Settings of a term that the user adds to the loss of a finetuning, or to the paper's energy.

    The user writes a Python function that computes the term's residual; see
    docs/tutorials/extend.md.
    """

    weight: NonNegative
    """Weight of the term; 0 switches it off."""


def check_names_of_terms(names: Iterable[str], weights: type[Model]) -> None:
    """Reject a user's term that has the name of a built-in one, which is a field of `weights`."""
    problem = "a built-in term already has this name (choose another name)"
    if taken := [name for name in names if name in weights.model_fields]:
        raise make_error([(("terms", name), problem) for name in taken])
