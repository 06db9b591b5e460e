"""Fitting the camera of a video: to the background first, and then to the feet."""

from dataclasses import replace

import numpy as np
from jaxtyping import Float

from flowpose.arrays import FrameMask, Joints3D, Times, Vectors
from flowpose.geometry.camera import PinholeCamera, get_focal_length
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.skeletons import ANKLES, HIPS
from flowpose.geometry.vectors import norm
from flowpose.pose.camera.focal_length import ZOOMS, estimate_zoom, score_by_feet
from flowpose.pose.camera.motion import CameraMotion
from flowpose.pose.ground import (
    HORIZONTAL,
    estimate_camera_to_world,
    estimate_ground_velocity,
    get_both_sides,
)
from flowpose.types.camera import CameraEstimate
from flowpose.types.flow import BackgroundFlow
from flowpose.types.pose import Pose

# Before a tripod, the errors of a pose let its standing feet slide more slowly than this.
_MAX_SLIDE_M_S = 0.25
# On a treadmill, the hips stay nearer than this to their mean position, as a root mean square.
_MAX_TREADMILL_DRIFT_M = 0.12
# If the camera follows, the feet give a path that is at least this much longer than in the image.
_MIN_FOLLOWING_RATIO = 1.2
# An ankle with a lower confidence is not seen.
_MIN_ANKLE_CONFIDENCE = 0.5
# Paths are measured in steps of this time, so that the sway of each stride adds little to them.
_PATH_STEP_S = 0.5


class CameraFit:
    """The camera of a sequence, as far as it is known at each step of the refinement.

    Args:
        camera: The camera of the T frames, with the focal length that is given or assumed.
        time: The time of each frame, s.
        background: The flow of the background. If None, the camera is taken to be at rest.
        header: The header from which `camera` was made. If None, nothing is estimated.

    Attributes:
        camera: The camera with the best focal length so far.
        estimate: That focal length, and the rotation of the camera.
    """

    def __init__(
        self,
        camera: PinholeCamera,
        time: Times,
        background: BackgroundFlow | None,
        header: FramesHeader | None,
    ) -> None:
        self.camera = self._assumed_camera = camera
        self.estimate = CameraEstimate()
        self._time = time
        self._zoom = 1.0
        self._travels: FrameMask = np.zeros(len(time), bool)
        self._unseen: FrameMask = np.zeros(len(time), bool)
        self._motion = CameraMotion(background, header) if background and header else None
        self._log_likelihood = np.zeros(len(ZOOMS))
        self._default_focal_px = None
        if header is not None and not (header.video.focal_length or header.video.intrinsics):
            self._default_focal_px = float(get_focal_length(header.video).max())
            if self._motion is not None:
                self._add_evidence(self._motion.score_focal_lengths(ZOOMS))
        if self._motion is not None:
            self._unseen = self._motion.unseen
            self._travels = self._motion.find_travel(self._zoom)
            rotation = self._motion.estimate_rotation(self._zoom)
            self.estimate = replace(self.estimate, rotation=rotation)

    def use_feet(
        self, joints: Joints3D, root: Vectors, contact: Float[np.ndarray, "T-1 2"]
    ) -> bool:
        """Improve a focal length that was not given, if the person walks in depth.

        Args:
            joints: The pose relative to the root in the axes of each frame, m, shape (T, 14, 3).
            root: The root as `camera` sees it, m, shape (T, 3).
            contact: Of the right and the left foot from frame t to t+1, 0 to 1, shape (T-1, 2).

        Returns:
            Whether `camera` has changed.
        """
        if self._default_focal_px is None:
            return False
        # Feet move in depth, too, if the camera travels.
        contact = contact * ~(self._travels | self._unseen)[1:, None]
        log_likelihood = score_by_feet(joints, root, contact, self._time, self._zoom)
        if not log_likelihood.any() or not self._add_evidence(log_likelihood):
            return False
        if self._motion is not None:
            rotation = self._motion.estimate_rotation(self._zoom)
            self.estimate = replace(self.estimate, rotation=rotation)
        return True

    def to_fixed_camera(self, pose: Pose) -> Pose:
        """Convert a pose from the axes of each frame's camera to those of the first frame's camera.

        The result has a `camera_estimate`.
        """
        motion = "rests" if self.estimate.rotation is None else "turns"
        if self._travels.any():
            motion = "travels"
        elif self._unseen.any():
            motion = "unknown"
        position = None
        if motion in ("travels", "unknown"):
            position = self._estimate_position(pose.move(self.estimate))
        estimate = replace(self.estimate, motion=motion, position=position)
        return replace(pose.move(estimate), camera_estimate=estimate)

    def _add_evidence(self, log_likelihood: Float[np.ndarray, "zooms"]) -> bool:
        """Update the focal length. Return whether the evidence so far is enough for that."""
        self._log_likelihood += log_likelihood
        posterior = estimate_zoom(self._log_likelihood)
        if posterior is None or self._default_focal_px is None:
            return False
        self._zoom, error = posterior
        self.camera = replace(self._assumed_camera, focal=self._zoom * self._assumed_camera.focal)
        focal_px = self._zoom * self._default_focal_px
        self.estimate = replace(self.estimate, focal_length_px=focal_px, focal_length_error=error)
        return True

    def _estimate_position(self, pose: Pose) -> Vectors | None:
        """Find the path of the camera at which standing feet rest; None if it stays in place."""
        time = self._time
        to_world = estimate_camera_to_world(pose.joints_and_feet, pose.confidence)[:3, :3]
        joints = pose.joints_and_feet @ to_world.T
        feet = (get_both_sides(joints, "heel") + get_both_sides(joints, "toe")) / 2
        if len(time) < 2 or not np.isfinite(feet).all():
            return None
        ground_velocity = estimate_ground_velocity(feet, time) * HORIZONTAL

        travels = self._travels.copy()
        for run in find_runs(self._unseen):
            travels[run] = _is_followed(
                joints[run][:, HIPS].mean(1), ground_velocity[run], time[run]
            )
        # Feet that are only guessed tell nothing about the ground.
        travels &= pose.estimated
        if pose.confidence is not None:
            travels &= ~np.all(pose.confidence[:, ANKLES] < _MIN_ANKLE_CONFIDENCE, axis=1)
        if not travels.any():
            return None
        steps = -ground_velocity * (travels * np.diff(time, prepend=time[0]))[:, None]
        return steps.cumsum(0) @ to_world


def _is_followed(hips: Vectors, ground_velocity: Vectors, time: Times) -> bool:
    """Tell from the pose whether a camera before a blank wall follows the person.

    Most such cameras are on a tripod. But feet also slide on a treadmill, on skates, and if a
    runner's contacts are too short to be measured. So the camera follows only if the sliding feet
    take the person farther than the image shows.
    """
    slides = norm(ground_velocity).mean() > _MAX_SLIDE_M_S
    is_on_treadmill = np.linalg.norm(hips.std(0)) <= _MAX_TREADMILL_DRIFT_M
    ground = (ground_velocity * np.diff(time, prepend=time[0])[:, None]).cumsum(0)
    frames = np.append(np.searchsorted(time, np.arange(time[0], time[-1], _PATH_STEP_S)), -1)
    in_image, over_ground = (
        norm(np.diff(path[frames] * HORIZONTAL, axis=0)).sum() for path in (hips, hips - ground)
    )
    return bool(slides and not is_on_treadmill and over_ground > _MIN_FOLLOWING_RATIO * in_image)
