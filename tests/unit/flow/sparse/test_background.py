"""The flow of the background is measured, and is NaN where the images do not show it."""

import cv2
import h5py
import numpy as np
import pytest

from flowpose.flow.sparse.background import BackgroundTracker
from flowpose.geometry.warping import apply_homography
from flowpose.io.storage.background_flow import add_background_flow, read_background_flow

VIDEO_SIZE = (1280, 960)  # four times the size of the images
NOBODY = np.empty((0, 4))


def texture(seed, shape=(240, 700)):
    noise = cv2.GaussianBlur(np.random.default_rng(seed).normal(size=shape), (0, 0), 3)
    return cv2.normalize(noise, None, 0, 255, cv2.NORM_MINMAX).astype(np.uint8)


def track(images, boxes=NOBODY):
    tracker = BackgroundTracker(VIDEO_SIZE)
    for image in images:
        tracker.update(np.ascontiguousarray(image), boxes)
    return tracker.result()


def shifts(flow):
    centre = flow.centre[:, None]
    return (apply_homography(flow.homography, centre) - centre)[1:, 0]


def test_a_jerky_pan_is_measured_in_px_of_the_video():
    wall, lefts = texture(0), np.cumsum([0, 1, 2, 25, 30, 30, 30, 4, -20, 0])
    flow = track(wall[:, left : left + 320] for left in lefts)
    np.testing.assert_allclose(shifts(flow), np.outer(np.diff(lefts), [-4, 0]), atol=0.3)


def test_a_person_who_covers_most_of_the_image_is_not_the_background():
    images = [texture(0)[:, :320].copy() for _ in range(5)]
    for t, image in enumerate(images):
        image[:, 50:270] = texture(1)[:, 3 * t : 3 * t + 220]
    np.testing.assert_allclose(
        shifts(track(images, np.array([[300.0, 100, 980, 860]]))), 0, atol=1e-3
    )
    assert (shifts(track(images))[:, 0] < -10).all()


def add_captions(image):
    image = image.astype(np.uint8)
    for y in (30, 190, 225):
        cv2.putText(image, "FINAL 100 m 9.81", (15, y), cv2.FONT_HERSHEY_SIMPLEX, 1, 255, 3)
    return image


def test_captions_do_not_hide_a_pan():
    wall = texture(0) // 2
    flow = track(add_captions(wall[:, left : left + 320]) for left in range(0, 120, 20))
    known = shifts(flow)[np.isfinite(flow.centre[1:, 0])]
    # Where too many corners pass behind the captions, a step is unknown.
    assert len(known) >= 3 and np.abs(known - [-80, 0]).max() < 2


def test_a_pan_that_is_too_blurred_to_follow_is_unknown_in_spite_of_captions():
    blurred = (cv2.blur(texture(seed)[:, :320], (40, 1)) // 2 for seed in range(4))
    assert np.isnan(track(map(add_captions, blurred)).homography).all()


def test_a_camera_rests_in_spite_of_waves_and_a_new_exposure():
    images = [texture(0)[:, :320] * gain for gain in (0.7, 0.7, 0.72, 0.7)]
    for seed, image in enumerate(images, 1):
        image[170:] = 0.7 * texture(seed)[170:, :320]
    np.testing.assert_allclose(shifts(track(map(add_captions, images))), 0, atol=0.2)


def test_a_camera_rests_while_something_dark_enters_the_picture():
    images = [(texture(0)[:, :320] // 8 + 180) for _ in range(5)]
    for t, image in enumerate(images[1:], 1):
        image[:, : 25 * t] = texture(1)[:, 100 - 25 * t : 100] // 4
    np.testing.assert_allclose(shifts(track(images)), 0, atol=0.2)


def test_the_flow_is_unknown_only_at_a_cut():
    flow = track(texture(seed)[:, :320] for seed in (0, 0, 0, 1, 1))
    assert np.isnan(flow.centre[:, 0]).tolist() == [True, False, False, True, False]


@pytest.mark.parametrize("case", ["blank", "noise", "tiny", "covered"])
def test_no_flow_is_invented(case):
    images = {
        "blank": np.zeros((4, 240, 320)),
        "noise": np.random.default_rng(0).normal(128, 3, (4, 240, 320)),
        "tiny": [texture(0)[:3, :4]] * 4,
        "covered": [texture(0)[:, :320]] * 4,
    }[case]
    boxes = np.array([[0.0, 0, *VIDEO_SIZE]]) if case == "covered" else NOBODY
    flow = track(np.array(images, np.uint8), boxes)
    assert flow.homography.shape == (4, 3, 3) and np.isnan(flow.homography).all()


def test_a_file_keeps_the_flow(tmp_path):
    flow = track(texture(0)[:, left : left + 320] for left in range(4))
    with h5py.File(tmp_path / "a.h5", "w") as h5:
        assert read_background_flow(h5) is None
        add_background_flow(h5, flow.select_frames(slice(2, 4)))
        np.testing.assert_array_equal(read_background_flow(h5).homography, flow.homography[2:])
