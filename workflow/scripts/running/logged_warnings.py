"""Collect the logged warnings that can invalidate a table of results, to show them again there.

They say that an input, such as ground truth, does not match its video, or that a finetuning has
raised its loss.
"""

from collections.abc import Iterable
from pathlib import Path

from flowpose.errors import DOES_NOT_FIT, LOSS_HAS_RISEN
from planning.dataset import Dataset


def list_logs(dataset: Dataset) -> list[str]:
    """List the logs of the finetunings, and of the jobs that check a user's files."""
    # The names must match the rules' `log`.
    jobs = ["extract_frames", "assemble_truth"]
    jobs += [f"assemble_estimates.{name}" for name in dataset.estimators]
    jobs += [f"import_flow.{name}" for name, flow in dataset.flows.items() if flow.folder]
    for row in dataset.study.methods:
        if row.algorithm == "paper" and row.has("finetuning"):
            first = "finetune.{estimator}.{flow}.{finetuning}".format(**row.parts)
            later = range(2, row.parts["cycles"] + 1)
            jobs += [first, *(f"{first}.{row.parts['refinement']}.{cycle}" for cycle in later)]
    return [
        f"{item.folder}/logs/{job}.log"
        for item in dataset.sequences.values()
        for job in jobs + ["assemble_true_flow"] * bool(item.true_flow)
    ]


def read_warnings(logs: Iterable[str]) -> list[str]:
    """Search Snakemake job logs for warnings of an unfitting input file or a failed finetuning.

    Args:
        logs: The paths of the logs, such as `results/demo/cam01/logs/assemble_truth.log`. Paths
            that do not exist are skipped.

    Returns:
        The distinct warnings, sorted. Each begins with the name of the video's results folder, as
        in "Warning for cam01: ...".
    """
    return sorted(
        {
            f"Warning for {log.parents[1].name}: {line.split(maxsplit=2)[2]}"
            for log in filter(Path.exists, map(Path, logs))
            for line in log.read_text("utf-8", errors="replace").splitlines()
            if DOES_NOT_FIT in line or LOSS_HAS_RISEN in line
        }
    )
