"""What is known of the cameras before the views are compared."""

from dataclasses import replace

import numpy as np
from scipy.spatial.transform import Rotation

from flowpose.arrays import File, Size, Transform
from flowpose.errors import check
from flowpose.geometry.calibration import Calibration
from flowpose.types.pose import Pose
from flowpose.views.view_pose import ViewPose

# A tripod may shake this much. At a distance of 4 m, the person seems to move by 2 cm.
_MAX_SHAKE_DEG = 0.3
# It may shake more in this percentage of the frames, as when somebody presses the button.
_SHAKING_PERCENT = 10
# Encoders pad the sides of an image to multiples of 16 px, which changes its shape this little.
_MAX_ASPECT_CHANGE = 0.01
# Calibration files do not name their unit. These are km, m, cm and mm. Pose2Sim's converter for
# Qualisys writes km (findings/pose2sim-qualisys-in-kilometres.sh).
_UNITS_M = np.array([1000, 1, 0.01, 0.001])
# With the right unit, the person's height is within this factor of the given one, or of that which
# an estimator guesses.
_MAX_HEIGHT_FACTOR = 1.2
_MAX_GUESSED_HEIGHT_FACTOR = 1.4


def check_camera_rests(pose: Pose, video: File) -> None:
    """Check that the background of a view shows no motion of its camera.

    Raises:
        InputError: The camera turns, travels or zooms.
    """
    camera = pose.camera_estimate
    if camera is None:
        return
    remedy = "with several views, each camera must be static: use a tripod, or leave this view out"
    check(camera.motion != "travels", video, "the camera moves or zooms", remedy)
    if camera.rotation is not None:
        rotations = Rotation.from_matrix(camera.rotation)
        usual = Rotation.from_rotvec(np.median(rotations.as_rotvec(), axis=0))
        angles = np.degrees((rotations * usual.inv()).magnitude())
        rests = np.percentile(angles, 100 - _SHAKING_PERCENT) <= _MAX_SHAKE_DEG
        check(rests, video, f"the camera rotates by up to {angles.max():.1f} degrees", remedy)


def fit_to_video(camera: Calibration, size: Size, where: str) -> Calibration:
    """Scale a calibrated camera to the width and height of its video in px.

    Raises:
        InputError: The video has another shape than the calibration.
    """
    scales = np.divide(size, camera.size)
    problem = "it is for {} x {} px, but the video has {} x {}".format(*camera.size, *size)
    remedy = "is the video rotated or cropped? Calibrate with the settings that you record with"
    check(np.ptp(scales) <= _MAX_ASPECT_CHANGE * scales.max(), where, problem, remedy)
    scale = scales.max()
    # The edge of the image stays in place, and not the centre of its first pixel.
    shift = (scale - 1) / 2
    matrix = np.array([[scale, 0, shift], [0, scale, shift], [0, 0, 1]]) @ camera.matrix
    return replace(camera, size=size, matrix=matrix)


def compute_relative_pose(first: ViewPose, other: ViewPose) -> Transform:
    """Get the transform from one calibrated camera to another, in m, shape (4, 4).

    The person's distances from both cameras show the unit of the calibration.
    """
    relative = other.calibration.extrinsics @ np.linalg.inv(first.calibration.extrinsics)
    first_root, other_root = (np.median(view.root, axis=0) for view in (first, other))
    baseline_m = np.linalg.norm(other_root - relative[:3, :3] @ first_root)
    # Cameras may stand side by side.
    baselines = np.maximum(_UNITS_M * np.linalg.norm(relative[:3, 3]), 1e-9)
    relative[:3, 3] *= _UNITS_M[np.abs(np.log(baselines / max(baseline_m, 1e-9))).argmin()]
    return relative


def check_unit(measured: float, given: float | None, guessed: float, calibration: File) -> None:
    """Check that a calibration gives the person their height.

    Args:
        measured: The height of the triangulated person, m. NaN passes.
        given: Their true height, m, if it is known.
        guessed: The height in the views' own poses, m.

    Raises:
        InputError: The heights differ, so the file has another unit than m, cm or mm.
    """
    factor = _MAX_HEIGHT_FACTOR if given else _MAX_GUESSED_HEIGHT_FACTOR
    is_wrong = abs(np.log(measured / (given or guessed))) > np.log(factor)
    problem = f"with this calibration, the person is {measured:.2f} m tall"
    remedy = "its translations have to be in m, cm or mm"
    if given:
        problem += f", and not {given} m"
    else:
        remedy += "; if they are, set height"
    check(not is_wrong, calibration, problem, remedy)
