"""The sequences of Human3.6M, found by their videos."""

from collections.abc import Mapping
from itertools import product
from pathlib import Path
from typing import Any

from flowpose.datasets.h36m_intrinsics import INTRINSICS
from flowpose.datasets.h36m_names import (
    RAW_FOLDERS,
    RAW_SUFFIXES,
    SHIFTED_RECORDINGS,
    UNLABELLED_RECORDINGS,
    split_video_name,
)
from flowpose.settings import DOWNLOADS
from planning.given_files import was_read


def human36m_sequences(
    human36m: Mapping[str, Any], *, labels: str
) -> tuple[dict[str, dict[str, Any]], dict[str, str]]:
    """Make a sequence for each video of Human3.6M.

    Args:
        human36m: This section of the config.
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
            if camera not in human36m["cameras"]:
                continue
            has_several_cameras = len(human36m["cameras"]) > 1
            name = f"{subject} {action}" + (f" {camera}" if has_several_cameras else "")
            reason = UNLABELLED_RECORDINGS.get((subject, action))
            if human36m["without_shifted"]:
                reason = reason or SHIFTED_RECORDINGS.get((subject, action))
            if reason:
                left_out[name] = reason
                continue
            metro = f"{human36m['metro']}/{subject}/{video.stem}_results.npz"
            dcpose = f"{human36m['dcpose']}/{subject}/result_{video.stem}.json"
            recording = {"subject": subject, "action": action}
            size, intrinsics = INTRINSICS[camera]
            sequences[name] = recording | {
                "video": str(video),
                "intrinsics": intrinsics,
                "calibrated_size": size,
                "estimates": {
                    "pose": {"format": "metro", "file": metro}
                    if human36m["metro"]
                    else {"format": "none"},
                    "keypoints": {"format": "dcpose", "file": dcpose},
                },
                "truth": recording
                | {"format": "human36m", "file": labels_3d, "file_2d": labels_2d, "camera": camera},
            }
    return sequences, left_out


def locate_estimates(config: dict[str, Any], results: str) -> None:
    """Choose between the user's folders of estimates and the downloads `metro` and `dcpose`.

    Args:
        config: The complete config. It gets the folders that are used, and loses the downloads
            that are not needed.
        results: The folder of the data set's results. Estimates may be deleted after their use.
    """
    for name in config["downloads"].keys() & {"metro", "dcpose"}:
        folder = config["human36m"][name]
        # Any other folder that does not exist is probably a typing error.
        is_default = folder == f"{name}_estimates_h36m"
        if is_default and not Path(folder).exists() and not was_read(folder, results):
            config["human36m"][name] = f"{DOWNLOADS}/{name}"
        elif not (folder and Path(folder).is_relative_to(DOWNLOADS)):
            del config["downloads"][name]


def find_missing_videos(human36m: Mapping[str, Any]) -> list[str]:
    """Find the subjects and cameras that have no videos.

    Args:
        human36m: This section of the config.

    Returns:
        For each of them, the pattern of the paths that its videos should have.
    """
    folder = Path(human36m["folder"])
    recordings = product(human36m["subjects"], human36m["cameras"])
    patterns = (f"{subject}/Videos/*.{camera}.mp4" for subject, camera in recordings)
    return [str(folder / pattern) for pattern in patterns if not any(folder.glob(pattern))]


def locate_raw_positions(path: str) -> str:
    """Narrow a subject's folder to its 3D positions, so that its videos are no input of the labels.

    Args:
        path: An archive or a folder.

    Returns:
        The subfolder with the original files, or else the path itself.
    """
    folders = (
        Path(path, folder)
        for suffix, folder in product(RAW_SUFFIXES, RAW_FOLDERS)
        if any(Path(path, folder).glob(f"*{suffix}"))
    )
    return str(next(folders, path))
