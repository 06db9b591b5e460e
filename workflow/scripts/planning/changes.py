"""The last lines of a dry run, which say in plain words why settings files are outdated."""

import json
from collections.abc import Iterable, Iterator
from fractions import Fraction
from pathlib import Path
from typing import Any

from flowpose.settings import FinetuningSettings
from flowpose.settings.merging import flatten
from planning.dataset import Dataset
from planning.stage_settings import ESTIMATE_KEYS, locate_settings

# An update of flowpose, or new labels for a data set, can change hundreds of files.
_MAX_LINES = 20


def list_changes(dataset: Dataset, key: str, text: str) -> list[str]:
    """Say how the config, the input files and the code differ from a saved settings file.

    Args:
        dataset: The videos and the methods that the config defines.
        key: The name of the existing settings file, such as "flows/raft".
        text: The JSON that the file would have with the current config and code.

    Returns:
        One line for each difference, such as "flows.raft.iterations: 12 -> 20".
    """
    path = Path(locate_settings(dataset.folder, key))
    try:
        old, new = json.loads(path.read_bytes()), json.loads(text)
    except ValueError:
        return [f"{path}: the file is damaged"]
    lines = list(_compare(_as_config(key, old["values"]), _as_config(key, new["values"])))
    if key.startswith("sequences/"):
        sequence = dataset[key.split("/")[1]]
        own = tuple(f"{name}:" for name, _ in flatten(sequence.entry))
        lines = [f"sequences.{sequence.name}.{x}" if x.startswith(own) else x for x in lines]
    return lines + list(_compare_files(old, new))


def format_changes(lines: Iterable[str]) -> str:
    """Compose the message at the end of a dry run.

    Args:
        lines: The results of `list_changes` for all outdated settings files, with repetitions.

    Returns:
        A heading and the distinct lines. Old and new values come first, so that they are not cut.
    """
    distinct = sorted(set(lines), key=lambda line: (" -> " not in line, line))
    if len(distinct) > _MAX_LINES:
        distinct[_MAX_LINES:] = [f"and {len(distinct) - _MAX_LINES} more"]
    return "\n    ".join(["Changed since the results were computed:", *distinct])


def _as_config(key: str, values: dict[str, Any]) -> dict[str, Any]:
    """Arrange a settings file's values as in the config, without those that follow from others."""
    match key.split("/"):
        case ["finetunings", name]:
            return {"finetunings": {name: FinetuningSettings().model_dump(mode="json") | values}}
        case ["flows" | "refinements" as section, name]:
            return {section: {name: values}}
        case ["custom"]:
            return {"custom": values}
        case ["flow_step"]:
            return {"flow_step_px": str(Fraction(values["step_px"]))}
        case ["tables"]:
            return {
                name: value for name, value in values.items() if name not in ("digest", "seeds")
            }
        case ["method"]:
            return {"show": values["name"]}
        case ["sequences", _, "estimators", name]:
            shared = {item: values.get(item) for item in (*ESTIMATE_KEYS, "calibrated_size")}
            return shared | {"estimators": {name: values["formats"]}}
        case ["sequences", _, "priors", name]:
            estimator = {"error_mm": values["error_mm"]}
            return {"height": values["height"], "estimators": {name: estimator}}
        case ["sequences", _, "truth" | "true_flow"]:
            return {"intrinsics": values.get("intrinsics"), **values["formats"]}
        case ["sequences", _, "frames"]:
            return {name: value for name, value in values.items() if name in ESTIMATE_KEYS}
        case ["sequences", _, "people"]:
            return {"detector": values["detector"]}
    return {}


def _compare(old: dict[str, Any], new: dict[str, Any], prefix: str = "") -> Iterator[str]:
    """Yield "key: old -> new" for each value that differs between two nested dictionaries."""
    for name in old | new:
        before, after = old.get(name), new.get(name)
        if isinstance(before, dict) and isinstance(after, dict):
            yield from _compare(before, after, f"{prefix}{name}.")
        elif prefix == "methods.":
            yield f'methods: the row "{name}" is {"new" if after else "gone"}'
        elif before != after:
            yield f"{prefix}{name}: {_show(before)} -> {_show(after)}"


def _compare_files(old: dict[str, Any], new: dict[str, Any]) -> Iterator[str]:
    """Yield a line for each file whose hash differs between two versions of a settings file."""
    # A file that only one version has is the consequence of a changed setting or import.
    for name in old["files"].keys() & new["files"].keys():
        if old["files"][name] != new["files"][name]:
            before, after = old["paths"][name], new["paths"][name]
            change = "has changed" if before == after else f"replaces {before}"
            yield f"{after}: this input {change}"
    for section, kind in ("code", "code"), ("user_digests", "file"):
        for name in old[section].keys() & new[section].keys():
            if old[section][name] != new[section][name]:
                yield f"{name}: this {kind} has changed"


def _show(value: Any) -> str:
    """Write a value as in a config: null and true, but text without quotes."""
    return value if isinstance(value, str) else json.dumps(value)
