"""The estimate from which the refinement starts."""

from pathlib import Path

import numpy as np

from flowpose.arrays import Joints2D, Joints3D, Times, Vectors, Weights
from flowpose.pose.camera import Camera, place, turned_toward
from flowpose.pose.joint_centres import joint_centres
from flowpose.pose.lifting import WEIGHTS, lifted
from flowpose.pose.pose_file import Pose
from flowpose.pose.skeletons import METRO_14

# Thighs, shins and trunk (from the middle of the hips to the neck), as a part of the body height:
# the mean of men and women (de Leva, J. Biomech. 1996).
_PART_OF_HEIGHT = 0.768
_LIMBS = ("hip", "knee", "ankle"), ("shoulder", "elbow", "wrist")


def start_of(
    estimate: Pose,
    detections: Joints2D,
    weights: Weights,
    camera: Camera,
    time: Times,
    height: float | None,
    network: bool | Path | str,
) -> tuple[Joints3D, Vectors]:
    """The joints from which the refinement starts, relative to the hips, and the place of these, m.

    The estimate is corrected if it is MediaPipe's, turned toward the person if its estimator has
    seen only a crop, and scaled to the person's height.
    """
    joints, origin = estimate.joints_3d, estimate.origin
    only_2d = estimate.scored_2d is not None
    # With 2D joints alone, there is no pose without the network.
    if estimate.rough_depth and (network or only_2d):
        file = WEIGHTS if isinstance(network, bool) else network
        joints = lifted(detections, weights, camera, time, None if only_2d else joints, file)
    if estimate.of_crop:
        origin = _placed(joints, detections, weights, camera, origin)
        joints = turned_toward(joints, origin)
    if estimate.rough_depth and not only_2d:
        joints = joint_centres(joints)
    if estimate.rough_depth:
        joints = with_constant_lengths(joints)
    if height is not None:
        joints = joints * scale_to_height(joints, height)
    return joints, _placed(joints, detections, weights, camera, origin)


def _placed(
    joints: Joints3D, detections: Joints2D, weights: Weights, camera: Camera, otherwise: Vectors
) -> Vectors:
    """Where the joints' origin is, m; where too few joints are detected, as before."""
    origin = place(joints, detections, weights, camera)
    return np.where(np.isfinite(origin).all(1, keepdims=True), origin, otherwise)


def with_constant_lengths(joints: Joints3D) -> Joints3D:
    """The same pose with constant lengths of the limbs, and widths of hips and shoulders.

    Estimators make people smaller when they sit, which would look like a change of distance.
    Each bone keeps its direction, and gets the median length of both sides.
    """
    rigid = joints.copy()
    for limb in _LIMBS:
        pairs = [[METRO_14.index[f"{side}_{joint}"] for side in "rl"] for joint in limb]
        old = new = joints[:, pairs[0]].mean(1, keepdims=True)
        for pair in pairs:
            bones = joints[:, pair] - old
            lengths = np.maximum(np.linalg.norm(bones, axis=-1, keepdims=True), 1e-9)
            old, new = joints[:, pair], new + bones * np.median(lengths) / lengths
            rigid[:, pair] = new
    return rigid


def scale_to_height(joints: Joints3D, height: float) -> float:
    """The factor that gives a pose the size of a person of this height, m."""
    index = METRO_14.index
    hips, shoulders = (
        joints[:, [index[f"r_{joint}"], index[f"l_{joint}"]]] for joint in ("hip", "shoulder")
    )
    length = np.linalg.norm(shoulders.mean(1) - hips.mean(1), axis=-1)
    for upper, lower in (("hip", "knee"), ("knee", "ankle")):
        for side in "rl":
            bone = joints[:, index[f"{side}_{upper}"]] - joints[:, index[f"{side}_{lower}"]]
            length = length + np.linalg.norm(bone, axis=-1) / 2
    return _PART_OF_HEIGHT * height / float(np.median(length))
