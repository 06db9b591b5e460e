"""The legs and the walks of exact joints, such as those of `stepping`."""

import numpy as np

from flowpose.geometry.skeletons import LIMBS
from flowpose.motion.gait import find_walks
from flowpose.motion.phases import Legs, estimate_phases
from flowpose.pose.ground import get_both_sides


def to_legs(joints, time, camera=(0, 1, 50)):
    """The legs of joints with y up. By default, the camera is far away on the side of +z."""
    confidence = np.ones((len(time), 2))
    return Legs(time, joints[:, LIMBS[0]], np.array(camera, float), confidence, np.nan * confidence)


def find_all_walks(joints, time, camera=(0, 1, 50)):
    """The walks of joints with y up, without any flow."""
    legs = to_legs(joints, time, camera)
    return find_walks(estimate_phases(legs).find_bouts(), legs, get_both_sides(joints, "toe"))
