"""Small copies of frames and flows, so that figures can be redrawn after those are deleted.

moment.h5 has one pair of frames with its flows. small_frames.h5 has all frames as small JPEGs.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from flowpose.arrays import File, Flow, Frame, Progress
from flowpose.geometry.sampling import compensate_crop_motion
from flowpose.metrics.flow import FLOW_METRICS
from flowpose.metrics.metric import read_metrics
from flowpose.storage import hdf5
from flowpose.storage.flow_file import open_flows
from flowpose.storage.frames_file import open_frames, read_header
from flowpose.storage.images_file import ImageWriter
from flowpose.storage.provenance import Provenance
from flowpose.storage.true_flow_file import open_true_flow

# Small frames get the first of these longer sides at which all of them fit into _MAX_BYTES.
_SIDES_PX = (640, 480, 400, 320, 240, 200, 160)
# They are embedded in comparison.html, which a browser should open quickly.
_MAX_BYTES = 20_000_000
_JPEG_QUALITY = 70
# The size of all JPEGs is estimated from this many frames.
_N_SAMPLE_FRAMES = 8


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

    Args:
        before: flow_scores_0.h5.
        after: The flow_scores_k.h5 of the last cycle.
        true_flow: true_flow.h5. If it is given, only a pair that has a true flow is chosen.

    Returns:
        The number of the pair.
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
    """Read the pair of `choose_preview_pair` from the files of a sequence.

    Args:
        frames: frames.h5.
        flows: The flow_k.h5 of the cycles. The first and the last are read.
        scores: Their flow_scores_k.h5.
        true_flow: true_flow.h5, if there is one.

    Returns:
        The pair's first frame and its flows.
    """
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


def write_preview(path: File, preview: PreviewPair, provenance: Provenance) -> None:
    """Write moment.h5.

    Args:
        path: The file to write.
        preview: The result of `extract_preview`.
        provenance: Is stored in the new file.
    """
    with hdf5.create(path, provenance) as h5:
        h5.attrs["pair"] = preview.pair
        hdf5.add(h5, "image", preview.image, axes="y x rgb")
        for name in ("flow_before", "flow_after", "true_flow"):
            if (flow := getattr(preview, name)) is not None:
                hdf5.add(h5, name, flow, axes="y x xy", unit="px")


def read_preview(path: File) -> PreviewPair:
    """Read moment.h5.

    Args:
        path: The file.

    Returns:
        What `write_preview` has stored.

    Raises:
        InputError: The file is missing or damaged.
    """
    with hdf5.open_file(path) as h5:
        return hdf5.read_fields(h5, PreviewPair, pair=int(h5.attrs["pair"]))


def shrink_frames(
    path: File, frames: File, provenance: Provenance, progress: Progress = iter
) -> None:
    """Write small_frames.h5, for an `ImageReader`. The more frames there are, the smaller they get.

    Args:
        path: The file to write.
        frames: frames.h5.
        provenance: Is stored in the new file.
        progress: Shows the progress over the frames.
    """
    with open_frames(frames) as source, hdf5.create(path, provenance) as h5:
        header = read_header(frames)
        writer = ImageWriter(h5, quality=_JPEG_QUALITY)
        samples = [source[int(t)] for t in np.linspace(0, len(source) - 1, _N_SAMPLE_FRAMES)]
        for scale in np.divide(_SIDES_PX, max(header.crop.size)):
            bytes_per_frame = np.mean([len(writer.encode(frame, scale)) for frame in samples])
            if bytes_per_frame * len(source) <= _MAX_BYTES:
                break
        for t, index in enumerate(progress(header.index.tolist())):
            writer.add(index, source[t], scale)
        writer.finish(header)
