"""The region in which the fast mode may change the flow."""

from dataclasses import replace

import numpy as np
import pytest
from guided_scene import make_scene

from flowpose.geometry.skeletons import METRO_14
from flowpose.paper.estimate_finetuned_flow import mask_near_person
from flowpose.types.pose import EstimateTraits

# A person who is 200 px tall, with spread arms and legs. The margin is then 10 px.
_RIGHT_SIDE = [(80, 230), (100, 180), (110, 130), (40, 60), (70, 60), (100, 60)]
_PIXELS = {"neck": (128, 60), "head": (128, 30)}
for name, (x, y) in zip(
    ["ankle", "knee", "hip", "wrist", "elbow", "shoulder"], _RIGHT_SIDE, strict=True
):
    _PIXELS |= {f"r_{name}": (x, y), f"l_{name}": (256 - x, y)}
STAR = np.array([_PIXELS[name] for name in METRO_14.joints], np.float32)


def draw_masks(middle, bad_frames=(), keeps_bad_frames=False):
    """Draw three frames, of which the first and the last show `STAR`."""
    initial = make_scene(3, (256, 256)).initial
    traits = EstimateTraits(bad_frames=bad_frames, keeps_bad_frames=keeps_bad_frames)
    joints = np.array([STAR, middle, STAR])
    pose = replace(initial.pose, joints_2d=joints, missing=bad_frames, traits=traits)
    return mask_near_person(replace(initial, pose=pose))


def test_the_mask_has_the_limbs_and_the_trunk_but_not_the_gaps_between_the_limbs():
    mask = draw_masks(STAR)[1]
    assert np.flatnonzero(mask[:, 55]).tolist() == list(range(60 - 10, 60 + 11))
    assert mask[95, 128], "the middle of the trunk"
    assert not mask[190, 128], "between the knees"
    assert not mask[110, 75], "below an arm"


def test_a_missing_joint_takes_only_its_bone_away():
    joints = STAR.copy()
    joints[METRO_14.joints.index("r_wrist")] = np.nan
    whole, without_wrist, _ = draw_masks(joints)
    assert whole[60, 45] and not without_wrist[60, 45]
    np.testing.assert_array_equal(without_wrist[:, 70:], whole[:, 70:])
    assert not draw_masks(STAR * np.nan)[1].any()


@pytest.mark.parametrize("is_kept", [False, True])
def test_the_mask_of_an_impossible_pose_is_where_the_training_has_drawn_that_pose(is_kept):
    before, mask, _ = draw_masks(STAR + 1000, bad_frames=(1,), keeps_bad_frames=is_kept)
    np.testing.assert_array_equal(mask, before & (not is_kept))
