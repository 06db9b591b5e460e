"""Reading npz and pickle files without running code from them.

METRO, VideoPose3D, PHALP and 3DPW pickle arrays or CUDA tensors. An ordinary unpickler calls any
function that a file names. This one calls only those in `_ALLOWED`. It replaces NumPy's own
functions, because they can be tricked into treating bytes as pointers.
"""

import io
import logging
import math
import pickle
import re
import reprlib
import zipfile
import zlib
from collections import OrderedDict
from collections.abc import Callable
from pathlib import Path
from typing import IO, Any, ClassVar

import numpy as np

from flowpose.arrays import File
from flowpose.errors import check, wrap_parse_errors

Arrays = dict[str, np.ndarray]

# The first byte of a zlib stream.
_ZLIB_MAGIC = b"\x78"
# The arrays of the format `npz`.
_JOINT_ARRAYS = ("joints", "joints_2d", "joints_3d", "confidence")

_log = logging.getLogger(__name__)


def read_npz(path: File) -> Arrays:
    """Read all arrays of an npz file.

    Raises:
        InputError: The file is missing, damaged, or has pickled objects, which could run code.
    """
    with wrap_parse_errors(path, "a readable npz file of plain arrays"):
        data = np.load(path, allow_pickle=False)
        check(isinstance(data, np.lib.npyio.NpzFile), path, "a single array, not an npz file")
        with data:
            remedy = "to read the keypoints of your own video from it, set format: videopose3d"
            check("positions_2d" not in data, path, "this is a VideoPose3D file", remedy)
            return dict(data)


def read_joints_npz(path: File) -> Arrays:
    """Read an npz file of estimates or labels, and warn of arrays that the format does not have.

    Raises:
        InputError: The file is missing, damaged, or has pickled objects.
    """
    arrays = read_npz(path)
    if unknown := [name for name in arrays if name not in _JOINT_ARRAYS]:
        message = "%s: the arrays %s are ignored (the npz format has only %s)"
        _log.warning(message, path, ", ".join(unknown), ", ".join(_JOINT_ARRAYS))
    return arrays


def get_array(data: Arrays, path: File, name: str) -> np.ndarray:
    """Look up an array in the result of `read_npz`. The path is for error messages.

    Raises:
        InputError: There is no such array.
    """
    check(name in data, path, f"expected an array {name}, found {', '.join(data)}")
    return data[name]


def get_numbers(data: Arrays, path: File, name: str, *shape: int | str) -> np.ndarray:
    """Look up a numeric array of an npz file as floats, and validate its shape.

    Args:
        *shape: The length of each axis, or a name for an axis of any length.

    Raises:
        InputError: The array is missing, is not numeric, or has another shape.
    """
    return as_float_array(get_array(data, path, name), f"{path}: {name}", *shape)


def as_float_array(value: Any, where: str, *shape: int | str) -> np.ndarray:
    """Validate that a value from a file is a numeric array of a given shape.

    Args:
        where: The file and the field, for error messages.
        *shape: The length of each axis, or a name for an axis of any length.

    Returns:
        The array. Floats keep their dtype; integers and booleans become float64.

    Raises:
        InputError: The value is not a numeric array, or has another shape.
    """
    expected = f"expected numbers of shape {shape}".replace("'", "")
    check(isinstance(value, np.ndarray), where, f"{expected}, found {reprlib.repr(value)}")
    is_numeric = value.dtype.kind in "fiub"
    has_shape = value.ndim == len(shape) and all(
        isinstance(axis, str) or axis == length
        for axis, length in zip(shape, value.shape, strict=True)
    )
    problem = f"{expected}, found {value.dtype} of shape {value.shape}"
    check(is_numeric and has_shape, where, problem)
    return value if value.dtype.kind == "f" else value.astype(float)


def get_strings(data: Arrays, path: File, name: str) -> tuple[str, ...]:
    """Look up an array of strings of an npz file. Bytes are decoded as UTF-8.

    Raises:
        InputError: There is no such array.
    """
    items = get_array(data, path, name).ravel().tolist()
    return tuple(
        item.decode(errors="replace") if isinstance(item, bytes) else str(item) for item in items
    )


