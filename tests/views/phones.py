"""Motion capture, filmed by cameras at rest and estimated with simulated errors."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path

import numpy as np
from scipy.interpolate import CubicSpline
from scipy.ndimage import gaussian_filter1d
from scipy.spatial.transform import Rotation

from flowpose.geometry.calibration import Calibration
from flowpose.geometry.camera import PinholeCamera, solve_translation
from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.geometry.vectors import normalize, root_relative, transform_points
from flowpose.pose.refinement.initialisation import compute_height_scale
from flowpose.settings import PoseSettings, VideoSettings
from flowpose.stages.refine_pose import refine_pose
from flowpose.types.first_estimate import FirstEstimate
from flowpose.types.flow import TRACK_STEPS, JointFlow
from flowpose.types.pose import Keypoints, Pose
from flowpose.views.fuse_views import View

HEIGHT = 1.7
# The joints in m with y up, shape (T, 14, 3), at some times in s.
Motion = Callable[[np.ndarray], np.ndarray]


@cache
def load_motion(name: str) -> Motion:
    """Six seconds of resources/mocap/takes.npz, around the origin."""
    joints = np.load(Path(__file__).parents[2] / "resources/mocap/takes.npz")[name][:, :14] / 1000
    joints *= compute_height_scale(joints, HEIGHT)
    return CubicSpline(np.arange(len(joints)) / 30, joints - joints.mean((0, 1)) * [1, 0, 1])


def repeat_cycle(speed: float = 0) -> Motion:
    """A motion with a period of exactly 1 s, which travels along x at this speed in m/s."""
    boxing = load_motion("box")

    def move(time: np.ndarray) -> np.ndarray:
        phase = 2 * np.pi * time
        cycle = boxing(2 + 0.5 * np.sin(phase)) + boxing(4 + 0.5 * np.cos(phase)) - boxing(3)
        return cycle + speed * (time - 2)[:, None, None] * [1, 0, 0]

    return move


@dataclass(frozen=True)
class Phone:
    """A camera that looks at the origin from 5 m, and when it films."""

    name: str
    azimuth_deg: float
    start: float = 0.0
    duration: float = 3.0
    fps: float = 30.0
    size: tuple[int, int] = (1280, 720)
    focal_px: float = 1088.0
    distortion: tuple[float, ...] = (0.0, 0.0, 0.0, 0.0)
    fisheye: bool = False

    @property
    def calibration(self) -> Calibration:
        turn = Rotation.from_euler("y", self.azimuth_deg, degrees=True)
        extrinsics = np.eye(4)
        extrinsics[:3, :3] = (turn * Rotation.from_euler("x", 176, degrees=True)).as_matrix().T
        extrinsics[:3, 3] = -extrinsics[:3, :3] @ turn.apply([0, 1.3, 5])
        x, y = (np.array(self.size) - 1) / 2
        matrix = np.array([[self.focal_px, 0, x], [0, self.focal_px, y], [0, 0, 1]])
        return Calibration(self.size, matrix, np.array(self.distortion), extrinsics, self.fisheye)

    @property
    def time(self) -> np.ndarray:
        return np.arange(round(self.duration * self.fps)) / self.fps

    def see(self, motion: Motion) -> np.ndarray:
        """The true joints in the axes of this camera, m."""
        return transform_points(motion(self.start + self.time), self.calibration.extrinsics)

    def estimate(self, motion: Motion) -> FirstEstimate:
        """An estimate with slow errors of 1 cm across the rays and 6 cm along them."""
        rng, true = np.random.default_rng(list(self.name.encode())), self.see(motion)

        def drift(sigma: float, n: int) -> np.ndarray:
            noise = gaussian_filter1d(rng.normal(size=(len(true), 14, n)), 0.2 * self.fps, axis=0)
            return sigma * noise / noise.std()

        lens = replace(self.calibration, extrinsics=np.eye(4))
        detected = true + drift(0.01, 3) + rng.normal(0, 0.003, true.shape)
        keypoints, exact = lens.project(detected), lens.project(true)
        tracks = np.full((TRACK_STEPS, *exact.shape), np.nan)
        for step, track in enumerate(tracks, 1):
            track[:-step] = keypoints[:-step] + exact[step:] - exact[:-step]

        header = FramesHeader.for_all_frames(VideoInfo(self.size, self.fps, len(true)), self.time)
        camera, confidence = PinholeCamera.from_header(header), np.ones(true.shape[:2])
        joints = root_relative(detected + drift(0.06, 1) * normalize(true))
        root = solve_translation(joints, keypoints, confidence, camera)
        pose = Pose(joints, root, camera.project(joints + root[:, None]), confidence=confidence)
        flow = JointFlow(tracks, np.zeros(confidence[1:].shape))
        return FirstEstimate(header, pose, Keypoints(keypoints, confidence), flow)

    def refine(self, first: FirstEstimate) -> View:
        """Run the view's own stage. Without its repair, all errors are left to the other views."""
        refined = refine_pose(first, PoseSettings(repair=False), height=HEIGHT)
        return View(self.name, f"{self.name}.mp4", VideoSettings(), first, refined)

    def film(self, motion: Motion) -> View:
        return self.refine(self.estimate(motion))
