"""Repairing exchanged sides and jumps, before a pose is refined.

Optical flow leads from a joint to the same joint in the next frame, whatever its label is. The
Viterbi algorithm finds the exchanges in detections and 3D pose for which the detections follow the
flow best, the 3D pose moves least and has no twisted trunk, and both agree.
"""

from itertools import product

import numpy as np
from jaxtyping import Bool, Float, Int

from flowpose.arrays import Flows, FrameMask, Joints2D, Joints3D, Pixels, Values
from flowpose.geometry.camera import PinholeCamera, solve_translation
from flowpose.geometry.skeletons import (
    HEIGHT_M,
    HIPS,
    LIMB_GROUPS,
    MIRRORED,
    SHOULDERS,
    swap_permutations,
)
from flowpose.geometry.vectors import is_finite, left_to_right, norm, person_height
from flowpose.pose.refinement.flow_weights import Carried, FlowTrust, carry
from flowpose.types.pose import Repairs

# A jump counts only if the flow before or after it is trusted at least this much. Otherwise, the
# flow may have lost a fast limb.
_LEAST_TRUST = 0.5
# Maximum number of consecutive frames that are left out.
MOST_FRAMES = 2
# Larger distances cost no more, person heights.
_FARTHEST_JUMP = 0.35
# Cost of leaving out the first frame, and each further one.
_ONE, _FURTHER = 0.35, 0.15
# The possible states of a frame: for each of PARTS, whether its sides are exchanged.
_STATES = np.array(list(product((False, True), repeat=len(LIMB_GROUPS))))
# Larger distances cost no more, person heights.
_FARTHEST = 0.2
# Cost of a change of state, so that small gains exchange nothing.
_CHANGE = 0.4
# Cost of a frame in which everything is exchanged: estimators are right in most frames. Without it,
# a single unclear frame could exchange all frames after it.
_EXCHANGED = 0.03
# Cost of a frame in which hips and legs are not exchanged together. Without it, nothing would tell
# which sides of the two belong together.
_CROSSED = 0.01
# Cost of a frame in which only the hips are exchanged, or all but the hips. If a person is seen
# from the side, small errors look like it.
_HIPS_ALONE = 0.03
# A frame is left out if the detections before it lead to those after it, but not to its own: the
# distances in total are longer with it by more than this, person heights.
_LEFT_OUT = 1.5
_ORDERS = swap_permutations(_STATES)
_HIPS, _LEGS, _ARMS = _STATES.T
# The state of a frame relative to that of another: equal exchanges cancel.
_RELATIVE = np.bitwise_xor.outer(range(len(_STATES)), range(len(_STATES)))
Costs = Float[np.ndarray, "_ 8"]  # of each state, in each frame or pair of frames
_UNLIKELY = _EXCHANGED * _STATES.mean(1)
_UNLIKELY += (_HIPS != _LEGS) * (_CROSSED + _HIPS_ALONE * (_HIPS != _ARMS))


def find_errors(
    joints: Joints3D,
    detections: Joints2D,
    flow: Flows,
    flow_trust: FlowTrust,
    camera: PinholeCamera,
) -> Repairs:
    """Find exchanged left and right joints, and detections that jump.

    Where nobody is detected for longer than the flow can bridge, the person may have turned. So the
    frames before and after it are looked at separately.
    """
    height = person_height(detections)
    carried = carry(flow, detections, MOST_FRAMES + 1)
    by_seen, by_pose = np.zeros((2, len(joints), len(LIMB_GROUPS)), bool)
    seen = np.flatnonzero(is_finite(detections).any(1))
    for frames in filter(len, np.split(seen, np.flatnonzero(np.diff(seen) > MOST_FRAMES + 1) + 1)):
        part = slice(frames[0], frames[-1] + 1)
        by_seen[part], by_pose[part] = exchanged_sides(
            detections[part], carried[:, part], joints[part], camera.select_frames(part), height
        )
    order = swap_permutations(by_seen)
    detections = np.take_along_axis(detections, order[..., None], axis=1)
    masked = jumped(detections, np.take_along_axis(carried, order[None, ..., None], axis=2), height)
    trust = np.pad(np.take_along_axis(flow_trust, order[:-1], axis=1), ((1, 1), (0, 0)))
    masked &= np.maximum(trust[:-1], trust[1:]) >= _LEAST_TRUST
    return Repairs(by_seen, by_pose, masked & is_finite(detections))


def jumped(detections: Joints2D, carried: Carried, height: float) -> Bool[np.ndarray, "T 14"]:
    """Which detections contradict the flow, while the detections around them agree with it.

    They are those that the shortest path through a joint's detections leaves out. A step from one
    detection to a later one costs the distance between the later one and where the flow leads,
    in `height`s of the person. The first and the last detection are always kept.
    """
    n, n_joints = detections.shape[:2]
    total, came_from = np.zeros((n, n_joints)), np.full((n, n_joints), -1)
    for t in range(1, n):
        skipped = np.arange(min(t, len(carried)))
        off = norm(detections[t] - carried[skipped, t - 1 - skipped]) / height
        # Frames can only be left out if the flow leads past them to the detection.
        costs = np.where(
            off < _FARTHEST_JUMP, off + _ONE + _FURTHER * (skipped[:, None] - 1), np.inf
        )
        costs[0] = np.nan_to_num(np.minimum(off[0], _FARTHEST_JUMP))
        paths = total[t - 1 - skipped] + costs
        total[t], came_from[t] = paths.min(0), t - 1 - paths.argmin(0)
    left_out = np.ones((n, n_joints), bool)
    joints, at = np.arange(n_joints), np.full(n_joints, n - 1)
    while (at >= 0).any():
        there = at >= 0
        left_out[at[there], joints[there]] = False
        at = np.where(there, came_from[at, joints], -1)
    return left_out


