"""Finding people in a video, with networks that take bright spots for people."""

from fractions import Fraction
from unittest.mock import Mock

import numpy as np
import pytest
from fake_mediapipe import BODY, FakeMediaPipe
from video_files import write_video

from flowpose.errors import InputError
from flowpose.geometry.skeletons import MEDIAPIPE_33
from flowpose.io.video.frame_selection import FrameSettings
from flowpose.pose.estimation.from_video import estimate_pose
from flowpose.pose.estimation.people import find_people
from planning import code_digest

NETWORKS = FakeMediaPipe()
SIZE = (320, 240)
# Where the middle of somebody's hips is in each frame.
WALK = [(100 + 3 * n, 110) for n in range(30)]
ALL = {"first": 0, "step": 1, "rate": None, "start": None, "end": None}


@pytest.fixture
def video(tmp_path):
    def write(*people, codec="ffv1", **options):
        images = np.zeros((len(people[0]), SIZE[1], SIZE[0], 3), np.uint8)
        for person in people:
            for image, spot in zip(images, person, strict=True):
                if spot:
                    x, y, *brightness = spot
                    image[y - 4 : y + 5, x - 4 : x + 5] = brightness or 255
        return write_video(tmp_path / "walk.mkv", images, codec, pixels="yuv444p", **options)

    return write


def test_people_are_in_px_of_the_video_and_numbered_by_size(video, caplog):
    caplog.set_level("INFO")
    later = [None] * 9 + [(250, 120)] * 21
    people = find_people(video(WALK, later, fps=10), NETWORKS, frames=FrameSettings())
    assert people.frames[people.numbers == 1].tolist() == list(range(30))
    assert people.frames[people.numbers == 2].tolist() == list(range(9, 30))
    hips = [MEDIAPIPE_33.index[joint] for joint in ("l_hip", "r_hip")]
    centres = people.select_person(1).joints_2d[:, hips].mean(1)
    np.testing.assert_allclose(centres, WALK, atol=1)
    np.testing.assert_allclose(people.joints_3d, np.broadcast_to(BODY, (51, 33, 3)), atol=0.01)
    assert people.skeleton.joints == MEDIAPIPE_33.joints
    assert people.image_size == SIZE and people.times[-1] == pytest.approx(2.9)
    assert people.estimator == NETWORKS.name
    assert people.estimator in caplog.text
    assert "person 2 is seen in 21 of the 21 frames from 9 to 29" in caplog.text


def test_a_short_track_is_dropped(video):
    brief = [(250, 120) if n in (5, 6, 7) else None for n in range(30)]
    people = find_people(video(WALK, brief, fps=10), NETWORKS, frames=FrameSettings())
    assert set(people.numbers) == {1}


@pytest.mark.parametrize(
    ("brightness", "fps", "numbers"), [(238, 10, {1, 2}), (222, 10, {1}), (222, 5, {1, 2})]
)
def test_a_track_with_unstable_bone_lengths_is_dropped(video, brightness, fps, numbers):
    """By 7 % from frame to frame, or by 14 %. In a slow video, that may be a person."""
    other = [(250, 120, (255, brightness)[n % 2]) for n in range(30)]
    people = find_people(video(WALK, other, fps=fps), NETWORKS, frames=FrameSettings())
    assert set(people.numbers) == numbers


def test_skipped_frames_do_not_make_a_slow_person_a_false_positive(video):
    """The bones change by 2 % from frame to frame, so by 12 % between every other frame used."""
    person = [(150, 120, round(255 * 0.98**n)) for n in range(30)]
    people = find_people(video(person, fps=30), NETWORKS, frames=FrameSettings(rate=10))
    assert people.frames.tolist() == list(range(0, 30, 3))


@pytest.mark.parametrize("wrong", [{"focal_length": "1500"}, {"rate": 0}])
def test_estimate_pose_checks_its_arguments_first(wrong):
    with pytest.raises(InputError, match=f"^{next(iter(wrong))}: "):
        estimate_pose("none.mp4", **wrong)


