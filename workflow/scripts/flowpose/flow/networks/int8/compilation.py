"""Conversion of RAFT to int8, with a test of its accuracy and speed on this CPU.

This module runs the conversion and the test. The quantisation itself is in the module
`quantization`, and the module `cache` saves the converted network for later runs. See
docs/explanations/method.md.
"""

import logging
import time
from dataclasses import replace

import numpy as np
from torchvision.models.optical_flow import RAFT

from flowpose.arrays import File, Flow, Frame
from flowpose.errors import Message
from flowpose.flow.networks.int8.compiled import Int8Raft
from flowpose.flow.networks.int8.dead_leaves import draw_pair
from flowpose.flow.networks.int8.estimator import OpenVinoEstimator, import_openvino
from flowpose.flow.networks.int8.quantization import quantize_raft
from flowpose.flow.networks.network import Network, open_network
from flowpose.flow.networks.raft.encoders import hash_encoders
from flowpose.flow.networks.raft.estimator import RaftEstimator
from flowpose.flow.networks.raft.torch_estimator import TorchEstimator
from flowpose.settings import FlowSettings

# The seeds of the image pairs. They are synthetic, so that one conversion serves all videos.
_CALIBRATION_SEEDS = (0, 1)
_TEST_SEED = 2
_ITERATIONS = 4
# The limit for the median distance from the flow in float32. Where pixels become occluded, any
# rounding changes the flow much, so the mean would say little.
_MAX_DEVIATION_PX = 0.5
# A single timing may be disturbed, and the verdict "too slow" is cached. So this many further
# timings must all confirm it.
_REPEATED_TIMINGS = 4

_log = logging.getLogger(__name__)


def compile_raft(weights: File | RAFT, model: str) -> Int8Raft:
    """Convert RAFT to 8-bit integers for OpenVINO, and test the result against float32.

    Both versions estimate the flow of one synthetic image pair. int8 is rejected if its median
    deviation exceeds 0.5 pixel, or if it is slower on this CPU.

    Args:
        weights: A checkpoint file of RAFT, or the PyTorch module, which is not modified.
        model: The architecture, "raft_large" or "raft_small".

    Returns:
        The converted sub-networks. If int8 is rejected, there are none, and the field `problem`
        gives the reason.

    Raises:
        InputError: The checkpoint cannot be loaded.
        ImportError: OpenVINO is not installed.
    """
    settings = FlowSettings(model=model, iterations=_ITERATIONS, precision="float32")
    # With one thread, the result is the same for any number of cores.
    with open_network(settings, weights, "cpu", threads=1) as raft:
        return replace(_compile_and_test(raft), encoders=hash_encoders(raft.model))


def _compile_and_test(raft: Network) -> Int8Raft:
    """Quantise RAFT to int8, and compare it with the float32 original.

    Returns:
        An object that holds the int8 network. If int8 turns out to be too inaccurate, or slower
        than float32, the object holds only the reason for rejecting it, in its field `problem`.
    """
    # Without OpenVINO, this fails before any work.
    import_openvino()
    pair, reference = draw_pair(_TEST_SEED), TorchEstimator(raft)
    float_flow, float_s = _time_flow(reference, pair)
    int8 = Int8Raft(quantize_raft(raft, map(draw_pair, _CALIBRATION_SEEDS)))
    estimator = OpenVinoEstimator(int8, _ITERATIONS)
    # The first call also generates machine code.
    _time_flow(estimator, pair)
    flow, seconds = _time_flow(estimator, pair)

    deviation_px = np.median(np.linalg.norm(flow - float_flow, axis=-1))
    _log.info(
        "int8 is %.1f times as fast as float32, and deviates by %.3f px",
        float_s / seconds,
        deviation_px,
    )
    if not deviation_px <= _MAX_DEVIATION_PX:
        problem: Message = (
            f"with these weights on this CPU, its flow is {deviation_px:.2f} px off float32"
        )
        return Int8Raft(problem=problem)
    if seconds > float_s and all(
        _time_flow(estimator, pair)[1] > _time_flow(reference, pair)[1]
        for _ in range(_REPEATED_TIMINGS)
    ):
        reason: Message = "it is slower than float32 on this CPU"
        return Int8Raft(problem=reason)
    return int8


def _time_flow(estimator: RaftEstimator, pair: tuple[Frame, Frame]) -> tuple[Flow, float]:
    """Estimate the flow of an image pair, and return it with the CPU time taken, in seconds.

    CPU time is measured instead of wall time, because other running programs hardly affect it.
    """
    start = time.process_time()
    flow = estimator.estimate_forward(estimator.encode(pair[0]), estimator.encode(pair[1]))
    return flow, time.process_time() - start
