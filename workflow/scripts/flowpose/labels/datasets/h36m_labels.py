"""Read Human3.6M's ground truth from VideoPose3D's two label files.

`data_3d_h36m.npz` has the entry `positions_3d`: for each subject and action, the joints in metres,
shape (F, 32, 3). VideoPose3D stores them in world coordinates. Arko et al. (2022) stored them in
camera coordinates instead, under the keys `"<action>.<camera>"`. Both forms are accepted
(docs/reference/authors-code.md, section 11).

`data_2d_h36m_gt.npz` has the entry `positions_2d`: for each subject and action, a list with the
joints in each of the four cameras, in pixels, shape (F, 17 or 32, 2).
"""

from typing import Any, Literal

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File, Points2D
from flowpose.errors import Message, check
from flowpose.geometry.skeletons import HUMAN36M_17, Skeleton, convert_joints
from flowpose.geometry.vectors import is_finite, norm
from flowpose.io.npz import as_float_array
from flowpose.io.pickles import read_pickled
from flowpose.labels.datasets.h36m_cameras import H36mCamera
from flowpose.labels.datasets.h36m_names import (
    CAMERAS,
    SHIFTED_RECORDINGS,
    UNLABELLED_RECORDINGS,
    canonical_action,
)
from flowpose.types.ground_truth import Labels

# Names as in Human3.6M's files. A star marks a joint that coincides with an earlier one.
H36M_32 = Skeleton.from_names(
    "pelvis r_hip r_knee r_ankle r_toe_base r_toe l_hip l_knee l_ankle l_toe_base l_toe pelvis* "
    "spine neck nose head neck* l_shoulder l_elbow l_wrist l_wrist* l_thumb l_hand l_hand* "
    "neck** r_shoulder r_elbow r_wrist r_wrist* r_thumb r_hand r_hand*"
)
# The label files do not name their joints, so the number of joints identifies the skeleton.
SKELETONS_BY_SIZE = {len(skeleton): skeleton for skeleton in (HUMAN36M_17, H36M_32)}

_PELVIS = H36M_32.index["pelvis"]
# In world coordinates, the pelvis is within this horizontal distance of the room's centre,
_MAX_WORLD_RADIUS_M = 4.0
# and between these heights above the floor.
_MIN_WORLD_HEIGHT_M = -0.1
_MAX_WORLD_HEIGHT_M = 1.5
# In camera coordinates, it is between these depths.
_MIN_CAMERA_DEPTH_M = 2.0
_MAX_CAMERA_DEPTH_M = 9.0
# The longest side of a person's bounding box. Other values indicate a wrong unit.
_MIN_EXTENT_M = 0.4
_MAX_EXTENT_M = 3.0
# If the pelvis never moves farther from the origin, the labels are root-relative.
_ROOT_RELATIVE_TOLERANCE_M = 1e-3
# With the right camera, the projected 3D labels agree with the 2D labels to 0.001 px. With another
# one, the error is hundreds of px.
_MAX_REPROJECTION_ERROR_PX = 3.0
# About this many frames are enough to identify the camera.
_N_FRAMES_COMPARED = 100

RawJoints = Float[np.ndarray, "F 32 3"]  # m
CoordinateFrame = Literal["world", "camera"]


def read_h36m_labels(
    file: File, file_2d: File, *, subject: str, action: str, camera: str
) -> Labels:
    """Read the ground-truth joints of one Human3.6M video from VideoPose3D's two label files.

    The 3D labels are also projected into the image, to verify that the 2D labels belong to the
    given camera.

    Args:
        file: The 3D labels, `data_3d_h36m.npz`.
        file_2d: The 2D labels, `data_2d_h36m_gt.npz`.
        subject: The subject, such as "S9".
        action: The action with VideoPose3D's name, such as "Walking 1".
        camera: The camera's ID, such as "60457274".

    Returns:
        The 32 joints in metres in camera coordinates, and 17 or 32 joints in pixels of the video.

    Raises:
        InputError: A file is malformed or lacks the recording, or the two files do not fit each
            other.
    """
    calibration = H36mCamera(subject, camera)
    joints_3d, coordinates = _read_labels_3d(file, subject, action, camera)
    joints_2d = _read_labels_2d(file_2d, subject, action)[camera]
    source = f"{file} and {file_2d}: {subject} {action}"
    problem = f"the 3D labels have {len(joints_3d)} frames, but the 2D labels {len(joints_2d)}"
    check(len(joints_3d) == len(joints_2d), source, problem, "make both files from the same data")
    if coordinates == "world":
        joints_world = joints_3d
        joints_camera = calibration.from_world(joints_3d)
    else:
        joints_world = calibration.to_world(joints_3d)
        joints_camera = joints_3d

    remarks: list[Message] = [f"the 3D labels are in {coordinates} coordinates"]
    matching_camera = _identify_camera(joints_world, joints_2d, subject, camera)
    _check_camera(matching_camera, camera, coordinates, f"{file_2d}: {subject} {action}")
    if matching_camera is None:
        remark: Message = "no camera of Human3.6M projects the 3D labels to the 2D labels"
        remarks.append(remark)
    if (subject, action) in SHIFTED_RECORDINGS:
        remarks.append(SHIFTED_RECORDINGS[subject, action])
    return Labels(
        source=source,
        joints_3d=joints_camera,
        skeleton_3d=H36M_32,
        joints_2d=joints_2d,
        skeleton_2d=SKELETONS_BY_SIZE[joints_2d.shape[1]],
        video_size=None if matching_camera is None else matching_camera.size,
        # Most videos are some frames longer; that of S9's "Waiting 1" is more than twice as long.
        may_end_early=True,
        remarks=tuple(remarks),
    )


