"""Estimate the optical flow of a video again, after the flow network was finetuned on that video.

This is the second of three steps that the paper's method repeats: finetune the network, estimate
the flow again, and refine the pose against that flow. See docs/explanations/paper.md.
"""

from collections.abc import Iterator
from dataclasses import replace

from flowpose.arrays import Flows, Frames
from flowpose.flow.estimate_flow import estimate_flow
from flowpose.flow.estimator import Encoded
from flowpose.flow.networks.network import Network
from flowpose.paper.cycles import continues_flow
from flowpose.paper.near_person import mask_near_person
from flowpose.settings import FinetuningSettings, FlowSettings
from flowpose.types.flow import FlowResult
from flowpose.types.initial_estimate import InitialEstimate


def estimate_finetuned_flow(
    frames: Frames,
    earlier_flows: Flows | None,
    initial: InitialEstimate | None,
    network: Network,
    flow: FlowSettings,
    finetuning: FinetuningSettings,
    *,
    threads: int = 1,
) -> Iterator[FlowResult]:
    """Estimate the optical flow between consecutive frames with a finetuned network.

    There is a shortcut for RAFT, which applies if both `finetuning.mode` and `flow.inference` are
    "fast". RAFT then starts from `earlier_flows`, runs a few iterations, and updates the flow only
    near the person. Without the shortcut, the network estimates the whole flow from scratch.

    Args:
        frames: The T RGB frames of the sequence, each of shape (H, W, 3).
        earlier_flows: The T-1 flow fields from before the finetuning, each (H, W, 2), in pixels.
            Only the shortcut needs them.
        initial: The initial pose and 2D keypoints, which locate the person for the shortcut.
        network: The network with the finetuned weights.
        flow: The settings of the flow estimator.
        finetuning: The settings with which the network was finetuned.
        threads: The number of CPU threads to use if `flow.inference` is "fast".

    Returns:
        An iterator that computes the T-1 flow fields on demand, in pixels of the frames. The
        results have no forward-backward error maps.
    """
    if flow.inference == "exact":
        return map(FlowResult, network.estimate_exactly(frames))
    if finetuning.mode == "exact" or finetuning.batch_norm == "train":
        # The training has changed the encoders, so no encoded frame and no int8 network fits them.
        network = replace(network, cache=None)
    estimator = network.make_estimator(threads)
    if not continues_flow(flow, finetuning):
        return estimate_flow(frames, estimator, backward=False)
    assert earlier_flows is not None and initial is not None
    masks = mask_near_person(initial)

    def continue_pair(t: int, frame: Encoded, next_frame: Encoded) -> FlowResult:
        flow = estimator.continue_flow(frame, next_frame, earlier_flows[t], masks[t])
        return FlowResult(flow).round()

    return estimator.map_pairs(continue_pair, frames)
