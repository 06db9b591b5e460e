"""Find the videos of the data set Human3.6M, their ground truth, and published pose estimates.

The Snakemake workflow uses this module to plan its jobs. The estimates are those that Arko et al.
(2022) have published: 3D poses from METRO and 2D keypoints from DCPose.
"""

from collections.abc import Collection, Mapping
from contextlib import suppress
from itertools import product
from pathlib import Path
from typing import Any

from flowpose.errors import InputError, Message
from flowpose.labels.datasets.h36m_contents import (
    find_raw_files,
    list_archive_actions,
    list_label_keys,
)
from flowpose.labels.datasets.h36m_names import (
    DAMAGED_VIDEOS,
    INTRINSICS,
    RAW_FOLDERS,
    RAW_SUFFIXES,
    SHIFTED_RECORDINGS,
    UNLABELLED_RECORDINGS,
    canonical_action,
    split_video_name,
)
from flowpose.settings import DOWNLOADS, FrameSettings
from planning.given_files import remember

# METRO evaluates these sequences and frames.
_TEST_SUBJECTS, _TEST_CAMERA, _N_TEST_SEQUENCES = {"S9", "S11"}, "60457274", 60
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
    """List the Human3.6M videos that the config selects, with their cameras and ground truth.

    A video that the labels list is included even if its file is missing.

    Args:
        human36m: The config section `human36m`, with the paths, subjects, actions and cameras.
        labels: The folder for the ground-truth files that the workflow creates from Human3.6M's
            original files. It is used only if the config names these originals in `human36m.raw`.

    Returns:
        Two dictionaries, keyed by names such as "S9 Walking 1". The first has the video path,
        camera intrinsics and ground-truth files of each usable video. The second says why each
        other video was left out: its ground truth is missing, or is misaligned with the video.
    """
    labels_3d, labels_2d = human36m["labels_3d"], human36m["labels_2d"]
    if human36m["raw"]:
        labels_3d, labels_2d = f"{labels}/data_3d_h36m.npz", f"{labels}/data_2d_h36m_gt.npz"
    sequences: dict[str, dict[str, Any]] = {}
    left_out: dict[str, str] = {}
    for subject in human36m["subjects"]:
        for video in _list_videos(human36m, subject):
            action, camera = split_video_name(video)
            if camera not in human36m["cameras"] or not _is_selected(action, human36m["actions"]):
                continue
            has_several_cameras = len(human36m["cameras"]) > 1
            name = f"{subject} {action}" + (f" {camera}" if has_several_cameras else "")
            reason = _explain_unusable(human36m["raw"], subject, action, camera)
            if human36m["without_shifted"]:
                reason = reason or SHIFTED_RECORDINGS.get((subject, action), "")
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


def _list_videos(human36m: Mapping[str, Any], subject: str) -> list[Path]:
    """List the videos of a subject that exist, and those that should because they have labels."""
    folder = Path(human36m["folder"], subject, "Videos")
    # Videos with names like _ALL.mp4 show all cameras in one image. A Mac adds ._*.mp4 files.
    videos = list(folder.glob("[!_.]*.mp4"))
    found = set(map(split_video_name, videos))
    for key in _list_labelled(human36m, subject):
        action, _, own_camera = key.partition(".")
        for camera in human36m["cameras"]:
            if own_camera in ("", camera) and (canonical_action(action), camera) not in found:
                videos.append(folder / f"{action}.{camera}.mp4")
    return sorted(videos)


def _list_labelled(human36m: Mapping[str, Any], subject: str) -> list[str]:
    """List a subject's labelled recordings, as "Walking 1" or as "Walking 1.60457274"."""
    # A missing file is named before the run, and a damaged one by the job that reads it.
    with suppress(InputError):
        if not human36m["raw"]:
            return remember(list_label_keys, Path(human36m["labels_3d"])).get(subject, [])
        if subject in human36m["raw"]:
            path = Path(human36m["raw"][subject])
            if path.is_dir():
                return list(find_raw_files(path))
            return remember(list_archive_actions, path)
    return []


