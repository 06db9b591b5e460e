"""A walker, as a camera sees them that turns, travels or zooms."""

import cv2
import numpy as np
from scipy.spatial.transform import Rotation

from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.geometry.skeletons import HIPS, METRO_14
from flowpose.guided.refine_pose import refine_pose
from flowpose.settings import PoseSettings
from flowpose.types.flow import BackgroundFlow, JointFlow
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Keypoints, Pose

SIZE, FPS, SPEED_M_S = (1000, 800), 15, 1.1
TIME = np.arange(4 * FPS) / FPS
CENTRE = (np.array(SIZE) - 1) / 2


def walk(start, heading_deg=0):
    """A walker whose standing feet rest. The floor is at y = 1, and heading 0 is along x."""
    joints = {"neck": [0, -0.45, 0], "head": [0, -0.65, 0]}
    for side, z, lag in (("r", -0.1, 0), ("l", 0.1, 0.5)):
        phase = (TIME + lag) % 1
        swing = np.clip((phase - 0.6) / 0.4, 0, 1)
        x = SPEED_M_S * (0.3 - phase + (1 - np.cos(np.pi * swing)) / 2)
        ankle = np.column_stack([x, 0.92 - 0.12 * np.sin(np.pi * swing), z + 0 * x])
        hip, shoulder = np.array([0, 0.1, z]), np.array([0, -0.42, 1.8 * z])
        leg = ankle - hip
        bend = np.sqrt(0.46**2 / (leg**2).sum(1, keepdims=True) - 0.25)
        knee = hip + leg / 2 + bend * np.cross(leg, [0, 0, 1])
        limbs = hip, knee, ankle, shoulder, shoulder + [0, 0.3, 0], shoulder + [0.1, 0.55, 0]
        names = "hip", "knee", "ankle", "shoulder", "elbow", "wrist"
        joints |= {f"{side}_{name}": point for name, point in zip(names, limbs, strict=True)}
    path = np.outer(TIME, [SPEED_M_S, 0, 0])
    body = np.stack([joints[name] + path for name in METRO_14.joints], 1)
    return body @ Rotation.from_euler("y", heading_deg, degrees=True).as_matrix() + start


def follow(joints):
    """The orientations of a hand that sways, and points at a person."""
    x, _, z = joints[:, HIPS].mean(1).T
    angles = np.column_stack([np.arctan2(x, z), 0.03 * np.sin(4 * TIME), 0.03 * np.sin(7 * TIME)])
    return Rotation.from_euler("YXZ", angles).as_matrix()


class Film:
    """What a camera sees of a person, and of a background that is about 8 m away."""

    def __init__(self, joints, rotation=np.eye(3), position=0.0, focal=850.0, given=True):  # noqa: B008
        self.rotation = np.broadcast_to(rotation, (len(TIME), 3, 3))
        self.position = np.broadcast_to(position, (len(TIME), 3))
        self.focal = np.broadcast_to(focal, len(TIME))
        self.joints = (joints - self.position[:, None]) @ self.rotation
        self.truth = (joints - self.position[0]) @ self.rotation[0]
        self.pixels = (
            self.focal[:, None, None] * self.joints[..., :2] / self.joints[..., 2:] + CENTRE
        )
        video = VideoInfo(
            SIZE, FPS, len(TIME), focal_length=f"{self.focal[0]} px" if given else None
        )
        self.header = FramesHeader.for_all_frames(video, TIME)
        hips = self.joints[:, HIPS].mean(1)
        self.estimate = Pose(self.joints - hips[:, None], hips, self.pixels)
        self.confidence = np.ones((len(TIME), 14))

    def background(self, unknown=slice(0)):
        points = np.random.default_rng(0).uniform(0, SIZE, (40, 2))
        homographies = [np.eye(3)]
        for t in range(1, len(TIME)):
            wall = 8 * np.c_[(points - CENTRE) / self.focal[t - 1], np.ones(40)]
            wall = wall @ self.rotation[t - 1].T + self.position[t - 1]
            seen = (wall - self.position[t]) @ self.rotation[t]
            moved = self.focal[t] * seen[:, :2] / seen[:, 2:] + CENTRE
            homographies.append(cv2.findHomography(points, moved)[0])
        moments = (np.tile(moment, (len(TIME), 1)) for moment in (points.mean(0), points.std(0)))
        flow = BackgroundFlow(np.array(homographies), *moments)
        for values in vars(flow).values():
            values[0] = values[unknown] = np.nan
        return flow

    def refine(self, background):
        tracks = np.full((3, *self.pixels.shape), np.nan)
        for k, track in enumerate(tracks):
            track[: -k - 1] = self.pixels[k + 1 :]
        keypoints = Keypoints(self.pixels, self.confidence)
        flow = JointFlow(tracks, np.zeros((len(TIME) - 1, 14)))
        initial = InitialEstimate(self.header, self.estimate, keypoints, flow, background)
        return refine_pose(initial, PoseSettings())

    def path_error(self, pose):
        errors = (pose.joints_camera - self.truth)[:, HIPS].mean(1)
        return np.linalg.norm(errors - errors.mean(0), axis=1).mean()


PASSING = walk([-2.2, 0, 4])
ALONGSIDE = np.outer(TIME, [SPEED_M_S, 0, 0]) - [2.2, 0, 0]
