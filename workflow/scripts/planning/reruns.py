"""Which jobs have to run, and why. Both follow from comparing keys; see `planning.keys`."""

import json
import os
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Any

from snakemake.io import ancient

from flowpose.storage.provenance import Record, locate_record, read_record
from planning.given_files import STATE_FOLDER, digest_file
from planning.graph import Graph
from planning.job import Job

# An input of every job. It is `ancient`, unless the job's results are out of date. Then Snakemake
# runs the job, as this folder is newer. Snakemake's own records could not do that: they are not
# copied with the results, and they take a failed job for done.
MARKER = f"{STATE_FOLDER}/key_changed"
_MAX_REASONS = 10


class Reruns:
    """Compares the records of a data set's results with the keys of its plan.

    Args:
        has_rule: Tells whether any rule makes a file. In a module, that may be one of the user's.

    Attributes:
        wanted: The jobs that lead to the targets of this run, be they finished or not.
    """

    def __init__(self, graph: Graph, has_rule: Callable[[str], bool]) -> None:
        self._graph, self._dataset, self._keys = graph, graph.dataset, graph.keys
        self._has_rule = has_rule
        self.wanted: dict[Job, dict[str, Any]] = {}
        self._read_record = cache(lambda path: read_record(locate_record(path)))
        # These call themselves for earlier jobs, which many jobs share.
        for name in ("_require_inputs", "_update_dates", "explain"):
            setattr(self, name, cache(getattr(self, name)))
        Path(MARKER).mkdir(parents=True, exist_ok=True)

    def is_finished(self, job: Job) -> bool:
        """Tell whether a job has last run with today's key. Its results may be deleted by now."""
        return all(self._has_key(path, job) for path in job.outputs)

    def list_outdated(self, job: Job) -> list[str]:
        """List the results of a job that exist, but were made with another key."""
        if job.is_finetuning:
            # The new weights of a run that has failed do not matter if the old ones are current.
            final = self._graph.job(job.outputs[0].replace(".new.pt", ".pt"))
            if self.is_finished(final) and all(map(os.path.exists, final.outputs)):
                return []
        return [
            path for path in filter(os.path.exists, job.outputs) if not self._has_key(path, job)
        ]

    def _has_key(self, path: str, job: Job) -> bool:
        record = self._read_record(path)
        if not record or record.key != self._keys.key(job):
            return False
        # If this job fails at its very end, Snakemake puts the earlier weights back.
        return job.rule != "replace_weights" or digest_file(path) in (None, record.sha256)

    def _list_makers(self, job: Job) -> dict[str, Job]:
        """List the job that makes each input, apart from the user's files."""
        return {path: maker for path in job.files.values() if (maker := self._graph.job(path))}

    # --- Making Snakemake run these jobs, and no others ---

    def list_inputs(self, job: Job) -> dict[str, Any]:
        """List a job's inputs for Snakemake. End the run if the job is due, but cannot run."""
        if job not in self.wanted:
            outdated = self.list_outdated(job)
            if not self.is_finished(job):
                self._require_inputs(job)
            if not outdated and any(map(os.path.exists, job.outputs)):
                self._update_dates(job)
            as_input = self._graph.as_input
            self.wanted[job] = {
                role: as_input(paths) if isinstance(paths, str) else list(map(as_input, paths))
                for role, paths in job.inputs.items()
            } | {"marker": mark(outdated)}
        return self.wanted[job]

    def get_parameter(self, job: Job, name: str) -> Any:
        """Get a parameter of a job's rule. Snakemake asks again just before it starts the job."""
        if name == "key":
            self._keys.refresh(job)
            return self._keys.key(job)
        if name == "recipe":
            return self._keys.recipe(job) | self._list_checks(job)
        return job.options | job.paths if name == "options" else getattr(job, name)

    def _list_checks(self, job: Job) -> dict[str, Any]:
        """List what a job needs to check that it runs as it was planned; see jobs.py."""
        makers = self._list_makers(job)
        known, folder = list(self._keys.digest_network(job)), self._keys.locate_notes(job)
        return {
            "results": {path: self._keys.key(maker) for path, maker in makers.items()},
            "notes": known and {"folder": folder, "network": job.network_file, "known": known},
        }

    def _require_inputs(self, job: Job) -> None:
        """End the run if a job lacks a file. Snakemake would keep its old results."""
        # Earlier jobs come first: a mistyped path there is why this job needs its files again.
        for path, maker in self._list_makers(job).items():
            if not (self.is_finished(maker) and Path(path).exists()):
                self._require_inputs(maker)
        for path in job.files.values():
            if not (self._dataset.is_module and self._has_rule(path)):
                self._graph.require_file(path)

    def _update_dates(self, job: Job) -> int:
        """Give a job's results the date of its newest input, if they are older, as after a copy.

        Snakemake would run the job otherwise.

        Returns:
            That date, ns.
        """
        dates = [0]
        for path in job.files.values():
            maker = self._graph.job(path)
            if maker and not self.list_outdated(maker):
                dates.append(self._update_dates(maker))
            if not getattr(self._graph.as_input(path), "flags", {}).get("ancient"):
                dates.append(_read_date(path))
        newest, files = max(dates), list(job.outputs)
        if job.sequence:
            # Snakemake takes this for an output, too.
            files.append(f"{job.sequence.cache}/logs/{Path(files[0]).stem}.benchmark.tsv")
        for path in files:
            if 0 < _read_date(path) < newest:
                with suppress(OSError):
                    os.utime(_locate_date(path), ns=(newest, newest))
        return newest

    # --- Saying why ---

    def list_pending(self, targets: Collection[str]) -> list[Job]:
        """List the jobs that Snakemake will run for its targets, unless it is told to force any.

        These are the jobs with outdated or missing results, and all that follow them.
        """
        readers = defaultdict(list)
        for job in self.wanted:
            for maker in self._list_makers(job).values():
                readers[maker].append(job)
        targets = [*targets, *(job.outputs[0] for job in self.wanted if job not in readers)]
        due = [self._graph.job(path) for path in targets if not Path(path).exists()]
        due += filter(self.list_outdated, self.wanted)
        pending = set()
        while due:
            if (job := due.pop()) in self.wanted and job not in pending:
                pending.add(job)
                makers = self._list_makers(job).items()
                due += readers[job] + [maker for path, maker in makers if not Path(path).exists()]
        return [job for job in self.wanted if job in pending]

    def list_failed(self, pending: Iterable[Job]) -> list[Job]:
        """After a run, list those of its jobs that had their inputs, but have not finished."""
        self._read_record.cache_clear()
        return [
            job
            for job in pending
            if not self.is_finished(job)
            and all(
                Path(path).exists() and self._has_key(path, maker)
                for path, maker in self._list_makers(job).items()
            )
            and all(map(os.path.exists, job.files.values()))
        ]

    def explain(self, job: Job) -> list[str]:
        """Say what has changed since a job has last run, also in the jobs before it."""
        if self.is_finished(job):
            return []
        makers = self._list_makers(job.same_as or job).values()
        reasons = [reason for maker in makers for reason in self.explain(maker)]
        path = next(path for path in job.outputs if not self._has_key(path, job))
        if record := self._read_record(path):
            of_user, others = _compare(record, self._keys.recipe(job))
            reasons = of_user + reasons or others or ["an earlier run has replaced their inputs"]
        elif Path(path).exists():
            reasons.append("there is no record of how their results were made")
        return list(dict.fromkeys(reasons))

    def describe(self, pending: list[Job]) -> str:
        """Give a line for each reason why jobs run again. A first run has none."""
        is_pending, by_reason = set(pending), defaultdict(list)

        @cache
        def explain(job: Job) -> dict[str, None]:
            makers = filter(is_pending.__contains__, self._list_makers(job).values())
            reasons = self.explain(job) + [text for maker in makers for text in explain(maker)]
            if not reasons and self.is_finished(job):
                reasons = ["results that are needed have been deleted"]
            return dict.fromkeys(reasons)

        for job in pending:
            for reason in explain(job):
                by_reason[reason].append(job)
        if by_reason and (new := [job for job in pending if not explain(job)]):
            by_reason["not made before"] = new
        ranked = sorted(by_reason.items(), key=lambda item: -len(item[1]))
        lines = [f"{reason}: {self._count_jobs(jobs)}" for reason, jobs in ranked[:_MAX_REASONS]]
        if len(ranked) > _MAX_REASONS:
            lines.append(f"and {len(ranked) - _MAX_REASONS} more changes")
        return "\n".join(lines)

    def _count_jobs(self, jobs: list[Job]) -> str:
        """Write such a text as `2 finetunings and 9 later jobs`."""
        n_finetunings, among = sum(job.is_finetuning for job in jobs), set(jobs)
        if not n_finetunings:
            return count(len(jobs), "job")
        first = (job for job in jobs if among.isdisjoint(self._list_makers(job).values()))
        kind = "later job" if all(job.is_finetuning for job in first) else "other job"
        return f"{count(n_finetunings, 'finetuning')} and {count(len(jobs) - n_finetunings, kind)}"

    def check_results(self) -> dict[str, str]:
        """Say for each result of the config why it is out of date, or "" if it is current."""
        results, verdicts = self._dataset.config["results"], {}
        paths = [*map(str, Path(results).glob("*.*")), *self._walk(self._dataset.folder)]
        for path in paths:
            job, record = self._graph.job(path), self._read_record(path)
            # results/table.csv is the table of the data set that has run last.
            name = self._dataset.config["dataset"]
            if job and not (record and record.recipe["settings"].get("dataset", name) != name):
                verdicts[path] = "" if self._has_key(path, job) else "; ".join(self.explain(job))
        return verdicts

    def _walk(self, folder: str) -> Iterator[str]:
        """Yield what is in a folder, but not the files within a result."""
        for path in Path(folder).glob("[!.]*"):
            yield str(path)
            if path.is_dir() and path.name != "logs" and not self._graph.job(str(path)):
                yield from self._walk(str(path))


