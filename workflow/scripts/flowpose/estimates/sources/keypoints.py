"""Readers of the files that 2D keypoint detectors write.

They cover MMPose, movement, OpenPose and Pose2Sim, and Ultralytics YOLO. Each reader returns a
`People` table.
"""

import json
import re
from collections.abc import Callable
from itertools import compress
from operator import itemgetter
from pathlib import Path
from typing import Any

import h5py
import numpy as np
from jaxtyping import Float

from flowpose._utils.text import decode_text
from flowpose.arrays import File, Folder, Indices
from flowpose.errors import Message, check, format_count, wrap_parse_errors
from flowpose.estimates.sources.conversion import make_people
from flowpose.geometry.joint_names import find_skeleton
from flowpose.geometry.skeletons import BODY_25, COCO_17, HALPE_26, OPENPOSE_18, Skeleton
from flowpose.io.joints.conventions import PEAKS_OR_FLAGS, PROBABILITIES
from flowpose.io.joints.timeline import Timeline
from flowpose.io.storage.hdf5 import open_unlocked
from flowpose.types.people import People

# These files do not name their keypoints, so the number of keypoints identifies the skeleton.
# Of the 133 keypoints of COCO-WholeBody, only the first 17 are used.
_MMPOSE_SKELETONS = {17: COCO_17, 26: HALPE_26, 133: COCO_17}
# Pose2Sim writes the skeletons of MMPose in OpenPose's format.
_OPENPOSE_SKELETONS = {25: BODY_25, 18: OPENPOSE_18} | _MMPOSE_SKELETONS
# The scores of RTMW, which is MMPose's model `wholebody`, are not normalised. The upper limit only
# serves to refuse percentages.
_MMPOSE_SCORES = PEAKS_OR_FLAGS[0], 30.0

# A line of a YOLO label file has the class, 4 numbers for the box, and then the keypoints.
_YOLO_KEYPOINTS_START = 5
_YOLO_KEYPOINTS_END = _YOLO_KEYPOINTS_START + 3 * len(COCO_17)
# The box's confidence and a track id may follow.
_YOLO_MAX_COLUMNS = _YOLO_KEYPOINTS_END + 2
_YOLO_REMEDY: Message = "use a model for human poses, such as yolo11n-pose"

# For each person in a frame: x, y and confidence of the keypoints, and the field with their ID.
_FramePeople = list[tuple[Float[np.ndarray, "K 3"], object]]


def read_mmpose(file: File, timeline: Timeline) -> People:
    """Read 2D keypoints from the JSON file that MMPose writes for a video.

    Args:
        file: The output of `MMPoseInferencer(...)(video, pred_out_dir=...)` or of one of MMPose's
            demo scripts, with 17, 26 or 133 joints. If a detection has a `track_id`, it identifies
            the person.
        timeline: The video's metadata, and which video frame each frame of the keypoints belongs
            to.

    Returns:
        The keypoints of all people, in px of the original video. Person IDs start at 1.

    Raises:
        InputError: The file is malformed, does not fit the video, has no people, or has an
            unsupported number of joints.
    """
    with wrap_parse_errors(file, "an MMPose JSON file for a video"):
        content = json.loads(Path(file).read_bytes())
        # The demo scripts wrap the list of frames, and count from 1.
        items, first = (content["instance_info"], 1) if isinstance(content, dict) else (content, 0)
        instances = [
            (item["frame_id"] - first, person)
            for item in items
            for person in item["instances"]
            if not _has_fallback_box(person)
        ]
        check(instances, file, f"nobody was detected in its {format_count(len(items), 'frame')}")
        points = np.array([person["keypoints"] for _, person in instances], np.float64)
        supported = ", ".join(map(str, _MMPOSE_SKELETONS))
        is_supported = points.shape[2:] == (2,) and points.shape[1] in _MMPOSE_SKELETONS
        problem = f"expected {supported} joints in 2D, found an array of shape {points.shape[1:]}"
        check(is_supported, file, problem, "use MMPose's model human, body26 or wholebody")
        keypoints = np.dstack([points, [person["keypoint_scores"] for _, person in instances]])
    frames = timeline.locate(file, np.array([number for number, _ in instances]), len(items))
    skeleton = _MMPOSE_SKELETONS[points.shape[1]]
    ids = [person.get("track_id") for _, person in instances]
    return convert_keypoints(
        file, timeline, frames, skeleton, keypoints, ids, limits=_MMPOSE_SCORES
    )


