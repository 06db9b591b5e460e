"""Reading the weights of a network without running code from their file, and copying them."""

import io
import zipfile
from copy import deepcopy
from pathlib import Path
from typing import Any

import torch
from torch import Tensor, nn
from torch.overrides import TorchFunctionMode

from flowpose.arrays import File
from flowpose.errors import FlowposeError, InputError, check, wrap_parse_errors

# Training scripts often save the weights under one of these keys, beside the optimizer's state.
_STATE_KEYS = ("state_dict", "model", "model_state_dict")
# The attribute of a folder in a zip archive.
_IS_FOLDER = 0x10


def load_tensors(path: File) -> Any:
    """Load a file of PyTorch onto the CPU without running its code, and verify its checksums.

    Raises:
        InputError: The file is damaged, or needs code to be loaded.
        FlowposeError: The file cannot be read. Its content may be intact.
    """
    # It is read only once, so that an error of the disk is never taken for damage.
    try:
        content = Path(path).read_bytes()
    except OSError as error:
        remedy = "check the disk and the permissions, and run it again"
        raise FlowposeError(f"{path}: cannot be read: {error.strerror} ({remedy})") from error
    remedy = "delete it, and make or download it again"
    damage = _find_damage(content)
    check(not damage, path, f"damaged: {damage}", remedy)
    remedy = f"set flow.weights to a file with a state_dict; if it is damaged, {remedy}"
    with wrap_parse_errors(path, "a checkpoint that loads without running code", remedy):
        return torch.load(io.BytesIO(content), map_location="cpu", weights_only=True)


def _find_damage(content: bytes) -> str | None:
    """Say what is wrong with a zip archive. PyTorch's older format has no checksums."""
    if not content.startswith(b"PK"):
        return None if content else "it is empty"
    try:
        with zipfile.ZipFile(io.BytesIO(content)) as archive:
            # No checksum covers this flag. With it, PyTorch would not read the tensor's values.
            for item in archive.infolist():
                if item.external_attr & _IS_FOLDER and item.file_size:
                    return item.filename
            return archive.testzip()
    except Exception as error:  # zipfile raises many types for damaged files
        return repr(error)


def read_checkpoint(path: File, name: str) -> tuple[dict[str, Tensor], dict[str, Any]]:
    """Read the file that `flow.weights` names.

    Args:
        path: A `state_dict`, alone or as an entry of a dictionary.
        name: The network, for messages.

    Returns:
        The weights, and the whole content of the file.

    Raises:
        InputError: The file is missing or damaged, has no weights, or needs code to be loaded.
    """
    remedy = f"set flow.weights to a file with the state_dict of {name}"
    check(Path(path).is_file(), path, "no such file", remedy)
    content = load_tensors(path)
    candidates = [content, *map(content.get, _STATE_KEYS)] if isinstance(content, dict) else []
    for state in candidates:
        if isinstance(state, dict) and state and all(map(torch.is_tensor, state.values())):
            return state, content
    raise InputError(f"{path}: not a checkpoint: no dictionary of tensors ({remedy})")


def set_weights(model: nn.Module, state: dict[str, Tensor], path: File, name: str) -> None:
    """Copy weights into a module, which must have exactly these.

    Args:
        path: The file of the weights, for messages.
        name: The network, for messages.

    Raises:
        InputError: A tensor is missing or left over, has another shape or is not finite.
    """
    if state.keys() != model.state_dict().keys():
        # DataParallel adds this to every name.
        state = {key.removeprefix("module."): value for key, value in state.items()}
    found, expected = (
        {(key, value.shape) for key, value in item.items()} for item in (state, model.state_dict())
    )
    if found != expected:
        example, _ = min(expected - found or found - expected)
        problem = (
            f"not a checkpoint of {name}: {len(found & expected)} of its {len(expected)} tensors "
            f"are among the file's {len(found)}, and {example} does not match"
        )
        check(False, path, problem, "change flow.weights or flow.model")
    model.load_state_dict(state)
    remedy = "the file is damaged or from a training run that diverged"
    check(has_finite_weights(model), path, "weights that are not finite", remedy)


def copy_module(model: nn.Module) -> nn.Module:
    """Copy a network, even if it still holds tensors of its last training step, as CRAFT does."""
    # With gradients, the copy of a TorchScript module would depend on the original.
    with torch.no_grad(), _DetachingCopies():
        copy = deepcopy(model)
    for weights, original in zip(copy.parameters(), model.parameters(), strict=True):
        weights.requires_grad_(original.requires_grad)
    return copy


class _DetachingCopies(TorchFunctionMode):
    """Within a `with`, `deepcopy` accepts tensors that were computed with a gradient."""

    def __torch_function__(self, function: Any, _: Any, args: Any = (), kwargs: Any = None) -> Any:
        if function is Tensor.__deepcopy__ and not args[0].is_leaf:
            return args[0].detach().clone()
        return function(*args, **kwargs or {})


def has_finite_weights(model: nn.Module) -> bool:
    """Say whether all weights are finite, and no buffer has NaN. A mask may have infinity."""
    flags = [~weights.isfinite().all() for weights in model.parameters()]
    flags += [buffer.isnan().any() for buffer in model.buffers()]
    # A GPU is waited for only once.
    return not (flags and torch.stack(flags).cpu().any())
