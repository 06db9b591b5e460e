"""Loading RAFT's weights onto a device, and saving them."""

import re
import zipfile
from collections.abc import Iterator
from contextlib import contextmanager
from copy import deepcopy
from typing import Any, Literal, NamedTuple

import torch
from torch import Tensor
from torchvision.models.optical_flow import RAFT, raft_large, raft_small

from flowpose._utils.devices import (
    Device,
    Precision,
    compute_device,
    configure_torch,
    resolve_precision,
)
from flowpose.arrays import File
from flowpose.errors import InputError, check, wrap_parse_errors
from flowpose.io.atomic import atomic_write, wrap_read_errors
from flowpose.settings import FlowSettings

Model = Literal["raft_large", "raft_small"]
_BUILDERS = {"raft_large": raft_large, "raft_small": raft_small}
_REMEDY = "set flow.weights to a checkpoint of RAFT"

# Names in princeton-vl's checkpoints -> names in torchvision's.
_RENAMES = [
    (r"^fnet\.", "feature_encoder."),
    (r"^cnet\.", "context_encoder."),
    (r"^(\w+_encoder)\.(conv|norm)1\.", r"\1.convnormrelu.\2."),
    (r"^(\w+_encoder)\.conv2\.", r"\1.conv."),
    (r"(layer\d\.\d)\.(conv|norm)(\d)\.", r"\1.convnormrelu\3.\2."),
    (r"convnormrelu(\d?)\.conv\.", r"convnormrelu\1.0."),
    (r"convnormrelu(\d?)\.norm\.", r"convnormrelu\1.1."),
    (r"^update_block\.encoder\.convc(\d)\.", r"update_block.motion_encoder.convcorr\1.0."),
    (r"^update_block\.encoder\.convf(\d)\.", r"update_block.motion_encoder.convflow\1.0."),
    (r"^update_block\.encoder\.conv\.", r"update_block.motion_encoder.conv.0."),
    (r"\.gru\.conv([zrq])(\d?)\.", r".recurrent_block.convgru\2.conv\1."),
    (r"convgru\.", "convgru1."),
    (r"^update_block\.mask\.0\.", "mask_predictor.convrelu.0."),
    (r"^update_block\.mask\.2\.", "mask_predictor.conv."),
]


def load_raft(path: File, model: Model = "raft_large") -> RAFT:
    """Load RAFT from a checkpoint of princeton-vl, torchvision or flowpose.

    Args:
        path: The checkpoint. No code in it is run.
        model: The architecture, "raft_large" or "raft_small".

    Returns:
        RAFT on the CPU, in evaluation mode.

    Raises:
        InputError: The file is missing or damaged, or has the weights of another network.
    """
    check(model in _BUILDERS, f"model: {model}", f"must be {' or '.join(_BUILDERS)}")
    state = _read_state_dict(path)
    # The random initial weights must not change the caller's random numbers.
    with torch.random.fork_rng(devices=[]):
        raft = _BUILDERS[model]()
    _check_shapes(state, raft, model, path)
    is_finite = all(value.isfinite().all() for value in state.values())
    remedy = "the file is damaged or from a training that diverged"
    check(is_finite, path, "weights that are not finite", remedy)
    raft.load_state_dict(state)
    return raft.eval()


def load_tensors(path: File) -> Any:
    """Load a file of PyTorch without running its code. Unlike PyTorch, verify its checksums.

    Args:
        path: A file that `torch.save` wrote.

    Returns:
        Its content, with all tensors on the CPU.

    Raises:
        InputError: A checksum is wrong.
    """
    if zipfile.is_zipfile(path):
        with wrap_read_errors(path), zipfile.ZipFile(path) as archive:
            damaged = archive.testzip()
        check(not damaged, path, f"damaged: {damaged}", "delete it, and make or download it again")
    return torch.load(path, map_location="cpu", weights_only=True)


