"""Finding people in a video, with networks that take bright spots for people."""

import re
from fractions import Fraction
from unittest.mock import Mock

import cv2
import numpy as np
import pytest
from fake_mediapipe import BODY, FakeMediaPipe
from given_people import assemble_checked
from video_files import write_video

from flowpose.errors import InputError
from flowpose.estimates.tracking import backward, frame_search
from flowpose.estimates.tracking.detection import TiledDetector
from flowpose.estimates.tracking.find_people import find_people
from flowpose.estimates.tracking.mediapipe_pose import DETECTOR_INPUT_PX
from flowpose.geometry.skeletons import MEDIAPIPE_33, METRO_14
from flowpose.settings import FrameSettings, VideoSettings
from planning import code_digest

EVERY_FRAME = FrameSettings(first=0)
NETWORKS = FakeMediaPipe()
SIZE = (320, 240)
# Where the middle of somebody's hips is in each frame.
WALK = [(100 + 3 * n, 110) for n in range(30)]
ALL = {"first": 0, "step": 1, "rate": None, "start": None, "end": None}


def track_people(path, networks, **keys):
    return find_people(path, networks, VideoSettings(**keys))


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


@pytest.mark.slow
def test_people_are_in_px_of_the_video_and_numbered_by_size(video, caplog):
    caplog.set_level("INFO")
    later = [None] * 9 + [(250, 120)] * 21
    people = track_people(video(WALK, later, fps=10), NETWORKS, frames=EVERY_FRAME)
    assert people.frames[people.numbers == 1].tolist() == list(range(30))
    assert people.frames[people.numbers == 2].tolist() == list(range(9, 30))
    hips = [MEDIAPIPE_33.index[joint] for joint in ("l_hip", "r_hip")]
    centres = people.select_person(1).joints_2d[:, hips].mean(1)
    np.testing.assert_allclose(centres, WALK, atol=1)
    np.testing.assert_allclose(people.joints_3d, np.broadcast_to(BODY, (51, 33, 3)), atol=0.01)
    assert people.skeleton.joints == MEDIAPIPE_33.joints
    assert people.header.video.size == SIZE and people.header.time[-1] == pytest.approx(2.9)
    assert people.estimator == NETWORKS.name
    assert people.estimator in caplog.text
    assert re.search(r"person 2\D+21\D+21\D+9\D+29\b", caplog.text)


@pytest.mark.slow
def test_a_short_track_is_dropped(video):
    brief = [(250, 120) if n in (5, 6, 7) else None for n in range(30)]
    people = track_people(video(WALK, brief, fps=10), NETWORKS, frames=EVERY_FRAME)
    assert set(people.numbers) == {1}


@pytest.mark.slow
def test_the_only_track_is_kept_with_a_doubt_even_if_it_is_brief(video):
    shadow = [(160, 120, 255) if n < 4 else None for n in range(30)]
    people = track_people(video(shadow, fps=10), NETWORKS, frames=EVERY_FRAME)
    assert people.frames.tolist() == list(range(4)) and "brief" in people.unsure[1]


class NeedsAFace(FakeMediaPipe):
    """Its detector finds only the brightest spots. The landmark network sees dimmer ones, too."""

    def detect(self, image):
        is_detector = len(image) == DETECTOR_INPUT_PX
        return super().detect(np.where(image > 245, image, 0) if is_detector else image)


@pytest.mark.slow
@pytest.mark.parametrize(("rate", "codec"), [(10, "ffv1"), (30, "libx264")])
def test_somebody_who_is_found_late_is_tracked_backward(video, monkeypatch, rate, codec):
    """They enter in frame 45, and show their face from frame 100 on."""
    monkeypatch.setattr(frame_search, "_CENTRAL_ROI", (9, 10))
    monkeypatch.setattr(backward, "_MAX_CHUNK_S", 0.5)
    walk = [None] * 45 + [(n, 110, 255 if n >= 100 else 235) for n in range(45, 130)]
    options = {"options": {"qp": "1", "g": "12"}} if codec == "libx264" else {}
    path = video(walk, codec=codec, fps=30, **options)
    people = track_people(path, NeedsAFace(), frames=FrameSettings(first=0, rate=rate))
    step = 30 // rate
    assert people.frames.tolist() == list(range(45, 130, step))
    np.testing.assert_allclose(people.joints_2d[:, 23:25, 0].mean(1), people.frames, atol=1)


@pytest.mark.slow
def test_the_flow_at_the_joints_leads_from_the_earlier_frames_into_the_later_ones(
    tmp_path, monkeypatch
):
    late = Mock(side_effect=[[]] * 12 + [[np.array([[112, 110], [112, 65.0]])]] + [[]] * 99)
    monkeypatch.setattr(TiledDetector, "detect", late)
    monkeypatch.setattr(frame_search, "_CENTRAL_ROI", (9, 10))
    path = write_textured(tmp_path / "a.mkv", range(40, 160, 2))
    people = track_people(path, NETWORKS, frames=EVERY_FRAME)
    assert len(people.frames) == 60 and late.call_count > 13
    np.testing.assert_allclose(people.flow[:-3, :, 0, 0], [[2, 4, 6]] * 57, atol=0.2)


