"""What pictures need of frames and flows, which may be deleted: moment.h5 and small_frames.h5."""

from collections.abc import Mapping, Sequence
from contextlib import nullcontext
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.arrays import Flow, Frame, Progress
from flowpose.evaluation.flow_metrics import FLOW_METRICS
from flowpose.evaluation.metric import read_scores
from flowpose.flow.field_file import open_flows
from flowpose.flow.sampling import FlowPatches, sample_flow, steady_flow
from flowpose.flow.true_flow_file import TrueField, open_true_flow
from flowpose.pose.pose_file import read_pose
from flowpose.pose.skeletons import METRO_14
from flowpose.pose.truth_file import Truth
from flowpose.runtime.streams import Stream
from flowpose.storage import stage_files
from flowpose.storage.provenance import Provenance
from flowpose.video.frames_file import open_frames, read_header

# The longer sides that small frames can have, px, and the size that all together should have.
_SIDES, _MAX_BYTES = (640, 480, 400, 320, 240, 200, 160), 20_000_000
_TIMES = ("before", "after")


@dataclass(frozen=True)
class Moment:
    """A pair of frames with its poses and its flows before and after, px; NaN: unknown."""

    pair: int  # index of the first frame, which is `picture`
    picture: Frame
    # METRO_14 joints in it: "truth", "before" and, if the pose was refined, "after".
    poses: Mapping[str, Float[np.ndarray, "14 2"]]
    # Of the true joints ("truth"), or else of the last pose ("pose"); and the flows "before" and
    # "after" at these joints.
    motions: Mapping[str, Float[np.ndarray, "14 2"]]
    flows: tuple[Flow, Flow]
    true_flow: TrueField | None = None

    @property
    def start(self) -> Float[np.ndarray, "14 2"]:
        """The joints to which `motions` belong."""
        return self.poses.get("truth" if "truth" in self.motions else "after", self.poses["before"])


def pair_to_show(before: Path | str, after: Path | str) -> int:
    """The pair in which the flow's error, or else its distance from the pose, changes most."""
    scores = []
    for path in (before, after):
        with stage_files.opened(path) as h5:
            scores.append(read_scores(h5, FLOW_METRICS))
    for name in ("epe_px", "pose_flow_px"):
        first, last = (of[name].frame_means() for of in scores)
        change = np.abs(last - first)
        if np.isfinite(change).any():
            return int(np.nanargmax(change))
    return 0


def take_moment(
    pair: int,
    frames: Path | str,
    truth: Truth,
    flows: Sequence[Path | str],
    poses: Sequence[Path | str],
    true_flow: Path | str | None,
) -> Moment:
    """Read a pair of frames, with the first and the last flow and pose."""
    view, both = read_header(frames).view, slice(pair, pair + 2)
    joints = {"truth": truth.metro_joints_2d()[both]}
    for when, path in zip(_TIMES, poses, strict=False):
        joints[when] = read_pose(path).joints_2d[both].astype(np.float64)
    whose, (start, end) = "truth", joints["truth"]
    if not np.isfinite(start).any():
        whose, (start, end) = "pose", joints.get("after", joints["before"])
    with open_flows(flows[0]) as first, open_flows(flows[-1]) as last:
        fields = steady_flow(first[pair], view, pair), steady_flow(last[pair], view, pair)
    motions = {whose: end - view.in_next(pair, start)}
    for when, flow in zip(_TIMES, fields, strict=True):
        sampled, on_image = sample_flow(FlowPatches([flow], start[None]), start[None])
        motions[when] = np.where(on_image[0, :, None], sampled[0], np.nan)
    with open_true_flow(true_flow) if true_flow else nullcontext() as true_fields:
        true = None if true_fields is None else true_fields[pair]
    with open_frames(frames) as pictures:
        in_first = {who: of[0] for who, of in joints.items()}
        return Moment(pair, pictures[pair], in_first, motions, fields, true)


