"""The key `detector`, and what a box that persists is good for."""

from contextlib import nullcontext
from unittest.mock import Mock

import cv2
import numpy as np
import pytest
from fake_mediapipe import FakeMediaPipe

import flowpose
from flowpose.api.clip import find_tracks
from flowpose.api.settings import parse_video
from flowpose.errors import InputError
from flowpose.estimates.tracking.detectors import detect_people, open_detector
from flowpose.estimates.tracking.find_people import find_people
from flowpose.frames.video.image_array import ImageArray
from flowpose.settings import VideoSettings

DEMO = "resources/downloads/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam03.mp4"
DETR = "facebook/detr-resnet-50"
IMAGE = np.zeros((100, 200, 3), np.uint8)


def track(images, networks, **keys):
    settings = VideoSettings.parse({"frames": {"first": 0, "step": 1}, **keys})
    return find_people(ImageArray(list(images), 10.0), networks, settings)


def draw_spot(n_frames, width=320):
    """Somebody of 70 px stands at x = 100."""
    images = np.zeros((n_frames, 240, width, 3), np.uint8)
    images[:, 116:125, 96:105] = 255
    return images


def read_demo(downloads, numbers):
    video = cv2.VideoCapture(downloads(DEMO))
    images = (video.read()[1] for _ in range(numbers.stop))
    chosen = (image[..., ::-1] for n, image in enumerate(images) if n in numbers)
    return np.array(
        [cv2.resize(image, (270, 480), interpolation=cv2.INTER_AREA) for image in chosen]
    )


def test_boxes_are_sure_distinct_within_the_image_and_sorted_by_size():
    rows = [[0, 0, 10, 20, 0.9], [1, 0, 11, 20, 0.8], [50, 0, 90, 90, 0.2], [150, 9, 250, 90, 0.6]]
    boxes = detect_people(lambda image: rows, IMAGE)
    assert np.array(boxes).tolist() == [[150, 9, 200, 90], [0, 0, 10, 20]]
    assert detect_people(lambda image: None, IMAGE) == detect_people(lambda image: [], IMAGE) == []


@pytest.mark.parametrize(
    ("result", "message"),
    [
        (np.ones((2, 4)), r"\(n, 5\).*\(2, 4\)"),
        ({"boxes": []}, r"\(n, 5\).*dict"),
        ([[0.1, 0.1, 0.5, 0.9, 1]], "fractions"),
        ([[90, 10, 30, 80, 1]], r"\bbox\b"),
        ([[10, 10, 30, 80, 95]], "score"),
    ],
)
def test_a_wrong_result_is_explained(result, message):
    with pytest.raises(InputError, match=f"^detector: [^(]*{message}"):
        detect_people(lambda image: result, IMAGE)


def test_a_missing_package_and_a_wrong_value_are_explained(monkeypatch):
    monkeypatch.setattr("flowpose._utils.extras.find_spec", lambda name: None)
    with pytest.raises(InputError, match=r"transformers.*pip install .flowpose\[detectors]"):
        track(draw_spot(3), FakeMediaPipe(), detector=DETR)
    with pytest.raises(InputError, match=r"detector: .*mediapipe, FILE\.py:FUNCTION"):
        track(draw_spot(3), FakeMediaPipe(), detector="yolo")


def test_a_small_person_in_a_large_video_is_kept_if_the_detector_finds_them():
    images, detector = draw_spot(11, width=5000), Mock(return_value=[[86, 84, 114, 160, 1]])
    with pytest.raises(InputError, match="nobody"):
        track(images, FakeMediaPipe())
    assert len(track(images, FakeMediaPipe(), detector=lambda x: detector(x)).frames) == 11
    assert detector.call_count == 3


class Doubtful(FakeMediaPipe):
    """It is sure only of the brightest spots."""

    def infer(self, image):
        return super().infer(image)._replace(score=0.65 if image.max() > 240 else 0.0)


@pytest.mark.slow
def test_a_doubtful_pose_has_a_low_confidence_and_counts_only_if_the_track_goes_on():
    images = draw_spot(40)
    images[10:15] = images[20:] = 0.9 * images[0]
    people = track(images, Doubtful())
    assert people.frames.tolist() == list(range(20))
    assert np.flatnonzero(people.confidence.max(1) < 0.5).tolist() == list(range(10, 15))


@pytest.mark.slow
def test_a_detectors_box_persists_although_the_pose_is_never_sure():
    box = [80, 80, 120, 165]
    people = track(draw_spot(30) // 2, Doubtful(), detector=lambda image: [[*box, 1]])
    np.testing.assert_allclose(people.boxes, [box] * 30, atol=1)
    assert list(people.unsure) == [1] and "0.43" in people.unsure[1]


def track_images(images, detector="mediapipe"):
    return find_tracks(ImageArray(list(images), 10.0), parse_video(None, detector=detector), "cpu")


@pytest.mark.slow
def test_a_man_upside_down_outranks_his_larger_photograph_and_a_small_one_is_a_spectator(
    downloads, monkeypatch
):
    monkeypatch.setattr("flowpose.api.clip.locate_file", downloads)
    video = read_demo(downloads, range(0, 48, 6))
    large = cv2.resize(video[0, 20:-20, 11:-11], (270, 480))
    small = np.pad(cv2.resize(video[0], (180, 320)), ((80, 80), (0, 0), (0, 0)), "edge")
    frames = [np.hstack([large, image[::-1], small]) for image in video]
    people = track_images(frames)
    man = people.select_person(1).joints_2d
    assert len(man) == 8 and 270 < man[..., 0].mean() < 540
    assert (man[:, 0, 1] > man[:, 27, 1]).all()  # The nose is below the ankle.
    (spectator,) = people.spectators
    assert people.select_person(spectator).joints_2d[..., 0].mean() > 540


@pytest.mark.release
def test_detr_finds_a_man_who_is_too_small_for_mediapipe(downloads, monkeypatch):
    monkeypatch.setattr("flowpose.api.clip.locate_file", downloads)
    video = read_demo(downloads, range(0, 24, 6))
    frames = np.pad(video, ((0, 0), (0, 0), (300, 4000), (0, 0)), constant_values=128)
    with pytest.raises(InputError, match=r"nobody.*detector"):
        flowpose.Clip.from_video(frames, fps=10)
    near, far = (
        track_images(images, detector).select_person(1)
        for images, detector in ((video, "mediapipe"), (frames, DETR))
    )
    assert np.median(np.abs(far.joints_2d - [300, 0] - near.joints_2d)) < 3


@pytest.mark.release
@pytest.mark.parametrize("name", ["facebook/detr-resnet-5", "microsoft/resnet-50"])
def test_a_name_of_no_detector_gets_one_line(name):
    message = f"^detector: {name}: .{{10,300}}facebook/detr-resnet-50.{{0,30}}$"
    with pytest.raises(InputError, match=message), open_detector(name, "cpu"):
        pass


def test_a_detector_is_built_once_although_a_count_of_frames_needs_two_searches(monkeypatch):
    built = []

    def open_counted(*_):
        built.append(lambda image: [])
        return nullcontext(built[-1])

    monkeypatch.setattr("flowpose.estimates.tracking.find_people.open_detector", open_counted)
    video = ImageArray(list(np.zeros((40, 64, 64, 3), np.uint8)), 10.0)
    settings = VideoSettings.parse({"frames": {"count": 3}})
    people = find_people(video, FakeMediaPipe(), settings, allow_nobody=True)
    assert len(people.searched) > 33 and len(built) == 1
