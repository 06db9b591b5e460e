"""Read pickle and joblib files, and the pickles in npz files, without running code from them.

METRO, VideoPose3D, PHALP and 3DPW store their data as pickled arrays or CUDA tensors. An ordinary
unpickler calls any function that a file names, so a malicious file could run arbitrary code. The
unpickler in this module calls only the functions listed in `_ALLOWED`. Even NumPy's own functions
are replaced there, because a file can trick them into treating bytes as pointers.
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
from typing import IO, Any, ClassVar

import numpy as np

from flowpose.arrays import File
from flowpose.errors import check, wrap_parse_errors
from flowpose.io.torch_legacy import Storage, load_legacy, view_tensor

# The first byte of a zlib stream.
_ZLIB_MAGIC = b"\x78"


def read_pickled(path: File, name: str) -> Any:
    """Safely load a Python object, such as a dictionary of arrays, from an entry of an npz file.

    This reads what `np.savez(path, name=some_object)` has stored. Only plain data, NumPy arrays and
    PyTorch tensors are allowed, so the file cannot run code.

    Args:
        path: The npz file.
        name: The name of the entry that holds the pickled object.

    Returns:
        The stored object. Tensors become NumPy arrays.

    Raises:
        InputError: The file or the entry is missing or damaged, or the entry refers to a function
            or class that is not allowed.
    """
    with wrap_parse_errors(path, "a readable npz file"), zipfile.ZipFile(path) as archive:
        members = [member.removesuffix(".npy") for member in archive.namelist()]
        check(name in members, path, f"expected an entry {name}, found {', '.join(members)}")
        with archive.open(f"{name}.npy") as stream:
            # NumPy stores the object as an array with one element.
            np.lib.format.read_magic(stream)
            shape, _, dtype = np.lib.format.read_array_header_1_0(stream)
            problem = f"expected one pickled object, found an array of {dtype}, shape {shape}"
            remedy = "this entry must be a Python dictionary: check that the file has this format"
            check(dtype.hasobject and shape == (), f"{path}: {name}", problem, remedy)
            pickled = _Unpickler(stream, path).load()
            # Reading to the end verifies the checksum.
            stream.read()
    return pickled.item() if isinstance(pickled, np.ndarray) else pickled


def read_pickle(path: File) -> object:
    """Safely load a pickle file that contains only plain data, NumPy arrays and PyTorch tensors.

    Unlike with `pickle.load`, the file cannot run code.

    Args:
        path: A file written by `pickle.dump`, in Python 2 or 3.

    Returns:
        The stored object. Tensors become NumPy arrays.

    Raises:
        InputError: The file is missing or damaged, or refers to a function or class that is not
            allowed.
    """
    with wrap_parse_errors(path, "a readable pickle file"), Path(path).open("rb") as stream:
        return _Unpickler(stream, path).load()


def read_joblib(path: File) -> object:
    """Safely load a joblib file that contains only plain data, NumPy arrays and PyTorch tensors.

    Unlike with `joblib.load`, the file cannot run code.

    Args:
        path: A file written by `joblib.dump`, either uncompressed or compressed with zlib.

    Returns:
        The stored object. Tensors become NumPy arrays.

    Raises:
        InputError: The file is missing or damaged, or refers to a function or class that is not
            allowed.
    """
    with wrap_parse_errors(path, "a readable joblib file"):
        content = Path(path).read_bytes()
        if content.startswith(_ZLIB_MAGIC):
            content = zlib.decompress(content)
        return _Unpickler(io.BytesIO(content), path).load()


def _build_dtype(spec: Any, *_: Any) -> np.dtype:
    """Create a NumPy dtype for the safe unpickler, from a type code such as "f8".

    Only booleans, numbers, strings and objects are allowed. Structured types and dates raise an
    UnpicklingError.
    """
    if not re.fullmatch(r"[biufcSUO]\d*", spec):
        raise pickle.UnpicklingError(f"refused: arrays of the dtype {spec!r} are not allowed")
    # A copy, so that a pickle cannot change NumPy's own.
    return np.dtype(spec, copy=True)


def _build_array(content: Any, dtype: Any, shape: Any, order: Any = "C") -> np.ndarray:
    """Create a NumPy array from the data, dtype and shape found in an untrusted pickle.

    `content` is a list for an array of objects, and otherwise the raw bytes (a string in pickles of
    Python 2). Data that does not fit the dtype and the shape raises an error.
    """
    if isinstance(content, list):
        return np.fromiter(content, object).reshape(shape, order=order)
    if isinstance(content, str):
        # Python 2 has one type for text and bytes.
        content = content.encode("latin1")
    if not isinstance(content, bytes | bytearray):
        # Sharing the memory of another array is unsafe, because that memory could be freed.
        raise pickle.UnpicklingError(f"refused: an array's data is a {type(content).__name__}")
    # This raises an error for a dtype of objects, whose content would be pointers.
    return np.frombuffer(content, dtype).reshape(shape, order=order)


def _build_scalar(dtype: Any, content: Any) -> object:
    """Create a NumPy scalar from the dtype and the raw bytes found in an untrusted pickle."""
    return _build_array(content, dtype, ())[()]


def _build_storage(content: Any) -> Storage:
    """Read the memory of a pickled PyTorch tensor, which is a file in a format of its own."""
    if not isinstance(storage := load_legacy(content, {}), Storage):
        raise pickle.UnpicklingError(f"refused: a tensor's memory is a {type(storage).__name__}")
    return storage


class _JoblibArray:
    """A harmless stand-in for joblib's `NumpyArrayWrapper` during safe unpickling.

    In a joblib file, that wrapper announces an array whose raw bytes follow in the stream. The
    unpickler reads these bytes, and replaces the stand-in with the array.
    """


# The globals that a pickle may name, and their safe replacements.
_ALLOWED: dict[tuple[str, str], Any] = {
    # Pickles only pass this class to `_reconstruct`, whose replacement ignores its arguments.
    ("numpy", "ndarray"): None,
    ("numpy", "dtype"): _build_dtype,
    ("joblib.numpy_pickle", "NumpyArrayWrapper"): _JoblibArray,
    ("collections", "OrderedDict"): OrderedDict,
    ("torch._utils", "_rebuild_tensor"): view_tensor,
    ("torch._utils", "_rebuild_tensor_v2"): view_tensor,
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
    """A restricted unpickler that loads only plain data, NumPy arrays and PyTorch tensors.

    A file that refers to any other function or class is refused, so it cannot run code. The base
    class is the pure-Python unpickler, because a small malicious pickle can make the C version fill
    the memory.
    """

    stack: list
    read: Callable[[int], bytes]

    def __init__(self, stream: IO[bytes] | io.BufferedIOBase, path: File) -> None:
        super().__init__(stream, encoding="latin1")
        self._path = path

    def find_class(self, module: str, name: str) -> Any:
        """Look up the safe replacement for a function or class that the pickle refers to.

        Args:
            module: The module that the pickle names, such as "numpy".
            name: The function or class in that module, such as "dtype".

        Raises:
            InputError: The function or class is not on the list of allowed ones.
        """
        problem = f"refused: loading the file would call {module}.{name}, which could run any code"
        remedy = "only plain data, arrays and tensors are loaded: get it from a source you trust"
        check((module, name) in _ALLOWED, self._path, problem, remedy)
        return _ALLOWED[module, name]

    def load_build(self) -> None:
        """Handle pickle's BUILD opcode, which fills an object with its stored state, in a safe way.

        Only arrays, dtypes and joblib's array wrappers may be filled. The file's state is never
        passed to NumPy directly: a valid object is built from it first, and NumPy gets the state of
        that object.

        Raises:
            pickle.UnpicklingError: The pickle sets the state of another kind of object.
        """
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