def write_moment(path: Path | str, moment: Moment, provenance: Provenance) -> None:
    """Write moment.h5."""
    with stage_files.create(path, provenance) as h5:
        h5.attrs["pair"] = moment.pair
        stage_files.add(h5, "picture", moment.picture, axes="y x rgb")
        for kind, of in (("poses", moment.poses), ("motions", moment.motions)):
            group = h5.create_group(kind)
            for who, points in of.items():
                stage_files.add(
                    group, who, points, axes="joint xy", unit="px", joints=METRO_14.joints
                )
        for when, flow in zip(_TIMES, moment.flows, strict=True):
            stage_files.add(h5, f"flow_{when}", flow.astype(np.float32), axes="y x xy", unit="px")
        if moment.true_flow is not None:
            true = moment.true_flow.flow.astype(np.float32)
            stage_files.add(h5, "true_flow", true, axes="y x xy", unit="px")
            if moment.true_flow.person is not None:
                stage_files.add(h5, "person", moment.true_flow.person, axes="y x")


def read_moment(path: Path | str) -> Moment:
    """Read moment.h5."""
    with stage_files.opened(path) as h5:
        before, after = (stage_files.read(h5, f"flow_{when}", (None, None, 2)) for when in _TIMES)
        truth = None
        if "true_flow" in h5:
            person = stage_files.read(h5, "person", (None, None)) if "person" in h5 else None
            truth = TrueField(stage_files.read(h5, "true_flow", (None, None, 2)), person)
        return Moment(
            int(h5.attrs["pair"]),
            stage_files.read(h5, "picture", (None, None, 3)),
            poses={who: stage_files.read(h5["poses"], who, (14, 2)) for who in h5["poses"]},
            motions={who: stage_files.read(h5["motions"], who, (14, 2)) for who in h5["motions"]},
            flows=(before, after),
            true_flow=truth,
        )


def encoded(frame: Frame, side: int) -> bytes:
    """Encode a frame as JPEG, scaled down if its longer side is longer than `side`, px."""
    if (factor := side / max(frame.shape[:2])) < 1:
        size = [max(1, round(length * factor)) for length in frame.shape[1::-1]]
        frame = cv2.resize(frame, size, interpolation=cv2.INTER_AREA)
    return cv2.imencode(".jpg", frame[..., ::-1], [cv2.IMWRITE_JPEG_QUALITY, 70])[1].tobytes()


def fitting_side(frames: Stream[np.ndarray], max_bytes: int = _MAX_BYTES) -> int:
    """The largest side with which all JPEGs are small enough, judged by eight; or the smallest."""
    tried = [frames[int(t)] for t in np.linspace(0, len(frames) - 1, 8)]
    for side in _SIDES:
        if np.mean([len(encoded(frame, side)) for frame in tried]) * len(frames) <= max_bytes:
            break
    return side


def write_small_frames(
    path: Path | str, frames: Path | str, provenance: Provenance, progress: Progress = iter
) -> None:
    """Write the frames of frames.h5 as JPEGs of about 20 MB at most, but at least 160 px."""
    with open_frames(frames) as source, stage_files.create(path, provenance) as h5:
        side = fitting_side(source)
        jpegs = [encoded(source[t], side) for t in progress(range(len(source)))]
        h5.attrs["size_px"] = source[0].shape[1::-1]
        joined = np.frombuffer(b"".join(jpegs), np.uint8)
        stage_files.add(h5, "jpegs", joined, axes="byte")
        stage_files.add(h5, "n_bytes", np.array([len(jpeg) for jpeg in jpegs]), axes="frame")


def read_small_frames(path: Path | str) -> list[bytes]:
    """Read the JPEG of each frame from small_frames.h5."""
    with stage_files.opened(path) as h5:
        joined, lengths = (stage_files.read(h5, name, (None,)) for name in ("jpegs", "n_bytes"))
    return [jpeg.tobytes() for jpeg in np.split(joined, np.cumsum(lengths)[:-1])]
