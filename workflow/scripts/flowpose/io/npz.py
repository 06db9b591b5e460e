"""Reading npz and pickle files without running code from them. Wrong ones raise an InputError.

METRO, VideoPose3D and PHALP pickle arrays or CUDA tensors. A pickle can call any function; here,
only those in `_ALLOWED`. NumPy's own are not among them, because they accept bytes as pointers.
"""

import io
import math
import pickle
import re
import zipfile
import zlib
from collections import OrderedDict
from collections.abc import Callable
from pathlib import Path
from reprlib import repr as short
from typing import IO, Any, ClassVar

import numpy as np

from flowpose.arrays import File
from flowpose.errors import check, wrap_parse_errors

Arrays = dict[str, np.ndarray]


def read_npz(path: File) -> Arrays:
    """All arrays of an npz, except pickled objects, which could run code: these are errors."""
    with wrap_parse_errors(path, "a readable npz file of plain arrays"):
        data = np.load(path, allow_pickle=False)
        check(isinstance(data, np.lib.npyio.NpzFile), path, "a single array, not an npz file")
        with data:
            return dict(data)


def get_array(data: Arrays, path: File, name: str) -> np.ndarray:
    """An array of an npz."""
    check(name in data, path, f"expected an array {name}, found {', '.join(data)}")
    return data[name]


def get_numbers(data: Arrays, path: File, name: str, *shape: int | str) -> np.ndarray:
    """An array of an npz, see `as_float_array`."""
    return as_float_array(get_array(data, path, name), f"{path}: {name}", *shape)


def as_float_array(value: Any, where: str, *shape: int | str) -> np.ndarray:
    """An array of numbers as floats. Axes that the shape gives a name can have any length."""
    expected = f"expected numbers of shape {shape}".replace("'", "")
    check(isinstance(value, np.ndarray), where, f"{expected}, found {short(value)}")
    fits = value.ndim == len(shape) and value.dtype.kind in "fiub"
    fits = fits and all(isinstance(n, str) or n == value.shape[i] for i, n in enumerate(shape))
    check(fits, where, f"{expected}, found {value.dtype} of shape {value.shape}")
    return value if value.dtype.kind == "f" else value.astype(float)


def get_strings(data: Arrays, path: File, name: str) -> tuple[str, ...]:
    """The texts of an array of an npz, which may be stored as bytes."""
    found = get_array(data, path, name).ravel().tolist()
    return tuple(of.decode(errors="replace") if isinstance(of, bytes) else str(of) for of in found)


def make_camera_reader(path: File, camera: str) -> Callable[..., np.ndarray]:
    """A function that reads one camera's `get_numbers`, by name and shape, from an npz of several."""
    data = read_npz(path)
    cameras = get_strings(data, path, "cameras")
    check(camera in cameras, path, f"expected camera {camera}, found {', '.join(cameras)}")
    n, index = len(cameras), cameras.index(camera)
    return lambda name, *shape: get_numbers(data, path, name, n, *shape)[index]


def read_pickled(path: File, name: str) -> Any:
    """The object that `np.savez(path, name=object)` stored, with its tensors on the CPU."""
    with wrap_parse_errors(path, "a readable npz file"), zipfile.ZipFile(path) as archive:
        members = [member.removesuffix(".npy") for member in archive.namelist()]
        check(name in members, path, f"expected an entry {name}, found {', '.join(members)}")
        with archive.open(f"{name}.npy") as stream:
            # NumPy stores the object as an array with one element.
            np.lib.format.read_magic(stream)
            shape, _, dtype = np.lib.format.read_array_header_1_0(stream)
            found = f"expected one pickled object, found an array of {dtype}, shape {shape}"
            check(dtype.hasobject and shape == (), f"{path}: {name}", found)
            pickled = _Unpickler(stream, path).load()
            # Reading to the end verifies the checksum.
            stream.read()
    return pickled.item() if isinstance(pickled, np.ndarray) else pickled


def read_joblib(path: File) -> object:
    """The object that `joblib.dump(object, path)` stored, uncompressed or by zlib."""
    with wrap_parse_errors(path, "a readable joblib file"):
        content = Path(path).read_bytes()
        if content.startswith(b"\x78"):
            content = zlib.decompress(content)
        return _Unpickler(io.BytesIO(content), path).load()


