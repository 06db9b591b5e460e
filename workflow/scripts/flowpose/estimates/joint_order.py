"""Detect 2D keypoints whose order is not the one that their file is read with.

Most keypoint files do not name their joints, and skeletons with equally many joints may order them
differently, as OpenPose's BODY_25 and BODY_25B do. Read in the wrong order, the keypoints form a
body that no camera can show. The limits are wide, because a poor estimate is still a result.
"""

import numpy as np

from flowpose.arrays import Joints2D, Points2D
from flowpose.doubts import judge
from flowpose.geometry.skeletons import FACE, LIMBS, METRO_14, convert_joints
from flowpose.geometry.vectors import is_finite, mask_points, measure_person_size, norm
from flowpose.types.people import People

# A face is this large, relative to the trunk and the limbs, only if it nearly touches the lens.
_MAX_FACE_SIZE = 0.45
# One leg looks this much longer than the other only while the other points at the camera.
_MAX_LEG_RATIO = 3
# A limb shows its length in these frames, in which it is least foreshortened.
_LONGEST_QUANTILE = 0.9


def check_joint_order(person: People) -> None:
    """Check that one person's keypoints form a human body in the order of their skeleton.

    Only frames with all joints of the limbs count, so that a close-up of a face is never refused.

    Raises:
        VerdictError: The face is spread over the body, or one leg is far longer than the other.
    """
    points = mask_points(person.joints_2d, person.confidence > 0)
    body = convert_joints(points, person.skeleton, METRO_14)
    is_whole = is_finite(body[:, np.ravel(LIMBS)]).all(1)
    if not is_whole.any():
        return
    body, face = body[is_whole], convert_joints(points[is_whole], person.skeleton, FACE)
    remedy = (
        "are the joints in another order, such as that of OpenPose's BODY_25B? Run the estimator "
        "with its usual skeleton, or save the keypoints as npz with the names of the joints"
    )
    problem = "the nose, the eyes and the ears are spread over the whole body"
    judge(not _is_face_spread(face, body), person.source, problem, remedy)
    short, long = sorted(_measure_legs(body))
    problem = "one leg is several times as long as the other"
    judge(long <= _MAX_LEG_RATIO * short, person.source, problem, remedy)


def _is_face_spread(face: Points2D, body: Joints2D) -> bool:
    """Tell whether the keypoints of the face cover most of the body's size in most frames."""
    has_face = is_finite(face).any(1)
    limbs = body[has_face][:, np.ravel(LIMBS)]
    is_spread = measure_person_size(face[has_face]) > _MAX_FACE_SIZE * measure_person_size(limbs)
    return bool(is_spread.sum() > len(body) / 2)


def _measure_legs(body: Joints2D) -> list[float]:
    """Measure the length of each leg in the image, along its bones, in px."""
    hips, knees, ankles = (body[:, METRO_14.sides(name)] for name in ("hip", "knee", "ankle"))
    lengths = norm(knees - hips) + norm(ankles - knees)
    return list(np.quantile(lengths, _LONGEST_QUANTILE, axis=0))
