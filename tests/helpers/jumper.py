"""A person who jumps by the laws of physics. The joints are WITH_FEET with the axes of `puppet`."""

import numpy as np
from puppet import BONE_M, puppet
from scipy.constants import g
from scipy.interpolate import CubicHermiteSpline

from flowpose.pose.ground import compute_centre_of_mass

# The hips are this high above the ankles in standing. The body sinks this far in the crouch.
LEG_M, CROUCH_M = 0.83, 0.25
# As in real jumps, the body is fastest this far below the height at which the feet leave.
CONTACT_M = 0.02
# The first take-off, and the time from one to the next, in s.
FIRST_S, PERIOD_S = 1.013, 2.0


def jumping(*heights, fps=30, box=0.0, tuck=0.0):
    """Joints and times of countermovement jumps with flat feet. All lengths are in m.

    Each lands higher by `box`. At the apex, the feet are drawn up by `tuck`.
    """
    time = np.arange(0, FIRST_S + PERIOD_S * len(heights) - 0.5, 1 / fps)
    knots = [(0, 0, 0)]  # time, height and speed of the centre of mass
    floor, lift = np.zeros((2, len(time)))
    for n, height in enumerate(heights):
        up, down = np.sqrt(2 * g * np.array([height, height - box]))
        start, before, after = FIRST_S + n * PERIOD_S, n * box, (n + 1) * box
        end = start + (up + down) / g
        knots += [(start - 0.8, before, 0), (start - 2 * CROUCH_M / up, before - CROUCH_M, 0)]
        top_up, top_down = np.sqrt(np.square([up, down]) + 2 * g * CONTACT_M)
        knots += [(start - (top_up - up) / g, before - CONTACT_M, top_up)]
        knots += [(end + (top_down - down) / g, after - CONTACT_M, -top_down)]
        knots += [(end + 0.2, after - 0.1 * down, 0), (end + 0.55, after, 0)]
        phase = np.clip((time - start) / (end - start), 0, 1)
        floor[time > start + up / g] = after
        lift += tuck * np.sin(np.pi * phase) ** 2
    knots = np.transpose(knots)
    centre = CubicHermiteSpline(*knots)(np.minimum(time, knots[0, -1]))
    # On the ground, the legs bend so that the centre of mass sinks by this much.
    legs = np.linspace(0.2, LEG_M)
    above_ankles = legs - compute_centre_of_mass(_bend(legs))[:, 1]
    leg = np.interp(np.minimum(centre - floor, 0), above_ankles - above_ankles[-1], legs) - lift
    joints = _bend(leg)
    offset = compute_centre_of_mass(joints)[:, 1]
    joints[..., 1] -= (centre + offset - offset[0])[:, None]
    return joints, time


def _bend(leg):
    """The doll with its hips so far above its ankles."""
    half = np.outer(np.degrees(np.arccos(leg / (2 * BONE_M))), [1, 1])
    return puppet(half, 2 * half, half)
