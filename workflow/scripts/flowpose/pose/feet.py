"""Heels and toes in space, from where they were detected in the image.

MediaPipe has feet in 3D, too, but they hardly follow the real ones. So a rigid foot is attached to
each ankle, and turned until it looks as detected.
"""

from dataclasses import replace

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Joints3D, Points2D, Times, Vectors
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.interpolation import low_pass
from flowpose.geometry.skeletons import HIPS, WITH_FEET
from flowpose.geometry.vectors import body_axes, left_to_right, norm, normalize
from flowpose.types.pose import Keypoints, Pose

# Ankle, heel and toe: forward and up from the ankle, in lengths of the shank. These are MediaPipe's
# landmarks of people who are seen from the side.
_FOOT = np.array([[0, 0], [-0.105, -0.17], [0.415, -0.17]])
# The usual size of the foot's two angles, dorsiflexion and turn about the shank; and of the error
# of a detection, m.
_USUAL_RAD, _DETECTION_M = np.radians([25, 20]), 0.015
_STEPS, _SMALL_RAD = 8, 1e-4
# Width of the filter for the angles, s.
_NOISE_S = 0.04


def add_feet(pose: Pose, keypoints: Keypoints, camera: PinholeCamera, time: Times) -> Pose:
    """The same pose with the `confidence` of the keypoints, and with `feet` if these have any."""
    found, feet = np.dstack([keypoints.joints_2d, keypoints.confidence]), None
    if keypoints.feet is not None:
        found = np.concatenate([found, keypoints.feet], axis=1)
        detections = np.where(found[..., 2:] > 0, found[..., :2], np.nan)
        feet = fit_feet(np.asarray(pose.joints_camera, float), detections, camera, time)
    exists = np.isfinite(found[..., 0]).any(0)
    return replace(pose, feet=feet, confidence=np.where(exists, found[..., 2].clip(0, 1), np.nan))


def fit_feet(
    joints: Joints3D, detections: Float[np.ndarray, "T 18 2"], camera: PinholeCamera, time: Times
) -> Float[np.ndarray, "T 4 3"]:
    """The FEET of a pose in space, each relative to its ankle. Unseen ones are at a right angle."""
    index, feet = WITH_FEET.index, []
    hips = normalize(left_to_right(joints, HIPS))
    for side in "rl":
        hip, knee, ankle = (joints[:, index[f"{side}_{of}"]] for of in ("hip", "knee", "ankle"))
        up = normalize(knee - ankle)
        # The more a knee is bent, the better it shows how the leg is turned.
        axes = body_axes(up, hips + 2 * np.cross(up, normalize(hip - knee)))
        axes *= np.median(norm(knee - ankle))
        seen = detections[:, [index[f"{side}_{of}"] for of in ("ankle", "heel", "toe")]]
        angles = low_pass(_angles(axes, ankle, seen, camera), _NOISE_S, time)
        feet.append(_foot(angles)[:, 1:] @ axes)
    return np.concatenate(feet, axis=1)


def _angles(
    axes: Float[np.ndarray, "T 3 3"], ankle: Vectors, seen: Points2D, camera: PinholeCamera
) -> Float[np.ndarray, "T 2"]:
    """The most probable angles of a foot in each frame, by the Gauss-Newton method; radians."""
    scale = (ankle[:, 2:] / camera.focal / _DETECTION_M)[:, None]

    def residuals(angles: Float[np.ndarray, "T 2"]) -> Float[np.ndarray, "T 8"]:
        off = scale * (camera.project(ankle[:, None] + _foot(angles) @ axes) - seen)
        # Only the shape counts: the pose's ankle may be beside the detected one.
        off = np.nan_to_num(off - off.mean(1, keepdims=True))
        return np.hstack([off.reshape(len(off), -1), angles / _USUAL_RAD])

    angles = np.zeros((len(ankle), 2))
    for _ in range(_STEPS):
        now = residuals(angles)
        rows = np.stack([residuals(angles + way) - now for way in _SMALL_RAD * np.eye(2)], -1)
        step = (np.linalg.pinv(rows / _SMALL_RAD) @ now[..., None])[..., 0]
        # Half steps do not overshoot where the detections are wrong.
        angles = np.clip(angles - step / 2, -3 * _USUAL_RAD, 3 * _USUAL_RAD)
    return angles


def _foot(angles: Float[np.ndarray, "T 2"]) -> Float[np.ndarray, "T 3 3"]:
    """Ankle, heel and toe in the axes of the shank: forward, up and right."""
    (flexion, turn), (x, y) = angles.T[..., None], _FOOT.T
    ahead, up = x * np.cos(flexion) - y * np.sin(flexion), x * np.sin(flexion) + y * np.cos(flexion)
    return np.stack([ahead * np.cos(turn), up, ahead * np.sin(turn)], -1)
