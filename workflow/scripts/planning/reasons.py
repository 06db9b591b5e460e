"""Why jobs run again, in the words of the user's config."""

import json
from collections import defaultdict
from collections.abc import Mapping
from functools import cache
from typing import Any

from flowpose.storage.provenance import read_last_record
from planning.configuration import Config, SequenceEntry
from planning.settings_files import read_settings

_KEYS = Config.model_fields.keys() | SequenceEntry.model_fields.keys()
_MAX_REASONS = 10


def list_changes(old: Mapping[str, Any], new: Mapping[str, Any]) -> list[str]:
    """Say how two settings files of a job differ."""

    def compare(field: str) -> list[str]:
        return [name for name, value in new[field].items() if old[field].get(name, value) != value]

    def describe(field: str, name: str) -> str:
        return f"{name} changed from {_show(old[field][name])} to {_show(new[field][name])}"

    params = compare("params")
    changes = [describe("params", name) for name in params if name.partition(".")[0] in _KEYS]
    edited = compare("code")
    if old["params"].get("flow.model") == new["params"].get("flow.model"):
        edited += sorted(dict(old["network"].items() ^ new["network"].items()))
    changes += [f"{name} changed" for name in edited]
    gone = [path for path in old["files"] if path not in new["files"]]
    for path, digest in new["files"].items():
        if path in old["files"] and digest != old["files"][path]:
            changes.append(f"{path} changed")
        elif gone and digest not in old["files"].values():
            changes.append(f"{path} replaces {gone.pop(0)}")

    # The rest follows from other keys, so it is named only if these are not known.
    others = [describe("params", name) for name in params]
    if any(old[field].keys() != new[field].keys() for field in ("params", "code")):
        others.append("they have other parameters or modules now")
    if _list_results(old) != _list_results(new) or len(old["inputs"]) != len(new["inputs"]):
        others.append("they have other inputs now")
    if others and (not changes or "mode" in compare("layout")):
        changes = [describe("layout", name) for name in compare("layout")] or others[:1]
    return list(dict.fromkeys(changes))


def describe_reasons(dag: Any, jobs: list[Any], changes: Mapping[str, list[str]]) -> str:
    """Give a line for each reason why jobs run again. A first run has none.

    Args:
        dag: Snakemake's graph of jobs.
        jobs: Those that it will run.
        changes: What has changed, for each settings file that this run has written.
    """
    jobs = {job: None for job in jobs if job.output}

    @cache
    def explain(job: Any) -> dict[str, None]:
        reason, settings = dag.reason(job), job.input.get("settings") or ""
        texts = changes.get(settings, [])
        if settings in reason.updated_input and settings not in changes:
            # An earlier run has written it, but has not finished this job.
            texts = (read_settings(settings) or {}).get("changes", [])
        earlier = filter(jobs.__contains__, dag.dependencies[job])
        texts = texts + [text for other in earlier for text in explain(other)]
        if not texts and reason.forced:
            texts = ["forced"]
        if not texts:
            texts = [f"{path} is newer" for path in reason.updated_input if path != settings]
        if not texts and reason.missing_output and read_last_record(job.output[0]):
            texts = ["results that are needed have been deleted"]
        return dict.fromkeys(texts)

    by_reason = defaultdict(list)
    for job in jobs:
        for text in explain(job):
            by_reason[text].append(job)
    if by_reason and (new := [job for job in jobs if not explain(job)]):
        by_reason["not made before"] = new
    ranked = sorted(by_reason.items(), key=lambda item: (-len(item[1]), item[0]))
    lines = [f"{text}: {_count_jobs(dag, group)}" for text, group in ranked[:_MAX_REASONS]]
    if len(ranked) > _MAX_REASONS:
        lines.append(f"and {len(ranked) - _MAX_REASONS} more changes")
    return "\n".join(lines)


def count(number: int, noun: str) -> str:
    """Write a number with its noun."""
    return f"{number} {noun}{'s' * (number != 1)}"


def _count_jobs(dag: Any, jobs: list[Any]) -> str:
    """Write such a text as `2 finetunings and 9 later jobs`."""
    finetunings, among = {job for job in jobs if job.rule.name.endswith("finetune")}, set(jobs)
    if not finetunings:
        return count(len(jobs), "job")
    first = {job for job in jobs if among.isdisjoint(dag.dependencies[job])}
    kind = "later job" if first <= finetunings else "other job"
    return f"{count(len(finetunings), 'finetuning')} and {count(len(among - finetunings), kind)}"


def _list_results(settings: Mapping[str, Any]) -> list[str]:
    """List the inputs of a settings file, without the user's files."""
    digests = set(settings["files"].values())
    return [name for name in settings["inputs"] if name not in digests]


def _show(value: Any) -> str:
    """Write a value as a config has it, and shorten a long one."""
    text = value if isinstance(value, str) else json.dumps(value).replace('"', "")
    return text if len(text) <= 60 else f"{text[:28]}...{text[-28:]}"
