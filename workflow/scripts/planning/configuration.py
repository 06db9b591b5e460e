"""Checking the config with its schema, and filling in the defaults."""

import json
import math
import os
from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Any

import jsonschema
import yaml
from snakemake.utils import update_config

from flowpose.errors import InputError
from planning.formats import FORMATS, build_schema
from planning.named_videos import SOURCES, expand_sequences

_SCHEMA = Path(__file__).parents[2] / "schemas" / "config.schema.yaml"
# Each of the config's `downloads` has a folder in here.
DOWNLOADS = "resources/downloads"

# The value of `flow.model` for Dense Inverse Search, which needs no network.
DIS_MODEL = "dis"
# Keys of `frames` of which only one can be set.
_ALTERNATIVES = (("step", "rate"), ("width", "max_side"))
# The paper uses every fifth frame. That is the default if neither `step` nor `rate` is set.
_PAPER_FRAME_STEP = 5
# Defaults of `mode: paper` that differ from those in the schema.
_PAPER_DEFAULTS = {"cycles": 2, "flow": {"passes": 8}, "paper": {}}

Keys = tuple[str, ...]  # the path to a key, such as ("flow", "model")
Problem = tuple[Keys, str]  # a key, and what is wrong with it


def rename_reference(config: Mapping[str, Any]) -> dict[str, Any]:
    """Replace `reference`, the former name of the mode `paper` and of its key.

    Args:
        config: A config as the user wrote it.

    Returns:
        A copy with the new name, also in the variants of an ablation.
    """
    renamed = {"paper" if key == "reference" else key: value for key, value in config.items()}
    if renamed.get("mode") == "reference":
        renamed["mode"] = "paper"
    if isinstance(variants := renamed.get("ablation"), dict):
        renamed["ablation"] = {
            name: rename_reference(changes) if isinstance(changes, dict) else changes
            for name, changes in variants.items()
        }
    return renamed


def complete(config: dict[str, Any]) -> dict[str, Any]:
    """Validate a config, and fill in its defaults.

    Args:
        config: A config as the user wrote it. It is not changed.

    Returns:
        The config with all defaults, and with `sequences` and their estimates spelled out.

    Raises:
        InputError: Keys are unknown or missing, or values are not allowed. Each has one line.
    """
    merged: dict[str, Any] = {}
    update_config(merged, _PAPER_DEFAULTS if config.get("mode") == "paper" else {})
    update_config(merged, expand_sequences(config))
    root = _schema()
    filled = _with_defaults(merged, root, root)
    errors = _Validator(root).iter_errors(filled)
    problems = [problem for error in errors for problem in _explain(error)]
    if not (problems or filled["sequences"] or filled["human36m"]):
        example = "for example: --config video=my.mp4"
        problems = [((), f"one of {', '.join(SOURCES)} must be set ({example})")]
    if filled["mode"] == "paper" and filled["windows"] != 1:
        problems.append((("windows",), "must be 1 with mode: paper"))
    if filled["mode"] != "paper" and "paper" in filled:
        problems.append((("paper",), "has no effect without mode: paper"))
    problems = problems or [*_complete_frames(filled)]
    if not problems and filled["flow"]["model"] == DIS_MODEL:
        if filled["mode"] == "paper":
            problems.append((("flow", "model"), "must be RAFT's with mode: paper"))
        elif filled["flow"]["adaptation"] in ("finetune", "finetune_all"):
            problem = "only RAFT can be finetuned; set it to fuse or none, or set flow.model"
            problems.append((("flow", "adaptation"), problem))
    if problems:
        # jsonschema reports every missing key once for each of them.
        lines = {f"{_format_key(path, filled)}: {text}" for path, text in problems}
        raise InputError("\n".join(sorted(lines)))
    if filled["mode"] == "paper":
        # The authors' code has no alternatives to these.
        filled["flow"] |= {"precision": "exact", "adaptation": "finetune_all"}
    # Snakemake also removes the ./ of targets such as ./results/table.csv.
    filled["results"] = os.path.normpath(filled["results"])
    folder = f"{filled['results']}/{filled['dataset']}"
    suffix = get_cache_suffix(filled)
    for name, sequence in filled["sequences"].items():
        people_file = {"format": "people", "file": f"{folder}/{name}{suffix}/people.h5"}
        estimates = {"pose": people_file, "keypoints": people_file} | _split_estimates(
            sequence.get("estimates", {})
        )
        person = sequence.get("person", filled["person"])
        sequence["estimates"] = {
            kind: {"person": person} | reader if reader["format"] == "people" else reader
            for kind, reader in estimates.items()
        }
    return filled


def get_cache_suffix(config: Mapping[str, Any]) -> str:
    """Say where the HDF5 files and the logs of a sequence are.

    Args:
        config: A complete config.

    Returns:
        What is appended to the sequence's folder. If the pose is the main result, these files are
        only steps toward it, and have a subfolder.
    """
    return "/cache" if config["pose_first"] else ""


@cache
def _schema() -> dict[str, Any]:
    """The schema, with the formats of estimates and ground truth."""
    root = yaml.load(_SCHEMA.read_text(), getattr(yaml, "CSafeLoader", yaml.SafeLoader))
    root["$defs"] |= {kind: build_schema(kind) for kind in FORMATS}
    return root


