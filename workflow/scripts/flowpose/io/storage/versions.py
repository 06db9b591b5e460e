"""The version of the format in which flowpose stores results, and the upgrades of older formats.

This is the only module that knows an older format. Every reader passes what it has loaded through
a function of this module, and then sees the current layout.

* Format 1 has no number. Each of the command's entries has a `record` of the settings themselves.
* Format 2 has no number. An entry has a `stamp` of hashes. All other files are as in format 1.
* Format 3 adds its number, the doubts and two flags of a pose. A job's record has no warnings.
* Format 4 adds doubts to an entry. It turns a pose from a crop's axes, and adds the unturned one as
  the group `crop_axes`. pose.npz gains the arrays `details` and `face`.
  A finished checkpoint may have its weights in a second file. A sequence has fewer settings files.
* Format 5 adds the scale and the terms of the loss to a checkpoint, and `fits_frames` to a flow.
  A study has table.json, its results have a stamp, and its scores name all files of their row.
  The command's poses include HDF5 files, which only a run of the same version reads.

Snakemake and every job import this module, so it must not import NumPy or any stage.
"""

import csv
import hashlib
import io
import json
import os
import re
from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path, PurePosixPath
from typing import Any

from flowpose.errors import FlowposeError
from flowpose.io.storage.atomic import write_text
from flowpose.io.storage.hashes import digest_value, hash_file, hash_folder

FORMAT_VERSION = 5
# A writer adds this item to a file's attributes, its arrays or its top-level dictionary.
VERSION_ITEM = {"format_version": FORMAT_VERSION}
# The results of format 1 that flowpose can no longer make, and therefore never deletes.
RETIRED_RESULTS = ("lists", "rgb", "skeletons.npz")

# A stamp's value has this prefix if it is a hash as format 1 would compute it.
_AS_FORMAT_1 = "format 1: "
# For each input that names files, the key of their hash in a record of format 1.
_FILE_KEYS = {
    "detector": "detector files",
    "landmarks": "detector files",
    "models": "models",
    "estimator": "estimates",
    "refinement": "lifter",
    "flow": "flow files",
}
_SETTINGS = (
    *("video", "title", "fps", "rotate", "frames", "cuts", "crop", "people", "person", "heights"),
    *("focal_length", "intrinsics", "max_side", "bound"),
)
# The hash of a user's pose model covers these of its settings.
_MODEL_KEYS = (
    *("model", "skeleton", "axes", "boxes", "only_used_frames"),
    *("gpu", "weights", "files", "conda"),
)

# The columns of sequences.csv that make up a method's ID, in their order there.
_PARTS = "algorithm", "estimator", "flow", "finetuning", "refinement", "crop_flow", "cycles"

Content = dict[str, Any]


def check_version(path: Path | str, content: Mapping[str, Any]) -> Content:
    """Refuse what a newer flowpose has stored, and return any other content without its version.

    Raises:
        FlowposeError: The format is newer than ours. This is no `InputError`, which callers take
            for damage, and answer by replacing the file.
    """
    content = {**content}
    if (version := int(content.pop("format_version", 0))) > FORMAT_VERSION:
        raise FlowposeError(
            f"{path}: a newer flowpose has written this file in format {version}, but this one "
            f"reads only formats up to {FORMAT_VERSION} (update flowpose, or use another folder)"
        )
    return content


def upgrade_attributes(path: Path | str, attributes: Mapping[str, Any]) -> Content:
    """Return the attributes of an HDF5 file with those that an older format lacks."""
    flags = dict.fromkeys(("has_given_height", "has_doubtful_slope", "fits_frames"), False)
    return {"doubts": b"[]"} | flags | check_version(path, attributes)


def upgrade_pose_export(
    path: Path,
    arrays: Mapping[str, Any],
    stamp: Mapping[str, str],
    read_face: Callable[[], Any],
    is_first: bool,
) -> Content:
    """Return the arrays of a pose.npz with those that an older format lacks.

    An older file has only the kinds of its doubts, or none. The metres count as guessed unless the
    file or the folder says otherwise.

    Args:
        path: The file.
        arrays: Its arrays.
        stamp: The stamp of the folder's poses, which names the settings without their default.
        read_face: Gives the person's face from the tracker's file, or None without that file.
        is_first: Whether this is the folder's first person, who gets the first height.
    """
    content = check_version(path, arrays)
    if "details" in content:
        return content
    is_tracked = bool(stamp) and not stamp.keys() & {"estimator", "models"}
    has_height = is_first and "heights" in stamp
    content = {"doubts": "", "path_unknown": False, "metres_guessed": not has_height} | content
    if is_tracked and (face := read_face()) is not None:
        content["face"] = face
    message = f"{path}: an earlier flowpose has stored only the kind of this doubt"
    details = {
        "doubts": [(kind, message) for kind in str(content["doubts"]).split()],
        "unsure_because": "" if content["sure"] else "the tracker was unsure",
        "ends_at_crossing": False,
        "has_doubtful_slope": False,
        "is_lifted": is_tracked or bool(content["metres_guessed"]),
    }
    return {"details": json.dumps(details)} | content


