"""Everything that is measured of a person's motion, from their refined pose."""

from dataclasses import dataclass

import numpy as np
from scipy.ndimage import maximum_filter1d

from flowpose.arrays import Angle, Times
from flowpose.exports.exported_pose import ExportedPose
from flowpose.exports.ground import on_ground
from flowpose.motion.repetitions import Repetition, find_repetitions
from flowpose.motion.steps import Walk, find_walks
from flowpose.pose.skeletons import METRO_14

SIDES = ("right", "left")
# The angles that people look for: their names, and their angle and joint in `joint_angles`.
ANGLES = {
    f"{side} {name}": (angle, f"{side[0]}_{name.split()[0]}")
    for name, angle in (
        ("knee flexion", "flexion"),
        ("hip flexion", "flexion"),
        ("ankle dorsiflexion", "flexion"),
        ("hip adduction", "adduction"),
        ("shoulder elevation", "elevation"),
        ("elbow flexion", "flexion"),
    )
    for side in SIDES
} | {"trunk lean forward": ("lean_forward", "neck"), "trunk lean right": ("lean_right", "neck")}
_LIMBS = {"leg": ("knee", "ankle"), "arm": ("elbow", "wrist")}
# A limb is mentioned if it is not seen in this part of the frames. That part counts as all.
_OFTEN, _ALWAYS = 0.2, 0.9
# So long before and after a walk, s, a motion is a step, too, and not a repetition.
_AROUND_WALK_S = 0.5
# From the side, the far ankle is hidden in every step, but not for longer than this, s.
_HIDDEN_S = 1.0


@dataclass(frozen=True)
class Motion:
    """What a person does in a sequence."""

    time: Times  # of each frame, s
    angles: dict[str, Angle]  # ANGLES, degrees; NaN where their joints were not seen
    walks: list[Walk]
    repeated: str  # the angle by which the repetitions were counted
    repetitions: list[Repetition]
    other_side: int  # how many more the other arm or leg makes, in turns or afterwards
    unseen: str  # a sentence about the limbs that were not seen; empty if all were
    to_scale: bool  # whether the person's height and the focal length were known


def measure(pose: ExportedPose, has_height: bool = False) -> Motion:
    """Find the angles, steps and repetitions in a refined pose.

    Args:
        has_height: whether the pose was scaled to the person's height.
    """
    time, index, every = pose.header.time, METRO_14.index, pose.angles(pose.after)
    angles = {name: every[angle][:, index[joint]] for name, (angle, joint) in ANGLES.items()}
    joints, walks = pose.after.joints_3d.astype(np.float64), []
    legs = [index[f"{side}_{joint}"] for joint in ("ankle", "knee", "hip") for side in "rl"]
    if np.isfinite(joints[:, legs]).all():
        lately = maximum_filter1d(
            pose.seen[:, legs[:2]], round(_HIDDEN_S * pose.header.fps) + 1, axis=0
        )
        seen = np.all(lately, axis=1) & np.all(pose.inside[:, legs], axis=1)
        walks = find_walks(on_ground(joints, time), time, seen)
    walking = np.zeros(len(time), bool)
    for walk in walks:
        start, end = time[walk.frames][[0, -1]]
        walking |= (time > start - _AROUND_WALK_S) & (time < end + _AROUND_WALK_S)
    others = {name: np.where(walking, np.nan, angle) for name, angle in angles.items()}
    to_scale = has_height and pose.header.video.focal_length is not None
    return Motion(time, angles, walks, *_repeated(others, time), _unseen(pose), to_scale)


def _repeated(angles: dict[str, Angle], time: Times) -> tuple[str, list[Repetition], int]:
    """`repeated`, `repetitions` and `other_side` of a `Motion`."""
    found = find_repetitions(angles, time)
    if not found:
        return "", [], 0
    name, repetitions = next(iter(found.items()))
    side, _, kind = name.partition(" ")
    other = f"{SIDES[side == 'right']} {kind}"
    if other not in found:
        return name, repetitions, 0
    both = np.array([angles[name], angles[other]])
    both = both[:, np.isfinite(both).all(0)]
    together = both.shape[1] > 1 and np.cov(both)[0, 1] > both.std(1).prod() / 2
    return name, repetitions, 0 if together else len(found[other])


def _unseen(pose: ExportedPose) -> str:
    """A sentence such as "The legs are not in the picture"."""
    said = []
    for limb, joints in _LIMBS.items():
        right, left = (
            _why_unseen(pose, [METRO_14.index[f"{side}_{joint}"] for joint in joints])
            for side in "rl"
        )
        whose = {f"right {limb} is": right, f"left {limb} is": left}
        whose = {f"{limb}s are": right} if right == left else whose
        said += [f"the {who} {why}" for who, why in whose.items() if why]
    return (
        f"{'; '.join(said).capitalize()}. Angles that were not seen are left out." if said else ""
    )


def _why_unseen(pose: ExportedPose, joints: list[int]) -> str:
    """Why, and how often, one of these joints is not seen; empty if this is rare."""
    unseen, outside = (1 - of[:, joints].all(1).mean() for of in (pose.seen, pose.inside))
    if unseen < _OFTEN:
        return ""
    why = "not in the picture" if outside > unseen / 2 else "hidden"
    return why if unseen > _ALWAYS else f"{why} {10 * round(10 * unseen)} % of the time"
