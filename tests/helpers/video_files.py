"""Functions that write and read videos for tests, with PyAV."""

import struct
from collections.abc import Sequence
from fractions import Fraction
from pathlib import Path

import av
import numpy as np

from flowpose.frames.cropped_frames import FrameExtraction, write_frames
from flowpose.frames.frame_selection import select_frames
from flowpose.frames.video.decoder import Decoder
from flowpose.frames.video.decoding import open_video, probe_video
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo, frame_rate
from flowpose.settings import FrameSettings

# Some frames are predicted from later ones, and every twelfth is a key frame.
B_FRAMES = {"bf": "3", "g": "12"}
_ONE = 1 << 16


def write_video(
    path: Path,
    images: np.ndarray,
    codec: str,
    *,
    pixels: str = "yuv420p",
    times_ms: Sequence[int] | None = None,
    fps: int = 50,
    options: dict[str, str] | None = None,
    container: dict[str, str] | None = None,
    aspect: Fraction | None = None,
    tags: dict[str, str] | None = None,
) -> Path:
    """Write a video.

    Args:
        images: RGB images, (n, height, width, 3).
        pixels: pixel format of the video.
        times_ms: time of each image, ms. None: the frame rate is constant.
        options: options of the encoder.
        container: options of the file format.
        aspect: aspect ratio of a pixel that the file states.
        tags: metadata of the file.
    """
    unit = Fraction(1, fps) if times_ms is None else Fraction(1, 1000)
    times = range(len(images)) if times_ms is None else times_ms
    with av.open(str(path), "w", options=container or {}) as file:
        file.metadata.update(tags or {})
        stream = file.add_stream(codec, rate=fps, options=options or {})
        stream.codec_context.height, stream.codec_context.width = images.shape[1:3]
        stream.codec_context.pix_fmt = pixels
        stream.codec_context.time_base = unit
        if aspect is not None:
            stream.codec_context.sample_aspect_ratio = aspect
        for image, time in zip(images, times, strict=True):
            frame = av.VideoFrame.from_ndarray(image, format="rgb24").reformat(format=pixels)
            frame.pts, frame.time_base = time, unit
            file.mux(stream.encode(frame))
        file.mux(stream.encode())
    return path


def write_raw_video(path: Path, images: np.ndarray, fps: int) -> Path:
    """Write a video without compression, which is fast. Equal images give equal files."""
    return write_video(path, images, "rawvideo", fps=fps, container={"fflags": "+bitexact"})


def count_decodings(monkeypatch) -> list[int]:
    """Return a list that gets the timestamp of each frame that is decoded from now on."""
    decode, decoded = Decoder._decode, []
    monkeypatch.setattr(
        Decoder, "_decode", lambda self: (decoded.append(f.pts) or f for f in decode(self))
    )
    return decoded


def set_rotation(path: Path, degrees: int, *, mirrored: bool = False) -> None:
    """Write a clockwise rotation into the header of an MP4 file, like a phone.

    Args:
        mirrored: swap left and right after it, like the camera of a selfie.
    """
    a, b = {0: (_ONE, 0), 90: (0, _ONE), 180: (-_ONE, 0), 270: (0, -_ONE)}[degrees]
    side = -1 if mirrored else 1
    content = path.read_bytes()
    upright = struct.pack(">9i", _ONE, 0, 0, 0, _ONE, 0, 0, 0, 1 << 30)
    start = content.index(upright, content.index(b"tkhd"))
    rotated = struct.pack(">9i", side * a, b, 0, -side * b, a, 0, 0, 0, 1 << 30)
    path.write_bytes(content[:start] + rotated + content[start + len(rotated) :])


def add_sound(source: Path, path: Path, seconds: float) -> Path:
    """Copy a video and add sound, which may be longer than the video."""
    rate = 8000
    with av.open(str(source)) as old, av.open(str(path), "w") as new:
        video = new.add_stream_from_template(old.streams.video[0])
        sound = new.add_stream("aac", rate=rate, layout="mono")
        for packet in old.demux(video=0):
            if packet.dts is not None:
                packet.stream = video
                new.mux(packet)
        wave = np.sin(np.arange(int(seconds * rate)) / 3).astype(np.float32)[None]
        frame = av.AudioFrame.from_ndarray(wave, format="fltp", layout="mono")
        frame.sample_rate = rate
        new.mux(sound.encode(frame))
        new.mux(sound.encode())
    return path


def copy_stream(source: Path, path: Path, *, later: Fraction = Fraction(0), **container) -> Path:
    """Copy a video into another container, shifted by `later` s. Players hide frames before 0 s."""
    with av.open(str(source)) as old, av.open(str(path), "w", options=container) as new:
        stream = new.add_stream_from_template(old.streams.video[0])
        shift = int(later / old.streams.video[0].time_base)
        for packet in old.demux(video=0):
            if packet.dts is not None:
                packet.pts, packet.dts, packet.stream = (
                    packet.pts + shift,
                    packet.dts + shift,
                    stream,
                )
                new.mux(packet)
    return path


def decode(path: Path, used: range) -> tuple[FramesHeader, np.ndarray]:
    """Decode some frames of a video without cropping or scaling. Returns their header and them."""
    with open_video(path) as source:
        index, images = zip(*source.read_images(used), strict=True)
        view = CropTransform.from_video_size(source.size, None, None)
        whole = source.probe()
    return FramesHeader(np.array(index), whole.time[list(index)], whole.video, view), np.stack(
        images
    )


def all_frames(times, size, aspect=1.0, pictures=()) -> FramesHeader:
    """The header of all frames of a video."""
    return FramesHeader.for_all_frames(
        VideoInfo(size, frame_rate(times), len(times), aspect, pictures), times
    )


def extract_with(path, video, provenance, *, crop=None, fps=None, jpeg=False, **frames) -> None:
    """Write frames.h5. Unless `frames` say otherwise, it has every frame from the first."""
    frame_range = frames.pop("frame_range", None)
    settings = FrameSettings(**{"first": 0} | frames)
    header = select_frames(video, probe_video(video, fps=fps), settings, crop, frame_range)
    write_frames(path, FrameExtraction(video, header, fps, jpeg), provenance)