def move_raft(model: RAFT, device: torch.device, *, precision: Precision) -> RAFT:
    """Move RAFT to a device, in the memory layout that is fastest for a precision.

    Args:
        model: RAFT, which is changed in place.
        device: Where it will run.
        precision: "fast" (bfloat16) gets channels last, and "exact" (float32) channels first.

    Returns:
        The model.
    """
    layout = torch.channels_last if precision == "fast" else torch.contiguous_format
    return model.to(device, memory_format=layout)


def save_raft(model: RAFT, path: File) -> None:
    """Write RAFT's weights, with torchvision's names.

    Args:
        model: RAFT, on any device.
        path: The file to write.
    """
    state = {name: value.detach().cpu().contiguous() for name, value in model.state_dict().items()}
    with atomic_write(path) as temporary:
        torch.save(state, temporary)


class LoadedRaft(NamedTuple):
    """RAFT in PyTorch, ready to run or to be trained.

    Attributes:
        model: RAFT on its device.
        updates: Its number of recurrent updates.
        precision: "exact" is float32, and "fast" is bfloat16.
        device: The name of the GPU, or "cpu".
    """

    model: RAFT
    updates: int
    precision: Precision = "exact"
    device: str = "cpu"


@contextmanager
def open_raft(
    settings: FlowSettings, weights: File | RAFT, device: Device, threads: int
) -> Iterator[LoadedRaft]:
    """Load RAFT onto a device, which is reserved within a `with`.

    Args:
        settings: The architecture, its updates and its precision.
        weights: The checkpoint, or a network, which is copied.
        device: The kind of device.
        threads: Number of CPU threads for PyTorch.

    Yields:
        The model, with the precision and the device that were chosen.

    Raises:
        FlowposeError: The checkpoint cannot be loaded, or the device cannot be used.
    """
    assert settings.model != "dis"
    with compute_device(device) as torch_device:
        precision = resolve_precision(torch_device, settings.precision)
        is_network = isinstance(weights, RAFT)
        is_gpu = torch_device.type == "cuda"
        name = torch.cuda.get_device_name(torch_device) if is_gpu else torch_device.type
        with configure_torch(threads, fast=precision == "fast"):
            model = deepcopy(weights) if is_network else load_raft(weights, settings.model)
            model = move_raft(model, torch_device, precision=precision).eval()
            yield LoadedRaft(model, settings.updates, precision, name)


def _read_state_dict(path: File) -> dict[str, Tensor]:
    """Read the tensors of a checkpoint, with torchvision's names."""
    with wrap_parse_errors(path, "a readable RAFT checkpoint", _REMEDY):
        state = load_tensors(path)
        is_state_dict = isinstance(state, dict) and all(map(torch.is_tensor, state.values()))
        check(is_state_dict, path, "not a RAFT checkpoint: not a dictionary of tensors", _REMEDY)
        is_princeton = any(key.removeprefix("module.").startswith("fnet.") for key in state)
        if is_princeton:
            return {name: value for key, value in state.items() if (name := _convert_key(key))}
        return state


def _convert_key(key: str) -> str | None:
    """Translate a key of princeton-vl to torchvision's. Return None for a duplicate."""
    key = key.removeprefix("module.")
    # The norm of a block's shortcut is stored twice.
    if re.search(r"layer\d\.\d\.norm[34]\.", key):
        return None
    for pattern, replacement in _RENAMES:
        key = re.sub(pattern, replacement, key)
    return key


def _check_shapes(state: dict[str, Tensor], model: RAFT, size: Model, path: File) -> None:
    """Raise an InputError that says what a checkpoint is, unless its tensors fit the model."""
    shapes = {name: value.shape for name, value in state.items()}
    expected = {name: value.shape for name, value in model.state_dict().items()}
    if shapes == expected:
        return
    (other,) = _BUILDERS.keys() - {size}
    if shapes.keys() == _BUILDERS[other]().state_dict().keys():
        remedy = f"set flow.model or flow.crop_model to {other}, or flow.weights to another file"
        raise InputError(f"{path}: expected weights of {size}, found those of {other} ({remedy})")
    n_matching = len(shapes.items() & expected.items())
    problem = f"{n_matching} of the {len(expected)} tensors of {size} are there"
    raise InputError(f"{path}: not a RAFT checkpoint: {problem} ({_REMEDY})")
