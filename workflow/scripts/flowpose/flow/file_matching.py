"""Match the files of a folder of flows or masks to the selected frames of a video.

A file is never taken for another frame because one before it is missing. Its name places it, or the
folder is refused.
"""

import logging
import re
from collections.abc import Iterable, Sequence
from itertools import pairwise
from pathlib import Path

from flowpose.errors import check, format_count
from flowpose.geometry.frames import FramesHeader
from flowpose.io.frame_order import find_gap, read_counter

_log = logging.getLogger(__name__)


def select_pair_files(files: Sequence[Path], header: FramesHeader) -> Sequence[Path | None]:
    """Choose the flow file or occlusion mask for each pair of consecutive processed frames.

    The first of these layouts that fits the folder counts:

    1. Each file is named after both frames of its pair, as flowpose's exports are.
    2. There is one file for each processed pair, or for each pair of the whole video, and the
       numbers are a plain counter from 0 or from 1.
    3. The video is a folder of images, and each file is named like the first image of its pair.
    4. The numbers are those of the pairs' first frames.

    Files of the whole video, and layout 3 with missing files, require `frames.step: 1`.

    Args:
        files: All files of the folder, sorted by the numbers in their names.
        header: The numbers of the T video frames that are processed, and the video's properties.

    Returns:
        The file of each of the T-1 pairs, or None for a pair without a file.

    Raises:
        InputError: The files fit none of the layouts, or have a gap and cannot be placed.
    """
    is_dense, frames = header.frame_range.step == 1, header.index[:-1].tolist()
    n_pairs, n_video_pairs = len(frames), header.video.n_frames - 1
    is_counted = _is_counter(files) and len(files) in (n_pairs, n_video_pairs * is_dense)
    matched = _match_by_pair(files, header)
    if not (matched or is_counted):
        matched = _match_by_name(files, header) or _match_by_number(files, header, is_dense)
    if matched:
        return matched
    if len(files) == n_pairs:
        _check_numbers(files, frames, header)
        return files
    # Some datasets also have a file for the last frame.
    covers_video = is_dense and len(files) in (n_video_pairs, n_video_pairs + 1)
    problem = f"found {format_count(len(files), 'file')} for {n_pairs} selected pairs of frames"
    remedy = (
        f"provide one file per pair, or one for each of the video's {n_video_pairs} pairs with "
        "frames.step: 1. If only some pairs have a file, use a folder of images and name each "
        "file after its image"
    )
    check(covers_video, files[0].parent, problem, remedy)
    if len(files) > n_video_pairs and files[1].stem == next(iter(header.video.stems), None):
        problem = f"{files[0].name} has no image, so the first image may be missing"
        check(False, files[0].parent, problem, "add the image, or remove the surplus file")
    _check_numbers(files, range(len(files)), header)
    return [files[frame] for frame in frames]


def select_first_frame_files(masks: Sequence[Path], header: FramesHeader) -> Sequence[Path | None]:
    """Choose the person mask of the first frame of each pair of consecutive processed frames.

    Args:
        masks: One file per processed frame, or one per frame of the whole video. Files may be
            missing if the others are placed by their names, as in `select_pair_files`.
        header: The numbers of the T video frames that are processed, and the video's properties.

    Returns:
        The mask of each of the T-1 pairs, or None for a pair without a mask.

    Raises:
        InputError: The number of masks is wrong, or they have a gap and cannot be placed.
    """
    n_used, n_video = len(header.index), header.video.n_frames
    is_counted = _is_counter(masks) and len(masks) in (n_used, n_video)
    if not is_counted and (
        matched := _match_by_name(masks, header) or _match_by_number(masks, header, True)
    ):
        return matched
    if len(masks) == n_used:
        _check_numbers(masks, header.index.tolist(), header)
        return masks[:-1]
    problem = f"found {format_count(len(masks), 'mask')} for {n_used} selected frames"
    remedy = f"give one for each selected frame, or one for each of the video's {n_video} frames"
    check(len(masks) == n_video, masks[0].parent, problem, remedy)
    _check_numbers(masks, range(n_video), header)
    return [masks[frame] for frame in header.index[:-1]]


def _read_numbers(files: Sequence[Path]) -> list[int]:
    """Read the number in each name, as `read_counter` does. Of a single name, the last counts."""
    return read_counter(files) if files[1:] else [*map(int, re.findall(r"\d+", files[0].stem)[-1:])]


def _is_counter(files: Sequence[Path]) -> bool:
    """Tell whether some files are numbered consecutively from 0 or from 1."""
    return _read_numbers(files) in ([*range(first, first + len(files))] for first in (0, 1))