def read_movement(file: File, timeline: Timeline) -> People:
    """Read 2D keypoints of DeepLabCut, SLEAP or Lightning Pose from a `movement` netCDF file.

    The Python package `movement` (https://movement.neuroinformatics.dev) converts the output of
    these tools into a common xarray data set.

    Args:
        file: The netCDF4 file that the data set's `to_netcdf` writes. The names of its individuals
            are used as track IDs.
        timeline: The video's metadata, and which video frame each frame of the keypoints belongs
            to.

    Returns:
        The keypoints of all people, in px of the original video. Person IDs start at 1.

    Raises:
        InputError: The file is malformed, does not fit the video, is not 2D, or has no keypoint
            with a known name.
    """
    with (
        wrap_parse_errors(file, "a netCDF4 pose file from the movement package"),
        open_unlocked(file) as h5,
    ):
        # Times are in seconds if the file has a frame rate, and in frames otherwise.
        numbers = np.rint(h5["time"][()] * h5.attrs.get("fps", 1)).astype(int)
        names = h5["keypoint" if "keypoint" in h5 else "keypoints"].asstr()[()].tolist()
        ids = h5["individual" if "individual" in h5 else "individuals"].asstr()[()].tolist()
        points = _read_transposed(h5["position"], "time", "individual", "keypoint", "space")
        confidence = _read_transposed(h5["confidence"], "time", "individual", "keypoint")
    _, n_people, n_keypoints, n_axes = points.shape
    problem = f"expected x and y in px, found {n_axes} axes"
    check(n_axes == 2, f"{file}: position", problem, "give a file of 2D keypoints")
    # Some tools report no confidence.
    confidence = np.nan_to_num(confidence, nan=1)
    keypoints = np.concatenate([points, confidence[..., None]], axis=-1).reshape(-1, n_keypoints, 3)
    skeleton = find_skeleton(names, f"{file}: keypoints")
    frames = timeline.locate(file, numbers).repeat(n_people)
    return convert_keypoints(file, timeline, frames, skeleton, keypoints, ids * len(numbers))


def read_openpose(folder: Folder, timeline: Timeline, video: str | None = None) -> People:
    """Read 2D keypoints from OpenPose's `--write_json` (BODY_25, COCO), or from Pose2Sim.

    Args:
        folder: A folder with one JSON file for every frame, counted from 0. The names are like
            OpenPose's `<video>_000000000012_keypoints.json` or Pose2Sim's `<video>_000012.json`. A
            `person_id` other than -1 is used as the track ID.
        timeline: The video's metadata, and which video frame each frame of the keypoints belongs
            to.
        video: The video's name at the start of the files' names, if they are of several videos.

    Returns:
        The keypoints of all people, in px of the original video. Person IDs start at 1.

    Raises:
        InputError: The files are missing or malformed, do not fit the video, have no people, or
            have normalised coordinates.
    """
    remedy: Message = "run OpenPose with --write_json"
    files = _list_files(folder, ("*_keypoints.json", "*.json"), remedy)
    files = list(compress(files, timeline.select_names(folder, _name_frames(files), video)))
    rows, skeleton, keypoints, ids = _read_frame_files(folder, files, _parse_openpose_json)
    has_px = (np.abs(keypoints[keypoints[..., 2] > 0, :2]) > 1).any()
    problem = "expected px, found coordinates from -1 to 1"
    check(has_px, folder, problem, "run OpenPose with --keypoint_scale 0")
    names = _name_frames(files)
    first = 0 if all(re.fullmatch(r".*_\d{12}", name) for name in names) else None
    frames = timeline.locate_names(folder, names, first, has_all=True)[rows]
    return convert_keypoints(
        folder, timeline, frames, skeleton, keypoints, ids, limits=_MMPOSE_SCORES
    )


