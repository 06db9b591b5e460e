"""The one form in which the API takes and returns the flows of a clip."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Self

import numpy as np
from jaxtyping import Float
from numpy.typing import ArrayLike

from flowpose.api.arrays import to_floats
from flowpose.api.clip import Clip
from flowpose.errors import check
from flowpose.stages.import_flow import check_flow_size, convert_given_flows
from flowpose.types.flow import FlowResult


@dataclass(frozen=True, eq=False)
class OpticalFlow:
    """The flow from each frame of a clip to the next. It reads like an array (T-1, H, W, 2).

    `flows[t]` is the flow of one pair, and `numpy.asarray(flows)` has them all. Every function that
    takes flows also takes a plain array or tensor of that shape.

    Attributes:
        array: The flows in px of the clip's frames, shape (T-1, H, W, 2).
        fb_error: Their forward-backward error in px, on a coarser grid. The pose follows a flow
            less where it is large. It is None for an exact, finetuned or given flow.
        is_dis: Whether this is plain dense inverse search, which `adapt_flow` improves everywhere.
    """

    array: Float[np.ndarray, "pairs H W 2"]
    fb_error: Float[np.ndarray, "pairs rows columns"] | None = None
    is_dis: bool = False

    @classmethod
    def from_pairs(cls, pairs: Iterable[FlowResult]) -> Self:
        """Collect the results of a stage."""
        flows, errors = zip(*pairs, strict=True)
        has_errors = all(error is not None for error in errors)
        return cls(np.array(flows), np.array(errors) if has_errors else None)

    def to_pairs(self) -> list[FlowResult]:
        """Give each flow with its error, as the stages take them."""
        errors = [None] * len(self) if self.fb_error is None else self.fb_error
        return list(map(FlowResult, self.array, errors))

    @property
    def shape(self) -> tuple[int, ...]:
        """(T-1, H, W, 2)."""
        return self.array.shape

    def __array__(self, dtype: Any = None, copy: bool | None = None) -> np.ndarray:
        return np.array(self.array, dtype, copy=copy)

    def __getitem__(self, index: Any) -> np.ndarray:
        return np.asarray(self.array[index])

    def __len__(self) -> int:
        return len(self.array)


def parse_flows(clip: Clip, flows: ArrayLike) -> OpticalFlow:
    """Check the flows of a clip. A plain array gets the checks of files, and px of the frames.

    Raises:
        InputError: Their number or size does not fit the frames, or values are not finite.
    """
    n_pairs, header = len(clip.frames) - 1, clip.header
    if isinstance(flows, OpticalFlow):
        expected = (n_pairs, *header.crop.size[::-1], 2)
        problem = f"expected the shape {expected}, found {flows.shape}"
        check(flows.shape == expected, "flows", problem, "are they of another clip?")
        return flows
    fields = to_floats(flows, "flows", n_pairs, "H", "W", 2).astype(np.float32, copy=False)
    check_flow_size(fields[0], header, "flows")
    check(np.isfinite(fields).all(), "flows", "values that are not finite", "give a dense flow")
    converted = convert_given_flows(fields, header, clip.frames, "flows")
    return OpticalFlow(np.array([converted[t] for t in range(n_pairs)]))
