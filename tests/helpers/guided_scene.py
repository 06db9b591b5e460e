"""A textured person who slides over a textured background, so that the true flow is known."""

from dataclasses import dataclass

import cv2
import numpy as np
from far_poses import far_pose

from flowpose.frames.video.image_array import ImageArray
from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.guided.adapt_flow import GuidedFlow
from flowpose.guided.adaptation.limbs import Body
from flowpose.settings import FlowSettings
from flowpose.types.flow import FlowResult
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Keypoints, Pose

# METRO_14 joints of a person who stands with the arms away from the body: x and y, m.
_JOINTS_M = [
    *((-0.2, 0.85), (-0.16, 0.43), (-0.12, 0), (0.12, 0), (0.16, 0.43), (0.2, 0.85)),
    *((-0.55, -0.1), (-0.4, -0.3), (-0.18, -0.5), (0.18, -0.5), (0.4, -0.3), (0.55, -0.1)),
    *((0, -0.5), (0, -0.72)),
]


@dataclass
class GuidedScene:
    """The frames, the person's mask in each, the exact pose, and the person's motion, px."""

    frames: np.ndarray
    masks: np.ndarray
    pose: Pose
    motion: np.ndarray

    @property
    def header(self) -> FramesHeader:
        n_frames, height, width, _ = self.frames.shape
        video = VideoInfo((width, height), 30.0, n_frames)
        return FramesHeader.for_all_frames(video, np.arange(n_frames) / 30)

    @property
    def initial(self) -> InitialEstimate:
        joints = self.pose.joints_2d
        return InitialEstimate(self.header, self.pose, Keypoints(joints, np.ones(joints.shape[:2])))

    @property
    def true_flows(self) -> np.ndarray:
        return self.masks[:-1, ..., None] * self.motion

    def make_guide(self, flows=None, pose=None):
        """`adapt_flow` for an estimator. By default, it has the exact pose and no flow."""
        flows = np.zeros_like(self.true_flows) if flows is None else flows
        fb_error = np.zeros((flows.shape[1] // 8, flows.shape[2] // 8), np.float32)
        initial = [FlowResult(flow, fb_error) for flow in flows]
        video, poses = ImageArray(list(self.frames), 30.0), [(self.header, pose or self.pose)]

        def run(estimator, use_pose_motion=True, is_dis=False):
            settings = FlowSettings(use_pose_motion=use_pose_motion)
            stage = GuidedFlow(video, self.header, poses, settings, initial=initial, is_dis=is_dis)
            return (forward for (forward,) in stage.run(estimator))

        return run


def make_pose(n_frames: int, shape: tuple[int, int], motion: tuple[float, float]) -> Pose:
    """A person half as high as frames of this shape, who starts in their middle."""
    px_per_m = shape[0] / 3.2
    joints = np.tile(np.pad(_JOINTS_M, ((0, 0), (0, 1))), (n_frames, 1, 1))
    joints[..., :2] += np.arange(n_frames)[:, None, None] * np.array(motion) / px_per_m
    return far_pose(joints, px_per_m, [shape[1] / 2, shape[0] / 2])


def make_scene(n_frames=3, shape=(128, 128), motion=(3, -2)) -> GuidedScene:
    """Render a scene. The person moves by whole pixels, and is a little wider than the limbs."""
    rng = np.random.default_rng(0)
    background, skin = (
        cv2.normalize(
            cv2.GaussianBlur(rng.random((*shape, 3)), (0, 0), 1.5), None, 0, 255, cv2.NORM_MINMAX
        ).astype(np.uint8)
        for _ in range(2)
    )
    pose = make_pose(n_frames, shape, motion)
    mask = cv2.dilate(Body(pose).render(0, shape).mask.astype(np.uint8), np.ones((3, 3))) > 0
    shifts = [(t * motion[1], t * motion[0]) for t in range(n_frames)]
    masks = np.stack([np.roll(mask, shift, (0, 1)) for shift in shifts])
    skins = np.stack([np.roll(skin, shift, (0, 1)) for shift in shifts])
    frames = np.where(masks[..., None], skins, background)
    return GuidedScene(frames, masks, pose, np.float32(motion))