def _split_estimates(estimates: dict[str, Any]) -> dict[str, dict[str, str]]:
    """Split the estimates of one tool into `pose` and `keypoints`."""
    if "file" not in estimates:
        return estimates
    if estimates.get("format") == "metro":
        return {
            "pose": {"format": "metro", "file": estimates["file"]},
            "keypoints": {"format": "dcpose", "file": estimates["keypoints"]},
        }
    both = {"format": "mediapipe"} | estimates
    return {"pose": both, "keypoints": both}


def _complete_frames(filled: dict[str, Any]) -> Iterator[Problem]:
    """Complete `frames` of the config and of each sequence in place, and yield the problems."""
    sections: dict[Keys, dict[str, Any]] = {("frames",): filled["frames"]}
    for name, sequence in filled["sequences"].items():
        if (overrides := sequence.get("frames")) is not None:
            # If a sequence sets one of two alternatives, it overrides the config's other one.
            set_keys = {key for key, value in overrides.items() if value is not None}
            replaced = {key: None for pair in _ALTERNATIVES if set_keys & {*pair} for key in pair}
            sequence["frames"] = filled["frames"] | replaced | overrides
            sections["sequences", name, "frames"] = sequence["frames"]
    for path, frames in sections.items():
        for one, other in _ALTERNATIVES:
            if frames[one] is not None and frames[other] is not None:
                both = f"{{{one}: {frames[one]}, {other}: null}}"
                yield (*path, one), f"{other} is set, too; set one of them to null: frames={both}"
        if frames["step"] is None and frames["rate"] is None:
            frames["step"] = _PAPER_FRAME_STEP


def find_config_key(path: str, config: Mapping[str, Any]) -> str:
    """Find the key that a path comes from, for an error message.

    Args:
        path: A path in the config, or a path inside a folder in the config.
        config: The complete config.

    Returns:
        The key, such as `sequences.walk.video`.
    """
    keys_by_path = {
        text: keys for keys, text in _iter_strings(config) if Path(path).is_relative_to(text)
    }
    return _format_key(keys_by_path[max(keys_by_path, key=len)], config)


def _iter_strings(value: Any, path: Keys = ()) -> Iterator[tuple[Keys, str]]:
    """Yield each string in a section of the config, with its key."""
    if isinstance(value, dict):
        for name, item in value.items():
            yield from _iter_strings(item, (*path, name))
    elif isinstance(value, str):
        yield path, value


def _with_defaults(value: Any, schema: dict[str, Any], root: dict[str, Any]) -> Any:
    """A value with the schema's defaults put in wherever a key is absent."""
    if "$ref" in schema:
        schema = root["$defs"][schema["$ref"].rpartition("/")[2]]
    if isinstance(value, str):
        return _parse_string(value, schema.get("type", ()))
    if isinstance(value, list):
        return [_with_defaults(item, schema.get("items", {}), root) for item in value]
    if not isinstance(value, dict):
        return value
    properties = schema.get("properties", {})
    others = schema.get("additionalProperties") or {}
    filled = {key: sub["default"] for key, sub in properties.items() if "default" in sub} | value
    return {k: _with_defaults(item, properties.get(k, others), root) for k, item in filled.items()}


def _parse_string(text: str, types: str | list[str]) -> Any:
    """The value of a text that should be a number, a list, true, false or null.

    The command line and tables leave all of these as text, and YAML 1.1 some numbers (`1e-5`). `~/`
    is the home folder.
    """
    if text.startswith("~/"):
        return str(Path(text).expanduser())
    for read in (json.loads, float):
        with suppress(ValueError):
            value = read(text)
            if not isinstance(value, str) and _Validator({"type": types}).is_valid(value):
                return value
    return text


# JSON Schema also accepts 6.0 as an integer, and NaN as a number.
_Draft = jsonschema.Draft202012Validator
_TYPES = _Draft.TYPE_CHECKER.redefine_many(
    {
        "integer": lambda _, value: type(value) is int,
        "number": lambda _, value: type(value) in (int, float) and math.isfinite(value),
    }
)
_Validator = jsonschema.validators.extend(_Draft, type_checker=_TYPES)


def _explain(error: jsonschema.ValidationError) -> list[Problem]:
    """The keys with an error, and messages that say what was found and what is allowed."""
    path = tuple(map(str, error.absolute_path))
    if error.validator == "additionalProperties":
        allowed = error.schema["properties"]
        unknown = [key for key in error.instance if key not in allowed]
        text = f"unknown key; allowed: {', '.join(allowed)}"
        return [((*path, str(key)), text) for key in unknown]
    if error.validator == "required":
        missing = [key for key in error.validator_value if key not in error.instance]
        return [((*path, key), "this key must be set") for key in missing]
    if "propertyNames" in error.absolute_schema_path:
        path = (*path, str(error.instance))
    meaning = error.schema.get("description", "")
    text = error.message + (f"; allowed: {meaning}" if meaning else "")
    if error.validator == "type" and _Validator(error.schema).is_valid(str(error.instance)):
        text += ' (in a config file, write "007" in quotes; with --config, write a path as ./007)'
    return [(path, text)]


def _format_key(path: Keys, config: Mapping[str, Any]) -> str:
    """A key as `a.b.c`. That of a config with a single video is `video`, not one of `sequences`."""
    if path[:1] == ("sequences",) and config.get("video"):
        return "video"
    return ".".join(path) or "config"
