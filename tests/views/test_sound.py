"""A click that sounds with a certain frame has that frame's time, in any kind of file."""

from fractions import Fraction

import av
import numpy as np
import pytest

from flowpose.video.decoding import probe_video
from flowpose.views.sound import SAMPLE_RATE_HZ, read_sound

FPS = 30
N_FRAMES = 30
CLICK_FRAME = 21
FRAGMENTED = {"movflags": "frag_keyframe+empty_moov"}


def write_clip(path, codec="aac", rate=44100, options=None, start_s=0, n_lost=0):
    """Write a second of H.264 with reordered frames, and a click in stereo.

    `n_lost` packets of the video are missing at its start, as in a stream that was cut.
    """
    sound = np.zeros((2, rate * N_FRAMES // FPS), np.float32)
    click = rate * CLICK_FRAME // FPS
    sound[:, click : click + 20] = 0.9
    with av.open(str(path), "w", options=options or {}) as file:
        video = file.add_stream("libx264", rate=FPS, width=32, height=32, options={"g": "10"})
        audio = file.add_stream(codec, rate=rate, layout="stereo")
        packets = []
        for n in range(N_FRAMES):
            frame = av.VideoFrame.from_ndarray(np.full((32, 32, 3), n, np.uint8))
            frame.pts, frame.time_base = FPS * start_s + n, Fraction(1, FPS)
            packets += video.encode(frame)
        block = av.AudioFrame.from_ndarray(sound, "fltp", "stereo")
        block.sample_rate, block.pts, block.time_base = rate, rate * start_s, Fraction(1, rate)
        packets += [*video.encode(), *audio.encode(block), *audio.encode()]
        del packets[:n_lost]
        file.mux(sorted(packets, key=lambda packet: packet.dts * packet.time_base))
    return path


def join_clips(path, clip, count, period_s):
    """Repeat a clip without encoding it again, as FFmpeg's concat and simple editors do."""
    with av.open(str(path), "w") as joined:
        for n in range(count):
            with av.open(str(clip)) as file:
                if n == 0:
                    streams = [joined.add_stream_from_template(stream) for stream in file.streams]
                for packet in file.demux():
                    if packet.size:
                        shift = round(n * period_s / packet.time_base)
                        packet.pts, packet.dts = packet.pts + shift, packet.dts + shift
                        packet.stream = streams[packet.stream.index]
                        joined.mux(packet)
    return path


def measure_delays(path):
    """How much later than its frame each click is in our sound, s."""
    loud = np.flatnonzero(np.abs(read_sound(path)) > 0.3) / SAMPLE_RATE_HZ
    clicks = loud[np.diff(loud, prepend=-1) > 0.1]
    frames = probe_video(path).time[CLICK_FRAME - N_FRAMES :: -N_FRAMES][::-1]
    assert len(clicks) == len(frames)
    return clicks - frames


@pytest.mark.parametrize(
    ("name", "kind"),
    [
        ("plain.mp4", {}),
        ("fragmented.mp4", {"options": FRAGMENTED}),
        ("fragmented_48_khz.mp4", {"options": FRAGMENTED, "rate": 48000}),
        ("without_edit_list.mp4", {"options": {"use_editlist": "0"}}),
        ("late.mp4", {"start_s": 2}),
        ("pcm.mov", {"codec": "pcm_s16le"}),
        ("pcm.avi", {"codec": "pcm_s16le"}),
        ("cut.ts", {"codec": "ac3", "rate": 48000, "n_lost": 3}),
        ("opus.mkv", {"codec": "libopus", "rate": 48000}),
        ("camcorder.ts", {"codec": "ac3", "rate": 48000, "start_s": 3600}),
    ],
)
def test_the_click_has_the_time_of_its_frame(tmp_path, name, kind):
    np.testing.assert_allclose(measure_delays(write_clip(tmp_path / name, **kind)), 0, atol=0.004)


@pytest.mark.parametrize("period_s", [1.025, 1.2], ids=["overlaps", "gaps"])
def test_the_clicks_of_joined_clips_do_not_drift(tmp_path, period_s):
    joined = join_clips(tmp_path / "joined.mp4", write_clip(tmp_path / "clip.mp4"), 4, period_s)
    np.testing.assert_allclose(measure_delays(joined), [0] * 4, atol=0.004)
