"""Reading the labels of a recording and camera from VideoPose3D's two label files."""

from pathlib import Path

import numpy as np
from jaxtyping import Float

from flowpose.datasets.human36m.actions import CAMERAS, SHIFTED
from flowpose.datasets.human36m.cameras import Camera, camera_of
from flowpose.datasets.human36m.coordinates import CoordinateFrame
from flowpose.datasets.human36m.h36m_skeletons import H36M_32
from flowpose.datasets.human36m.label_files import SKELETONS, read_labels_2d, read_labels_3d
from flowpose.errors import check
from flowpose.pose.skeletons import Skeleton
from flowpose.pose.truth_file import Labels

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
