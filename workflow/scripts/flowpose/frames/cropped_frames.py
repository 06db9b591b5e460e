"""Decode, crop and scale the selected frames of a video, and write them to frames.h5.

Later steps, such as the optical flow estimation, work on these frames. The module `frame_selection`
decides which frames to use and how to crop them.
"""

import io
from collections.abc import Iterator
from dataclasses import dataclass, replace

from PIL import Image

from flowpose.arrays import File, Frame, Progress
from flowpose.frames.black_bars import BlackBarDetector
from flowpose.frames.frame_selection import check_frame_count
from flowpose.frames.video.decoding import open_video, probe_video
from flowpose.frames.video.image_array import VideoInput
from flowpose.geometry.frames import FramesHeader, frame_rate
from flowpose.io.storage import hdf5
from flowpose.io.storage.frames_file import add_header, decode_jpeg
from flowpose.io.storage.provenance import Provenance

# Pillow's default, with which the authors' code saves its frames.
_PAPER_JPEG_QUALITY = 75


@dataclass
class FrameExtraction:
    """An iterable that decodes the selected frames of a video, and crops and scales each one.

    Attributes:
        video: A video file, a folder of images, or images in memory.
        header: The numbers, timestamps and crop of the frames to extract. After a complete
            iteration, it lists only the frames that could be decoded, and includes the size of any
            black bars at the image borders.
        fps: The true frame rate of the recording in Hz. It is required for a folder of images. For
            a video file, it overrides the stored rate, which is useful for slow motion.
        jpeg: Whether to add JPEG artefacts to the frames. This reproduces the preprocessing of Arko
            et al. (2022), whose code saves all frames as JPEG files. Ignored for a folder of
            images.
        threads: The number of decoder threads.
        progress: A function that wraps an iterable to show a progress bar. The default shows none.
    """

    video: VideoInput
    header: FramesHeader
    fps: float | None = None
    jpeg: bool = False
    threads: int = 1
    progress: Progress = iter

    @property
    def is_compressed(self) -> bool:
        """Whether the extracted frames are JPEG-compressed.

        This is true if the option `jpeg` is set and the input is not a folder of images.
        """
        return self.jpeg and not self.header.video.filenames

    def __iter__(self) -> Iterator[Frame]:
        return map(jpeg_round_trip, self.decode()) if self.is_compressed else self.decode()

    def decode(self) -> Iterator[Frame]:
        """Decode, crop and scale the selected frames of the video.

        Unlike iterating over this object, this method never adds JPEG artefacts.

        After the last frame, the metadata in `self.header` is updated. It then lists only the
        frames that could be decoded, and includes the size of any black bars at the image borders.

        Yields:
            The RGB frames, each of shape (H, W, 3).

        Raises:
            InputError: The video is damaged, or fewer than three of the selected frames exist.
        """
        indices, transform, n_frames = self.header.frame_range, self.header.crop, 0
        with open_video(self.video, self.threads, self.fps) as source:
            bars = BlackBarDetector(source.size)
            for _, image in self.progress(source.read_images(indices)):
                bars.add(image)
                yield transform.at(n_frames).apply(image)
                n_frames += 1
            whole = source.probe()

        # The index has counted a last frame that cannot be decoded.
        if n_frames < len(indices):
            whole = probe_video(self.video, self.threads, self.fps, check_end=True)
        indices = indices[:n_frames]
        check_frame_count(self.video, whole.video, indices)
        video = replace(bars.describe(whole.video), cuts=self.header.video.cuts)
        decoded = self.header.select(range(n_frames))
        self.header = replace(decoded, time=whole.time[indices], video=video)


def write_frames(path: File, frames: FrameExtraction, provenance: Provenance) -> None:
    """Decode, crop and scale the selected frames of a video, and write them to an HDF5 file.

    The file also gets the frame numbers, timestamps and crop.

    Args:
        path: The file to write, usually frames.h5.
        frames: The video, with the frames to select and their crop. The frames are stored as JPEG
            images if `frames.is_compressed` is true, and losslessly otherwise.
        provenance: The record of how the file was made (Snakemake rule, settings, hashes of the
            inputs), which is stored in the file's attributes.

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
    """Add JPEG artefacts to an RGB frame (H, W, 3) by encoding it at quality 75 and decoding it.

    This reproduces the preprocessing of Arko et al. (2022), whose code saves all frames as JPEG
    files.
    """
    return decode_jpeg(_encode_jpeg(frame))


def _encode_jpeg(frame: Frame) -> bytes:
    """Encode an RGB frame as JPEG bytes with Pillow at quality 75, as Arko et al. (2022) do."""
    stream = io.BytesIO()
    Image.fromarray(frame).save(stream, "JPEG", quality=_PAPER_JPEG_QUALITY)
    return stream.getvalue()