def test_only_the_crop_is_searched(video):
    other = [(250, 120)] * 30
    people = find_people(
        video(WALK, other), NETWORKS, crop=(200, 0, 120, 240), frames=FrameSettings()
    )
    assert set(people.numbers) == {1}
    np.testing.assert_allclose(people.joints_2d[:, 23:25].mean(1), other, atol=1)


def test_it_sees_square_pixels_and_answers_are_in_those_of_the_video(video):
    path = video(WALK, codec="libx264", options={"qp": "1"}, aspect=Fraction(2))
    people = find_people(path, NETWORKS, frames=FrameSettings())
    np.testing.assert_allclose(people.joints_2d[:, 23:25].mean(1), WALK, atol=1)


@pytest.mark.parametrize(("rate", "searched"), [(10, range(3, 22, 6)), (30, range(3, 26, 2))])
def test_people_are_of_the_frames_that_are_used(video, caplog, rate, searched):
    caplog.set_level("INFO")
    frames = {**ALL, "step": None, "rate": rate, "start": 0.05, "end": 0.44}
    people = find_people(video(WALK, fps=60), NETWORKS, frames=FrameSettings(**frames))
    assert people.frames.tolist() == list(searched)
    np.testing.assert_allclose(
        people.joints_2d[:, 23:25].mean(1), np.take(WALK, searched, 0), atol=1
    )
    n, last = len(searched), searched[-1]
    assert f"person 1 is seen in {n} of the {n} frames from 3 to {last}" in caplog.text


@pytest.mark.parametrize(
    ("px_per_frame", "rate", "n_searched"), [(3, 10, 28), (0, 10, 11), (0, 5, 10)]
)
def test_frames_in_between_are_searched_while_somebody_is_fast(
    video, px_per_frame, rate, n_searched
):
    """The second frame shows the speed. Slow people are still searched ten times a second."""
    networks = FakeMediaPipe()
    networks.infer_with_flip_test = Mock(wraps=networks.infer_with_flip_test)
    path = video([(100 + px_per_frame * n, 110) for n in range(30)], fps=30)
    people = find_people(path, networks, frames=FrameSettings(rate=rate))
    assert people.frames.tolist() == list(range(0, 30, 30 // rate))
    assert networks.infer_with_flip_test.call_count == n_searched


def test_a_start_beyond_the_end_is_refused(video):
    message = r"walk.mkv: 30 frames, of which 0 are used .*: check frames.first, step, .* start"
    with pytest.raises(InputError, match=message):
        find_people(video(WALK, fps=10), NETWORKS, frames=FrameSettings(start=5))


def test_a_crop_beyond_the_image_is_refused(video):
    with pytest.raises(InputError, match=r"walk.mkv: the crop reaches to \(330, 240\)"):
        find_people(video(WALK), NETWORKS, crop=(300, 0, 30, 240), frames=FrameSettings())


def test_a_video_without_anybody_is_refused(video):
    message = (
        r"walk.mkv: MediaPipe finds nobody in 3 frames, .* \(is a person visible from head to hips"
    )
    with pytest.raises(InputError, match=message):
        find_people(video([None] * 3), NETWORKS, frames=FrameSettings())


def test_a_damaged_video_is_refused(video):
    path = video(WALK * 3)
    path.write_bytes(path.read_bytes()[:-2000])
    with pytest.raises(InputError, match=r"walk.mkv: .*truncated or damaged"):
        find_people(path, NETWORKS, frames=FrameSettings())


def test_an_edit_of_the_estimator_runs_it_again_and_one_of_a_reader_does_not():
    counted = code_digest._closure([code_digest.SCRIPTS / "find_people.py"])
    names = {path.relative_to(code_digest.SCRIPTS).as_posix() for path in counted}
    assert "flowpose/pose/estimation/mediapipe_pose.py" in names
    assert not [name for name in names if name.startswith("flowpose/io/readers/")]
