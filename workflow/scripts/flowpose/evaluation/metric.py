"""What metrics of poses and flows share: their description, their values and storage."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Literal

import h5py
import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import JointMask, Values
from flowpose.pose.skeletons import HIPS
from flowpose.storage import stage_files


@dataclass(frozen=True)
class Metric:
    """A metric, as tables and pictures show it."""

    name: str  # of its column in tables
    title: str
    unit: str
    digits: int = 1  # number of decimals in tables for people
    # Number of consecutive frames that a value is computed from. None: all frames.
    span: int | None = 1
    better: Literal["lower", "higher"] = "lower"
    # Whether its joints are those of the 2D ground truth, not those of the pose.
    at_truth: bool = False

    @property
    def heading(self) -> str:
        """Title and unit, as the heading of a column."""
        return f"{self.title} ({self.unit})"


@dataclass(frozen=True)
class Scores:
    """The values of a metric."""

    # (n, joints), or (n,) if the metric has one value per frame. Row t is computed from frame t
    # and, if the metric needs several frames, the frames after it. A metric of the whole sequence
    # has one row.
    values: Float[np.ndarray, "n *J"]
    valid: Bool[np.ndarray, "n *J"]  # which values count. The others are ignored in all means

    def mean(self) -> float:
        """Mean of all valid values; NaN if there are none."""
        return float(self.values[self.valid].mean()) if self.valid.any() else float("nan")

    def frame_means(self) -> Values:
        """Mean of the valid values in each row; NaN for rows without any."""
        n = len(self.values)
        frames = zip(self.values.reshape(n, -1), self.valid.reshape(n, -1), strict=True)
        return np.array([Scores(*frame).mean() for frame in frames])


def add_scores(
    group: h5py.Group, metric: Metric, scores: Scores, joints: Sequence[str], axes: tuple[str, str]
) -> None:
    """Write the values of a metric, and as `valid_<name>` which of them count.

    `joints` names the joints or bones along the second of `axes`, if the values have this axis.
    """
    n = scores.values.ndim
    named, joints = " ".join(axes[:n]), joints if n > 1 else ()
    stage_files.add(group, metric.name, scores.values, axes=named, unit=metric.unit, joints=joints)
    stage_files.add(group, f"valid_{metric.name}", scores.valid, axes=named, joints=joints)


def read_scores(group: h5py.Group, metrics: Iterable[Metric]) -> dict[str, Scores]:
    """Read the values of metrics, by their names."""
    return {
        name: Scores(stage_files.read(group, name), stage_files.read(group, f"valid_{name}"))
        for name in (metric.name for metric in metrics)
    }


def root_relative(joints: Float[np.ndarray, "*T J 3"]) -> Float[np.ndarray, "*T J 3"]:
    """METRO_14 joints relative to the middle of the hips."""
    return joints - joints[..., HIPS, :].mean(-2, keepdims=True)


def rooted(known: Bool[np.ndarray, "T 14"]) -> Bool[np.ndarray, "T 14"]:
    """Which joints are known, in frames in which both hips are known."""
    return known & known[:, HIPS].all(-1, keepdims=True)


def consecutive(valid: JointMask, n: int) -> Bool[np.ndarray, "_ J"]:
    """Which joints are valid in n consecutive frames. Row t is about frames t to t + n - 1."""
    length = max(len(valid) - n + 1, 0)
    return np.all([valid[i : i + length] for i in range(n)], axis=0)
