import numpy as np
import pytest
from far_poses import far_pose

from flowpose.geometry.skeletons import METRO_14
from flowpose.guided.adaptation.limbs import (
    _POINTS_PER_LIMB,
    _RADII_M,
    Body,
    _rasterize_limbs,
    _sample_limbs,
)

SHAPE = 200, 240
PX_PER_M = 100.0
JOINT = METRO_14.index
R_SHIN, R_FOREARM = 7, 11
SHIN, FOREARM = (_RADII_M[limb] for limb in (R_SHIN, R_FOREARM))


def no_joints():
    """Joints that are all NaN, px, and their depths, m."""
    return np.full((14, 2), np.nan), np.zeros(14)


def with_limb(first, second, start, end, depth=0.0):
    joints, depths = no_joints()
    joints[JOINT[first]], joints[JOINT[second]] = start, end
    depths[[JOINT[first], JOINT[second]]] = depth
    return joints, depths


def rasterize(joints, depths, px_per_m=PX_PER_M):
    return _rasterize_limbs(joints, depths, SHAPE, px_per_m=px_per_m)


def test_a_limb_covers_what_is_within_its_radius():
    """The pixels have the area of a capsule, and belong to the nearest point of its axis."""
    joints, depths = with_limb("r_knee", "r_ankle", (60, 100), (144, 100))
    limb = rasterize(joints, depths)
    radius = SHIN * PX_PER_M
    assert (limb >= 0).sum() == pytest.approx(84 * 2 * radius + np.pi * radius**2, rel=0.03)
    rows = np.flatnonzero(limb[:, 100] >= 0)
    assert rows.tolist() == list(range(100 - int(radius), 100 + int(radius) + 1))
    # Every 4 px a point, from the knee to the ankle.
    expected = R_SHIN * _POINTS_PER_LIMB + np.rint((np.arange(60, 145) - 60) / 4)
    np.testing.assert_array_equal(limb[103, 60:145], expected)


def test_the_nearer_limb_is_visible():
    joints, depths = with_limb("r_knee", "r_ankle", (60, 100), (140, 100))
    joints[[JOINT["r_elbow"], JOINT["r_wrist"]]] = [(100, 60), (100, 140)]
    # Surfaces count, not axes: the shin is thicker, so its surface is nearer.
    for arm_depth, limb in ((SHIN, R_SHIN), (-SHIN, R_FOREARM), (FOREARM - SHIN, R_SHIN)):
        depths[[JOINT["r_elbow"], JOINT["r_wrist"]]] = arm_depth + 1e-6
        assert rasterize(joints, depths)[100, 100] // _POINTS_PER_LIMB == limb


def test_limbs_of_unknown_joints_and_outside_the_image_are_left_out():
    assert (rasterize(*no_joints()) == -1).all()
    for start, end in (((-60, 50), (-20, 50)), ((50, 260), (90, 300)), ((np.nan, 5), (10, 5))):
        assert (rasterize(*with_limb("r_knee", "r_ankle", start, end)) == -1).all()
    partly = rasterize(*with_limb("r_knee", "r_ankle", (-30, 50), (20, 50)))
    assert (partly[50, :20] >= 0).all()
    point = rasterize(*with_limb("r_knee", "r_ankle", (50, 50), (50, 50)))
    assert (point >= 0).sum() == pytest.approx(np.pi * (SHIN * PX_PER_M) ** 2, rel=0.1)


def test_the_torso_is_whole():
    joints, depths = no_joints()
    torso = {"r_shoulder": (80, 40), "l_shoulder": (120, 40), "r_hip": (86, 95), "l_hip": (114, 95)}
    for joint, position in torso.items():
        joints[JOINT[joint]] = position
    limb = rasterize(joints, depths)
    assert (limb[40:96, 86:115] >= 0).all()
    assert (limb < 5 * _POINTS_PER_LIMB).all()


def person(n=3, missing=()):
    """A pose with 100 px per metre, whose joints move by (3, -2) px per frame."""
    joints = np.tile(np.random.default_rng(0).uniform(-0.7, 0.7, (14, 3)), (n, 1, 1))
    joints[..., :2] += np.arange(n)[:, None, None] * [0.03, -0.02]
    return far_pose(joints, PX_PER_M, [SHAPE[1] / 2, SHAPE[0] / 2], missing)


def test_all_that_is_drawn_moves_as_the_pose_does():
    pose = person()
    np.testing.assert_allclose(pose.px_per_m, PX_PER_M, rtol=1e-6)
    for t in range(2):
        limbs = Body(pose).render(t, SHAPE)
        np.testing.assert_allclose(limbs.flow, limbs.mask[..., None] * [3, -2], atol=1e-3)
        points = np.rint(_sample_limbs(pose.joints_2d[t])).astype(int)
        inside = ((points >= 0) & (points < [SHAPE[1], SHAPE[0]])).all(-1)
        assert limbs.mask[points[inside, 1], points[inside, 0]].all()


def test_a_point_between_two_joints_moves_with_both():
    """The ankle of a shin moves down by 20 px."""
    joints = np.full((2, 14, 3), np.nan)
    joints[:, JOINT["r_knee"]] = 0
    joints[:, JOINT["r_ankle"]] = [(0.84, 0, 0), (0.84, 0.2, 0)]
    flow = Body(far_pose(joints, PX_PER_M, [60, 100])).render(0, SHAPE).flow
    np.testing.assert_allclose(flow[100, 60:145:4, 1], np.linspace(0, 20, 22), atol=1e-3)


def test_a_body_is_drawn_where_it_was_detected_and_moves_as_the_pose_does():
    """Detections 8 px to the right of the pose, of which every other has a confidence of 0.5."""
    pose = person(2)
    confidence = np.tile([1.0, 0.5], (2, 7))
    detections = pose.joints_2d + [8, 0]
    detections[:, JOINT["head"]], confidence[:, JOINT["head"]] = np.nan, 0
    detected = pose.with_detections(detections, confidence)
    offset = np.stack([8 * confidence, 0 * confidence], -1)
    np.testing.assert_allclose(detected.fused_2d, pose.joints_2d + offset, atol=1e-4)

    limbs = Body(detected).render(0, SHAPE)
    np.testing.assert_allclose(limbs.flow, limbs.mask[..., None] * [3, -2], atol=1e-3)
    expected = (
        rasterize(detected.fused_2d[0], pose.joints_3d[0, :, 2], float(pose.px_per_m[0])) >= 0
    )
    np.testing.assert_array_equal(limbs.mask, expected)
    # Without detections, it is drawn where the pose is projected.
    assert (Body(pose).render(0, SHAPE).mask != expected).any()


def test_pairs_with_an_interpolated_frame_have_no_limbs():
    body = Body(person(4, missing=(2,)))
    assert [bool(body.render(t, SHAPE).mask.any()) for t in range(3)] == [True, False, False]
