"""Load the content of a checkpoint of `torch.save` or of safetensors, without executing code."""

import io
import json
import zipfile
from collections import OrderedDict
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from pickle import UnpicklingError
from typing import Any

import torch

from flowpose._utils.extras import require
from flowpose.arrays import File
from flowpose.errors import FlowposeError, Message, check, wrap_parse_errors
from flowpose.io.file_kinds import name_kind
from flowpose.io.torch_legacy import is_legacy, load_legacy, load_zipped, view_tensor

# The flag that marks an entry of a zip archive as a folder.
_IS_FOLDER = 0x10
# What a checkpoint may call to build its tensors, and the safe replacements.
_GLOBALS = {
    "collections.OrderedDict": OrderedDict,
    "torch._utils._rebuild_tensor_v2": lambda *args: torch.from_numpy(view_tensor(*args)),
    "torch._utils._rebuild_parameter": lambda tensor, *_: tensor,
    # This is how a pickle holds bytes.
    "_codecs.encode": lambda text, _: text.encode("latin1"),
}
# No training script saves these. They would not run here either, but their owner should know.
_COMMANDS = ("os.", "posix.", "nt.", "sys.", "subprocess.", ".eval", ".exec")
_IF_DAMAGED: Message = "save or copy the file again; if flowpose has downloaded it, delete it"
_SAVE_ALONE: Message = "save the network's state_dict alone, in the program that wrote the file"


class _Skipped(dict):
    """What is loaded in place of an object that only its own code could build, such as an array.

    Only a dictionary's items are kept, because the weights may be among them.
    """

    __hash__ = object.__hash__  # type: ignore[assignment]

    def __init__(self, *_: object) -> None:
        """Ignore the arguments that the file has for the original type."""

    def __call__(self, *_: object) -> "_Skipped":
        """Ignore a call, or the items that the file has for a list or a set."""
        return self

    append = extend = add = __call__


@lru_cache
def _skip(name: str) -> type[_Skipped]:
    """Make the class that stands in for a function or class of this full name."""
    if name.startswith(_COMMANDS) or name.endswith(_COMMANDS):
        raise UnpicklingError(f"it calls {name}")
    return type(name, (_Skipped,), {})


def load_tensors(path: File) -> Any:
    """Load a checkpoint onto the CPU, after verifying any checksums that it has.

    Only tensors and plain Python values are loaded, so no code in the file is executed. Any other
    object, such as a training script's options, becomes a placeholder: see `check_loaded`.

    Args:
        path: A file that `torch.save` or safetensors has written.

    Returns:
        The saved object, usually a dictionary.

    Raises:
        InputError: The file is damaged, has another format, or calls the operating system.
        FlowposeError: The operating system cannot read the file. The content may be intact.
    """
    # The file is read once, before any parsing, so that a disk error is never mistaken for damage.
    try:
        content = Path(path).read_bytes()
    except OSError as error:
        remedy = "check the disk and the permissions, and run it again"
        raise FlowposeError(f"{path}: cannot be read: {error.strerror} ({remedy})") from error
    check(content, path, "damaged: the file is empty", _IF_DAMAGED)
    # The 8 bytes before are the length of the JSON, and may resemble any other format.
    if content[8:10] == b'{"':
        return _load_safetensors(content, path)
    is_zipped = content.startswith(b"PK") and _is_zipped_checkpoint(content, path)
    if not (is_zipped or is_legacy(content)):
        problem = f"not a checkpoint of torch.save or safetensors: the file is {name_kind(content)}"
        check(False, path, problem, "set flow.weights to a file with a state_dict")
    with wrap_parse_errors(path, "a checkpoint that loads without running code", _SAVE_ALONE):
        if not is_zipped:
            return load_legacy(content, _GLOBALS, _skip)
        # PyTorch knows more types of tensors, but refuses a file with any object that it does not.
        with suppress(UnpicklingError):
            return torch.load(io.BytesIO(content), map_location="cpu", weights_only=True)
        return load_zipped(content, _GLOBALS, _skip)


def _load_safetensors(content: bytes, path: File) -> dict[str, torch.Tensor]:
    """Load the tensors of a file in the format safetensors, under all of their names."""
    require("safetensors", "torch", str(path))
    from safetensors.torch import load

    with wrap_parse_errors(path, "a complete file of safetensors", _IF_DAMAGED):
        tensors: dict[str, torch.Tensor] = load(content)
        header = json.loads(content[8 : 8 + int.from_bytes(content[:8], "little")])
    # Of a layer with two names, as in SEA-RAFT, `save_model` stores one, and notes the other.
    aliases = (header.get("__metadata__") or {}).items()
    return {alias: tensors[name] for alias, name in aliases if name in tensors} | tensors


def _is_zipped_checkpoint(content: bytes, path: File) -> bool:
    """Tell whether `torch.save` has written a zip archive. A damaged one raises an InputError."""
    damage: Message | None
    try:
        with zipfile.ZipFile(io.BytesIO(content)) as archive:
            items = archive.infolist()
            # No checksum covers the folder flag. If it is set, PyTorch skips the tensor's values.
            flagged = (i.filename for i in items if i.external_attr & _IS_FOLDER and i.file_size)
            damage = next(flagged, None)
            # `torch.save` can be told to write 0 in place of all checksums.
            if any(item.CRC for item in items):
                damage = damage or archive.testzip()
    except Exception as error:  # zipfile raises many types for damaged files
        damage = repr(error)
    check(not damage, path, f"damaged: {damage}", _IF_DAMAGED)
    names = {item.filename.partition("/")[2] for item in items}
    return "data.pkl" in names and "constants.pkl" not in names


def walk(content: object) -> Iterator[tuple[tuple[str, ...], Any]]:
    """Yield the content of a checkpoint and each dictionary or list in it, after its keys."""
    # A pickle may contain itself.
    waiting, seen = [(tuple[str, ...](), content)], set()
    for keys, item in waiting:
        if isinstance(item, dict | list | tuple) and id(item) not in seen:
            seen.add(id(item))
            yield keys, item
            children = item.items() if isinstance(item, dict) else enumerate(item)
            waiting += [((*keys, str(key)), child) for key, child in children]


def check_loaded(values: object, path: File) -> None:
    """Raise an InputError if a part of a checkpoint that is needed has a placeholder in it."""
    for _, item in walk(values):
        problem = f"it does not load without running code: it calls {type(item).__name__}"
        check(not isinstance(item, _Skipped), path, problem, _SAVE_ALONE)
