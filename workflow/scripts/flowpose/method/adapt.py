"""Adapting the flow of a video to the motion of a pose (paper section 3.2)."""

from collections.abc import Iterator
from pathlib import Path
from typing import Literal

import numpy as np
from jaxtyping import Float, UInt8
from torchvision.models.optical_flow import RAFT

from flowpose.adaptation.composing import ComposedFlows
from flowpose.adaptation.finetuning import Course, finetune_all, finetune_read_out
from flowpose.pose.pose_file import Pose
from flowpose.raft.inference import estimate_flows
from flowpose.runtime.devices import Precision
from flowpose.runtime.streams import Part, Stream


def adapt(
    model: RAFT,
    frames: Stream[UInt8[np.ndarray, "H W 3"]],
    flow: Stream[Float[np.ndarray, "H W 2"]],
    pose: Pose,
    course: Course,
    *,
    pairs: range,
    updates: int,
    precision: Precision = "exact",
    adaptation: Literal["finetune", "finetune_all"] = "finetune",
    output: Path | str | None = None,
) -> tuple[Float[np.ndarray, "passes pairs"], Iterator[Float[np.ndarray, "H W 2"]]]:
    """Finetune RAFT toward the motion of a pose, and compose its flow with this motion.

    Args:
        model: RAFT, finetuned in place.
        frames: of the whole sequence, like `flow` and `pose`.
        flow: from each frame to the next, px.
        course: the length of the finetuning, its checkpoints and its progress.
        pairs: the pairs of frames whose flow is adapted.
        updates: number of RAFT's recurrent updates.
        precision: see `flowpose.raft.inference.estimate_flow`.
        adaptation: what is finetuned: only RAFT's last layers, or all of it.
        output: the file of the new flows; temporary files are written to its folder.

    Returns:
        The loss of every pair in each pass, px; and the adapted flows of the pairs, px.
    """
    shown = Part(frames, range(pairs.start, pairs.stop + 1))
    composed = ComposedFlows(flow, pose)
    targets = Part(composed, pairs)
    if adaptation == "finetune_all":
        loss = finetune_all(model, shown, targets, course, updates=updates, precision=precision)
        adapted = estimate_flows(model, shown, updates=updates, precision=precision)
    else:
        loss, adapted = finetune_read_out(
            model, shown, Part(flow, pairs), targets, course, precision=precision, output=output
        )
    return loss, (composed.compose(t, field) for t, field in zip(pairs, adapted, strict=True))
