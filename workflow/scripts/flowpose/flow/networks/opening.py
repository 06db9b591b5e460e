"""Choosing and loading what `flow.model` names.

Only the code of the chosen one is imported. So dense inverse search and RAFT in int8 do not wait
for PyTorch.
"""

import logging
import shutil
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal

from flowpose.arrays import File
from flowpose.flow.estimator import Estimator
from flowpose.flow.networks.disk_cache import Cache
from flowpose.settings import FlowSettings

# Only type checkers and editors see the class, because naming it would import PyTorch.
if TYPE_CHECKING:
    from torch.nn import Module as Module
else:
    Module = Any

Device = Literal["auto", "cpu", "cuda"]

_log = logging.getLogger(__name__)


@contextmanager
def open_estimator(
    settings: FlowSettings,
    weights: File | Module | None,
    device: Device,
    threads: int,
    cache: Cache,
    is_lazy: bool = False,
) -> Iterator[Estimator]:
    """Load an estimator, with or without a network. A GPU is reserved within the `with`.

    Args:
        weights: A checkpoint, or a module, which is copied. Only a checkpoint runs in int8.
        is_lazy: Whether the caller's own code runs between two flows. PyTorch then keeps its
            settings, and each flow must be computed within the estimator's `activate`.

    Yields:
        The estimator, with the precision and the device that were chosen.

    Raises:
        FlowposeError: The network cannot be loaded, or the device cannot be used.
    """
    if not settings.is_network:
        from flowpose.flow.dis import DenseInverseSearch

        yield DenseInverseSearch(threads)
        return
    if settings.precision == "int8" and isinstance(weights, str | Path) and not uses_gpu(device):
        from flowpose.flow.networks.int8.cache import get_int8_raft

        int8 = get_int8_raft(weights, settings.model, cache)
        if int8.parts:
            from flowpose.flow.networks.int8.estimator import OpenVinoEstimator

            assert settings.iterations is not None
            _log.info("%s runs in int8", settings.model)
            yield OpenVinoEstimator(int8, settings.iterations, threads, cache)
            return
        settings = settings.model_copy(update={"precision": "float32"})
    elif settings.precision == "int8":
        settings = settings.model_copy(update={"precision": "auto"})
    from flowpose.flow.networks.network import open_network

    with open_network(settings, weights, device, threads, cache, is_lazy) as network:
        _log.info("%s runs in %s", settings.model, network.precision)
        with network.activate() if is_lazy else nullcontext():
            # A pair in another thread would still run when the caller has its settings back.
            estimator = network.make_estimator(1 if is_lazy else threads)
        estimator.activate, estimator.is_exact = network.activate, settings.inference == "exact"
        yield estimator


def uses_gpu(device: Device) -> bool:
    """Say whether a network will run on a GPU.

    For `auto`, PyTorch is asked only if a driver is installed.
    """
    if device != "auto" or not (shutil.which("nvidia-smi") or shutil.which("rocm-smi")):
        return device == "cuda"
    from flowpose._utils.devices import find_gpu_problem

    return not find_gpu_problem()
