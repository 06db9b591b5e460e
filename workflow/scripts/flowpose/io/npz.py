"""Read npz files of plain arrays, look up their arrays, and validate the shapes."""

import logging
import reprlib
from collections.abc import Callable
from difflib import get_close_matches
from typing import Any

import numpy as np

from flowpose._utils.text import decode_text
from flowpose.arrays import File
from flowpose.errors import check, wrap_parse_errors
from flowpose.geometry.joint_names import squash

Arrays = dict[str, np.ndarray]

# The arrays that a user's npz file of estimates or labels may have.
_JOINT_ARRAYS = ("joints", "joints_2d", "joints_3d", "confidence")
# A name of at least this similarity is taken for a misspelling: "keypoints_2d" is, "config" is not.
_MIN_SIMILARITY = 0.7
# An abbreviation, such as "conf", has at least this many letters.
_MIN_LETTERS = 4

_log = logging.getLogger(__name__)


def read_npz(path: File) -> Arrays:
    """Load all arrays of an npz file into a dictionary, and refuse pickled objects.

    Args:
        path: An npz file that contains only plain arrays of numbers or strings.

    Returns:
        The arrays by name.

    Raises:
        InputError: The file is missing or damaged, contains pickled objects (which could run code),
            or is a VideoPose3D file, which has a reader of its own.
    """
    with wrap_parse_errors(path, "a readable npz file of plain arrays"):
        data = np.load(path, allow_pickle=False)
        problem = "it holds a single array, not an npz file"
        check(isinstance(data, np.lib.npyio.NpzFile), path, problem, "write it with np.savez")
        with data:
            remedy = "to read the keypoints of your own video from it, set `format: videopose3d`"
            check("positions_2d" not in data, path, "this is a VideoPose3D file", remedy)
            return dict(data)


def read_joints_npz(path: File) -> Arrays:
    """Load a user's npz file of pose estimates or labels, and refuse a misspelt array.

    The format `npz` defines the arrays `joints`, `joints_2d`, `joints_3d` and `confidence`. The
    readers ignore any other array, which gets a warning.

    Args:
        path: The user's npz file.

    Returns:
        All arrays of the file by name.

    Raises:
        InputError: The file is missing or damaged, contains pickled objects, or has coordinates in
            `joints`. Or it lacks one of the format's arrays, but has an array with a similar name.
    """
    arrays = read_npz(path)
    is_multiview = "joints_world_mm" in arrays and "joints" not in arrays
    check(not is_multiview, path, "this file has calibrated cameras", "set `format: multiview`")
    names = arrays.get("joints", np.empty(0))
    has_coordinates = names.ndim > 1 and np.issubdtype(names.dtype, np.number)
    problem = "the array joints has coordinates, but must have the joints' names"
    remedy = "rename the array to joints_3d or joints_2d, and add the names as joints"
    check(not has_coordinates, path, problem, remedy)
    unknown = [name for name in arrays if name not in _JOINT_ARRAYS]
    for name in unknown:
        meant = _guess_array(name, [item for item in _JOINT_ARRAYS if item not in arrays])
        problem = f"the file has an array {name}, but none named {meant}"
        check(not meant, path, problem, f"rename the array to {meant}, or remove it")
    if unknown:
        message = "%s: the arrays %s are ignored (the npz format has only %s)"
        _log.warning(message, path, ", ".join(unknown), ", ".join(_JOINT_ARRAYS))
    return arrays


def _guess_array(name: str, absent: list[str]) -> str | None:
    """Return the absent array of the format `npz` that a name misspells or abbreviates, if any."""
    # One letter tells the 2D joints from the 3D ones, and from an array such as joints_valid.
    dimensions = set(name) & {"2", "3"}
    known = {squash(item): item for item in absent if set(item) & {"2", "3"} == dimensions}
    name = squash(name)
    similar = get_close_matches(name, known, 1, _MIN_SIMILARITY)
    longer = [item for item in known if item.startswith(name) and len(name) >= _MIN_LETTERS]
    return next((known[item] for item in similar + longer), None)


