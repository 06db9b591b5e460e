"""The errors of the joints in the image, against JHMDB's labels."""

import numpy as np
from jaxtyping import Float
from scipy.ndimage import gaussian_filter1d

import flowpose
from benchmarks.wild.flows import GUIDED
from benchmarks.wild.people import N_LIMB_JOINTS, measure_size
from flowpose.arrays import Joints2D
from flowpose.geometry.vectors import is_finite, mask_points, norm

KEYPOINTS = "MediaPipe's keypoints"
# As fractions of the person's size.
PCK_THRESHOLDS = (0.1, 0.2)
# At JHMDB's 30 Hz, these are 0.1 and 0.05 s.
_MOTION_FRAMES, _SMOOTHING_FRAMES = 3, 1.5


def estimate_joints(clip: flowpose.Clip) -> dict[str, Joints2D]:
    """Run each method. Its joints are in px of the video, and NaN where there is no keypoint."""
    keypoints = clip.header.crop.to_video(clip.keypoints.detected_joints())
    poses = {
        "the paper's method, pose only": flowpose.steps.refine_pose_paper(
            clip, flowpose.steps.estimate_flow(clip)
        ),
        f"{GUIDED} without flow": flowpose.refine_pose(clip, refinement="guided-without-flow"),
        GUIDED: flowpose.refine_pose(clip),
    }
    joints = {KEYPOINTS: keypoints, "the keypoints, smoothed": smooth(keypoints)}
    joints |= {name: clip.header.crop.to_video(pose.joints_2d) for name, pose in poses.items()}
    return {name: mask_points(points, is_finite(keypoints)) for name, points in joints.items()}


def smooth(keypoints: Joints2D) -> Joints2D:
    """Apply a Gaussian filter over time that ignores NaN."""
    total = gaussian_filter1d(np.nan_to_num(keypoints), _SMOOTHING_FRAMES, axis=0)
    weight = gaussian_filter1d(np.isfinite(keypoints).astype(float), _SMOOTHING_FRAMES, axis=0)
    return total / np.where(weight > 0, weight, np.nan)


def score_joints(joints: Joints2D, labels: Float[np.ndarray, "T 12 2"]) -> dict[str, float]:
    """Compute the PCK in %, and the mean errors in % of the person's size. The inputs are px."""
    residuals, size = joints[:, :N_LIMB_JOINTS] - labels, measure_size(labels)[:, None]
    position = (norm(residuals) / size)[is_finite(residuals)]
    motion = norm(residuals[_MOTION_FRAMES:] - residuals[:-_MOTION_FRAMES]) / size[_MOTION_FRAMES:]
    scores = {f"pck_{limit}": np.mean(position < limit) for limit in PCK_THRESHOLDS}
    scores |= {"position": position.mean(), "motion": np.nanmean(motion)}
    return {name: 100 * score for name, score in scores.items()}
