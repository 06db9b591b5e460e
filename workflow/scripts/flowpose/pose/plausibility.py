"""Checks that METRO_14 joints (NaN where unknown) are of one person, in m, and not mirrored."""

from itertools import pairwise

import numpy as np
from jaxtyping import Bool, Float, Int

from flowpose.arrays import Joints2D, Joints3D, Values
from flowpose.errors import InputError, check
from flowpose.pose.estimates import Estimates
from flowpose.pose.skeletons import HIPS, METRO_14, person_height
from flowpose.video.frames_file import FramesHeader

# Forearms, upper arms, shins and thighs. Unlike height, their length does not depend on posture.
_LIMBS = METRO_14.pairs(
    *("r_wrist r_elbow", "r_elbow r_shoulder", "r_ankle r_knee", "r_knee r_hip"),
    *("l_wrist l_elbow", "l_elbow l_shoulder", "l_ankle l_knee", "l_knee l_hip"),
)
# Their mean length, m: 0.08 in a newborn, 0.35 in an adult, 0.5 in the tallest people. Estimates
# may be off by some cm.
_LIMBS_M = (0.06, 0.55)
_ADULT_LIMBS_M = 0.35
# Joints in units of the person's height have a height of 1, within this tolerance.
_SAME_HEIGHT = 0.03
_UNITS = {1000: "mm where m", 100: "cm where m", 0.001: "m where mm"}

# People bend their knees forward: on average, their offset from the line between hip and ankle
# points forward by 0.6 to 1 of its length. In mirrored poses, it points backward.
_LEAST_FORWARD, _LEAST_BENT_M = 0.3, 0.03

# Joints in units of the image's size have its scale in all frames: the median is within 2 % of
# it, and four of five frames are within 5 %. Joints in m may have this scale by chance, which is
# assumed if the limbs are as long as an adult's, m.
_SAME_SCALE, _NEAR_SCALE = 0.02, 0.05
_PARTS = {1: "0 to 1", 2: "-1 to 1"}
_ADULTS_M = (0.3, 0.45)

# The largest deviation of the hips from steady motion between two frames, in person heights, and
# its increase for each second between them. Sprinters, cyclists, falls and somersaults pass at 10
# Hz. Rejecting them would be worse than missing a change to another person nearby.
_JUMP, _JUMP_PER_S = 0.3, 3.5
# The same for the logarithm of the person's scale, px per m.
_NEARER, _NEARER_PER_S = 0.4, 1.0
# Shorter jumps, s, are errors of the estimator, not another person: one or two frames at 10 Hz,
# which the refinement ignores.
_STAYS_S = 0.2


def check_size(joints: Joints3D, where: str) -> None:
    """Raise an InputError unless the known limbs have the size of a person in m."""
    limbs = _limb_length(joints)
    if np.isnan(limbs):
        return
    times = limbs / _ADULT_LIMBS_M
    units = [unit for n, unit in _UNITS.items() if 0.4 < times / n < 2.5]
    check(
        _LIMBS_M[0] <= limbs <= _LIMBS_M[1],
        where,
        f"the person's forearms, upper arms, shins and thighs are {limbs:.3g} m long on average, "
        f"an adult's {_ADULT_LIMBS_M} m",
        f"are the joints in {units[0]} are needed?" if units else "are the joints in m?",
    )
    height = person_height(joints[..., :2])
    check(
        # An adult who crouches may be as high, but has longer limbs.
        not (abs(height - 1) < _SAME_HEIGHT and limbs < _ADULTS_M[0]),
        where,
        f"the person is {height:.2f} high from ankles to head: are joints in units of the height?",
        "joints in m are needed: multiply these by the height in m. If they are in m already, "
        "multiply them by 1.07 to pass this check",
    )


def _limb_length(joints: Joints3D) -> float:
    """The mean length of the known limbs; NaN if none is known."""
    lengths = [np.linalg.norm(joints[:, a] - joints[:, b], axis=-1) for a, b in _LIMBS]
    known = [np.median(limb[np.isfinite(limb)]) for limb in lengths if np.isfinite(limb).any()]
    return float(np.mean(known)) if known else float("nan")


def check_shape(joints: Joints3D, picture: Joints2D, header: FramesHeader, where: str) -> None:
    """Raise an InputError if joints in the camera's axes are mirrored, or fractions of the image.

    Args:
        picture: the same joints, px of the frames.
    """
    forward, bent = _knees(joints)
    check(
        forward > -_LEAST_FORWARD * bent or bent < _LEAST_BENT_M,
        where,
        "the knees bend backward: the pose is mirrored",
        "x right, y down and z forward, away from the camera, are needed, or other right-handed "
        "axes; or are left and right exchanged?",
    )
    known, limbs = np.isfinite(picture).all(-1), _limb_length(joints)
    space, seen = _centred(joints[..., 1], known), _centred(picture[..., 1], known)
    spread = (space**2).sum(1)
    shrunk = np.broadcast_to(header.view.scale, (len(space), 2))[:, 1]
    frames = spread > 0
    # Px of the video.
    px_per_unit = ((space * seen).sum(1) / shrunk)[frames] / spread[frames]
    if _ADULTS_M[0] <= limbs <= _ADULTS_M[1] or not frames.any():
        return
    for scale, parts in ((side / n, of) for side in header.video.size for n, of in _PARTS.items()):
        same = abs(np.median(px_per_unit) / scale - 1) < _SAME_SCALE
        check(
            not (same and np.quantile(np.abs(px_per_unit / scale - 1), 0.8) < _NEAR_SCALE),
            where,
            f"the joints seem to be fractions of the image, from {parts}: forearms, upper arms, "
            f"shins and thighs are {limbs:.2g} long on average, an adult's {_ADULT_LIMBS_M} m",
            "joints in m are needed: multiply these so that the person has the true size. If they "
            "are in m already, multiply them by 1.05 to pass this check",
        )


