"""Hash the inputs of a flow network's finetuning, so that an identical training is not repeated.

Snakemake may rerun a training job although the content of its inputs is unchanged, for example
because an input file was rewritten. So the training's checkpoint file is named after a hash of the
inputs, called the fingerprint. If the job finds a checkpoint with that name, it reuses those
weights.
"""

import hashlib
import json
from argparse import Namespace
from collections.abc import Mapping, Set
from enum import Enum
from functools import partial
from inspect import isclass, isroutine
from numbers import Number
from pathlib import Path, PurePath
from types import NoneType, SimpleNamespace

import numpy as np
import torch
from torch import Tensor, nn

from flowpose._utils.user_code import is_users_object
from flowpose.arrays import Flows, Frames
from flowpose.flow.learning_rates import find_learning_rate
from flowpose.flow.networks.network import Network
from flowpose.geometry.frames import FramesHeader
from flowpose.settings import FinetuningSettings, FlowSettings
from flowpose.types.pose import Pose
from flowpose.types.spans import find_usable_spans

# The `repr` of these types has their whole value, and is the same in every process.
_PLAIN_TYPES = NoneType, str, bytes, Number, np.generic, Enum, PurePath, range, slice, torch.dtype
# PyTorch's bookkeeping in every module, which differs between its versions.
_BOOKKEEPING = vars(nn.Module()).keys() - {"_modules"}


def compute_fingerprint(
    frames: Frames,
    header: FramesHeader,
    pose: Pose,
    flows: Flows | None,
    network: Network,
    flow_settings: FlowSettings,
    settings: FinetuningSettings,
    user_inputs: Mapping[str, object] | None = None,
) -> str:
    """Hash the arrays, weights and settings that determine the result of finetuning a flow network.

    The checkpoint file is named after this hash, so that an earlier training with identical inputs
    can be reused. File locations, dates and the hardware do not affect the hash.

    The pose and the flows are hashed because they define the training targets: each target is one
    of `flows`, with the motion of the person's limbs drawn over it.

    Args:
        frames: The T RGB frames of the sequence.
        header: The metadata of the frames. Only their scale is used, which sets the width of the
            drawn limbs.
        pose: The person's pose, from which the limbs are drawn.
        flows: The T-1 flow fields from before the finetuning, in pixels. None if the finetuning
            does not read them (`finetuning_reads_flow`).
        network: The flow network that is about to be finetuned. Its current weights are hashed,
            and the attributes of its layers.
        flow_settings: The network's name, number of iterations and precision.
        settings: The settings of the finetuning.
        user_inputs: If the finetuning has functions of the user's, the hashes of their files, and
            whatever else only they read.

    Returns:
        The hash as 32 hexadecimal digits.
    """
    model = network.model
    inputs = {
        "frames": [_hash_array(frames[t]) for t in range(len(frames))],
        "flows": [] if flows is None else [_hash_array(flows[t]) for t in range(len(flows))],
        "scales": header.scales,
        "pairs": find_usable_spans(pose, header, 2),
        # `draw_target` reads nothing else of the pose.
        "pose": [pose.joints_2d, pose.paper.keypoints],
        # A buffer need not be in the `state_dict`.
        "weights": _describe(model.state_dict() | dict(model.named_buffers())),
        # Such as BatchNorm's momentum, or the hyperparameters in a checkpoint of ptlflow.
        "attributes": _describe(model),
        "trained": [name for name, value in model.named_parameters() if value.requires_grad],
        # Moving a user's network changes nothing. `digest_training_code` hashes its files.
        "network": Path(flow_settings.model).name,
        "inference": flow_settings.model_dump(include={"iterations", "precision"}),
        "finetuning": _describe_settings(flow_settings, settings),
        **(user_inputs or {}),
    }
    return hashlib.sha256(json.dumps(inputs, default=_hash_array).encode()).hexdigest()[:32]


def _describe_settings(flow: FlowSettings, settings: FinetuningSettings) -> dict[str, object]:
    """List a finetuning's settings, so that a default learning rate equals the same written one."""
    default = FinetuningSettings(mode=settings.mode)
    if find_learning_rate(flow, settings) == find_learning_rate(flow, default):
        settings = settings.model_copy(update={"learning_rate": default.learning_rate})
    return settings.dump_for_reruns()


def _describe(value: object, parents: tuple[int, ...] = ()) -> object:
    """Convert a network, or a value in it, to lists of strings that are the same in every process.

    Tensors, plain values, containers, modules and objects of the user's own classes count with
    their content. Any other object, such as a function or a logger, counts only with its name.
    `parents` has the IDs of the objects that contain `value`, as a layer may refer to its network.
    """
    describe = partial(_describe, parents=(*parents, id(value)))
    if id(value) in parents:
        return f"parent {parents.index(id(value))}"
    if isinstance(value, _PLAIN_TYPES):
        return repr(value)
    if isinstance(value, Tensor):
        # NumPy lacks some dtypes, such as bfloat16.
        dense = value.dequantize() if value.is_quantized else value.detach().to_dense()
        values = dense.cpu().resolve_conj().flatten().clone(memory_format=torch.contiguous_format)
        return f"{value.dtype} {list(value.shape)} {_hash_array(values.view(torch.uint8).numpy())}"
    if isinstance(value, np.ndarray):
        return describe(value.tolist()) if value.dtype.hasobject else _hash_array(value)
    if isinstance(value, Mapping):
        return [[describe(key), describe(item)] for key, item in value.items()]
    if isinstance(value, Set):
        return sorted(map(describe, value), key=repr)
    if isinstance(value, list | tuple):
        return list(map(describe, value))
    if isinstance(value, partial):
        return describe([value.func, value.args, value.keywords])
    if isinstance(value, nn.Module | Namespace | SimpleNamespace) or is_users_object(value):
        ignored = _BOOKKEEPING if isinstance(value, nn.Module) else set()
        attributes = getattr(value, "__dict__", {})
        names = sorted(attributes.keys() - ignored)
        return [type(value).__name__, describe({name: attributes[name] for name in names})]
    return value.__name__ if isroutine(value) or isclass(value) else type(value).__name__


def _hash_array(array: np.ndarray) -> str:
    """Summarise an array as a string of its dtype, its shape and the SHA-256 of its values."""
    return f"{array.dtype} {array.shape} {hashlib.sha256(array.tobytes()).hexdigest()}"