def make_camera_reader(path: File, camera: str) -> Callable[..., np.ndarray]:
    """Select one camera of an npz file whose arrays have the camera as their first axis.

    Args:
        camera: A name in the file's array `cameras`.

    Returns:
        A function `read(name, *shape)` that works like `get_numbers`. The shape and the result are
        without the camera axis.

    Raises:
        InputError: The file is invalid, or has no such camera.
    """
    data = read_npz(path)
    cameras = get_strings(data, path, "cameras")
    check(camera in cameras, path, f"expected camera {camera}, found {', '.join(cameras)}")
    index = cameras.index(camera)
    return lambda name, *shape: get_numbers(data, path, name, len(cameras), *shape)[index]


def read_pickled(path: File, name: str) -> Any:
    """Safely read an object that `np.savez(path, name=object)` stored. Tensors go to the CPU.

    Raises:
        InputError: The entry is missing or damaged, or names a function that is not allowed.
    """
    with wrap_parse_errors(path, "a readable npz file"), zipfile.ZipFile(path) as archive:
        members = [member.removesuffix(".npy") for member in archive.namelist()]
        check(name in members, path, f"expected an entry {name}, found {', '.join(members)}")
        with archive.open(f"{name}.npy") as stream:
            # NumPy stores the object as an array with one element.
            np.lib.format.read_magic(stream)
            shape, _, dtype = np.lib.format.read_array_header_1_0(stream)
            problem = f"expected one pickled object, found an array of {dtype}, shape {shape}"
            check(dtype.hasobject and shape == (), f"{path}: {name}", problem)
            pickled = _Unpickler(stream, path).load()
            # Reading to the end verifies the checksum.
            stream.read()
    return pickled.item() if isinstance(pickled, np.ndarray) else pickled


def read_pickle(path: File) -> object:
    """Safely read an object that `pickle.dump` stored, also in Python 2. Tensors go to the CPU.

    Raises:
        InputError: The file is missing or damaged, or names a function that is not allowed.
    """
    with wrap_parse_errors(path, "a readable pickle file"), Path(path).open("rb") as stream:
        return _Unpickler(stream, path).load()


def read_joblib(path: File) -> object:
    """Safely read an object that `joblib.dump` stored, plain or with zlib. Tensors go to the CPU.

    Raises:
        InputError: The file is missing or damaged, or names a function that is not allowed.
    """
    with wrap_parse_errors(path, "a readable joblib file"):
        content = Path(path).read_bytes()
        if content.startswith(_ZLIB_MAGIC):
            content = zlib.decompress(content)
        return _Unpickler(io.BytesIO(content), path).load()


def _build_dtype(spec: Any, *_: Any) -> np.dtype:
    """Return a dtype of booleans, numbers, text or objects. Records and dates are refused."""
    if not re.fullmatch(r"[biufcSUO]\d*", spec):
        raise pickle.UnpicklingError(f"refused: arrays of the dtype {spec!r} are not allowed")
    # A copy, so that a pickle cannot change NumPy's own.
    return np.dtype(spec, copy=True)


def _build_array(content: Any, dtype: Any, shape: Any, order: Any = "C") -> np.ndarray:
    """Return an array, if its content fits the dtype and shape."""
    if isinstance(content, list):
        return np.fromiter(content, object).reshape(shape, order=order)
    if isinstance(content, str):
        # Python 2 has one type for text and bytes.
        content = content.encode("latin1")
    if not isinstance(content, bytes | bytearray):
        # The memory of another array could be freed.
        raise pickle.UnpicklingError(f"refused: an array's data is a {type(content).__name__}")
    # This raises an error for a dtype of objects, whose content would be pointers.
    return np.frombuffer(content, dtype).reshape(shape, order=order)


def _build_scalar(dtype: Any, content: Any) -> object:
    """Return a NumPy scalar."""
    return _build_array(content, dtype, ())[()]