def _knees(joints: Joints3D) -> tuple[float, float]:
    """How far the knees are from the lines between hip and ankle, m, in all: forward, and at all.

    Forward is where the person faces, according to the names of the left and right hips.
    """
    up = joints[:, METRO_14.index["neck"]] - joints[:, HIPS].mean(1)
    hips, knees, ankles = (
        joints[:, [METRO_14.index[f"r_{joint}"], METRO_14.index[f"l_{joint}"]]]
        for joint in ("hip", "knee", "ankle")
    )
    ahead = np.cross(up, hips[:, 0] - hips[:, 1])[:, None]
    ahead /= np.maximum(np.linalg.norm(ahead, axis=-1, keepdims=True), 1e-9)
    legs, thighs = ankles - hips, knees - hips
    along = (thighs * legs).sum(-1) / np.maximum((legs**2).sum(-1), 1e-9)
    off = thighs - along[..., None] * legs
    return float(np.nanmean((off * ahead).sum(-1))), float(np.nanmean(np.linalg.norm(off, axis=-1)))


def _centred(
    points: Float[np.ndarray, "T 14"], known: Bool[np.ndarray, "T 14"]
) -> Float[np.ndarray, "T 14"]:
    """Coordinates relative to the mean of the known ones in each frame; 0 for the others."""
    points = np.where(known, points, 0).astype(np.float64)
    mean = points.sum(1, keepdims=True) / np.maximum(known.sum(1, keepdims=True), 1)
    return np.where(known, points - mean, 0)


def check_one_person(
    picture: Joints2D,
    header: FramesHeader,
    estimates: Estimates,
    px_per_m: Float[np.ndarray, "T"] | None = None,
) -> None:
    """Raise an InputError if the joints (px) or their scale jump to another person or object."""
    known = np.flatnonzero(np.isfinite(picture[:, HIPS]).all((1, 2)))
    scale = np.ones(len(picture)) if px_per_m is None else px_per_m
    people = [known[rows] for rows in _people(picture[known], scale[known], header.time[known])]
    if len(people) < 2:
        return
    time, index = header.time, header.index
    changes = [
        f"{index[a[-1]]} and {index[b[0]]} ({time[a[-1]]:.2f} and {time[b[0]]:.2f} s)"
        for a, b in pairwise(people)
    ]
    parts = []
    for person in sorted(people, key=len, reverse=True)[:3]:
        first, last = person[0], person[-1]
        # Half way between two frames, so that rounding cannot include another person's frame.
        start = f"frames.start {time[first - 1 : first + 1].mean():.3f}" if first else ""
        end = f"frames.end {time[last : last + 2].mean():.3f}" if last + 1 < len(time) else ""
        parts.append(", ".join(filter(None, (start, end))))
    again = ", and only its estimates" if estimates.numbering == "used" else ""
    raise InputError(
        f"{estimates.source}: the person jumps or changes size faster than anybody can move, "
        f"between frames {'; '.join(changes[:3])}: is it somebody else, or another shot? "
        f"(use a part of the video with one person{again}; the longest parts: "
        f"{'; or '.join(parts)})"
    )


def _people(
    picture: Float[np.ndarray, "n 14 2"], scale: Values, time: Values
) -> list[Int[np.ndarray, "m"]]:
    """The frames of each person, without those of short errors."""
    if len(time) < 2:
        return []
    heights = (np.nanmax(picture, axis=1) - np.nanmin(picture, axis=1)).max(-1)
    # People who crouch can still move as far.
    heights = np.maximum(heights, person_height(picture))
    place, rows = picture[:, HIPS].mean(1), np.arange(len(time))
    while True:
        jumps = _jumps(place[rows], heights[rows], time[rows])
        nearer = np.abs(np.diff(np.log(scale[rows])))
        jumps |= nearer > _NEARER + _NEARER_PER_S * np.diff(time[rows])
        parts = np.split(rows, np.flatnonzero(jumps) + 1)
        lasting = [part for part in parts if np.ptp(time[part]) >= _STAYS_S - 1e-6]
        if len(lasting) in (0, len(parts)):
            return lasting
        # Without the errors, compare the frames before and after them again.
        rows = np.concatenate(lasting)


def _jumps(
    place: Float[np.ndarray, "n 2"], heights: Values, time: Values
) -> Bool[np.ndarray, "n-1"]:
    """Whether a position changes between two frames by more than a person can move."""
    step = np.diff(time)
    speed = np.diff(place, axis=0) / step[:, None]
    around = np.pad(speed, ((1, 1), (0, 0)), "edge")
    unsteady = speed - (around[:-2] + around[2:]) / 2
    off = np.minimum(np.linalg.norm(speed, axis=-1), np.linalg.norm(unsteady, axis=-1)) * step
    return off > np.maximum(heights[:-1], heights[1:]) * (_JUMP + _JUMP_PER_S * step)
