"""The sequences of Human3.6M, found by their videos."""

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
# The estimator `metro`: the files of the paper's authors. A format's name is also that of its
# download.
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
    """Make a sequence for each video of Human3.6M.

    Args:
        labels: The folder of labels that the workflow makes from the original files.

    Returns:
        The entry of each sequence by its name, and the reasons why others are left out.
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
    """Whether a list names an action such as `Walking 1`, or its activity. None selects all."""
    return actions is None or action in actions or action.partition(" ")[0] in actions


def find_unknown_actions(human36m: Mapping[str, Any], found: Collection[str]) -> list[str]:
    """Find the actions of a config that select no video. `found` has those of the sequences."""
    return [
        name
        for name in human36m["actions"] or ()
        if not any(_is_selected(action, [name]) for action in found)
    ]


def compare_with_test_set(
    human36m: Mapping[str, Any], frames: FrameSettings, n_sequences: int
) -> str:
    """Say why METRO's poses need not have the errors that its authors have published.

    The text is empty for the complete test set.
    """
    if set(human36m["subjects"]) != _TEST_SUBJECTS or human36m["cameras"] != [_TEST_CAMERA]:
        return f"the test set has S9 and S11, and camera {_TEST_CAMERA}"
    if n_sequences != _N_TEST_SEQUENCES:
        return f"the test set has {_N_TEST_SEQUENCES} sequences, but this run has {n_sequences}"
    if frames.model_dump(exclude_none=True, exclude={"width", "max_side", "jpeg"}) != _TEST_FRAMES:
        return "the test set has every fifth frame of the whole videos"
    return ""


def locate_paper_estimates(downloads: Collection[str]) -> dict[str, Any]:
    """Make the estimator `metro`. Without the user's folders, it takes the config's downloads."""
    # As published by Lin et al. (CVPR 2021).
    estimator: dict[str, Any] = {"error_mm": 54}
    for kind, source in PAPER_ESTIMATES.items():
        name, (folder, _, file) = source["format"], source["file"].partition("/")
        is_downloaded = name in downloads and not Path(folder).exists()
        path = f"{DOWNLOADS}/{name}/{file}" if is_downloaded else source["file"]
        estimator[kind] = source | {"file": path, "frames": _TEST_FRAMES}
    return estimator


def find_missing_videos(human36m: Mapping[str, Any]) -> list[str]:
    """List the pattern of the videos' paths for each subject and camera that has no videos."""
    folder = Path(human36m["folder"])
    recordings = product(human36m["subjects"], human36m["cameras"])
    patterns = (f"{subject}/Videos/*.{camera}.mp4" for subject, camera in recordings)
    return [str(folder / pattern) for pattern in patterns if not any(folder.glob(pattern))]


def locate_raw_positions(path: str) -> str:
    """Narrow a subject's folder to its 3D positions, so that its videos are no input of the labels.

    Without such a subfolder, as for an archive, the result is the path itself.
    """
    folders = (
        Path(path, folder)
        for suffix, folder in product(RAW_SUFFIXES, RAW_FOLDERS)
        if any(Path(path, folder).glob(f"*{suffix}"))
    )
    return str(next(folders, path))
