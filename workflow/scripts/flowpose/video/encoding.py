"""Encoding videos for browsers: H.264 in MP4, with the index at the start."""

from collections.abc import Iterator
from contextlib import contextmanager
from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np
from av.codec.context import Flags
from av.container import OutputContainer
from av.video.reformatter import ColorPrimaries, ColorRange, Colorspace, ColorTrc
from av.video.stream import VideoStream
from jaxtyping import UInt8

from flowpose.storage.whole_files import replacing

# Time base, s. Frame times are multiples of it at 24, 25, 30, 50 and 60 Hz, and 1000/1001 of these.
_UNIT = Fraction(1, 240_000)
# Fast, without visible artefacts. Without B-frames (bf), the container has each frame's duration.
_OPTIONS = {"preset": "veryfast", "crf": "20", "bf": "0"}
# A recording with more frames per second than the first is slow motion, and plays with the second.
_SLOW_MOTION_HZ, _PLAYED_HZ = 90, 30


def slowdown(fps: float) -> float:
    """How many times slower than real time a recording with this frame rate is played."""
    return fps / _PLAYED_HZ if fps > _SLOW_MOTION_HZ else 1.0


class VideoWriter:
    """An open video, to which images are added in order."""

    def __init__(self, container: OutputContainer, stream: VideoStream) -> None:
        self._container, self._stream = container, stream

    def add(self, picture: UInt8[np.ndarray, "H W 3"], start: float, end: float) -> None:
        """Add an RGB image that is shown from `start` to `end`, s."""
        # Faster than FFmpeg's conversion. Both use BT.601, which is set in the stream, too.
        planes = np.asarray(cv2.cvtColor(picture, cv2.COLOR_RGB2YUV_I420), np.uint8)
        frame = av.VideoFrame.from_ndarray(planes, format="yuv420p")
        frame.time_base = _UNIT
        frame.pts = round(start / _UNIT)
        frame.duration = round(end / _UNIT) - frame.pts
        frame.colorspace, frame.color_range = Colorspace.ITU601, ColorRange.MPEG
        self._container.mux(self._stream.encode(frame))

    def finish(self) -> None:
        """Write the images that are still in the encoder."""
        self._container.mux(self._stream.encode())


@contextmanager
def create_video(
    path: Path | str, size: tuple[int, int], fps: float, *, title: str, threads: int = 1
) -> Iterator[VideoWriter]:
    """A video to fill, which appears at `path` once it is complete.

    Args:
        size: width and height of its frames, px, even.
        fps: approximate frame rate, Hz.
        title: title in players.
        threads: number of threads that encode.
    """
    with (
        replacing(path) as temporary,
        av.open(
            str(temporary), "w", format="mp4", container_options={"movflags": "+faststart"}
        ) as container,
    ):
        container.metadata["title"] = title
        rate = Fraction(fps).limit_denominator(1001)
        stream = container.add_stream("libx264", rate=rate, options=_OPTIONS)
        stream.width, stream.height = size
        stream.pix_fmt = "yuv420p"
        codec = stream.codec_context
        codec.time_base, codec.thread_count = _UNIT, threads
        codec.flags |= Flags.frame_duration
        # A key frame every second, so that players can seek quickly.
        codec.gop_size = max(1, round(fps))
        codec.colorspace, codec.color_range = Colorspace.ITU601, ColorRange.MPEG
        codec.color_primaries, codec.color_trc = ColorPrimaries.BT709, ColorTrc.BT709
        writer = VideoWriter(container, stream)
        yield writer
        writer.finish()
