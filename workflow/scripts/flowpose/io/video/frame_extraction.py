"""Decoding the frames of a video that a sequence uses, cropped and scaled."""

import io
from collections.abc import Iterator
from dataclasses import dataclass, replace

from PIL import Image

from flowpose.arrays import File, Frame, Progress
from flowpose.geometry.frames import FramesHeader, frame_rate
from flowpose.io.storage import hdf5
from flowpose.io.storage.frames_file import add_header, decode_jpeg
from flowpose.io.storage.provenance import Provenance
from flowpose.io.video.black_bars import BlackBarDetector
from flowpose.io.video.decoding import open_video
from flowpose.io.video.frame_selection import check_frame_count
from flowpose.io.video.image_array import VideoInput

# Pillow's default, with which the authors' code saves its frames.
_PAPER_JPEG_QUALITY = 75


@dataclass
class FrameExtraction:
    """The selected frames of a video. Iterating decodes, crops and scales them, one at a time.

    Attributes:
        video: The video, or a folder of images.
        header: The frames and their crop. After an iteration, it has the frames that were really
            decoded: probing may count a last frame that cannot be. It then has the black bars, too.
        fps: The frame rate of the recording, Hz; see `open_video`.
        jpeg: Compress the frames as JPEG, as the authors' code does (docs/paper.md, B8). Ignored
            for a folder of images.
    """

    video: VideoInput
    header: FramesHeader
    fps: float | None = None
    jpeg: bool = False
    threads: int = 1
    progress: Progress = iter

    @property
    def is_compressed(self) -> bool:
        """Whether the frames have the artefacts of JPEG."""
        return self.jpeg and not self.header.video.filenames

    def __iter__(self) -> Iterator[Frame]:
        return map(jpeg_round_trip, self.decode()) if self.is_compressed else self.decode()

    def decode(self) -> Iterator[Frame]:
        """Decode, crop and scale the frames. They are RGB, and not compressed yet."""
        indices, transform, n_frames = self.header.frame_range, self.header.crop, 0
        with open_video(self.video, self.threads, self.fps) as source:
            bars = BlackBarDetector(source.size)
            for _, image in self.progress(source.read_images(indices)):
                bars.add(image)
                yield transform.at(n_frames).apply(image)
                n_frames += 1

            indices = indices[:n_frames]
            check_frame_count(self.video, source.info.n_frames, indices)
            video = replace(bars.describe(source.info), cuts=self.header.video.cuts)
            decoded = self.header.select(range(n_frames))
            self.header = replace(decoded, time=source.times[indices], video=video)


def write_frames(path: File, frames: FrameExtraction, provenance: Provenance) -> None:
    """Decode the frames, and write them to frames.h5.

    Raises:
        InputError: The video is damaged or too short.
    """
    with hdf5.create(path, provenance) as h5:
        for frame in frames.decode():
            if frames.is_compressed:
                # The JPEG itself takes less than a tenth of the disk.
                hdf5.append_bytes(h5, "jpeg", _encode_jpeg(frame))
            else:
                hdf5.append(h5, "frames", frame, "frame row column rgb")
        add_header(h5, frames.header)
        h5.attrs["fps"] = round(frame_rate(frames.header.time), 9)


def jpeg_round_trip(frame: Frame) -> Frame:
    """Compress an RGB frame (H, W, 3) as JPEG of quality 75 and decode it, as the authors do."""
    return decode_jpeg(_encode_jpeg(frame))


def _encode_jpeg(frame: Frame) -> bytes:
    """Compress an RGB frame as the authors' code does."""
    stream = io.BytesIO()
    Image.fromarray(frame).save(stream, "JPEG", quality=_PAPER_JPEG_QUALITY)
    return stream.getvalue()
