"""Types of metrics, of the data that they compare, and of their values."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Literal

import h5py
import numpy as np
from jaxtyping import Bool, Float

from flowpose.pose.skeletons import HIPS
from flowpose.runtime.streams import Stream
from flowpose.storage import stage_files


@dataclass(frozen=True)
class Scores:
    """The values of a metric.

    Attributes:
        values: (n, joints), or (n,) if the metric has one value per frame. Row t is computed from
            frame t and, if the metric needs several frames, the frames after it. A metric of the
            whole sequence has one row.
        valid: which values count. The others are ignored in all means.
        unit: of the values.
    """

    values: Float[np.ndarray, "n *J"]
    valid: Bool[np.ndarray, "n *J"]
    unit: str

    def mean(self) -> float:
        """Mean of all valid values; NaN if there are none."""
        return masked_mean(self.values, self.valid)

    def frame_means(self) -> Float[np.ndarray, "n"]:
        """Mean of the valid values in each row; NaN for rows without any."""
        n = len(self.values)
        frames = zip(self.values.reshape(n, -1), self.valid.reshape(n, -1), strict=True)
        return np.array([masked_mean(*frame) for frame in frames])


def masked_mean(values: Float[np.ndarray, "..."], valid: Bool[np.ndarray, "..."]) -> float:
    """Mean of the valid values; NaN if there are none."""
    return float(values[valid].mean()) if valid.any() else float("nan")


@dataclass(frozen=True, kw_only=True)
class Metric:
    """A metric, as tables and pictures show it.

    Some metrics replace another one where that is not known, mostly for lack of ground truth.

    Attributes:
        name: name of its column in tables.
        title: name in headings and pictures.
        unit: of its values.
        digits: number of decimals in tables for people.
        better: whether lower or higher values are better.
        summary: a short definition.
        span: number of consecutive frames that a value is computed from. None: all frames.
        pictured: whether pictures show it.
        instead_of: name of the metric that it replaces. Pictures show it only if that metric has
            no values. Empty: it replaces none.
        spare: whether tables, too, show it only if the metric that it replaces is missing for some
            sequence.
    """

    name: str
    title: str
    unit: str
    digits: int = 1
    better: Literal["lower", "higher"] = "lower"
    summary: str
    span: int | None
    pictured: bool = False
    instead_of: str = ""
    spare: bool = False

    @property
    def heading(self) -> str:
        """Title and unit, as the heading of a column."""
        return f"{self.title} ({self.unit})"


@dataclass(frozen=True, kw_only=True)
class PoseComparison:
    """A pose, the ground truth and the 2D keypoints. All have the joints of METRO_14.

    Attributes:
        predicted: 3D joints of the pose in front of the camera, m.
        estimated: which joints were estimated in 3D.
        true: 3D ground truth, m, in camera coordinates.
        known: which joints have 3D ground truth and were estimated.
        predicted_2d: joints of the pose, projected into the frames, px; NaN where not estimated.
        true_2d: 2D ground truth, px.
        known_2d: which joints have 2D ground truth and were estimated.
        detections: 2D keypoints, px; NaN for those that are missing or ignored.
        time: time of each frame, s.
    """

    predicted: Float[np.ndarray, "T 14 3"]
    estimated: Bool[np.ndarray, "T 14"]
    true: Float[np.ndarray, "T 14 3"]
    known: Bool[np.ndarray, "T 14"]
    predicted_2d: Float[np.ndarray, "T 14 2"]
    true_2d: Float[np.ndarray, "T 14 2"]
    known_2d: Bool[np.ndarray, "T 14"]
    detections: Float[np.ndarray, "T 14 2"]
    time: Float[np.ndarray, "T"]

    @property
    def fps(self) -> float:
        """Mean frame rate, Hz; 0 if it is not known."""
        span = float(self.time[-1] - self.time[0])
        return (len(self.time) - 1) / span if span > 0 else 0.0

    @property
    def in_frames(self) -> Float[np.ndarray, "T"]:
        """When each frame is shown, in frames of the mean length: 0, 1, 2 ... if they are even."""
        even = np.arange(len(self.time), dtype=float)
        rising = bool((np.diff(self.time) > 0).all())
        return (self.time - self.time[0]) * self.fps if rising else even


@dataclass(frozen=True, kw_only=True)
class PoseMetric(Metric):
    """A metric of poses.

    Attributes:
        counts: function that returns which values are valid.
        values: function that returns the values, given also which of them are valid.
        of_bones: whether there is a value for each of LENGTH_BONES instead of each joint.
    """

    counts: Callable[[PoseComparison], Bool[np.ndarray, "n J"]]
    values: Callable[[PoseComparison, Bool[np.ndarray, "n J"]], Float[np.ndarray, "n J"]]
    of_bones: bool = False

    def score(self, compared: PoseComparison) -> Scores:
        """Compute the metric for a pose."""
        valid = self.counts(compared)
        return Scores(self.values(compared, valid), valid, self.unit)


@dataclass(frozen=True, kw_only=True)
class FlowComparison:
    """A flow, and its errors that several metrics use. Everything is in px of the frames.

    The errors are computed once, because this reads all flow fields.

    Attributes:
        flows: a flow field for each pair of frames.
        joints: 2D ground truth of K joints; NaN where it is not known.
        pose: joints of the pose (METRO_14), projected into the frames; NaN where not estimated.
        at_joints: end-point errors at the ground truth joints, (pairs, K).
        at_pose: distances between the flow and the motion of the pose, at the joints of the pose,
            (pairs, 14).
        dense: errors over all pixels, see `dense_errors`.
    """

    flows: Stream[Float[np.ndarray, "H W 2"]]
    joints: Float[np.ndarray, "T K 2"]
    pose: Float[np.ndarray, "T 14 2"]
    at_joints: Scores
    at_pose: Scores
    dense: Mapping[str, Scores]


@dataclass(frozen=True, kw_only=True)
class FlowMetric(Metric):
    """A metric of optical flow.

    Attributes:
        score: function that computes the metric for a flow.
        at_pose: whether there is a value for each joint of the pose instead of the ground truth.
    """

    score: Callable[[FlowComparison], Scores]
    at_pose: bool = False


def add_scores(
    group: h5py.Group, name: str, scores: Scores, joints: Sequence[str], *, axes: tuple[str, str]
) -> None:
    """Write the values of a metric to an HDF5 group.

    Args:
        joints: names of the joints or bones along the second axis.
        axes: names of both axes. If the values have only one axis, the second name and `joints`
            are ignored.
    """
    n = scores.values.ndim
    named, joints = " ".join(axes[:n]), joints if n > 1 else ()
    stage_files.add(group, name, scores.values, axes=named, unit=scores.unit, joints=joints)
    stage_files.add(group, f"valid_{name}", scores.valid, axes=named, joints=joints)


def read_scores(group: h5py.Group, metrics: Iterable[Metric]) -> dict[str, Scores]:
    """Read the values of metrics from an HDF5 group. Keys are the names of the metrics."""
    return {
        metric.name: Scores(
            stage_files.read(group, metric.name),
            stage_files.read(group, f"valid_{metric.name}"),
            stage_files.text(group[metric.name], "unit"),
        )
        for metric in metrics
    }


def root_relative(joints: Float[np.ndarray, "*T J 3"]) -> Float[np.ndarray, "*T J 3"]:
    """METRO_14 joints relative to the middle of the hips."""
    return joints - joints[..., HIPS, :].mean(-2, keepdims=True)


def rooted(known: Bool[np.ndarray, "T 14"]) -> Bool[np.ndarray, "T 14"]:
    """Which joints are known, in frames in which both hips are known."""
    return known & known[:, HIPS].all(-1, keepdims=True)


def consecutive(
    valid: Bool[np.ndarray, "T J"], n: int
) -> Bool[np.ndarray, "{max(len(valid)-n+1,0)} J"]:
    """Which joints are valid in n consecutive frames. Row t is about frames t to t + n - 1."""
    length = max(len(valid) - n + 1, 0)
    return np.all([valid[i : i + length] for i in range(n)], axis=0)
