"""Classes that describe a metric and hold its values.

A `Metric` is a definition, such as MPJPE. `MetricValues` holds its values in one video, and
`Scores` holds the values of all metrics for one method in one video.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from itertools import compress
from typing import Any, Literal

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import FrameMask, Values
from flowpose.doubts import Doubt
from flowpose.geometry.skeletons import METRO_14


@dataclass(frozen=True)
class Metric:
    """The definition of an evaluation metric, and how tables and figures display it.

    Attributes:
        name: The identifier, such as "mpjpe_mm". It names the CSV column and the HDF5 dataset.
        title: The name for readers, such as "MPJPE", used in Markdown, LaTeX and figures.
        unit: The unit of the values, such as "mm".
        compute: The function that computes the values of the metric, usually per frame and joint.
            Its argument holds the estimates and the ground truth of one video (a `PoseCase` or a
            `FlowCase`). The function's docstring is the metric's definition in the documentation.
        digits: The number of decimals to display.
        span: The number of consecutive frames that one value needs, such as 3 for an acceleration.
            None means that the whole sequence gives one value.
        better: Whether lower or higher values are better.
        at_true_joints: Whether the metric is measured at the joints of the 2D ground truth, whose
            skeleton may differ from the 14 joints of the estimated pose.
    """

    name: str
    title: str
    unit: str
    compute: Callable[[Any], np.ndarray]
    digits: int = 1
    span: int | None = 1
    better: Literal["lower", "higher"] = "lower"
    at_true_joints: bool = False

    @property
    def heading(self) -> str:
        """The column heading with title and unit, such as "MPJPE (mm)"."""
        return f"{self.title} ({self.unit})"

    def format(self, value: float, sign: str = "") -> str:
        """Format a value of this metric as text, with the metric's number of decimals.

        Args:
            value: The number to format.
            sign: "+" to show a plus sign before positive values, as differences do.

        Returns:
            The rounded number with a typographic minus sign, or "" for NaN.
        """
        return "" if np.isnan(value) else f"{value:{sign}z.{self.digits}f}".replace("-", "−")

    @property
    def definition(self) -> str:
        """The metric's definition for readers: the docstring of `compute`, on one line."""
        return " ".join((self.compute.__doc__ or "").split())


class MetricList(list[Metric]):
    """A registry of metrics. Their order of registration is the order of the table columns."""

    def define(self, name: str, title: str, unit: str, **options: Any) -> Callable[[Any], Any]:
        """Return a decorator that registers a function as a metric in this list.

        Args:
            name: The metric's identifier and CSV column, such as "mpjpe_mm".
            title: The metric's name for readers, such as "MPJPE".
            unit: The unit of the values, such as "mm".
            **options: Further fields of `Metric`, such as `digits` and `span`.

        Returns:
            A decorator that appends the metric, and returns the function unchanged.
        """

        def add(compute: Callable[[Any], np.ndarray]) -> Callable[[Any], np.ndarray]:
            self.append(Metric(name, title, unit, compute, **options))
            return compute

        return add


@dataclass(frozen=True)
class MetricValues:
    """The values of one metric in one video sequence, before they are averaged.

    Attributes:
        values: An array of shape (n,), or (n, J) with a column for each joint or bone; NaN where
            there is no value. Row t belongs to frame t. A value that needs several consecutive
            frames, such as an acceleration, is stored in the row of the first of them. A metric
            with one value per video has a single row.
    """

    values: Float[np.ndarray, "n *J"]

    @property
    def valid(self) -> Bool[np.ndarray, "n *J"]:
        """A boolean mask with the shape of `values`, true where the value is finite."""
        return np.isfinite(self.values)

    def mean(self) -> float:
        """Return the metric's mean over all frames and joints, using only the finite values.

        The result is NaN if there is no finite value.
        """
        return float(self.values[self.valid].mean()) if self.valid.any() else float("nan")

    def frame_means(self) -> Values:
        """Return the metric's mean over the joints for each frame, shape (n,).

        Only finite values are used. A frame without any gets NaN.
        """
        return np.array([MetricValues(np.ravel(row)).mean() for row in self.values])


def pooled_mean(sequences: Iterable[MetricValues]) -> float:
    """Average one metric over all frames and joints of several sequences.

    Every finite value has the same weight, so a longer sequence counts more than a shorter one.

    Args:
        sequences: The metric's values in each sequence.

    Returns:
        The mean, or NaN if no value is finite.
    """
    return MetricValues(np.concatenate([item.values for item in sequences], axis=None)).mean()


@dataclass(frozen=True)
class Scores:
    """The values of all metrics for one method in one video sequence.

    Attributes:
        metrics: The values of each computed metric, by its name. The flow metrics are absent if the
            method has no flow.
        flags: Boolean masks over the frames, each of shape (T,), by name. For example,
            "interpolated" marks the frames whose pose was interpolated. The possible names are
            listed in `metrics.pose.FRAME_FLAGS`.
        rate_hz: The frame rate of the frames selected for processing, Hz.
        has_person: False if no person was detected in any frame.
        width_px: The width of the flow fields in pixels, or NaN without a flow.
        method: The identifier of the evaluated method.
        sequence: The name of the video sequence.
        precision: The number format in which the flow network ran, such as "int8". Empty if no
            network computed the flow.
        true_joints: The names of the joints in the 2D ground truth.
        doubts: The known reasons why the scores may be wrong.
        software: The versions of the packages that have computed stored scores, by name.
    """

    metrics: dict[str, MetricValues]
    flags: Mapping[str, FrameMask]
    rate_hz: float
    has_person: bool = True
    width_px: float = np.nan
    method: str = ""
    sequence: str = ""
    precision: str = ""
    true_joints: tuple[str, ...] = METRO_14.joints
    doubts: tuple[Doubt, ...] = ()
    software: Mapping[str, str] = field(default_factory=dict)

    def has_values(self, name: str) -> bool:
        """Return whether the named metric was computed and has at least one finite value."""
        return name in self.metrics and bool(self.metrics[name].valid.any())

    def name_joints(self, metric: Metric) -> tuple[str, ...]:
        """Name the joints at which a metric has values. Some metrics are not measured at joints."""
        valid = self.metrics[metric.name].valid
        if metric.span is None or valid.ndim == 1:
            return ()
        names = self.true_joints if metric.at_true_joints else METRO_14.joints
        return tuple(compress(names, np.any(valid, axis=0)))
