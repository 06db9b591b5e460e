"""Finding frames in which left and right are exchanged: in the hips, the legs below or the arms.

Optical flow leads from a joint to the same joint in the next frame, whatever its label is. The
Viterbi algorithm finds the exchanges in detections and 3D pose for which the detections follow the
flow best, the 3D pose moves least and has no twisted trunk, and both agree.
"""

from itertools import product

import numpy as np
from jaxtyping import Bool, Float, Int

from flowpose.arrays import Joints2D, Joints3D, Marks, Values
from flowpose.pose.camera import Camera, place
from flowpose.pose.pose_file import PARTS
from flowpose.pose.skeletons import HEIGHT_M, METRO_14, MIRRORED

# The possible states of a frame: for each of PARTS, whether its sides are exchanged.
_STATES = np.array(list(product((False, True), repeat=len(PARTS))))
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


def orders_of(exchanged: Bool[np.ndarray, "*n 3"]) -> Int[np.ndarray, "*n 14"]:
    """The order of joints that exchanges left and right in some of PARTS."""
    swapped = np.zeros((*exchanged.shape[:-1], len(METRO_14)), bool)
    for part, joints in enumerate(PARTS.values()):
        swapped[..., joints] = exchanged[..., part, None]
    return np.where(swapped, MIRRORED, np.arange(len(METRO_14)))


_ORDERS = orders_of(_STATES)
_HIPS, _LEGS, _ARMS = _STATES.T
_UNLIKELY = _EXCHANGED * _STATES.mean(1) + (_HIPS != _LEGS) * (
    _CROSSED + _HIPS_ALONE * (_HIPS != _ARMS)
)
# The state of a frame relative to that of another: equal exchanges cancel.
_RELATIVE = np.array(
    [[int((a ^ b) @ (1 << np.arange(len(PARTS))[::-1])) for b in _STATES] for a in _STATES]
)


def exchanged_sides(
    detections: Joints2D,
    carried: Float[np.ndarray, "steps T 14 2"],
    joints: Joints3D,
    camera: Camera,
    height: float,
) -> tuple[Bool[np.ndarray, "T 3"], Bool[np.ndarray, "T 3"]]:
    """Frames in which sides of the detections, and of the 3D pose, are exchanged.

    Args:
        detections: px; NaN where there is none.
        carried: each frame's detections followed along the flow for one frame, two and so on, px;
            NaN where unknown. They bridge gaps without a detection.
        joints: the estimated pose, m.
        height: of the person, px.
    """
    n_states = len(_STATES)
    left_out = _left_out(detections, carried, height)
    detections = np.where(left_out[:, None, None], np.nan, detections)
    joints = joints[np.maximum.accumulate(np.where(left_out, 0, np.arange(len(joints))))]
    by_flow = _transitions(*_past_gaps(detections, carried), height)
    by_motion = _transitions(joints[:-1], joints[1:], HEIGHT_M)
    # A frame's state is that of its detections and that of its pose.
    own = _disagreement(joints, detections, camera, height)[:, _RELATIVE] + _twist(joints)[:, None]
    own += _UNLIKELY[:, None] + _UNLIKELY
    seen, posed = np.divmod(_path(own, by_flow, by_motion), n_states)
    return _STATES[seen], _STATES[posed]


def _left_out(
    detections: Joints2D, carried: Float[np.ndarray, "steps T 14 2"], unit: float
) -> Marks:
    """Frames that tell nothing about the sides of the others.

    An estimator that begins to confuse left and right often mixes both for a moment.
    """
    left_out = np.zeros(len(detections), bool)
    if len(detections) > 2:
        to_next = _transitions(carried[0, :-1], detections[1:], unit).min(1)
        past_next = _transitions(carried[1, :-2], detections[2:], unit).min(1)
        left_out[1:-1] = to_next[:-1] + to_next[1:] > past_next + _LEFT_OUT
    return left_out


def _past_gaps(
    detections: Joints2D, carried: Float[np.ndarray, "steps T 14 2"]
) -> tuple[Float[np.ndarray, "T-1 14 2"], Float[np.ndarray, "T-1 14 2"]]:
    """Where the flow leads from the detections, and the next ones. Gaps are filled along it."""
    position, onward = detections.copy(), carried[0].copy()
    for gap in range(1, min(len(carried), len(detections))):
        lacking = np.isnan(position[gap:])
        position[gap:][lacking] = carried[gap - 1, :-gap][lacking]
        onward[gap:][lacking] = carried[gap, :-gap][lacking]
    return onward[:-1], position[1:]


def _transitions(
    before: Float[np.ndarray, "pairs 14 d"], after: Float[np.ndarray, "pairs 14 d"], unit: float
) -> Float[np.ndarray, "pairs 8"]:
    """The cost of each state relative to that of the frame before: distances between joints.

    A joint counts only if it and its mirror image are known in both frames. Otherwise the state
    that compares the fewest joints would be the cheapest.
    """
    known = np.isfinite(before).all(-1) & np.isfinite(after).all(-1)
    known &= known[:, MIRRORED]
    relative = [_total(before - after[:, order], known, unit) for order in _ORDERS]
    return np.stack(relative, -1)


def _disagreement(
    joints: Joints3D, detections: Joints2D, camera: Camera, height: float
) -> Float[np.ndarray, "T 8"]:
    """The distance between pose and detections in each state, with the pose placed to fit best."""
    known = np.isfinite(detections).all(-1)
    known &= known[:, MIRRORED]
    cost = np.zeros((len(detections), len(_STATES)))
    for state, order in enumerate(_ORDERS):
        pose = joints[:, order]
        origin = place(pose, detections, known.astype(float), camera)
        off = camera.project(pose + origin[:, None]) - detections
        cost[:, state] = _total(np.where(np.isnan(off), np.inf, off), known, height)
    return cost


def _twist(joints: Joints3D) -> Float[np.ndarray, "T 8"]:
    """The cost of a twisted trunk: shoulders turned by more than 90 degrees to the hips."""
    shoulders, hips = (
        joints[:, METRO_14.index[f"l_{joint}"]] - joints[:, METRO_14.index[f"r_{joint}"]]
        for joint in ("shoulder", "hip")
    )
    longer = np.maximum(*(np.linalg.norm(line, axis=-1) for line in (shoulders, hips)))
    along = (shoulders * hips).sum(-1) / np.maximum(longer, 1e-9) / HEIGHT_M
    opposite = np.where(_HIPS != _ARMS, -1, 1)
    return np.nan_to_num(np.maximum(-along[:, None] * opposite, 0))


def _total(
    off: Float[np.ndarray, "n 14 d"], known: Bool[np.ndarray, "n 14"], unit: float
) -> Values:
    distance = np.minimum(np.linalg.norm(off, axis=-1) / unit, _FARTHEST)
    return np.where(known & np.isfinite(distance), distance, 0).sum(1)


def _path(
    own: Float[np.ndarray, "T 8 8"],
    by_flow: Float[np.ndarray, "T-1 8"],
    by_motion: Float[np.ndarray, "T-1 8"],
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
