"""The pydantic base class of all settings, and readable error messages for invalid settings."""

import json
import re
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

# The pydantic error type of messages that are already worded for the user.
_EXPLAINED = "explained"
# A longer value is cut off in a message.
_MAX_SHOWN = 100
_NUMBER_HINT = ' (in a config file, write "007" in quotes; with --config, write a path as ./007)'


class Model(BaseModel):
    """The pydantic base class for a section of flowpose's settings.

    Instances are immutable. Unknown keys and values of the wrong type are rejected with a message
    that says what was found and what is allowed.

    The docstring below a field describes that setting for users, in Markdown. `make docs` copies
    the description into docs/reference/config.md and into the JSON schema.
    """

    # Without `defer_build`, every job would wait for the validators of all sections.
    model_config = ConfigDict(
        use_attribute_docstrings=True,
        frozen=True,
        strict=True,
        extra="forbid",
        allow_inf_nan=False,
        defer_build=True,
    )

    @classmethod
    def parse(cls, values: Mapping[str, Any], prefix: str = "") -> Self:
        """Validate a mapping of settings, and create an instance with the defaults filled in.

        Args:
            values: The settings by their keys, as read from a config file or the command line.
            prefix: Text to put before each key in error messages, such as "flow.".

        Returns:
            The validated settings.

        Raises:
            InputError: Keys are unknown or missing, or values are not allowed. The message has one
                line for each problem.
        """
        try:
            return cls.model_validate(values)
        except ValidationError as error:
            lines = {
                ".".join(str(key) for key in problem["loc"] if key != "[key]")
                + f": {problem['msg']}"
                for problem in error.errors()
            }
            text = "\n".join(prefix + line for line in sorted(lines))
            # A list of allowed keys is long, so only its last occurrence stays.
            text = re.sub(r"(?m)(; allowed: .*)$(?=(?s:.*)\1$)", "", text)
            raise InputError(text) from None

    @field_validator("*", mode="wrap")
    @classmethod
    def _convert(cls, value: Any, validate: ValidatorFunctionWrapHandler) -> Any:
        """Validate the value of one setting, which may be given as a string such as "3" or "true".

        The command line and CSV tables give all values as strings. So a string is first parsed as a
        number, list, boolean or null. If the setting does not accept the parsed value, the string
        itself is tried.
        """
        value = _to_plain(value)
        if (parsed := _parse_text(value)) != value:
            with suppress(ValidationError):
                return validate(parsed)
        try:
            return validate(value)
        except ValidationError:
            # For "0", the error should say that the number is too small, not that it is a string.
            return validate(parsed)

    @model_validator(mode="wrap")
    @classmethod
    def _explain(cls, values: Any, validate: ModelWrapValidatorHandler[Self]) -> Self:
        """Validate a section of the settings, and reword pydantic's errors for the user."""
        try:
            return validate(values)
        except ValidationError as error:
            problems = [(item["loc"], _describe(item, cls.model_fields)) for item in error.errors()]
            raise make_error(problems) from None


def expects(allowed: str) -> WrapValidator:
    """Make a pydantic validator that replaces all errors of a type by one plain message.

    Args:
        allowed: A description of the valid values, such as "a number above 0".

    Returns:
        A validator for use in `Annotated`. Its message reads "expected a number above 0, found -1".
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
    """Build a pydantic `ValidationError` with custom messages, for a validator to raise.

    Args:
        problems: Pairs of a path and a message. The path leads to the faulty key within the
            validated value, and is empty for the value itself. pydantic prepends the keys of the
            enclosing sections.

    Returns:
        The exception. Its messages are shown to the user unchanged.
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
    """Reword one pydantic error for the user. `keys` are the valid keys, for suggestions."""
    kind, value = problem["type"], problem["input"]
    if kind == _EXPLAINED:
        return problem["msg"]
    if kind in ("extra_forbidden", "invalid_key"):
        if ":" in str(problem["loc"][-1]):
            return "unknown key; put a space after the colon"
        if similar := get_close_matches(str(problem["loc"][-1]), list(keys), n=1, cutoff=0.8):
            return f"unknown key; did you mean {similar[0]}?"
        return f"unknown key; allowed: {', '.join(keys)}"
    if kind == "missing":
        return "this key must be set"
    if kind in ("model_type", "dict_type"):
        return f"expected keys with values, found {_show(value)}"
    return f"{problem['msg'].replace('Input should be', 'expected')}, found {_show(value)}"


def _show(value: Any) -> str:
    """Format a value for an error message: its `repr` on one line, cut after 100 characters."""
    text = " ".join(repr(value).splitlines())
    return text if len(text) <= _MAX_SHOWN else f"{text[:_MAX_SHOWN]}..."


def _to_plain(value: Any) -> Any:
    """Convert a setting's value to the plain types that a YAML config file would give.

    Paths become strings, tuples and NumPy arrays become lists, and NumPy scalars become Python
    numbers. A leading `~/` in a path is expanded to the home folder.
    """
    if isinstance(value, PathLike) or (isinstance(value, str) and value.startswith("~/")):
        return str(Path(value).expanduser())
    if isinstance(value, tuple | list):
        return [_to_plain(item) for item in value]
    return value.tolist() if hasattr(value, "tolist") else value


def _parse_text(value: Any) -> Any:
    """Parse a string, or each string in a list, as JSON or a number; else return it unchanged."""
    # The command line and tables leave all values as text, and YAML 1.1 some numbers (`1e-5`).
    if isinstance(value, list):
        return [_parse_text(item) for item in value]
    if isinstance(value, str):
        for read in (json.loads, int, float):
            with suppress(ValueError, RecursionError):
                if not isinstance(parsed := read(value), str):
                    return parsed
    return value
