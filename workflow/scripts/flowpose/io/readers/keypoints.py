"""The files of tools that detect 2D keypoints, of everybody in all frames of a video."""

import json
import re
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import h5py
import numpy as np
from jaxtyping import Float

from flowpose.arrays import File
from flowpose.errors import check, wrap_parse_errors
from flowpose.geometry.skeletons import COCO_17, Skeleton, find_skeleton
from flowpose.geometry.vectors import is_finite
from flowpose.io.hdf5 import open_unlocked
from flowpose.types.estimates import Detections

BODY_25 = Skeleton.from_names(
    "nose neck r_shoulder r_elbow r_wrist l_shoulder l_elbow l_wrist mid_hip r_hip r_knee r_ankle "
    "l_hip l_knee l_ankle r_eye l_eye r_ear l_ear l_big_toe l_small_toe l_heel r_big_toe "
    "r_small_toe r_heel"
)
OPENPOSE_18 = Skeleton(BODY_25.joints[:8] + BODY_25.joints[9:19])
_BEYOND_COCO = "head neck mid_hip l_big_toe r_big_toe l_small_toe r_small_toe l_heel r_heel"
HALPE_26 = Skeleton((*COCO_17.joints, *_BEYOND_COCO.split()))
# Files do not name the joints; their number tells them. COCO's whole body (133) begins as COCO_17.
_OPENPOSE = {25: BODY_25, 18: OPENPOSE_18, 26: HALPE_26}
_MMPOSE = {17: COCO_17, 26: HALPE_26, 133: COCO_17}
# A line of Ultralytics is class, box (4), and joints; then confidence, track id or both.
_BOX, _LINE = 5, 5 + 3 * len(COCO_17)

# The people in a frame: x, y and confidence of their joints.
_People = list[Float[np.ndarray, "K 3"]]


def _detections(file: File, frames: Any, skeleton: Skeleton, rows: np.ndarray) -> Detections:
    """Detections from rows of x, y and confidence (n, joints, 3)."""
    confidence = np.where(is_finite(rows), rows[..., 2].clip(0, 1), 0)
    return Detections(str(file), np.array(frames, int), skeleton, rows[..., :2], confidence)


def read_coco(file: File) -> Detections:
    """COCO's JSON, in px. Visibility flags above 0 count as full confidence.

    It has results [{"image_id": 0, "keypoints": [x, y, confidence, ...]}], whose ids number the
    frames; or {"images", "annotations", "categories"}, where file names tell the frames.
    """
    with wrap_parse_errors(file, "a JSON file of COCO keypoints"):
        content = json.loads(Path(file).read_text())
        if isinstance(content, dict):
            people, where = content["annotations"], f"{file}: categories"
            names = [kind["keypoints"] for kind in content["categories"] if "keypoints" in kind]
            check(len(names) == 1, where, f"expected one with keypoints, found {len(names)}")
            skeleton = find_skeleton(names[0], where)
            images = {image["id"]: Path(image["file_name"]).stem for image in content["images"]}
            sizes = {(image.get("width"), image.get("height")) for image in content["images"]}
        else:
            people, skeleton, sizes = content, COCO_17, {(None, None)}
            images = {person["image_id"]: str(person["image_id"]) for person in people}
        check(people, file, "there are no people in it")
        check(len(sizes) == 1, f"{file}: images", "they have different sizes")
        (size,) = sizes
        places = {image: place for place, image in enumerate(images)}
        rows = np.array([person["keypoints"] for person in people], np.float64)
        rows = rows.reshape(len(people), len(skeleton), 3)
        found = _detections(file, [places[person["image_id"]] for person in people], skeleton, rows)
    # Results have no entry for frames without people.
    first = 0 if isinstance(content, list) and 0 in images else None
    found = replace(found, files=tuple(images.values()), first_file=first)
    return replace(found, image_size=size) if all(size) else found


def read_mmpose(file: File) -> Detections:
    """The JSON of `MMPoseInferencer(...)(video, pred_out_dir=...)`, or of MMPose's demo scripts."""
    with wrap_parse_errors(file, "a JSON file of MMPose for a video"):
        content = json.loads(Path(file).read_text())
        # Demo scripts wrap the list of frames, and count from 1.
        first, frames = (1, content["instance_info"]) if isinstance(content, dict) else (0, content)
        people = [
            (frame["frame_id"] - first, person)
            for frame in frames
            for person in frame["instances"]
            # If nobody was detected, MMPose looks for the joints in the whole image.
            if not (person.get("bbox_score") == 1 and person["bbox"][0][:2] == [0, 0])
        ]
        check(people, file, f"nobody was detected in any of the {len(frames)} frames")
        points = np.array([person["keypoints"] for _, person in people], np.float64)
        confidence = np.array([person["keypoint_scores"] for _, person in people], np.float64)
    problem = f"expected {', '.join(map(str, _MMPOSE))} joints in 2D, found {points.shape[1:]}"
    remedy = "use the model human, body26 or wholebody"
    check(points.shape[2:] == (2,) and points.shape[1] in _MMPOSE, file, problem, remedy)
    skeleton = _MMPOSE[points.shape[1]]
    with wrap_parse_errors(file, "a file of MMPose with a score for each joint"):
        rows = np.dstack([points[:, : len(skeleton)], confidence[:, : len(skeleton)]])
    return replace(_detections(file, [t for t, _ in people], skeleton, rows), n_frames=len(frames))