def _explain_unusable(
    raw: Mapping[str, str] | None, subject: str, action: str, camera: str
) -> Message:
    """Say why a video of Human3.6M cannot be scored, or return "" if it can.

    `raw` has each subject's folder or archive of original labels, if the workflow converts them.
    """
    if (subject, action, camera) in DAMAGED_VIDEOS:
        return "this video of the data set is damaged"
    reason = UNLABELLED_RECORDINGS.get((subject, action), "")
    if not (reason and raw and subject in raw):
        return reason
    positions = Path(locate_raw_positions(raw[subject]))
    # The official archive has all actions.
    has_labels = not positions.is_dir() or any(positions.glob(f"{action}.*"))
    return "" if has_labels else f"its labels are not in {positions}"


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
    """Describe how the Human3.6M videos selected in the config differ from the standard test set.

    Results can be compared with the published errors of the pose estimator METRO only on that test
    set. It has every fifth frame of the 60 videos of subjects S9 and S11 from camera 60457274.
    VideoPose3D's label files lack one of them. That is about 1 % of the frames, so the other 59
    pass for the test set, too.

    Args:
        human36m: The config section `human36m`.
        frames: The settings that select the frames.
        n_sequences: The number of selected videos.

    Returns:
        A phrase about the first difference found, or "" if the data are exactly the test set.
    """
    if set(human36m["subjects"]) != _TEST_SUBJECTS or human36m["cameras"] != [_TEST_CAMERA]:
        return f"the test set has S9 and S11, and camera {_TEST_CAMERA}"
    n_unlabelled = 0 if human36m["raw"] else len(UNLABELLED_RECORDINGS)
    if n_sequences != _N_TEST_SEQUENCES - n_unlabelled:
        return f"the test set has {_N_TEST_SEQUENCES} sequences, but this run has {n_sequences}"
    if frames.model_dump(exclude_none=True, exclude={"width", "max_side", "jpeg"}) != _TEST_FRAMES:
        return "the test set has every fifth frame of the whole videos"
    return ""


def locate_paper_estimates(downloads: Collection[str]) -> dict[str, Any]:
    """Find the pose estimates for Human3.6M that Arko et al. (2022) have published.

    These are 3D poses from METRO and 2D keypoints from DCPose. Their folders are looked for in the
    working directory. For a missing folder that the workflow can download, the result has the path
    at which the downloaded copy will be stored.

    Args:
        downloads: The names of the data that the workflow can download, such as "metro".

    Returns:
        A config section that loads these estimates. Its keys `pose` and `keypoints` give the format
        and the path pattern of the files, and `error_mm` is METRO's typical joint error.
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
    """Find the combinations of a Human3.6M subject and camera for which no video file exists.

    Args:
        human36m: The data set's settings, with its `folder` and the `subjects` and `cameras` to
            check.

    Returns:
        One glob pattern per missing combination, such as "h36m/S9/Videos/*.60457274.mp4".
    """
    folder = Path(human36m["folder"])
    recordings = product(human36m["subjects"], human36m["cameras"])
    patterns = (f"{subject}/Videos/*.{camera}.mp4" for subject, camera in recordings)
    return [
        str(folder / pattern)
        for pattern in patterns
        if not any(folder.glob(pattern.replace("*", "[!_.]*")))
    ]


def locate_raw_positions(path: str) -> str:
    """Find the subfolder with the 3D joint positions in the folder of a Human3.6M subject.

    The workflow declares only this subfolder as the input of the ground-truth conversion. That way,
    a change to the subject's videos does not make Snakemake repeat the conversion.

    Args:
        path: The subject's folder or archive, from the setting `human36m.raw`.

    Returns:
        The subfolder, or `path` itself if there is no such subfolder.
    """
    folders = (
        Path(path, folder)
        for suffix, folder in product(RAW_SUFFIXES, RAW_FOLDERS)
        if any(Path(path, folder).glob(f"[!.]*{suffix}"))
    )
    return str(next(folders, path))
