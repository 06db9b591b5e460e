"""The sequences of Human3.6M, and the paths of their labels and of the paper's estimates.

The sequences are found by listing the videos in the data set's folder.
"""

from collections.abc import Collection, Mapping
from itertools import product
from pathlib import Path
from typing import Any

from flowpose.io.datasets.h36m_intrinsics import INTRINSICS
from flowpose.io.datasets.h36m_names import (
    RAW_FOLDERS,
    RAW_SUFFIXES,
    SHIFTED_RECORDINGS,
    UNLABELLED_RECORDINGS,
    split_video_name,
)
from flowpose.settings import DOWNLOADS, FrameSettings

# METRO and the paper evaluate these sequences and frames.
_TEST_SUBJECTS, _TEST_CAMERA, _N_TEST_SEQUENCES = {"S9", "S11"}, "60457274", 59
_TEST_FRAMES = {"first": 1, "step": 5}
# The files of the estimator `metro`, as the paper's authors have published them. The name of each
# format is also the name of the download that has its files.
PAPER_ESTIMATES = {
    "pose": {
        "format": "metro",
        "file": "metro_estimates_h36m/{subject}/{action}.{camera}_results.npz",
    },
    "keypoints": {
        "format": "dcpose",
        "file": "dcpose_estimates_h36m/{subject}/result_{action}.{camera}.json",
    },
}


def human36m_sequences(
    human36m: Mapping[str, Any], *, labels: str
) -> tuple[dict[str, dict[str, Any]], dict[str, str]]:
    """Create a sequence entry for each video of Human3.6M that the config selects.

    Args:
        human36m: The config section `human36m`, with the paths, subjects, actions and cameras.
        labels: The folder into which the workflow writes the label files if `human36m.raw` is set.

    Returns:
        Two dictionaries by sequence name, such as "S9 Walking 1". The first has each sequence's
        video, camera intrinsics and ground truth. The second has the reason for each recording that
        is left out because its labels are missing or shifted.
    """
    labels_3d, labels_2d = human36m["labels_3d"], human36m["labels_2d"]
    if human36m["raw"]:
        labels_3d, labels_2d = f"{labels}/data_3d_h36m.npz", f"{labels}/data_2d_h36m_gt.npz"
    sequences: dict[str, dict[str, Any]] = {}
    left_out: dict[str, str] = {}
    for subject in human36m["subjects"]:
        # Videos with names like _ALL.mp4 show all cameras in one image.
        for video in sorted(Path(human36m["folder"], subject, "Videos").glob("[!_]*.mp4")):
            action, camera = split_video_name(video)
            if camera not in human36m["cameras"] or not _is_selected(action, human36m["actions"]):
                continue
            has_several_cameras = len(human36m["cameras"]) > 1
            name = f"{subject} {action}" + (f" {camera}" if has_several_cameras else "")
            reason = UNLABELLED_RECORDINGS.get((subject, action))
            if human36m["without_shifted"]:
                reason = reason or SHIFTED_RECORDINGS.get((subject, action))
            if reason:
                left_out[name] = reason
                continue
            recording = {"subject": subject, "action": action}
            size, intrinsics = INTRINSICS[camera]
            sequences[name] = recording | {
                "video": str(video),
                "intrinsics": intrinsics,
                "calibrated_size": size,
                # Tools name their files after the video, whose action may have another spelling.
                "placeholders": {"action": Path(video.stem).stem, "camera": camera},
                "truth": recording
                | {"format": "human36m", "file": labels_3d, "file_2d": labels_2d, "camera": camera},
            }
    return sequences, left_out


def _is_selected(action: str, actions: Collection[str] | None) -> bool:
    """Tell whether a recording such as `Walking 1` is among the `actions` of the config.

    The name without a number, `Walking`, selects every take. None selects all actions.
    """
    return actions is None or action in actions or action.partition(" ")[0] in actions


def find_unknown_actions(human36m: Mapping[str, Any], found: Collection[str]) -> list[str]:
    """List the entries of `human36m.actions` that match no video, such as a wrong take number.

    Args:
        human36m: The config section `human36m`.
        found: The action of each sequence that was found, such as "Walking 1".

    Returns:
        The entries that select none of the found actions.
    """
    return [
        name
        for name in human36m["actions"] or ()
        if not any(_is_selected(action, [name]) for action in found)
    ]


def compare_with_test_set(
    human36m: Mapping[str, Any], frames: FrameSettings, n_sequences: int
) -> str:
    """Explain how a run's data differ from the Human3.6M test set of METRO's published errors.

    The test set has every fifth frame of the 59 sequences of S9 and S11 from camera 60457274. On
    other data, METRO's poses need not have the published errors.

    Args:
        human36m: The config section `human36m`.
        frames: The settings that select the frames.
        n_sequences: The number of sequences in this run.

    Returns:
        The first difference that is found, or an empty string for the complete test set.
    """
    if set(human36m["subjects"]) != _TEST_SUBJECTS or human36m["cameras"] != [_TEST_CAMERA]:
        return f"the test set has S9 and S11, and camera {_TEST_CAMERA}"
    if n_sequences != _N_TEST_SEQUENCES:
        return f"the test set has {_N_TEST_SEQUENCES} sequences, but this run has {n_sequences}"
    if frames.model_dump(exclude_none=True, exclude={"width", "max_side", "jpeg"}) != _TEST_FRAMES:
        return "the test set has every fifth frame of the whole videos"
    return ""


def locate_paper_estimates(downloads: Collection[str]) -> dict[str, Any]:
    """Build the settings of the built-in estimator `metro`: METRO's poses and DCPose's keypoints.

    These are the files that the paper's authors have published. A folder of these files in the
    working directory takes precedence over a download.

    Args:
        downloads: The names of the downloads that the config defines.

    Returns:
        The estimator's keys `pose`, `keypoints` and `error_mm`, as a config would have them.
    """
    # METRO's MPJPE on Human3.6M, as published by Lin et al. (CVPR 2021).
    estimator: dict[str, Any] = {"error_mm": 54}
    for kind, source in PAPER_ESTIMATES.items():
        name, (folder, _, file) = source["format"], source["file"].partition("/")
        is_downloaded = name in downloads and not Path(folder).exists()
        path = f"{DOWNLOADS}/{name}/{file}" if is_downloaded else source["file"]
        estimator[kind] = source | {"file": path, "frames": _TEST_FRAMES}
    return estimator


def find_missing_videos(human36m: Mapping[str, Any]) -> list[str]:
    """Find the selected subjects and cameras of Human3.6M for which there is no video at all.

    Args:
        human36m: The config section `human36m`.

    Returns:
        The glob pattern of the expected videos, for each such pair of a subject and a camera.
    """
    folder = Path(human36m["folder"])
    recordings = product(human36m["subjects"], human36m["cameras"])
    patterns = (f"{subject}/Videos/*.{camera}.mp4" for subject, camera in recordings)
    return [str(folder / pattern) for pattern in patterns if not any(folder.glob(pattern))]


def locate_raw_positions(path: str) -> str:
    """Find the subfolder with the 3D joint positions in the folder of a Human3.6M subject.

    Only this subfolder should be an input of the label conversion, and not the subject's videos.

    Args:
        path: The subject's folder or archive, as given under `human36m.raw`.

    Returns:
        The subfolder, or `path` itself if there is no such subfolder.
    """
    folders = (
        Path(path, folder)
        for suffix, folder in product(RAW_SUFFIXES, RAW_FOLDERS)
        if any(Path(path, folder).glob(f"*{suffix}"))
    )
    return str(next(folders, path))
