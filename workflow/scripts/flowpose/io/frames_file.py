"""Reading frames.h5: the frames that are used, and their crop, scale and times in the video."""

from collections.abc import Iterator
from contextlib import contextmanager

import h5py
import numpy as np

from flowpose.arrays import File, Frames
from flowpose.geometry.frames import (
    CropTransform,
    FramesHeader,
    TrackingCrop,
    VideoInfo,
)
from flowpose.io.hdf5 import (
    add,
    open_file,
    read,
    read_stream,
    read_text_attribute,
    write_text_attribute,
)


def add_header(h5: h5py.File, header: FramesHeader) -> None:
    """Store a header in another file, for `read_header`: frames.h5 may be deleted."""
    add(h5, "index", header.index, axes="frame")
    add(h5, "time", header.time, axes="frame", unit="s")
    h5.attrs["video_size_px"] = header.video.size
    h5.attrs["video_frames"] = header.video.n_frames
    h5.attrs["video_fps"] = header.video.fps
    h5.attrs["video_px_aspect"] = header.video.aspect
    if header.video.focal_length:
        write_text_attribute(h5, "focal_length", header.video.focal_length)
    if header.video.intrinsics:
        h5.attrs["intrinsics_px"] = header.video.intrinsics
    if header.video.filenames:
        names = np.char.encode(header.video.filenames, "utf-8")
        add(h5, "filenames", names, axes="picture")
    if isinstance(header.view, TrackingCrop):
        add(h5, "crop_px", header.view.crops, axes="frame x_y_width_height", unit="px")
        h5.attrs["size_px"] = header.view.size
    else:
        h5.attrs["crop_px"] = header.view.crop
        h5.attrs["scale"] = header.view.scale


def read_header(path: File) -> FramesHeader:
    """The header of frames.h5, or of another file that has one (pose_0.h5)."""
    with open_file(path) as h5:
        size = tuple(h5.attrs["video_size_px"].tolist())
        fps, n, aspect = (h5.attrs[f"video_{name}"] for name in ("fps", "frames", "px_aspect"))
        names = read(h5, "filenames") if "filenames" in h5 else ()
        pictures = tuple(name.decode() for name in names)
        focal = read_text_attribute(h5, "focal_length") if "focal_length" in h5.attrs else None
        intrinsics = tuple(map(float, h5.attrs.get("intrinsics_px", ()))) or None
        video = VideoInfo(size, float(fps), int(n), float(aspect), pictures, focal, intrinsics)
        index, time = read(h5, "index"), read(h5, "time")
        view: CropTransform | TrackingCrop
        if "crop_px" in h5:
            view = TrackingCrop(read(h5, "crop_px"), tuple(h5.attrs["size_px"].tolist()))
        else:
            view = CropTransform(
                tuple(h5.attrs["crop_px"].tolist()), tuple(h5.attrs["scale"].tolist())
            )
        return FramesHeader(index, time, video, view)


@contextmanager
def open_frames(path: File) -> Iterator[Frames]:
    """The frames of frames.h5, to read one at a time."""
    with open_file(path) as h5:
        yield read_stream(h5, "frames")
