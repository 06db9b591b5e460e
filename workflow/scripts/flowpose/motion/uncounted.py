"""Motion that is neither steps nor repetitions. The page names it, so that it is not missed."""

from typing import NamedTuple

import numpy as np
from jaxtyping import Float
from scipy.ndimage import maximum_filter1d, minimum_filter1d

from flowpose.arrays import FrameMask, Times, Values
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.vectors import norm
from flowpose.motion.body_parts import BodyPart
from flowpose.motion.periodicity import find_rhythm

# A part moves if its posture changes by this much within the window.
_MIN_MOTION_DEG = 30
_WINDOW_S = 2.0
# The body moves if the height of the hips changes by this much in it, as in skipping rope.
_MIN_RISE_M = 0.1
# A shorter motion is only a change of posture, or belongs to what is counted next to it.
_MIN_DURATION_S = 1.5


class Uncounted(NamedTuple):
    """A stretch in which the person moves, but nothing is counted.

    Attributes:
        part: The body part that moves most: "leg", "arm", "foot", "trunk", or the whole "body".
        start: Its start in s.
        end: Its end in s.
        period: The period of the motion in s. NaN if it is not rhythmic.
    """

    part: str
    start: float
    end: float
    period: float


def find_uncounted(parts: list[BodyPart], time: Times, counted: FrameMask) -> list[Uncounted]:
    """Find the stretches in which a visible part moves but nothing is counted, in order.

    Args:
        parts: The body parts, in the frames without a walk.
        time: The time of each frame in s, shape (T,).
        counted: The frames that belong to an exercise, or to slow steps on the spot.
    """
    parts = [part.select(part.visible & ~counted[part.frames]) for part in parts]
    moves = np.zeros(len(time), bool)
    for part in parts:
        if len(part.time) > 1:
            window = round(_WINDOW_S / np.median(np.diff(part.time))) | 1
            for rows in np.split(np.arange(len(part.time)), _find_gaps(part)):
                rotates = _measure_range(part.posture[rows], window) > _MIN_MOTION_DEG
                rises = _measure_range(part.hip_height[rows, None], window) > _MIN_RISE_M
                moves[part.frames[rows]] |= rotates | rises
    stretches = []
    for run in find_runs(moves):
        start, end = time[run][[0, -1]].tolist()
        if end - start >= _MIN_DURATION_S:
            name, period = find_rhythm(parts, start, end)
            stretches.append(Uncounted(name, start, end, period))
    return stretches


def _measure_range(values: Float[np.ndarray, "n d"], window: int) -> Values:
    """Return the diagonal of the box that holds the values in a window around each frame."""
    return norm(maximum_filter1d(values, window, axis=0) - minimum_filter1d(values, window, axis=0))


def _find_gaps(part: BodyPart) -> np.ndarray:
    """Return the rows before which a part is missing for so long that its motion is unknown."""
    return 1 + np.flatnonzero(np.diff(part.time) > _WINDOW_S / 2)
