"""comparison.html: the frames, poses and errors of a sequence before and after the method."""

import base64
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Joints2D, Joints3D
from flowpose.evaluation.metric import Scores, consecutive, root_relative, rooted
from flowpose.evaluation.pose_metrics import speeds_of_change
from flowpose.evaluation.sequence_scores import METRICS, SUMMARIES, SequenceScores
from flowpose.pictures.page import listed, write_page
from flowpose.pictures.palette import COLOURS, ORANGE, WIDTHS, joint_name, label
from flowpose.pose.pose_file import Pose
from flowpose.pose.skeletons import LENGTH_BONES, METRO_14
from flowpose.pose.truth_file import Truth
from flowpose.video.frames_file import FramesHeader

_ERRORS = ("mpjpe_mm", "error_2d_px", "accel_mm", "motion_px", "epe_px")
_WITHOUT_TRUTH = ("pose_flow_px", "pose_detections_px", "pose_accel_m_s2")
# Frames per second if their times are not known.
_RATE = 10


@dataclass(frozen=True)
class PageContent:
    """What the page shows."""

    title: str
    jpegs: Sequence[bytes]
    header: FramesHeader
    poses: Sequence[Pose]  # the estimate and, if there is one, the refined pose
    truth: Truth
    scores: SequenceScores
    cycles: int

    def joints(self) -> dict[str, tuple[Joints3D, Joints2D]]:
        """The known poses in drawing order: m from the middle of the hips, and px."""
        true = root_relative(self.truth.joints_3d), self.truth.metro_joints_2d()
        joints = {"truth": true} if any(np.isfinite(of).any() for of in true) else {}
        for who, pose in zip(("before", "after"), self.poses, strict=False):
            joints[who] = root_relative(pose.joints_3d), pose.joints_2d.astype(float)
        return joints


@dataclass(frozen=True)
class Curves:
    """A metric for "truth", "before" and "after": of METRO_14's joints, and their mean last."""

    title: str
    unit: str
    digits: int
    summary: str
    values: Mapping[str, Float[np.ndarray, "T 15"]]


def write_comparison_page(path: Path | str, content: PageContent) -> None:
    """Write comparison.html."""
    write_page(path, Path(__file__).with_suffix(".html"), content.title, page_data(content))


def page_data(content: PageContent) -> dict[str, Any]:
    """The data for the page's script."""
    header, joints = content.header, content.joints()
    time = header.time if header.fps > 0 else np.arange(len(header.time)) / _RATE
    marks = {"interpolated": ~content.poses[0].estimated, **content.scores.marks[-1]}
    captions = []
    for t, frame in enumerate(header.index):
        when = f"{time[t]:.2f} s, frame {frame}" if header.fps > 0 else f"frame {frame}"
        captions.append(", ".join([when, *(name for name in marks if marks[name][t])]))
    from_hips = np.linalg.norm([space for space, _ in joints.values()], axis=-1)
    return {
        "size": header.view.size,
        "frames": [base64.b64encode(jpeg).decode() for jpeg in content.jpegs],
        "time": time.tolist(),
        "captions": captions,
        "marks": [(at, ORANGE) for at in time[np.any(list(marks.values()), axis=0)].tolist()],
        "joints": [joint_name(joint) for joint in METRO_14.joints],
        "bones": LENGTH_BONES,
        "radius": float(np.nanmax(from_hips, initial=0)),
        "poses": [
            {"name": label(who, content.cycles), "colour": COLOURS[who], "width": WIDTHS[who]}
            | {"space": listed(space, 6), "picture": listed(picture, 4)}
            for who, (space, picture) in joints.items()
        ],
        "curves": [
            {"title": f"{of.title} ({of.unit})", "summary": of.summary, "digits": of.digits}
            | {"values": {COLOURS[who]: listed(of.values[who].T, of.digits) for who in of.values}}
            for of in frame_curves(content)
        ],
    }


def frame_curves(content: PageContent) -> Iterator[Curves]:
    """The curves of all metrics that have values, and then the motion of the joints."""
    scores, truth = content.scores, content.truth
    by_name = {metric.name: metric for metric in METRICS}
    for metric in filter(scores.knows, (by_name[name] for name in _ERRORS + _WITHOUT_TRUTH)):
        first, *later = scores.history(metric)
        shown = {"before": first} | ({"after": later[-1]} if later else {})
        if metric.name == "pose_accel_m_s2":
            true = speeds_of_change(truth.joints_3d, truth.time, 2)
            known = consecutive(rooted(np.isfinite(truth.joints_3d).all(-1)), 3) & np.isfinite(true)
            if known.any():
                shown["truth"] = Scores(true, known)
        names = truth.names_2d if metric.at_truth else METRO_14.joints
        values = {who: _in_frames(of, len(truth.time), names) for who, of in shown.items()}
        yield Curves(metric.title, metric.unit, metric.digits, SUMMARIES[metric.name], values)
    yield _motion(content)


def _motion(content: PageContent) -> Curves:
    """The joints' motion without that of the view, and without interpolated frames."""
    values = {}
    for who, (_, joints) in content.joints().items():
        known = np.isfinite(joints).all(-1)
        if who != "truth":
            known &= content.poses[0].estimated[:, None]
        start = np.stack([content.header.view.in_next(t, at) for t, at in enumerate(joints[:-1])])
        moved = Scores(np.linalg.norm(joints[1:] - start, axis=-1), consecutive(known, 2))
        values[who] = _in_frames(moved, len(joints), METRO_14.joints)
    summary = "distance that the projected joints move to the next frame"
    return Curves("Motion", "px/frame", 2, summary, values)


def _in_frames(scores: Scores, n: int, joints: Sequence[str]) -> Float[np.ndarray, "T 15"]:
    """Scores in n frames. A value of two frames is at the first, of three at the middle one."""
    rows = (n - len(scores.values)) // 2 + np.arange(len(scores.values))
    curves = np.full((n, len(METRO_14) + 1), np.nan)
    curves[rows, -1] = scores.frame_means()
    for joint, values in zip(joints, np.where(scores.valid, scores.values, np.nan).T, strict=True):
        if joint in METRO_14.index:
            curves[rows, METRO_14.index[joint]] = values
    return curves
