"""Skeletons, and the conversion between them."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import pairwise

import numpy as np
from jaxtyping import Bool, Float, Int

from flowpose.errors import check


@dataclass(frozen=True)
class Skeleton:
    """An ordered list of joints. Joints with the same name are the same point of the body."""

    joints: tuple[str, ...]
    # Further joints that are half way between two of these.
    midpoints: Mapping[str, tuple[str, str]] = field(default_factory=dict, hash=False)

    @classmethod
    def from_names(cls, joints: str, **middles: tuple[str, str]) -> "Skeleton":
        """A skeleton from a text of names with blanks between them."""
        return cls(tuple(joints.split()), middles)

    @classmethod
    def with_midpoints(cls, joints: tuple[str, ...]) -> "Skeleton":
        """A skeleton that gets neck and head from shoulders and ears if it lacks them."""
        possible = {middle: ends for middle, ends in _MIDDLES.items() if set(ends) <= set(joints)}
        return cls(joints, {of: ends for of, ends in possible.items() if of not in joints})

    @cached_property
    def index(self) -> dict[str, int]:
        """Position of each joint."""
        return {joint: i for i, joint in enumerate(self.joints)}

    def __len__(self) -> int:
        return len(self.joints)

    def mirror_permutation(self) -> list[int]:
        """The order of joints that exchanges left and right."""
        other, names = {"l": "r", "r": "l"}, [joint.split("_") for joint in self.joints]
        return [names.index([other.get(word, word) for word in name]) for name in names]

    def sides(self, joint: str) -> list[int]:
        """The indices of a right and a left joint, such as "knee"."""
        return [self.index[f"r_{joint}"], self.index[f"l_{joint}"]]

    def bones(self, *chains: str) -> tuple[tuple[int, int], ...]:
        """The bones along chains such as "r_hip r_knee r_ankle", as indices of their joints."""
        bones = (bone for chain in chains for bone in pairwise(chain.split()))
        return tuple((self.index[a], self.index[b]) for a, b in bones)


# "Left", "hip" and "L" of "LHip", or digits.
_WORD = re.compile(r"[A-Z]?[^\W\dA-Z_]+|[A-Z]+(?![a-z])|\d+")
_SIDES = ("l", "left", "r", "right")
_MIDDLES = {"neck": ("l_shoulder", "r_shoulder"), "head": ("l_ear", "r_ear")}
METRO_14 = Skeleton.from_names(
    "r_ankle r_knee r_hip l_hip l_knee l_ankle r_wrist r_elbow r_shoulder "
    "l_shoulder l_elbow l_wrist neck head"
)
FEET = ("r_heel", "r_toe", "l_heel", "l_toe")
WITH_FEET = Skeleton((*METRO_14.joints, *FEET))
# The ankle of each of FEET.
ANKLE_OF = [METRO_14.index[f"{joint[0]}_ankle"] for joint in FEET]
METRO_AND_NOSE = Skeleton((*METRO_14.joints, "nose"))
COCO_17 = Skeleton.from_names(
    "nose l_eye r_eye l_ear r_ear l_shoulder r_shoulder l_elbow r_elbow l_wrist r_wrist "
    "l_hip r_hip l_knee r_knee l_ankle r_ankle",
    **_MIDDLES,
)
MEDIAPIPE_33 = Skeleton.from_names(
    "nose l_eye_inner l_eye l_eye_outer r_eye_inner r_eye r_eye_outer l_ear r_ear mouth_l mouth_r "
    "l_shoulder r_shoulder l_elbow r_elbow l_wrist r_wrist l_pinky r_pinky l_index r_index "
    "l_thumb r_thumb l_hip r_hip l_knee r_knee l_ankle r_ankle l_heel r_heel l_foot_index "
    "r_foot_index",
    **_MIDDLES,
)
# The 13 bones along which the flow target is drawn, in drawing order (the last drawn wins).
FLOW_BONES = METRO_14.bones(
    *("r_ankle r_knee r_hip r_shoulder", "l_ankle l_knee l_hip l_shoulder", "neck r_shoulder"),
    *("neck l_shoulder l_elbow l_wrist", "r_shoulder r_elbow r_wrist", "neck head"),
)
# The 15 segments whose lengths the pose refinement keeps constant over time.
_PELVIS, _CHEST = METRO_14.bones("r_hip l_hip", "l_shoulder r_shoulder")
LENGTH_BONES = (*FLOW_BONES[:3], _PELVIS, *FLOW_BONES[3:], _CHEST)
MIRRORED = METRO_14.mirror_permutation()
# Joints of METRO_14 and WITH_FEET, the right one first. The root is the middle of the hips.
HIPS, KNEES, ANKLES, SHOULDERS = map(METRO_14.sides, ("hip", "knee", "ankle", "shoulder"))
# (2, 3, 2): legs and arms; their joints from the trunk outward; right and left.
LIMBS = np.array([[HIPS, KNEES, ANKLES], [SHOULDERS, *map(METRO_14.sides, ("elbow", "wrist"))]])
# The parts of the body in which left and right may be exchanged, and their joints.
LIMB_GROUPS = {"hips": HIPS, "legs": KNEES + ANKLES, "arms": LIMBS[1].ravel().tolist()}
NECK, HEAD = METRO_14.index["neck"], METRO_14.index["head"]
# The middle of the ears is about this far above the neck, in lengths of the trunk.
HEAD_ABOVE_NECK = 0.4
# Height of a person's joints, from the ankles to the head, m.
HEIGHT_M = 1.6


def find_sources(source: Skeleton, target: Skeleton) -> tuple[tuple[int, ...], ...]:
    """The source joints for each target joint: one, two (it is in their middle) or none."""

    def of(joint: str) -> tuple[int, ...]:
        # OpenPose and MediaPipe have their own names for the toe.
        for name in (joint, *(joint.replace("_toe", toe) for toe in ("_big_toe", "_foot_index"))):
            if name in source.index:
                return (source.index[name],)
        return tuple(source.index[part] for part in source.midpoints.get(joint, ()))

    return tuple(of(joint) for joint in target.joints)


def find_skeleton(names: Sequence[str], where: str) -> Skeleton:
    """The skeleton of names such as "l_hip" or "LeftHip"; or an InputError if they make none."""
    joints = tuple(map(_our_name, names))
    check(len(set(joints)) == len(joints), where, f"a name exists twice: {', '.join(names)}")
    skeleton = Skeleton.with_midpoints(joints)
    wanted = ", ".join(METRO_14.joints)
    check(
        any(find_sources(skeleton, METRO_14)),
        where,
        f"none of {wanted} is among {', '.join(names)}",
    )
    return skeleton


def _our_name(name: str) -> str:
    """A joint's name with its side first: `l_hip` for "left_hip", "LHip" and "hip-left"."""
    words = [word.lower() for word in _WORD.findall(name)]
    sides = [word[0] for word in words if word in _SIDES]
    return "_".join([*sides, *(word for word in words if word not in _SIDES)])


