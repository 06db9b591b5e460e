"""Folders with true optical flow, one file per pair of frames, and with masks."""

import struct
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np

from flowpose.arrays import Flow, Mask
from flowpose.errors import InputError, check
from flowpose.video.frames_file import FramesHeader
from flowpose.video.image_folder import by_number

# The first bytes of Middlebury's format, and the value from which flow is unknown.
_FLO_MAGIC, _FLO_UNKNOWN = b"PIEH", 1e9
# In KITTI's format, px = (value - 2^15) / 64.
_KITTI_ZERO, _KITTI_UNIT = 2**15, 1 / 64


@dataclass(frozen=True)
class FlowFiles:
    """The files with a video's true flow, ordered by the numbers in their names."""

    flows: Sequence[Path]
    persons: Sequence[Path] | None
    occlusions: Sequence[Path] | None

    def of_pairs(self, header: FramesHeader) -> Iterator[tuple[Flow, Mask | None, Mask | None]]:
        """For each pair of frames that are used: the flow, px; the person; the occluded pixels.

        Unknown flow is NaN. All are cropped and scaled like the frames, by nearest neighbours.

        Raises:
            InputError: the number of files does not match the number of frames, or a file is
                damaged or has another size than the video.
        """
        flows = _of_pairs(self.flows, header)
        persons = _of_first_frames(self.persons, header) if self.persons else None
        occlusions = _of_pairs(self.occlusions, header) if self.occlusions else None
        scale = np.array(header.view.at(0).scale, np.float32)
        for t, path in enumerate(flows):
            flow = _read_flo(path) if path.suffix == ".flo" else _read_kitti(path)
            yield (
                _like_frames(flow, path, header) * scale,
                _read_mask(persons[t], header) if persons else None,
                _read_mask(occlusions[t], header) if occlusions else None,
            )


def read_true_flow(
    folder: Path | str, persons: Path | str | None = None, occlusions: Path | str | None = None
) -> FlowFiles:
    """Find the files in the folders of flows and masks.

    Args:
        folder: has `.flo` files (Middlebury, MPI-Sintel) or 16-bit `.png` files (KITTI).
        persons: has images of the video's size that are black outside of the person.
        occlusions: has images that are black where the next frame shows the same point.

    Raises:
        InputError: a folder has no such files, or flows in both formats.
    """
    flows = _files(folder, ("*.flo", "*.png"), "flow (.flo or .png)")
    formats = {path.suffix for path in flows}
    check(len(formats) == 1, folder, "flows both as .flo and as .png", "keep those of one format")
    masks = [
        None if masks is None else _files(masks, ("*.png",), "masks (.png)")
        for masks in (persons, occlusions)
    ]
    return FlowFiles(flows, *masks)


def _of_pairs(files: Sequence[Path], header: FramesHeader) -> Sequence[Path]:
    """One file per pair of frames, selected from the existing files."""
    n, n_video = len(header.index) - 1, header.video.n_frames
    if len(files) == n:
        return files
    every = bool((np.diff(header.index) == 1).all())
    # Some data sets also have a file for the last frame.
    check(
        every and len(files) in (n_video - 1, n_video),
        files[0].parent,
        f"{len(files)} files for {n} pairs of frames that are used",
        "give one for each pair of consecutive frames that are used; or one for each of the "
        f"{n_video - 1} pairs of the video, with frames.step: 1",
    )
    return [files[frame] for frame in header.index[:-1].tolist()]


def _of_first_frames(masks: Sequence[Path], header: FramesHeader) -> Sequence[Path]:
    """The mask of the first frame of each pair, selected from the existing files."""
    n, n_video = len(header.index), header.video.n_frames
    check(
        len(masks) in (n, n_video),
        masks[0].parent,
        f"{len(masks)} masks for {n} frames that are used",
        f"give one for each of these, or one for each of the video's {n_video} frames",
    )
    return masks[:-1] if len(masks) == n else [masks[frame] for frame in header.index[:-1]]


def _files(folder: Path | str, patterns: Sequence[str], what: str) -> list[Path]:
    found = [path for pattern in patterns for path in Path(folder).glob(pattern)]
    check(found, folder, f"no files of {what} in this folder")
    return sorted(found, key=by_number)


def _read_flo(path: Path) -> Flow:
    """Read Middlebury's format. OpenCV would not check the size of a damaged file."""
    content = path.read_bytes()
    magic, width, height = struct.unpack("<4sii", content[:12].ljust(12, b"\0"))
    check(
        magic == _FLO_MAGIC and min(width, height) > 0 and len(content) == 12 + 8 * width * height,
        path,
        "not a flow file in Middlebury's format, or truncated",
    )
    flow = np.frombuffer(content, "<f4", offset=12).reshape(height, width, 2)
    return np.where((np.abs(flow) < _FLO_UNKNOWN).all(-1, keepdims=True), flow, np.float32(np.nan))


def _read_kitti(path: Path) -> Flow:
    stored = _read_picture(path, cv2.IMREAD_UNCHANGED)
    check(
        stored.dtype == np.uint16 and stored.shape[2:] == (3,),
        path,
        "not a flow file in KITTI's format, a PNG of three channels of 16 bits",
    )
    # OpenCV reverses the channels, which are x, y and known.
    known, y, x = np.moveaxis(stored.astype(np.float32), -1, 0)
    flow = (np.stack([x, y], -1) - _KITTI_ZERO) * np.float32(_KITTI_UNIT)
    return np.where(known[..., None] > 0, flow, np.float32(np.nan))


def _read_mask(path: Path, header: FramesHeader) -> Mask:
    return _like_frames(_read_picture(path, cv2.IMREAD_GRAYSCALE) > 0, path, header)


def _read_picture(path: Path, flags: int) -> np.ndarray:
    picture = cv2.imread(str(path), flags)
    if picture is None:
        raise InputError(f"{path}: not a readable image")
    return picture


def _like_frames(field: np.ndarray, path: Path, header: FramesHeader) -> np.ndarray:
    height, width = field.shape[:2]
    check(
        (width, height) == header.video.size,
        path,
        f"{width} x {height} px, the video has {header.video.size[0]} x {header.video.size[1]}",
        "give files of the video's own size; crop and frames.width apply to them, too",
    )
    # Frames with a true flow do not follow a person.
    return header.view.at(0).nearest(field)
