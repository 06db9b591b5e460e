"""Videos of many kinds: pixels are OpenCV's, numbers of frames and times are the true ones."""

import shutil
import struct
from fractions import Fraction
from pathlib import Path

import av
import cv2
import h5py
import numpy as np
import pytest
from video_files import (
    B_FRAMES,
    add_sound,
    copy_stream,
    decode,
    extract_with,
    set_rotation,
    write_video,
)

from flowpose.errors import FlowposeError, InputError
from flowpose.frames.cropped_frames import jpeg_round_trip
from flowpose.frames.video.decoding import open_video, probe_video
from flowpose.io.storage.frames_file import open_frames, read_header

N = 30
FPS = 50
ALL_FRAMES = range(N)
# A camera that slows down and jitters.
JITTER_MS = np.cumsum([0, *range(10, 39), 90][:N]).tolist()
ALT_REF = {"auto-alt-ref": "1", "lag-in-frames": "10"}
FORMATS = {
    "h264.mp4": ("libx264", {"options": B_FRAMES}),
    "h264.avi": ("libx264", {"options": B_FRAMES}),
    "h264.ts": ("libx264", {"options": B_FRAMES}),
    "fragments.mp4": (
        "libx264",
        {"options": B_FRAMES, "container": {"movflags": "frag_keyframe+empty_moov"}},
    ),
    "mpeg4.avi": ("mpeg4", {"options": B_FRAMES}),
    "10bit.mp4": ("libx265", {"pixels": "yuv420p10le"}),
    "422_10bit.mov": ("prores_ks", {"pixels": "yuv422p10le"}),
    "vp8.webm": ("libvpx", {"options": ALT_REF}),
    "vp9.webm": ("libvpx-vp9", {"options": ALT_REF}),
    "full_range.avi": ("mjpeg", {"pixels": "yuvj420p"}),
}
JITTERY = {
    "jitter.mp4": ("libx264", {"options": B_FRAMES}),
    "jitter9.webm": ("libvpx-vp9", {"options": ALT_REF}),
}


def moving_images(width=96, height=64, n=N):
    """RGB images of coloured blotches that move to the right."""
    colours = np.random.default_rng(0).integers(0, 256, (5, 7, 3), np.uint8)
    image = cv2.resize(colours, (width, height), interpolation=cv2.INTER_CUBIC)
    return np.stack([np.roll(image, 3 * t, 1) for t in range(n)])


def decode_with_opencv(path):
    """All frames as OpenCV decodes them, RGB."""
    capture, frames = cv2.VideoCapture(str(path)), []
    while True:
        success, frame = capture.read()
        if not success:
            return np.stack(frames)
        frames.append(frame[..., ::-1])


@pytest.mark.slow
@pytest.mark.parametrize("name", FORMATS)
def test_pixels_are_those_of_opencv_and_times_those_of_the_camera(tmp_path, name):
    codec, settings = FORMATS[name]
    path = write_video(tmp_path / name, moving_images(), codec, fps=FPS, **settings)
    header, frames = decode(path, ALL_FRAMES)
    np.testing.assert_array_equal(frames, decode_with_opencv(path))
    assert np.abs(frames.astype(int) - moving_images()).mean() < 12
    assert (header.video.n_frames, header.video.size) == (N, (96, 64))
    np.testing.assert_allclose(header.time, np.arange(N) / FPS, atol=1e-9)
    assert header.video.fps == FPS


@pytest.mark.parametrize("name", JITTERY)
def test_frames_of_a_variable_rate_are_counted_and_timed(tmp_path, name):
    codec, settings = JITTERY[name]
    path = write_video(tmp_path / name, moving_images(), codec, times_ms=JITTER_MS, **settings)
    header, frames = decode(path, ALL_FRAMES)
    np.testing.assert_array_equal(frames, decode_with_opencv(path))
    assert header.video.n_frames == N
    np.testing.assert_allclose(header.time, np.array(JITTER_MS) / 1000, atol=1e-3)
    assert header.video.fps == pytest.approx((N - 1) / JITTER_MS[-1] * 1000, rel=1e-3)


