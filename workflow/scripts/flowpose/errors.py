"""The exceptions for problems that a user can correct, and helpers that word their messages.

The command and the workflow print these exceptions without a traceback. Most of them are raised by
`check`, in the form "where: problem (remedy)".
"""

import os
import re
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import SupportsInt

# The type of a text for a warning or an error. Rewording such a text repeats no job of the
# workflow, so code may test whether the text is empty, but must not depend on its words.
Message = str

# PyTorch raises its OutOfMemoryError only for a tensor. On a GPU that another program has filled,
# CUDA, cuBLAS or cuDNN fails earlier, with an AcceleratorError or a plain RuntimeError.
# cuDNN finds no engine or algorithm for a convolution if none of their workspaces fits.
_FULL_GPU = re.compile(
    r"^OutOfMemoryError|(CUDA|HIP).*out of memory|_STATUS_\w*ALLOC\w*_FAILED"
    r"|(FIND|GET) was unable to find an engine|Unable to find a valid cuDNN algorithm"
)


class FlowposeError(Exception):
    """The base class of all errors that a user can correct, as opposed to bugs in flowpose.

    The message says what is wrong and what to do, so it is shown without a traceback.
    """


class InputError(FlowposeError):
    """The error that flowpose raises for an invalid file, argument or setting.

    The message names the file or the setting, says what is wrong with it, and usually ends with a
    remedy in parentheses. Catch this error to skip a bad video in a loop over many videos.

    Examples:
        >>> import flowpose
        >>> try:
        ...     flowpose.Clip.from_arrays([], fps=-25)
        ... except flowpose.InputError as error:
        ...     print(str(error).split(":")[0])  # the argument that is wrong
        fps
    """


class ModelError(InputError):
    """An error from loading or running a model, such as the user's own pose model or flow network.

    The fault lies with the model and not with the video. So flowpose stops the work on the video,
    instead of leaving out the affected person and saving an incomplete result.
    """


class SettingsError(InputError):
    """An error in the settings of a run, which would make every video fail.

    The command `flowpose` exits with the status 2 for this error, and with 1 for a failed video.
    """


class DecodingError(InputError):
    """An error from a video or an image that is missing or cannot be decoded.

    The cause may be temporary, such as a file that is still being copied. So flowpose stops the
    work on the video, and never saves this failure as the video's result.
    """


def check(condition: object, where: object, problem: str, remedy: str = "") -> None:
    """Raise an `InputError` with a message for the user unless a condition is true.

    Args:
        condition: What must be true of the input.
        where: The input that is being checked: a file and the field in it, or a config key.
        problem: What is wrong if the condition is false, with the values that were found.
        remedy: What the user can do about it. An empty remedy is left out of the message.

    Raises:
        InputError: The condition is false. The message is "where: problem (remedy)".
    """
    if not condition:
        raise InputError(f"{where}: {problem}" + (f" ({remedy})" if remedy else ""))


def format_count(number: SupportsInt, noun: str, plural: str = "") -> str:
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
    """Word the advice to change a setting, in the syntax of the interface that the user is running.

    For example, the advice for the key "fps" and the value 30 is "add --fps 30" on the command
    line, "add fps=30 to --config" in the Snakemake workflow, and "pass fps=30" in Python. The
    environment variable FLOWPOSE_COMMAND says which interface is running.

    Args:
        key: The name of the setting.
        value: The value that the user should give it.

    Returns:
        A phrase in the imperative, for the remedy of an error or a warning.
    """
    interface = os.environ.get("FLOWPOSE_COMMAND")
    if key == "export" and interface != "flowpose":
        return f"add {value} to exports"
    match interface:
        case "flowpose":
            option = f"--{key.replace('_', '-')}"
            return f"add {option}" if value is True else f"add {option} {value}"
        case "make":
            return f"add {key}={value} to KEYS"
        case "study":
            return f"add {key}: {value} to config/config.yaml"
        case "workflow":
            return f"add {key}={value} to --config"
        case "extract":
            return (
                "delete it" if key == "overwrite" else f"add {key}: {value} to the section extract"
            )
    return f"pass {key}={value!r}"


def describe_full_gpu(error: BaseException) -> Message:
    """Word the message for PyTorch's errors about GPU memory. For any other error, return ""."""
    problem = str(error).partition("\n")[0]
    if not (
        isinstance(error, RuntimeError) and _FULL_GPU.search(f"{type(error).__name__}: {problem}")
    ):
        return ""
    remedy = (
        "see with nvidia-smi whether another program fills the GPU, or use a larger GPU. "
        "Smaller frames need less memory, too, but give other results"
    )
    return f"out of GPU memory: {problem} ({remedy})"


def describe_error(error: Exception, video: str) -> str:
    """Turn any exception from processing a video into a message for the user, without a traceback.

    Args:
        error: The exception that was caught.
        video: The path of the video, which is named if the exception is unexpected.

    Returns:
        For an error of the file system, the file and the reason. For a `FlowposeError`, its own
        message. For a full GPU, the remedy. For any other exception, the video, the type and text
        of the exception, and how to get the traceback.
    """
    if isinstance(error, OSError) and error.filename:
        return f"{error.filename}: {error.strerror}"
    if isinstance(error, FlowposeError):
        return str(error)
    if message := describe_full_gpu(error):
        return message
    remedy = "for the traceback, call flowpose.steps.extract_video in Python"
    return f"{video}: {type(error).__name__}: {error} ({remedy})"


@contextmanager
def reraise_as(kind: type[InputError]) -> Iterator[None]:
    """Re-raise any `InputError` from the body of a `with` statement as a more specific error.

    For example, use `reraise_as(ModelError)` around code that loads or runs a model. The caller
    then knows that the fault lies with the model, and does not record it as a fault of the video.

    Args:
        kind: The class of the new error, which keeps the message.
    """
    try:
        yield
    except InputError as error:
        raise kind(str(error)) from error


@contextmanager
def wrap_parse_errors(
    path: Path | str, expected: str, remedy: str = "", name: str = ""
) -> Iterator[None]:
    """Re-raise any exception from parsing a file in a `with` statement as an `InputError`.

    Parsers raise many types of exception when they get the wrong kind of file. This context manager
    turns them all into one message that names the file and the expected format.

    Args:
        path: The file that the body of the `with` statement parses.
        expected: What the file should be, such as "a JSON file".
        remedy: What the user can do if the file is missing or cannot be parsed.
        name: What to call the file if it cannot be parsed. The default is its path.

    Raises:
        FlowposeError: An `InputError` if the file is missing or cannot be parsed. A `FlowposeError`
            from the body passes through unchanged.
    """
    check(Path(path).is_file(), path, "no such file", remedy)
    try:
        yield
    except FlowposeError:
        raise
    except UnicodeDecodeError:
        check(False, name or path, f"not {expected}", "if the file is a text, save it as UTF-8")
    except Exception as error:
        reason = f"{type(error).__name__}: {error}".splitlines()[0]
        check(False, name or path, f"not {expected}: {reason}", remedy)