def upgrade_video(
    hidden: Path, list_images: Callable[[Path], list[Path]]
) -> tuple[Path, str] | None:
    """Return the path and the hash of the video of a folder of format 1, or None for a later one.

    Args:
        hidden: The folder `.flowpose`.
        list_images: Lists the frames of a video that is a folder of images.
    """
    path = hidden / "poses.json"
    if "record" not in (entry := json.loads(path.read_bytes()) if path.exists() else {}):
        return None
    video = Path(_read_old_summary(hidden).get("video", [entry["video"]])[0])
    digest = entry["record"]["video"]
    if video.is_dir() and _hash_as_format_1(images := list_images(video)) == digest:
        digest = hash_folder(video, images)
    return video, digest


def locate_study(inputs: Iterable[str]) -> PurePosixPath | None:
    """Find the study's folder among the paths of a job's inputs, such as results/study."""
    parts = (name.partition("/.settings/") for name in inputs)
    return next((PurePosixPath(folder) for folder, found, _ in parts if found), None)


def upgrade_inputs(inputs: Mapping[str, str], sequence: str) -> dict[str, str]:
    """Name the inputs of a result without a stamp by their present paths in the study's folder.

    Args:
        inputs: The attribute `inputs`, with the hash of each file by its path during the run.
        sequence: The present name of the result's sequence.
    """
    study, paths = locate_study(inputs), {PurePosixPath(name): x for name, x in inputs.items()}
    inside = {
        path.relative_to(study).parts: digest
        for path, digest in paths.items()
        if study and path.is_relative_to(study)
    }
    # The sequence may have been renamed, and a config may name a file of another sequence.
    folders = Counter(first for first, *_ in inside if first != ".settings")
    names = {name: sequence for name, _ in folders.most_common(1)}
    return {"/".join([names.get(first, first), *rest]): x for (first, *rest), x in inside.items()}


def upgrade_row_files(
    files: Mapping[str, Any], scores: str, list_inputs: Callable[[str], list[str]]
) -> Content:
    """Return the paths of a row's files in its sequence, of which older scores name only two.

    Args:
        files: The values of the settings file results/METHOD.json, as the scores record them.
        scores: The path of the scores.
        list_inputs: Lists the inputs of a file's job, of which a deleted file has none. Those in
            the sequence have their path there, and settings begin with ".settings/".
    """
    if "estimate" in files:
        return dict(files)

    def find(name: str, *results: str) -> str | None:
        """Find the nearest file of this name among some results and all that they came from."""
        found = list(results)
        for result in found:
            found += [path for path in list_inputs(result) if path not in found]
        return next((path for path in found if path.endswith(f"/{name}")), None)

    # The scores also have the estimate of the person's mask as an input.
    added: Content = {"estimate": find("pose_0.h5", files["pose"]) or find("pose_0.h5", scores)}
    if flow := files.get("flow"):
        # The exact mode does not read the initial flow, but has the name of its preset.
        presets = (re.fullmatch(r"\.settings/(flows/.*)\.json", path) for path in list_inputs(flow))
        named = next((f"{match[1]}/flow_0.h5" for match in presets if match), None)
        added["initial_flow"] = find("flow_0.h5", flow) or named
        # Each training starts from the weights of the one before. The flow may have been deleted.
        losses, last = list[str](), flow.replace("/flow_", "/weights_")
        if not list_inputs(flow) and list_inputs(last):
            losses.append(last)
        while weights := [x for x in list_inputs([*losses, flow][0]) if x.endswith(".pt")]:
            losses.insert(0, f"{weights[0].removesuffix('.pt')}.h5")
        added["losses"] = losses
    return {**files, **added}


def may_have_crop_axes(attributes: Mapping[str, Any]) -> bool:
    """Tell by the attributes of some scores whether they are of a pose that nothing has turned."""
    return int(attributes.get("format_version", 0)) <= 3


def upgrade_rows(values: Mapping[str, Any], table: Path) -> dict[str, Content]:
    """Return the algorithm and the presets of each of a study's rows, by the row's name.

    Args:
        values: The values of the settings file tables.json. Format 1 has no rows there.
        table: The study's sequences.csv, which need not exist.
    """
    if "methods" in values or not table.is_file():
        return dict(values.get("methods", {}))
    lines = _read_lines(table)
    return {line["method"]: {key: line[key] for key in _PARTS if line.get(key)} for line in lines}


