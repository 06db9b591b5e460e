"""A pose as COCO's 17 keypoints: the refined body, and the face of its keypoints."""

from typing import NamedTuple

import numpy as np
from jaxtyping import Bool, Float

from flowpose.geometry.frames import is_in_image
from flowpose.geometry.skeletons import COCO_17, FACE, HIPS, METRO_14, NECK, SHOULDERS
from flowpose.geometry.vectors import left_to_right, mask_points, normalize
from flowpose.guided.expected_errors.visibility import MIN_CONFIDENCE
from flowpose.people.person import Person

_BODY = [METRO_14.index[joint] for joint in COCO_17.joints[len(FACE) :]]
# The ears can be seen from behind, too.
_NOSE_AND_EYES = [FACE.index[name] for name in ("nose", "l_eye", "r_eye")]
# While the chest turns away from the camera between these angles, their scores fall to a tenth.
_TURNED_AWAY_DEG, _FACE_FACTORS = (120, 150), (1, 0.1)


class CocoKeypoints(NamedTuple):
    """The keypoints of one person in T frames.

    Attributes:
        points: In px of the video. They are NaN outside the image, and in frames without a pose.
        scores: The detector's confidence from 0 to 1. It is 0 where it is unknown, and low for a
            face that is seen from behind.
        seen: False for those that are only guessed.
        carried: True for those that the flow has carried.
    """

    points: Float[np.ndarray, "T 17 2"]
    scores: Float[np.ndarray, "T 17"]
    seen: Bool[np.ndarray, "T 17"]
    carried: Bool[np.ndarray, "T 17"]


def convert_to_coco(person: Person) -> CocoKeypoints:
    """Join the face and the body. Keypoints without a face give NaN there."""
    header, face = person.header, person.track.face
    if face is None:
        face = np.zeros((len(header.index), len(FACE), 3))
    face_2d, face_scores = face[..., :2], face[..., 2].copy()
    # MediaPipe is sure of a face, even if it sees only the back of the head.
    turn = np.nan_to_num(_measure_facing_angle(person))[:, None]
    face_scores[:, _NOSE_AND_EYES] *= np.interp(turn, _TURNED_AWAY_DEG, _FACE_FACTORS)
    in_image = is_in_image(face_2d, header.video.size)
    has_face = (face_scores > 0) & in_image & person.estimated[:, None]
    is_known = np.hstack([has_face, person.observable[:, _BODY]])
    points = np.hstack([face_2d, person.joints_2d[:, _BODY]], dtype=float)
    scores = np.nan_to_num(np.hstack([face_scores, person.confidence[:, _BODY]], dtype=float))
    seen = [has_face & (face_scores >= MIN_CONFIDENCE), person.seen[:, _BODY]]
    carried = np.pad(person.carried[:, _BODY], ((0, 0), (len(FACE), 0)))
    return CocoKeypoints(mask_points(points, is_known), scores * is_known, np.hstack(seen), carried)


def _measure_facing_angle(person: Person) -> Float[np.ndarray, "T"]:
    """Measure the angle between the chest and the way to the camera, from 0 to 180 degrees."""
    joints = person.joints_camera
    up = joints[:, NECK] - joints[:, HIPS].mean(1)
    forward = normalize(np.cross(up, left_to_right(joints, SHOULDERS)))
    cosine = -np.vecdot(forward, normalize(joints[:, NECK]))
    return np.degrees(np.arccos(cosine.clip(-1, 1)))
