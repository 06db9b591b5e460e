"""Repairing errors of a pose and its detections before the pose is refined."""

from collections.abc import Iterator

import numpy as np
from jaxtyping import Bool, Float

from flowpose.pose.camera import Camera
from flowpose.pose.pose_file import PARTS, Keypoints, Repairs
from flowpose.pose.skeletons import ANKLE_OF, person_height
from flowpose.refinement.carrying import carry
from flowpose.refinement.jumps import MOST_FRAMES, jumped
from flowpose.refinement.sides import exchanged_sides, orders_of
from flowpose.runtime.streams import Stream

# A jump counts only if the flow before or after it is trusted at least this much. Otherwise, the
# flow may have lost a fast limb.
_LEAST_TRUST = 0.5


def find_errors(
    joints: Float[np.ndarray, "T 14 3"],
    detections: Float[np.ndarray, "T 14 2"],
    flow: Stream[Float[np.ndarray, "H W 2"]],
    flow_trust: Float[np.ndarray, "T-1 14"],
    camera: Camera,
) -> Repairs:
    """Find exchanged left and right joints, and detections that jump.

    Where nobody is detected for longer than the flow can bridge, the person may have turned. So the
    frames before and after it are looked at separately.

    Args:
        joints: the estimated pose, m.
        detections: px; NaN where there is none.
        flow: from each frame to the next, px. Each field is read once.
        flow_trust: trust in the flow at the detections, 0 to 1.
    """
    height = person_height(detections)
    carried = carry(flow, detections, MOST_FRAMES + 1)
    by_seen, by_pose = np.zeros((2, len(joints), len(PARTS)), bool)
    for part in _parts_with_person(np.isfinite(detections).any((1, 2))):
        by_seen[part], by_pose[part] = exchanged_sides(
            detections[part], carried[:, part], joints[part], camera.part(part), height
        )
    order = orders_of(by_seen)
    detections = np.take_along_axis(detections, order[..., None], axis=1)
    masked = jumped(detections, np.take_along_axis(carried, order[None, ..., None], axis=2), height)
    trust = np.pad(np.take_along_axis(flow_trust, order[:-1], axis=1), ((1, 1), (0, 0)))
    masked &= np.maximum(trust[:-1], trust[1:]) >= _LEAST_TRUST
    return Repairs(by_seen, by_pose, masked & np.isfinite(detections).all(-1))


def repaired(
    joints: Float[np.ndarray, "T 14 3"], keypoints: Keypoints, repairs: Repairs
) -> tuple[Float[np.ndarray, "T 14 3"], Keypoints]:
    """Pose and keypoints with their sides exchanged back, and without the detections that jump."""
    order, feet = orders_of(repairs.detections_exchanged), keypoints.feet
    points = np.take_along_axis(keypoints.joints_2d, order[..., None], axis=1)
    confidence = np.where(
        repairs.masked, 0, np.take_along_axis(keypoints.confidence, order, axis=1)
    )
    if feet is not None:
        # A foot goes with its ankle.
        feet = np.where((order[:, ANKLE_OF] == ANKLE_OF)[..., None], feet, np.roll(feet, 2, axis=1))
        feet[repairs.masked[:, ANKLE_OF], 2] = 0
    joints = np.take_along_axis(joints, orders_of(repairs.pose_exchanged)[..., None], axis=1)
    return joints, Keypoints(points, confidence, feet)


def _parts_with_person(seen: Bool[np.ndarray, "T"]) -> Iterator[slice]:
    """The parts of a sequence between gaps of more than MOST_FRAMES frames without detections."""
    frames = np.flatnonzero(seen)
    for part in np.split(frames, np.flatnonzero(np.diff(frames) > MOST_FRAMES + 1) + 1):
        if len(part):
            yield slice(int(part[0]), int(part[-1]) + 1)
