"""VideoPose3D's file of keypoints for a user's own videos."""

import given_people
import numpy as np
import pytest

from flowpose.errors import InputError
from flowpose.geometry.skeletons import COCO_17

POINTS = np.arange(1, 1 + 5 * 17 * 2, dtype=np.float32).reshape(5, 17, 2)


@pytest.fixture
def read(tmp_path):
    """Writes videos as `prepare_data_2d_custom.py` does, and reads them with some keys."""

    def run(videos, format="videopose3d", size=(640, 360), **keys):
        sizes = {name: {"w": 640, "h": 360} for name in videos}
        metadata = {"layout_name": "coco", "num_joints": 17, "video_metadata": sizes}
        positions = {name: {"custom": [points]} for name, points in videos.items()}
        file = tmp_path / "data_2d_custom_mine.npz"
        np.savez_compressed(file, positions_2d=positions, metadata=metadata)
        header = given_people.video(max(map(len, videos.values())), size)
        return given_people.read(format, header, file=file, **keys)

    return run


def test_the_only_video_needs_no_name(read):
    people = read({"walk.mp4": POINTS})
    np.testing.assert_array_equal(people.joints_2d, POINTS)
    assert people.skeleton == COCO_17 and (people.confidence == 1).all()


def test_a_name_selects_one_of_several(read):
    people = read({"run.mp4": POINTS[:3], "walk.mp4": 2 * POINTS}, video="walk.mp4")
    np.testing.assert_array_equal(people.joints_2d, 2 * POINTS)


def fill(points, found):
    """Replace the frames in which nobody was found, as VideoPose3D does."""
    columns = points.astype(np.float32).reshape(len(points), -1).T
    filled = [np.interp(np.arange(len(points)), found, column[found]) for column in columns]
    return np.transpose(filled).reshape(points.shape).astype(np.float32)


def find_detected(read, points):
    return read({"a.mp4": points.astype(np.float32)}).frames.tolist()


@pytest.mark.parametrize(("speed_px", "jitter_px"), [(0, 0.05), (0, 2), (10, 0), (10, 2)])
def test_filled_frames_are_gaps(read, rng, speed_px, jitter_px):
    """A title card, gaps of one frame and of 10 s, a single detection, and an empty end."""
    swing = 5 * speed_px * np.sin(np.arange(600)[:, None, None] / 5 + rng.uniform(0, 6, (17, 2)))
    points = rng.uniform(200, 3500, (17, 2)) + swing + rng.normal(0, jitter_px, swing.shape)
    found = [*range(138, 150), *range(151, 160), 460, *range(470, 590)]
    assert find_detected(read, fill(points, found)) == found


def test_frames_that_the_video_repeats_are_no_gaps(read, rng):
    points = POINTS[0] + rng.normal(0, 1, (5, 17, 2))
    assert find_detected(read, points.repeat([1, 2, 9, 3, 1], axis=0)) == list(range(16))


@pytest.mark.parametrize("n_moving", [20, 5000])
def test_an_exact_figure_that_rests_before_and_after_its_motion_has_no_gaps(read, rng, n_moving):
    phase = np.pad(np.linspace(0, np.pi, n_moving), 10, "edge")
    points = POINTS[0] + (1 - np.cos(phase))[:, None, None] * rng.uniform(0, 50, (17, 2))
    detected = find_detected(read, points)
    # The steps at the ends of the very slow motion are lost in the rounding.
    assert set(detected) >= set(range(40) if n_moving == 20 else range(50, 4950))


def test_a_file_without_any_motion_is_kept_with_a_warning(read, caplog):
    assert find_detected(read, POINTS[[0] * 5]) == list(range(5))
    assert "mine.npz: positions_2d: " in caplog.text


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({}, r"positions_2d: \D*2\b.*video.*a.mp4, b.mp4"),
        ({"video": "a"}, r"positions_2d: .*video a\b.*a.mp4, b.mp4"),
        ({"video": "b.mp4"}, r"b.mp4: .*\(frames, 17, 2\)"),
        ({"video": "a.mp4", "size": (64, 36)}, "positions_2d: .*640 x 360.*64 x 36"),
        ({"format": "npz"}, "mine.npz: .*format: videopose3d"),
    ],
)
def test_errors_say_what_to_set(read, keys, message):
    with pytest.raises(InputError, match=message):
        read({"a.mp4": POINTS, "b.mp4": POINTS[:, :16]}, **keys)