def test_the_file_of_frames_has_their_times(tmp_path, provenance):
    path = tmp_path / "jitter.webm"
    write_video(path, moving_images(), "libvpx-vp9", times_ms=JITTER_MS)
    settings = {"first": 2, "step": 7, "count": None, "crop": None, "width": None, "jpeg": False}
    extract_with(tmp_path / "frames.h5", path, provenance, **settings)
    header = read_header(tmp_path / "frames.h5")
    assert header.index.tolist() == [2, 9, 16, 23]
    np.testing.assert_allclose(header.time, np.array(JITTER_MS)[header.index] / 1000, atol=1e-9)
    with h5py.File(tmp_path / "frames.h5") as h5:
        fps = h5.attrs["fps"]
    assert fps == pytest.approx(3 / (header.time[-1] - header.time[0]))


def test_frames_with_the_same_time_are_shown_one_after_the_other(tmp_path):
    """Matroska counts ms, so here four frames have each time."""
    path = write_video(tmp_path / "fast.mkv", moving_images(), "ffv1", fps=4000)
    header, _ = decode(path, ALL_FRAMES)
    assert header.video.n_frames == N and (np.diff(header.time) > 0).all()
    np.testing.assert_allclose(header.time, np.arange(N) / 4000, atol=1e-3)


