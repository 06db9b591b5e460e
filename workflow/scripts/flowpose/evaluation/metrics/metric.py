"""The description of a metric, its values, and the scores of a sequence."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Literal

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import FrameMask, Values


@dataclass(frozen=True)
class Metric:
    """A metric: how it is computed, and how tables and figures show it.

    Attributes:
        name: Its column in CSV files, and its dataset in HDF5 files.
        title: Its name in Markdown, LaTeX and figures.
        compute: Computes its values; see `MetricValues`. Its docstring is the definition.
        digits: The number of decimals to show.
        span: The number of consecutive frames that one value needs. None means all frames.
        at_true_joints: Whether it is measured at the joints of the 2D ground truth, which may have
            another skeleton than the pose.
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
        """Title and unit, as the heading of a column."""
        return f"{self.title} ({self.unit})"

    def format(self, value: float, sign: str = "") -> str:
        """Round a value to `digits`. NaN becomes an empty text. The `sign` "+" is always shown."""
        return "" if np.isnan(value) else f"{value:{sign}z.{self.digits}f}".replace("-", "−")

    @property
    def definition(self) -> str:
        """Its text for docs/results.md."""
        return " ".join((self.compute.__doc__ or "").split())


class MetricList(list[Metric]):
    """Metrics in the order of their definitions, which is that of the table's columns."""

    def define(self, name: str, title: str, unit: str, **options: Any) -> Callable[[Any], Any]:
        """Return a decorator that adds its function to this list, as a `Metric`."""

        def add(compute: Callable[[Any], np.ndarray]) -> Callable[[Any], np.ndarray]:
            self.append(Metric(name, title, unit, compute, **options))
            return compute

        return add


@dataclass(frozen=True)
class MetricValues:
    """The values of one metric in one sequence.

    Attributes:
        values: Shape (n,), or (n, J) with a column for each joint or bone; NaN where there is no
            value. Row t is computed from the frames t to t + `Metric.span` - 1. A metric of the
            whole sequence has one row.
    """

    values: Float[np.ndarray, "n *J"]

    @property
    def valid(self) -> Bool[np.ndarray, "n *J"]:
        """The mask of the finite values."""
        return np.isfinite(self.values)

    def mean(self) -> float:
        """Average the valid values of all frames and joints; NaN if there are none."""
        return float(self.values[self.valid].mean()) if self.valid.any() else float("nan")

    def frame_means(self) -> Values:
        """Average the valid values of each row; NaN if a row has none. The shape is (n,)."""
        return np.array([MetricValues(np.ravel(row)).mean() for row in self.values])


def pooled_mean(sequences: Iterable[MetricValues]) -> float:
    """Average the valid values of several sequences, so that a longer one counts more."""
    return MetricValues(np.concatenate([item.values for item in sequences], axis=None)).mean()


@dataclass(frozen=True)
class Scores:
    """The metrics of one pose, and of its flow if it has one.

    Attributes:
        metrics: The values of the metrics that were computed, by name.
        flags: The frames that have each of `flowpose.evaluation.metrics.pose.FRAME_FLAGS`.
        rate_hz: The rate of the frames that are used.
        width_px: The width of the flow, or NaN without one.
        precision: That of the network which computed the flow, such as "int8". Empty without one.
        method: The id of the method. With `sequence`, it says where a file belongs in the table.
    """

    metrics: dict[str, MetricValues]
    flags: Mapping[str, FrameMask]
    rate_hz: float
    has_person: bool = True
    width_px: float = np.nan
    method: str = ""
    sequence: str = ""
    precision: str = ""

    def has_values(self, name: str) -> bool:
        """Test whether a metric was computed, and has any valid value."""
        return name in self.metrics and bool(self.metrics[name].valid.any())