def _check_camera(
    matching: H36mCamera | None, camera: str, coordinates: CoordinateFrame, where: str
) -> None:
    """Raise an InputError if Human3.6M's 2D labels belong to another camera than the requested."""
    if matching is None:
        problem = f"neither camera {camera} nor another one projects the 3D labels to the 2D labels"
        remedy = "use 2D labels of the same subject, in px of the original resolution"
        # Labels in camera coordinates need no calibration, so they remain usable.
        check(coordinates == "camera", where, problem, remedy)
    else:
        problem = f"the 2D labels listed for camera {camera} belong to {matching.name}"
        remedy = f"put the cameras in the order {', '.join(CAMERAS)} in the 2D label file"
        check(matching.name == camera, where, problem, remedy)


def infer_coordinate_frame(joints: RawJoints, where: object) -> CoordinateFrame:
    """Infer whether Human3.6M's 3D joints are in world coordinates or in camera coordinates.

    The median z of the pelvis decides. In world coordinates it is a height of at most 1.5 m, and in
    camera coordinates a depth of 2 to 9 m.

    Args:
        joints: The data set's 32 joints in metres, shape (F, 32, 3), with NaN where they are
            missing.
        where: The file and the recording, for error messages.

    Returns:
        "world" or "camera".

    Raises:
        InputError: The joints are relative to the pelvis, are not in metres, or are implausible in
            both coordinate systems.
    """
    joints = joints[is_finite(joints[:, _PELVIS])]
    pelvis = joints[:, _PELVIS]
    check(len(pelvis) > 0, where, "the pelvis is missing (NaN) in every frame; check this file")
    is_root_relative = float(np.abs(pelvis).max()) <= _ROOT_RELATIVE_TOLERANCE_M
    problem = "the pelvis is at the origin in all frames: the labels are relative to it"
    check(not is_root_relative, where, problem, "use labels in world or camera coordinates")
    box_sizes = np.nanmax(joints, axis=1) - np.nanmin(joints, axis=1)
    extent = np.median(box_sizes.max(-1))
    problem = f"the joints span {extent:.3g} m, which is not the size of a person"
    remedy = "label files must be in metres, and raw files in mm"
    check(_MIN_EXTENT_M <= extent <= _MAX_EXTENT_M, where, problem, remedy)
    x, y, z = np.median(pelvis, axis=0)
    if _MIN_CAMERA_DEPTH_M <= z <= _MAX_CAMERA_DEPTH_M:
        return "camera"
    is_above_floor = _MIN_WORLD_HEIGHT_M <= z <= _MAX_WORLD_HEIGHT_M
    problem = f"the pelvis is mostly at ({x:.3g}, {y:.3g}, {z:.3g}) m, which is implausible"
    remedy = "store the joints in metres, in Human3.6M's world or camera coordinates"
    check(is_above_floor and np.hypot(x, y) <= _MAX_WORLD_RADIUS_M, where, problem, remedy)
    return "world"


def _read_labels_3d(
    path: File, subject: str, action: str, camera: str
) -> tuple[RawJoints, CoordinateFrame]:
    """Read the 3D joints of one Human3.6M recording from `data_3d_h36m.npz`, as stored.

    Returns:
        The joints in metres, shape (F, 32, 3), and their coordinate system, "world" or "camera". A
        file in camera coordinates has one array per camera, of which `camera` selects one.
    """
    actions = read_subject(path, "positions_3d", subject)
    expected: CoordinateFrame = "camera" if any("." in key for key in actions) else "world"
    key = f"{action}.{camera}" if expected == "camera" else action
    where = f"{path}: {subject} {key}"
    joints = validate_joints(_get_action(actions, key, path, subject), (len(H36M_32), 3), where)
    actual = infer_coordinate_frame(joints, where)
    problem = f"this name implies {expected} coordinates, but the joints are in {actual} ones"
    check(actual == expected, where, problem, "create the label file again from the raw data")
    return joints, expected