@pytest.mark.parametrize(("degrees", "size"), [(90, (95, 63)), (180, (95, 63)), (270, (96, 64))])
def test_the_rotation_tag_of_a_phone_is_applied(tmp_path, degrees, size):
    settings = {"pixels": "yuv444p", "options": B_FRAMES | {"qp": "1"}}
    path = write_video(tmp_path / "phone.mp4", moving_images(*size), "libx264", **settings)
    set_rotation(path, degrees)
    header, frames = decode(path, ALL_FRAMES)
    np.testing.assert_array_equal(frames, decode_with_opencv(path))
    assert header.video.size == frames.shape[2:0:-1]
    upright = np.rot90(moving_images(*size), -degrees // 90, axes=(1, 2))
    assert np.abs(frames.astype(int) - upright).mean() < 2


@pytest.mark.parametrize("degrees", [0, 90, 180, 270])
def test_the_mirroring_of_a_selfie_camera_is_applied(tmp_path, degrees):
    """Players do this. OpenCV does not."""
    settings = {"pixels": "yuv444p", "options": B_FRAMES | {"qp": "1"}}
    path = write_video(tmp_path / "phone.mp4", moving_images(), "libx264", **settings)
    set_rotation(path, degrees, mirrored=True)
    header, frames = decode(path, ALL_FRAMES)
    shown = np.rot90(moving_images(), -degrees // 90, axes=(1, 2))[:, :, ::-1]
    assert header.video.size == shown.shape[2:0:-1]
    assert np.abs(frames.astype(int) - shown).mean() < 2


def test_a_rotated_video_is_cropped_and_scaled_upright(tmp_path, provenance):
    path = write_video(tmp_path / "phone.mp4", moving_images(), "libx264")
    set_rotation(path, 90)
    settings = {"first": 0, "step": 10, "count": None, "jpeg": True}
    crop = {"crop": (10, 20, 40, 60), "width": 20}
    extract_with(tmp_path / "frames.h5", path, provenance, **settings, **crop)
    header = read_header(tmp_path / "frames.h5")
    assert header.video.size == (64, 96) and header.crop.size == (20, 30)
    crops = decode_with_opencv(path)[::10, 20:80, 10:50]
    with open_frames(tmp_path / "frames.h5") as frames:
        for t, cropped in enumerate(crops):
            small = cv2.resize(cropped, (20, 30), interpolation=cv2.INTER_AREA)
            np.testing.assert_array_equal(frames[t], jpeg_round_trip(small))


@pytest.mark.parametrize(
    ("name", "declared", "expected"),
    [
        ("pal.avi", Fraction(16, 15), 16 / 15),
        ("hdv.ts", Fraction(4, 3), 4 / 3),
        ("unknown.mp4", None, 1),
        # As scaling to whole px leaves it.
        ("scaled.mp4", Fraction(1281, 1280), 1),
    ],
)
def test_the_aspect_ratio_of_pixels_is_read(tmp_path, name, declared, expected):
    path = write_video(tmp_path / name, moving_images(), "libx264", aspect=declared)
    header, _ = decode(path, ALL_FRAMES)
    assert header.video.aspect == pytest.approx(expected, rel=1e-3)
    assert header.video.size == (96, 64)


def test_the_aspect_ratio_of_the_container_counts_before_that_of_the_stream(tmp_path):
    path = write_video(tmp_path / "pal.mp4", moving_images(), "libx264", aspect=Fraction(64, 45))
    content, box = path.read_bytes(), b"pasp" + struct.pack(">2i", 64, 45)
    assert content.count(box) == 1
    # The track's header would tell the ratio, too, by the width at which to show the video.
    at = content.index(b"tkhd") + 80
    content = content[:at] + struct.pack(">i", 96 << 16) + content[at + 4 :]
    for other, expected in ((b"pasp" + struct.pack(">2i", 16, 15), 16 / 15), (b"free", 64 / 45)):
        path.write_bytes(content.replace(box[: len(other)], other))
        assert decode(path, ALL_FRAMES)[0].video.aspect == pytest.approx(expected)


@pytest.mark.parametrize(("degrees", "expected"), [(90, 3 / 4), (180, 4 / 3)])
def test_the_aspect_ratio_is_rotated_with_the_image(tmp_path, degrees, expected):
    path = write_video(tmp_path / "phone.mp4", moving_images(), "libx264", aspect=Fraction(4, 3))
    set_rotation(path, degrees)
    assert decode(path, ALL_FRAMES)[0].video.aspect == pytest.approx(expected)


@pytest.mark.parametrize("times", [None, JITTER_MS])
def test_slow_motion_has_the_frame_rate_that_is_given(tmp_path, times):
    """Its times are scaled, evenly spaced or not."""
    path = write_video(tmp_path / "slow.mp4", moving_images(), "libx264", fps=30, times_ms=times)
    header = probe_video(path, fps=240)
    assert header.video.fps == 240
    stored = np.arange(N) if times is None else np.array(times)
    np.testing.assert_allclose(header.time, stored / stored[-1] * (N - 1) / 240, atol=1e-4)


@pytest.mark.parametrize("codec", ["libx264", "mjpeg"])
def test_an_avi_may_skip_frames(tmp_path, codec):
    """Where the camera gave no new image, it has an empty packet, which counts as a frame."""
    shown = [n for n in range(60) if n % 3 != 2 and not 30 < n < 40][:N]
    pixels = "yuvj420p" if codec == "mjpeg" else "yuv420p"
    times = [20 * n for n in shown]
    path = write_video(
        tmp_path / "skips.avi",
        moving_images(),
        codec,
        pixels=pixels,
        times_ms=times,
        options={"bf": "0"},
    )
    with av.open(str(path)) as file:
        assert file.streams.video[0].frames > N + 10
        offsets = [packet.pos for packet in file.demux(video=0) if packet.size]
    header, frames = decode(path, ALL_FRAMES)
    np.testing.assert_array_equal(frames, decode_with_opencv(path))
    np.testing.assert_allclose(header.time, np.array(times) / 1000, atol=1e-9)
    # Declare more empty frames at the end, in both frame counts of the header.
    content = bytearray(path.read_bytes())
    for offset in (48, 140):
        (count,) = struct.unpack_from("<I", content, offset)
        struct.pack_into("<I", content, offset, count + 500)
    path.write_bytes(content)
    assert decode(path, ALL_FRAMES)[0].video.n_frames == N
    path.write_bytes(content[: offsets[-6]])
    with pytest.raises(InputError, match=r"skips.avi: .*\b24\b"):
        decode(path, ALL_FRAMES)


def test_not_coded_packets_give_no_frame(tmp_path):
    """MPEG-4 encoders write them where a camera skipped a frame."""
    path = write_video(
        tmp_path / "skips.mp4", moving_images(), "mpeg4", options={"g": "99"}, fps=FPS
    )
    with av.open(str(path)) as file:
        packets = [(packet.pos, packet.size) for packet in file.demux(video=0) if packet.size]
    content, skipped = bytearray(path.read_bytes()), [5, 6, 7, 12, 20]
    for start, size in (packets[frame] for frame in skipped):
        content[start : start + size] = b"\0\0\1\xb6\x50\x67".ljust(size, b"\0")
    path.write_bytes(content)
    header, frames = decode(path, ALL_FRAMES)
    np.testing.assert_array_equal(frames, decode_with_opencv(path))
    np.testing.assert_allclose(header.time * FPS, np.delete(ALL_FRAMES, skipped), atol=1e-9)


def test_any_number_of_threads_gives_the_same(tmp_path):
    path = write_video(tmp_path / "video.mp4", moving_images(), "libx264", options=B_FRAMES)
    with open_video(path, threads=4) as video:
        frames = np.stack([image for _, image in video.read_images(ALL_FRAMES)])
    np.testing.assert_array_equal(frames, decode(path, ALL_FRAMES)[1])


def test_frames_that_an_edit_list_hides_are_not_counted(tmp_path):
    """A clip that was cut without re-encoding has such frames."""
    whole = write_video(
        tmp_path / "whole.mp4", moving_images(), "libx264", options=B_FRAMES, fps=FPS
    )
    clip = copy_stream(whole, tmp_path / "clip.mp4", later=Fraction(-7, FPS))
    header, frames = decode(clip, ALL_FRAMES)
    assert header.video.n_frames == N - 7
    np.testing.assert_array_equal(frames, decode_with_opencv(whole)[7:])
    np.testing.assert_array_equal(frames, decode_with_opencv(clip))
    np.testing.assert_allclose(header.time, np.arange(N - 7) / FPS, atol=1e-9)


def test_a_longer_audio_track_is_ignored(tmp_path):
    silent = write_video(
        tmp_path / "silent.mp4", moving_images(), "libx264", options=B_FRAMES, fps=FPS
    )
    header, frames = decode(add_sound(silent, tmp_path / "sound.mkv", 3), ALL_FRAMES)
    np.testing.assert_array_equal(frames, decode(silent, ALL_FRAMES)[1])
    np.testing.assert_allclose(header.time, np.arange(N) / FPS, atol=1e-3)


@pytest.mark.parametrize(("n", "name"), [(1, "short.mp4"), (2, "short.webm")])
def test_a_video_of_one_or_two_frames_is_decoded_and_refused(tmp_path, provenance, n, name):
    codec = "libx264" if name.endswith("mp4") else "libvpx-vp9"
    path = write_video(tmp_path / name, moving_images(n=n), codec)
    header, frames = decode(path, ALL_FRAMES)
    np.testing.assert_array_equal(frames, decode_with_opencv(path))
    assert header.video.n_frames == n
    settings = {"first": 0, "step": None, "count": None, "width": None, "jpeg": False, "rate": 10}
    message = rf"{name}: .*\b{n}\b.*\b1\b.*\b3\b"
    with pytest.raises(InputError, match=message):
        extract_with(tmp_path / "frames.h5", path, provenance, **settings, crop=None)


@pytest.mark.parametrize("name", ["h264.mp4", "mpeg4.avi", "vp8.webm", "vp9.webm", "jitter9.webm"])
def test_a_truncated_video_is_refused(tmp_path, name):
    codec, settings = (FORMATS | JITTERY)[name]
    times = JITTER_MS if name in JITTERY else None
    path = write_video(
        tmp_path / f"whole_{name}", moving_images(), codec, times_ms=times, **settings
    )
    if name == "h264.mp4":
        # The index must be at the start to survive the truncation.
        path = copy_stream(path, tmp_path / name, movflags="faststart")
    path.write_bytes(path.read_bytes()[: int(0.8 * path.stat().st_size)])
    with pytest.raises(InputError, match=rf"{name}: .*\d.*truncated"):
        decode(path, range(3))


def test_frames_lost_in_the_middle_are_noticed(tmp_path):
    """What follows would have other indices. The last one or two do not matter."""
    path = write_video(
        tmp_path / "lossless.avi", moving_images(), "ffv1", pixels="bgr0", options={"g": "1"}
    )
    with av.open(str(path)) as file:
        packets = [(packet.pos, packet.size) for packet in file.demux(video=0) if packet.size]

    def blank(*lost):
        content = bytearray(path.read_bytes())
        for frame in lost:
            start, size = packets[frame]
            content[start + 8 : start + 8 + size] = bytes(size)
        (tmp_path / "lost.avi").write_bytes(content)
        return tmp_path / "lost.avi"

    with pytest.raises(InputError, match=r"lost.avi: .*\b1\b"):
        decode(blank(12), ALL_FRAMES)
    header, frames = decode(blank(N - 1), ALL_FRAMES)
    np.testing.assert_array_equal(frames, moving_images()[:-1])
    assert header.video.n_frames == N - 1
    with pytest.raises(InputError, match=r"lost.avi: .*\b30\b.*\b27\b"):
        decode(blank(N - 3, N - 2, N - 1), ALL_FRAMES)


def test_damaged_images_are_named_in_the_log(tmp_path, caplog):
    path = write_video(tmp_path / "video.avi", moving_images(), "mpeg4", options={"g": "1"})
    with av.open(str(path)) as file:
        packets = [(packet.pos, packet.size) for packet in file.demux(video=0) if packet.size]
    content = bytearray(path.read_bytes())
    start, size = packets[9]
    content[start + size // 2 : start + size] = b"\x55" * (size - size // 2)
    path.write_bytes(content)
    header, _ = decode(path, ALL_FRAMES)
    assert header.video.n_frames == N
    assert "video.avi: " in caplog.text and "[9]" in caplog.text


def test_a_stream_without_times_is_refused(tmp_path):
    path = write_video(tmp_path / "raw.h264", moving_images(), "libx264")
    with pytest.raises(InputError, match=r"raw.h264: .*timestamps.*ffmpeg -r"):
        decode(path, ALL_FRAMES)


def test_frames_that_all_have_the_same_time_are_refused(tmp_path):
    path = write_video(tmp_path / "still.mkv", moving_images(n=4), "ffv1", times_ms=[0] * 4)
    with pytest.raises(InputError, match=r"still.mkv: .*timestamps.*ffmpeg -r"):
        probe_video(path)


def test_a_video_that_changes_its_size_is_refused(tmp_path):
    """Streams of two sizes, one after the other, as a broadcast has them."""
    large = write_video(tmp_path / "large.ts", moving_images(n=5), "libx264", options={"bf": "0"})
    later = write_video(
        tmp_path / "small.ts", moving_images(48, 32, 5), "libx264", options={"bf": "0"}
    )
    later = copy_stream(later, tmp_path / "later.ts", later=Fraction(1))
    both = tmp_path / "both.ts"
    both.write_bytes(large.read_bytes() + later.read_bytes())
    with pytest.raises(InputError, match=r"both.ts: .*frame 5\b.*48 x 32.*96 x 64"):
        decode(both, range(10))


@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("text.mp4", "no video " * 100),
        ("empty.webm", ""),
        ("titles.srt", "1\n00:00:00,4 --> 00:00:02,8\nHere\n"),
    ],
)
def test_files_that_are_not_videos_are_named(tmp_path, name, content):
    (tmp_path / name).write_text(content)
    with pytest.raises(InputError, match=f"{name}: "):
        decode(tmp_path / name, ALL_FRAMES)


@pytest.mark.parametrize("name", ["-dash.mp4", 'it\'s "it" {x} %d #?&*.mp4'])
def test_file_names_may_have_special_characters(tmp_path, monkeypatch, name):
    (tmp_path / "clips").mkdir()
    monkeypatch.chdir(tmp_path / "clips")
    write_video(tmp_path / "video.mp4", moving_images(n=3), "libx264").rename(tmp_path / name)
    assert decode(Path("..") / name, ALL_FRAMES)[0].video.n_frames == 3
    monkeypatch.chdir(tmp_path)
    assert decode(Path(name), ALL_FRAMES)[0].video.n_frames == 3


def test_a_video_without_read_permission_is_not_reported_as_damaged(tmp_path, monkeypatch):
    path = write_video(tmp_path / "video.mp4", moving_images(n=3), "libx264")

    def refuse(*_, **__):
        raise av.error.PermissionError(13, "Permission denied", str(path))

    monkeypatch.setattr("av.open", refuse)
    monkeypatch.setattr("pathlib.Path.open", refuse)
    with pytest.raises(FlowposeError, match=r"video.mp4: .*Permission denied"):
        decode(path, ALL_FRAMES)


def test_names_with_colons_and_tags_in_any_encoding_do_no_harm(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_video(tmp_path / "pipe:1.mp4", moving_images(), "libx264")
    path = Path("pipe:1.mp4")
    content = path.read_bytes()
    assert content.count(b"VideoHandler") == 1
    path.write_bytes(content.replace(b"VideoHandler", b"Vid\xe9oHandle\xff"))
    assert decode(path, ALL_FRAMES)[0].video.n_frames == N


@pytest.mark.parametrize("fps", [None, 240.0])
def test_times_in_the_packets_are_those_of_the_decoded_frames(tmp_path, rng, monkeypatch, fps):
    """Also if they are uneven, and the packets have another order."""
    images = np.tile(rng.integers(0, 255, (32, 32, 3), np.uint8), (12, 1, 1, 1))
    times_ms = [0, 20, 40, 80, 100, 120, 200, 220, 240, 260, 300, 320]
    path = write_video(tmp_path / "a.mp4", images, "libx264", times_ms=times_ms)
    with monkeypatch.context() as patch:
        patch.setattr("flowpose.frames.video.index._index_packets", lambda _: None)
        decoded = probe_video(shutil.copy(path, tmp_path / "b.mp4"), fps=fps)
    monkeypatch.delattr("flowpose.frames.video.index._index_frames")
    np.testing.assert_array_equal(probe_video(path, fps=fps).time, decoded.time)


@pytest.mark.parametrize("threads", [1, 2])
@pytest.mark.parametrize("indices", [range(0, N, 2), range(7, 20, 3), range(N - 1, N)])
def test_skipping_frames_changes_neither_the_others_nor_the_times(tmp_path, indices, threads):
    path = write_video(tmp_path / "a.mp4", moving_images(), "libx264", fps=FPS, options=B_FRAMES)
    with open_video(path, threads) as video:
        assert video.probe().video.n_frames == N
        numbers, images = zip(*video.read_images(indices), strict=True)
        np.testing.assert_allclose(video.probe().time, np.arange(N) / FPS)
    assert numbers == tuple(indices)
    np.testing.assert_array_equal(images, decode_with_opencv(path)[indices])


def test_an_undecodable_frame_of_an_mp4_matters_only_up_to_the_last_that_is_used(tmp_path):
    path = write_video(tmp_path / "a.mp4", moving_images(), "libx264", options={"g": "1"})
    with av.open(str(path)) as file:
        start = [packet.pos for packet in file.demux(video=0)][20]
    content = path.read_bytes()
    path.write_bytes(content[:start] + b"\xff" * 8 + content[start + 8 :])
    assert len(decode(path, range(10))[1]) == 10
    with pytest.raises(InputError, match=r"a.mp4: .*\b1\b"):
        decode(path, range(0, N, 3))


def test_a_video_with_a_palette_can_be_scaled(tmp_path):
    palette = np.tile(np.uint8([255, 200, 100, 50]), (256, 1))
    with av.open(tmp_path / "a.avi", "w") as file:
        stream = file.add_stream("rawvideo", rate=30, width=32, height=16, pix_fmt="pal8")
        frame = av.VideoFrame.from_ndarray((np.ones((16, 32), np.uint8), palette), format="pal8")
        file.mux(stream.encode(frame) + stream.encode())
    with open_video(tmp_path / "a.avi") as video:
        ((_, image),) = video.read_images([0], (16, 8))
    np.testing.assert_allclose(image, np.full((8, 16, 3), [200, 100, 50]), atol=2)


@pytest.mark.parametrize("name", ["a.mp4", "a.mkv"])
def test_colours_that_ffmpeg_cannot_convert_are_refused(tmp_path, name):
    options = {"x264-params": "colormatrix=YCgCo:keyint=8"}
    write_video(tmp_path / name, np.zeros((50, 16, 16, 3), np.uint8), "libx264", options=options)
    with (
        pytest.raises(InputError, match=f"{name}: .*yuv420p"),
        open_video(tmp_path / name) as video,
    ):
        list(video.read_images(video.probe().index.tolist()))
