"""The skeletons of common pose estimators and data sets, and conversions between them.

A skeleton is an ordered list of joint names. flowpose computes with `METRO_14`, and converts every
other skeleton to it by matching the names. This module also has the indices of the joints and the
bones of `METRO_14`.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cache, cached_property
from itertools import pairwise

import numpy as np
from jaxtyping import Bool, Float, Int

# The joints that many skeletons lack, and the pairs whose midpoints replace them.
_MIDPOINTS = {"neck": ("l_shoulder", "r_shoulder"), "head": ("l_ear", "r_ear")}


@dataclass(frozen=True)
class Skeleton:
    """A named set of body joints in a fixed order, such as the 17 keypoints of COCO.

    A name means the same point of the body in all skeletons, so joints are converted by name.

    Attributes:
        joints: The names of the joints, such as "l_hip", in the order in which arrays have them.
        midpoints: Joints that the skeleton lacks but can derive, each with the two joints whose
            midpoint it is. For example, COCO's neck is the midpoint of the shoulders.
        unknown: The names that flowpose has not understood, in the user's spelling, for messages.
    """

    joints: tuple[str, ...]
    midpoints: Mapping[str, tuple[str, str]] = field(default_factory=dict, hash=False)
    unknown: tuple[str, ...] = field(default=(), compare=False)

    @classmethod
    def from_names(cls, joints: str, **midpoints: tuple[str, str]) -> "Skeleton":
        """Create a skeleton from a string of joint names.

        Args:
            joints: The names in their order, separated by spaces.
            **midpoints: Derived joints, each with the names of the two joints whose midpoint it is.

        Returns:
            The skeleton, with the names exactly as given.
        """
        return cls(tuple(joints.split()), midpoints)

    @classmethod
    def with_midpoints(cls, joints: tuple[str, ...]) -> "Skeleton":
        """Create a skeleton from joint names, and derive a neck and a head if it lacks them.

        Args:
            joints: The names of the joints in their order, such as "l_hip".

        Returns:
            The skeleton. A missing neck is the midpoint of the shoulders, and a missing head is the
            midpoint of the ears, provided that both of those joints exist.
        """
        midpoints = {
            name: ends
            for name, ends in _MIDPOINTS.items()
            if name not in joints and set(ends) <= set(joints)
        }
        return cls(joints, midpoints)

    @cached_property
    def index(self) -> dict[str, int]:
        """A dictionary from the name of each joint to its index in the skeleton."""
        return {joint: i for i, joint in enumerate(self.joints)}

    def __len__(self) -> int:
        return len(self.joints)

    def mirror_permutation(self) -> list[int]:
        """Compute the order of joint indices that swaps the left and the right side of the body.

        Returns:
            For each joint, the index of its counterpart on the other side. A joint without a
            counterpart, such as the neck, keeps its own index.

        Examples:
            >>> Skeleton.from_names("l_hip r_hip neck").mirror_permutation()
            [1, 0, 2]
        """
        opposite = {"l": "r", "r": "l"}
        names = [joint.split("_") for joint in self.joints]
        mirrored = ("_".join(opposite.get(word, word) for word in name) for name in names)
        return [self.index.get(name, own) for own, name in enumerate(mirrored)]

    def sides(self, joint: str) -> list[int]:
        """Look up the indices of the right and the left joint of a pair, in that order.

        Args:
            joint: The name of the joint without its side, such as "knee".

        Returns:
            The index of the right joint, and then that of the left joint.

        Examples:
            >>> METRO_14.sides("knee")
            [1, 4]
        """
        return [self.index[f"r_{joint}"], self.index[f"l_{joint}"]]

    def bones(self, *chains: str) -> tuple[tuple[int, int], ...]:
        """Convert chains of joint names to bones, which are pairs of joint indices.

        Args:
            *chains: Joint names separated by spaces. Each two neighbours in a chain form a bone.

        Returns:
            The indices of the start and the end of each bone.

        Examples:
            >>> METRO_14.bones("r_hip r_knee r_ankle")
            ((2, 1), (1, 0))
        """
        bones = (bone for chain in chains for bone in pairwise(chain.split()))
        return tuple((self.index[start], self.index[end]) for start, end in bones)


# The joints that METRO estimates (Lin et al., CVPR 2021). flowpose works with these.
METRO_14 = Skeleton.from_names(
    "r_ankle r_knee r_hip l_hip l_knee l_ankle r_wrist r_elbow r_shoulder "
    "l_shoulder l_elbow l_wrist neck head"
)
# The joints of the feet. Poses that have them list them after the 14 main joints.
FEET = ("r_heel", "r_toe", "l_heel", "l_toe")
WITH_FEET = Skeleton((*METRO_14.joints, *FEET))
METRO_AND_NOSE = Skeleton((*METRO_14.joints, "nose"))
COCO_17 = Skeleton.from_names(
    "nose l_eye r_eye l_ear r_ear l_shoulder r_shoulder l_elbow r_elbow l_wrist r_wrist "
    "l_hip r_hip l_knee r_knee l_ankle r_ankle",
    **_MIDPOINTS,
)
# The nose, the eyes and the ears.
FACE = Skeleton(COCO_17.joints[:5])
# VideoPose3D, MotionBERT and MMPose have these joints of Human3.6M.
HUMAN36M_17 = Skeleton.from_names(
    "pelvis r_hip r_knee r_ankle l_hip l_knee l_ankle spine neck nose head "
    "l_shoulder l_elbow l_wrist r_shoulder r_elbow r_wrist"
)
# The joints of SMPL's kinematic tree (Loper et al., SIGGRAPH Asia 2015).
SMPL_24 = Skeleton.from_names(
    "pelvis l_hip r_hip spine1 l_knee r_knee spine2 l_ankle r_ankle spine3 l_foot r_foot neck "
    "l_collar r_collar head l_shoulder r_shoulder l_elbow r_elbow l_wrist r_wrist l_hand r_hand"
)
MEDIAPIPE_33 = Skeleton.from_names(
    "nose l_eye_inner l_eye l_eye_outer r_eye_inner r_eye r_eye_outer l_ear r_ear mouth_l mouth_r "
    "l_shoulder r_shoulder l_elbow r_elbow l_wrist r_wrist l_pinky r_pinky l_index r_index "
    "l_thumb r_thumb l_hip r_hip l_knee r_knee l_ankle r_ankle l_heel r_heel l_foot_index "
    "r_foot_index",
    **_MIDPOINTS,
)
# OpenPose's default skeleton.
BODY_25 = Skeleton.from_names(
    "nose neck r_shoulder r_elbow r_wrist l_shoulder l_elbow l_wrist mid_hip r_hip r_knee r_ankle "
    "l_hip l_knee l_ankle r_eye l_eye r_ear l_ear l_big_toe l_small_toe l_heel r_big_toe "
    "r_small_toe r_heel"
)
# OpenPose's COCO model: BODY_25 without mid_hip and the feet.
OPENPOSE_18 = Skeleton(BODY_25.joints[:8] + BODY_25.joints[9:19])
# The body and the feet of the data set Halpe, as AlphaPose, MMPose and Pose2Sim have them.
_HALPE_EXTRA = "head neck mid_hip l_big_toe r_big_toe l_small_toe r_small_toe l_heel r_heel"
HALPE_26 = Skeleton((*COCO_17.joints, *_HALPE_EXTRA.split()))
# The skeletons that users can choose by name.
SKELETONS = {
    "coco17": COCO_17,
    "h36m17": HUMAN36M_17,
    "smpl24": SMPL_24,
    "metro14": METRO_14,
    "mediapipe33": MEDIAPIPE_33,
}

# Indices into METRO_14 and WITH_FEET. Pairs have the right joint first.
HIPS = METRO_14.sides("hip")
KNEES = METRO_14.sides("knee")
ANKLES = METRO_14.sides("ankle")
SHOULDERS = METRO_14.sides("shoulder")
_ELBOWS = METRO_14.sides("elbow")
_WRISTS = METRO_14.sides("wrist")
NECK = METRO_14.index["neck"]
HEAD = METRO_14.index["head"]
TRUNK = [*HIPS, *SHOULDERS, NECK, HEAD]
# The ankle of each of the FEET.
ANKLE_OF = [METRO_14.index[f"{joint[0]}_ankle"] for joint in FEET]
# Shape (2, 3, 2): legs and arms; their joints from proximal to distal; right and left.
LIMBS = np.array([[HIPS, KNEES, ANKLES], [SHOULDERS, _ELBOWS, _WRISTS]])
# The groups of joints in which an estimator may swap left and right independently.
LIMB_GROUPS = {"hips": HIPS, "legs": KNEES + ANKLES, "arms": SHOULDERS + _ELBOWS + _WRISTS}
# For each joint of METRO_14, the index of its counterpart on the other side of the body.
MIRRORED = METRO_14.mirror_permutation()

# The 13 bones along which the paper's method draws its target flow, and figures draw a skeleton.
# Later bones are drawn over earlier ones.
FLOW_BONES = METRO_14.bones(
    "r_ankle r_knee r_hip r_shoulder",
    "l_ankle l_knee l_hip l_shoulder",
    "neck r_shoulder",
    "neck l_shoulder l_elbow l_wrist",
    "r_shoulder r_elbow r_wrist",
    "neck head",
)
# The 15 segments whose lengths the pose refinement keeps constant over time.
LENGTH_BONES = (
    *FLOW_BONES[:3],
    *METRO_14.bones("r_hip l_hip"),
    *FLOW_BONES[3:],
    *METRO_14.bones("l_shoulder r_shoulder"),
)

# The midpoint of the ears is about this many trunk lengths above the neck.
HEAD_ABOVE_NECK = 0.4
# The typical distance from the ankles to the head joint of a standing person.
HEIGHT_M = 1.6


@cache
def find_sources(source: Skeleton, target: Skeleton) -> tuple[tuple[int, ...], ...]:
    """Match the joints of two skeletons by name, to find where each target joint comes from.

    Args:
        source: The skeleton in which joints are given.
        target: The skeleton in which joints are wanted.

    Returns:
        For each joint of the target, a tuple of indices into the source. It has one index if the
        source has that joint, two if the joint is the midpoint of two source joints, and none if
        the source lacks it.
    """

    def find_indices(joint: str) -> tuple[int, ...]:
        # OpenPose and MediaPipe have their own names for the toe.
        aliases = (joint, joint.replace("_toe", "_big_toe"), joint.replace("_toe", "_foot_index"))
        for name in aliases:
            if name in source.index:
                return (source.index[name],)
        return tuple(source.index[end] for end in source.midpoints.get(joint, ()))

    return tuple(find_indices(joint) for joint in target.joints)


def convert_joints(
    points: Float[np.ndarray, "*batch joints_in dim"], source: Skeleton, target: Skeleton
) -> Float[np.ndarray, "*batch joints_out dim"]:
    """Convert joint positions from one skeleton to another, by matching the names of the joints.

    Args:
        points: 2D or 3D positions in any unit, shape (..., len(source), d).
        source: The skeleton of `points`.
        target: The skeleton of the result.

    Returns:
        Positions of shape (..., len(target), d). A derived joint, such as COCO's neck, is the
        midpoint of two source joints. Other joints that the source lacks are NaN.
    """
    sources = find_sources(source, target)
    # A joint that the source has is the midpoint of itself and itself.
    firsts = [ends[0] if ends else 0 for ends in sources]
    lasts = [ends[-1] if ends else 0 for ends in sources]
    converted = (points.take(firsts, axis=-2) + points.take(lasts, axis=-2)) / 2
    converted[..., [not ends for ends in sources], :] = np.nan
    return converted


def convert_confidence(
    confidence: Float[np.ndarray, "*batch joints_in"], source: Skeleton, target: Skeleton
) -> Float[np.ndarray, "*batch joints_out"]:
    """Convert the confidences of joints from one skeleton to another, by matching their names.

    Args:
        confidence: Values from 0 to 1, shape (..., len(source)).
        source: The skeleton of `confidence`.
        target: The skeleton of the result.

    Returns:
        Confidences of shape (..., len(target)). A joint that is the midpoint of two source joints
        gets the lower of their confidences. Joints that the source lacks get 0.
    """
    zeros = np.zeros_like(confidence[..., 0])
    converted = [
        confidence[..., list(sources)].min(-1) if sources else zeros
        for sources in find_sources(source, target)
    ]
    return np.stack(converted, -1)


def swap_permutations(swapped: Bool[np.ndarray, "*n 3"]) -> Int[np.ndarray, "*n 14"]:
    """Compute the joint orders that swap left and right in the hips, the legs or the arms.

    Pose estimators sometimes confuse the sides in only one of these groups. Indexing the 14 joints
    of `METRO_14` with the result undoes such a swap.

    Args:
        swapped: Whether to swap the hips, the legs (knees and ankles) and the arms, shape (..., 3).

    Returns:
        Joint indices, shape (..., 14). Each permutation is its own inverse.
    """
    joint_is_swapped = np.zeros((*swapped.shape[:-1], len(METRO_14)), bool)
    for group, joints in enumerate(LIMB_GROUPS.values()):
        joint_is_swapped[..., joints] = swapped[..., group, None]
    return np.where(
        joint_is_swapped, np.array(MIRRORED, np.int8), np.arange(len(METRO_14), dtype=np.int8)
    )