def _number_frames(frames: Iterable[int], header: FramesHeader) -> list[int]:
    """Return the numbers of some frames: those in their images' names, or else their indices."""
    numbers = read_counter(list(map(Path, header.video.filenames)))
    return [numbers[frame] if numbers else frame for frame in frames]


def _check_numbers(files: Sequence[Path], frames: Sequence[int], header: FramesHeader) -> None:
    """Check that the names of one file for each of some frames do not state other frames.

    Raises:
        InputError: The numbers are neither a plain counter nor those of the frames.
    """
    stems, expected = header.video.stems, _number_frames(frames, header)
    is_named = stems and [file.stem for file in files] == [stems[frame] for frame in frames]
    problem = (
        f"the files are numbered from {files[0].name} to {files[-1].name}, but would be taken for "
        f"the frames {expected[0]} to {expected[-1]}"
    )
    remedy = (
        "select the frames that the files were made for, and add any missing file. If the files "
        "are right, number them consecutively from 0"
    )
    is_right = is_named or _is_counter(files) or _read_numbers(files) in ([], expected)
    check(is_right, files[0].parent, problem, remedy)


def _match_by_pair(files: Sequence[Path], header: FramesHeader) -> list[Path | None]:
    """Match files with names such as `000007_000008.flo` to the pairs that the names state.

    Returns:
        The file of each pair. The list is empty for other names, and if a file is missing.

    Raises:
        InputError: There is one file for each selected pair, but the files are of other pairs.
    """
    if not all(re.fullmatch(r"\d{6}_\d{6}", path.stem) for path in files):
        return []
    by_name = {path.stem: path for path in files}
    names = [f"{first:06d}_{second:06d}" for first, second in pairwise(header.index.tolist())]
    if not (absent := [name for name in names if name not in by_name]):
        return [by_name[name] for name in names]
    problem = f"the files are of other frames than the selected ones: none is named {absent[0]}"
    remedy = "select the frames that the files were made for, or number the files from 0"
    check(len(files) != len(names), files[0].parent, problem, remedy)
    return []


def _match_by_name(files: Sequence[Path], header: FramesHeader) -> list[Path | None]:
    """Match flow or mask files to frame pairs by name, for a video that is a folder of images.

    A file belongs to the pair whose first image has the same name: `0007.flo` is the flow from
    `0007.png` to the next image.

    Returns:
        The file of each pair, or None for a pair without one. The list is empty if the video is not
        a folder of images, if `frames.step` is not 1, or if the name of some file matches no image.
    """
    image_names = header.video.stems
    by_name = {path.stem: path for path in files}
    if header.frame_range.step != 1 or not by_name.keys() <= set(image_names):
        return []
    return [by_name.get(image_names[frame]) for frame in header.index[:-1]]


def _match_by_number(
    files: Sequence[Path], header: FramesHeader, may_cover_video: bool
) -> list[Path | None]:
    """Match files with a gap in their numbers to frame pairs, by taking the numbers for frames.

    Where one file is missing, the first or the last may be missing, too. So the numbers count only
    if they reach both ends of the video, or of a selection with a step.

    Args:
        files: All files of the folder, sorted by the numbers in their names.
        header: The numbers of the T video frames that are processed, and the video's properties.
        may_cover_video: Whether files for every frame of the video suit the selected pairs.

    Returns:
        The file of each pair, or None for a pair without one. The list is empty if there is no gap.

    Raises:
        InputError: There is a gap, and the numbers do not show which frames they are.
    """
    if not (gap := find_gap(files)):
        return []
    numbers, index, n_frames = read_counter(files), header.index.tolist(), header.video.n_frames
    ends = (numbers[0], numbers[-1]) if numbers else ()
    # From 1 to n_frames - 1 would be ambiguous: the file 0 may be missing.
    origins = {(0, n_frames - 2): 0, (0, n_frames - 1): 0, (1, n_frames): 1}
    origin = origins.get(ends) if ends and may_cover_video else None
    own = _number_frames(index, header)
    is_selection = ends in [(own[0], last) for last in own[-2:]] and set(numbers) <= set(own)
    if header.frame_range.step > 1 and is_selection:
        index, origin = own, 0
    problem = f"the files are not numbered evenly: {gap}"
    remedy = (
        "add the missing file, or remove the stray one. If only some pairs have a file, use a "
        "folder of images and name each file after its image"
    )
    check(origin is not None, files[0].parent, problem, remedy)
    _log.warning("%s: %s, so the files are placed by their numbers", files[0].parent, gap)
    by_number = dict(zip(numbers, files, strict=True))
    return [by_number.get(frame + origin) for frame in index[:-1]]
