"""Checks that run before the Snakemake workflow starts its first job.

They stop a run that would take hours because there is no GPU, and warn of settings that are
probably mistakes.
"""

from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any

from planning.cost import check_time_without_gpu, guess_exact_finetuning, measure_frames
from planning.dataset import Dataset

NO_GPU_ON_CLUSTER = (
    "device: auto: this machine has no GPU, so no job asks the cluster for one "
    "(add device=cuda to --config for GPUs, or device=cpu to confirm this)"
)


def check_exact_finetunings(dataset: Dataset, finetunings: Collection[str]) -> None:
    """Raise an error if the planned finetunings of RAFT would take hours on a CPU.

    This is called before a run for which no GPU was found. It adds up the estimated times of the
    finetunings that are still to be done and have `mode: exact`. That setting selects the slow
    training recipe of the original publication.

    Args:
        dataset: The videos of the config, and the methods to run on them.
        finetunings: The names of the finetuning configurations that this run uses, as defined in
            the config section `finetunings`.

    Raises:
        InputError: The estimated processor time is more than two hours.
    """
    comparison, seconds = dataset.comparison, 0.0
    exact = {name for name in finetunings if dataset.config.finetunings[name].mode == "exact"}
    for sequence in dataset.sequences.values():
        pending = {
            result: dataset.config.finetunings[method.parts["finetuning"]]
            for method in comparison.runs
            if method.parts.get("finetuning") in exact
            for result in comparison.locate(method, "losses", sequence.name)
            if not Path(result).exists()
        }
        if pending and (extent := measure_frames(sequence.video, sequence.settings)):
            seconds += sum(guess_exact_finetuning(item, extent) for item in pending.values())
    check_time_without_gpu(seconds)


def list_warnings(dataset: Dataset, values: Mapping[str, Any]) -> list[str]:
    """List warnings about config settings that are valid, but probably not what the user intended.

    There are two cases:

    * The setting `follow` crops the video around the keypoints of a pose estimator that none of the
      methods uses.
    * The user has defined a named group of settings, such as `flows.mine`, that no method uses.

    Args:
        dataset: The videos of the config, and the methods to run on them.
        values: The config as the user wrote it, without flowpose's built-in groups of settings.

    Returns:
        The messages to print before the workflow starts.
    """
    comparison, sequences = dataset.comparison, dataset.sequences.values()
    estimators = dataset.estimators
    followed = {item.followed for item in sequences if item.followed_sources}
    warnings = [
        f"follow: the frames follow the keypoints of the estimator {name}, which no method uses "
        f"(to follow your own estimates, set follow: {estimators[0]})"
        for name in sorted(followed - set(estimators))
        # An estimator without keypoints takes MediaPipe's.
        if name != "mediapipe"
        or all(item.get_estimator(n).keypoints for item in sequences for n in estimators)
    ]
    parts = [method.written_parts for method in comparison.methods]
    used = {
        "estimators": [*estimators, *followed],
        "flows": [item.get(part) for item in parts for part in ("flow", "crop_flow")],
        "finetunings": [item.get("finetuning") for item in parts],
        "refinements": [item.get("refinement") for item in parts],
    }
    owners = [values, *(item.entry for item in sequences)]
    unused = {
        f"{section}.{name}"
        for section, names in used.items()
        for owner in owners
        for name in owner.get(section, ())
        if name not in names
    }
    if unused:
        problem = "no effect, as no method selects this preset (use it under methods, or remove it)"
        warnings.append(f"{', '.join(sorted(unused))}: {problem}")
    return warnings
