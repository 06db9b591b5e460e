"""The skeletons of Human3.6M's labels."""

from collections.abc import Mapping
from pathlib import Path
from typing import Literal

import numpy as np
from jaxtyping import Float, Float32

from flowpose.datasets.h36m_cameras import Camera, camera_of
from flowpose.datasets.h36m_names import CAMERAS, SHIFTED, UNLABELLED, canonical_action
from flowpose.errors import InputError, check
from flowpose.npz import read_pickled
from flowpose.pose.skeletons import Skeleton
from flowpose.pose.truth_file import Labels
from flowpose.storage.whole_files import replacing

# Names as in Human3.6M's files. A star marks a joint that coincides with an earlier one.
H36M_32 = Skeleton.of(
    "h36m_32",
    "pelvis r_hip r_knee r_ankle r_toe_base r_toe l_hip l_knee l_ankle l_toe_base l_toe pelvis* "
    "spine neck nose head neck* l_shoulder l_elbow l_wrist l_wrist* l_thumb l_hand l_hand* "
    "neck** r_shoulder r_elbow r_wrist r_wrist* r_thumb r_hand r_hand*",
)
# The 17 joints that VideoPose3D uses.
H36M_17 = Skeleton(
    "h36m_17",
    tuple(H36M_32.joints[i] for i in (0, 1, 2, 3, 6, 7, 8, 12, 13, 14, 15, 17, 18, 19, 25, 26, 27)),
)
# Skeletons by their number of joints, because label files have no names.
SKELETONS = {len(skeleton): skeleton for skeleton in (H36M_17, H36M_32)}

CoordinateFrame = Literal["world", "camera"]

_PELVIS = H36M_32.index["pelvis"]
# Typical world positions of a pelvis, m: the distance from the origin, and the range of heights.
_WORLD_RADIUS = 4.0
_WORLD_HEIGHT = (-0.1, 1.5)
# Typical range of its depth in camera coordinates, m.
_CAMERA_DEPTH = (2.0, 9.0)
# Plausible range of a person's extent, m.
_SPAN = (0.4, 3.0)
# If the pelvis is always nearer to the origin than this, m, joints are relative to it.
_AT_ORIGIN = 1e-3


def coordinate_frame(joints: Float[np.ndarray, "F 32 3"], where: object) -> CoordinateFrame:
    """The coordinate system of joints, according to the typical position of the pelvis.

    In world coordinates, z is the height above the floor, and the origin is in the middle of the
    room. In camera coordinates, z is the depth.

    Args:
        where: the file and field, for errors.

    Raises:
        InputError: joints are relative to the pelvis, not in m, or in other coordinates.
    """
    joints = joints[np.isfinite(joints[:, _PELVIS]).all(-1)]
    pelvis = joints[:, _PELVIS]
    check(len(pelvis) > 0, where, "the pelvis is known in no frame")
    check(
        float(np.abs(pelvis).max()) > _AT_ORIGIN,
        where,
        "the pelvis is at the origin in all frames: the labels are relative to it",
        "labels in world or camera coordinates are needed",
    )
    span = np.median((np.nanmax(joints, axis=1) - np.nanmin(joints, axis=1)).max(-1))
    check(
        bool(_SPAN[0] <= span <= _SPAN[1]),
        where,
        f"the joints span {span:.3g} m",
        "labels in metres are needed, raw files in mm",
    )
    x, y, z = np.median(pelvis, axis=0)
    if _CAMERA_DEPTH[0] <= z <= _CAMERA_DEPTH[1]:
        return "camera"
    if _WORLD_HEIGHT[0] <= z <= _WORLD_HEIGHT[1] and np.hypot(x, y) <= _WORLD_RADIUS:
        return "world"
    raise InputError(
        f"{where}: the pelvis is mostly at ({x:.3g}, {y:.3g}, {z:.3g}), which is neither in the "
        "middle of the room nor a few metres in front of a camera"
    )


# By subject and action: joints in world coordinates, m.
Positions = Mapping[str, Mapping[str, Float32[np.ndarray, "F 32 3"]]]


def write_labels_3d(path: Path | str, positions: Positions) -> None:
    """Write `data_3d_h36m.npz`."""
    plain = {subject: dict(actions) for subject, actions in positions.items()}
    with replacing(path) as temporary, temporary.open("wb") as stream:
        np.savez_compressed(stream, positions_3d=np.array(plain, object))


