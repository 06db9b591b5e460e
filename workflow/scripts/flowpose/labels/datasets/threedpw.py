"""Read the ground truth of the data set 3DPW (von Marcard et al., ECCV 2018).

Each file `sequenceFiles/<split>/<name>.pkl` is a dictionary pickled by Python 2. Its lists have an
item for each of the one or two people, and each item is an array with a row for each image.

This reader has not been tested on a real file. It follows the format described by the data set's
README and by public loaders. See docs/explanations/benchmarks.md for how to use 3DPW.
"""

from dataclasses import dataclass
from typing import Any

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File
from flowpose.errors import check, format_count, wrap_parse_errors
from flowpose.geometry.skeletons import METRO_14, OPENPOSE_18, SMPL_24, convert_joints
from flowpose.geometry.vectors import mask_points
from flowpose.io.npz import as_float_array
from flowpose.io.pickles import read_pickle
from flowpose.types.ground_truth import Labels

_KEYS = ("jointPositions", "poses2d", "campose_valid", "cam_poses", "cam_intrinsics")


@dataclass(frozen=True)
class Recording:
    """The ground truth of one 3DPW sequence, with P people in F images.

    All joints are converted to the 14 joints of the skeleton METRO_14. Missing joints are NaN.

    Attributes:
        joints_3d: The 3D joints in metres, in the camera coordinates of each image, shape (P, F,
            14, 3). They are NaN where the data set marks the camera pose as invalid
            (`campose_valid` is 0).
        joints_2d: The projections of the 3D joints in pixels, shape (P, F, 14, 2).
        keypoints: The 2D detections that the data set provides for the same people, in pixels,
            shape (P, F, 14, 2).
        intrinsics: The camera's focal lengths and principal point (fx, fy, cx, cy) in pixels.
    """

    joints_3d: Float[np.ndarray, "P F 14 3"]
    joints_2d: Float[np.ndarray, "P F 14 2"]
    keypoints: Float[np.ndarray, "P F 14 2"]
    intrinsics: tuple[float, ...]


def read_recording(file: File) -> Recording:
    """Read the ground-truth joints of all people in one sequence of the data set 3DPW.

    Args:
        file: The sequence's `.pkl` file, from the data set's folder `sequenceFiles`.

    Returns:
        The 3D joints in camera coordinates, their 2D projections, the data set's 2D detections, and
        the camera's intrinsics.

    Raises:
        InputError: The file is damaged, or an array is missing or has the wrong shape.
    """
    data: Any = read_pickle(file)
    lacking = [key for key in _KEYS if not isinstance(data, dict) or key not in data]
    problem = f"not a sequence of 3DPW: it lacks the entries {', '.join(lacking)}"
    check(not lacking, file, problem, "give a .pkl file from 3DPW's folder sequenceFiles")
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
    """Read the ground-truth SMPL joints of one person from a `.pkl` file of 3DPW.

    Args:
        file: The sequence's `.pkl` file, from the data set's folder `sequenceFiles`.
        person_id: The person's index in the file, counted from 0.

    Returns:
        The 14 joints of METRO_14 in metres, in the camera coordinates of each image, and their
        projections in pixels. Both are NaN where the data set marks the camera pose as invalid.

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
    """Read the ground truth of a 3DPW sequence, and check that it contains a given person.

    Args:
        file: The sequence's `.pkl` file, from the data set's folder `sequenceFiles`.
        person_id: The index of the required person in the file, counted from 0.

    Returns:
        The ground truth of all people in the sequence, not only of the required one.

    Raises:
        InputError: The file is malformed, or has no such person.
    """
    recording = read_recording(file)
    n_people = len(recording.joints_3d)
    problem = f"no person_id {person_id}: the file has {format_count(n_people, 'person', 'people')}"
    check(person_id < n_people, file, problem, "they are numbered from 0")
    return recording
