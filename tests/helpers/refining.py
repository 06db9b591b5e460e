"""Calls the stages that refine a pose, with any camera in place of the header of a video."""

from dataclasses import dataclass

import numpy as np

from flowpose.evaluation.baselines.filter_pose import filter_pose
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.guided import refine_pose as stage
from flowpose.guided.refinement.repair import detect_swaps
from flowpose.paper.sampling import VideoPixels
from flowpose.settings import FilterSettings, PaperSettings, PoseSettings
from flowpose.types.flow import JointFlow
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Repairs


@dataclass(frozen=True, kw_only=True)
class _WithCamera(InitialEstimate):
    known_camera: PinholeCamera

    @property
    def camera(self):
        return self.known_camera


def _make_estimate(pose, keypoints, camera, time, joint_flow=None) -> InitialEstimate:
    # With a focal length, the stage estimates none.
    video = VideoInfo((1000, 1000), 10.0, len(time), focal_length="1000 px")
    header = FramesHeader.for_all_frames(video, np.asarray(time, float))
    return _WithCamera(header, pose, keypoints, joint_flow, known_camera=camera)


def refine_pose(
    pose,
    keypoints,
    flow,
    camera,
    time,
    *,
    fb_errors=None,
    height=None,
    error_mm=None,
    progress=iter,
    **settings,
):
    """Our refinement against a dense flow, or against a `JointFlow`."""
    sparse, dense = (flow, None) if isinstance(flow, JointFlow) else (None, flow)
    initial = _make_estimate(pose, keypoints, camera, time, sparse)
    options = {"height": height, "flows": dense, "fb_errors": fb_errors, "progress": progress}
    return stage.refine_pose(initial, PoseSettings.parse(settings), error_mm=error_mm, **options)


def detect_repairs(joints, keypoints, tracks, camera, time):
    """The swaps of left and right, without any other repair."""
    swaps = detect_swaps(joints, keypoints, tracks, camera, time)
    return Repairs(*swaps, *np.zeros((2, *keypoints.shape[:2]), bool))


def make_unscaled_clip(pose, keypoints, flow, time=None, intrinsics=None):
    """An estimate in frames that have the pixels of their video, and the size of the flow."""
    time = np.arange(len(pose.joints_3d)) / 10 if time is None else np.asarray(time, float)
    video = VideoInfo(flow[0].shape[1::-1], 10.0, len(time), intrinsics=intrinsics)
    return InitialEstimate(FramesHeader.for_all_frames(video, time), pose, keypoints)


def refine_as_authors(pose, keypoints, flow, camera, time, **settings):
    """The paper's refinement."""
    from flowpose.paper.refine_pose_paper import refine_pose_paper

    intrinsics = tuple(np.concatenate([values[0] for values in vars(camera).values()]).tolist())
    initial = make_unscaled_clip(pose, keypoints, flow, time, intrinsics)
    return refine_pose_paper(initial, flow, PaperSettings.parse(settings))


def smooth(pose, keypoints, camera, time):
    """The Gaussian filter."""
    return filter_pose(_make_estimate(pose, keypoints, camera, time), FilterSettings())


def unscaled_pixels(n_frames):
    """Frames that have the pixels of their video, for the paper's energy."""
    return VideoPixels(np.ones((n_frames, 1, 2)), np.zeros((n_frames, 1, 2)))