def write_labels_2d(path: Path | str, positions: Positions, skeleton: Skeleton = H36M_17) -> None:
    """Write `data_2d_h36m_gt.npz`: the joints projected to the four cameras.

    Args:
        skeleton: the joints to project, H36M_17 or H36M_32.
    """
    kept = [H36M_32.index[joint] for joint in skeleton.joints]
    projected = {
        subject: {action: _views(joints[:, kept], subject) for action, joints in actions.items()}
        for subject, actions in positions.items()
    }
    sides = (
        [i for i, name in enumerate(skeleton.joints) if name.startswith(s)] for s in ("l_", "r_")
    )
    metadata = {"num_joints": len(skeleton), "keypoints_symmetry": list(sides)}
    with replacing(path) as temporary, temporary.open("wb") as stream:
        np.savez_compressed(
            stream,
            positions_2d=np.array(projected, object),
            metadata=np.array(metadata, object),
        )


def labelled(positions: Positions) -> Positions:
    """Remove the actions that VideoPose3D leaves out (docs/reference.md, B17)."""
    return {
        subject: {a: joints for a, joints in actions.items() if (subject, a) not in UNLABELLED}
        for subject, actions in positions.items()
    }


def read_labels_3d(
    path: Path | str, subject: str, action: str, camera: str
) -> tuple[Float[np.ndarray, "F 32 3"], CoordinateFrame]:
    """The joints of an action, m, and their coordinate system.

    Raises:
        InputError: the file is not a label file, lacks the action or camera, or has joints in other
            coordinates than its keys say.
    """
    actions = _of_subject(path, "positions_3d", subject)
    keyed: CoordinateFrame = "camera" if any("." in key for key in actions) else "world"
    key = f"{action}.{camera}" if keyed == "camera" else action
    where = f"{path}: {subject} {key}"
    joints = _array(_of_action(actions, key, path, subject), (len(H36M_32), 3), where)
    found = coordinate_frame(joints, where)
    check(
        found == keyed,
        where,
        f"expected {keyed} coordinates according to the key, but the pelvis seems to be in {found} "
        "coordinates",
        "make the file again",
    )
    return joints, keyed


def read_motions(path: Path | str, subject: str) -> list[Float[np.ndarray, "_ 32 3"]]:
    """The joints of all actions of a subject in world coordinates, m, z up.

    Raises:
        InputError: the file is not a label file, lacks the subject, or has camera coordinates.
    """
    motions = []
    for action, value in _of_subject(path, "positions_3d", subject).items():
        where = f"{path}: {subject} {action}"
        motions.append(_array(value, (len(H36M_32), 3), where))
        in_world = coordinate_frame(motions[-1], where) == "world"
        check(in_world, where, "world coordinates are needed", "make the file from human36m.raw")
    return motions


def read_labels_2d(
    path: Path | str, subject: str, action: str
) -> dict[str, Float[np.ndarray, "F K 2"]]:
    """The joints of an action, px, for each camera.

    Raises:
        InputError: the file is not a label file, lacks the action or a camera, or has neither
            Human3.6M's 32 joints nor VideoPose3D's 17.
    """
    actions = _of_subject(path, "positions_2d", subject)
    found = _of_action(actions, action, path, subject)
    where = f"{path}: {subject} {action}"
    several = isinstance(found, list | tuple) or (isinstance(found, np.ndarray) and found.ndim > 0)
    views: list = list(found) if several else []  # type: ignore[call-overload]
    check(
        len(views) == len(CAMERAS),
        where,
        f"expected labels of {len(CAMERAS)} cameras, {', '.join(CAMERAS)}, found {len(views)}",
    )
    n = views[0].shape[1] if isinstance(views[0], np.ndarray) and views[0].ndim == 3 else 0
    check(n in SKELETONS, where, f"expected 17 or 32 joints, found {n}")
    return {
        camera: _array(view, (n, 2), f"{where}, camera {camera}")
        for camera, view in zip(CAMERAS, views, strict=True)
    }


def _views(
    joints: Float32[np.ndarray, "F K 3"], subject: str
) -> list[Float32[np.ndarray, "F K 2"]]:
    """Project world joints to the four cameras of a subject, px."""
    cameras = [camera_of(subject, name) for name in CAMERAS]
    return [camera.project(camera.from_world(joints)) for camera in cameras]


def _of_subject(path: Path | str, name: str, subject: str) -> dict[str, object]:
    """The labels of a subject, by the canonical names of the actions."""
    subjects = read_pickled(path, name)
    if not isinstance(subjects, dict):
        raise InputError(f"{path}: {name}: expected labels by subject and action")
    actions = subjects.get(subject)
    if not isinstance(actions, dict):
        raise InputError(
            f"{path}: {name}: expected labels of subject {subject}, found those of "
            f"{', '.join(map(str, subjects))}"
        )
    return {canonical_action(str(key)): value for key, value in actions.items()}


