"""A safe reader of the checkpoints of PyTorch before 1.6, such as the authors' raft-small.pth.

PyTorch 2.16 loads such a file only if the file may run code. The format has five pickles: a magic
number, a version, facts about the system, the saved object, and a list of the storages' keys. Each
storage follows, as its number of values in 8 bytes and then its values.
"""

import io
import math
import pickle
from collections import OrderedDict
from collections.abc import Mapping
from pickle import UnpicklingError
from typing import Any

import torch
from jaxtyping import Shaped
from torch import Tensor

_MAGIC_NUMBER = 0x1950A86A20F9469CFC6C
_DTYPES = {
    "torch.DoubleStorage": torch.float64,
    "torch.FloatStorage": torch.float32,
    "torch.HalfStorage": torch.float16,
    "torch.BFloat16Storage": torch.bfloat16,
    "torch.LongStorage": torch.int64,
    "torch.IntStorage": torch.int32,
    "torch.ShortStorage": torch.int16,
    "torch.CharStorage": torch.int8,
    "torch.ByteStorage": torch.uint8,
    "torch.BoolStorage": torch.bool,
}


def load_legacy_checkpoint(content: bytes, placeholders: Mapping[str, type]) -> Any:
    """Load tensors and plain Python values onto the CPU, without running code from the file.

    Args:
        content: The bytes of the file.
        placeholders: Harmless types to load in place of others, by the full names of the others.

    Returns:
        The saved object, usually a dictionary.

    Raises:
        UnpicklingError: The file has another format or other types, or its values are incomplete.
            Other damage can raise any exception.
    """
    stream = io.BytesIO(content)
    storages: dict[str, Shaped[Tensor, "_"]] = {}

    def rebuild_tensor(storage: Tensor, offset: int, shape: Any, strides: Any, *_: Any) -> Tensor:
        # With strides of 0, one value could stand for a tensor whose copy fills the memory.
        if math.prod(map(int, shape)) > len(content):
            raise UnpicklingError("the file lacks the values of a tensor")
        return storage.as_strided(shape, strides, offset)

    allowed: dict[str, Any] = {
        "collections.OrderedDict": OrderedDict,
        "torch._utils._rebuild_tensor_v2": rebuild_tensor,
        "torch._utils._rebuild_parameter": lambda tensor, *_: tensor,
        # This is how a pickle holds bytes.
        "_codecs.encode": lambda text, _: text.encode("latin1"),
        **_DTYPES,
        **placeholders,
    }
    unclaimed_bytes = len(content)

    # A small pickle can make the unpickler in C fill the memory, but not the one in Python.
    class RestrictedUnpickler(pickle._Unpickler):
        def find_class(self, module: str, name: str) -> Any:
            if (full_name := f"{module}.{name}") not in allowed:
                raise UnpicklingError(f"GLOBAL {full_name} is not allowed")
            return allowed[full_name]

        def persistent_load(self, description: Any) -> Shaped[Tensor, "_"]:
            nonlocal unclaimed_bytes
            _, dtype, key, _, count, view = description
            if key not in storages:
                unclaimed_bytes -= count * dtype.itemsize
                if unclaimed_bytes < 0 or view is not None:
                    raise UnpicklingError("the file lacks the values of a tensor")
                storages[key] = torch.zeros(count, dtype=dtype)
            return storages[key]

    if RestrictedUnpickler(stream).load() != _MAGIC_NUMBER:
        raise UnpicklingError("torch.save has not written this file")
    _, _, saved, keys = (RestrictedUnpickler(stream).load() for _ in range(4))
    if sorted(keys) != sorted(storages):
        raise UnpicklingError("the file lacks the values of a tensor")
    # The tensors are views of their storages, and so get their values here.
    for storage in (storages[key] for key in keys):
        count = int.from_bytes(stream.read(8), "little")
        n_bytes = stream.readinto(storage.view(torch.uint8).numpy().data)
        if (count, n_bytes) != (len(storage), storage.nbytes):
            raise UnpicklingError("the file lacks the values of a tensor")
    return saved
