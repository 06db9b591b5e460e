"""A part of a video is read without decoding all that comes before it."""

import av
import numpy as np
import pytest
from video_files import B_FRAMES, count_decodings, write_video

from flowpose.frames.cropped_frames import FrameExtraction
from flowpose.frames.video.decoding import probe_video
from flowpose.frames.video.source import VideoFrames

FORMATS = {"mp4": "libx264", "mkv": "libx264", "ts": "libx264", "avi": "mpeg4"}
FORMATS |= {"mpg": "mpeg2video", "webm": "libvpx"}
PICTURE = np.random.default_rng(0).integers(0, 256, (32, 48, 3), np.uint8)
IMAGES = np.array([np.roll(PICTURE, t, 1) // 2 + t // 4 for t in range(400)])


@pytest.mark.slow
@pytest.mark.parametrize(("suffix", "codec"), FORMATS.items())
def test_a_late_part_has_the_same_images_and_costs_little(tmp_path, monkeypatch, suffix, codec):
    path = write_video(tmp_path / f"a.{suffix}", IMAGES, codec, options=B_FRAMES, fps=25)
    expected = list(VideoFrames(path, probe_video(path).frame_range))
    decoded = count_decodings(monkeypatch)
    for start in range(0, 396, 13):
        decoded.clear()
        images = list(VideoFrames(path, range(start, start + 5)))
        np.testing.assert_array_equal(images, expected[start : start + 5])
        # A packet of MPEG-PS has one timestamp for several of these tiny frames, so seeks can fail.
        assert len(decoded) < 130 or suffix == "mpg"


@pytest.mark.parametrize(
    ("codec", "options"),
    [
        ("libx264", {"x264-params": "keyint=10:open-gop=1:bframes=3:b-adapt=0"}),
        ("libx264", {"x264-params": "keyint=10:intra-refresh=1"}),
        ("libx265", {"x265-params": "keyint=10:open-gop=1:log-level=0"}),
    ],
)
def test_every_frame_is_found_near_any_kind_of_key_frame(tmp_path, codec, options):
    path = write_video(tmp_path / "a.mp4", IMAGES[:60], codec, options=options)
    expected = list(VideoFrames(path, range(60)))
    assert probe_video(path, check_end=True).video.n_frames == 60
    for n in range(33, 60):
        np.testing.assert_array_equal(list(VideoFrames(path, [n])), [expected[n]])


def test_a_seek_that_finds_other_images_starts_again(tmp_path, monkeypatch):
    path = write_video(tmp_path / "a.mkv", IMAGES, "libx264", options=B_FRAMES)
    expected = list(VideoFrames(path, probe_video(path).frame_range))
    monkeypatch.setattr("zlib.crc32", lambda _: 0)
    np.testing.assert_array_equal(list(VideoFrames(path, range(200, 203))), expected[200:203])


def test_a_new_file_of_the_same_name_is_probed_again(tmp_path):
    for n in 5, 9:
        assert len(probe_video(write_video(tmp_path / "a.mkv", IMAGES[:n], "ffv1")).time) == n


def test_a_constant_rate_has_no_jitter_from_whole_milliseconds(tmp_path):
    header = probe_video(write_video(tmp_path / "a.mkv", IMAGES[:20], "ffv1", fps=60))
    np.testing.assert_array_equal(header.time, np.arange(20) / 60)


@pytest.fixture
def damaged_end(tmp_path):
    path = write_video(tmp_path / "a.mp4", IMAGES[:50], "libx264", options={"bf": "0"})
    with av.open(path) as video, path.open("r+b") as file:
        *_, last = (packet for packet in video.demux() if packet.size)
        file.seek(last.pos)
        file.write(bytes(last.size))
    return path


def test_a_damaged_last_frame_is_not_counted_once_the_end_is_checked(damaged_end):
    headers = [probe_video(damaged_end, check_end=check) for check in (False, True, False)]
    assert [header.video.n_frames for header in headers] == [50, 49, 49]


def test_a_damaged_last_frame_is_not_extracted(damaged_end):
    frames = FrameExtraction(damaged_end, probe_video(damaged_end))
    assert len(list(frames)) == len(frames.header.time) == frames.header.video.n_frames == 49
