"""What metrics of poses and flows share: their description, their values and storage."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Literal

import h5py
import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import Values
from flowpose.io import hdf5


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
class MetricValues:
    """The values of a metric; those that do not count are NaN.

    Row t is computed from frame t, and maybe later ones. A metric of all frames has one row.
    """

    values: Float[np.ndarray, "n *J"]

    @property
    def valid(self) -> Bool[np.ndarray, "n *J"]:
        """Which values count."""
        return np.isfinite(self.values)

    def mean(self) -> float:
        """Mean of all valid values; NaN if there are none."""
        return float(self.values[self.valid].mean()) if self.valid.any() else float("nan")

    def frame_means(self) -> Values:
        """The same for each row."""
        return np.array([MetricValues(np.ravel(row)).mean() for row in self.values])


def add_metric(
    group: h5py.Group, metric: Metric, scores: MetricValues, joints: Sequence[str], axes: tuple[str, str]
) -> None:
    """Write the values of a metric for some joints or bones, and `valid_<name>`."""
    n = scores.values.ndim
    named, joints = " ".join(axes[:n]), joints if n > 1 else ()
    hdf5.add(group, metric.name, scores.values, axes=named, unit=metric.unit, joints=joints)
    hdf5.add(group, f"valid_{metric.name}", scores.valid, axes=named, joints=joints)


def read_metrics(group: h5py.Group, metrics: Iterable[Metric]) -> dict[str, MetricValues]:
    """Read the values of metrics, by their names."""
    # The files of earlier versions have numbers where a score does not count.
    read, names = partial(hdf5.read, group), [metric.name for metric in metrics]
    return {name: MetricValues(np.where(read(f"valid_{name}"), read(name), np.nan)) for name in names}