def exchanged_sides(
    detections: Joints2D, carried: Carried, joints: Joints3D, camera: PinholeCamera, height: float
) -> tuple[Bool[np.ndarray, "T 3"], Bool[np.ndarray, "T 3"]]:
    """Which PARTS are exchanged in the detections and in the pose of a person `height` px tall."""
    left_out = _left_out(detections, carried, height)
    detections = np.where(left_out[:, None, None], np.nan, detections)
    joints = joints[np.maximum.accumulate(np.where(left_out, 0, np.arange(len(joints))))]
    by_flow = _transitions(*_past_gaps(detections, carried), height)
    by_motion = _transitions(joints[:-1], joints[1:], HEIGHT_M)
    # A frame's state is that of its detections and that of its pose.
    own = _disagreement(joints, detections, camera, height)[:, _RELATIVE] + _twist(joints)[:, None]
    own += _UNLIKELY[:, None] + _UNLIKELY
    seen, posed = np.divmod(_path(own, by_flow, by_motion), len(_STATES))
    return _STATES[seen], _STATES[posed]


def _left_out(detections: Joints2D, carried: Carried, height: float) -> FrameMask:
    """Frames that tell nothing about the others: estimators often mix both sides for a moment."""
    left_out = np.zeros(len(detections), bool)
    if len(detections) > 2:
        to_next = _transitions(carried[0, :-1], detections[1:], height).min(1)
        past_next = _transitions(carried[1, :-2], detections[2:], height).min(1)
        left_out[1:-1] = to_next[:-1] + to_next[1:] > past_next + _LEFT_OUT
    return left_out


def _past_gaps(detections: Joints2D, carried: Carried) -> tuple[Pixels, Pixels]:
    """Where the flow leads from the detections, and the next ones. Gaps are filled along it."""
    position, onward = detections.copy(), carried[0].copy()
    for gap in range(1, min(len(carried), len(detections))):
        lacking = np.isnan(position[gap:])
        position[gap:][lacking] = carried[gap - 1, :-gap][lacking]
        onward[gap:][lacking] = carried[gap, :-gap][lacking]
    return onward[:-1], position[1:]


def _transitions(
    before: Float[np.ndarray, "pairs 14 d"], after: Float[np.ndarray, "pairs 14 d"], height: float
) -> Costs:
    """The cost of each state relative to that of the frame before: distances between joints.

    A joint counts only if it and its mirror image are known in both frames. Otherwise the state
    that compares the fewest joints would be the cheapest.
    """
    known = is_finite(before) & is_finite(after)
    known &= known[:, MIRRORED]
    return np.stack([_total(before - after[:, order], known, height) for order in _ORDERS], -1)


def _disagreement(
    joints: Joints3D, detections: Joints2D, camera: PinholeCamera, height: float
) -> Costs:
    """The distance between pose and detections in each state, with the pose placed to fit best."""
    known = is_finite(detections)
    known &= known[:, MIRRORED]
    cost = np.zeros((len(detections), len(_STATES)))
    for state, order in enumerate(_ORDERS):
        pose = joints[:, order]
        origin = solve_translation(pose, detections, known, camera)
        off = camera.project(pose + origin[:, None]) - detections
        cost[:, state] = _total(np.where(np.isnan(off), np.inf, off), known, height)
    return cost


def _twist(joints: Joints3D) -> Costs:
    """The cost of a twisted trunk: shoulders turned by more than 90 degrees to the hips."""
    shoulders, hips = left_to_right(joints, SHOULDERS), left_to_right(joints, HIPS)
    longer = np.maximum(norm(shoulders), norm(hips))
    along = (shoulders * hips).sum(-1) / np.maximum(longer, 1e-9) / HEIGHT_M
    opposite = np.where(_HIPS != _ARMS, -1, 1)
    return np.nan_to_num(np.maximum(-along[:, None] * opposite, 0))


def _total(
    off: Float[np.ndarray, "n 14 d"], known: Bool[np.ndarray, "n 14"], height: float
) -> Values:
    distance = np.minimum(norm(off) / height, _FARTHEST)
    return np.where(known & np.isfinite(distance), distance, 0).sum(1)


def _path(
    own: Float[np.ndarray, "T 8 8"], by_flow: Costs, by_motion: Costs
) -> Int[np.ndarray, "T"]:
    """The cheapest sequence of states (Viterbi 1967); among equal ones, that without exchanges."""
    total, came_from = own[0].ravel(), []
    change = _CHANGE * (1 - np.eye(total.size))
    for cost, seen, posed in zip(own[1:], by_flow, by_motion, strict=True):
        step = seen[_RELATIVE][:, None, :, None] + posed[_RELATIVE][None, :, None, :]
        paths = total[:, None] + step.reshape(change.shape) + change
        came_from.append(paths.argmin(0).astype(np.uint8))
        total = paths.min(0) + cost.ravel()
    states = [int(total.argmin())]
    for before in reversed(came_from):
        states.append(int(before[states[-1]]))
    return np.array(states[::-1])
