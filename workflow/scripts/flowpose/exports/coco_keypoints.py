"""A pose as COCO's 17 keypoints: the refined body, and the face of its keypoints."""

from typing import NamedTuple

import numpy as np
from jaxtyping import Bool, Float

from flowpose.geometry.frames import is_in_image
from flowpose.geometry.skeletons import COCO_17, FACE, METRO_14
from flowpose.geometry.vectors import mask_points
from flowpose.kinematics.visibility import find_detected_joints
from flowpose.people.person import Person

_BODY = [METRO_14.index[joint] for joint in COCO_17.joints[len(FACE) :]]


class CocoKeypoints(NamedTuple):
    """The keypoints of one person in T frames.

    Attributes:
        points: In px of the video. They are NaN outside the image, and in frames without a pose.
        scores: The detector's confidence from 0 to 1. It is 0 where it is unknown.
        seen: False for those that are only guessed.
    """

    points: Float[np.ndarray, "T 17 2"]
    scores: Float[np.ndarray, "T 17"]
    seen: Bool[np.ndarray, "T 17"]


def convert_to_coco(person: Person) -> CocoKeypoints:
    """Join the face and the body. Keypoints without a face give NaN there."""
    header, face = person.header, person.track.face
    if face is None:
        face = np.zeros((len(header.index), len(FACE), 3))
    face_2d, face_scores = face[..., :2], face[..., 2]
    in_image = is_in_image(face_2d, header.video.size)
    has_face = (face_scores > 0) & in_image & person.estimated[:, None]
    is_known = np.hstack([has_face, person.observable[:, _BODY]])
    points = np.hstack([face_2d, person.joints_2d[:, _BODY]], dtype=float)
    scores = np.nan_to_num(np.hstack([face_scores, person.confidence[:, _BODY]], dtype=float))
    seen = [find_detected_joints(has_face, face_scores, header.time), person.seen[:, _BODY]]
    return CocoKeypoints(mask_points(points, is_known), scores * is_known, np.hstack(seen))
