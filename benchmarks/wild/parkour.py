"""Score 3D poses and knee angles in fast motion: `make results-wild TABLES=parkour`.

The ground truth is the Vicon motion capture of LAAS Parkour (Li et al., CVPR 2019). That data set
has no camera calibration, and its videos are up to two frames out of sync with its joints. So one
camera for each man, and one delay for each clip, are fitted to MediaPipe's confident keypoints. All
methods are scored with the same fit. The data set's elbows lie beside the arms, so elbow angles are
not scored.

`run` writes the errors to parkour.csv, and `tables` summarises them.
"""

from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

import av
import cv2
import numpy as np
import pandas as pd
from jaxtyping import Float
from scipy.interpolate import interp1d
from scipy.optimize import least_squares
from scipy.spatial.transform import Rotation

import flowpose
from benchmarks.wild.clips import HEAVY_LANDMARKS, PARKOUR_MEN
from benchmarks.wild.flows import GUIDED
from benchmarks.wild.people import N_LIMB_JOINTS
from flowpose.geometry.joint_angles import joint_angles
from flowpose.geometry.skeletons import KNEES
from flowpose.geometry.vectors import is_finite, mask_points, norm

# The files claim 10 Hz and square pixels. This is the real rate, and the size with square pixels.
_FPS, _SIZE = 25, (768, 576)
# The fit starts from this focal length, px, and uses the keypoints above this confidence.
_FOCAL_LENGTH_PX, _MIN_CONFIDENCE = 900.0, 0.8
# The fit alternates this often between the camera and the delays, and tries these delays in frames.
_N_ROUNDS, _DELAYS = 3, np.arange(-4, 4.1, 0.25)
# The scale of the robust loss: a keypoint that is farther than this from its joint counts less.
_INLIER_PX = 5
# A frame is scored if the median distance of its keypoints from the truth is below this.
_MAX_DISTANCE_PX = 60

_Camera = Float[np.ndarray, "8"]  # the rotation vector, the translation in m, and fx and fy in px


class Result(NamedTuple):
    """The ground truth and the estimated poses of one LAAS Parkour clip.

    Attributes:
        name: The name of the clip, which ends with the ID of the man in it.
        truth: Vicon's 12 limb joints in each of the video's F frames, in metres.
        keypoints: MediaPipe's keypoints in the T frames of the person's track, with left/right
            swaps undone: x and y in pixels, and the confidence.
        people: The estimated person, by the name of the method.
    """

    name: str
    truth: Float[np.ndarray, "F 12 3"]
    keypoints: Float[np.ndarray, "T 12 3"]
    people: Mapping[str, flowpose.Person]

    def resample_truth(self, delay: float) -> Float[np.ndarray, "T 12 3"]:
        """Interpolate the true joints at the frames of the person's track, shifted by a delay.

        Args:
            delay: The number of frames, possibly fractional, that is added to each frame number.

        Returns:
            The joints in metres. Frames beyond the ends of the motion capture are NaN.
        """
        interpolate = interp1d(range(len(self.truth)), self.truth, axis=0, bounds_error=False)
        return interpolate(self.people[GUIDED].frames + delay)


def estimate_clip(folder: Path) -> Result:
    """Estimate the 3D pose in one LAAS Parkour clip with each of the compared methods.

    Args:
        folder: The clip's folder, with video.mp4 and joints.npy.

    Returns:
        The poses of all methods, together with the keypoints and the true joints.
    """
    with av.open(folder / "video.mp4") as file:
        frames = [f.reformat(*_SIZE, "rgb24", interpolation="AREA") for f in file.decode(video=0)]
    video = np.array([frame.to_ndarray() for frame in frames])
    options = {"fps": _FPS, "crop": None, "cuts": [], "frames": {"step": 1, "max_side": None}}
    clip = flowpose.Clip.from_video(video, **options)
    poses = {
        "MediaPipe's estimate": clip.pose,
        "the same, smoothed": flowpose.steps.filter_pose(clip),
        f"{GUIDED} without flow": flowpose.refine_pose(clip, refinement="guided-without-flow"),
        GUIDED: flowpose.refine_pose(clip),
    }
    people = {name: flowpose.Person(clip, pose) for name, pose in poses.items()}
    heavy = flowpose.Clip.from_video(video, landmarks=HEAVY_LANDMARKS, **options)
    people["the same with the heavy network"] = flowpose.Person(heavy, flowpose.refine_pose(heavy))
    keypoints = clip.keypoints.apply_repairs(poses[GUIDED].repairs)
    rows = np.dstack([keypoints.detected_joints(), keypoints.confidence])[:, :N_LIMB_JOINTS]
    return Result(folder.name, np.load(folder / "joints.npy"), rows, people)


def project(joints: Float[np.ndarray, "*n 3"], camera: _Camera) -> Float[np.ndarray, "*n 2"]:
    """Project 3D joints from Vicon's coordinates into a LAAS Parkour video.

    Args:
        joints: The joints in metres.
        camera: The rotation vector, the translation in metres, and fx and fy in pixels. The
            principal point is the centre of the image.

    Returns:
        The joints in pixels of the video, at a size of 768 x 576.
    """
    points = joints @ Rotation.from_rotvec(camera[:3]).as_matrix().T + camera[3:6]
    return points[..., :2] / points[..., 2:] * camera[6:] + np.subtract(_SIZE, 1) / 2