def read_ultralytics(folder: Folder, timeline: Timeline, video: str | None = None) -> People:
    """Read 2D keypoints from the files of Ultralytics YOLO's `save_txt=True` or `to_json()`.

    Args:
        folder: A folder with one file for each frame: either the `.txt` files of `save_txt=True`
            (numbered from 1 for a video), or `.json` files with the output of `to_json()` (numbered
            from 0). The files have track IDs if they were made by `model.track`.
        timeline: The video's metadata, and which video frame each frame of the keypoints belongs
            to.
        video: The video's name at the start of the files' names, if they are of several videos.

    Returns:
        The keypoints of all people, in px of the original video. Person IDs start at 1.

    Raises:
        InputError: The files are missing or malformed, do not fit the video, or have no people.
    """
    remedy: Message = "run YOLO with save_txt=True"
    files = _list_files(folder, ("*.txt", "*.json"), remedy)
    files = list(compress(files, timeline.select_names(folder, _name_frames(files), video)))
    names, first = _name_frames(files), None
    if files[0].suffix == ".json":
        rows, skeleton, keypoints, ids = _read_frame_files(folder, files, _parse_yolo_json)
    else:
        rows, skeleton, keypoints, ends = _read_frame_files(folder, files, _parse_yolo_labels)
        # A line ends with the box's confidence, the ID, both or neither. An ID is a whole number.
        has_confidence = any(len(end) == 2 or end[0] % 1 for end in ends if end)
        ids = [end[1:] if has_confidence else end for end in ends]
        keypoints[..., :2] *= timeline.header.video.size
        first = 1 if all(re.fullmatch(r".*_[1-9]\d*", name) for name in names) else None
    frames = timeline.locate_names(folder, names, first)[rows]
    # Labelling tools write COCO's flags in place of confidences: 1 is hidden, and 2 is visible.
    if np.isin(keypoints[..., 2], (0, 1, 2)).all():
        keypoints[..., 2] = keypoints[..., 2] > 0
    return convert_keypoints(
        folder, timeline, frames, skeleton, keypoints, ids, limits=PROBABILITIES
    )


def convert_keypoints(
    source: File,
    timeline: Timeline,
    frames: Indices,
    skeleton: Skeleton,
    keypoints: Float[np.ndarray, "n K 3"],
    ids: list[Any],
    **keys: Any,
) -> People:
    """Build a `People` object, flowpose's table of detections, from an array of 2D keypoints."""
    used = keypoints[:, : len(skeleton)]
    keys |= {"joints_2d": used[..., :2], "confidence": used[..., 2]}
    return make_people(source, timeline.header, frames, skeleton, ids=ids, **keys)


def look_up_skeleton(
    skeletons: dict[int, Skeleton], n_joints: int, where: File, remedy: str
) -> Skeleton:
    """Identify a skeleton by its number of joints, for a file that does not name the joints.

    Raises:
        InputError: `skeletons` has no entry for this number. The message ends with `remedy`.
    """
    problem = f"expected people with {', '.join(map(str, skeletons))} joints, found {n_joints}"
    check(n_joints in skeletons, where, problem, remedy)
    return skeletons[n_joints]


def _has_fallback_box(person: dict) -> bool:
    """Tell whether an MMPose instance is a stand-in for a frame in which nobody was detected.

    In such a frame, MMPose runs its pose model on the whole image, and gives that box the score 1.
    """
    return person.get("bbox_score") == 1 and person["bbox"][0][:2] == [0, 0]


def _read_transposed(dataset: h5py.Dataset, *axes: str) -> Float[np.ndarray, "..."]:
    """Read a netCDF variable as float64, with its named dimensions in the order given by `axes`."""
    # Older versions of movement name some axes in the plural.
    stored_axes = [axis[0].name.strip("/").removesuffix("s") for axis in dataset.dims]
    return dataset[()].transpose([stored_axes.index(axis) for axis in axes]).astype(np.float64)


def _list_files(folder: File, patterns: tuple[str, str], remedy: str) -> list[Path]:
    """List the files in a folder that match the glob pattern `patterns[0]`, sorted by name.

    If there are none, `patterns[1]` is used instead. Hidden files are skipped.

    Raises:
        InputError: The folder does not exist, or no file matches. In the second case, the message
            ends with `remedy`.
    """
    check(Path(folder).is_dir(), folder, "no such folder", "check the path to the keypoint files")
    preferred, fallback = (sorted(Path(folder).glob(f"[!.]{pattern}")) for pattern in patterns)
    check(preferred or fallback, folder, f"found no files {' or '.join(patterns)}", remedy)
    return preferred or fallback


