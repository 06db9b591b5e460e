import cv2
import numpy as np

from flowpose.flow.dis import DenseInverseSearch
from flowpose.flow.estimate_flow import estimate_flow

HEIGHT, WIDTH = 120, 160
MOTION = 4, -3
SQUARE = slice(40, 72), slice(48, 96)


def make_frames():
    """A square that moves by `MOTION` over a background that does not. Both have a texture."""
    rng = np.random.default_rng(0)
    noise = [cv2.GaussianBlur(rng.uniform(0, 255, (HEIGHT, WIDTH)), (0, 0), 2) for _ in range(2)]
    background, foreground = (
        cv2.normalize(texture, None, 0, 255, cv2.NORM_MINMAX) for texture in noise
    )
    rows, columns = SQUARE
    frames = []
    for t in range(3):
        x, y = t * MOTION[0], t * MOTION[1]
        frame = background.copy()
        frame[rows.start + y : rows.stop + y, columns.start + x : columns.stop + x] = foreground[
            SQUARE
        ]
        frames.append(np.repeat(frame[..., None], 3, axis=-1).astype(np.uint8))
    return frames


def test_flow_is_the_motion_and_errors_are_large_only_where_it_is_not():
    (flow, fb_error), _ = estimate_flow(make_frames(), DenseInverseSearch(threads=2))
    assert fb_error.shape == (HEIGHT // 8, WIDTH // 8)
    rows, columns = SQUARE
    inside = flow[rows.start + 6 : rows.stop - 6, columns.start + 6 : columns.stop - 6]
    np.testing.assert_allclose(np.median(inside, (0, 1)), MOTION, atol=0.2)
    assert np.abs(np.median(flow[:16], (0, 1))).max() < 0.1
    # Cells inside the square, far from it, and where it covers the background in the next frame.
    assert fb_error[7, 9] < 0.3 and fb_error[0].max() < 0.3
    assert fb_error[5:9, 12].max() > 0.5
