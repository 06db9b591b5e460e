"""Choosing and loading the estimator of the dense flow.

Only the code of the chosen one is imported. So only RAFT in float32 or on a GPU waits for PyTorch.
"""

import logging
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Literal

from flowpose.arrays import File
from flowpose.flow.estimator import Estimator
from flowpose.settings import FlowSettings
from flowpose.types.int8_raft import Int8Raft

# torchvision's RAFT. Naming its class would import PyTorch.
Raft = Any
Device = Literal["auto", "cpu", "cuda"]


@contextmanager
def open_estimator(
    settings: FlowSettings,
    weights: File | Raft | None,
    int8: Int8Raft | None,
    device: Device,
    threads: int,
) -> Iterator[Estimator]:
    """Load the estimator. A GPU is reserved within the `with`.

    Args:
        settings: The model, its updates and its precision.
        weights: A checkpoint of RAFT, or a network, which is copied. None for `dis`.
        int8: The result of `compile_raft` for these weights, if they should run in int8 on a CPU.
        device: The kind of device for RAFT.
        threads: Number of CPU threads.

    Yields:
        The estimator, with the precision and the device that were chosen.

    Raises:
        FlowposeError: The checkpoint cannot be loaded, or the device cannot be used.
    """
    if settings.model == "dis":
        from flowpose.flow.dis import DenseInverseSearch

        yield DenseInverseSearch(threads)
        return
    if int8 is not None and not uses_gpu(device):
        if int8.parts:
            from flowpose.flow.raft.openvino_estimator import OpenVinoEstimator

            logging.info("RAFT runs in int8")
            yield OpenVinoEstimator(int8.parts, settings.updates, threads)
            return
        logging.info("int8 is not used: %s", int8.problem)
        settings = settings.model_copy(update={"precision": "exact"})
    from flowpose.flow.raft.torch_estimator import TorchEstimator
    from flowpose.flow.raft.weights import open_raft

    assert weights is not None
    with open_raft(settings, weights, device, threads) as raft:
        logging.info("RAFT runs in %s", "bfloat16" if raft.precision == "fast" else "float32")
        yield TorchEstimator(raft, threads)


def uses_gpu(device: Device) -> bool:
    """Say whether RAFT will run on a GPU.

    Args:
        device: The kind of device.

    Returns:
        For `auto`, whether PyTorch can use one. It is asked only if a driver is installed.
    """
    if device != "auto" or not (shutil.which("nvidia-smi") or shutil.which("rocm-smi")):
        return device == "cuda"
    from flowpose._utils.devices import find_gpu_problem

    return not find_gpu_problem()
