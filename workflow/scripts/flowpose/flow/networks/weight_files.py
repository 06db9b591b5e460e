"""Safe loading, checking and copying of the weights of a PyTorch network.

Checkpoints are loaded without executing any code that they contain. A file that is damaged or
belongs to another network raises an error that says what to do.
"""

import io
import re
import zipfile
from collections import OrderedDict
from collections.abc import Iterable
from copy import deepcopy
from itertools import takewhile
from pathlib import Path
from pickle import UnpicklingError
from typing import Any

import torch
from torch import Tensor, nn
from torch.overrides import TorchFunctionMode

from flowpose.arrays import File
from flowpose.errors import FlowposeError, InputError, Message, check, wrap_parse_errors
from flowpose.io.torch_legacy import load_legacy, view_tensor

# Training scripts often save the weights under one of these keys, beside the optimizer's state.
_STATE_KEYS = ("state_dict", "model", "model_state_dict")
# The flag that marks an entry of a zip archive as a folder.
_IS_FOLDER = 0x10
# Training scripts save their options and scores beside the weights, as objects of these types.
_SKIPPED_TYPES = (
    "argparse.Namespace",
    "types.SimpleNamespace",
    "pathlib.PosixPath",
    "pathlib.WindowsPath",
    "pathlib._local.PosixPath",
    "pathlib._local.WindowsPath",
    "numpy.dtype",
    "numpy.core.multiarray.scalar",
    "numpy._core.multiarray.scalar",
)


class _Skipped:
    """An empty object that is loaded in place of one whose type is in `_SKIPPED_TYPES`."""

    def __init__(self, *_: object) -> None:
        """Ignore the arguments that the file has for the original type."""

    def __setstate__(self, _: object) -> None:
        """Ignore the attributes that the file has for the original type."""


# What a checkpoint of PyTorch before 1.6 may call, and the safe replacements.
_LEGACY_GLOBALS = {
    "collections.OrderedDict": OrderedDict,
    "torch._utils._rebuild_tensor_v2": lambda *args: torch.from_numpy(view_tensor(*args)),
    "torch._utils._rebuild_parameter": lambda tensor, *_: tensor,
    # This is how a pickle holds bytes.
    "_codecs.encode": lambda text, _: text.encode("latin1"),
    **dict.fromkeys(_SKIPPED_TYPES, _Skipped),
}


def load_tensors(path: File) -> Any:
    """Load a PyTorch file onto the CPU, after verifying its checksums.

    Only tensors and plain Python values are loaded, so no code in the file is executed. A training
    script's options, such as an `argparse.Namespace`, become empty placeholders.

    Args:
        path: A file that `torch.save` has written.

    Returns:
        The saved object, usually a dictionary.

    Raises:
        InputError: The file is damaged, or cannot be loaded without executing code.
        FlowposeError: The operating system cannot read the file. The content may be intact.
    """
    # The file is read once, before any parsing, so that a disk error is never mistaken for damage.
    try:
        content = Path(path).read_bytes()
    except OSError as error:
        remedy = "check the disk and the permissions, and run it again"
        raise FlowposeError(f"{path}: cannot be read: {error.strerror} ({remedy})") from error
    if_damaged = "delete the file, and create or download it again"
    damage = _find_damage(content)
    check(not damage, path, f"damaged: {damage}", if_damaged)
    remedy = f"set flow.weights to a file with a state_dict; if it is damaged, {if_damaged}"
    expected = "a checkpoint that loads without running code"
    placeholders = torch.serialization.safe_globals([(_Skipped, name) for name in _SKIPPED_TYPES])
    with wrap_parse_errors(path, expected, remedy), placeholders:
        try:
            if not content.startswith(b"PK"):
                return load_legacy(content, _LEGACY_GLOBALS)
            return torch.load(io.BytesIO(content), map_location="cpu", weights_only=True)
        except UnpicklingError as error:
            if called := re.search(r"GLOBAL (\S+)", str(error)):
                remedy = "save the network's state_dict alone, in the program that wrote the file"
                check(False, path, f"not {expected}: it calls {called[1]}", remedy)
            raise


def _find_damage(content: bytes) -> Message | None:
    """Check the bytes of a PyTorch file for damage, and return None if none is found.

    Otherwise the result is a text for an error message, such as the name of the corrupt entry in
    the zip archive. Files in PyTorch's older format have no checksums, so they pass unless they are
    empty.
    """
    if not content.startswith(b"PK"):
        return None if content else "the file is empty"
    try:
        with zipfile.ZipFile(io.BytesIO(content)) as archive:
            # No checksum covers the folder flag. If it is set, PyTorch skips the tensor's values.
            for item in archive.infolist():
                if item.external_attr & _IS_FOLDER and item.file_size:
                    return item.filename
            return archive.testzip()
    except Exception as error:  # zipfile raises many types for damaged files
        return repr(error)


def read_checkpoint(path: File, name: str) -> tuple[dict[str, Tensor], dict[str, Any]]:
    """Read the weights of a network from a checkpoint file, without executing code from it.

    Args:
        path: A file that holds a `state_dict`, either alone or in a dictionary under the key
            "state_dict", "model" or "model_state_dict".
        name: The name of the network, for error messages.

    Returns:
        The `state_dict`, and the whole content of the file.

    Raises:
        InputError: The file is missing or damaged, has no weights, or cannot be loaded without
            executing code.
        FlowposeError: The operating system cannot read the file.
    """
    remedy = f"set flow.weights to a file with the state_dict of {name}"
    check(Path(path).is_file(), path, "no such file", remedy)
    content = load_tensors(path)
    candidates = [content, *map(content.get, _STATE_KEYS)] if isinstance(content, dict) else []
    for state in candidates:
        if isinstance(state, dict) and state and all(map(_is_weight, state, state.values())):
            return state, content
    raise InputError(f"{path}: not a checkpoint: it has no dictionary of tensors ({remedy})")