def calibrate(clips: list[Result]) -> tuple[_Camera, list[float]]:
    """Fit one camera, and a time delay for each clip, so that the true joints match the keypoints.

    The fit alternates between the camera and the delays, and uses only confident keypoints.

    Args:
        clips: Clips that were filmed by the same fixed camera.

    Returns:
        The camera (rotation vector, translation in metres, fx and fy in pixels), and for each clip
        the delay in frames that `Result.resample_truth` needs.
    """
    keypoints = [
        mask_points(c.keypoints[..., :2], c.keypoints[..., 2] > _MIN_CONFIDENCE) for c in clips
    ]
    camera, delays = None, [0.0] * len(clips)
    for _ in range(_N_ROUNDS):
        joints = np.concatenate([*map(Result.resample_truth, clips, delays, strict=True)])
        pixels = np.concatenate(keypoints, dtype=float)
        is_known = is_finite(joints) & is_finite(pixels)
        camera = _fit_camera(joints[is_known], pixels[is_known], camera)
        delays = [_fit_delay(*pair, camera) for pair in zip(clips, keypoints, strict=True)]
    return camera, delays


def _fit_camera(joints: np.ndarray, pixels: np.ndarray, start: _Camera | None) -> _Camera:
    """Fit a camera to 3D joints (n, 3) and their keypoints (n, 2), by robust least squares.

    If `start` is None, the fit starts from a PnP solution with a typical focal length.
    """
    if start is None:
        rays = (pixels - np.subtract(_SIZE, 1) / 2) / _FOCAL_LENGTH_PX
        _, *pose = cv2.solvePnP(joints, rays, np.eye(3), None, flags=cv2.SOLVEPNP_SQPNP)
        start = np.append(pose, [_FOCAL_LENGTH_PX] * 2)

    def compute_residuals(camera: _Camera) -> np.ndarray:
        return (project(joints, camera) - pixels).ravel()

    return least_squares(
        compute_residuals, start, loss="cauchy", f_scale=_INLIER_PX, x_scale="jac"
    ).x


def _fit_delay(clip: Result, pixels: np.ndarray, camera: _Camera) -> float:
    """Find the delay in frames at which the projected true joints best match the keypoints."""
    distances = np.array([norm(project(clip.resample_truth(d), camera) - pixels) for d in _DELAYS])
    return _DELAYS[np.nanmean(np.log1p((distances / _INLIER_PX) ** 2), axis=(1, 2)).argmin()]


def score_clips(clips: list[Result]) -> pd.DataFrame:
    """Calibrate the LAAS Parkour clips, and compute the pose errors of all methods in them.

    Args:
        clips: The results of `estimate_clip`. The clips of each man share one camera.

    Returns:
        A row for each `clip`, `method`, scored `frame` and `side` of the body. It has the frame's
        `pa_mpjpe` in mm, the absolute error of the `knee` flexion in degrees, whether flowpose
        marks that angle as `uncertain`, and the `half` of the benchmark.
    """
    rows = []
    for half, men in PARKOUR_MEN.items():
        for own in filter(None, ([c for c in clips if c.name.endswith(man)] for man in men)):
            camera, delays = calibrate(own)
            for clip, delay in zip(own, delays, strict=True):
                rows.append(_score_clip(clip, camera, delay).assign(half=half, clip=clip.name))
    return pd.concat(rows, ignore_index=True)


def _score_clip(clip: Result, camera: _Camera, delay: float) -> pd.DataFrame:
    """Compute the PA-MPJPE and the knee angle errors of each method in each frame of one clip.

    A frame is scored only if the person was detected in it, and the keypoints lie near the
    projected true joints.
    """
    truth, guided = clip.resample_truth(delay), clip.people[GUIDED]
    distances = pd.DataFrame(norm(project(truth, camera) - clip.keypoints[..., :2]))
    is_scored = guided.estimated & (distances.median(axis=1) < _MAX_DISTANCE_PX).to_numpy()
    # The data set has no neck and no head.
    truth = np.pad(truth, ((0, 0), (0, 2), (0, 0)), constant_values=np.nan)
    rows = []
    for method, person in clip.people.items():
        is_own = person.estimated & np.isin(person.frames, guided.frames[is_scored])
        true = truth[np.isin(guided.frames, person.frames[is_own])]
        errors_mm = flowpose.steps.pa_mpjpe(person.joints_camera[is_own, :14], true)
        angles, uncertain = person.angles[is_own], person.uncertain[is_own]
        for side, knee in zip(("right", "left"), KNEES, strict=True):
            name, true_angle = f"{side} knee flexion", joint_angles(true)["flexion"][:, knee]
            columns = {
                "frame": person.frames[is_own],
                "pa_mpjpe": np.nanmean(errors_mm, axis=1),
                "knee": np.abs(angles[name].to_numpy() - true_angle),
                "uncertain": uncertain[name].to_numpy(),
            }
            rows.append(pd.DataFrame(columns).assign(method=method, side=side))
    return pd.concat(rows)
