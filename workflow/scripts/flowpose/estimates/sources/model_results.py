"""Validate what a user's pose model yields for a single frame.

Each result is checked as soon as it is yielded, so that a mistake stops the model at once and not
after the whole video.
"""

from collections.abc import Mapping
from typing import Any

import numpy as np
from jaxtyping import Float

from flowpose._utils.tensors import to_numpy
from flowpose.errors import Message, check
from flowpose.geometry.skeletons import Skeleton
from flowpose.geometry.vectors import is_finite, norm
from flowpose.io.joints.conventions import PEAKS_OR_FLAGS, clip_confidence, is_detected
from flowpose.io.npz import as_float_array

# A pose whose size is outside this range is not in m. The range is wide, so that a single badly
# estimated frame does not stop the model.
_MIN_EXTENT_M, _MAX_EXTENT_M = 0.005, 20
# Keypoints that are all this near to 0 are fractions of the image.
_MAX_FRACTION = 2
KEYPOINTS_REMEDY: Message = (
    "with several people, yield (joints, keypoints) and set the model for both keys"
)


def parse_result(
    result: Any, skeletons: Mapping[str, Skeleton], where: str
) -> dict[str, Float[np.ndarray, "_ _ 3"]]:
    """Validate the output of a user's pose model for one frame, and convert it to arrays.

    Args:
        result: None if nobody was found, an array or tensor of joints, or a tuple of a 3D pose and
            2D keypoints. Each array has the shape (J, 2 or 3) for one person, or an additional
            first axis for several people.
        skeletons: The joint names of each output to read. The keys are "pose", "keypoints" or both.
        where: The name of the model and the frame number, for error messages.

    Returns:
        An array of shape (people, J, 3) for each output that the result contains. Under "pose", it
        has x, y and z in m. Under "keypoints", it has x and y in px, and the confidence.

    Raises:
        InputError: A shape or a unit is wrong, or the poses and the keypoints are of different
            numbers of people.
    """
    if isinstance(result, tuple) and len(result) == 2:
        parts = {"pose": result[0], "keypoints": result[1]}
        first, second = (to_numpy(part, where) for part in result)
        are_scores = second.size and second.ndim and second.ndim == max(first.ndim - 1, 1)
        problem = "a tuple means (joints, keypoints), but its second item looks like scores"
        check(not are_scores, where, problem, "put the scores in a third column of the keypoints")
    else:
        problem = f"expected the tuple (joints, keypoints), found {type(result).__name__}"
        check(result is None or len(skeletons) == 1, where, problem, "make the model yield both")
        parts = dict.fromkeys(skeletons, result)
    rows = {}
    for kind, skeleton in skeletons.items():
        if (part := parts[kind]) is not None:
            parse, name = _parse_pose if kind == "pose" else _parse_keypoints, f"{where}: {kind}"
            values = to_numpy(part, name)
            problem = f"expected an array of numbers, found {type(part).__name__}"
            check(values.dtype != object, name, problem, "make the model yield an array or tensor")
            if values.size:
                people = values if values.ndim == 3 else [values]
                rows[kind] = np.array([parse(person, len(skeleton), name) for person in people])
    n_poses, n_keypoints = (len(rows.get(kind, ())) for kind in ("pose", "keypoints"))
    is_matched = n_poses in (0, n_keypoints) or (n_poses, n_keypoints) == (1, 0)
    problem = f"the result has poses for {n_poses} of its people, but keypoints for {n_keypoints}"
    check(is_matched, where, problem, KEYPOINTS_REMEDY)
    return rows


def _parse_pose(values: np.ndarray, n_joints: int, where: str) -> Float[np.ndarray, "J 3"]:
    """Check that one person's 3D joints have the shape (n_joints, 3) and are in metres.

    Raises:
        InputError: The shape is wrong, or the body's size is implausible. The message begins with
            `where`.
    """
    joints = as_float_array(values, where, n_joints, 3)
    known = joints[is_finite(joints)]
    # Some tools put all joints on one point where they have found nobody.
    if len(known) and (extent := _measure_size(known)):
        problem = f"the person is about {extent:.4g} m in size, which is implausible"
        check(_MIN_EXTENT_M < extent < _MAX_EXTENT_M, where, problem, "convert the joints to m")
    return joints


def _measure_size(joints: Float[np.ndarray, "n 3"]) -> float:
    """Roughly estimate a person's height from 3D joints, in their unit, robustly against outliers.

    The estimate is four times the median distance of the joints from their median position.
    """
    return 4 * float(np.median(norm(joints - np.median(joints, axis=0))))


def _parse_keypoints(values: np.ndarray, n_joints: int, where: str) -> Float[np.ndarray, "K 3"]:
    """Validate one person's 2D keypoints, and return x, y (px) and a confidence from 0 to 1.

    `values` has the shape (n_joints, 2), or (n_joints, 3) with scores. Without scores, the
    confidence is 1.

    Raises:
        InputError: The shape is wrong, the coordinates are normalised, or a score is out of range.
            The message begins with `where`.
    """
    has_confidence = values.shape[-1:] == (3,)
    values = as_float_array(values, where, n_joints, 3 if has_confidence else 2)
    points, scores = values[:, :2], values[:, 2] if has_confidence else np.ones(n_joints)
    seen = points[is_detected(points) & (scores > 0)]
    are_fractions = len(np.unique(seen, axis=0)) > 1 and np.abs(seen).max() < _MAX_FRACTION
    problem = f"all coordinates are below {_MAX_FRACTION}, so they seem to be normalised"
    check(not are_fractions, where, problem, "convert them to px of the whole frame")
    confidence = clip_confidence(scores, points, PEAKS_OR_FLAGS, where)
    return np.column_stack([points, np.nan_to_num(confidence)])
