"""Checking what a user's pose model yields for one frame, so that a mistake stops it at once."""

from collections.abc import Mapping
from typing import Any

import numpy as np
from jaxtyping import Float

from flowpose._utils.tensors import to_numpy
from flowpose.errors import check
from flowpose.geometry.skeletons import Skeleton
from flowpose.geometry.vectors import is_finite, norm
from flowpose.io.conventions import PEAKS_OR_FLAGS, clip_confidence, is_detected
from flowpose.io.npz import as_float_array

# A pose whose size is outside this range is not in m. The range is wide, so that a single badly
# estimated frame does not stop the model.
_MIN_EXTENT_M, _MAX_EXTENT_M = 0.005, 20
# Keypoints that are all this near to 0 are fractions of the image.
_MAX_FRACTION = 2
KEYPOINTS_REMEDY = "with several people, yield (joints, keypoints) and set the model for both keys"


def parse_result(
    result: Any, skeletons: Mapping[str, Skeleton], where: str
) -> dict[str, Float[np.ndarray, "_ _ 3"]]:
    """Convert what a model has yielded for one frame.

    Args:
        result: None, an array or a tensor, or the tuple of a pose and keypoints.
        skeletons: That of the "pose", of the "keypoints", or of both. Only these are returned.
        where: The function and the frame, for messages.

    Returns:
        Those that the result has, with a row for each person: x, y and z of a pose in m, or x and y
        of keypoints in px with their confidence.

    Raises:
        InputError: A shape or a unit is wrong.
    """
    if isinstance(result, tuple) and len(result) == 2:
        parts = {"pose": result[0], "keypoints": result[1]}
        first, second = (to_numpy(part, where) for part in result)
        are_scores = second.size and second.ndim and second.ndim == max(first.ndim - 1, 1)
        problem = "a tuple means (joints, keypoints), but its second item looks like scores"
        check(not are_scores, where, problem, "put the scores in a third column of the keypoints")
    else:
        problem = f"expected the tuple (joints, keypoints), found {type(result).__name__}"
        check(result is None or len(skeletons) == 1, where, problem)
        parts = dict.fromkeys(skeletons, result)
    rows = {}
    for kind, skeleton in skeletons.items():
        if (part := parts[kind]) is not None:
            parse, name = _parse_pose if kind == "pose" else _parse_keypoints, f"{where}: {kind}"
            values = to_numpy(part, name)
            problem = f"expected an array of numbers, found {type(part).__name__}"
            check(values.dtype != object, name, problem)
            if values.size:
                people = values if values.ndim == 3 else [values]
                rows[kind] = np.array([parse(person, len(skeleton), name) for person in people])
    n_poses, n_keypoints = (len(rows.get(kind, ())) for kind in ("pose", "keypoints"))
    is_matched = n_poses in (0, n_keypoints) or (n_poses, n_keypoints) == (1, 0)
    problem = f"the number of poses is {n_poses}, but the number of keypoint sets is {n_keypoints}"
    check(is_matched, where, problem, KEYPOINTS_REMEDY)
    return rows


def _parse_pose(values: np.ndarray, n_joints: int, where: str) -> Float[np.ndarray, "J 3"]:
    joints = as_float_array(values, where, n_joints, 3)
    known = joints[is_finite(joints)]
    # Some tools put all joints on one point where they have found nobody.
    if len(known) and (extent := _measure_size(known)):
        problem = f"the person is about {extent:.4g} m in size"
        check(_MIN_EXTENT_M < extent < _MAX_EXTENT_M, where, problem, "convert the joints to m")
    return joints


def _measure_size(joints: Float[np.ndarray, "n 3"]) -> float:
    """Roughly measure a person's height, whatever a few outliers do."""
    return 4 * float(np.median(norm(joints - np.median(joints, axis=0))))


def _parse_keypoints(values: np.ndarray, n_joints: int, where: str) -> Float[np.ndarray, "K 3"]:
    has_confidence = values.shape[-1:] == (3,)
    values = as_float_array(values, where, n_joints, 3 if has_confidence else 2)
    points, scores = values[:, :2], values[:, 2] if has_confidence else np.ones(n_joints)
    seen = points[is_detected(points) & (scores > 0)]
    are_fractions = len(np.unique(seen, axis=0)) > 1 and np.abs(seen).max() < _MAX_FRACTION
    problem = f"all coordinates are below {_MAX_FRACTION}, so they seem to be normalised"
    check(not are_fractions, where, problem, "convert them to px of the whole frame")
    confidence = clip_confidence(scores, points, PEAKS_OR_FLAGS, where)
    return np.column_stack([points, np.nan_to_num(confidence)])
