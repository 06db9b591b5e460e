"""Loading of the optical flow estimator that the setting `flow.model` names.

Only the code of the chosen estimator is imported. DIS and an already compiled RAFT in int8
therefore start without the slow import of PyTorch.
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

# At run time, Module is only a placeholder, because the real class would import PyTorch.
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
    """Load the optical flow estimator that the settings describe, as a context manager.

    The estimator is DIS, RAFT in int8 with OpenVINO, or a network in PyTorch. int8 requires a
    checkpoint file, a CPU and a successful quantisation. If any of these is missing, RAFT runs in
    PyTorch instead.

    Args:
        settings: The flow settings, such as the model, its number of iterations and its precision.
        weights: A checkpoint file, or a PyTorch module, which is copied. None uses
            `settings.weights`.
        device: "cpu", "cuda", or "auto" for a GPU if PyTorch can use one.
        threads: The number of CPU threads.
        cache: The disk cache for RAFT's int8 networks and the outputs of its encoders.
        is_lazy: Set this if other PyTorch code may run between two flow computations. flowpose then
            changes PyTorch's global settings only inside `with estimator.activate()`, and the
            caller must compute each flow in such a block.

    Yields:
        The estimator. Its attributes tell which device and precision were chosen.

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
            # A lazy estimator computes one frame pair at a time. A pair in a background thread
            # would still be running after the caller's PyTorch settings have been restored.
            estimator = network.make_estimator(1 if is_lazy else threads)
        estimator.activate, estimator.is_exact = network.activate, settings.inference == "exact"
        yield estimator


def uses_gpu(device: Device) -> bool:
    """Check whether a network will run on a GPU with the device "auto", "cpu" or "cuda".

    For "auto", PyTorch is imported to look for a usable GPU only if a GPU driver is installed.
    """
    if device != "auto" or not (shutil.which("nvidia-smi") or shutil.which("rocm-smi")):
        return device == "cuda"
    from flowpose._utils.devices import find_gpu_problem

    return not find_gpu_problem()
