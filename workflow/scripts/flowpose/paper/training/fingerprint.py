"""Hash the inputs of a flow network's finetuning, so that an identical training is not repeated.

Snakemake may rerun a training job although the content of its inputs is unchanged, for example
because an input file was rewritten. So the training's checkpoint file is named after a hash of the
inputs, called the fingerprint. If the job finds a checkpoint with that name, it reuses those
weights.
"""

import hashlib
import json
from pathlib import Path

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
    flows: Flows | None,
    network: Network,
    flow_settings: FlowSettings,
    settings: FinetuningSettings,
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
        network: The flow network that is about to be finetuned. Its current weights are hashed.
        flow_settings: The network's name, number of iterations and precision.
        settings: The settings of the finetuning.

    Returns:
        The hash as 32 hexadecimal digits.
    """
    model = network.model
    # A buffer need not be in the `state_dict`.
    tensors = model.state_dict() | dict(model.named_buffers())
    inputs = {
        "frames": [_hash_array(frames[t]) for t in range(len(frames))],
        "flows": [] if flows is None else [_hash_array(flows[t]) for t in range(len(flows))],
        "scales": header.scales,
        # `draw_target` reads nothing else of the pose.
        "pose": [pose.joints_2d, pose.paper.keypoints],
        "weights": [tensor.numpy(force=True) for tensor in tensors.values()],
        "trained": [name for name, value in model.named_parameters() if value.requires_grad],
        # Moving a user's network changes nothing. Its content is hashed with the training code.
        "network": Path(flow_settings.model).name,
        "inference": flow_settings.model_dump(include={"iterations", "precision"}),
        "finetuning": settings.model_dump(),
    }
    return hashlib.sha256(json.dumps(inputs, default=_hash_array).encode()).hexdigest()[:32]


def _hash_array(array: np.ndarray) -> str:
    """Summarise an array as a string of its dtype, its shape and the SHA-256 of its values."""
    return f"{array.dtype} {array.shape} {hashlib.sha256(array.tobytes()).hexdigest()}"