def convert_joints(
    points: Float[np.ndarray, "*batch joints_in dim"], source: Skeleton, target: Skeleton
) -> Float[np.ndarray, "*batch joints_out dim"]:
    """Points of one skeleton as points of another; NaN where the source has no such joint."""
    out = np.full((*points.shape[:-2], len(target), points.shape[-1]), np.nan, points.dtype)
    for joint, parts in enumerate(find_sources(source, target)):
        if parts:
            out[..., joint, :] = points[..., list(parts), :].mean(-2)
    return out


def convert_confidence(
    confidence: Float[np.ndarray, "*batch joints_in"], source: Skeleton, target: Skeleton
) -> Float[np.ndarray, "*batch joints_out"]:
    """Convert confidences; a middle has the lower one of both ends, and a missing joint 0."""
    none, each = np.zeros_like(confidence[..., 0]), find_sources(source, target)
    return np.stack([confidence[..., list(of)].min(-1) if of else none for of in each], -1)


def swap_permutations(exchanged: Bool[np.ndarray, "*n 3"]) -> Int[np.ndarray, "*n 14"]:
    """The order of joints that exchanges left and right in some of PARTS."""
    swapped = np.zeros((*exchanged.shape[:-1], len(METRO_14)), bool)
    for part, joints in enumerate(LIMB_GROUPS.values()):
        swapped[..., joints] = exchanged[..., part, None]
    return np.where(swapped, MIRRORED, np.arange(len(METRO_14)))