def _build_storage(content: Any) -> object:
    """Return the storage of a tensor, which is a nested pickle, as a flat tensor."""
    import torch  # Only here, as it takes seconds.

    storage = torch.load(io.BytesIO(content), map_location="cpu", weights_only=True)
    # `weights_only` still loads some classes, which the outer pickle could call. They fail here.
    return torch.empty(0, dtype=storage.dtype).set_(storage)


def _build_tensor(storage: Any, offset: Any, size: Any, stride: Any, *_: Any) -> object:
    """Return a view of a storage. `as_strided` checks that it stays within bounds."""
    return storage.as_strided(size, stride, offset)


class _JoblibArray:
    """Replaces joblib's NumpyArrayWrapper: the shape of an array whose content follows."""


# The globals that a pickle may name, and their safe replacements.
_ALLOWED: dict[tuple[str, str], Any] = {
    # Only an argument of `_reconstruct`.
    ("numpy", "ndarray"): None,
    ("numpy", "dtype"): _build_dtype,
    ("joblib.numpy_pickle", "NumpyArrayWrapper"): _JoblibArray,
    ("collections", "OrderedDict"): OrderedDict,
    ("torch._utils", "_rebuild_tensor"): _build_tensor,
    ("torch._utils", "_rebuild_tensor_v2"): _build_tensor,
    ("torch.storage", "_load_from_bytes"): _build_storage,
    ("torch", "Size"): tuple,
    # Protocol 2 of pickle stores bytes by these calls.
    ("_codecs", "encode"): lambda text, _: text.encode("latin1"),
    ("__builtin__", "bytes"): lambda: b"",
}
# NumPy 2 renamed this module.
for _core in ("core", "_core"):
    _ALLOWED |= {
        # The array is empty until `load_build`.
        (f"numpy.{_core}.multiarray", "_reconstruct"): lambda *_: np.empty(0),
        (f"numpy.{_core}.multiarray", "scalar"): _build_scalar,
        (f"numpy.{_core}.numeric", "_frombuffer"): _build_array,
    }


class _Unpickler(pickle._Unpickler):
    """An unpickler for plain data, arrays and tensors.

    It extends the pure Python unpickler. With the C one, a small bad pickle can fill the memory.
    """

    stack: list
    read: Callable[[int], bytes]

    def __init__(self, stream: IO[bytes] | io.BufferedIOBase, path: File) -> None:
        super().__init__(stream, encoding="latin1")
        self._path = path

    def find_class(self, module: str, name: str) -> Any:
        """Return the safe replacement of a global that the pickle names."""
        problem = f"refused: loading the file would call {module}.{name}, which could run any code"
        remedy = "only plain data, arrays and tensors are loaded: get it from a source you trust"
        check((module, name) in _ALLOWED, self._path, problem, remedy)
        return _ALLOWED[module, name]

    def load_build(self) -> None:
        """Handle the BUILD opcode. NumPy gets only states that it made itself, never the file's."""
        state = self.stack.pop()
        target = self.stack[-1]
        if isinstance(target, np.ndarray):
            _, shape, dtype, fortran, content = state
            array: Any = _build_array(content, dtype, shape, "F" if fortran else "C")
            target.__setstate__(array.__reduce__()[2])
        elif isinstance(target, np.dtype):
            state = target.newbyteorder(state[1]).__reduce__()[2]
            target.__setstate__(state)  # type: ignore[attr-defined]
        elif isinstance(target, _JoblibArray):
            if state.get("numpy_array_alignment_bytes"):
                self.read(self.read(1)[0])
            content = self.read(math.prod(state["shape"]) * state["dtype"].itemsize)
            self.stack[-1] = _build_array(content, state["dtype"], state["shape"], state["order"])
        else:
            raise pickle.UnpicklingError(f"refused: it sets the state of a {type(target).__name__}")

    dispatch: ClassVar[dict] = {**pickle._Unpickler.dispatch, pickle.BUILD[0]: load_build}
