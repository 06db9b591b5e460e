"""The data for the figures of a sequence: one pair of frames with its flows, and the losses."""

from collections.abc import Mapping, Sequence
from contextlib import nullcontext
from dataclasses import dataclass, field
from pathlib import Path

import numpy as np
from jaxtyping import Float, UInt8

from flowpose.evaluation.flow_metrics import FLOW_METRICS
from flowpose.evaluation.metric import read_scores
from flowpose.flow.field_file import open_flows
from flowpose.flow.sampling import FlowPatches, sample_flow
from flowpose.flow.steady import steady_flow
from flowpose.flow.true_flow_file import TrueField, open_true_flow
from flowpose.pose.pose_file import read_pose
from flowpose.pose.truth_file import Truth
from flowpose.storage import stage_files
from flowpose.video.frames_file import open_frames, read_header


@dataclass(frozen=True)
class Moment:
    """A pair of frames with poses and flows, and the losses of the sequence.

    Attributes:
        pair: index of the first frame.
        picture: the first frame.
        poses: METRO_14 joints in the first frame, px, for "truth", "before" and, if the pose was
            refined, "after"; NaN: unknown.
        motions: motion to the second frame, px: of the true joints ("truth"), and of the flow
            "before" and "after" at these joints. Without true joints, those of the last pose
            ("pose").
        flows: the flows before and after, px.
        true_flow: the true flow and the person's mask; None: unknown.
        losses: the loss of each finetuning ("flow_k", px, (passes, pairs)), and the energy of each
            refinement ("pose_k", (steps)).
    """

    pair: int
    picture: UInt8[np.ndarray, "H W 3"]
    poses: Mapping[str, Float[np.ndarray, "14 2"]]
    motions: Mapping[str, Float[np.ndarray, "14 2"]]
    flows: tuple[Float[np.ndarray, "H W 2"], Float[np.ndarray, "H W 2"]]
    true_flow: TrueField | None = None
    losses: Mapping[str, Float[np.ndarray, "..."]] = field(default_factory=dict)

    @property
    def has_truth(self) -> bool:
        """Whether a true joint is known."""
        return bool(np.isfinite(self.poses["truth"]).any())

    @property
    def start(self) -> Float[np.ndarray, "14 2"]:
        """The joints to which `motions` belong, px."""
        if self.has_truth:
            return self.poses["truth"]
        return self.poses.get("after", self.poses["before"])


def pair_to_show(before: Path | str, after: Path | str) -> int:
    """The pair of frames in which the flow's error changes most.

    Without known errors, the one in which the distance between pose and flow changes most, or the
    first.

    Args:
        before: flow_scores_k.h5 of the first cycle.
        after: flow_scores_k.h5 of the last cycle.
    """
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
    """Read a pair of frames, and the losses, from the files of a sequence.

    Args:
        frames: frames.h5.
        flows: flow_k.h5 of all cycles.
        poses: pose_k.h5 of the estimate and of each refinement.
        true_flow: true_flow.h5; None: unknown.
    """
    view = read_header(frames).view
    true, next_true = truth.metro_joints_2d()[pair : pair + 2]
    with open_frames(frames) as pictures:
        picture = pictures[pair]
    with open_flows(flows[0]) as fields_before, open_flows(flows[-1]) as fields_after:
        before, after = (
            steady_flow(fields[pair], view, pair) for fields in (fields_before, fields_after)
        )
    with open_true_flow(true_flow) if true_flow else nullcontext() as fields:
        field_there = None if fields is None else fields[pair]
    ends = dict.fromkeys((poses[0], poses[-1]))
    estimates = [read_pose(path).joints_2d[pair : pair + 2].astype(np.float64) for path in ends]
    whose, joints, next_joints = "truth", true, next_true
    if not np.isfinite(true).any():
        whose, (joints, next_joints) = "pose", estimates[-1]
    return Moment(
        pair,
        picture,
        poses={
            "truth": true,
            **dict(zip(("before", "after"), (first for first, _ in estimates), strict=False)),
        },
        motions={
            whose: next_joints - view.in_next(pair, joints),
            "before": _flow_at(joints, before),
            "after": _flow_at(joints, after),
        },
        flows=(before, after),
        true_flow=field_there,
        losses=_losses([*flows, *poses]),
    )


def _losses(paths: Sequence[Path | str]) -> dict[str, Float[np.ndarray, "..."]]:
    """The losses in these files, by the name of the file."""
    found = {}
    for path in map(Path, paths):
        with stage_files.opened(path) as h5:
            if "loss" in h5:
                found[path.stem] = stage_files.read(h5, "loss")
    return found


def _flow_at(
    points: Float[np.ndarray, "J 2"], flow: Float[np.ndarray, "H W 2"]
) -> Float[np.ndarray, "J 2"]:
    """Flow at points, px; NaN if a point is unknown or outside of the image."""
    sampled, on_image = sample_flow(FlowPatches([flow], points[None]), points[None])
    return np.where(on_image[0, :, None], sampled[0], np.nan)
