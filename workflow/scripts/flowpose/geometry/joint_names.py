"""Recognise the names that people and other tools give to joints, such as `RKNEE` or `R_HJC`."""

import logging
import re
from collections.abc import Sequence
from dataclasses import replace

from flowpose.errors import Message, check
from flowpose.geometry.skeletons import (
    BODY_25,
    FEET,
    HEAD,
    HUMAN36M_17,
    MEDIAPIPE_33,
    METRO_14,
    SKELETONS,
    Skeleton,
    find_sources,
)

# Splits a name into words: "LeftHip" into "Left" and "Hip", "LHip2" into "L", "Hip" and "2".
_WORD_PATTERN = re.compile(r"[A-Z]?[^\W\dA-Z_]+|[A-Z]+(?![a-z])|\d+")
_SIDES = {"l": "l", "left": "l", "r": "r", "right": "r"}
_LIMB_JOINTS = ("hip", "knee", "ankle", "shoulder", "elbow", "wrist")
# The ranks of spellings. If several names mean one joint, the name of the lowest rank is used.
_CENTRE, _PLAIN, _ABBREVIATED, _FOOT = range(4)

_log = logging.getLogger(__name__)


def squash(name: str) -> str:
    """Drop the letter case and the separators of a name: "Left Hip" becomes "lefthip"."""
    return re.sub(r"[\W_]", "", name).casefold()


def _normalise(name: str) -> str:
    """Write a name in lower case with its side first: "LeftPaw" and "paw-l" become "l_paw"."""
    words = [word.lower() for word in _WORD_PATTERN.findall(name)]
    sides = [_SIDES[word] for word in words if word in _SIDES]
    return "_".join([*sides, *(word for word in words if word not in _SIDES)])


def _list_spellings() -> dict[str, tuple[int, str]]:
    """Map each known spelling, squashed, to its rank and its joint."""
    known = *BODY_25.joints, *HUMAN36M_17.joints, *MEDIAPIPE_33.joints, *FEET
    names = {joint: (_PLAIN, joint) for joint in map(_normalise, known)}
    for side in "lr":
        for part in _LIMB_JOINTS:
            joint = f"{side}_{part}"
            # In a gait laboratory, R.Knee is a marker on the skin, and RKJC is the joint's centre.
            for centre in f"{part[0]}jc", f"{part}jc", f"{part}joint":
                names[f"{side}_{centre}"] = _CENTRE, joint
            # Vicon's Plug-in Gait abbreviates, as in RKNE.
            names.setdefault(f"{side}_{part[:3]}", (_ABBREVIATED, joint))
        # Human3.6M's foot is the ankle. SMPL has both, and its foot is at the toes.
        names[f"{side}_foot"] = _FOOT, f"{side}_ankle"
    spellings = {squash(name): meaning for name, meaning in names.items()}
    for name, meaning in names.items():
        side, _, part = name.partition("_")
        for word in (word for word, letter in _SIDES.items() if letter == side):
            spellings |= dict.fromkeys([squash(word + part), squash(part + word)], meaning)
    return spellings


_SPELLINGS = _list_spellings()


def _look_up(name: str) -> tuple[int, str] | None:
    """Return the rank of a name's spelling and the joint that it means; None if it is unknown."""
    # Vicon and Motive put the subject's name and a colon before each marker's name.
    forms = map(squash, (name, _normalise(name), name.rpartition(":")[2]))
    return next(filter(None, map(_SPELLINGS.get, forms)), None)


def names_a_limb(name: str) -> bool:
    """Tell whether a name, in any spelling, means a joint of an arm or a leg."""
    meaning = _look_up(name)
    return meaning is not None and meaning[1].partition("_")[2] in _LIMB_JOINTS


def find_head_top(names: Sequence[str]) -> int | None:
    """Find the index of the joint `head_top` in any spelling, or return None."""
    return next((n for n, name in enumerate(names) if squash(name) == "headtop"), None)


def find_skeleton(names: Sequence[str], where: str) -> Skeleton:
    """Create a skeleton from the joint names that a user or another tool has given.

    If one of flowpose's 14 joints is missing, a warning quotes the names that are not understood.

    Args:
        names: The name of each joint, in any letter case and with any separator, such as "l_hip",
            "LEFTHIP" or "hip-left". Alternatively, a single name of a built-in skeleton, such as
            "coco17".
        where: The file and the field that the names come from, for messages.

    Returns:
        The skeleton with names in flowpose's style ("l_hip"). A missing neck and head are derived
        from the shoulders and the ears, if possible. Otherwise, "head_top" is the head.

    Raises:
        InputError: Two names mean the same joint, or none of flowpose's 14 joints is among them.
    """
    if len(names) == 1 and squash(names[0]) in SKELETONS:
        return SKELETONS[squash(names[0])]
    meanings = [_look_up(name) for name in names]
    if any("ankle" in squash(name) for name in names):
        # Beside an ankle, even one with an unknown name, a foot is another point.
        meanings = [None if meaning and meaning[0] == _FOOT else meaning for meaning in meanings]
    joints = []
    for name, meaning in zip(names, meanings, strict=True):
        rivals = [other for other in meanings if meaning and other and other[1] == meaning[1]]
        if meaning and meaning == min(rivals):
            twins = [twin for twin, other in zip(names, meanings, strict=True) if other == meaning]
            problem = f"these names mean the same joint: {', '.join(twins)}"
            check(len(twins) == 1, where, problem, "name each joint only once")
            joints.append(meaning[1])
        else:
            # A marker that gives way to a joint's centre must not keep the joint's name.
            is_displaced = meaning and meaning[0] == _PLAIN
            joints.append(_normalise(name) + ("_marker" if is_displaced else ""))
    unknown = tuple(name for name, meaning in zip(names, meanings, strict=True) if not meaning)
    top = find_head_top(joints)
    if top is not None and not find_sources(Skeleton.with_midpoints(tuple(joints)), METRO_14)[HEAD]:
        joints[top] = "head"
    unknown = tuple(name for name in unknown if squash(name) != "headtop")
    skeleton = replace(Skeleton.with_midpoints(tuple(joints)), unknown=unknown)

    sources = find_sources(skeleton, METRO_14)
    problem = f"expected some of the joints {', '.join(METRO_14.joints)}, found {', '.join(names)}"
    remedy = f"name each joint, or give a skeleton: {', '.join(SKELETONS)}"
    check(any(sources), where, problem, remedy)
    missing = [joint for joint, found in zip(METRO_14.joints, sources, strict=True) if not found]
    if missing and unknown:
        message = "%s: found no %s (%s)"
        _log.warning(message, where, ", ".join(missing), advise_renaming(skeleton))
    return skeleton


def advise_renaming(skeleton: Skeleton) -> Message:
    """Word the remedy for missing joints, which quotes the names that were not understood."""
    return f"if one of these unknown names means such a joint, rename it: {list(skeleton.unknown)}"


def is_mediapipe(skeleton: Skeleton) -> bool:
    """Tell whether a skeleton has exactly the 33 pose landmarks of MediaPipe, in any order."""
    return set(map(_normalise, skeleton.joints)) == set(map(_normalise, MEDIAPIPE_33.joints))
