"""The stage that estimates the flow after a finetuning."""

from collections.abc import Iterator

from flowpose.arrays import Flows, Frames
from flowpose.flow.network import Network
from flowpose.paper.compact_flow import round_far_from_person
from flowpose.settings import FinetuningSettings, FlowSettings
from flowpose.stages.estimate_flow import estimate_flow
from flowpose.types.first_estimate import FirstEstimate
from flowpose.types.flow import FlowResult


def estimate_finetuned_flow(
    frames: Frames,
    earlier_flows: Flows,
    network: Network,
    flow: FlowSettings,
    finetuning: FinetuningSettings,
    *,
    person: FirstEstimate | None = None,
    threads: int = 1,
) -> Iterator[FlowResult]:
    """Estimate the flow from each frame to the next with a finetuned network.

    Args:
        frames: The T frames of the sequence, RGB.
        earlier_flows: The T-1 flows from before the finetuning, px. RAFT continues them if both the
            finetuning and the inference are fast.
        person: Far from this person, an exact inference is rounded to 1/32 px. None keeps all
            digits, for a sequence in which every pixel is scored.

    Returns:
        The flows, px, without forward-backward errors. They are computed while they are read.
    """
    if flow.inference == "exact":
        flows = network.estimate_exactly(frames)
        return map(FlowResult, flows if person is None else round_far_from_person(flows, person))
    continued = earlier_flows if finetuning.mode == "fast" else None
    estimator = network.make_estimator(threads)
    return estimate_flow(frames, estimator, backward=False, earlier_flows=continued)
