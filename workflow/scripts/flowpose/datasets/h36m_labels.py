"""Reading VideoPose3D's label files for Human3.6M (docs/paper.md, 11 and B16).

`data_3d_h36m.npz` has `positions_3d`: for each subject and action, joints (F, 32, 3), m, in world
coordinates; or, as the authors of the paper had them, in camera coordinates, with keys
`"<action>.<camera>"`. `data_2d_h36m_gt.npz` has `positions_2d`: for each subject and action, a list
with joints (F, 17 or 32, 2), px, of each camera. Anything else raises an InputError.
"""

from typing import Any, Literal

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File, Points2D
from flowpose.datasets.h36m_cameras import H36mCamera
from flowpose.datasets.h36m_names import (
    CAMERAS,
    SHIFTED_RECORDINGS,
    UNLABELLED_RECORDINGS,
    canonical_action,
)
from flowpose.errors import check
from flowpose.geometry.skeletons import Skeleton, convert_joints
from flowpose.geometry.vectors import is_finite, norm
from flowpose.io.npz import as_float_array, read_pickled
from flowpose.types.ground_truth import Labels

# Names as in Human3.6M's files. A star marks a joint that coincides with an earlier one.
H36M_32 = Skeleton.from_names(
    "pelvis r_hip r_knee r_ankle r_toe_base r_toe l_hip l_knee l_ankle l_toe_base l_toe pelvis* "
    "spine neck nose head neck* l_shoulder l_elbow l_wrist l_wrist* l_thumb l_hand l_hand* "
    "neck** r_shoulder r_elbow r_wrist r_wrist* r_thumb r_hand r_hand*"
)
# The 17 joints that VideoPose3D uses.
_KEPT = 0, 1, 2, 3, 6, 7, 8, 12, 13, 14, 15, 17, 18, 19, 25, 26, 27
H36M_17 = Skeleton(tuple(H36M_32.joints[i] for i in _KEPT))
# Skeletons by their number of joints, because label files have no names.
SKELETONS = {len(skeleton): skeleton for skeleton in (H36M_17, H36M_32)}

_PELVIS = H36M_32.index["pelvis"]
# Typical world positions of a pelvis, m: the distance from the origin, and the range of heights.
_WORLD_RADIUS, _WORLD_HEIGHT = 4.0, (-0.1, 1.5)
# Typical range of its depth in camera coordinates, m.
_CAMERA_DEPTH = (2.0, 9.0)
# Plausible range of a person's extent, m.
_SPAN = (0.4, 3.0)
# If the pelvis is always nearer to the origin than this, m, joints are relative to it.
_AT_ORIGIN = 1e-3
# Projected 3D labels agree with VideoPose3D's 2D labels to 0.001 px; those of other cameras are
# hundreds of px away.
_SAME_CAMERA_PX = 3.0
# Number of frames from which the camera is determined.
_FRAMES_COMPARED = 100

Positions = Float[np.ndarray, "F 32 3"]
CoordinateFrame = Literal["world", "camera"]


def read_labels(file: File, file_2d: File, *, subject: str, action: str, camera: str) -> Labels:
    """The labels of a recording in the coordinates of a camera, from both label files."""
    calibrated = H36mCamera(subject, camera)
    joints_3d, frame = read_labels_3d(file, subject, action, camera)
    views = read_labels_2d(file_2d, subject, action)
    source = f"{file} and {file_2d}: {subject} {action}"
    problem = f"3D labels of {len(joints_3d)} frames, 2D labels of {len(views[camera])}"
    remedy = "make both files from the same data"
    check(len(joints_3d) == len(views[camera]), source, problem, remedy)
    world = joints_3d if frame == "world" else calibrated.to_world(joints_3d)
    fitting = _fitting_camera(world, views[camera], subject, camera)
    where, remarks = f"{file_2d}: {subject} {action}", [f"the 3D labels are in {frame} coordinates"]
    if fitting:
        problem = f"the 2D labels in the place of camera {camera} are those of {fitting.name}"
        remedy = f"put the cameras in the order {', '.join(CAMERAS)}"
        check(fitting.name == camera, where, problem, remedy)
    else:
        problem = f"neither camera {camera} nor another one projects the 3D labels to the 2D labels"
        remedy = "are they of another subject, or in px of a video of another size?"
        check(frame == "camera", where, problem, remedy)
        remarks.append("no camera of Human3.6M projects the 3D labels to the 2D labels")
    if (subject, action) in SHIFTED_RECORDINGS:
        remarks.append(SHIFTED_RECORDINGS[subject, action])
    joints_3d = joints_3d if frame == "camera" else calibrated.from_world(joints_3d)
    size = fitting.size if fitting else None
    labels = source, joints_3d, H36M_32, views[camera], SKELETONS[views[camera].shape[1]]
    # Most videos are some frames longer; that of S9's "Waiting 1" is more than twice as long.
    return Labels(*labels, size, may_end_early=True, remarks=tuple(remarks))


