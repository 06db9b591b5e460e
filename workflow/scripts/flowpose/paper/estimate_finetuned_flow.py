"""The stage that estimates the flow after a finetuning."""

from collections.abc import Iterator
from dataclasses import replace

from flowpose.arrays import Flows, Frames
from flowpose.flow.estimate_flow import estimate_flow
from flowpose.flow.estimator import Encoded
from flowpose.flow.networks.network import Network
from flowpose.paper.near_person import mask_near_person, round_far_from_person
from flowpose.settings import FinetuningSettings, FlowSettings
from flowpose.types.flow import FlowResult
from flowpose.types.initial_estimate import InitialEstimate


def estimate_finetuned_flow(
    frames: Frames,
    earlier_flows: Flows,
    initial: InitialEstimate,
    network: Network,
    flow: FlowSettings,
    finetuning: FinetuningSettings,
    *,
    keep_digits: bool = False,
    threads: int = 1,
) -> Iterator[FlowResult]:
    """Estimate the flow from each frame to the next with a finetuned network.

    Args:
        frames: The T frames of the sequence, RGB.
        earlier_flows: The T-1 flows from before the finetuning, px. RAFT continues them near the
            person if both the finetuning and the inference are fast.
        initial: It says where the person is.
        keep_digits: Set this if every pixel is scored. Otherwise, an exact inference is rounded to
            1/32 px far from the person.

    Returns:
        The flows, px, without forward-backward errors. They are computed while they are read.
    """
    if flow.inference == "exact":
        flows = network.estimate_exactly(frames)
        return map(FlowResult, flows if keep_digits else round_far_from_person(flows, initial))
    if finetuning.mode == "exact" or finetuning.batch_norm == "train":
        # The training has changed the encoders, so no encoded frame and no int8 network fits them.
        network = replace(network, cache=None)
    estimator = network.make_estimator(threads)
    if finetuning.mode == "exact":
        return estimate_flow(frames, estimator, backward=False)
    masks = mask_near_person(initial)

    def continue_pair(t: int, frame: Encoded, next_frame: Encoded) -> FlowResult:
        flow = estimator.continue_flow(frame, next_frame, earlier_flows[t], masks[t])
        return FlowResult(flow).round()

    return estimator.map_pairs(continue_pair, frames)
