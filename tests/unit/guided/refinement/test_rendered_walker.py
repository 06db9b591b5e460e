"""Our refinement and its limbs' motion, against the truth of a rendered man who walks past."""

from dataclasses import replace
from functools import cache

import doll_body as body
import numpy as np
import pytest
from doll_body import pose_noise
from doll_render import Doll
from jaxtyping import Float
from walker import FOCAL_PX, SIZE, Scene, walker, walking

from flowpose.geometry.skeletons import METRO_14, swap_permutations
from flowpose.guided.adaptation.limbs import Body
from flowpose.types.pose import EstimateTraits, Keypoints, Pose

# The man of `walking` has long legs: his joints are those of an average person of 1.8 m.
HEIGHT = 1.8
T = 16
# Every fifth frame of a video of 50 Hz.
_FRAMES = range(0, 5 * T, 5)
# Left/right swaps by frame: of all limbs, the shins, or the arms (see `swap_permutations`).
SWAPS = {5: (1, 1, 1), 6: (1, 1, 1), 10: (0, 1, 0), 13: (0, 0, 1)}
# The frame and the joint of an outlier among the detections.
OUTLIER = 8, METRO_14.index["l_wrist"]
# Forward-backward error of the flow where pixels are covered in the next frame, px.
_FB_ERROR_PX = 20.0


class _Camera(body.Camera):
    """The camera of `walker`."""

    size = SIZE
    focal_px = np.array([FOCAL_PX, FOCAL_PX])
    centre_px = (np.array(SIZE) - 1) / 2
    radial = (0.0, 0.0, 0.0)
    tangential = np.zeros(2)


@cache
def rendered() -> tuple[Scene, list[Float[np.ndarray, "H W 2"]], Float[np.ndarray, "T-1 H W"]]:
    """A man who walks past, the true flow of his images, and its forward-backward errors, px."""
    joints = walking(_FRAMES)
    doll = Doll(_Camera((1, 0, 0, 0), (0, 0, 0)), np.random.default_rng(0))
    motions = [doll.motion(*joints[t : t + 2]) for t in range(T - 1)]
    fb_errors = _FB_ERROR_PX * np.stack([motion.occluded for motion in motions]).astype(np.float32)
    return walker(_FRAMES), [motion.flow for motion in motions], fb_errors


@cache
def estimated() -> tuple[Pose, Keypoints]:
    """An estimate with errors, which include left/right swaps and an outlier."""
    scene, *_ = rendered()
    rng = np.random.default_rng(1)
    swaps = np.zeros((T, 3), bool)
    swaps[list(SWAPS)] = list(SWAPS.values())
    order = swap_permutations(swaps)
    points_2d = scene.pixels + rng.normal(0, 0.7, scene.pixels.shape)
    points_2d[OUTLIER] += 25
    noise = pose_noise(scene.joints.shape, rng)
    joints_3d = np.take_along_axis(
        scene.estimate(lambda joints: 0.93 * joints + noise).joints_3d, order[..., None], axis=1
    )
    confidence = rng.uniform(0.4, 1, points_2d.shape[:2])
    keypoints = Keypoints(
        np.take_along_axis(points_2d, order[..., None], axis=1),
        np.take_along_axis(confidence, order, axis=1),
    )
    return scene.estimate(lambda _: joints_3d, missing=(3,)), keypoints


@cache
def refine(needs_lifting: bool) -> Pose:
    """Refine the estimate. With `needs_lifting`, it is treated like MediaPipe's."""
    scene, flow, fb_errors = rendered()
    estimate, keypoints = estimated()
    given = replace(estimate, traits=EstimateTraits(needs_lifting, needs_lifting))
    return scene.refined(given, keypoints, flow, fb_errors=fb_errors, height=HEIGHT)


@pytest.mark.slow
@pytest.mark.parametrize("needs_lifting", [False, True])
def test_all_faults_are_found_and_no_others(needs_lifting):
    repairs = refine(needs_lifting).repairs
    assert np.flatnonzero(repairs.repaired).tolist() == list(SWAPS)
    assert np.argwhere(repairs.outliers).tolist() == ([] if needs_lifting else [list(OUTLIER)])


@pytest.mark.slow
@pytest.mark.parametrize(("needs_lifting", "fraction"), [(False, 0.5), (True, 0.75)])
def test_the_error_falls(needs_lifting, fraction):
    """Lifting moves the joints to where they are in people, and this man is a doll."""
    scene, (estimate, _) = rendered()[0], estimated()
    joints, hips = scene.errors(refine(needs_lifting))
    assert joints < fraction * scene.errors(estimate)[0]
    # The distance follows from the height, and is within 3 % of 5 m.
    assert hips < 0.15


def test_the_limbs_of_the_refined_pose_move_as_the_person_does():
    _, true_flows, _ = rendered()
    limbs = Body(refine(False))
    errors, motions = [], []
    for t, true_flow in enumerate(true_flows):
        flow = limbs.render(t, SIZE[::-1]).flow
        on_both = flow.any(-1) & true_flow.any(-1)
        errors.append(np.linalg.norm(flow - true_flow, axis=-1)[on_both])
        motions.append(np.linalg.norm(true_flow, axis=-1)[on_both])
    assert np.median(np.concatenate(errors)) < 0.25 * np.median(np.concatenate(motions))
