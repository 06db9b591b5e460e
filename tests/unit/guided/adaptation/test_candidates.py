"""The candidates and the features of the fusion, on images whose motion is known."""

import cv2
import numpy as np
import pytest

from flowpose.geometry.crop_flow import compute_still_flow
from flowpose.geometry.frames import CropTransform
from flowpose.geometry.warping import pixel_grid
from flowpose.guided.adaptation import candidates
from flowpose.guided.adaptation.features import ImagePair, classify_colours, stretch_contrast

SHAPE = 64, 80
INNER = np.s_[20:-20, 20:-20]


def constant(x, y):
    return np.full((*SHAPE, 2), np.float32([x, y]))


@pytest.fixture
def images(rng):
    """Everything moves by (6, -4) px of the pair's level."""
    noise = cv2.GaussianBlur(rng.random((128, 160, 3)), (0, 0), 3)
    image = cv2.normalize(noise, None, 0, 255, cv2.NORM_MINMAX, cv2.CV_8U)
    return ImagePair([image, np.roll(image, (-8, 12), (0, 1))])


def test_only_the_true_candidate_has_no_errors(images):
    right, wrong = np.full((2, 3, *SHAPE), np.nan, np.float32)
    images.describe_candidate(constant(6, -4), constant(6, -4), out=right)
    images.describe_candidate(constant(3, 0), constant(6, -4), out=wrong)
    np.testing.assert_array_equal(right[:, *INNER], 0)
    assert wrong[:2].mean((1, 2)).min() > 0.5
    np.testing.assert_allclose(wrong[2], np.log(1 + 16 * 5**2) / 4, rtol=1e-6)


def test_the_search_corrects_a_near_start_within_its_box(images):
    mask = np.zeros(SHAPE, bool)
    mask[10:, :66] = True
    # The finer images have twice the motion.
    flow = candidates.search_near(images.fine_grey, constant(5.5, -3.5), candidates.find_box(mask))
    assert np.abs(flow[30:100, 10:120] - [12, -8]).mean() < 0.1
    assert (flow[:20] == [11, -7]).all() and (flow[:, 132:] == [11, -7]).all()


def test_block_matching_corrects_a_far_start(images):
    flow = candidates.match_blocks(images, constant(-1, 2))
    np.testing.assert_allclose(flow[INNER], constant(6, -4)[INNER], atol=1e-4)


def test_the_cameras_motion_ignores_the_person_and_a_moving_object(images):
    grid = pixel_grid(SHAPE)
    homography = np.array([[1.02, 0.03, 2], [-0.03, 1, -1], [1e-4, 0, 1]])
    true = cv2.perspectiveTransform(grid, homography) - grid
    flow, background = true.copy(), abs(grid[..., 0] - 40) > 25
    flow[~background], flow[:10] = (9, 0), (0, 9)
    fitted = candidates.fit_camera_motion(images.grey[0], flow, background, 0 * flow)
    np.testing.assert_allclose(fitted, true, atol=0.01)


def test_a_still_video_moves_against_its_crop():
    crops = CropTransform((40, 20, 40, 32), (2, 2)), CropTransform((50, 17, 40, 32), (2, 2))
    np.testing.assert_allclose(compute_still_flow(crops), constant(-20, 6), atol=1e-4)


def test_the_backward_flow_starts_where_the_limb_arrives():
    flow = constant(0, 0)
    flow[10:40, 10:20] = 30, 5
    backward = candidates.invert_flow(flow, flow.any(-1))
    assert (backward[16:44, 41:49] == [-30, -5]).all()
    np.testing.assert_array_equal(backward[:, 50:], 0)


def test_the_colours_of_the_limbs_show_the_rest_of_the_person():
    x = pixel_grid(SHAPE)[..., 0]
    image = np.where(x[..., None] < 30, [200, 0, 0], [0, 0, 200]).astype(np.uint8)
    np.testing.assert_allclose(classify_colours(image, x < 10, x > 60), x < 30, atol=0.01)


def test_both_images_get_the_same_contrast():
    image = np.full((*SHAPE, 3), 10, np.uint8)
    image[32:] = 95
    first, second = stretch_contrast((image, np.full_like(image, 20)))
    assert np.unique(first).tolist() == [0, 255] and (second == 30).all()
