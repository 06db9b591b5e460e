"""Score the 2D joints of each pose method against JHMDB: `make results-wild TABLES=joints`.

`run` calls these functions for each clip, and `tables` makes the table.
"""

import numpy as np
from jaxtyping import Float
from scipy.ndimage import gaussian_filter1d

import flowpose
from benchmarks.wild.flows import GUIDED
from benchmarks.wild.people import N_LIMB_JOINTS, measure_size
from flowpose.arrays import Joints2D
from flowpose.geometry.vectors import is_finite, mask_points, norm

KEYPOINTS = "MediaPipe's keypoints"
# The thresholds of the percentage of correct keypoints, as fractions of the person's size.
PCK_THRESHOLDS = (0.1, 0.2)
# The interval over which motion is scored, and the sigma of the smoothing, in frames. At JHMDB's 30
# Hz, they are 0.1 and 0.05 s.
_MOTION_FRAMES, _SMOOTHING_FRAMES = 3, 1.5


def estimate_joints(clip: flowpose.Clip) -> dict[str, Joints2D]:
    """Compute a person's 2D joints with each of the compared pose methods.

    The methods are MediaPipe's keypoints as they are and smoothed, the paper's pose optimisation,
    and the guided method with and without optical flow.

    Args:
        clip: The frames, keypoints and initial pose of the person.

    Returns:
        The joints in pixels of the original video, shape (T, 14, 2), by the name of the method.
        Where no keypoint was detected, all methods have NaN, so that they are scored on the same
        joints.
    """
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
    """Smooth keypoints, shape (T, J, 2), over time with a Gaussian filter that ignores NaN."""
    total = gaussian_filter1d(np.nan_to_num(keypoints), _SMOOTHING_FRAMES, axis=0)
    weight = gaussian_filter1d(np.isfinite(keypoints).astype(float), _SMOOTHING_FRAMES, axis=0)
    return total / np.where(weight > 0, weight, np.nan)


def score_joints(joints: Joints2D, labels: Float[np.ndarray, "T 12 2"]) -> dict[str, float]:
    """Compute the PCK and the position and motion errors of 2D joints against labelled ones.

    Distances are relative to the person's size, which is the longer side of the labels' bounding
    box.

    Args:
        joints: The estimated `METRO_14` joints in pixels, shape (T, 14, 2). NaN is not scored.
        labels: The true positions of the 12 limb joints in pixels.

    Returns:
        Percentages by name. `pck_0.1` and `pck_0.2` count the joints within that fraction of the
        size. `position` is the mean error, and `motion` is the mean error of the displacement over
        three frames.
    """
    residuals, size = joints[:, :N_LIMB_JOINTS] - labels, measure_size(labels)[:, None]
    position = (norm(residuals) / size)[is_finite(residuals)]
    motion = norm(residuals[_MOTION_FRAMES:] - residuals[:-_MOTION_FRAMES]) / size[_MOTION_FRAMES:]
    scores = {f"pck_{limit}": np.mean(position < limit) for limit in PCK_THRESHOLDS}
    scores |= {"position": position.mean(), "motion": np.nanmean(motion)}
    return {name: 100 * score for name, score in scores.items()}
