"""Write videos that play in web browsers (H.264 in MP4), such as the overlay of a pose."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from fractions import Fraction

import av
import cv2
import numpy as np
from av.codec.context import Flags
from av.video.reformatter import ColorPrimaries, ColorRange, Colorspace, ColorTrc

from flowpose.arrays import File, Frame, Size
from flowpose.io.storage.atomic import atomic_write

# Frame times are multiples of this at 24, 25, 30, 50 and 60 Hz, and at NTSC rates like 29.97 Hz.
_TIME_BASE_S = Fraction(1, 240_000)
# Fast, without visible artefacts. Without B-frames (bf), the container has each frame's duration.
_X264_OPTIONS = {"preset": "veryfast", "crf": "20", "bf": "0"}
# A fifth faster, and a little softer. That suits filmed images, but not text or rendered flow.
_FAST_X264_OPTIONS = _X264_OPTIONS | {"preset": "superfast", "crf": "24"}
# With the index at the start, a browser can play the video while it loads.
_MP4_OPTIONS = {"movflags": "+faststart"}
# A recording with a higher frame rate is slow motion.
_SLOW_MOTION_HZ = 90
# Slow motion is played at this frame rate.
_PLAYBACK_HZ = 30


def compute_slowdown(fps: float) -> float:
    """Compute the factor by which a high-speed recording is slowed down for playback.

    Args:
        fps: The frame rate of the recording in Hz.

    Returns:
        1 for rates of up to 90 Hz, which play in real time. Faster recordings play as slow motion
        at 30 Hz, so 240 Hz gives 8.
    """
    return fps / _PLAYBACK_HZ if fps > _SLOW_MOTION_HZ else 1.0


def read_as_jpeg(path: File, time: float) -> bytes:
    """Return the frame of a video that begins at `time`, in seconds, as a JPEG file's content."""
    with av.open(f"file:{path}") as container:
        container.seek(round(time * av.time_base))
        frames = container.decode(video=0)
        frame = next(frame for frame in frames if (frame.time or 0) >= time - _TIME_BASE_S)
        return cv2.imencode(".jpg", frame.to_ndarray(format="bgr24"))[1].tobytes()


@contextmanager
def create_video(
    path: File, size: Size, fps: float, *, title: str, threads: int = 1, fast: bool = False
) -> Iterator[Callable[[np.ndarray, float, float], None]]:
    """Create an H.264 MP4 video in a `with` block, to which frames are added one at a time.

    The file appears only if the block succeeds.

    Args:
        path: The MP4 file to write.
        size: The width and height of the frames in pixels. Both must be even.
        fps: The nominal frame rate in Hz. The actual timing comes from the times of each frame.
        title: The title to store in the file's metadata.
        threads: The number of encoder threads.
        fast: Whether to encode about a fifth faster, at slightly lower quality.

    Yields:
        A function `add_frame(image, start, end)`. It appends an RGB image of shape (H, W, 3), which
        is shown from the time `start` to the time `end`, in seconds.
    """
    with (
        atomic_write(path) as temporary,
        av.open(f"file:{temporary}", "w", "mp4", container_options=_MP4_OPTIONS) as container,
    ):
        container.metadata["title"] = title
        rate = Fraction(fps).limit_denominator(1001)
        options = _FAST_X264_OPTIONS if fast else _X264_OPTIONS
        stream = container.add_stream("libx264", rate=rate, options=options)
        codec = stream.codec_context
        codec.width, codec.height = size
        codec.pix_fmt = "yuv420p"
        codec.time_base = _TIME_BASE_S
        codec.thread_count = threads
        # With slice threading, the caller would wait for each frame instead of drawing the next.
        codec.thread_type = "FRAME"
        codec.flags |= Flags.frame_duration
        # A key frame every second, so that players can seek quickly.
        codec.gop_size = max(1, round(fps))
        codec.colorspace = Colorspace.ITU601
        codec.color_range = ColorRange.MPEG
        codec.color_primaries = ColorPrimaries.BT709
        codec.color_trc = ColorTrc.BT709

        def add_frame(image: Frame, start: float, end: float) -> None:
            # Faster than FFmpeg's conversion. Both use BT.601.
            planes = np.asarray(cv2.cvtColor(image, cv2.COLOR_RGB2YUV_I420), np.uint8)
            frame = av.VideoFrame.from_numpy_buffer(planes, format="yuv420p")
            frame.time_base = _TIME_BASE_S
            frame.pts = round(start / _TIME_BASE_S)
            frame.duration = round(end / _TIME_BASE_S) - frame.pts
            frame.colorspace = codec.colorspace
            frame.color_range = codec.color_range
            container.mux(stream.encode(frame))

        yield add_frame
        # Flush the encoder.
        container.mux(stream.encode())