def _compare(record: Record, recipe: dict[str, Any]) -> tuple[list[str], list[str]]:
    """Say how a record differs from today's recipe: in the user's words, and in other ways."""
    old, new = record.recipe, json.loads(json.dumps(recipe))
    of_user, others = [], []
    for part in ("layout", "settings", "options"):
        for name in _list_differences(old[part], new[part]):
            change = f"changed from {_show(old[part][name])} to {_show(new[part][name])}"
            if part != "options":
                of_user.append(f"{name} {change}")
            elif name.startswith(("sources.pose.", "sources.keypoints.")):
                of_user.append(f"{name.replace('sources', 'estimates', 1)} {change}")
            elif name.startswith("sources."):
                of_user.append(f"{name.removeprefix('sources.')} {change}")
            else:
                others.append(f"{name.removeprefix('contents.')} {change}")
    # A file of the network that was only noted later had no digest.
    network = _list_differences(dict.fromkeys(new["network"], "") | old["network"], new["network"])
    of_user += [f"{name} changed" for name in _list_differences(old["code"], new["code"]) + network]
    for role in _list_differences(old["inputs"], new["inputs"]):
        if (before := old["files"].get(role)) and (now := new["files"].get(role)):
            of_user.append(f"{now} changed" if now == before else f"{now} replaces {before}")
    for part, text in (
        ("code", "other modules"),
        ("inputs", "other inputs"),
        ("options", "other inputs"),
    ):
        if old[part].keys() != new[part].keys():
            others.append(f"they now have {text}")
    return of_user, others[:1]


