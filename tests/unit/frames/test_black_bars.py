"""Black bars are no part of the camera's picture."""

import cv2
import numpy as np
import pytest
from fake_mediapipe import FakeMediaPipe
from first_stages import assemble_tracks
from textured_man import JOINTS, make_texture, project
from video_files import write_video

import flowpose
from flowpose.estimates.tracking.find_people import find_people
from flowpose.frames.black_bars import BlackBarDetector
from flowpose.frames.cropped_frames import jpeg_round_trip
from flowpose.geometry.camera import get_focal_length
from flowpose.geometry.frames import VideoInfo
from flowpose.io.storage.people_file import read_people, write_people
from flowpose.settings import VideoSettings

PICTURE = make_texture(0)


def add_bars(image, width, height, level=0):
    return np.pad(image, ((height, height), (width, width), (0, 0)), constant_values=level)


def find_bars(*images):
    detector = BlackBarDetector(size := images[0].shape[1::-1])
    for image in images:
        detector.add(image)
    return detector.describe(VideoInfo(size, 30.0, len(images))).bars


@pytest.mark.parametrize("level", [0, 16])
@pytest.mark.parametrize("bars", [(0, 0), (430, 0), (0, 235), (101, 61)])
def test_bars_are_found_despite_compression_a_title_and_a_black_start(bars, level):
    image = add_bars(PICTURE, *bars, level)
    cv2.putText(image, "a title", (10, 30), cv2.FONT_HERSHEY_SIMPLEX, 0.7, (255, 255, 255), 2)
    images = [0 * image, *[jpeg_round_trip(image)] * 3]
    assert find_bars(*images) == pytest.approx(bars, abs=2)


def test_bars_may_be_a_little_uneven_and_a_title_may_fill_a_few_frames():
    image = np.pad(PICTURE, ((4, 7), (430, 440), (0, 0)))
    assert find_bars(np.full_like(image, 255), *[image] * 9) == (430, 4)


def test_a_mask_that_hides_the_rest_of_a_laboratory_is_no_bar():
    assert find_bars(np.pad(PICTURE, ((20, 90), (300, 300), (0, 0)))) == (0, 0)


def test_darkness_is_no_bar():
    y, x = np.indices(PICTURE.shape[:2])[..., None]
    spotlight, person, curtain = np.hypot(x - 200, 3 * (y - 120)) < 150, abs(x - 200) < 35, x > 90
    for is_lit in (spotlight, person, curtain, False):
        assert find_bars(PICTURE * is_lit)[0] == 0


@pytest.mark.slow
@pytest.mark.parametrize("focal_length", [None, "27 mm", "300 px"])
def test_bars_do_not_change_the_distance_of_another_tools_pose(focal_length):
    def locate(*bars):
        frames, keypoints = [add_bars(PICTURE, *bars)] * 3, project(JOINTS[:3]) + bars
        clip = flowpose.Clip.from_arrays(
            frames, 25, JOINTS[:3], keypoints, focal_length=focal_length
        )
        return clip.pose.root_translation

    np.testing.assert_allclose(locate(0, 235), locate(0, 0), atol=1e-4)


def test_the_bars_reach_the_camera_through_the_file_of_the_tracks(tmp_path, provenance):
    picture = np.full((240, 136, 3), 40, np.uint8)
    picture[114:126, 62:74] = 255
    video = write_video(tmp_path / "a.mkv", np.array([add_bars(picture, 146, 0)] * 12), "ffv1")
    settings = VideoSettings.parse({"frames": {"first": 0, "step": 1}})
    tracks = find_people(video, FakeMediaPipe(), settings)
    write_people(tmp_path / "a.h5", {"tracks": tracks}, provenance)
    header = assemble_tracks(read_people(tmp_path / "a.h5"), settings).header
    assert get_focal_length(header.video) == pytest.approx(0.85 * 240)