def _dtype(spec: Any, *_: Any) -> np.dtype:
    """A dtype of booleans, numbers, text or objects; neither records nor dates."""
    if not re.fullmatch(r"[biufcSUO]\d*", spec):
        raise pickle.UnpicklingError(f"refused: a dtype of {spec!r}")
    # A copy, so that a pickle cannot change NumPy's own.
    return np.dtype(spec, copy=True)


def _array(content: Any, dtype: Any, shape: Any, order: Any = "C") -> np.ndarray:
    """An array, if its content fits dtype and shape."""
    if isinstance(content, list):
        return np.fromiter(content, object).reshape(shape, order=order)
    if not isinstance(content, bytes | bytearray):
        # The memory of another array could be freed.
        raise pickle.UnpicklingError(f"refused: an array of {type(content).__name__}")
    # This raises an error for a dtype of objects, whose content would be pointers.
    return np.frombuffer(content, dtype).reshape(shape, order=order)


def _storage(content: Any) -> object:
    """The memory of a tensor, which PyTorch has pickled on its own, as a flat tensor.

    PyTorch also loads classes and functions, which a pickle could call. These are no storage.
    """
    import torch  # Only here, as it takes seconds.

    storage = torch.load(io.BytesIO(content), map_location="cpu", weights_only=True)
    return torch.empty(0, dtype=storage.dtype).set_(storage)


def _tensor(storage: Any, offset: Any, size: Any, stride: Any, *_: Any) -> object:
    """A tensor, if it is inside its storage: `as_strided` checks this."""
    return storage.as_strided(size, stride, offset)


class _JoblibArray:
    """Replaces joblib's NumpyArrayWrapper: the shape of an array whose content follows."""


# What a pickle may use, by module and name.
_ALLOWED: dict[tuple[str, str], Any] = {
    # Only an argument of `_reconstruct`.
    ("numpy", "ndarray"): None,
    ("numpy", "dtype"): _dtype,
    ("joblib.numpy_pickle", "NumpyArrayWrapper"): _JoblibArray,
    ("collections", "OrderedDict"): OrderedDict,
    ("torch._utils", "_rebuild_tensor"): _tensor,
    ("torch._utils", "_rebuild_tensor_v2"): _tensor,
    ("torch.storage", "_load_from_bytes"): _storage,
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
        (f"numpy.{_core}.multiarray", "scalar"): lambda dtype, raw: _array(raw, dtype, ())[()],
        (f"numpy.{_core}.numeric", "_frombuffer"): _array,
    }


class _Unpickler(pickle._Unpickler):
    """Based on Python's version: with that in C, a small bad pickle can fill the memory."""

    stack: list
    read: Callable[[int], bytes]

    def __init__(self, stream: IO[bytes] | io.BufferedIOBase, path: File) -> None:
        super().__init__(stream)
        self._path = path

    def find_class(self, module: str, name: str) -> Any:
        problem = f"refused: the file names {module}.{name}, which is no array and could run code"
        check((module, name) in _ALLOWED, self._path, problem, "get it from a source you trust")
        return _ALLOWED[module, name]

    def load_build(self) -> None:
        """Set the state of an object; that of arrays and dtypes comes from NumPy, not the file."""
        state, built = self.stack.pop(), self.stack[-1]
        if isinstance(built, np.ndarray):
            _, shape, dtype, fortran, content = state
            array: Any = _array(content, dtype, shape, "F" if fortran else "C")
            built.__setstate__(array.__reduce__()[2])
        elif isinstance(built, np.dtype):
            state = built.newbyteorder(state[1]).__reduce__()[2]
            built.__setstate__(state)  # type: ignore[attr-defined]
        elif isinstance(built, _JoblibArray):
            if state.get("numpy_array_alignment_bytes"):
                self.read(self.read(1)[0])
            content = self.read(math.prod(state["shape"]) * state["dtype"].itemsize)
            self.stack[-1] = _array(content, state["dtype"], state["shape"], state["order"])
        else:
            raise pickle.UnpicklingError(f"refused: a state of {type(built).__name__}")

    dispatch: ClassVar[dict] = {**pickle._Unpickler.dispatch, pickle.BUILD[0]: load_build}
