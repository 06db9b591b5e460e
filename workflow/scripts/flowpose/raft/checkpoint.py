"""Loading RAFT's weights onto a device, and saving them."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Literal, NamedTuple

import torch
from torch import Tensor
from torchvision.models.optical_flow import RAFT, raft_large, raft_small

from flowpose.errors import InputError, check
from flowpose.runtime.devices import Device, Precision, compute_device, precision_on, prepare
from flowpose.storage.whole_files import check_zip, replacing

Model = Literal["raft_large", "raft_small"]
_BUILDERS = {"raft_large": raft_large, "raft_small": raft_small}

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


def load_raft(path: Path | str, size: Model) -> RAFT:
    """RAFT with the weights of a checkpoint of princeton-vl, torchvision or this project.

    It is in float32 on the CPU, in evaluation mode. Only tensors are read; no code is run.

    Raises:
        InputError: the file is missing, is not a RAFT checkpoint, is one of the other size, or
            holds values that are not finite.
    """
    state = _read_state(Path(path))
    model = _BUILDERS[size]()
    expected = {name: value.shape for name, value in model.state_dict().items()}
    found = {name: value.shape for name, value in state.items()}
    if found != expected:
        for other, build in _BUILDERS.items():
            if other != size and found.keys() == build().state_dict().keys():
                raise InputError(
                    f"{path}: expected weights of {size}, found those of {other} "
                    f"(set flow.model to {other}, or flow.weights to another file)"
                )
        raise InputError(
            f"{path}: not a RAFT checkpoint: {len(found.items() & expected.items())} of the "
            f"{len(expected)} tensors of {size} are there (set flow.weights to a file of RAFT)"
        )
    finite = all(value.isfinite().all() for value in state.values())
    cause = "the file is damaged or from a training that diverged"
    check(finite, path, "weights that are not finite", cause)
    model.load_state_dict(state)
    return model.eval()


def place_raft(model: RAFT, device: torch.device, *, precision: Precision) -> RAFT:
    """The network on a device, with the memory layout for a precision."""
    layout = torch.channels_last if precision == "fast" else torch.contiguous_format
    return model.to(device, memory_format=layout)


def save_raft(model: RAFT, path: Path | str) -> None:
    """Write a checkpoint that `load_raft` reads."""
    state = {name: value.cpu().contiguous() for name, value in model.state_dict().items()}
    with replacing(path) as temporary:
        torch.save(state, temporary)


def _read_state(path: Path) -> dict[str, Tensor]:
    check(path.is_file(), path, "no such file", "set flow.weights to a checkpoint of RAFT")
    check_zip(path)
    try:
        raw = torch.load(path, map_location="cpu", weights_only=True)
    except Exception as error:  # torch raises many types for other files
        reason = (str(error).splitlines() or [type(error).__name__])[0]
        raise InputError(f"{path}: not a readable RAFT checkpoint: {reason}") from error
    if not isinstance(raw, dict) or not all(isinstance(v, Tensor) for v in raw.values()):
        raise InputError(f"{path}: not a RAFT checkpoint: not a dictionary of tensors")
    if any(key.removeprefix("module.").startswith("fnet.") for key in raw):
        return {
            new: value for key, value in raw.items() if (new := torchvision_key(key)) is not None
        }
    return raw


class RunningRaft(NamedTuple):
    """RAFT, with the precision in which it computes and the name of its device."""

    model: RAFT
    precision: Precision
    device: str


@contextmanager
def running_raft(
    weights: Path | str,
    size: Model,
    *,
    device: Device = "auto",
    precision: Precision | Literal["auto"] = "auto",
    threads: int = 1,
) -> Iterator[RunningRaft]:
    """Load RAFT, and reserve a device for it. See `load_raft` and `compute_device` for errors."""
    with compute_device(device) as used:
        found = precision_on(used, precision)
        prepare(threads, fast=found == "fast")
        model = place_raft(load_raft(weights, size), used, precision=found)
        name = torch.cuda.get_device_name(used) if used.type == "cuda" else used.type
        yield RunningRaft(model, found, name)
