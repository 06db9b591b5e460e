"""A person who jumps by the laws of physics. The joints are WITH_FEET with the axes of `puppet`."""

import numpy as np
from puppet import BONE_M, puppet
from scipy.constants import g
from scipy.interpolate import CubicHermiteSpline

# The hips are this high above the ankles in standing, and this much lower in the crouch.
LEG_M, CROUCH_M = 0.83, 0.25
# The first take-off, and the time from one to the next, in s.
FIRST_S, PERIOD_S = 1.013, 2.0


def jumping(*heights, fps=30, box=0.0, tuck=0.0):
    """Joints and times of countermovement jumps with flat feet. All lengths are in m.

    Each lands higher by `box`. At the apex, the feet are drawn up by `tuck`.
    """
    time = np.arange(0, FIRST_S + PERIOD_S * len(heights) - 0.5, 1 / fps)
    knots = [(0, 0, 0)]  # time, height and speed of the hips
    floor, lift = np.zeros((2, len(time)))
    for n, height in enumerate(heights):
        up, down = np.sqrt(2 * g * np.array([height, height - box]))
        start, before, after = FIRST_S + n * PERIOD_S, n * box, (n + 1) * box
        end = start + (up + down) / g
        knots += [(start - 0.8, before, 0), (start - 2 * CROUCH_M / up, before - CROUCH_M, 0)]
        knots += [(start, before, up), (end, after, -down)]
        knots += [(end + 0.2, after - 0.1 * down, 0), (end + 0.55, after, 0)]
        phase = np.clip((time - start) / (end - start), 0, 1)
        floor[time > start + up / g] = after
        lift += tuck * np.sin(np.pi * phase) ** 2
    knots = np.transpose(knots)
    hips = CubicHermiteSpline(*knots)(np.minimum(time, knots[0, -1]))
    leg = LEG_M + np.minimum(hips - floor, 0) - lift
    half = np.outer(np.degrees(np.arccos(leg / (2 * BONE_M))), [1, 1])
    return puppet(half, 2 * half, half) - np.multiply.outer(hips, [[0, 1, 0]]), time
