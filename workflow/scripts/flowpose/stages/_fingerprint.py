"""The fingerprint of a finetuning: a hash of the data and settings that decide its weights."""

import hashlib
import json
from collections.abc import Iterator
from itertools import chain
from pathlib import Path

import numpy as np

from flowpose.arrays import Flow, Flows, Frames
from flowpose.flow.networks.network import Network, request_precision
from flowpose.geometry.frames import FramesHeader
from flowpose.paper.training.finetuning import plan_steps
from flowpose.settings import FinetuningSettings, FlowSettings
from flowpose.stages.finetune import draw_targets
from flowpose.types.pose import Pose

# These keys count only by their effects, which are the planned steps and the targets.
_INDIRECT_KEYS = {"epochs", "max_steps", "learning_rate", "limb_width"}


def compute_fingerprint(
    frames: Frames,
    pose: Pose,
    network: Network,
    settings: FinetuningSettings,
    flows: Flows,
    header: FramesHeader | None = None,
    *,
    flow: FlowSettings,
) -> str:
    """Hash a call of `finetune` before it runs, as 32 hexadecimal digits.

    Args:
        flow: The settings with which the network was opened.
    """
    model = network.model
    description = {
        "model": Path(flow.model).name,
        "hyperparameters": network.hyperparameters,
        "iterations": flow.iterations,
        "precision": request_precision(flow),
        "int8 encoders": flow.precision == "int8",
        "trained": [name for name, value in model.named_parameters() if value.requires_grad],
        "finetuning": settings.model_dump(exclude=_INDIRECT_KEYS),
        "steps": plan_steps(len(flows), settings, network.fast_learning_rate),
    }
    # A buffer need not be in the `state_dict`.
    tensors = model.state_dict() | dict(model.named_buffers())
    weights = (value.numpy(force=True) for value in tensors.values())
    images = (frames[t] for t in range(len(frames)))
    digest = hashlib.sha256(json.dumps(description, sort_keys=True, default=str).encode())
    for array in chain(weights, images, _iter_targets(flows, pose, settings, header)):
        digest.update(f"{array.dtype}{array.shape}".encode() + array.tobytes())
    return digest.hexdigest()[:32]


def _iter_targets(
    flows: Flows, pose: Pose, settings: FinetuningSettings, header: FramesHeader | None
) -> Iterator[Flow]:
    """Yield each flow, and then the target that is drawn from it."""
    if settings.batch_norm == "train":
        # Such a training estimates its own flows. Any other shows what the drawing does to them.
        flows = [np.random.default_rng(0).standard_normal(flows[0].shape, np.float32)] * len(flows)
    targets = draw_targets(flows, pose, settings, header)
    for t in range(len(flows)):
        yield from (flows[t], targets[t])