@pytest.mark.slow
def test_backward_tracking_ends_at_a_cut(tmp_path, monkeypatch):
    monkeypatch.setattr(frame_search, "_CENTRAL_ROI", (9, 10))
    images = np.zeros((30, SIZE[1], SIZE[0], 3), np.uint8)
    images[:15], images[:15, 106:115, 36:45], images[15:, 106:115, 46:55] = 90, 235, 255
    path = write_video(tmp_path / "a.mkv", images, "ffv1", pixels="yuv444p", fps=10)
    assert track_people(path, NeedsAFace(), frames=EVERY_FRAME, cuts=[15]).frames[0] == 15


@pytest.mark.slow
def test_somebody_in_the_middle_is_found_without_a_face(video):
    people = track_people(video([(150, 130, 235)] * 20, fps=10), NeedsAFace(), frames=EVERY_FRAME)
    assert people.frames.tolist() == list(range(20))


@pytest.mark.slow
def test_only_the_crop_is_searched(video):
    other = [(250, 120)] * 30
    people = track_people(video(WALK, other), NETWORKS, crop=(200, 0, 120, 240), frames=EVERY_FRAME)
    assert set(people.numbers) == {1}
    np.testing.assert_allclose(people.joints_2d[:, 23:25].mean(1), other, atol=1)


@pytest.mark.slow
def test_it_sees_square_pixels_and_answers_are_in_those_of_the_video(video):
    path = video(WALK, codec="libx264", options={"qp": "1"}, aspect=Fraction(2))
    people = track_people(path, NETWORKS, frames=EVERY_FRAME)
    np.testing.assert_allclose(people.joints_2d[:, 23:25].mean(1), WALK, atol=1)


@pytest.mark.slow
@pytest.mark.parametrize(("rate", "searched"), [(10, range(3, 22, 6)), (30, range(3, 26, 2))])
def test_people_are_of_the_frames_that_are_used(video, caplog, rate, searched):
    caplog.set_level("INFO")
    frames = {**ALL, "step": None, "rate": rate, "start": 0.05, "end": 0.44}
    people = track_people(
        video(WALK, fps=60), NETWORKS, frames=FrameSettings(**{"first": 0} | frames)
    )
    assert people.frames.tolist() == list(searched)
    np.testing.assert_allclose(
        people.joints_2d[:, 23:25].mean(1), np.take(WALK, searched, 0), atol=1
    )
    n, last = len(searched), searched[-1]
    assert re.search(rf"person 1\D+{n}\D+{n}\D+3\D+{last}\b", caplog.text)