def _of_action(actions: dict[str, object], key: str, path: Path | str, subject: str) -> object:
    if key not in actions:
        reason = UNLABELLED.get((subject, key.partition(".")[0]))
        raise InputError(
            f"{path}: no labels of {subject} {key}"
            + (f": {reason} (leave the sequence out)" if reason else "")
            + f"; found those of {', '.join(sorted(actions))}"
        )
    return actions[key]


def _array(value: object, tail: tuple[int, int], where: str) -> Float[np.ndarray, "F K d"]:
    found = f"{value.dtype} of shape {value.shape}" if isinstance(value, np.ndarray) else value
    if not isinstance(value, np.ndarray) or value.ndim != 3 or value.dtype.kind != "f":
        raise InputError(
            f"{where}: expected an array of (frames, joints, {tail[1]}), found {found}"
        )
    check(
        value.shape[1:] == tail and bool(np.isfinite(value).any()),
        where,
        f"expected known joints of shape (frames, {tail[0]}, {tail[1]}), found {found}",
    )
    return value


# Projected 3D labels agree with VideoPose3D's 2D labels to 0.001 px; those of other cameras are
# hundreds of px away.
_SAME_CAMERA_PX = 3.0
# Number of frames from which the camera is determined.
_FRAMES_COMPARED = 100


def read_labels(
    file: Path | str, file_2d: Path | str, *, subject: str, action: str, camera: str
) -> Labels:
    """The labels of a recording, in camera coordinates.

    Args:
        file: data_3d_h36m.npz, in world or camera coordinates (see `label_files`).
        file_2d: data_2d_h36m_gt.npz.
        action: the canonical name.
        camera: its id.

    Raises:
        InputError: a file is damaged, is not a label file, or lacks the subject, action or camera;
            the two have different lengths; or the 2D labels are those of another camera.
    """
    calibrated = camera_of(subject, camera)
    joints_3d, frame = read_labels_3d(file, subject, action, camera)
    views = read_labels_2d(file_2d, subject, action)
    source = f"{file} and {file_2d}: {subject} {action}"
    check(
        len(joints_3d) == len(views[camera]),
        source,
        f"3D labels of {len(joints_3d)} frames, 2D labels of {len(views[camera])}",
        "make both files from the same data",
    )
    skeleton = SKELETONS[views[camera].shape[1]]
    world = joints_3d if frame == "world" else calibrated.to_world(joints_3d)
    fitting = _fitting_camera(world, views[camera], skeleton, subject, camera)
    _check_camera(fitting, camera, f"{file_2d}: {subject} {action}", required=frame == "world")
    return Labels(
        source,
        joints_3d if frame == "camera" else calibrated.from_world(joints_3d),
        H36M_32,
        views[camera],
        skeleton,
        video_size=fitting.size if fitting else None,
        # Most videos are some frames longer; that of S9's "Waiting 1" is more than twice as long.
        may_end_early=True,
        remarks=_remarks(frame, fitting, subject, action),
    )


def _fitting_camera(
    world: Float[np.ndarray, "F 32 3"],
    pixels: Float[np.ndarray, "F K 2"],
    skeleton: Skeleton,
    subject: str,
    expected: str,
) -> Camera | None:
    """The camera that projects world joints to these px. The expected one is tried first."""
    some = slice(None, None, max(1, len(world) // _FRAMES_COMPARED))
    joints = world[some][:, [H36M_32.index[joint] for joint in skeleton.joints]]
    for name in sorted(CAMERAS, key=lambda name: name != expected):
        camera = camera_of(subject, name)
        projected = camera.project(camera.from_world(joints))
        distances = np.linalg.norm(projected - pixels[some], axis=-1)
        if np.median(distances[np.isfinite(distances)]) < _SAME_CAMERA_PX:
            return camera
    return None


def _check_camera(fitting: Camera | None, camera: str, where: str, *, required: bool) -> None:
    """Raise an InputError if the 2D labels are those of another camera.

    If `required`, also raise it if they are those of no camera.
    """
    check(
        fitting is None or fitting.name == camera,
        where,
        f"the 2D labels in the place of camera {camera} are those of "
        f"{fitting.name if fitting else None}",
        f"put the cameras in the order {', '.join(CAMERAS)}",
    )
    check(
        fitting is not None or not required,
        where,
        f"neither camera {camera} nor another one projects the 3D labels to the 2D labels",
        "are they of another subject, or in px of a video of another size?",
    )


def _remarks(
    frame: CoordinateFrame, fitting: Camera | None, subject: str, action: str
) -> tuple[str, ...]:
    remarks = [f"the 3D labels are in {frame} coordinates"]
    if fitting is None:
        remarks.append("no camera of Human3.6M projects the 3D labels to the 2D labels")
    if (subject, action) in SHIFTED:
        remarks.append(SHIFTED[subject, action])
    return tuple(remarks)
