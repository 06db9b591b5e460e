"""Choosing and loading what `flow.model` names.

Only the code of the chosen one is imported. So dense inverse search and RAFT in int8 do not wait
for PyTorch.
"""

import logging
import shutil
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from pkgutil import resolve_name
from typing import Any, Literal

from flowpose.arrays import File
from flowpose.flow.estimator import Estimator
from flowpose.settings import FlowSettings
from flowpose.types.int8_raft import Int8Raft

# A torch.nn.Module. Naming its class would import PyTorch.
Module = Any
Device = Literal["auto", "cpu", "cuda"]


def open_network(
    settings: FlowSettings,
    weights: File | Module | None,
    device: Device,
    threads: int,
    encodings: File | None = None,
) -> AbstractContextManager[Any]:
    """Load a `Network` in PyTorch, for a `with`. A GPU is reserved within it.

    Args:
        weights: A checkpoint, or a module, which is copied. None is `settings.weights`.
        encodings: A folder in which RAFT may keep its encoded frames for later calls.

    Raises:
        FlowposeError: The network cannot be loaded, or the device cannot be used.
    """
    network_class = resolve_name(f"flowpose.flow.{settings.kind.network_class}")
    return network_class.open(settings, weights, device, threads, encodings)


@contextmanager
def open_estimator(
    settings: FlowSettings,
    weights: File | Module | None,
    int8: Int8Raft | None,
    device: Device,
    threads: int,
    encodings: File | None = None,
) -> Iterator[Estimator]:
    """Load an estimator, with or without a network. A GPU is reserved within the `with`.

    Args:
        weights: See `open_network`.
        int8: The result of `compile_raft` for these weights, if they should run in int8.
        encodings: See `open_network`.

    Yields:
        The estimator, with the precision and the device that were chosen.

    Raises:
        FlowposeError: The network cannot be loaded, or the device cannot be used.
    """
    if not settings.is_network:
        from flowpose.flow.dis import DenseInverseSearch

        yield DenseInverseSearch(threads)
        return
    if int8 is not None:
        if int8.parts:
            from flowpose.flow.raft.openvino_estimator import OpenVinoEstimator

            assert settings.iterations is not None
            logging.info("%s runs in int8", settings.model)
            yield OpenVinoEstimator(int8.parts, settings.iterations, threads)
            return
        logging.info("int8 is not used: %s", int8.problem)
        settings = settings.model_copy(update={"precision": "exact"})
    with open_network(settings, weights, device, threads, encodings) as network:
        dtype = {"exact": "float32", "tf32": "TF32", "fast": "bfloat16"}[network.precision]
        logging.info("%s runs in %s", settings.model, dtype)
        yield network.make_estimator(threads)


def uses_gpu(device: Device) -> bool:
    """Say whether a network will run on a GPU.

    For `auto`, PyTorch is asked only if a driver is installed.
    """
    if device != "auto" or not (shutil.which("nvidia-smi") or shutil.which("rocm-smi")):
        return device == "cuda"
    from flowpose._utils.devices import find_gpu_problem

    return not find_gpu_problem()