def count_runs(path, **frames):
    """Return the people, and in how many frames the landmark network has followed somebody."""
    networks = FakeMediaPipe()
    networks.infer_with_flip_test = run = Mock(wraps=networks.infer_with_flip_test)
    people = track_people(path, networks, frames=FrameSettings(**{"first": 0} | frames))
    return people, sum(call.args[1] is not None for call in run.call_args_list)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("px_per_frame", "rate", "n_runs"), [(3, 10, 27), (3, 30, 29), (0, 30, 11), (0, 5, 9)]
)
def test_every_frame_is_a_keyframe_while_somebody_is_fast(video, px_per_frame, rate, n_runs):
    """The second frame shows the speed. Slow people are searched ten times a second."""
    path = video([(100 + px_per_frame * n, 110) for n in range(30)], fps=30)
    people, count = count_runs(path, rate=rate)
    assert people.frames.tolist() == list(range(0, 30, 30 // rate))
    assert count == n_runs


def write_textured(path, x_positions, *, texture_follows=True):
    """Write a video of a spot amid a dim texture that moves with it, or stands still."""
    texture = cv2.GaussianBlur(np.random.default_rng(0).uniform(0, 1, SIZE[::-1]), (0, 0), 2)
    texture = cv2.normalize(texture, None, 0, 90, cv2.NORM_MINMAX).astype(np.uint8)
    images = np.array([np.roll(texture, x * texture_follows, axis=1) for x in x_positions])
    for image, x in zip(images, x_positions, strict=True):
        image[106:115, x - 4 : x + 5] = 255
    return write_video(path, images[..., None].repeat(3, -1), "ffv1", pixels="yuv444p", fps=30)


@pytest.mark.slow
def test_between_keyframes_the_joints_follow_the_flow(tmp_path):
    """The person sways, and is at the same place in all keyframes. Interpolation would miss it."""
    x_positions = [150] * 6 + [150, 153, 152] * 7 + [150]
    people, count = count_runs(write_textured(tmp_path / "a.mkv", x_positions))
    assert count == 10
    ankles = people.joints_2d[:, MEDIAPIPE_33.index["l_ankle"], 0]
    np.testing.assert_allclose(ankles - ankles[0], np.subtract(x_positions, 150), atol=0.6)
    # The flow of the left ankle after one and two frames.
    flow = people.flow[:-2, :2, METRO_14.index["l_ankle"], 0]
    steps = np.diff(x_positions)
    np.testing.assert_allclose(flow, np.c_[steps[:-1], steps[:-1] + steps[1:]], atol=0.1)


@pytest.mark.slow
def test_where_the_flow_fails_the_network_runs_on_the_frames_between(tmp_path):
    """The person jumps right after a keyframe, and the texture does not follow."""
    x_positions = [150] * 7 + [158] * 6
    path = write_textured(tmp_path / "a.mkv", x_positions, texture_follows=False)
    people, _ = count_runs(path)
    np.testing.assert_allclose(people.joints_2d[:, 23:25, 0].mean(1), x_positions, atol=1)


def write_visitors(path, *visits):
    """Write a video at 10 Hz. In each visit of 1 s, somebody wears a colour, or nobody is there."""
    images = np.zeros((10 * len(visits), SIZE[1], SIZE[0], 3), np.uint8)
    for n, colour in enumerate(visits):
        if colour:
            images[10 * n : 10 * n + 10, 80:150, 135:165] = colour
            images[10 * n : 10 * n + 10, 106:115, 146:155] = 255
    return write_video(path, images, "ffv1", pixels="yuv444p", fps=10)


@pytest.mark.slow
@pytest.mark.parametrize(("second_colour", "n_people"), [((85, 0, 5), 1), ((0, 0, 90), 2)])
def test_who_comes_back_in_the_same_clothes_is_the_same_person(tmp_path, second_colour, n_people):
    path = write_visitors(tmp_path / "a.mkv", (90, 0, 0), None, None, None, second_colour)
    people = track_people(path, NETWORKS, frames=EVERY_FRAME)
    assert people.frames.tolist() == [*range(10), *range(40, 50)]
    assert people.numbers.max() == n_people


@pytest.mark.slow
def test_somebody_who_is_away_for_most_of_the_time_gets_a_pose(tmp_path):
    path = write_visitors(tmp_path / "a.mkv", (90, 0, 0), None, None, None, (90, 0, 0))
    people = track_people(path, NETWORKS, frames=EVERY_FRAME)
    pose, _ = assemble_checked(people, people, people.header)
    assert pose.missing == tuple(range(10, 40))


def test_a_start_beyond_the_end_is_refused(video):
    with pytest.raises(InputError, match=r"walk.mkv: \D*3.00 s\D+30\D+0\b.*start"):
        track_people(video(WALK, fps=10), NETWORKS, frames=FrameSettings(first=0, start=5))


def test_a_crop_beyond_the_image_is_refused(video):
    with pytest.raises(InputError, match=r"walk.mkv: .*crop.*\(330, 240\)"):
        track_people(video(WALK), NETWORKS, crop=(300, 0, 30, 240), frames=EVERY_FRAME)


def test_a_video_without_anybody_is_refused(video):
    with pytest.raises(InputError, match=r"walk.mkv: \D*3 frames.*detector.*crop"):
        track_people(video([None] * 3), NETWORKS, frames=EVERY_FRAME)


@pytest.mark.slow
def test_a_damaged_video_is_refused(video):
    path = video(WALK * 3)
    path.write_bytes(path.read_bytes()[:-2000])
    with pytest.raises(InputError, match=r"walk.mkv: .*damaged"):
        track_people(path, NETWORKS, frames=EVERY_FRAME)


def test_an_edit_of_the_estimator_runs_it_again_and_one_of_a_reader_does_not():
    counted = code_digest.list_code(code_digest.SCRIPTS / "stages/find_people.py")
    names = {path.relative_to(code_digest.SCRIPTS).as_posix() for path in counted}
    assert "flowpose/estimates/tracking/mediapipe_pose.py" in names
    assert not [name for name in names if name.startswith("flowpose/viz/")]
    assert not [name for name in names if name.startswith("flowpose/estimates/sources/")]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("n_empty", "person", "n_searched"), [(0, "largest", 36), (40, "largest", 70), (0, 1, 70)]
)
def test_a_count_limits_the_search_if_the_person_is_there(video, n_empty, person, n_searched):
    walk = [None] * n_empty + [(100 + n, 110) for n in range(70 - n_empty)]
    settings = VideoSettings.parse(
        {"frames": {"first": 0, "step": 1, "count": 6}, "person": person}
    )
    people = find_people(video(walk), NETWORKS, settings)
    assert len(people.searched) == n_searched and len(people.frames) >= 6