def upgrade_description(study: Path, values: Mapping[str, Any]) -> Content:
    """Return the content of a study's table.json, which describes the rows of its tables.

    Before format 5, the description comes from the tables themselves. It then lacks the rows'
    settings, so each row has its full name in place of a column for a swept value.

    Args:
        study: The folder of a study that has its tables.
        values: The values of the settings file tables.json.
    """
    if (path := study / "table.json").is_file():
        content = check_version(path, json.loads(path.read_bytes()))
        return {key: value for key, value in content.items() if key != "stamp"}
    table, lines = (_read_lines(study / name) for name in ("table.csv", "sequences.csv"))
    parts, seeds = upgrade_rows(values, study / "sequences.csv"), values.get("seeds", {})

    def describe(row: Mapping[str, str]) -> Content:
        own = dict(parts.get(name := row["method"], {"algorithm": "truth"}))
        own.pop("seeds", None)
        runs = [(int(seed), key) for seed, key in seeds.get(name, {}).items()]
        return {
            "id": runs[0][1] if runs else ".".join(map(str, own.values())),
            "name": name,
            "entry": name,
            "algorithm": own.pop("algorithm"),
            "parts": own,
            "compared_with": row["compared_with"] or None,
            "changes": [row["changes"]] if row.get("changes") else [],
            "seeds": runs,
        }

    absent = {line["sequence"]: line["missing"] for line in lines if not line["n_frames"]}
    missing = {k: text for k, text in absent.items() if f", {k}, " in f", {table[0]['missing']}, "}
    return {
        "dataset": lines[0]["dataset"],
        "methods": list(map(describe, table)),
        "sequences": [*dict.fromkeys(line["sequence"] for line in lines if line["n_frames"])],
        "missing": missing,
        "excluded": values.get("exclude", []),
        "left_out": {name: reason for name, reason in absent.items() if name not in missing},
        "recordings": {x["sequence"]: (x["subject"], x["action"]) for x in lines if "action" in x},
        "note": values.get("note") or "",
        "metrics": values.get("metrics"),
    }


def _read_lines(table: Path) -> list[dict[str, str]]:
    """Read a CSV file, without the apostrophes that keep its texts from being formulas."""
    lines = csv.DictReader(io.StringIO(table.read_text("utf-8")))
    return [{key: re.sub(r"^'(?=\s*[-=+@])", "", text) for key, text in x.items()} for x in lines]


def upgrade_sequence_values(read: Callable[[str], Content], estimator: str) -> Content:
    """Return the values of a sequence's settings files truth.json and priors/ESTIMATOR.json.

    Before format 4, four of these values had a file each. Those files outlive a later run.

    Args:
        read: Gives the values of one of the sequence's files by its key, or {} if there is none.
        estimator: The name of the estimator.
    """
    values: Content = {"has_true_flow": True, "mask_estimator": read("mask").get("estimator")}
    for key in "has_true_flow", "height", f"errors/{estimator}", "truth", f"priors/{estimator}":
        values |= read(key)
    return values


def upgrade_checkpoint(path: Path, content: Mapping[str, Any]) -> Content:
    """Return the content of a finetuning's checkpoint in the current format."""
    content = check_version(path, content)
    if content["optimizer"]:
        content["optimizer"] = {"scaler": {}} | content["optimizer"]
    return content


def upgrade_job_record(path: Path, content: Mapping[str, Any]) -> Content:
    """Return the record of a job, or of a run of Snakemake, in the current format."""
    return {key: value for key, value in check_version(path, content).items() if key != "warnings"}


def upgrade_entry(path: Path, content: Mapping[str, Any]) -> Content:
    """Return the entry of one of the command's results in the current format.

    A stamp of format 1 matches no current stamp until `upgrade_clip_folder` has renewed it.
    """
    content = check_version(path, content)
    if "record" in content:
        record, _ = content.pop("record"), content.pop("video")
        if path.stem == "page.html":
            record = {"exports": []} | record
        is_table = "names" in record
        content["stamp"] = dict.fromkeys(record["names"], "") if is_table else _stamp(record)
    return content