def _read_labels_2d(path: File, subject: str, action: str) -> dict[str, Points2D]:
    """Read the 2D joints of one Human3.6M action from `data_2d_h36m_gt.npz`, for all four cameras.

    Returns:
        By camera ID, the joints in pixels of the video, shape (F, 17 or 32, 2).
    """
    entry = _get_action(read_subject(path, "positions_2d", subject), action, path, subject)
    where = f"{path}: {subject} {action}"
    is_array = isinstance(entry, np.ndarray) and entry.ndim > 0
    views = list(entry) if is_array or isinstance(entry, list | tuple) else []
    problem = f"expected labels of {len(CAMERAS)} cameras, {', '.join(CAMERAS)}, found {len(views)}"
    check(len(views) == len(CAMERAS), where, problem, "store one array of 2D joints per camera")
    n_joints = views[0].shape[1] if isinstance(views[0], np.ndarray) and views[0].ndim == 3 else 0
    problem = f"expected 17 or 32 joints, found {n_joints}"
    check(n_joints in SKELETONS_BY_SIZE, where, problem, "use VideoPose3D's data_2d_h36m_gt.npz")
    return {
        camera: validate_joints(view, (n_joints, 2), f"{where}, camera {camera}")
        for camera, view in zip(CAMERAS, views, strict=True)
    }


def _identify_camera(
    joints_world: RawJoints, joints_2d: Points2D, subject: str, expected: str
) -> H36mCamera | None:
    """Find which of a Human3.6M subject's four cameras projects the 3D labels onto the 2D labels.

    A camera matches if its median reprojection error is below 3 pixels. The camera with the ID
    `expected` is tried first, and the result is None if no camera matches.
    """
    step = max(1, len(joints_world) // _N_FRAMES_COMPARED)
    joints = convert_joints(joints_world[::step], H36M_32, SKELETONS_BY_SIZE[joints_2d.shape[1]])
    for name in (expected, *(other for other in CAMERAS if other != expected)):
        camera = H36mCamera(subject, name)
        errors = norm(camera.project(camera.from_world(joints)) - joints_2d[::step])
        if np.median(errors[np.isfinite(errors)]) < _MAX_REPROJECTION_ERROR_PX:
            return camera
    return None


def read_subject(path: File, entry_name: str, subject: str) -> dict[str, object]:
    """Load all labels of one Human3.6M subject from one of VideoPose3D's label files.

    Args:
        path: The file `data_3d_h36m.npz` or `data_2d_h36m_gt.npz`.
        entry_name: The entry of that file: "positions_3d" or "positions_2d", respectively.
        subject: The subject, such as "S9".

    Returns:
        The labels of each action as they are stored, not yet validated. The keys are the action
        names in VideoPose3D's spelling.

    Raises:
        InputError: The file is malformed, or lacks the subject.
    """
    subjects = read_pickled(path, entry_name)
    where = f"{path}: {entry_name}"
    problem = "expected a dictionary of labels by subject and action"
    check(isinstance(subjects, dict), where, problem, "use a label file in VideoPose3D's format")
    available = ", ".join(map(str, subjects))
    problem = f"expected labels of subject {subject}, found those of {available}"
    check(isinstance(subjects.get(subject), dict), where, problem, "choose one of these subjects")
    return {canonical_action(str(key)): value for key, value in subjects[subject].items()}


def _get_action(actions: dict[str, object], key: str, path: File, subject: str) -> Any:
    """Look up one action in a Human3.6M subject's labels, and raise an InputError if it is missing.

    `key` is the action's name, followed by ".<camera>" for labels in camera coordinates. `path` and
    `subject` are used for the message, which lists the available actions.
    """
    reason = UNLABELLED_RECORDINGS.get((subject, key.partition(".")[0]))
    explanation = f": {reason} (leave the sequence out)" if reason else ""
    available = ", ".join(sorted(actions))
    problem = f"no labels of {subject} {key}{explanation}; found those of {available}"
    check(key in actions, path, problem)
    return actions[key]


def validate_joints(
    value: object, frame_shape: tuple[int, int], where: str
) -> Float[np.ndarray, "F K d"]:
    """Check that a value from a label file is an array of joints that are not all missing.

    Args:
        value: The object that was read from the file.
        frame_shape: The expected shape of one frame: the number of joints K, and of coordinates d.
        where: The file and the recording, for error messages.

    Returns:
        The joints as a float array of shape (F, K, d).

    Raises:
        InputError: The value is not a numeric array of this shape, or has no finite element.
    """
    joints = as_float_array(value, where, "frames", *frame_shape)
    problem = "all joints are missing: every coordinate is NaN or infinite"
    check(np.isfinite(joints).any(), where, problem, "download or create this file again")
    return joints
