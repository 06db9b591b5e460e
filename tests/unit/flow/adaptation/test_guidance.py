"""The pose proposes a flow, and the images decide. The true flow of the scene is known."""

from dataclasses import replace
from itertools import pairwise

import cv2
import numpy as np
import pytest
from guided_scene import make_pose, make_scene

from flowpose.flow.adaptation.guidance import FusedFlow, GuidedPair
from flowpose.flow.adaptation.limbs import RenderedLimbs
from flowpose.flow.dis import DenseInverseSearch, search_flow
from flowpose.geometry.frames import CropTransform
from flowpose.pose.assembly.first_estimate import make_empty_estimates

SHAPE = 256, 256
# Farther than a limb is wide, so that the estimator alone loses the limbs.
MOTION = 22, -6


@pytest.fixture(scope="module")
def scene():
    return make_scene(3, SHAPE, MOTION)


def errors(scene, flows):
    """Mean end-point errors on the person and on the background, px."""
    error = np.linalg.norm(np.stack(flows) - scene.true_flows, axis=-1)
    return error[scene.masks[:-1]].mean(), error[~scene.masks[:-1]].mean()


def adapted(guide):
    return [result.flow for result in guide.adapt(DenseInverseSearch())]


def test_the_pose_finds_limbs_that_the_estimator_has_lost(scene):
    first = np.stack([search_flow(*pair) for pair in pairwise(scene.frames)])
    before, after = errors(scene, first), errors(scene, adapted(scene.make_guide(first)))
    assert before[0] > 10
    assert after[0] < 0.3 * before[0]


def test_the_control_does_not_use_the_motion_of_the_pose(scene):
    """The pose of its first frame says where the person is, and the later ones change nothing."""
    first = np.stack([search_flow(*pair) for pair in pairwise(scene.frames)])
    guides = [scene.make_guide(first, pose) for pose in (None, make_pose(3, SHAPE, (-9, 4)))]
    right, wrong = (next(guide.adapt(DenseInverseSearch(), False)).flow for guide in guides)
    np.testing.assert_allclose(right, wrong, atol=1e-4)
    assert (right != first[0]).any()
    assert np.abs(adapted(guides[0])[0] - right).max() > 10


def test_a_wrong_pose_is_overruled_by_the_images():
    """Drawing this pose's motion would put the flow on the limbs 4 px off."""
    scene = make_scene(3, SHAPE, (3, -2))
    wrong = make_pose(3, SHAPE, (3, 2))
    flows = adapted(scene.make_guide(scene.true_flows, wrong))
    assert errors(scene, flows)[0] < 1


def test_the_flow_far_from_the_person_is_unchanged(scene, rng):
    old = rng.normal(0, 1, scene.true_flows.shape).astype(np.float32)
    for t, result in enumerate(scene.make_guide(old).adapt(DenseInverseSearch())):
        distance = cv2.distanceTransform((~scene.masks[t]).astype(np.uint8), cv2.DIST_L2, 5)
        far = distance > 0.25 * scene.pose.px_per_m[t]
        np.testing.assert_array_equal(result.flow[far], old[t][far])
        assert (result.flow != old[t])[scene.masks[t]].mean() > 0.99
        assert result.fb_error.shape == (32, 32) and result.fb_error[0, 0] == 0


def test_without_a_pose_the_flow_is_unchanged(scene, rng):
    old = rng.normal(0, 1, scene.true_flows.shape).astype(np.float32)
    nobody = replace(scene, pose=make_empty_estimates(3)[0])
    np.testing.assert_array_equal(adapted(nobody.make_guide(old)), old)
    gap = adapted(scene.make_guide(old, replace(scene.pose, missing=(2,))))
    assert [np.array_equal(*both) for both in zip(gap, old, strict=True)] == [False, True]


BAR = np.s_[40:90, 40:60]
BAR_MOTION = np.float32([30, 0])


def make_pair(rng, *, pose_motion=BAR_MOTION, occluded=False, old_flow=None):
    """A bar that moves to the right, as one limb. The crops are the frames, at 100 px a metre."""
    images = np.tile(rng.integers(0, 255, (128, 128, 3), np.uint8), (2, 1, 1, 1))
    images[0][BAR] = images[1][40:90, 70:90] = rng.integers(0, 255, (50, 20, 3), np.uint8)
    mask = np.zeros((128, 128), bool)
    mask[BAR] = True
    limbs = RenderedLimbs(mask, mask[..., None] * pose_motion, mask & occluded, 100.0)
    old_flow = np.zeros((128, 128, 2), np.float32) if old_flow is None else old_flow
    old, views = (old_flow, np.zeros((16, 16), np.float32)), (CropTransform((0, 0, 128, 128)),) * 2
    return GuidedPair(tuple(images), limbs, old, transforms=views, crop_transforms=views)


@pytest.mark.parametrize(
    ("options", "backward_px", "is_replaced"),
    [
        ({}, 9, True),
        # Each of the three kinds of evidence is needed.
        ({}, 0, False),
        ({"occluded": True}, 9, False),
        ({"pose_motion": np.float32([20, 0])}, 9, False),
    ],
    ids=["failed", "leads back", "occluded", "pose matches no better"],
)
def test_the_pose_replaces_a_flow_only_on_evidence(rng, options, backward_px, is_replaced):
    """The estimator says that nothing moves."""
    forward = np.zeros((128, 128, 2), np.float32)
    fused = make_pair(rng, **options).fuse(forward, forward + np.float32([backward_px, 0]))
    middle = np.s_[50:80, 45:55]
    assert np.abs(fused.flow[middle] - is_replaced * BAR_MOTION).max() < 1
    assert np.abs(fused.flow[:, :30]).max() < 0.1
    np.testing.assert_allclose(fused.fb_error[middle], abs(backward_px), atol=1e-4)


def test_the_forward_backward_error_is_converted_to_px_of_the_frames(rng):
    """The crops show the whole frames, twice as large."""
    pair, crop = make_pair(rng), CropTransform((0, 0, 128, 128))
    old = np.zeros((64, 64, 2), np.float32), np.zeros((8, 8), np.float32)
    frame = CropTransform((0, 0, 128, 128), (0.5, 0.5))
    zoomed = GuidedPair(
        pair.images, pair._limbs, old, transforms=(frame,) * 2, crop_transforms=(crop,) * 2
    )
    fused = FusedFlow(np.zeros((128, 128, 2), np.float32), np.full((128, 128), 6, np.float32))
    assert zoomed.paste_result(fused).fb_error[4, 3] == pytest.approx(3)


def test_the_proposal_reaches_as_far_as_the_old_flow_shows_the_body(rng):
    """The real bar is 6 px wider on its left. A racket on its right reaches beyond any body."""
    old = np.zeros((128, 128, 2), np.float32)
    old[40:90, 34:60] = old[60:64, 60:100] = 5, 0
    proposal = make_pair(rng, old_flow=old).propose()
    assert (proposal[40:90, 34:60] == BAR_MOTION).all()
    np.testing.assert_array_equal(proposal[:, :34], 0)
    np.testing.assert_array_equal(proposal[:, 76:], old[:, 76:])


def test_the_backward_flow_starts_where_the_limb_arrives(rng):
    pair = make_pair(rng)
    backward = pair.invert(pair.propose())
    assert (backward[43:87, 73:87] == -BAR_MOTION).all()
    np.testing.assert_array_equal(backward[:, 95:], 0)
