"""The jobs that Snakemake plans in the working directory. It runs in this process."""

import atexit
import json
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from unittest.mock import patch

from snakemake.api import SnakemakeApi
from snakemake.parser import parse
from snakemake.settings.enums import Quietness
from snakemake.settings.types import ConfigSettings, DAGSettings, OutputSettings, ResourceSettings
from toy import ROOT

from planning.code_digest import digest_value
from planning.given_files import recall_files
from planning.named_videos import check_same_video
from planning.settings_files import read_settings
from planning.tracking import Tracker

_PARSED = {}


@dataclass(eq=False)
class Job:
    """A job of Snakemake.

    Attributes:
        inputs: Its inputs by name, without the settings file and empty lists.
        settings: The content of its settings file.
        earlier: The jobs that make its inputs.
    """

    rule: str
    wildcards: dict[str, str]
    outputs: list[str]
    inputs: dict[str, str | list[str]]
    params: dict
    settings: dict
    earlier: list["Job"]

    @cached_property
    def key(self) -> str:
        """It changes with the settings file of this job or of an earlier one: then the job runs."""
        own = [self.settings.get(field) for field in ("params", "code", "network", "inputs")]
        return digest_value([own, sorted(job.key for job in self.earlier)])


def plan(
    config: dict, targets: Iterable[str], *, home: Path = ROOT, invents_files: bool = True
) -> dict[str, Job]:
    """List all jobs that lead to some targets, by their first outputs.

    Args:
        home: The folder of the Snakefile.
        invents_files: Whether to create the files of the config that do not exist.
    """
    given = Tracker.given

    def invent(tracker, path):
        if invents_files and hasattr(given(tracker, path), "path"):
            Path(path).parent.mkdir(parents=True, exist_ok=True)
            Path(path).write_text(path)
        return given(tracker, path)

    # A run reads its folder only once, but tests have many folders.
    recall_files.cache_clear()
    check_same_video.cache_clear()
    with (
        patch("snakemake.workflow.parse", _parse_once),
        patch.multiple(Tracker, given=invent, _is_real_run=True),
        SnakemakeApi(OutputSettings(quiet={Quietness.ALL}, enable_file_logging=False)) as api,
    ):
        values = ConfigSettings(config=json.loads(json.dumps(config)))
        handle = api.workflow(ResourceSettings(cores=1), values, snakefile=home / "Snakefile")
        handle.dag(DAGSettings(targets=frozenset(targets)))
        workflow = handle._workflow
        try:
            workflow._prepare_dag(forceall=True, ignore_incomplete=True, lock_warn_only=True)
            workflow._build_dag()
            return _list_jobs(workflow.dag)
        finally:
            atexit.unregister(workflow.globals["end_run"])
            workflow.globals["tracker"].writer.finish(has_started=False)


def count_new(before: dict[str, Job], after: dict[str, Job]) -> Counter:
    """Count the jobs of each rule that run if the first plan is finished."""
    keys = {path: job.key for path, job in before.items()}
    return Counter(job.rule for path, job in after.items() if keys.get(path) != job.key)


def _parse_once(snakefile, *arguments, **options):
    """Translating the rules to Python would take most of the time."""
    if (path := str(snakefile)) not in _PARSED:
        _PARSED[path] = parse(snakefile, *arguments, **options)
    return _PARSED[path]


def _list_jobs(dag) -> dict[str, Job]:
    jobs = {}
    for job in (job for level in dag.toposorted() for job in level if job.output):
        inputs = {
            name: str(paths) if isinstance(paths, str) else list(map(str, paths))
            for name, paths in job.input.items()
            if paths
        }
        settings = read_settings(inputs.pop("settings", "")) or {}
        earlier = [jobs[other.output[0]] for other in dag.dependencies[job]]
        outputs, params = list(map(str, job.output)), dict(job.params.items())
        jobs[outputs[0]] = Job(
            job.rule.name, job.wildcards_dict, outputs, inputs, params, settings, earlier
        )
    return jobs
