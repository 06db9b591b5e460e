"""The name of a finetuning's checkpoint. Rounding in the earlier jobs does not change it."""

import hashlib
import json
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

import numpy as np

from flowpose.arrays import Flow
from flowpose.flow.networks.network import Network
from flowpose.geometry.frames import FramesHeader
from flowpose.io.storage.atomic import wrap_disk_full
from flowpose.types.pose import Pose

# Rounding changes the mean motion by less than this fraction, the mean position in the image by
# less than this fraction of the person's size, and the joints in 3D by less than this.
_MOTION_TOLERANCE, _POSITION_TOLERANCE, _JOINT_TOLERANCE_M = 0.1, 0.005, 0.01
_SAMPLE_STEP_PX = 16


def compute_fingerprint(origin: str, network: Network) -> str:
    """Hash a finetuning before it runs, as 32 hexadecimal digits.

    Args:
        origin: The digest of the given files and the settings, of this job and all earlier ones.
        network: It has the given weights, or those of the checkpoint before this one.
    """
    model = network.model
    trained = [name for name, value in model.named_parameters() if value.requires_grad]
    digest = hashlib.sha256(json.dumps([origin, trained]).encode())
    # A buffer need not be in the `state_dict`.
    for tensor in (model.state_dict() | dict(model.named_buffers())).values():
        digest.update(tensor.numpy(force=True).tobytes())
    return digest.hexdigest()[:32]


def identify_estimates(
    folder: Path, pose: Pose, header: FramesHeader, flows: Sequence[Flow]
) -> str:
    """Name initial estimates. They get the name of earlier ones that differ only by rounding.

    A user's model may read files that nothing tracks. A forced run then gives other estimates,
    although their origin is the same.

    Args:
        folder: It keeps samples of all estimates with this origin.
        header: The frames of the pose. Their crop may have moved with it.
        flows: Some of the flows, px.

    Raises:
        FlowposeError: The disk is full.
    """
    points = np.nan_to_num(header.crop.to_video(pose.joints_2d))
    motions = [np.nan_to_num(np.diff(pose.joints_2d, axis=0))]
    motions += [flow[::_SAMPLE_STEP_PX, ::_SAMPLE_STEP_PX] for flow in flows]
    samples = [points, np.nan_to_num(pose.joints_3d), *motions]
    limits = [_POSITION_TOLERANCE * np.ptp(points, axis=1).max(-1).mean(), _JOINT_TOLERANCE_M]
    limits += [_MOTION_TOLERANCE * _measure_length(motion) for motion in motions]
    for path in sorted(folder.glob("*.json"), key=lambda path: path.stat().st_mtime):
        # The file may be cut off, or have another number of frames.
        with suppress(ValueError):
            pairs = zip(samples, json.loads(path.read_text()), strict=True)
            changes = [_measure_length(sample - earlier) for sample, earlier in pairs]
            if np.all(np.less_equal(changes, limits)):
                return path.stem
    text = json.dumps([sample.tolist() for sample in samples])
    path = folder / f"{hashlib.sha256(text.encode()).hexdigest()[:12]}.json"
    folder.mkdir(parents=True, exist_ok=True)
    with wrap_disk_full(path):
        path.write_text(text)
    return path.stem


def _measure_length(vectors: np.ndarray) -> float:
    return float(np.linalg.norm(vectors, axis=-1).mean())
