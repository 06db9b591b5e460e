"""Choose between a head's centre and its top, if the labels have both, as MPI-INF-3DHP's do.

METRO's joint `head` is the top, but MediaPipe's is between the ears, and a file does not say which
point it has. The height above the shoulders tells them apart.
"""

from dataclasses import replace

import numpy as np
from jaxtyping import Float

from flowpose.geometry.joint_names import find_head_top
from flowpose.geometry.skeletons import HEAD, HIPS, SHOULDERS
from flowpose.geometry.vectors import norm
from flowpose.types.ground_truth import GroundTruth
from flowpose.types.pose import Pose

_Joints = Float[np.ndarray, "T 14 d"]


def match_head(truth: GroundTruth, estimate: Pose) -> GroundTruth:
    """Make the top of the head the labels' joint `head`, if the estimate's head is that point."""
    # The metrics explain labels of another length.
    if len(truth.time) != len(estimate.joints_3d):
        return truth
    if truth.head_top is not None:
        with_top = truth.joints_3d.copy()
        with_top[:, HEAD] = truth.head_top
        if _fits_better(with_top, truth.joints_3d, estimate.joints_3d):
            truth = replace(truth, joints_3d=with_top)
    if "head" in truth.names_2d and (top := find_head_top(truth.names_2d)) is not None:
        names = {"head": "head_centre", truth.names_2d[top]: "head"}
        renamed = replace(truth, names_2d=tuple(names.get(name, name) for name in truth.names_2d))
        if _fits_better(renamed.metro_joints_2d(), truth.metro_joints_2d(), estimate.joints_2d):
            return renamed
    return truth


def _fits_better(first: _Joints, second: _Joints, estimate: _Joints) -> bool:
    """Tell whether in most frames, the estimate's head is more nearly as high as the first's."""
    joints = np.stack([first, second, estimate])
    neck, pelvis = joints[:, :, SHOULDERS].mean(2), joints[:, :, HIPS].mean(2)
    # In lengths of the trunk, so that an error of the estimate's size or axes does not count.
    with np.errstate(divide="ignore", invalid="ignore"):
        heights = norm(joints[:, :, HEAD] - neck) / norm(neck - pelvis)
        to_first, to_second = np.abs(heights[:2] - heights[2])
    return bool(np.sum(to_first < to_second) > np.sum(to_first >= to_second))
