"""Match the files of a folder of flows or masks to the selected frames of a video.

A file is never taken for another frame because one before it is missing. Its name places it, or the
folder is refused.
"""

import logging
import re
from collections.abc import Sequence
from itertools import pairwise
from pathlib import Path

from flowpose.errors import check, format_count
from flowpose.geometry.frames import FramesHeader
from flowpose.io.frame_order import find_gap, read_counter

_log = logging.getLogger(__name__)


def select_pair_files(files: Sequence[Path], header: FramesHeader) -> Sequence[Path | None]:
    """Choose the flow file or occlusion mask for each pair of consecutive processed frames.

    The folder must have one of these layouts:

    1. The video is a folder of images, and each file is named like the first image of its pair.
    2. There is exactly one file for each processed pair.
    3. There is one file for each pair of the whole video.
    4. Each file is named after both frames of its pair, as flowpose's exports are.

    Layouts 1 and 3 require `frames.step: 1`. In layouts 2 and 3, files may be missing only if the
    numbers of the others show which frames they belong to.

    Args:
        files: All files of the folder, sorted by the numbers in their names.
        header: The numbers of the T video frames that are processed, and the video's properties.

    Returns:
        The file of each of the T-1 pairs, or None for a pair without a file.

    Raises:
        InputError: The files fit none of the layouts, or have a gap and cannot be placed.
    """
    is_dense = header.frame_range.step == 1
    matched = _match_by_name(files, header) or _match_by_pair(files, header)
    if matched := matched or _match_by_number(files, header, is_dense):
        return matched
    n_pairs, n_video_pairs = len(header.index) - 1, header.video.n_frames - 1
    if len(files) == n_video_pairs:
        # Counted from 1, such files may lack the first pair, and have one for the last frame.
        problem = f"the files begin with {files[0].name}, so the one before it may be missing"
        remedy = "add that file, or number the files from 0 or 1"
        check(read_counter(files)[:2] != [2, 3], files[0].parent, problem, remedy)
    if len(files) == n_pairs:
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
    return [files[frame] for frame in header.index[:-1].tolist()]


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
    if matched := _match_by_name(masks, header) or _match_by_number(masks, header, True):
        return matched
    n_used = len(header.index)
    if len(masks) == n_used:
        return masks[:-1]
    n_video = header.video.n_frames
    problem = f"found {format_count(len(masks), 'mask')} for {n_used} selected frames"
    remedy = f"give one for each selected frame, or one for each of the video's {n_video} frames"
    check(len(masks) == n_video, masks[0].parent, problem, remedy)
    return [masks[frame] for frame in header.index[:-1]]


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
    is_selection = ends in [(index[0], last) for last in index[-2:]] and set(numbers) <= set(index)
    if header.frame_range.step > 1 and is_selection:
        origin = 0
    problem = f"the files are not numbered evenly: {gap}"
    remedy = (
        "add the missing file, or remove the stray one. If only some pairs have a file, use a "
        "folder of images and name each file after its image"
    )
    check(origin is not None, files[0].parent, problem, remedy)
    _log.warning("%s: %s, so the files are placed by their numbers", files[0].parent, gap)
    by_number = dict(zip(numbers, files, strict=True))
    return [by_number.get(frame + origin) for frame in index[:-1]]
