"""The pose of one person in one frame, as estimated by MediaPipe's landmark network.

This module also has the geometric tests for whether two poses show the same person.
"""

from dataclasses import dataclass, replace

import numpy as np
from jaxtyping import Float

from flowpose.estimates.identities.association import is_duplicate
from flowpose.estimates.identities.prominence import SMALL
from flowpose.estimates.scores import SURE_SCORE
from flowpose.estimates.tracking.colours import MAX_COLOUR_DIFFERENCE, Colours
from flowpose.estimates.tracking.mediapipe_pose import Roi
from flowpose.estimates.tracking.pose_score import MIN_SCORE
from flowpose.geometry.boxes import BoundingBox, shift_box
from flowpose.geometry.skeletons import FLOW_BONES, HEAD, HIPS, METRO_14, MIRRORED, NECK
from flowpose.geometry.vectors import norm

# A body is modelled as these line segments, with a radius that is a fraction of the body's size.
_BODY = np.array([*FLOW_BONES, *METRO_14.bones("r_shoulder l_hip", "l_shoulder r_hip")])
_BODY_RADIUS = 0.07
# A pose lies on a body if at least this fraction of its joints do.
_MIN_COVERED_FRACTION = 0.7


@dataclass(frozen=True)
class Observation:
    """The estimated pose of one person in one frame, with the data that the tracker needs.

    2D positions are in pixels of the image in which the tracker looks for people.

    Attributes:
        joints_2d: MediaPipe's 33 landmarks in px, shape (J, 2).
        joints_3d: The landmarks in m, relative to the middle of the hips, shape (J, 3). The axes
            point right (x), down (y) and away from the camera (z).
        confidence: The confidence of each landmark from 0 to 1, based on MediaPipe's visibility
            score and heatmap, shape (J,). It is 0 where the landmark lies in an image region that
            was masked out to hide another person.
        roi: Two points that define where to crop this person in the next frame: the middle of the
            hips and a point above the head, px, shape (2, 2).
        main_joints: The 14 main body joints (skeleton METRO_14) in px, shape (14, 2). They are used
            to compare poses, and to mask this person out of the image.
        box: The person's bounding box as left, top, right and bottom, px.
        colours: The appearance descriptor: the CIELAB colours of four body parts, shape (4, 3).
        score: The confidence score of the whole pose, from 0 to 1.
        is_confirmed: Whether the person's presence in this frame is confirmed, by a high enough
            `score` or by a person detector.
        is_detected: Whether a person detector chosen by the user has found this person, in this or
            an earlier frame.
    """

    joints_2d: Float[np.ndarray, "J 2"]
    joints_3d: Float[np.ndarray, "J 3"]
    confidence: Float[np.ndarray, "J"]
    roi: Roi
    main_joints: Float[np.ndarray, "14 2"]
    box: BoundingBox
    colours: Colours
    score: float
    is_confirmed: bool = True
    is_detected: bool = False

    @property
    def radius(self) -> float:
        """The radius of the person's region of interest, in px.

        It is the distance from the middle of the hips to a point above the head.
        """
        return float(np.hypot(*(self.roi[1] - self.roi[0])))

    @property
    def is_confident(self) -> bool:
        """Whether the pose's score is high enough (0.22 or more) to keep tracking this person."""
        return self.score >= MIN_SCORE

    @property
    def is_sure(self) -> bool:
        """Whether the pose's score is so high (0.55) that it almost certainly shows a person."""
        return self.score >= SURE_SCORE

    def has_roi(self, roi: Roi) -> bool:
        """Check whether a new detection is a duplicate of this already tracked person.

        The detection `roi` is a region of interest, given by two points in px: the middle of the
        hips and a point above the head. It is a duplicate if both points lie inside this person's
        bounding box, or are close to the same two points of this person.
        """
        is_part = bool(np.all((roi > self.box[:2]) & (roi < self.box[2:])))
        return is_part or is_duplicate(self.roi, roi, 2 * self.radius)

    def has_same_head(self, other: "Observation") -> bool:
        """Check whether this pose and another have their heads at the same place in the image.

        The tracker uses this to find duplicate detections in close-ups. There, only the head is
        reliable, because the pose network has to guess the body outside the image.
        """
        poses = np.array([self.main_joints, other.main_joints])
        heads, necks = poses[:, HEAD], poses[:, NECK]
        return bool(norm(heads[0] - heads[1]) < norm(heads - necks).mean() / 2)

    def shift(self, shift: Float[np.ndarray, "2"]) -> "Observation":
        """Return a copy of the pose that is translated in the image by `shift` (x and y, px)."""
        moved = {name: getattr(self, name) + shift for name in ("joints_2d", "roi", "main_joints")}
        return replace(self, box=shift_box(self.box, shift), **moved)


def is_on_body(
    pose: Float[np.ndarray, "14 2"],
    joints: Float[np.ndarray, "14 2"],
    colour_difference: float = 0.0,
) -> bool:
    """Check whether a newly detected pose lies on the body of an already tracked person.

    Such a pose is probably a duplicate of the tracked person, or shows someone hidden behind them.

    Args:
        pose: The 2D joints of the new pose, px, shape (14, 2).
        joints: The joints of the tracked person, px, shape (14, 2).
        colour_difference: The CIELAB distance between the clothes of the two poses. A large
            distance suggests a different person who stands in front.

    Returns:
        False if the tracked person is clearly smaller in the image than the new pose. For all other
        sizes, the result is True in two cases. First, the two poses nearly coincide at the hips or
        at all joints. Second, their colours are similar, and at least 70 % of the new joints lie on
        the tracked person's body.
    """
    own_size, size = (float(np.ptp(x, axis=0).max()) for x in (pose, joints))
    if size < SMALL * own_size or norm(joints[0] - pose[0]) > 2 * size:
        return False
    # The network may also see one person in two orientations.
    has_same_hips = norm((pose - joints)[HIPS].mean(0)) < _BODY_RADIUS * size
    has_same_joints = any(is_duplicate(pose, other, size) for other in (joints, joints[MIRRORED]))
    if has_same_hips or has_same_joints:
        return True
    if MAX_COLOUR_DIFFERENCE < colour_difference < np.inf:
        return False
    starts, ends = joints[_BODY].swapaxes(0, 1)
    body = np.linspace(starts, ends, 7).reshape(-1, 2)
    distances = norm(pose[:, None] - body).min(1)
    return bool(np.mean(distances < _BODY_RADIUS * size) >= _MIN_COVERED_FRACTION)
