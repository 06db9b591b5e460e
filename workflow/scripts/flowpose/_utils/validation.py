"""The base class of all settings, and messages about settings that are wrong."""

import json
from collections.abc import Iterable, Mapping
from contextlib import suppress
from difflib import get_close_matches
from os import PathLike
from pathlib import Path
from typing import Any, Self

from pydantic import (
    BaseModel,
    ConfigDict,
    ModelWrapValidatorHandler,
    ValidationError,
    ValidatorFunctionWrapHandler,
    WrapValidator,
    field_validator,
    model_validator,
)
from pydantic_core import ErrorDetails, InitErrorDetails, PydanticCustomError

from flowpose.errors import InputError

# The type of an error whose message is complete.
_EXPLAINED = "explained"
# A longer value is cut off in a message.
_MAX_SHOWN = 100
_NUMBER_HINT = ' (in a config file, write "007" in quotes; with --config, write a path as ./007)'


class Model(BaseModel):
    """A section of the settings. It is frozen, and refuses unknown keys and wrong types."""

    # Without `defer_build`, every job would wait for the validators of all sections.
    model_config = ConfigDict(
        frozen=True, strict=True, extra="forbid", allow_inf_nan=False, defer_build=True
    )

    @classmethod
    def parse(cls, values: Mapping[str, Any], prefix: str = "") -> Self:
        """Validate settings, and fill in their defaults. Messages put `prefix` before each key.

        Raises:
            InputError: Keys are unknown or missing, or values are not allowed. Each has one line.
        """
        try:
            return cls.model_validate(values)
        except ValidationError as error:
            lines = {
                ".".join(str(key) for key in problem["loc"] if key != "[key]")
                + f": {problem['msg']}"
                for problem in error.errors()
            }
            raise InputError("\n".join(prefix + line for line in sorted(lines))) from None

    @field_validator("*", mode="wrap")
    @classmethod
    def _convert(cls, value: Any, validate: ValidatorFunctionWrapHandler) -> Any:
        """Take a text as a number, list, true, false or null, if the key allows that."""
        value = _to_plain(value)
        if (parsed := _parse_text(value)) != value:
            with suppress(ValidationError):
                return validate(parsed)
        try:
            return validate(value)
        except ValidationError:
            # Of "0", the user should learn that it is too small, and not that it is a text.
            return validate(parsed)

    @model_validator(mode="wrap")
    @classmethod
    def _explain(cls, values: Any, validate: ModelWrapValidatorHandler[Self]) -> Self:
        """Replace pydantic's messages by those that say what was found and what is allowed."""
        try:
            return validate(values)
        except ValidationError as error:
            problems = [(item["loc"], _describe(item, cls.model_fields)) for item in error.errors()]
            raise make_error(problems) from None


def expects(allowed: str) -> WrapValidator:
    """Make an annotation that gives a type one plain message for all its errors.

    `allowed` describes its values, such as "a number above 0".
    """

    def check(value: Any, validate: ValidatorFunctionWrapHandler) -> Any:
        try:
            return validate(value)
        except ValidationError as error:
            is_text = {problem["type"] for problem in error.errors()} == {"string_type"}
            hint = ""
            with suppress(ValidationError):
                if is_text and isinstance(value, int | float) and validate(str(value)):
                    hint = _NUMBER_HINT
            raise make_error([((), f"expected {allowed}, found {_show(value)}{hint}")]) from None

    return WrapValidator(check)


def make_error(problems: Iterable[tuple[tuple[int | str, ...], str]]) -> ValidationError:
    """Make the exception that a validator raises. pydantic completes the paths in it.

    Args:
        problems: For each, the path to a key within the validated value, and what is wrong with it.
    """
    details = [
        InitErrorDetails(
            type=PydanticCustomError(_EXPLAINED, "{message}", {"message": message}),
            loc=path,
            input=None,
        )
        for path, message in problems
    ]
    return ValidationError.from_exception_data("settings", details)


def _describe(problem: ErrorDetails, keys: Iterable[str]) -> str:
    """Say what is wrong with a key of a section that has these keys."""
    kind, value = problem["type"], problem["input"]
    if kind == _EXPLAINED:
        return problem["msg"]
    if kind in ("extra_forbidden", "invalid_key"):
        if similar := get_close_matches(str(problem["loc"][-1]), list(keys), n=1, cutoff=0.8):
            return f"unknown key; did you mean {similar[0]}?"
        return f"unknown key; allowed: {', '.join(keys)}"
    if kind == "missing":
        return "this key must be set"
    if kind in ("model_type", "dict_type"):
        return f"expected keys with values, found {_show(value)}"
    return f"{problem['msg'].replace('Input should be', 'expected')}, found {_show(value)}"


def _show(value: Any) -> str:
    """Write a value for a message. An array, or the list that it has become, may be huge."""
    text = " ".join(repr(value).splitlines())
    return text if len(text) <= _MAX_SHOWN else f"{text[:_MAX_SHOWN]}..."


def _to_plain(value: Any) -> Any:
    """Convert paths, tuples and NumPy's values to what a config has. `~/` is the home folder."""
    if isinstance(value, PathLike) or (isinstance(value, str) and value.startswith("~/")):
        return str(Path(value).expanduser())
    if isinstance(value, tuple | list):
        return [_to_plain(item) for item in value]
    return value.tolist() if hasattr(value, "tolist") else value


def _parse_text(value: Any) -> Any:
    """Read a text as JSON or as a number, if it is one."""
    # The command line and tables leave all values as text, and YAML 1.1 some numbers (`1e-5`).
    if isinstance(value, list):
        return [_parse_text(item) for item in value]
    if isinstance(value, str):
        for read in (json.loads, float):
            with suppress(ValueError):
                if not isinstance(parsed := read(value), str):
                    return parsed
    return value
