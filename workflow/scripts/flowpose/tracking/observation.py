"""One person in one frame, as MediaPipe's landmark network sees them."""

from dataclasses import dataclass, replace

import numpy as np
from jaxtyping import Float

from flowpose.geometry.skeletons import FLOW_BONES, HEAD, HIPS, METRO_14, MIRRORED, NECK
from flowpose.geometry.vectors import norm
from flowpose.tracking.association import is_duplicate
from flowpose.tracking.boxes import BoundingBox, shift_box
from flowpose.tracking.colours import MAX_COLOUR_DIFFERENCE, Colours
from flowpose.tracking.mediapipe_pose import Roi
from flowpose.tracking.prominence import SMALL
from flowpose.tracking.scores import MIN_SCORE, SURE_SCORE

# A body is what lies within this fraction of its size from these lines.
_BODY = np.array([*FLOW_BONES, *METRO_14.bones("r_shoulder l_hip", "l_shoulder r_hip")])
_BODY_RADIUS = 0.07
# A pose is on a body if this fraction of its joints is.
_MIN_COVERED_FRACTION = 0.7


@dataclass(frozen=True)
class Observation:
    """One person in one frame. Positions are in px of the image.

    Attributes:
        joints_2d: The landmarks, shape (J, 2).
        joints_3d: The landmarks in m from the middle of the hips; x right, y down, z forward.
        confidence: That of each landmark, 0 to 1, from its visibility and its heatmap's peak. It
            is 0 on a masked occluder.
        roi: The region of interest: the middle of the hips and a point above the head.
        main_joints: The 14 joints of METRO_14. They are used to compare and to mask people.
        box: The box around them.
        score: How sure the pose is; see scores.py.
        is_confirmed: Whether its score or a detection keeps its track alive in this frame.
        is_detected: Whether a user's detector has ever found its track.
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
        """The radius of the ROI, px."""
        return float(np.hypot(*(self.roi[1] - self.roi[0])))

    @property
    def is_confident(self) -> bool:
        """Whether a track may follow this pose. Otherwise, it is doubtful."""
        return self.score >= MIN_SCORE

    @property
    def is_sure(self) -> bool:
        """Whether this pose alone shows that there is a person."""
        return self.score >= SURE_SCORE

    def has_roi(self, roi: Roi) -> bool:
        """Tell whether an ROI is nearly this person's, or is only a part of them."""
        is_part = bool(np.all((roi > self.box[:2]) & (roi < self.box[2:])))
        return is_part or is_duplicate(self.roi, roi, 2 * self.radius)

    def has_same_head(self, other: "Observation") -> bool:
        """Tell whether two poses share a head. In a close-up, their bodies are only guessed."""
        poses = np.array([self.main_joints, other.main_joints])
        heads, necks = poses[:, HEAD], poses[:, NECK]
        return bool(norm(heads[0] - heads[1]) < norm(heads - necks).mean() / 2)

    def shift(self, shift: Float[np.ndarray, "2"]) -> "Observation":
        """Move the person by x and y, px."""
        moved = {name: getattr(self, name) + shift for name in ("joints_2d", "roi", "main_joints")}
        return replace(self, box=shift_box(self.box, shift), **moved)


def is_on_body(
    pose: Float[np.ndarray, "14 2"],
    joints: Float[np.ndarray, "14 2"],
    colour_difference: float = 0.0,
) -> bool:
    """Tell whether a pose is of the person with these joints, or behind them. Both are in px.

    Args:
        colour_difference: That of their clothes. Somebody in front has other colours.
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
