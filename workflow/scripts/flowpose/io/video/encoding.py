"""Encoding videos for browsers: H.264 in MP4, with the index at the start."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from fractions import Fraction

import av
import cv2
import numpy as np
from av.codec.context import Flags
from av.video.reformatter import ColorPrimaries, ColorRange, Colorspace, ColorTrc

from flowpose.arrays import File, Frame, Progress, RgbImage, Size
from flowpose.errors import check
from flowpose.geometry.frames import VideoInfo
from flowpose.io.atomic import atomic_write
from flowpose.io.video.decoding import open_video

# Time base, s. Frame times are multiples of it at 24, 25, 30, 50 and 60 Hz, and 1000/1001 of these.
_UNIT = Fraction(1, 240_000)
# Fast, without visible artefacts. Without B-frames (bf), the container has each frame's duration.
_OPTIONS = {"preset": "veryfast", "crf": "20", "bf": "0"}
_INDEX_FIRST = {"movflags": "+faststart"}
# A recording with more frames per second than the first is slow motion, and plays with the second.
_SLOW_MOTION_HZ, _PLAYED_HZ = 90, 30


def compute_slowdown(fps: float) -> float:
    """How many times slower than real time a recording with this frame rate is played."""
    return fps / _PLAYED_HZ if fps > _SLOW_MOTION_HZ else 1.0


@contextmanager
def create_video(
    path: File, size: Size, fps: float, *, title: str, threads: int = 1
) -> Iterator[Callable[[np.ndarray, float, float], None]]:
    """A function that adds an image of an even size, to be shown from a start to an end, s."""
    with (
        atomic_write(path) as temporary,
        av.open(str(temporary), "w", "mp4", container_options=_INDEX_FIRST) as container,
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

        def add(picture: Frame, start: float, end: float) -> None:
            # Faster than FFmpeg's conversion. Both use BT.601.
            planes = np.asarray(cv2.cvtColor(picture, cv2.COLOR_RGB2YUV_I420), np.uint8)
            frame = av.VideoFrame.from_ndarray(planes, format="yuv420p")
            frame.time_base, frame.pts = _UNIT, round(start / _UNIT)
            frame.duration = round(end / _UNIT) - frame.pts
            frame.colorspace, frame.color_range = codec.colorspace, codec.color_range
            container.mux(stream.encode(frame))

        yield add
        container.mux(stream.encode())


@dataclass(frozen=True)
class VideoSource:
    """A video to draw on; `open_video` explains `fps`."""

    file: File
    threads: int = 1
    fps: float | None = None
    progress: Progress = iter

    def read_images(self, info: VideoInfo, frames: range, size: Size) -> Iterator[RgbImage]:
        """Some scaled frames; raises an InputError if it is damaged, or not the expected video."""
        remedy = "is it another video than the pose is of?"
        with open_video(self.file, self.threads, self.fps) as source:
            problem = "{} x {} px, expected {} x {}".format(*source.size, *info.size)
            check(source.size == info.size, self.file, problem, remedy)
            decoded = (picture for _, picture in source.read_images(frames, size))
            for _ in self.progress(frames):
                picture = next(decoded, None)
                check(picture is not None, self.file, f"it ends before frame {frames[-1]}", remedy)
                yield np.require(picture, requirements=["C", "W"])
