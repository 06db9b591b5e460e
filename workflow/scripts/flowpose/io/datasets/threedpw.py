"""Readers of 3DPW (von Marcard et al., ECCV 2018); see docs/benchmarks.md.

`sequenceFiles/<split>/<name>.pkl` is a dictionary that Python 2 has pickled. Its lists have an item
for each of one or two people, and their arrays a row for each image. No real file was at hand: the
format is that which the dataset's README and public loaders describe.
"""

from dataclasses import dataclass
from typing import Any

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File
from flowpose.errors import check, format_count, wrap_parse_errors
from flowpose.geometry.skeletons import METRO_14, OPENPOSE_18, SMPL_24, convert_joints
from flowpose.geometry.vectors import mask_points
from flowpose.io.npz import as_float_array, read_pickle
from flowpose.types.ground_truth import Labels

_KEYS = ("jointPositions", "poses2d", "campose_valid", "cam_poses", "cam_intrinsics")


@dataclass(frozen=True)
class Recording:
    """The labels of P people in F images, as METRO_14 joints. Missing joints are NaN.

    Attributes:
        joints_3d: In the axes of each image's camera, m, shape (P, F, 14, 3). They are missing
            where `campose_valid` is 0.
        joints_2d: Their projections, px, shape (P, F, 14, 2).
        keypoints: The dataset's detections of the same people, px, shape (P, F, 14, 2).
        intrinsics: fx, fy, cx, cy in px.
    """

    joints_3d: Float[np.ndarray, "P F 14 3"]
    joints_2d: Float[np.ndarray, "P F 14 2"]
    keypoints: Float[np.ndarray, "P F 14 2"]
    intrinsics: tuple[float, ...]


def read_recording(file: File) -> Recording:
    """Read the labels of all people from the `.pkl` of a sequence of 3DPW.

    Raises:
        InputError: The file is damaged, or an array is missing or has a wrong shape.
    """
    data: Any = read_pickle(file)
    lacking = [key for key in _KEYS if not isinstance(data, dict) or key not in data]
    check(not lacking, file, f"not a sequence of 3DPW: it lacks {', '.join(lacking)}")
    matrix = as_float_array(data["cam_intrinsics"], f"{file}: cam_intrinsics", 3, 3)
    intrinsics = matrix[[0, 1, 0, 1], [0, 1, 2, 2]]
    problem = f"expected fx, fy, cx and cy above 0, found {intrinsics}"
    check((np.isfinite(intrinsics) & (intrinsics > 0)).all(), f"{file}: cam_intrinsics", problem)
    to_camera = as_float_array(data["cam_poses"], f"{file}: cam_poses", "frames", 4, 4)

    def read_people_array(key: str, people: int | str, *shape: int) -> np.ndarray:
        with wrap_parse_errors(file, "a list with an array for each person", name=f"{file}: {key}"):
            arrays = np.stack(data[key])
        return as_float_array(arrays, f"{file}: {key}", people, len(to_camera), *shape)

    world = read_people_array("jointPositions", "people", 3 * len(SMPL_24))
    is_valid = read_people_array("campose_valid", len(world)) > 0
    detections = read_people_array("poses2d", len(world), 3, len(OPENPOSE_18)).mT

    world = convert_joints(world.reshape(len(world), -1, len(SMPL_24), 3), SMPL_24, METRO_14)
    joints_3d = world @ to_camera[:, :3, :3].mT + to_camera[:, None, :3, 3]
    joints_3d = mask_points(joints_3d, is_valid[..., None])
    in_front = mask_points(joints_3d, joints_3d[..., 2] > 0)
    joints_2d = in_front[..., :2] / in_front[..., 2:] * intrinsics[:2] + intrinsics[2:]
    keypoints = mask_points(detections[..., :2], detections[..., 2] > 0)
    keypoints = convert_joints(keypoints, OPENPOSE_18, METRO_14)
    return Recording(joints_3d, joints_2d, keypoints, tuple(intrinsics.tolist()))


def read_3dpw_labels(file: File, person_id: int) -> Labels:
    """Read SMPL's joints of one person from a `.pkl` of 3DPW.

    Args:
        person_id: The place of the person in the file's lists, from 0.

    Returns:
        The METRO_14 joints in the axes of each image's camera, m, and their projections in px.
        Both are NaN where `campose_valid` is 0.

    Raises:
        InputError: The file is malformed, or has no such person.
    """
    recording = read_with_person(file, person_id)
    return Labels(
        source=f"{file}: jointPositions",
        joints_3d=recording.joints_3d[person_id],
        skeleton_3d=METRO_14,
        joints_2d=recording.joints_2d[person_id],
        skeleton_2d=METRO_14,
    )


def read_with_person(file: File, person_id: int) -> Recording:
    """Read a recording, and raise an InputError unless it has this person."""
    recording = read_recording(file)
    n_people = len(recording.joints_3d)
    problem = f"no person_id {person_id}: the file has {format_count(n_people, 'person', 'people')}"
    check(person_id < n_people, file, problem, "they are numbered from 0")
    return recording
