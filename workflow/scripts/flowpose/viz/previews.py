"""Choosing and reading the pair of frames that the figure of a sequence shows."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from flowpose.arrays import File, Flow, Frame
from flowpose.geometry.sampling import compensate_crop_motion
from flowpose.metrics.flow import FLOW_METRICS
from flowpose.metrics.metric import read_metrics
from flowpose.storage import hdf5
from flowpose.storage.flow_file import open_flows
from flowpose.storage.frames_file import open_frames, read_header
from flowpose.storage.true_flow_file import open_true_flow


@dataclass(frozen=True)
class PreviewPair:
    """The pair of frames that the figure shows.

    Attributes:
        pair: The number of the pair.
        image: The first of its two frames.
        flow_before: The first flow in px, without the motion of the crop.
        flow_after: The flow of the last cycle, in the same form.
        true_flow: The ground truth in px, if there is one.
    """

    pair: int
    image: Frame
    flow_before: Flow
    flow_after: Flow
    true_flow: Flow | None = None


def choose_preview_pair(before: File, after: File, true_flow: File | None = None) -> int:
    """Choose the pair in which the flow's error, or else its distance from the pose, changes most.

    `before` and `after` are flow_scores_k.h5. With `true_flow`, the pair must have a true flow.
    """
    cycles = []
    for path in (before, after):
        with hdf5.open_file(path) as h5:
            cycles.append(read_metrics(h5, FLOW_METRICS))
    eligible = np.ones(len(cycles[0]["epe_px"].values), bool)
    if true_flow is not None:
        with open_true_flow(true_flow) as fields:
            eligible[:] = [np.isfinite(fields[t].flow).any() for t in range(len(fields))]
    for name in ("epe_px", "pose_flow_px"):
        first, last = (cycle[name].frame_means() for cycle in cycles)
        change = np.where(eligible, np.abs(last - first), np.nan)
        if np.isfinite(change).any():
            return int(np.nanargmax(change))
    return int(eligible.argmax())


def extract_preview(
    frames: File, flows: Sequence[File], scores: Sequence[File], true_flow: File | None
) -> PreviewPair:
    """Read the pair of `choose_preview_pair`. Only the first and the last cycle are read."""
    pair = choose_preview_pair(scores[0], scores[-1], true_flow)
    transform = read_header(frames).crop
    with (
        open_flows(flows[0]) as first_flows,
        open_flows(flows[-1]) as last_flows,
        open_frames(frames) as images,
    ):
        before = compensate_crop_motion(first_flows[pair], transform, pair)
        after = compensate_crop_motion(last_flows[pair], transform, pair)
        preview = PreviewPair(pair, images[pair], before, after)
    if true_flow is None:
        return preview
    with open_true_flow(true_flow) as true_flows:
        return replace(preview, true_flow=true_flows[pair].flow)
