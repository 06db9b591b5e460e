"""Name a finetuning by the content of its inputs, so that the same training is never done twice.

For example, a new term with the weight 0 gives the same pose as before. Snakemake then runs the
next finetuning again, because the file of the pose is newer. But the fingerprint is the same, so
that job finds the checkpoint of the earlier training, and only copies its weights.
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
    # If BatchNorm is trained, the finetuning estimates flows of its own, and ignores these.
    # The flows of a user's network still count: they show if it has read an untracked file.
    n_flows = len(flows) if settings.batch_norm == "frozen" or flow_settings.file else 0
    inputs = {
        "frames": [_digest_array(frames[t]) for t in range(len(frames))],
        "flows": [_digest_array(flows[t]) for t in range(n_flows)],
        "scales": header.scales,
        # `draw_target` reads nothing else of the pose.
        "pose": [pose.joints_2d, pose.paper.keypoints],
        "weights": [tensor.numpy(force=True) for tensor in tensors.values()],
        "trained": [name for name, value in model.named_parameters() if value.requires_grad],
        # A user's network may be moved. Its files are part of the digest of the code.
        "network": Path(flow_settings.model).name,
        "inference": flow_settings.model_dump(include={"iterations", "precision"}),
        "finetuning": settings.model_dump(),
    }
    return hashlib.sha256(json.dumps(inputs, default=_digest_array).encode()).hexdigest()[:32]


def _digest_array(array: np.ndarray) -> str:
    return f"{array.dtype} {array.shape} {hashlib.sha256(array.tobytes()).hexdigest()}"
