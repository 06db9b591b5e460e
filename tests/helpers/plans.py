"""The planning of a run in the working directory, without Snakemake."""

from collections.abc import Iterable

from planning.dataset import Dataset
from planning.given_files import check_same_video, recall_files
from planning.graph import Graph
from planning.job import Job


def make_graph(config: dict) -> Graph:
    """Plan anew. A run reads its folder only once, but tests have many folders."""
    recall_files.cache_clear()
    check_same_video.cache_clear()
    return Graph(Dataset(config))


def list_jobs(graph: Graph, targets: Iterable[str]) -> list[Job]:
    """List all jobs that lead to some targets."""
    paths, jobs = list(targets), {}
    while paths:
        if (job := graph.job(paths.pop())) and job.outputs[0] not in jobs:
            jobs[job.outputs[0]] = job
            paths += job.files.values()
    return list(jobs.values())