def _is_weight(name: object, value: object) -> bool:
    """Tell whether an item can be part of a `state_dict`: a tensor, or a module's extra state."""
    return isinstance(name, str) and (torch.is_tensor(value) or name.endswith("_extra_state"))


def unwrap_names(names: Iterable[str]) -> list[str]:
    """Remove what wrapping modules have added to the names in a `state_dict`.

    That is the prefix that all names share, such as "module." of `DataParallel`, and "_orig_mod."
    of `torch.compile`, which may also wrap single layers.

    Args:
        names: All names of the `state_dict`.

    Returns:
        The shortened names, in the same order.

    Examples:
        >>> unwrap_names(["model.encoder._orig_mod.weight", "model.head.weight"])
        ['encoder.weight', 'head.weight']
    """
    paths = [[part for part in name.split(".") if part != "_orig_mod"] for name in names]
    levels = zip(*(path[:-1] for path in paths), strict=False)
    shared = list(takewhile(lambda parts: len(set(parts)) == 1, levels))
    return [".".join(path[len(shared) :]) for path in paths]


def set_weights(model: nn.Module, state: dict[str, Tensor], path: File, name: str) -> None:
    """Load a `state_dict` into a module, after checking that all names and shapes match.

    Args:
        model: The module whose weights are overwritten.
        state: The tensors by name. Their names may differ from the module's by `unwrap_names`.
        path: The file that the weights come from, for error messages.
        name: The name of the network, for error messages.

    Raises:
        InputError: A tensor is missing or unexpected, has a wrong shape, or is not finite.
    """
    own_state = model.state_dict()
    if state.keys() != own_state.keys():
        own_names = dict(zip(unwrap_names(own_state), own_state, strict=True))
        names = map(own_names.get, unwrap_names(state), state)
        state = dict(zip(names, state.values(), strict=True))
    found, expected = (
        {(key, getattr(value, "shape", ())) for key, value in item.items()}
        for item in (state, own_state)
    )
    if found != expected:
        example, _ = min(expected - found or found - expected)
        problem = (
            f"not a checkpoint of {name}: the file matches {len(found & expected)} of the "
            f"network's {len(expected)} tensors and has {len(found)} in all; {example} differs"
        )
        check(False, path, problem, "change flow.weights or flow.model")
    model.load_state_dict(state)
    remedy = "the file is damaged or from a training run that diverged; use another checkpoint"
    check(has_finite_weights(model), path, "some weights are not finite", remedy)


def copy_module(model: nn.Module) -> nn.Module:
    """Make a deep copy of a PyTorch module, even if it holds tensors from a training step.

    A plain `deepcopy` refuses tensors that are part of an autograd graph, which some networks, such
    as CRAFT, store as attributes. Here they are copied without their graph.
    """
    # With gradients, the copy of a TorchScript module would depend on the original.
    with torch.no_grad(), _DetachingCopies():
        copy = deepcopy(model)
    for weights, original in zip(copy.parameters(), model.parameters(), strict=True):
        weights.requires_grad_(original.requires_grad)
    return copy


class _DetachingCopies(TorchFunctionMode):
    """A context manager in which `deepcopy` detaches non-leaf tensors instead of refusing them."""

    def __torch_function__(self, function: Any, _: Any, args: Any = (), kwargs: Any = None) -> Any:
        if function is Tensor.__deepcopy__ and not args[0].is_leaf:
            return args[0].detach().clone()
        return function(*args, **kwargs or {})


def has_finite_weights(model: nn.Module) -> bool:
    """Check that all parameters of a module are finite, and that no buffer contains NaN.

    Buffers may contain infinity, because masks often do.
    """
    flags = [~weights.isfinite().all() for weights in model.parameters()]
    flags += [buffer.isnan().any() for buffer in model.buffers()]
    # A GPU is waited for only once.
    return not (flags and torch.stack(flags).cpu().any())


def download_weights(url: str, path: Path | None, where: str) -> Path:
    """Download a published checkpoint, unless the file already exists, and return its path.

    Args:
        url: The address. If the file's name ends in the first digits of its SHA-256, as those of
            torchvision and ptlflow do, the download is verified.
        path: The file to write. None uses PyTorch's hub cache, where those packages look, too.
        where: The setting that names the checkpoint, for the error message.

    Raises:
        InputError: The download has failed.
    """
    name = url.rpartition("/")[2]
    path = path or Path(torch.hub.get_dir(), "checkpoints", name)
    if not path.exists():
        digits = re.search(r"-([0-9a-f]{8,})\.", name)
        try:
            path.parent.mkdir(parents=True, exist_ok=True)
            torch.hub.download_url_to_file(url, str(path), digits and digits[1], progress=False)
        except (OSError, RuntimeError) as error:
            remedy = f"download it manually to {path}"
            raise InputError(f"{where}: cannot download {url}: {error} ({remedy})") from error
    return path
