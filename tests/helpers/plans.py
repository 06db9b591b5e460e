"""What the real rules make of a config, in this process and in the working directory.

To see what runs again, ask for a dry run of a finished project instead.
"""

import json
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from unittest.mock import patch

from snakemake.api import SnakemakeApi
from snakemake.parser import parse
from snakemake.settings.enums import Quietness
from snakemake.settings.types import ConfigSettings, DAGSettings, OutputSettings, ResourceSettings

from planning.comparison import Comparison
from planning.configuration import Config
from planning.dataset import Dataset
from planning.stage_settings import format_settings
from tools import ROOT
from tools.generate import load_algorithms

_PARSED = {}


@dataclass
class Job:
    """A job of Snakemake, with the paths of its inputs."""

    rule: str
    inputs: list[str]


def touch(*paths: str) -> None:
    """Create empty files. The planning does not parse its inputs."""
    for path in map(Path, paths):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch()


def read_dataset(values: dict) -> Dataset:
    """Validate a config as a run does."""
    config = Config.read(values)
    return Dataset(config, Comparison(config, load_algorithms()))


def make_settings(dataset: Dataset, key: str) -> dict:
    """The content of a settings file, such as "flows/raft"."""
    return json.loads(format_settings(dataset, key, uses_conda=True))


def plan(config: dict, targets: Iterable[str]) -> dict[str, Job]:
    """List all jobs that lead to some targets, by their first outputs."""
    # All workflows of a process share their globals, so this one changes the algorithms' paths.
    load_algorithms.cache_clear()
    with (
        patch("snakemake.workflow.parse", _parse_once),
        SnakemakeApi(OutputSettings(quiet={Quietness.ALL}, enable_file_logging=False)) as api,
    ):
        values = ConfigSettings(config=json.loads(json.dumps(config)))
        handle = api.workflow(ResourceSettings(cores=1), values, snakefile=ROOT / "Snakefile")
        handle.dag(DAGSettings(targets=frozenset(targets)))
        workflow = handle._workflow
        workflow._prepare_dag(forceall=True, ignore_incomplete=True, lock_warn_only=True)
        workflow._build_dag()
        jobs = (job for job in workflow.dag.jobs if job.output)
        return {str(job.output[0]): Job(job.rule.name, list(map(str, job.input))) for job in jobs}


def _parse_once(snakefile, *arguments, **options):
    """Translating the rules to Python would take most of the time."""
    if (path := str(snakefile)) not in _PARSED:
        _PARSED[path] = parse(snakefile, *arguments, **options)
    return _PARSED[path]