def _list_differences(old: dict[str, Any], new: dict[str, Any]) -> list[str]:
    return [name for name in new if name in old and old[name] != new[name]]


def _show(value: Any) -> str:
    """Write a value as a config has it, and shorten a long one."""
    text = value if isinstance(value, str) else json.dumps(value).replace('"', "")
    return text if len(text) <= 60 else f"{text[:28]}...{text[-28:]}"


def count(number: int, noun: str) -> str:
    """Write a number with its noun."""
    return f"{number} {noun}{'s' * (number != 1)}"


def mark(outdated: list[str]) -> str:
    """Get the MARKER for a job. It is newer than its outdated results, if there are any."""
    for path in outdated:
        if _read_date(path) >= _read_date(MARKER):
            os.utime(MARKER)
        # The file was written by a machine whose clock is ahead, or just now.
        if _read_date(path) >= (now := _read_date(MARKER)):
            os.utime(_locate_date(path), ns=(now, now - 2 * 10**9))
    return MARKER if outdated else ancient(MARKER)


def _read_date(path: str) -> int:
    """Read the date that Snakemake takes for a file or a folder, ns. It is 0 if there is none."""
    try:
        return _locate_date(path).stat().st_mtime_ns
    except OSError:
        return 0


def _locate_date(path: str) -> Path:
    stamp = Path(path, ".snakemake_timestamp")
    return stamp if stamp.exists() else Path(path)
