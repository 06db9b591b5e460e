"""All jobs of a data set, found by the files that they make."""

import os
import sys
from pathlib import Path

from snakemake.io import ancient

from flowpose.settings import DOWNLOADS
from planning.dataset import Dataset
from planning.dataset_jobs import DATASET_JOBS
from planning.given_files import suggest_path
from planning.job import Job
from planning.keys import Keys
from planning.sequence import Sequence
from planning.sequence_jobs import SEQUENCE_JOBS


class Graph:
    """Describes each job when somebody first asks for one of its results.

    Attributes:
        dataset: The data set.
        keys: The key of each job.
    """

    def __init__(self, dataset: Dataset) -> None:
        self.dataset, self.keys = dataset, Keys(dataset, self.job)
        self._jobs: dict[str, Job | None] = {}
        self._inputs: dict[str, str] = {}

    def job(self, path: str) -> Job | None:
        """Get the job that makes a file. It is None for a user's file, and for a download."""
        if path not in self._jobs:
            path = os.path.normpath(path)
        if path not in self._jobs:
            self._jobs[path] = job = self._describe(path)
            if job:
                self._jobs |= {path: job for path in job.outputs if path not in self._jobs}
                # A job that only copies files must read those of its own variant.
                self._share_inputs(job.same_as or job)
        return self._jobs[path]

    def share(self, path: str) -> str:
        """Locate an HDF5 file or weights in the first variant that has them with the same key."""
        sequence, name = self._split(path)
        if not (sequence and sequence.variant and name.endswith((".h5", ".pt")) and self.job(path)):
            return path
        variants, key = list(self.dataset.variants), self.keys.key(self.job(path))
        for variant in variants[: variants.index(sequence.variant)]:
            other = f"{self.dataset.sequence(f'{variant}/{sequence.name}').cache}/{name}"
            if (job := self.job(other)) and self.keys.key(job) == key:
                return other
        return path

    def as_input(self, path: str) -> str:
        """Turn a path into the input of a rule."""
        if path not in self._inputs:
            is_result = path.startswith(f"{DOWNLOADS}/") or self.job(path)
            # A user's file counts by its content. But in a module, a rule may make it again.
            ignores_date = not (is_result or self.dataset.is_module) and Path(path).exists()
            self._inputs[path] = ancient(path) if ignores_date else path
        return self._inputs[path]

    def require_file(self, path: str) -> None:
        """End the run if a user's file is missing."""
        if not (self.job(path) or Path(path).exists() or self.dataset.may_fetch(path)):
            key = self.dataset.find_key(path)
            sys.exit(f"{key}: {path}: no such file or folder ({suggest_path(path)})")

    def _describe(self, path: str) -> Job | None:
        dataset, (folder, name) = self.dataset, os.path.split(path)
        if (folder or ".") == dataset.config["results"]:
            return DATASET_JOBS.find(dataset, f"../{name}")
        if not path.startswith(f"{dataset.folder}/"):
            return None
        sequence, name = self._split(path)
        if not sequence:
            return DATASET_JOBS.find(dataset, name)
        if job := SEQUENCE_JOBS.find(sequence, name):
            job.sequence = sequence
        return job

    def _split(self, path: str) -> tuple[Sequence | None, str]:
        """Split a path into its sequence, if it has one, and the name of the result."""
        dataset = self.dataset
        if not path.startswith(f"{dataset.folder}/"):
            return None, path
        path = path.removeprefix(f"{dataset.folder}/")
        for prefix in (f"{variant}/".lstrip("/") for variant in reversed(dataset.variants)):
            name, _, file = path.removeprefix(prefix).partition("/")
            if path.startswith(prefix) and file and dataset.entry(name):
                result = f"/{file}".removeprefix(f"{dataset.cache}/").lstrip("/")
                return dataset.sequence(prefix + name), result
        return None, path

    def _share_inputs(self, job: Job) -> None:
        """Let a job read the results of earlier variants, so that no result is made twice."""
        if len(self.dataset.variants) > 1:
            job.inputs = {
                role: self.share(paths) if isinstance(paths, str) else list(map(self.share, paths))
                for role, paths in job.inputs.items()
            }
