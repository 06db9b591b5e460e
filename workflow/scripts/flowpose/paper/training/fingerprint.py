"""Name a finetuning by the content of its inputs, so that the same training is never done twice.

For example, a new term with the weight 0 gives the same pose as before. Snakemake then runs the
next finetuning again, because the file of the pose is newer. But the fingerprint is the same, so
that job finds the checkpoint of the earlier training, and only copies its weights.
"""

import hashlib
import json
from dataclasses import fields
from pathlib import Path
from typing import Any

import numpy as np

from flowpose.arrays import Flows, Frames
from flowpose.flow.networks.network import Network
from flowpose.geometry.frames import FramesHeader
from flowpose.settings import FinetuningSettings, FlowSettings
from flowpose.types.pose import Pose


def compute_fingerprint(
    frames: Frames,
    header: FramesHeader,
    pose: Pose,
    flows: Flows,
    network: Network,
    flow_settings: FlowSettings,
    settings: FinetuningSettings,
) -> str:
    """Hash the arrays, the weights and the settings that a finetuning reads.

    Paths, dates and the hardware do not count. A change of a single bit in an array does.

    Args:
        frames: The T frames of the sequence, RGB.
        header: How the frames were scaled, which sets the width of the limbs in the target.
        pose: The pose whose motion is drawn into the target.
        flows: The T-1 flows over which that motion is drawn, px.
        network: The network before the first step.
        flow_settings: How the network runs.
        settings: How the network is trained.

    Returns:
        32 hexadecimal digits.
    """
    model = network.model
    # A buffer need not be in the `state_dict`.
    tensors = model.state_dict() | dict(model.named_buffers())
    inputs = {
        "frames": [_digest_array(frames[t]) for t in range(len(frames))],
        "flows": [_digest_array(flows[t]) for t in range(len(flows))],
        "scales": header.scales,
        "pose": pose,
        "weights": [tensor.numpy(force=True) for tensor in tensors.values()],
        "trained": [name for name, value in model.named_parameters() if value.requires_grad],
        # A user's network may be moved. Its files are part of the digest of the code.
        "network": Path(flow_settings.model).name,
        "inference": flow_settings.model_dump(include={"iterations", "precision"}),
        "finetuning": settings.model_dump(),
    }
    return hashlib.sha256(json.dumps(inputs, default=_to_json).encode()).hexdigest()[:32]


def _to_json(value: Any) -> Any:
    """Convert an array to its digest, and a dataclass to its fields, for `json.dumps`."""
    if isinstance(value, np.ndarray | np.generic):
        return _digest_array(np.asarray(value))
    return [getattr(value, field.name) for field in fields(value)]


def _digest_array(array: np.ndarray) -> str:
    return f"{array.dtype} {array.shape} {hashlib.sha256(array.tobytes()).hexdigest()}"
