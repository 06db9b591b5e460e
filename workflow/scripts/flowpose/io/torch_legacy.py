"""Read the format that `torch.save` had before version 1.6, safely and without PyTorch.

The authors' raft-small.pth has this format, which PyTorch 2.16 loads only if the file may run code.
So does the memory of each tensor in an ordinary pickle, such as METRO's.

The format has five pickles: a magic number, a version, facts about the system, the saved object,
and a list of the storages' keys. Each storage follows, as its count in 8 bytes and its numbers.
The later format is a zip archive of the saved object's pickle and of each storage's numbers. It is
read here, too, for the files that PyTorch refuses because of an object beside the tensors.
"""

import io
import math
import pickle
import zipfile
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from operator import index
from pickle import UnpicklingError
from typing import Any, ClassVar

import numpy as np
from jaxtyping import Shaped

_MAGIC_NUMBER = 0x1950A86A20F9469CFC6C
# The NumPy types of the numbers in PyTorch's classes of storage. bfloat16 is read as its bits.
_DTYPES = {
    "torch.DoubleStorage": "<f8",
    "torch.FloatStorage": "<f4",
    "torch.HalfStorage": "<f2",
    "torch.BFloat16Storage": "<u2",
    "torch.LongStorage": "<i8",
    "torch.IntStorage": "<i4",
    "torch.ShortStorage": "<i2",
    "torch.CharStorage": "i1",
    "torch.ByteStorage": "u1",
    "torch.BoolStorage": "?",
}
_BFLOAT16 = _DTYPES["torch.BFloat16Storage"]
# A tensor may repeat its numbers this often, as `expand` does. More could fill the memory.
_MAX_EXPANSION = 1000
_INCOMPLETE = "the file lacks the values of a tensor"

_Skip = Callable[[str], type]


@dataclass(frozen=True)
class Storage:
    """The memory of a PyTorch tensor as a flat array, which a pickle cannot resize or free."""

    numbers: Shaped[np.ndarray, " N"]


def is_legacy(content: bytes) -> bool:
    """Tell whether a file begins like one in the format before version 1.6."""
    return _MAGIC_NUMBER.to_bytes(10, "little") in content[:32]


def load_legacy(content: bytes, allowed: Mapping[str, Any], skip: _Skip | None = None) -> Any:
    """Load the saved object, without running code from the file.

    Args:
        content: The bytes that `torch.save` has written.
        allowed: Harmless replacements for the functions and classes that the file may call, by
            their full names. The attributes that the file has for an object are ignored.
        skip: A function that makes a harmless replacement for any other name. None refuses those.

    Returns:
        The saved object. PyTorch's storages become a `Storage`, and bfloat16 becomes float32.

    Raises:
        UnpicklingError: The file has another format, calls something else, or is incomplete.
            Other damage can raise any exception.
    """
    stream = io.BytesIO(content)
    unpickler = _Unpickler(stream, allowed, skip, len(content))
    if unpickler.load() != _MAGIC_NUMBER:
        raise UnpicklingError("torch.save has not written this file")
    _, _, saved, keys = (unpickler.load() for _ in range(4))
    if sorted(keys) != sorted(unpickler.storages):
        raise UnpicklingError(_INCOMPLETE)
    # The tensors are views of their storages, and so get their values here.
    for storage, dtype in (unpickler.storages[key] for key in keys):
        count = int.from_bytes(stream.read(8), "little")
        if count != len(storage.numbers):
            raise UnpicklingError(_INCOMPLETE)
        _fill(storage, stream.read(count * dtype.itemsize), dtype)
    return saved


def load_zipped(content: bytes, allowed: Mapping[str, Any], skip: _Skip) -> Any:
    """Load the saved object from the zip archive of a later version, as `load_legacy` does."""
    with zipfile.ZipFile(io.BytesIO(content)) as archive:
        folder = archive.namelist()[0].partition("/")[0]
        stream = io.BytesIO(archive.read(f"{folder}/data.pkl"))
        unpickler = _Unpickler(stream, allowed, skip, len(content))
        saved = unpickler.load()
        for key, (storage, dtype) in unpickler.storages.items():
            _fill(storage, archive.read(f"{folder}/data/{key}"), dtype)
    return saved