def read_labels_3d(
    path: File, subject: str, action: str, camera: str
) -> tuple[Positions, CoordinateFrame]:
    """The joints of an action, m, and their coordinate system."""
    actions = _of_subject(path, "positions_3d", subject)
    keyed: CoordinateFrame = "camera" if any("." in key for key in actions) else "world"
    key = f"{action}.{camera}" if keyed == "camera" else action
    where = f"{path}: {subject} {key}"
    joints = _array(_of_action(actions, key, path, subject), (len(H36M_32), 3), where)
    found = coordinate_frame(joints, where)
    problem = f"expected {keyed} coordinates for this key, but the pelvis is in {found} coordinates"
    check(found == keyed, where, problem, "make the file again")
    return joints, keyed


def read_labels_2d(path: File, subject: str, action: str) -> dict[str, Points2D]:
    """The joints of an action, px, for each camera."""
    actions = _of_subject(path, "positions_2d", subject)
    found = _of_action(actions, action, path, subject)
    where = f"{path}: {subject} {action}"
    several = isinstance(found, list | tuple) or (isinstance(found, np.ndarray) and found.ndim > 0)
    views = list(found) if several else []
    problem = f"expected labels of {len(CAMERAS)} cameras, {', '.join(CAMERAS)}, found {len(views)}"
    check(len(views) == len(CAMERAS), where, problem)
    n = views[0].shape[1] if isinstance(views[0], np.ndarray) and views[0].ndim == 3 else 0
    check(n in SKELETONS, where, f"expected 17 or 32 joints, found {n}")
    return {
        camera: _array(view, (n, 2), f"{where}, camera {camera}")
        for camera, view in zip(CAMERAS, views, strict=True)
    }


def read_motions(path: File, subject: str) -> list[Float[np.ndarray, "_ 32 3"]]:
    """The joints of all actions of a subject in world coordinates, m, z up."""
    motions = []
    for action, value in _of_subject(path, "positions_3d", subject).items():
        where = f"{path}: {subject} {action}"
        motions.append(_array(value, (len(H36M_32), 3), where))
        in_world = coordinate_frame(motions[-1], where) == "world"
        check(in_world, where, "world coordinates are needed", "make the file from human36m.raw")
    return motions


def coordinate_frame(joints: Positions, where: object) -> CoordinateFrame:
    """The coordinate system of joints in m: is the pelvis's z a height in the room, or a depth?"""
    joints = joints[is_finite(joints[:, _PELVIS])]
    pelvis = joints[:, _PELVIS]
    check(len(pelvis) > 0, where, "the pelvis is known in no frame")
    problem = "the pelvis is at the origin in all frames: the labels are relative to it"
    remedy = "labels in world or camera coordinates are needed"
    check(float(np.abs(pelvis).max()) > _AT_ORIGIN, where, problem, remedy)
    span = np.median((np.nanmax(joints, axis=1) - np.nanmin(joints, axis=1)).max(-1))
    remedy = "labels in metres are needed, raw files in mm"
    check(_SPAN[0] <= span <= _SPAN[1], where, f"the joints span {span:.3g} m", remedy)
    x, y, z = np.median(pelvis, axis=0)
    if _CAMERA_DEPTH[0] <= z <= _CAMERA_DEPTH[1]:
        return "camera"
    in_room = _WORLD_HEIGHT[0] <= z <= _WORLD_HEIGHT[1] and np.hypot(x, y) <= _WORLD_RADIUS
    neither = "which is neither in the middle of the room nor a few metres in front of a camera"
    check(in_room, where, f"the pelvis is mostly at ({x:.3g}, {y:.3g}, {z:.3g}), {neither}")
    return "world"


def _fitting_camera(
    world: Positions, pixels: Points2D, subject: str, expected: str
) -> H36mCamera | None:
    """The camera that projects world joints to these px. The expected one is tried first."""
    some = slice(None, None, max(1, len(world) // _FRAMES_COMPARED))
    joints = convert_joints(world[some], H36M_32, SKELETONS[pixels.shape[1]])
    for name in sorted(CAMERAS, key=lambda name: name != expected):
        camera = H36mCamera(subject, name)
        projected = camera.project(camera.from_world(joints))
        distances = norm(projected - pixels[some])
        if np.median(distances[np.isfinite(distances)]) < _SAME_CAMERA_PX:
            return camera
    return None


def _of_subject(path: File, name: str, subject: str) -> dict[str, object]:
    """The labels of a subject, by the canonical names of the actions."""
    subjects, where = read_pickled(path, name), f"{path}: {name}"
    check(isinstance(subjects, dict), where, "expected labels by subject and action")
    found = ", ".join(map(str, subjects))
    problem = f"expected labels of subject {subject}, found those of {found}"
    check(isinstance(subjects.get(subject), dict), where, problem)
    return {canonical_action(str(key)): value for key, value in subjects[subject].items()}


def _of_action(actions: dict[str, object], key: str, path: File, subject: str) -> Any:
    reason = UNLABELLED_RECORDINGS.get((subject, key.partition(".")[0]))
    why = f": {reason} (leave the sequence out)" if reason else ""
    found = ", ".join(sorted(actions))
    check(key in actions, path, f"no labels of {subject} {key}{why}; found those of {found}")
    return actions[key]


def _array(value: object, tail: tuple[int, int], where: str) -> Float[np.ndarray, "F K d"]:
    joints = as_float_array(value, where, "frames", *tail)
    check(np.isfinite(joints).any(), where, "no joint is known")
    return joints
