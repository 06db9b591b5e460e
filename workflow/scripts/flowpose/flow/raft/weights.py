"""Loading RAFT's weights onto a device, and saving them."""

import re
import zipfile
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Literal, NamedTuple

import torch
from torch import nn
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

Model = Literal["raft_large", "raft_small"]
_BUILDERS = {"raft_large": raft_large, "raft_small": raft_small}
_HEADS = ("update_block.flow_head.", "mask_predictor.")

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


def torchvision_key(key: str) -> str | None:
    """The name in torchvision's RAFT of an entry of a princeton-vl checkpoint.

    None for duplicates: the norm of a block's shortcut is stored twice.
    """
    key = key.removeprefix("module.")
    if re.search(r"layer\d\.\d\.norm[34]\.", key):
        return None
    for pattern, replacement in _RENAMES:
        key = re.sub(pattern, replacement, key)
    return key


def load_raft(path: File, size: Model) -> RAFT:
    """RAFT on the CPU, with a checkpoint of princeton-vl, torchvision or this project.

    Raises an InputError if the file is missing or damaged, or has other weights.
    """
    remedy = "set flow.weights to a checkpoint of RAFT"
    with wrap_parse_errors(path, "a readable RAFT checkpoint", remedy):
        state = load_tensors(path)
        plain = isinstance(state, dict) and all(map(torch.is_tensor, state.values()))
        check(plain, path, "not a RAFT checkpoint: not a dictionary of tensors", remedy)
        if any(key.removeprefix("module.").startswith("fnet.") for key in state):
            state = {new: value for key, value in state.items() if (new := torchvision_key(key))}
        found = {name: value.shape for name, value in state.items()}
    check(
        not found or not all(name.startswith(_HEADS) for name in found),
        path,
        "only RAFT's finetuned heads, which are valid for a single warm-started update",
        "for a checkpoint that can be flow.weights, set flow.adaptation to finetune_all",
    )
    model, (other,) = _BUILDERS[size](), _BUILDERS.keys() - {size}
    expected = {name: value.shape for name, value in model.state_dict().items()}
    if found != expected and found.keys() == _BUILDERS[other]().state_dict().keys():
        remedy = f"set flow.model to {other}, or flow.weights to another file"
        raise InputError(f"{path}: expected weights of {size}, found those of {other} ({remedy})")
    part = f"{len(found.items() & expected.items())} of the {len(expected)} tensors of {size}"
    check(found == expected, path, f"not a RAFT checkpoint: {part} are there", remedy)
    finite = all(value.isfinite().all() for value in state.values())
    remedy = "the file is damaged or from a training that diverged"
    check(finite, path, "weights that are not finite", remedy)
    model.load_state_dict(state)
    return model.eval()


def load_tensors(path: File) -> Any:
    """Load a file of PyTorch without running its code, and check it, which PyTorch does not."""
    if zipfile.is_zipfile(path):
        with wrap_read_errors(path), zipfile.ZipFile(path) as archive:
            damaged = archive.testzip()
        check(not damaged, path, f"damaged: {damaged}", "delete it, and make or download it again")
    return torch.load(path, map_location="cpu", weights_only=True)


def place_raft(model: RAFT, device: torch.device, *, precision: Precision) -> RAFT:
    """The network on a device, with the memory layout for a precision."""
    layout = torch.channels_last if precision == "fast" else torch.contiguous_format
    return model.to(device, memory_format=layout)


def select_heads(model: RAFT) -> dict[str, nn.Parameter]:
    """Select the layers that turn RAFT's hidden state into flow.

    Args:
        model: RAFT.

    Returns:
        The parameters of the flow head and of the upsampling mask, by name.
    """
    return {name: value for name, value in model.named_parameters() if name.startswith(_HEADS)}


def save_raft(model: RAFT, path: File, *, only_heads: bool = False) -> None:
    """Write RAFT's weights, with torchvision's names.

    Args:
        model: RAFT, on any device.
        path: The file to write.
        only_heads: Write only those of `select_heads`. `load_raft` refuses such a file.
    """
    weights = select_heads(model) if only_heads else model.state_dict()
    state = {name: value.detach().cpu().contiguous() for name, value in weights.items()}
    with atomic_write(path) as temporary:
        torch.save(state, temporary)


class LoadedRaft(NamedTuple):
    """RAFT, with the precision in which it computes and the name of its device."""

    model: RAFT
    precision: Precision
    device: str


@contextmanager
def open_raft(
    weights: File, size: Model, device: Device, precision: Precision | Literal["auto"], threads: int
) -> Iterator[LoadedRaft]:
    """Load RAFT, and reserve a device for it. See `load_raft` and `compute_device` for errors."""
    with compute_device(device) as used:
        found = resolve_precision(used, precision)
        configure_torch(threads, fast=found == "fast")
        model = place_raft(load_raft(weights, size), used, precision=found)
        name = torch.cuda.get_device_name(used) if used.type == "cuda" else used.type
        yield LoadedRaft(model, found, name)