def upgrade_clip_folder(
    hidden: Path, describe_run: Callable[[], tuple[Mapping[str, str], Content]]
) -> None:
    """Rewrite the records that format 1 has left in the hidden folder of one video's results.

    Format 1 has hashed files in another way, and one hash cannot be converted into the other. So
    the inputs of this run are hashed in both ways. Where the old hash is the stored one, the new
    hash replaces it. Any other old hash stays, for a later run with the earlier settings.

    Args:
        hidden: The folder `.flowpose`. The caller holds its lock, and has read all its entries
            once, so none is damaged or of a newer format.
        describe_run: A function that returns the stamp of all inputs of this run, and the result of
            `make_format_1_record` for them. It is called only for a folder with old hashes.
    """
    stored = {path: json.loads(path.read_bytes()) for path in hidden.glob("[!.]*.json")}
    poses = stored.get(hidden / "poses.json", {})
    # The poses are rewritten last, so that an interrupted upgrade can be repeated.
    paths = sorted(stored, key=lambda path: path.stem == "poses")
    entries = {path: upgrade_entry(path, _add_poses(stored[path], poses)) for path in paths}
    old = {path: entry for path, entry in entries.items() if _has_old_hash(entry["stamp"])}
    if not old:
        return
    stamp, record = describe_run()
    renewed = {item: stamp.get(item[0]) for item in _stamp(record).items()}
    _upgrade_summary(hidden, [stored[path]["video"] for path in old if "video" in stored[path]])
    for path, entry in old.items():
        items = ((key, renewed.get((key, value), value)) for key, value in entry["stamp"].items())
        entry["stamp"] = {key: value for key, value in items if value}
        write_text(path, json.dumps(VERSION_ITEM | entry))


def make_format_1_record(
    settings: Mapping[str, Any],
    images: Iterable[Path],
    files: Iterable[tuple[str, str]],
    models: Mapping[str, Any],
) -> Content:
    """Describe the inputs of a run of the command as format 1 would.

    Args:
        settings: The settings that differ from their defaults, as a stamp hashes them. For a video
            file, "video" is its hash.
        images: The frames of the video if it is a folder of images, and otherwise none.
        files: The name of the input and the path, for each single file that the settings name.
        models: The settings of the user's pose models, by their kinds.
    """
    record, groups = dict(settings), dict[str, list[Path]]()
    record["exports"], record["the page's max_side"] = settings["exports"]
    if images := list(images):
        groups["video"] = images
    for name, path in files:
        groups.setdefault(_FILE_KEYS[name], []).append(Path(path))
    record |= {key: _hash_as_format_1(paths) for key, paths in groups.items()}
    if models:
        keys = {kind: {key: getattr(models[kind], key) for key in _MODEL_KEYS} for kind in models}
        _, chosen = settings["models"]
        record["models"] = digest_value([record["models"], keys, chosen])
    return record


def _hash_as_format_1(paths: Iterable[Path]) -> str:
    """Hash a group of files as format 1 would."""
    listing = "".join(f"{hash_file(path)}  {path.name}\n" for path in paths)
    return hashlib.sha256(os.fsencode(listing)).hexdigest()


def _stamp(record: Mapping[str, Any]) -> dict[str, str]:
    """Convert a record of format 1 into a stamp with old hashes."""
    if not record:
        return {}
    values = {name: record[name] for name in _SETTINGS if name in record}
    if "exports" in record:
        values["exports"] = [record["exports"], record.get("the page's max_side") or None]
    for name, key in _FILE_KEYS.items():
        # The hash of the detector's files is there even without a network for the landmarks.
        if name in record or (key in record and name != "landmarks"):
            values[name] = [record.get(name), record.get(key)]
    stamp = {name: _AS_FORMAT_1 + digest_value(value) for name, value in values.items()}
    return stamp | {"version": record.get("version", "")}


def _has_old_hash(stamp: Mapping[str, str]) -> bool:
    """Tell whether any value of a stamp is still a hash of format 1."""
    return any(value.startswith(_AS_FORMAT_1) for value in stamp.values())


def _add_poses(entry: Content, poses: Content) -> Content:
    """Add the poses' inputs to a flow's record of format 1, which has only hashes of the poses."""
    if "record" not in entry or "record" not in poses:
        return entry
    record = entry["record"]
    inputs = {key: value for key, value in poses["record"].items() if key != "version"}
    files = {file: sha for file, (*_, sha) in poses["files"].items()}
    is_guided = record.get("pose settings") == digest_value(inputs)
    is_guided |= record.get("pose files") == digest_value(files)
    return entry | {"record": inputs | record} if is_guided else entry


def _read_old_summary(hidden: Path) -> Content:
    """Read a clip's summary if it is of format 1, or else return {}."""
    try:
        summary = json.loads((hidden / "summary").read_bytes())
    except (FileNotFoundError, ValueError):
        return {}
    return summary if "digests" in summary else {}


def _upgrade_summary(hidden: Path, videos: list[str]) -> None:
    """Rewrite a clip's summary of format 1, and store the video's path in a file of its own."""
    summary = _read_old_summary(hidden)
    # The summary has the latest path of a video that has been moved.
    if videos := summary.get("video", videos):
        write_text(hidden / "video", json.dumps(videos[0]))
    if summary:
        # Without its files, a clip counts as unfinished until a worker has compared them.
        content = {"version": summary["digests"]["version"], "files": {}, "row": summary["row"]}
        write_text(hidden / "summary", json.dumps(VERSION_ITEM | content))
