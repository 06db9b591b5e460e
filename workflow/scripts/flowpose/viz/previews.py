"""Choosing and reading the pair of frames that the figure of a sequence shows."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from flowpose.arrays import File, Flow, Frame
from flowpose.geometry.sampling import compensate_crop_motion
from flowpose.metrics.metric import Scores
from flowpose.storage.flow_file import read_pairs
from flowpose.storage.frames_file import open_frames, read_header
from flowpose.storage.true_flow_file import open_true_flow


@dataclass(frozen=True)
class PreviewPair:
    """The pair of frames that the figure shows.

    Attributes:
        pair: The number of the pair.
        image: The first of its two frames.
        flows: The flows "before" and "after" in px, without the motion of the crop. It is empty
            if the method has no flow.
        true_flow: The ground truth in px, if there is one.
        scale: The px of these per px of the video, in which the figure states lengths.
    """

    pair: int
    image: Frame
    flows: Mapping[str, Flow]
    true_flow: Flow | None = None
    scale: tuple[float, float] = (1, 1)


def choose_preview_pair(before: Scores, after: Scores, true_flow: File | None = None) -> int:
    """Choose the pair in which the flow's error, or else its distance from the pose, changes most.

    With `true_flow`, the pair must have a true flow. Without a flow, it is the one in the middle.
    """
    eligible = np.ones(len(after.flags["scored"]) - 1, bool)
    if "epe_px" not in after.metrics:
        return len(eligible) // 2
    if true_flow is not None:
        with open_true_flow(true_flow) as fields:
            eligible[:] = [np.isfinite(fields[t].flow).any() for t in range(len(fields))]
    for name in ("epe_px", "pose_flow_px"):
        first, last = (scores.metrics[name].frame_means() for scores in (before, after))
        change = np.where(eligible, np.abs(last - first), np.nan)
        if np.isfinite(change).any():
            return int(np.nanargmax(change))
    return int(eligible.argmax())


def extract_preview(
    frames: File, flows: Sequence[File], scores: Sequence[Scores], true_flow: File | None
) -> PreviewPair:
    """Read the pair of `choose_preview_pair`. `flows` has the first and the last, or none."""
    pair = choose_preview_pair(scores[0], scores[-1], true_flow)
    crop = read_header(frames).crop
    fields = {
        series: compensate_crop_motion(read_pairs(path, [pair])[pair], crop, pair)
        for series, path in zip(("before", "after"), flows, strict=False)
    }
    with open_frames(frames) as images:
        image = images[pair]
    scale = crop.at(pair + 1).scale
    if true_flow is None:
        return PreviewPair(pair, image, fields, scale=scale)
    with open_true_flow(true_flow) as true_flows:
        return PreviewPair(pair, image, fields, true_flows[pair].flow, scale)
