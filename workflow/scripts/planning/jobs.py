"""The jobs that a run has yet to do, listed from the paths of their results, for `budget`.

Only Snakemake knows exactly what a change of the settings repeats, so this list errs on the long
side then.
"""

import re
from collections.abc import Collection, Iterator
from dataclasses import dataclass
from pathlib import Path

from flowpose.paper.cycles import changes_network
from flowpose.settings import FinetuningSettings, FlowSettings, VideoSettings
from planning.dataset import Dataset
from planning.methods import INITIAL, Method
from planning.rows import list_scored, list_targets
from planning.sequence import VideoSequence


@dataclass(frozen=True)
class Job:
    """What the cost of a job depends on, apart from the frames.

    Attributes:
        kind: A key of `budget.ROWS`.
        flow: The settings of the flow that the job computes or finetunes.
        finetuning: The settings of the finetuning that the job does, or whose result it uses.
    """

    kind: str
    flow: FlowSettings | None = None
    finetuning: FinetuningSettings | None = None


@dataclass(frozen=True)
class Video:
    """A sequence with its jobs. `frames` is the path of frames.h5, or "" if that is outdated."""

    name: str
    path: str
    settings: VideoSettings
    frames: str
    jobs: list[Job]


@dataclass(frozen=True)
class PendingJobs:
    """The jobs of a run. A job can get this object, and measure the videos in its environment.

    Attributes:
        videos: The sequences that have jobs.
        n_exports: The number of tables, figures, pages and other exports.
        folder: The folder of the results.
        step_px: The step to which stored flows are rounded.
        has_gpu: Whether the networks run on a GPU.
    """

    videos: list[Video]
    n_exports: int
    folder: str
    step_px: float
    has_gpu: bool


def plan_jobs(dataset: Dataset, changed: Collection[str] | None, *, has_gpu: bool) -> PendingJobs:
    """List the jobs whose results are missing, or may be outdated.

    Args:
        dataset: The videos and the methods.
        changed: The keys of the settings files that have changed since the last run. None lists all
            jobs of the study.
        has_gpu: Whether the networks run on a GPU.
    """
    videos = []
    for sequence in dataset.sequences.values():
        jobs = dict[str, Job]()
        for path, job in _list_jobs(dataset, sequence):
            # Methods share their files, and the first method that needs a file makes it.
            jobs.setdefault(path, job)
        keys = [key for key in changed or () if _concerns(key, sequence.name)]
        stored = set() if changed is None else {path for path in jobs if Path(path).exists()}
        outdated = {
            path
            for path in stored
            if any(_outdates(key, path.removeprefix(f"{sequence.folder}/")) for key in keys)
        }
        if pending := [job for path, job in jobs.items() if path not in stored - outdated]:
            frames = f"{sequence.folder}/frames.h5"
            frames = "" if frames in outdated else frames
            videos.append(Video(sequence.name, sequence.video, sequence.settings, frames, pending))
    n_exports = sum(
        changed is None or not Path(path).exists() or path.endswith("/table.csv")
        for path in list_targets(dataset)
    )
    return PendingJobs(videos, n_exports, dataset.folder, dataset.config.step_px, has_gpu)


def _concerns(key: str, sequence: str) -> bool:
    """Tell whether a settings file is one of all sequences, or of this one."""
    return not key.startswith("sequences/") or key.split("/")[1] == sequence


def _outdates(key: str, result: str) -> bool:
    """Tell whether a change of a settings file can outdate a result in a sequence's folder."""
    match key.split("/"):
        case ["flows" | "finetunings" | "refinements", preset]:
            # Below its first folder, each path names the presets on which its file depends.
            return preset in re.split(r"[/.]", result)[1:]
        case ["results", *_] | ["code", "tables" | "truth", *_] | [*_, "truth" | "true_flow"]:
            return result.startswith("scores/")
        case (
            ["tables" | "cycles" | "custom"] | ["code", "figures" | "exports", *_] | [*_, "method"]
        ):
            return False
    return True


def _list_jobs(dataset: Dataset, sequence: VideoSequence) -> Iterator[tuple[str, Job]]:
    """Yield the path of each result of a sequence with its job, and with repetitions."""
    comparison, folder = dataset.comparison, sequence.folder
    if sequence.follows_tracker or any(
        each.are_tracked for each in sequence.used_estimators.values()
    ):
        yield f"{folder}/people.h5", Job("tracking")
    yield f"{folder}/frames.h5", Job("frames")
    yield f"{folder}/truth.h5", Job("labels")
    for method in comparison.by_id.values():
        for step in comparison.get_initial_estimate(method), method:
            yield from _list_own_jobs(dataset, step, sequence.name)
    for name in list_scored(dataset, sequence.name):
        preset = comparison[name].parts.get("flow", "") if name in comparison.by_id else ""
        kind = "score of a flow" if preset in dataset.config.flows else "score"
        yield f"{folder}/scores/{name}.h5", Job(kind)


def _list_own_jobs(dataset: Dataset, method: Method, sequence: str) -> Iterator[tuple[str, Job]]:
    """Yield the jobs that make a method's final pose, its last weights and its final flow."""
    comparison, config = dataset.comparison, dataset.config
    kinds = {INITIAL: "initial pose", "paper": "paper's pose", "drawn-paper": "paper's pose"}
    kind = kinds.get(method.algorithm, "other pose")
    yield comparison.locate(method, "pose", sequence), Job(kind)
    if not method.has("flow"):
        return
    flow, path = config.flows[method.parts["flow"]], comparison.locate(method, "flow", sequence)
    if method.algorithm == INITIAL:
        yield path, Job("initial flow", flow)
    elif method.has("finetuning") and method.algorithm != "drawn-paper":
        finetuning = config.finetunings[method.parts["finetuning"]]
        if changes_network(finetuning):
            for weights in comparison.locate(method, "losses", sequence):
                yield weights, Job("finetuning", flow, finetuning)
        yield path, Job("finetuned flow", flow, finetuning)
    elif method.has("crop_flow"):
        yield path, Job("guided flow", config.flows[method.parts["crop_flow"]])
    else:
        yield path, Job("other flow")
