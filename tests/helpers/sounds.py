"""Videos with a sound."""

from fractions import Fraction
from pathlib import Path

import av
import numpy as np

RATE_HZ = 16000


def make_noises(seconds: float, seed: int = 0) -> np.ndarray:
    """The noises of a room: four knocks a second, at random times."""
    rng = np.random.default_rng(seed)
    time = np.arange(round(seconds * RATE_HZ)) / RATE_HZ
    loudness = np.full(len(time), 0.003)
    for start in rng.uniform(0, seconds, round(4 * seconds)):
        loudness += rng.uniform(0.02, 0.2) * np.exp(-np.abs(time - start) / 0.05) * (time >= start)
    return loudness * rng.standard_normal(len(time))


def write_with_sound(path: Path, sound: np.ndarray, video_start: float = 0) -> Path:
    """Write an MP4 with this sound in AAC, and a few black frames from `video_start` s on."""
    with av.open(str(path), "w") as container:
        video = container.add_stream("mpeg4", rate=10, width=32, height=32)
        audio = container.add_stream("aac", rate=RATE_HZ, layout="mono")
        for n in range(3):
            frame = av.VideoFrame.from_ndarray(np.zeros((32, 32, 3), np.uint8))
            frame.pts, frame.time_base = round(10 * video_start) + n, Fraction(1, 10)
            container.mux(video.encode(frame))
        block = av.AudioFrame.from_ndarray(sound[None].astype(np.float32), "fltp", "mono")
        block.sample_rate, block.pts = RATE_HZ, 0
        for packets in (video.encode(), audio.encode(block), audio.encode()):
            container.mux(packets)
    return path
