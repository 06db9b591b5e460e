"""Repairing errors of a pose and its detections before the pose is refined."""

from collections.abc import Iterator

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import Flows, Joints2D, Joints3D, Marks
from flowpose.pose.camera import Camera
from flowpose.pose.pose_file import PARTS, Keypoints, Repairs
from flowpose.pose.skeletons import ANKLE_OF, person_height
from flowpose.refinement.sides import exchanged_sides, orders_of
from flowpose.refinement.trust import carry

# A jump counts only if the flow before or after it is trusted at least this much. Otherwise, the
# flow may have lost a fast limb.
_LEAST_TRUST = 0.5
# Maximum number of consecutive frames that are left out.
MOST_FRAMES = 2
# Larger distances cost no more, person heights.
_FARTHEST = 0.35
# Cost of leaving out the first frame, and each further one.
_ONE, _FURTHER = 0.35, 0.15


def find_errors(
    joints: Joints3D,
    detections: Joints2D,
    flow: Flows,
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
    joints: Joints3D, keypoints: Keypoints, repairs: Repairs
) -> tuple[Joints3D, Keypoints]:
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


def _parts_with_person(seen: Marks) -> Iterator[slice]:
    """The parts of a sequence between gaps of more than MOST_FRAMES frames without detections."""
    frames = np.flatnonzero(seen)
    for part in np.split(frames, np.flatnonzero(np.diff(frames) > MOST_FRAMES + 1) + 1):
        if len(part):
            yield slice(int(part[0]), int(part[-1]) + 1)


def jumped(
    detections: Joints2D, carried: Float[np.ndarray, "steps T 14 2"], height: float
) -> Bool[np.ndarray, "T 14"]:
    """Which detections contradict the flow, while the detections around them agree with it.

    They are those that the shortest path through a joint's detections leaves out. A step from one
    detection to a later one costs the distance between the later one and where the flow leads.
    The first and the last detection are always kept, as they have neighbours on one side only.

    Args:
        detections: px; NaN where there is none.
        carried: each detection followed along the flow for 1 to MOST_FRAMES + 1 frames, px; NaN
            where unknown.
        height: of the person, px.
    """
    n, n_joints = detections.shape[:2]
    total = np.zeros((n, n_joints))
    came_from = np.full((n, n_joints), -1)
    for t in range(1, n):
        gaps = range(1, min(t, len(carried)) + 1)
        paths = np.stack(
            [total[t - g] + _cost(detections[t], carried[g - 1, t - g], g, height) for g in gaps]
        )
        best = paths.argmin(0)
        came_from[t] = t - 1 - best
        total[t] = paths.min(0)
    left_out = np.ones((n, n_joints), bool)
    joints, at = np.arange(n_joints), np.full(n_joints, n - 1)
    while (at >= 0).any():
        there = at >= 0
        left_out[at[there], joints[there]] = False
        at = np.where(there, came_from[at, joints], -1)
    return left_out


def _cost(
    detection: Float[np.ndarray, "14 2"],
    carried: Float[np.ndarray, "14 2"],
    gap: int,
    height: float,
) -> Float[np.ndarray, "14"]:
    """Cost of a step from the detection `gap` frames before.

    Frames can only be left out if the flow leads past them to the detection: it is infinite if
    `gap` > 1 and the flow is unknown or leads elsewhere.
    """
    off = np.linalg.norm(detection - carried, axis=-1) / height
    if gap == 1:
        return np.where(np.isfinite(off), np.minimum(off, _FARTHEST), 0.0)
    return np.where(off < _FARTHEST, off + _ONE + _FURTHER * (gap - 2), np.inf)
