"""The name of a finetuning's checkpoint. Rounding in the earlier jobs does not change it."""

import hashlib
import json
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

import numpy as np

from flowpose.arrays import Flow
from flowpose.flow.networks.network import Network
from flowpose.io.storage.atomic import wrap_disk_full
from flowpose.types.pose import Pose

# Motions that differ by a larger fraction have changed by more than rounding.
_MAX_ROUNDING = 0.1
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


def identify_estimates(folder: Path, pose: Pose, flows: Sequence[Flow]) -> str:
    """Name initial estimates. They get the name of earlier ones that differ only by rounding.

    A user's model may read files that nothing tracks. A forced run then gives other estimates,
    although their origin is the same.

    Args:
        folder: It keeps samples of all estimates with this origin.
        flows: Some of the flows, px.

    Raises:
        FlowposeError: The disk is full.
    """
    samples = [np.nan_to_num(np.diff(pose.joints_2d, axis=0))]
    samples += [flow[::_SAMPLE_STEP_PX, ::_SAMPLE_STEP_PX] for flow in flows]
    for path in sorted(folder.glob("*.json"), key=lambda path: path.stat().st_mtime):
        # The file may be cut off, or have another number of frames.
        with suppress(ValueError):
            if all(map(_is_close, samples, json.loads(path.read_text()))):
                return path.stem
    text = json.dumps([sample.tolist() for sample in samples])
    path = folder / f"{hashlib.sha256(text.encode()).hexdigest()[:12]}.json"
    folder.mkdir(parents=True, exist_ok=True)
    with wrap_disk_full(path):
        path.write_text(text)
    return path.stem


def _is_close(motion: np.ndarray, earlier: list) -> bool:
    return bool(np.abs(motion - earlier).sum() <= _MAX_ROUNDING * np.abs(motion).sum())
