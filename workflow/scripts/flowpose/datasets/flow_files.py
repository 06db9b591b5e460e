"""Folders with a true flow or a mask for each pair of frames. Wrong ones raise an InputError."""

import struct
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np

from flowpose.arrays import File, Flow, Mask
from flowpose.errors import check
from flowpose.geometry.frames import FramesHeader
from flowpose.io.video.file_names import natural_sort_key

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

    def iter_pairs(self, header: FramesHeader) -> Iterator[tuple[Flow, Mask | None, Mask | None]]:
        """The flow, the person and the occluded pixels of each pair of frames that are used.

        The flow of a pair without a file is NaN.
        """
        flows = _of_pairs(self.flows, header)
        persons = _of_first_frames(self.persons, header) if self.persons else None
        occlusions = _of_pairs(self.occlusions, header) if self.occlusions else None
        # Interpolation would mix the motions at a border. These frames do not follow a person.
        view, size = header.view.at(0), header.video.size
        axes = zip(view.crop[:2], view.size, view.scale, strict=True)
        columns, rows = (at + ((np.arange(n) + 0.5) / scale).astype(int) for at, n, scale in axes)

        def cut(path: Path, read: Callable[[Path], np.ndarray] = _read_picture) -> np.ndarray:
            field = read(path)
            problem = "{} x {} px, the video has {} x {}".format(*field.shape[1::-1], *size)
            remedy = "give files of the video's own size; crop and frames.width apply to them, too"
            check(field.shape[1::-1] == size, path, problem, remedy)
            return field[rows[:, None], columns]

        def read_mask(files: Sequence[Path | None] | None, t: int) -> Mask | None:
            if files is None:
                return None
            if path := files[t]:
                return cut(path) > 0
            check(not flows[t], flows[t], "no mask has its name", "give a mask for every flow")
            return np.zeros(view.size[::-1], bool)

        for t, flow_file in enumerate(flows):
            flow = np.full((*view.size[::-1], 2), np.nan, np.float32)
            if flow_file:
                flow = cut(flow_file, _read_flo if flow_file.suffix == ".flo" else _read_kitti)
            person, occluded = read_mask(persons, t), read_mask(occlusions, t)
            yield flow * np.array(view.scale, np.float32), person, occluded


def read_true_flow(
    folder: File, persons: File | None = None, occlusions: File | None = None
) -> FlowFiles:
    """Find the flows: `.flo` (Middlebury, MPI-Sintel) or 16-bit `.png` files (KITTI).

    The images of `persons` and `occlusions` are black except at the pixels that they mark.
    """
    flows = _files(folder, ("*.flo", "*.png"), "flow (.flo or .png)")
    formats = {path.suffix for path in flows}
    check(len(formats) == 1, folder, "flows both as .flo and as .png", "keep those of one format")
    masks = (_files(of, ("*.png",), "masks (.png)") if of else None for of in (persons, occlusions))
    return FlowFiles(flows, *masks)


def _match_by_name(files: Sequence[Path], header: FramesHeader) -> list[Path | None]:
    """For each pair, the file with the name of its first image; no list if names do not match."""
    images, by_name = header.video.filenames, {path.stem: path for path in files}
    if (np.diff(header.index) != 1).any() or not by_name.keys() <= set(images):
        return []
    return [by_name.get(images[frame]) for frame in header.index[:-1]]


def _of_pairs(files: Sequence[Path], header: FramesHeader) -> Sequence[Path | None]:
    """One file per pair of frames, selected from the existing files; None if a pair has none."""
    if named := _match_by_name(files, header):
        return named
    n, n_video = len(header.index) - 1, header.video.n_frames
    if len(files) == n:
        return files
    every = bool((np.diff(header.index) == 1).all())
    # Some data sets also have a file for the last frame.
    problem = f"{len(files)} files for {n} pairs of frames that are used"
    remedy = f"give one for each; or for the {n_video - 1} pairs of the video, with frames.step: 1"
    remedy += ". If only some pairs have one, use a folder of images, and give it the image's name"
    check(every and len(files) in (n_video - 1, n_video), files[0].parent, problem, remedy)
    return [files[frame] for frame in header.index[:-1].tolist()]


def _of_first_frames(masks: Sequence[Path], header: FramesHeader) -> Sequence[Path | None]:
    """The mask of the first frame of each pair, selected from the existing files."""
    if named := _match_by_name(masks, header):
        return named
    n, n_video = len(header.index), header.video.n_frames
    problem = f"{len(masks)} masks for {n} frames that are used"
    remedy = f"give one for each of these, or one for each of the video's {n_video} frames"
    check(len(masks) in (n, n_video), masks[0].parent, problem, remedy)
    return masks[:-1] if len(masks) == n else [masks[frame] for frame in header.index[:-1]]


def _files(folder: File, patterns: Sequence[str], what: str) -> list[Path]:
    found = [path for pattern in patterns for path in Path(folder).glob(pattern)]
    check(found, folder, f"no files of {what} in this folder")
    return sorted(found, key=natural_sort_key)


def _read_flo(path: Path) -> Flow:
    """Read Middlebury's format. OpenCV would not check the size of a damaged file."""
    content = path.read_bytes()
    magic, width, height = struct.unpack("<4sii", content[:12].ljust(12, b"\0"))
    whole = min(width, height) > 0 and len(content) == 12 + 8 * width * height
    problem = "not a flow file in Middlebury's format, or truncated"
    check(magic == _FLO_MAGIC and whole, path, problem)
    flow = np.frombuffer(content, "<f4", offset=12).reshape(height, width, 2)
    return np.where((np.abs(flow) < _FLO_UNKNOWN).all(-1, keepdims=True), flow, np.float32(np.nan))


def _read_kitti(path: Path) -> Flow:
    stored = _read_picture(path, cv2.IMREAD_UNCHANGED)
    problem = "not a flow file in KITTI's format, a PNG of three channels of 16 bits"
    check(stored.dtype == np.uint16 and stored.shape[2:] == (3,), path, problem)
    # OpenCV reverses the channels, which are x, y and known.
    known, y, x = np.moveaxis(stored.astype(np.float32), -1, 0)
    flow = (np.stack([x, y], -1) - _KITTI_ZERO) * np.float32(_KITTI_UNIT)
    return np.where(known[..., None] > 0, flow, np.float32(np.nan))


def _read_picture(path: Path, flags: int = cv2.IMREAD_GRAYSCALE) -> np.ndarray:
    picture = cv2.imread(str(path), flags)
    check(picture is not None, path, "not a readable image")
    return np.asarray(picture)
