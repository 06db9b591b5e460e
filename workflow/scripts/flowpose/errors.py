"""Errors that users can correct."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

# These words are in each warning about ground truth, a given flow or the axes of a pose. Such a
# fault spoils a whole table, so the workflow finds them in a job's log, and repeats them there.
DOES_NOT_FIT = "does not fit the video"


class FlowposeError(Exception):
    """An error that the user can correct. The message says what is wrong, and what to do."""


class InputError(FlowposeError):
    """An invalid file or setting."""


class ModelError(InputError):
    """A failure of the user's own model or network. It is never kept as a result."""


class DecodingError(InputError):
    """A video that cannot be read. It is never kept as a result either, as it may pass."""


def check(condition: object, where: object, problem: str, remedy: str = "") -> None:
    """Validate an input. `where` is the file and the field in it, or the config key.

    Raises:
        InputError: The condition is false. The message is "where: problem (remedy)".
    """
    if not condition:
        raise InputError(f"{where}: {problem}" + (f" ({remedy})" if remedy else ""))


def format_count(number: int, noun: str, plural: str = "") -> str:
    """Write a number with its noun in the singular or the plural, for a message.

    Args:
        number: How many things there are.
        noun: The singular, such as "frame".
        plural: The plural, if it is not the singular with an "s".

    Examples:
        >>> format_count(1, "frame"), format_count(2, "frame"), format_count(2, "person", "people")
        ('1 frame', '2 frames', '2 people')
    """
    return f"{number} {noun if number == 1 else plural or noun + 's'}"


def advise_key(key: str, value: object) -> str:
    """Say how to set a key in what the user has called: a command or a function."""
    match os.environ.get("FLOWPOSE_COMMAND"):
        case "flowpose":
            return f"add --{key}" if value is True else f"add --{key} {value}"
        case "make":
            return f"add {key}={value} to KEYS"
        case "workflow":
            return f"add {key}={value} to --config"
        case "extract":
            return (
                "delete it" if key == "overwrite" else f"add {key}: {value} to the section extract"
            )
    return f"pass {key}={value!r}"


def describe_error(error: Exception, video: str) -> str:
    """Describe any error in the work on a video, without its traceback."""
    if isinstance(error, OSError) and error.filename:
        return f"{error.filename}: {error.strerror}"
    if isinstance(error, FlowposeError):
        return str(error)
    remedy = "for the traceback, call flowpose.steps.extract_video in Python"
    return f"{video}: {type(error).__name__}: {error} ({remedy})"


@contextmanager
def blame_model() -> Iterator[None]:
    """Turn an InputError within a `with` into a ModelError."""
    try:
        yield
    except InputError as error:
        raise ModelError(str(error)) from error


@contextmanager
def wrap_parse_errors(
    path: Path | str, expected: str, remedy: str = "", name: str = ""
) -> Iterator[None]:
    """Turn any exception from parsing a file into an InputError.

    Parsers raise many types of exceptions if they get the wrong file.

    Args:
        expected: What the file should be, such as "a JSON file".
        name: What to call the file in the message. The default is its path.

    Raises:
        FlowposeError: An InputError if the file is missing or cannot be parsed. Other
            FlowposeErrors pass through unchanged.
    """
    check(Path(path).is_file(), path, "no such file", remedy)
    try:
        yield
    except FlowposeError:
        raise
    except Exception as error:
        reason = f"{type(error).__name__}: {error}".splitlines()[0]
        check(False, name or path, f"not {expected}: {reason}", remedy)
