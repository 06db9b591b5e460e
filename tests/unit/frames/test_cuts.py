"""Cuts, dissolves and flashes between pans over random pictures."""

import cv2
import numpy as np
import pytest

from flowpose.frames.cuts import IMAGE_PX, detect_cuts


def pan(seed, n_frames=20, speed=1):
    rng, (width, height) = np.random.default_rng(seed), IMAGE_PX
    layers = [rng.normal(64, 30, (height // cell, 640 // cell, 3)) for cell in (5, 40)]
    picture = sum(cv2.resize(layer, (640, height)) for layer in layers)
    return np.array([picture[:, speed * t : speed * t + width] for t in range(n_frames)])


def detect(*shots):
    return detect_cuts(np.concatenate(shots).clip(0, 255).astype(np.uint8), 24.0)


@pytest.mark.slow
@pytest.mark.parametrize("lengths", [(9, 9), (1, 9, 1), (3, 3, 3, 3), (9, 1, 9), (1, 1), (30, 40)])
@pytest.mark.parametrize("speed", [0, 2])
def test_each_cut_is_found_at_its_frame(lengths, speed):
    shots = [pan(seed, n, speed) for seed, n in enumerate(lengths)]
    assert detect(*shots) == np.cumsum(lengths)[:-1].tolist()


def test_neither_dim_light_nor_a_caption_hides_a_cut():
    frames = 0.3 * np.concatenate([pan(0), pan(1)])
    frames[:, 124:140] = 255 * (np.arange(256)[:, None] % 8 < 4)
    assert detect(frames) == [20]


def test_a_short_insert_is_no_flash():
    assert detect(pan(0), pan(1, 5), pan(0)[::-1]) == [20, 25]


@pytest.mark.slow
@pytest.mark.parametrize(
    "gains", [[99], [99] * 8, [1.5, 99, 3, 1.5], [0], [0.3] * 20, np.linspace(1, 0.1, 20)]
)
def test_a_flash_or_another_light_is_no_cut(gains):
    frames = pan(0, 40)
    frames[20 : 20 + len(gains)] *= np.reshape(gains, (-1, 1, 1, 1))
    assert detect(frames) == []


def test_a_white_frame_between_two_shots_does_not_join_them():
    assert 20 in detect(pan(0), np.full_like(pan(0, 1), 255), pan(1))


def test_a_video_that_shows_each_image_three_times_has_no_cut():
    """Half of the details are new in each image, as in splashing water."""
    frames = 0.5 * pan(0, 8) + 0.5 * np.concatenate([pan(seed, 1) for seed in range(1, 9)])
    assert detect(frames.repeat(3, 0)[2:-2]) == []


@pytest.mark.slow
@pytest.mark.parametrize("n", [6, 24])
@pytest.mark.parametrize("through_black", [False, True])
def test_a_gradual_transition_is_cut_once_near_its_middle(n, through_black):
    weights = np.interp(range(60), [30 - n / 2, 30 + n / 2], [0, 1]).reshape(-1, 1, 1, 1)
    old, new = ((2 * w - 1).clip(0) if through_black else w for w in (1 - weights, weights))
    assert detect(old * pan(0, 60) + new * pan(1, 60)) == [pytest.approx(30, abs=n / 4)]


@pytest.mark.parametrize("steps", [[4, 8, 8, 4], [6, 14, 14, 6]])
def test_a_blurred_tilt_over_stripes_is_no_cut(steps):
    """The first looks like two cuts, and the second like a cut or a dissolve."""
    y, x = np.mgrid[:390, :320]
    cloth = np.where(((y + 0.1 * x) % 12 < 4)[..., None], (190, 50, 50), 225).astype(np.uint8)
    cloth[:80], cloth[100:170, 110:210] = (90, 70, 30), (150, 150, 110)
    tops = np.cumsum([0] * 5 + steps + [0] * 5)
    blurs = 1 + np.gradient(tops).astype(int)
    frames = [cv2.blur(cloth[top:][:240], (1, n)) for top, n in zip(tops, blurs, strict=True)]
    images = [cv2.resize(frame, IMAGE_PX, interpolation=cv2.INTER_AREA) for frame in frames]
    assert detect_cuts(images, 12.0) == []


def test_a_blurred_pan_is_no_dissolve():
    picture = pan(0, 2, IMAGE_PX[0])
    picture = np.hstack(picture) + np.linspace(0, 120, 2 * IMAGE_PX[0])[:, None]
    lefts = np.cumsum([0] * 8 + [8, 20, 24, 20, 8] + [0] * 8)
    blurs = 1 + np.gradient(lefts).astype(int)
    frames = [cv2.blur(picture, (n, 1))[:, x:][:, :256] for x, n in zip(lefts, blurs, strict=True)]
    assert detect(frames) == []