def _name_frames(files: list[Path]) -> list[str]:
    """Get the name of the frame that each file belongs to, such as `walk_12` for `walk_12.txt`."""
    return [path.stem.removesuffix("_keypoints") for path in files]


def _read_frame_files(
    folder: File, files: list[Path], parse: Callable[[Path], _FramePeople]
) -> tuple[Indices, Skeleton, Float[np.ndarray, "n K 3"], list[Any]]:
    """Parse a list of keypoint files, one for each frame, and stack all their detections.

    Returns:
        Four values for the n detections: the index of each one's file in `files`, their common
        skeleton, their keypoints (x, y and confidence, shape (n, K, 3)), and their raw track IDs.

    Raises:
        InputError: No file has a person, or the number of joints varies.
    """
    instances = [(index, *person) for index, path in enumerate(files) for person in parse(path)]
    check(instances, folder, f"nobody was detected in its {format_count(len(files), 'file')}")
    indices, keypoints, ids = zip(*instances, strict=True)
    counts = sorted(set(map(len, keypoints)))
    check(len(counts) == 1, folder, f"the number of joints varies: {counts}", "use only one model")
    skeleton = _OPENPOSE_SKELETONS[counts[0]]
    return np.array(indices), skeleton, np.stack(keypoints), list(ids)


def _parse_openpose_json(path: Path) -> _FramePeople:
    """Parse OpenPose's JSON file for one frame.

    Returns:
        For each person, x, y (px) and confidence of the keypoints, shape (K, 3), and the
        `person_id`.
    """
    with wrap_parse_errors(path, "an OpenPose JSON file"):
        entries = json.loads(path.read_bytes())["people"]
        # Pose2Sim writes an empty entry, or NaN, for a person whom it has not found.
        entries = [entry for entry in entries if entry]
        flat_arrays = [np.array(entry["pose_keypoints_2d"], np.float64) for entry in entries]
        people = [
            (flat.reshape(-1, 3), entry.get("person_id"))
            for flat, entry in zip(flat_arrays, entries, strict=True)
            if not np.isnan(flat).all()
        ]
    remedy: Message = (
        "run OpenPose with --model_pose BODY_25 or COCO, or Pose2Sim with a model of the body"
    )
    for keypoints, _ in people:
        look_up_skeleton(_OPENPOSE_SKELETONS, len(keypoints), path, remedy)
    return people


def _parse_yolo_labels(path: Path) -> _FramePeople:
    """Parse the text file that Ultralytics YOLO writes for one frame.

    Returns:
        For each person, x, y and confidence of the 17 keypoints, with x and y as fractions of the
        image size, and a list of the remaining numbers in the line. These are the box's confidence,
        the track ID, both or neither.
    """
    with wrap_parse_errors(path, "an Ultralytics label file"):
        lines = decode_text(path.read_bytes(), path).splitlines()
    start, end = _YOLO_KEYPOINTS_START, _YOLO_KEYPOINTS_END
    people: dict[str, tuple[Float[np.ndarray, "K 3"], object]] = {}
    for number, line in enumerate(lines, 1):
        if line.strip():
            where = f"{path}: line {number}"
            with wrap_parse_errors(path, "an Ultralytics label", name=where):
                row = np.array(line.split(), np.float64)
            problem = f"expected {end} to {_YOLO_MAX_COLUMNS} numbers, found {len(row)}"
            check(end <= len(row) <= _YOLO_MAX_COLUMNS, where, problem, _YOLO_REMEDY)
            # A second run of YOLO into the same folder appends the same lines again.
            people[line] = row[start:end].reshape(-1, 3), row[end:].tolist()
    return list(people.values())


def _parse_yolo_json(path: Path) -> _FramePeople:
    """Parse the JSON file of Ultralytics YOLO's `to_json()` for one frame.

    Returns:
        For each person, x, y (px) and confidence of the keypoints, shape (17, 3), and the
        `track_id`, if any.
    """
    with wrap_parse_errors(path, "an Ultralytics JSON file"):
        entries, get_columns = json.loads(path.read_bytes()), itemgetter("x", "y", "visible")
        people = [
            (np.array(get_columns(entry["keypoints"]), np.float64).T, entry.get("track_id"))
            for entry in entries
        ]
    for keypoints, _ in people:
        look_up_skeleton({17: COCO_17}, len(keypoints), path, _YOLO_REMEDY)
    return people
