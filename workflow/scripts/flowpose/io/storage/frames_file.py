"""Read frames.h5, which holds the cropped and scaled frames of a video, and their metadata.

The metadata is called the header. It consists of the frame numbers, the timestamps, the crop and
scale, and the properties of the original video. Other result files, such as pose_0.h5, contain a
copy of the header. The frames themselves are written by `flowpose.frames.cropped_frames`.
"""

import io
from collections.abc import Iterator
from contextlib import contextmanager

import h5py
import numpy as np

from flowpose._utils.streams import LazyStream
from flowpose.arrays import File, Frame, Frames
from flowpose.geometry.frames import CropTransform, FramesHeader, TrackingCrop, VideoInfo
from flowpose.io.storage import hdf5


def add_header(h5: h5py.Group, header: FramesHeader) -> None:
    """Store the frame numbers, timestamps, crop and video properties in an HDF5 file.

    Args:
        h5: An HDF5 file or group that is open for writing.
        header: The metadata of the frames. `read_header` restores it.
    """
    hdf5.add(h5, "index", header.index, axes="frame")
    hdf5.add(h5, "time", header.time, axes="frame", unit="s")
    h5.attrs["video_size_px"] = header.video.size
    h5.attrs["video_frames"] = header.video.n_frames
    h5.attrs["video_fps"] = header.video.fps
    h5.attrs["video_px_aspect"] = header.video.aspect
    if header.video.fingerprint:
        hdf5.write_text_attribute(h5, "video_fingerprint", header.video.fingerprint)
    if header.video.focal_length:
        hdf5.write_text_attribute(h5, "focal_length", header.video.focal_length)
    if header.video.intrinsics:
        h5.attrs["intrinsics_px"] = header.video.intrinsics
    if any(header.video.bars):
        h5.attrs["black_bars_px"] = header.video.bars
    if header.video.cuts:
        hdf5.add(h5, "cuts", header.video.cuts, axes="cut")
    if header.video.filenames:
        names = np.char.encode(header.video.filenames, "utf-8")
        hdf5.add(h5, "filenames", names, axes="image")
    if isinstance(header.crop, TrackingCrop):
        hdf5.add(h5, "crop_px", header.crop.boxes, axes="frame x_y_width_height", unit="px")
        h5.attrs["size_px"] = header.crop.size
    else:
        h5.attrs["crop_px"] = header.crop.box
        h5.attrs["scale"] = header.crop.scale


def read_header(path: File) -> FramesHeader:
    """Read a video's frame numbers, timestamps, crop and other properties from an HDF5 file.

    Args:
        path: The file frames.h5, or another result file with a copy of this metadata, such as
            pose_0.h5.

    Returns:
        The metadata of the frames that were selected for processing. No image is loaded.

    Raises:
        InputError: The file is missing or damaged.
    """
    with hdf5.open_file(path) as h5:
        return FramesHeader(
            index=hdf5.read(h5, "index"),
            time=hdf5.read(h5, "time"),
            video=_read_video_info(h5),
            crop=_read_crop(h5),
        )


@contextmanager
def open_frames(path: File) -> Iterator[Frames]:
    """Open a video's frames in an HDF5 file, in a `with` block, to load one at a time.

    Args:
        path: The file frames.h5, which holds the frames either as arrays or as JPEG images.

    Yields:
        A lazy sequence of the T cropped and scaled RGB frames, each of shape (H, W, 3).

    Raises:
        InputError: The file is missing or damaged.
    """
    with hdf5.open_file(path) as h5:
        if "jpeg" in h5:
            jpegs = hdf5.read_bytes_stream(h5, "jpeg")
            yield LazyStream(lambda t: decode_jpeg(jpegs[t]), range(len(jpegs)))
        else:
            yield hdf5.read_stream(h5, "frames")


def decode_jpeg(jpeg: bytes) -> Frame:
    """Decode the bytes of a JPEG image into an RGB array of shape (H, W, 3).

    This uses Pillow, so that the pixel values equal those in the code of Arko et al. (2022), whose
    method flowpose reproduces.
    """
    # Imported only when needed, because most jobs read only the metadata of the frames.
    from PIL import Image

    return np.asarray(Image.open(io.BytesIO(jpeg)))


def _read_video_info(h5: h5py.Group) -> VideoInfo:
    """Read the original video's size, frame rate and other properties from an HDF5 result file."""
    filenames = hdf5.read(h5, "filenames") if "filenames" in h5 else ()
    bar_width, bar_height = map(int, h5.attrs.get("black_bars_px", (0, 0)))
    return VideoInfo(
        size=tuple(h5.attrs["video_size_px"].tolist()),
        fps=float(h5.attrs["video_fps"]),
        n_frames=int(h5.attrs["video_frames"]),
        aspect=float(h5.attrs["video_px_aspect"]),
        filenames=tuple(name.decode() for name in filenames),
        focal_length=h5.attrs.get("focal_length", b"").decode() or None,
        intrinsics=tuple(map(float, h5.attrs.get("intrinsics_px", ()))) or None,
        bars=(bar_width, bar_height),
        cuts=tuple(hdf5.read(h5, "cuts").tolist()) if "cuts" in h5 else (),
        fingerprint=h5.attrs.get("video_fingerprint", b"").decode(),
    )


def _read_crop(h5: h5py.Group) -> CropTransform | TrackingCrop:
    """Read from an HDF5 result file how the video's images were cropped and scaled.

    A crop that follows the person is stored as an HDF5 dataset with one box per frame. A fixed crop
    is stored as an HDF5 attribute.
    """
    if "crop_px" in h5:
        return TrackingCrop(hdf5.read(h5, "crop_px"), tuple(h5.attrs["size_px"].tolist()))
    return CropTransform(tuple(h5.attrs["crop_px"].tolist()), tuple(h5.attrs["scale"].tolist()))
