"""The fingerprint of a finetuning: a hash of all that is trained, but not of the hardware."""

import hashlib
import json
from collections.abc import Iterator, Mapping
from itertools import chain
from typing import Any

from torch import nn

from flowpose.arrays import Flow, Flows, Frames
from flowpose.paper.targets import draw_target
from flowpose.types.pose import Pose


def compute_fingerprint(
    description: Mapping[str, Any],
    model: nn.Module,
    frames: Frames,
    flows: Flows,
    pose: Pose | None = None,
) -> str:
    """Hash a finetuning, as 32 hexadecimal digits.

    Args:
        description: Its settings and the digests of its code. `finetuning` has that section.
        model: The network before the finetuning.
        frames: The T frames of the sequence, RGB.
        flows: The T-1 targets of our method, or the network's own flows in the paper's, px.
        pose: In the paper's method, the pose that is drawn over these flows.
    """
    weights = (value.cpu().numpy() for value in model.state_dict().values())
    images = (frames[t] for t in range(len(frames)))
    digest = hashlib.sha256(json.dumps(description, sort_keys=True).encode())
    for array in chain(weights, images, _iter_targets(flows, pose, description["finetuning"])):
        digest.update(f"{array.dtype}{array.shape}".encode() + array.tobytes())
    return digest.hexdigest()[:32]


def _iter_targets(flows: Flows, pose: Pose | None, settings: Mapping[str, Any]) -> Iterator[Flow]:
    """Yield each flow, and then the target that the paper's method draws from it."""
    for t in range(len(flows)):
        yield (flow := flows[t])
        if pose is not None:
            yield draw_target(flow, pose, t, settings["limb_width"])
