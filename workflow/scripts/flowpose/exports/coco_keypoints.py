"""Conversion of a person's pose to the 17 keypoints of COCO, for the COCO export.

flowpose refines only the body joints. The five face keypoints therefore come straight from the 2D
detector.
"""

from typing import NamedTuple

import numpy as np
from jaxtyping import Bool, Float

from flowpose.geometry.frames import is_in_image
from flowpose.geometry.skeletons import COCO_17, FACE, HIPS, METRO_14, NECK, SHOULDERS
from flowpose.geometry.vectors import left_to_right, mask_points, normalize
from flowpose.guided.expected_errors.visibility import MIN_CONFIDENCE
from flowpose.people.person import Person

_BODY = [METRO_14.index[joint] for joint in COCO_17.joints[len(FACE) :]]
# The face keypoints that are hidden from behind. The ears are not among them.
_NOSE_AND_EYES = [FACE.index[name] for name in ("nose", "l_eye", "r_eye")]
# As the chest turns from 120 to 150 degrees away from the camera, their scores fall to a tenth.
_TURNED_AWAY_DEG, _FACE_FACTORS = (120, 150), (1, 0.1)

# The 19 lines that COCO draws between its keypoints.
_LINES = COCO_17.bones(
    "l_ankle l_knee l_hip r_hip r_knee r_ankle",
    "l_wrist l_elbow l_shoulder r_shoulder r_elbow r_wrist",
    "l_hip l_shoulder l_ear l_eye nose r_eye r_ear r_shoulder r_hip",
    "l_eye r_eye",
)
# The entry of the list `categories`. Its skeleton counts the keypoints from 1.
PERSON_CATEGORY = {
    "id": 1,
    "name": "person",
    "supercategory": "person",
    "keypoints": [joint.replace("l_", "left_").replace("r_", "right_") for joint in COCO_17.joints],
    "skeleton": [[start + 1, end + 1] for start, end in _LINES],
}


class CocoKeypoints(NamedTuple):
    """One person's 2D pose in T frames, as the 17 keypoints of COCO.

    Attributes:
        points: The positions in pixels of the original video, shape (T, 17, 2); NaN outside the
            image, and in frames without a pose.
        scores: The detector's confidence from 0 to 1, shape (T, 17). It is 0 for unknown keypoints,
            and is reduced for a face that points away from the camera.
        seen: True for keypoints that were reliably detected, and false for those that are only
            inferred, shape (T, 17).
        carried: True for keypoints that the detector lost, and that were tracked by optical flow
            instead, shape (T, 17).
    """

    points: Float[np.ndarray, "T 17 2"]
    scores: Float[np.ndarray, "T 17"]
    seen: Bool[np.ndarray, "T 17"]
    carried: Bool[np.ndarray, "T 17"]


def convert_to_coco(person: Person) -> CocoKeypoints:
    """Combine a person's refined body joints and detected face into COCO's 17 keypoints.

    The confidence of the nose and the eyes is lowered while the person faces away from the camera,
    because MediaPipe reports a confident face even for the back of a head.

    Args:
        person: The person's estimated pose over time.

    Returns:
        The keypoints in pixels of the original video, with their confidences, and masks that tell
        which were reliably detected and which were tracked by optical flow. The face keypoints are
        NaN if the detector provides none.
    """
    header, face = person.header, person.track.face
    if face is None:
        face = np.zeros((len(header.index), len(FACE), 3))
    face_2d, face_scores = face[..., :2], face[..., 2].copy()
    # MediaPipe reports a confident face even if it sees only the back of the head.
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
    """Measure how far the chest is turned away from the camera in each frame, in degrees.

    The angle is 0 if the person faces the camera, and 180 if they have their back to it.
    """
    joints = person.joints_camera
    up = joints[:, NECK] - joints[:, HIPS].mean(1)
    forward = normalize(np.cross(up, left_to_right(joints, SHOULDERS)))
    cosine = -np.vecdot(forward, normalize(joints[:, NECK]))
    return np.degrees(np.arccos(cosine.clip(-1, 1)))
