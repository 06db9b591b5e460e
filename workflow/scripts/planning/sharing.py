"""Which results the variants of a config have in common: both methods, controls and ablations."""

from functools import cache
from typing import Any

from planning.dataset import Dataset
from planning.sequence import ASSEMBLY_KEYS, FRAME_KEYS, Sequence


@cache
def find_owner(dataset: Dataset, sequence: Sequence, result: str) -> Sequence:
    """Find the sequence of the first variant that would make the same result.

    Args:
        result: The name of a file without its suffix, such as `flow_1`.
    """
    for variant in dataset.variants:
        other = dataset.sequence(f"{variant}/{sequence.name}")
        if other is sequence or _describe(other, result) == _describe(sequence, result):
            break
    return other


@cache
def _describe(sequence: Sequence, result: str) -> Any:
    """List all settings on which a result depends, also through earlier results."""
    plan, estimates = sequence.plan, sequence.settings.estimates

    def describe(*results: str) -> list[Any]:
        return [_describe(sequence, name) for name in results]

    if step := plan.steps.get(result):
        return step.stage, step.settings, step.options, describe(*step.inputs.values())
    if result in ("frames", "truth"):
        sources = [sequence.all_sources[kind] for kind in sequence.sources_of_frames]
        return sequence.select(*FRAME_KEYS), estimates.are_tracked, sources
    if result in ("pose_0", "keypoints", "crops", "true_flow"):
        return sequence.select(*ASSEMBLY_KEYS), estimates, plan.as_paper
    if result in ("weights_0", "flow_folder", "depth_network"):
        # The settings of the step have the paths of these files.
        return result
    if result == "pose_scores":
        return describe(*dict.fromkeys(plan.poses))
    name, _, cycle = result.rpartition("_")
    if name == "flow_scores" and (k := int(cycle)) < len(plan.flows):
        return describe("pose_0", plan.poses[k], plan.flows[k], *plan.network_flows[k : k + 1])
    # Any other result belongs to its own variant.
    return sequence
