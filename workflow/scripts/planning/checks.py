"""The inputs and parameters of the rules in check.smk, and the disk space that a run needs."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from flowpose._utils.memory import MAX_CACHE_BYTES
from flowpose.io.storage.atomic import format_size, measure_free
from flowpose.settings import VideoSettings
from planning.cost import measure_frames
from planning.dataset import Dataset
from planning.given_files import exit_on_input_error
from planning.human36m import compare_with_test_set
from planning.stage_settings import ESTIMATE_KEYS, FRAME_KEYS

# Typical bytes per pixel of a stored frame. The demo's frames take 1.7 to 2.1.
_FRAME_BYTES, _JPEG_BYTES = 1.7, 0.08
# The bytes per pixel of a stored flow, by its step in px. These are the finetuned RAFT's in a
# recording of Human3.6M, whose background is still (`make bench-scale`).
_FLOW_BYTES = {0: 6.2, 1 / 128: 0.6, 1 / 64: 0.28, 1 / 32: 0.19, 1 / 16: 0.13, 1 / 8: 0.08}
# A finetuning that trains BatchNorm keeps its own flows in a temporary file, as float32.
_SCRATCH_BYTES = 8


@exit_on_input_error()
def list_checked_estimators(dataset: Dataset) -> list[str]:
    """List the estimators whose errors the rule `check` shows, which it does for Human3.6M."""
    dataset.check_human36m()
    return dataset.estimators if dataset.config.human36m else []


def list_checked_files(dataset: Dataset, estimator: str) -> list[str]:
    """List the videos, estimates and labels of all sequences, once each."""
    paths = []
    for item in dataset.sequences.values():
        files = item.locate_estimates(estimator).files | item.truth.files
        paths += [item.video, *files.values()]
    return list(dict.fromkeys(paths))


def describe_videos(dataset: Dataset) -> dict[str, dict[str, Any]]:
    """Collect what determines the disk space of each sequence."""
    return {
        name: {
            "video": item.video,
            "settings": item.select(*FRAME_KEYS),
            "flow_bytes": estimate_flow_bytes(dataset, name),
        }
        for name, item in dataset.sequences.items()
    }


def describe_estimates(dataset: Dataset, estimator: str) -> dict[str, dict[str, Any]]:
    """Collect the files and settings with which each sequence's initial pose is scored."""
    return {
        name: {
            "video": item.video,
            "settings": item.select(*ESTIMATE_KEYS, estimator=estimator),
            "calibrated_size": item.entry["calibrated_size"],
            "only_with_person": item.get_estimator(estimator).are_tracked,
            **item.locate_estimates(estimator),
            **item.truth,
        }
        for name, item in dataset.sequences.items()
    }


def compare_with_metro(dataset: Dataset, estimator: str) -> str | None:
    """Say how this run differs from METRO's test set; None if the poses are not METRO's."""
    config = dataset.config
    if (config.estimators[estimator].pose or {}).get("format") != "metro":
        return None
    human36m = config.human36m.model_dump(mode="json")
    return compare_with_test_set(human36m, config.frames, len(dataset.sequences))


def estimate_flow_bytes(dataset: Dataset, sequence: str) -> float:
    """Estimate the disk space of all optical flow files of one video, per pixel and frame pair.

    The Snakemake workflow can compare several methods on the same video, and saves their flows. A
    method that improves the flow iteratively saves one file per iteration. A file that several
    methods share is counted once.

    Args:
        dataset: The videos and the methods that the config defines.
        sequence: The name of the video in the config.

    Returns:
        The number of bytes for each pixel of each pair of frames.
    """
    study, paths = dataset.study, set()
    for method in (method for method in study.runs if method.has("flow")):
        for cycle in range(method.parts.get("cycles", 0) + 1):
            shorter = replace(method, parts={**method.parts, "cycles": cycle})
            paths.add(study.locate(shorter, "flow", sequence))
    return len(paths) * _FLOW_BYTES[dataset.config.step_px]


def needs_scratch(dataset: Dataset) -> bool:
    """Tell whether any finetuning trains BatchNorm, and so keeps its flows in a temporary file."""
    names = dataset.study.list_names("finetuning")
    return any(dataset.config.finetunings[name].batch_norm == "train" for name in names)


def describe_disk(
    sequences: Mapping[str, Mapping[str, Any]], folder: str, *, has_scratch: bool = False
) -> str:
    """Report how much disk space a workflow run needs for frames and flows, and how much is free.

    Args:
        sequences: A dictionary with three keys for each video, by the video's name. "video" is the
            path, and "settings" holds the video's settings. "flow_bytes" is the size of its flow
            files, in bytes per pixel and frame pair.
        folder: The folder in which the results will be saved.
        has_scratch: Whether the finetunings keep their flows in temporary files.

    Returns:
        A few lines of text for the user.
    """
    n_pairs, frame_bytes, flow_bytes, longest_px, unknown = 0, 0.0, 0.0, 0, []
    for name, sequence in sequences.items():
        if extent := measure_frames(sequence["video"], VideoSettings(**sequence["settings"])):
            n_px = extent.n_pairs * extent.frame_px
            n_pairs += extent.n_pairs
            frame_bytes += n_px * (_JPEG_BYTES if extent.is_jpeg else _FRAME_BYTES)
            flow_bytes += n_px * sequence["flow_bytes"]
            longest_px = max(longest_px, n_px)
        else:
            unknown.append(name)
    total = format_size(frame_bytes + flow_bytes)
    lines = [f"{n_pairs:,} pairs of frames and their flows take about {total}."]
    if flow_bytes:
        lines.append(
            f"The flows are {format_size(flow_bytes)} of that, if the background is still. With a "
            "moving background or a tight crop, they take several times more."
        )
    lines.append(
        f"This excludes finetuned weights, and a cache of up to {format_size(MAX_CACHE_BYTES)}."
    )
    if has_scratch:
        scratch = format_size(longest_px * _SCRATCH_BYTES)
        lines.append(f"While it runs, each finetuning has a temporary file of up to {scratch}.")
    lines.append(f"The disk of {folder} has {format_size(measure_free(folder))} free.")
    if unknown:
        lines.append(f"Not counted, as their videos cannot be read: {', '.join(unknown)}.")
    return "\n".join(lines)
