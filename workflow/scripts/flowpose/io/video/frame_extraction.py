"""Decoding the frames of a video that a sequence uses, cropped and scaled."""

import io

import numpy as np
from PIL import Image

from flowpose.arrays import Box, File, Frame, Progress
from flowpose.geometry.frames import FramesHeader, TrackingCrop, frame_rate
from flowpose.io import hdf5
from flowpose.io.frames_file import add_header
from flowpose.io.provenance import Provenance
from flowpose.io.video.decoding import open_video, probe_video
from flowpose.io.video.frame_selection import (
    CropFinder,
    FrameSettings,
    check_frame_count,
    select_frames,
)

# Pillow's default, with which the authors' code saves its frames.
_PAPER_JPEG_QUALITY = 75


def extract_frames(
    path: File,
    video: File,
    provenance: Provenance,
    settings: FrameSettings,
    *,
    crop: Box | CropFinder | None = None,
    fps: float | None = None,
    jpeg: bool = False,
    progress: Progress = iter,
) -> None:
    """Decode, crop and scale the selected frames of a video, and write them to frames.h5.

    Args:
        path: The file to write.
        video: The video, or a folder of images.
        provenance: How the file is made. It also sets the number of decoder threads.
        settings: Which frames to use, and their size.
        crop: x, y, width and height in px of the video, or a function that finds the crop. None is
            the whole image.
        fps: The frame rate of the recording, Hz; see `open_video`.
        jpeg: Compress the frames as JPEG, as the authors' code does (docs/paper.md, B8). Ignored
            for a folder of images.
        progress: Wraps the loop over the frames, like tqdm.

    Raises:
        InputError: The video is damaged, too short or too small, or the crop does not fit.
    """
    header = select_frames(video, probe_video(video, provenance.threads, fps), settings, crop)
    indices, view = header.frame_range, header.view
    with hdf5.create(path, provenance) as h5, open_video(video, provenance.threads, fps) as source:
        for t, (_, image) in enumerate(progress(source.read_images(indices))):
            frame = view.at(t).apply(image)
            if jpeg and not header.video.filenames:
                frame = jpeg_round_trip(frame)
            hdf5.append(h5, "frames", frame, "frame row column rgb")

        # Probing may have counted a last frame that cannot be decoded.
        indices = indices[: len(h5.get("frames", ()))]
        check_frame_count(video, source.info.n_frames, indices)
        if isinstance(view, TrackingCrop):
            view = TrackingCrop(view.crops[: len(indices)], view.size)
        times = source.times[indices]
        add_header(h5, FramesHeader(np.array(indices), times, source.info, view))
        h5.attrs["fps"] = round(frame_rate(times), 9)


def jpeg_round_trip(frame: Frame) -> Frame:
    """Compress a frame as JPEG and decode it again, as the authors' code does.

    Args:
        frame: RGB, shape (H, W, 3).

    Returns:
        The frame with the artefacts of quality 75.
    """
    stream = io.BytesIO()
    Image.fromarray(frame).save(stream, "JPEG", quality=_PAPER_JPEG_QUALITY)
    return np.asarray(Image.open(stream))
