"""What pictures need of frames and flows, which may be deleted: moment.h5 and small_frames.h5."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from flowpose.arrays import File, Flow, Frame, Progress
from flowpose.geometry.sampling import compensate_crop_motion
from flowpose.io import hdf5
from flowpose.io.flow_file import open_flows
from flowpose.io.frames_file import open_frames, read_header
from flowpose.io.images_file import ImageWriter
from flowpose.io.provenance import Provenance
from flowpose.io.true_flow_file import open_true_flow
from flowpose.metrics.flow import FLOW_METRICS
from flowpose.metrics.metric import read_metrics

# The longer sides that small frames can have, px, and the size that all together should have.
_SIDES, _MAX_BYTES = (640, 480, 400, 320, 240, 200, 160), 20_000_000


@dataclass(frozen=True)
class PreviewPair:
    """A pair of frames with its flows before and after, without the motion of the view."""

    pair: int
    picture: Frame  # the first of both frames
    flow_before: Flow
    flow_after: Flow
    true_flow: Flow | None = None


def choose_preview_pair(before: File, after: File, true_flow: File | None = None) -> int:
    """Choose the pair in which the flow's error, or else its distance from the pose, changes most.

    Args:
        before: flow_scores_0.h5.
        after: The same of the last cycle.
        true_flow: true_flow.h5. Only pairs that have a true flow are chosen then.

    Returns:
        The number of the pair.
    """
    scores = []
    for path in (before, after):
        with hdf5.open_file(path) as h5:
            scores.append(read_metrics(h5, FLOW_METRICS))
    eligible = np.ones(len(scores[0]["epe_px"].values), bool)
    if true_flow is not None:
        with open_true_flow(true_flow) as fields:
            eligible[:] = [np.isfinite(fields[t].flow).any() for t in range(len(fields))]
    for name in ("epe_px", "pose_flow_px"):
        first, last = (of[name].frame_means() for of in scores)
        change = np.where(eligible, np.abs(last - first), np.nan)
        if np.isfinite(change).any():
            return int(np.nanargmax(change))
    return int(eligible.argmax())


def extract_preview(pair: int, frames: File, flows: Sequence[File], true_flow: File | None) -> PreviewPair:
    """Read a pair of frames, with the first and the last flow."""
    view = read_header(frames).view
    with open_flows(flows[0]) as first, open_flows(flows[-1]) as last, open_frames(frames) as rgb:
        before, after = (compensate_crop_motion(of[pair], view, pair) for of in (first, last))
        moment = PreviewPair(pair, rgb[pair], before, after)
    if true_flow is None:
        return moment
    with open_true_flow(true_flow) as true:
        return replace(moment, true_flow=true[pair].flow)


def write_preview(path: File, moment: PreviewPair, provenance: Provenance) -> None:
    """Write moment.h5."""
    with hdf5.create(path, provenance) as h5:
        h5.attrs["pair"] = moment.pair
        hdf5.add(h5, "picture", moment.picture, axes="y x rgb")
        for name in ("flow_before", "flow_after", "true_flow"):
            if (flow := getattr(moment, name)) is not None:
                hdf5.add(h5, name, flow, axes="y x xy", unit="px")


def read_preview(path: File) -> PreviewPair:
    """Read moment.h5."""
    with hdf5.open_file(path) as h5:
        return hdf5.read_fields(h5, PreviewPair, pair=int(h5.attrs["pair"]))


def write_small_frames(
    path: File, frames: File, provenance: Provenance, progress: Progress = iter
) -> None:
    """Write the frames of frames.h5 as `Images`, with the largest side at which they fit."""
    with open_frames(frames) as source, hdf5.create(path, provenance) as h5:
        header, images = read_header(frames), ImageWriter(h5, quality=70)
        tried = [source[int(t)] for t in np.linspace(0, len(source) - 1, 8)]
        for scale in np.divide(_SIDES, max(header.view.size)):
            n_bytes = np.mean([len(images.encode(frame, scale)) for frame in tried])
            if n_bytes * len(source) <= _MAX_BYTES:
                break
        for t, index in enumerate(progress(header.index.tolist())):
            images.add(index, source[t], scale)
        images.finish(header)
