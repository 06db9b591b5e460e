"""The estimator of the dense flow: RAFT on its device, or dense inverse search."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Literal, NamedTuple

from flowpose.arrays import File
from flowpose.settings import FlowSettings

# torchvision's RAFT. Naming its class would import PyTorch, which only this model needs.
Raft = Any


class Estimator(NamedTuple):
    """An estimator that is ready to run. The defaults are dense inverse search.

    Attributes:
        raft: RAFT on its device, or None.
        updates: Its number of recurrent updates.
        precision: "exact" is float32, and "fast" is bfloat16.
        device: The name of the GPU, or "cpu".
        threads: Number of CPU threads.
    """

    raft: Raft | None = None
    updates: int = 0
    precision: Literal["exact", "fast"] = "exact"
    device: str = "cpu"
    threads: int = 1

    @property
    def hardware(self) -> str:
        """The device and the precision, on which the last digits of results depend."""
        return f"{self.device}, {self.precision}"


@contextmanager
def open_estimator(
    settings: FlowSettings,
    weights: File | Raft | None,
    device: Literal["auto", "cpu", "cuda"],
    threads: int,
) -> Iterator[Estimator]:
    """Load the estimator. A GPU is reserved within the `with`.

    Args:
        settings: The model, its updates and its precision.
        weights: A checkpoint of RAFT, or a network, which is copied. None for `dis`.
        device: The kind of device for RAFT.
        threads: Number of CPU threads.

    Yields:
        The estimator, with the precision and the device that were chosen.

    Raises:
        FlowposeError: The checkpoint cannot be loaded, or the device cannot be used.
    """
    if settings.model == "dis":
        yield Estimator(threads=threads)
        return
    from flowpose.flow.raft.weights import open_raft

    assert weights is not None
    with open_raft(weights, settings.model, device, settings.precision, threads) as raft:
        yield Estimator(raft.model, settings.updates, raft.precision, raft.device, threads)