def read_movement(file: File) -> Detections:
    """The netCDF4 to which movement converts 2D poses of DeepLabCut, SLEAP and others, in px."""
    with wrap_parse_errors(file, "a netCDF4 file of poses by movement"), open_unlocked(file) as h5:
        # Times are in seconds if the file has a frame rate.
        frames = np.rint(h5["time"][()] * h5.attrs.get("fps", 1)).astype(int)
        names = h5["keypoint" if "keypoint" in h5 else "keypoints"].asstr()[()].tolist()
        points = _transposed(h5["position"], "time", "individual", "keypoint", "space")
        confidence = _transposed(h5["confidence"], "time", "individual", "keypoint")
    _, n_people, n_joints, n_axes = points.shape
    check(n_axes == 2, f"{file}: position", f"expected x and y in px, found {n_axes} axes")
    # Some tools have no confidence.
    rows = np.c_[points, np.nan_to_num(confidence, nan=1)[..., None]].reshape(-1, n_joints, 3)
    skeleton = find_skeleton(names, f"{file}: keypoints")
    return _detections(file, frames.repeat(n_people), skeleton, rows)


def _transposed(dataset: h5py.Dataset, *axes: str) -> Float[np.ndarray, "..."]:
    """An array with its axes in this order. Older versions have some names in the plural."""
    found = [axis[0].name.strip("/").removesuffix("s") for axis in dataset.dims]
    return dataset[()].transpose([found.index(axis) for axis in axes]).astype(np.float64)


def read_openpose(folder: File) -> Detections:
    """OpenPose's `<video>_000000000012_keypoints.json`, or Pose2Sim's `<video>_000012.json`."""
    files = _files(folder, ("*_keypoints.json", "*.json"), "made by --write_json?")
    found = _of_files(folder, files, _openpose_people)
    largest = np.abs(found.points[found.confidence > 0]).max(initial=0)
    remedy = "run OpenPose with --keypoint_scale 0"
    check(largest > 1, folder, "coordinates from -1 to 1, px are needed", remedy)
    return replace(found, files=tuple(name.removesuffix("_keypoints") for name in found.files))


def read_ultralytics(folder: File) -> Detections:
    """YOLO's `.txt` files of `save_txt=True`, or `.json` files with the text of `to_json()`."""
    files = _files(folder, ("*.txt", "*.json"), "made with save_txt=True?")
    if files[0].suffix == ".json":
        return _of_files(folder, files, _ultralytics_json)
    found = _of_files(folder, files, _ultralytics_labels)
    # The files of a video are `<video>_1.txt`, `<video>_2.txt` and so on.
    of_video = all(re.fullmatch(r".*_[1-9]\d*", name) for name in found.files)
    return replace(found, normalized=True, first_file=1 if of_video else None)


def _files(folder: File, patterns: tuple[str, str], remedy: str) -> list[Path]:
    """The visible files that match the first pattern, or else the second."""
    check(Path(folder).is_dir(), folder, "no such folder")
    first, second = (sorted(Path(folder).glob(f"[!.]{pattern}")) for pattern in patterns)
    check(first or second, folder, f"no files {' or '.join(patterns)}", remedy)
    return first or second


def _of_files(folder: File, files: list[Path], read: Callable[[Path], _People]) -> Detections:
    """The detections in a folder with a file for each frame."""
    people = [(n, person) for n, path in enumerate(files) for person in read(path)]
    check(people, folder, f"nobody was detected in any of the {len(files)} files")
    sizes = {len(person) for _, person in people}
    check(len(sizes) == 1, folder, f"people of {sorted(sizes)} joints", "made by several models?")
    rows = np.stack([person for _, person in people])
    found = _detections(folder, [n for n, _ in people], (_OPENPOSE | _MMPOSE)[sizes.pop()], rows)
    return replace(found, files=tuple(path.stem for path in files))


def _openpose_people(path: Path) -> _People:
    with wrap_parse_errors(path, "a JSON file of OpenPose"):
        people = json.loads(path.read_text())["people"]
        numbers = [np.array(person["pose_keypoints_2d"], np.float64) for person in people]
        # Pose2Sim writes NaN for frames in which it failed.
        found = [joints.reshape(-1, 3) for joints in numbers if not np.isnan(joints).all()]
    for joints in found:
        problem = f"expected people of {', '.join(map(str, _OPENPOSE))} joints, found {len(joints)}"
        remedy = "run OpenPose with --model_pose BODY_25 or COCO, Pose2Sim with Body_with_feet"
        check(len(joints) in _OPENPOSE, path, problem, remedy)
    return found


def _ultralytics_labels(path: Path) -> _People:
    with wrap_parse_errors(path, "a label file of Ultralytics"):
        rows = [np.array(line.split(), np.float64) for line in path.read_text().splitlines()]
    for row in rows:
        problem = f"expected {_LINE} to {_LINE + 2} numbers per line, found {len(row)}"
        check(0 <= len(row) - _LINE <= 2, path, problem, "use a pose model, such as yolo11n-pose")
    return [row[_BOX:_LINE].reshape(-1, 3) for row in rows]


def _ultralytics_json(path: Path) -> _People:
    with wrap_parse_errors(path, "a JSON file of Ultralytics"):
        people = [person["keypoints"] for person in json.loads(path.read_text())]
        joints = [np.array([p["x"], p["y"], p["visible"]], np.float64).T for p in people]
    sizes = {len(person) for person in joints} - {len(COCO_17)}
    check(not sizes, path, f"expected people of {len(COCO_17)} joints, found {sizes}")
    return joints