def get_array(data: Arrays, path: File, name: str) -> np.ndarray:
    """Look up an array of a loaded npz file, with a helpful error if it is missing.

    Args:
        data: The arrays of the file by name, as `read_npz` returns them.
        path: The path of the file, for error messages.
        name: The name of the wanted array.

    Returns:
        The array as it was stored.

    Raises:
        InputError: The file has no array of this name. The message lists the arrays that it has.
    """
    problem = f"expected an array {name}, found {', '.join(data)}"
    check(name in data, path, problem, "add or rename the array in the file")
    return data[name]


def get_numbers(data: Arrays, path: File, name: str, *shape: int | str) -> np.ndarray:
    """Look up a numeric array of a loaded npz file, check its shape, and return it as floats.

    Args:
        data: The arrays of the file by name, as `read_npz` returns them.
        path: The path of the file, for error messages.
        name: The name of the wanted array.
        *shape: The expected length of each axis. A string such as "frames" allows any length, and
            names the axis in the error message.

    Returns:
        The array. Floats keep their dtype, while integers and booleans become float64.

    Raises:
        InputError: The array is missing, is not numeric, or has another shape.
    """
    return as_float_array(get_array(data, path, name), f"{path}: {name}", *shape)


def as_float_array(value: Any, where: str, *shape: int | str) -> np.ndarray:
    """Check that a value from a file is a numeric array of a given shape, and return it as floats.

    Args:
        value: Any object that was read from a file.
        where: The file and the field in it, for the error message.
        *shape: The expected length of each axis. A string such as "frames" allows any length, and
            names the axis in the error message.

    Returns:
        The array. Floats keep their dtype, while integers and booleans become float64.

    Raises:
        InputError: The value is not a numeric NumPy array, or has another shape.
    """
    axes = str(shape).replace("'", "")
    expected = f"expected numbers of shape {axes}"
    check(isinstance(value, np.ndarray), where, f"{expected}, found {reprlib.repr(value)}")
    is_numeric = value.dtype.kind in "fiub"
    has_shape = value.ndim == len(shape) and all(
        isinstance(axis, str) or axis == length
        for axis, length in zip(shape, value.shape, strict=True)
    )
    problem = f"{expected}, found {value.dtype} of shape {value.shape}"
    check(is_numeric and has_shape, where, problem, "give numbers of the expected shape")
    return value if value.dtype.kind == "f" else value.astype(float)


def get_strings(data: Arrays, path: File, name: str) -> tuple[str, ...]:
    """Look up an array of a loaded npz file, such as the joint names, as a tuple of strings.

    Args:
        data: The arrays of the file by name, as `read_npz` returns them.
        path: The path of the file, for error messages.
        name: The name of the wanted array.

    Returns:
        The elements of the flattened array as strings. Bytes are decoded as UTF-8.

    Raises:
        InputError: The file has no array of this name, or its bytes are not UTF-8.
    """
    items = get_array(data, path, name).ravel().tolist()
    where = f"{path}: {name}"
    return tuple(
        decode_text(item, where) if isinstance(item, bytes) else str(item) for item in items
    )


def make_camera_reader(path: File, camera: str | None) -> Callable[..., np.ndarray]:
    """Load a multi-camera npz file, and return a function that reads the arrays of one camera.

    The file lists the camera names in the array `cameras`. The arrays to be read have one entry per
    camera along their first axis. For example, `read("K", 3, 3)` returns this camera's matrix from
    an array `K` of shape (n_cameras, 3, 3).

    Args:
        path: The npz file, such as a calibration of several cameras.
        camera: One of the names in the array `cameras`, or None for the file's only camera.

    Returns:
        A function `read(name, *shape)` that returns the camera's entry of the named array as
        floats. `shape` is the expected shape without the camera axis; a mismatch raises an
        InputError.

    Raises:
        InputError: The file is invalid, or has no camera of this name.
    """
    data = read_npz(path)
    cameras = get_strings(data, path, "cameras")
    camera = cameras[0] if camera is None and len(cameras) == 1 else camera
    problem = (
        f"expected {f'camera {camera}' if camera else 'one camera'}, found {', '.join(cameras)}"
    )
    check(camera in cameras, path, problem, "set the key `camera` to one of these")
    index = cameras.index(camera)
    return lambda name, *shape: get_numbers(data, path, name, len(cameras), *shape)[index]
