"""The sequences of Human3.6M, found by their videos."""

from collections.abc import Mapping
from itertools import product
from pathlib import Path
from typing import Any

from flowpose.datasets.h36m_intrinsics import INTRINSICS
from flowpose.datasets.h36m_names import (
    RAW_FOLDERS,
    RAW_KINDS,
    SHIFTED,
    UNLABELLED,
    split_video_name,
)
from flowpose.errors import check


def human36m_sequences(
    human36m: Mapping[str, Any], *, labels: str
) -> tuple[dict[str, dict[str, Any]], dict[str, str]]:
    """A sequence for each video of Human3.6M, and the reasons why others are left out.

    Args:
        human36m: this part of the config.
        labels: the folder of labels that the workflow makes from the original files.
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
            several = len(human36m["cameras"]) > 1
            name = f"{subject} {action}" + (f" {camera}" if several else "")
            reason = UNLABELLED.get((subject, action))
            if human36m["without_shifted"]:
                reason = reason or SHIFTED.get((subject, action))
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


def check_videos(human36m: Mapping[str, Any]) -> None:
    """Raise an InputError if a subject or camera has no videos."""
    folder = Path(human36m["folder"])
    recordings = product(human36m["subjects"], human36m["cameras"])
    expected = (f"{subject}/Videos/*.{camera}.mp4" for subject, camera in recordings)
    lacking = [pattern for pattern in expected if not any(folder.glob(pattern))]
    check(
        not lacking,
        "human36m.folder",
        f"{folder.absolute()} should hold the videos of Human3.6M, and has no {', '.join(lacking)}",
        "README.md, Human3.6M, lists all files; set human36m.subjects and human36m.cameras to "
        "those that you have",
    )


def raw_files(raw: Mapping[str, str]) -> list[str]:
    """The files that labels are made from: for each subject an archive, or files in a folder."""
    kinds = [f"{folder}/*{kind}" for folder in RAW_FOLDERS for kind in RAW_KINDS]
    return [
        str(file)
        for path in raw.values()
        for file in sorted({f for kind in kinds for f in Path(path).glob(kind)}) or [path]
    ]