def _fill(storage: Storage, content: bytes, dtype: np.dtype) -> None:
    """Give a storage its numbers, which have this type in the file."""
    numbers = np.frombuffer(content, dtype, len(storage.numbers))
    if dtype == _BFLOAT16:
        # NumPy has no bfloat16, which is the upper half of a float32.
        numbers = (numbers.astype("u4") << 16).view("f4")
    storage.numbers[:] = numbers


def view_tensor(
    storage: Any, offset: Any, size: Any, stride: Any, *_: Any
) -> Shaped[np.ndarray, "..."]:
    """Rebuild a pickled PyTorch tensor as a view of its `Storage`.

    Args:
        storage: The tensor's memory.
        offset: The index of the tensor's first number in the storage.
        size: The tensor's shape.
        stride: The step along each axis, in numbers.

    Raises:
        UnpicklingError: The tensor does not stay within the storage, or is far larger.
    """
    numbers, offset = storage.numbers, index(offset)
    size, stride = [index(n) for n in size], [index(n) for n in stride]
    if min(offset, *size, *stride, 0) < 0 or math.prod(size) > _MAX_EXPANSION * len(numbers):
        raise UnpicklingError(f"refused: a tensor has the size {size} and stride {stride}")
    last = offset + sum((n - 1) * step for n, step in zip(size, stride, strict=True))
    if 0 not in size and last >= len(numbers):
        raise UnpicklingError("refused: a tensor is out of bounds of its memory")
    strides = [step * numbers.itemsize for step in stride]
    return np.lib.stride_tricks.as_strided(numbers[offset:], size, strides)


# A small pickle can make the unpickler in C fill the memory, but not the one in Python.
class _Unpickler(pickle._Unpickler):
    """A restricted unpickler that gives each storage zeros, until its numbers are read."""

    stack: list
    memo: dict

    def __init__(
        self, stream: io.BytesIO, allowed: Mapping[str, Any], skip: _Skip | None, n_bytes: int
    ) -> None:
        super().__init__(stream, encoding="latin1")
        self._allowed, self._skip = {**_DTYPES, **allowed}, skip
        self._unclaimed_bytes = n_bytes
        # Each storage by its key, with the type that its numbers have in the file.
        self.storages: dict[str, tuple[Storage, np.dtype]] = {}

    def load(self) -> Any:
        """Load the next pickle of the file, which numbers its objects from 0 again."""
        self.memo.clear()
        return super().load()

    def find_class(self, module: str, name: str) -> Any:
        """Look up the replacement for a function or class, or refuse it."""
        if (full_name := f"{module}.{name}") in self._allowed:
            return self._allowed[full_name]
        if not self._skip:
            raise UnpicklingError(f"GLOBAL {full_name} is not allowed")
        return self._skip(full_name)

    def persistent_load(self, description: Any) -> Storage:
        """Return the storage that the pickle describes, if the file is large enough to hold it."""
        _, kind, key, _, count, *views = description
        if kind not in _DTYPES.values() or any(views):
            raise UnpicklingError("refused: a tensor has an unknown kind of memory")
        if key not in self.storages:
            dtype = np.dtype(kind)
            self._unclaimed_bytes -= index(count) * dtype.itemsize
            if self._unclaimed_bytes < 0:
                raise UnpicklingError(_INCOMPLETE)
            self.storages[key] = (
                Storage(np.zeros(count, "f4" if kind == _BFLOAT16 else kind)),
                dtype,
            )
        return self.storages[key][0]

    def load_build(self) -> None:
        """Drop an object's attributes, with which a file could resize a tensor."""
        self.stack.pop()

    dispatch: ClassVar[dict] = {**pickle._Unpickler.dispatch, pickle.BUILD[0]: load_build}
