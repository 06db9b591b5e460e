"""Checks that METRO_14 joints (NaN where unknown) are of one person, in m, and not mirrored."""

from itertools import pairwise

import numpy as np
from jaxtyping import Int

from flowpose.arrays import Joints2D, Joints3D, Times, Values
from flowpose.errors import InputError, check
from flowpose.geometry import vectors
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.skeletons import ANKLES, HIPS, KNEES, LIMBS, NECK
from flowpose.geometry.vectors import (
    is_finite,
    left_to_right,
    mask_points,
    norm,
    normalize,
    root_relative,
)
from flowpose.types.estimates import Estimates

# The mean length of forearms, upper arms, shins and thighs, m: 0.08 in a newborn, 0.35 in an adult,
# 0.5 in the tallest people. Unlike height, it does not depend on posture.
_LIMBS_M = (0.06, 0.55)
_ADULT_LIMBS_M = 0.35
# Joints in units of the person's height have a height of 1, within this tolerance.
_SAME_HEIGHT = 0.03
_TO_METRES = "scale them to m. If they are in m already, multiply them by {} to pass this check"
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
    units = [normalize for n, normalize in _UNITS.items() if 0.4 < times / n < 2.5]
    problem = f"the bones of the limbs are {limbs:.3g} m long, an adult's {_ADULT_LIMBS_M} m"
    remedy = f"are the joints in {units[0]} are needed?" if units else "are the joints in m?"
    check(_LIMBS_M[0] <= limbs <= _LIMBS_M[1], where, problem, remedy)
    height = vectors.person_height(joints[..., :2])
    # An adult who crouches may be as high, but has longer limbs.
    in_heights = abs(height - 1) < _SAME_HEIGHT and limbs < _ADULTS_M[0]
    problem = f"the person is {height:.2f} high: are joints in units of the height?"
    check(not in_heights, where, problem, _TO_METRES.format(1.07))


def _limb_length(joints: Joints3D) -> float:
    """The mean length of the known limbs; NaN if none is known."""
    lengths = norm(np.diff(joints[:, LIMBS], axis=2)).reshape(len(joints), -1).T
    known = [np.median(limb[np.isfinite(limb)]) for limb in lengths if np.isfinite(limb).any()]
    return float(np.mean(known)) if known else float("nan")


def check_shape(joints: Joints3D, picture: Joints2D, header: FramesHeader, where: str) -> None:
    """Raise an InputError if joints are mirrored, or are fractions of the image instead of m."""
    # How far the knees are from the lines between hip and ankle, m: forward, and at all.
    ahead = normalize(np.cross(root_relative(joints)[:, NECK], left_to_right(joints, HIPS)))[:, None]
    legs, thighs = (
        normalize(joints[:, ANKLES] - joints[:, HIPS]),
        joints[:, KNEES] - joints[:, HIPS],
    )
    off = np.nan_to_num(thighs - np.vecdot(thighs, legs)[..., None] * legs)
    forward, bent = np.vecdot(off, np.nan_to_num(ahead)).mean(), norm(off).mean()
    remedy = "use x right, y down and z forward, or other right-handed axes; or exchange the sides"
    natural = forward > -_LEAST_FORWARD * bent or bent < _LEAST_BENT_M
    check(natural, where, "the knees bend backward: the pose is mirrored", remedy)
    limbs, seen = _limb_length(joints), header.view.to_video(picture)[..., 1]
    space = vectors.subtract_mean(mask_points(joints, is_finite(picture))[..., 1], 1)
    spread = np.nansum(space**2, axis=1)
    px_per_unit = np.nansum(space * seen, axis=1)[spread > 0] / spread[spread > 0]
    if _ADULTS_M[0] <= limbs <= _ADULTS_M[1] or not len(px_per_unit):
        return
    for scale, parts in ((side / n, of) for side in header.video.size for n, of in _PARTS.items()):
        same = abs(np.median(px_per_unit) / scale - 1) < _SAME_SCALE
        same &= np.quantile(np.abs(px_per_unit / scale - 1), 0.8) < _NEAR_SCALE
        problem = f"the joints seem to be fractions of the image, from {parts}"
        check(not same, where, problem, _TO_METRES.format(1.05))


def check_one_person(
    picture: Joints2D, header: FramesHeader, estimates: Estimates, px_per_m: Values | None = None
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


def _people(picture: Joints2D, scale: Values, time: Times) -> list[Int[np.ndarray, "_"]]:
    """The frames of each person, without those of short errors."""
    if len(time) < 2:
        return []
    heights = (np.nanmax(picture, axis=1) - np.nanmin(picture, axis=1)).max(-1)
    # People who crouch can still move as far.
    heights = np.maximum(heights, vectors.person_height(picture))
    place, rows = picture[:, HIPS].mean(1), np.arange(len(time))
    while True:
        step, height = np.diff(time[rows]), np.maximum(heights[rows[:-1]], heights[rows[1:]])
        speed = np.diff(place[rows], axis=0) / step[:, None]
        around = np.pad(speed, ((1, 1), (0, 0)), "edge")
        unsteady = np.minimum(norm(speed), norm(speed - (around[:-2] + around[2:]) / 2))
        jumps = unsteady * step > height * (_JUMP + _JUMP_PER_S * step)
        jumps |= np.abs(np.diff(np.log(scale[rows]))) > _NEARER + _NEARER_PER_S * step
        parts = np.split(rows, np.flatnonzero(jumps) + 1)
        lasting = [part for part in parts if np.ptp(time[part]) >= _STAYS_S - 1e-6]
        if len(lasting) in (0, len(parts)):
            return lasting
        # Without the errors, compare the frames before and after them again.
        rows = np.concatenate(lasting)
