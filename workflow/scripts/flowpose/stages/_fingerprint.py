"""The fingerprint of a finetuning: a hash of all that is trained, but not of the hardware."""

import hashlib
import json
from collections.abc import Mapping
from itertools import chain
from typing import Any

from torch import nn

from flowpose.arrays import Flows, Frames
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
    arrays = chain((value.cpu().numpy() for value in model.state_dict().values()), frames, flows)
    if pose is not None:
        width = description["finetuning"]["limb_width"]
        arrays = chain(arrays, (draw_target(flow, pose, t, width) for t, flow in enumerate(flows)))
    digest = hashlib.sha256(json.dumps(description, sort_keys=True).encode())
    for array in arrays:
        digest.update(f"{array.dtype}{array.shape}".encode() + array.tobytes())
    return digest.hexdigest()[:32]
