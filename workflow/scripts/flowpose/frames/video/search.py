"""Find the videos in a folder, and give each one a unique name for its results.

A folder of consecutively numbered images counts as a video too. Snakemake imports this module while
it plans the jobs, so it must not import third-party packages.
"""

import logging
import os
from collections.abc import Collection, Iterable
from pathlib import Path

from flowpose._utils.messages import name_some
from flowpose.errors import InputError, check
from flowpose.frames.video.file_names import (
    VIDEO_SUFFIXES,
    drop_suffix,
    fold_name,
    is_image_file,
    list_files,
    list_frames,
    name_sequence,
    name_video,
    trim_name,
)
from flowpose.io.frame_order import find_break
from flowpose.io.storage.result_folder import ResultFolder

# A subfolder with fewer images than this is not taken for the frames of a video.
_MIN_FRAMES = 3

_log = logging.getLogger(__name__)


def list_sequences(path: Path | str) -> dict[str, str]:
    """List the videos directly in a folder, under names that Snakemake can use in paths.

    Args:
        path: A folder of videos, whose subfolders are not searched. A single video file, or a
            folder of evenly numbered images, gives one entry.

    Returns:
        The path of each video, by its name: the file name without the suffix, and with special
        characters replaced by underscores.

    Raises:
        InputError: The folder has no video, or two videos would get the same name.
    """
    videos = _find_videos(path, deep=False, sequences=[])
    return _collect_names((name_sequence(video), video) for video in videos)


def find_nested_videos(folder: Path, ignored: Collection[Path] = ()) -> list[Path]:
    """Find the subfolders with videos, which `list_sequences` leaves out.

    Args:
        folder: A folder of videos.
        ignored: Resolved folders that are not searched, such as that of the results.

    Returns:
        For each such subfolder, its first video file or folder of images at any depth.
    """
    subfolders = [path for path in list_files(folder) if path.is_dir()]
    seen = {folder.resolve(), *ignored}
    return list(filter(None, (_find_first_video(path, seen) for path in subfolders)))


def _find_first_video(folder: Path, seen: set[Path]) -> Path | None:
    """Find one video in or below a folder. `seen` grows by each searched one, to end at a loop."""
    if folder.resolve() in seen:
        return None
    seen.add(folder.resolve())
    paths = list_files(folder)
    if video := next((path for path in paths if path.suffix.lower() in VIDEO_SUFFIXES), None):
        return video
    if sum(map(is_image_file, paths)) >= _MIN_FRAMES:
        return folder
    below = (_find_first_video(path, seen) for path in paths if path.is_dir())
    return next(filter(None, below), None)


def list_videos(*paths: Path | str, fps: object = None) -> dict[str, str]:
    """Find all videos in files and folders, and give each one a name for its results.

    Folders are searched recursively. A folder that has no videos counts as a video itself if its
    images are numbered evenly, such as `001.jpg`, `002.jpg`, `003.jpg`. Hidden files and flowpose's
    own results are ignored, and other skipped files are reported in a warning. Pass the result, or
    a subset of it, to `extract_videos`.

    Args:
        *paths: Video files, or folders that contain videos at any depth.
        fps: The frame rate that you will pass to `extract_videos`, if any. It does not affect the
            returned list, and serves only for the check described under Raises.

    Returns:
        The path of each video, by its name. The name is the path below the searched folder without
        the suffix, such as `golf/a` for `ucf101/golf/a.avi`. With several `paths`, each name begins
        with the name of its searched folder.

    Raises:
        InputError: A folder has no video, two videos would get the same name, or a file name is not
            valid UTF-8. Also raised if `fps` is given but all folders of images were skipped,
            because `fps` would then only change the speed of the video files.

    Examples:
        >>> import tempfile
        >>> from pathlib import Path
        >>> from flowpose import steps
        >>> with tempfile.TemporaryDirectory() as folder:
        ...     Path(folder, "golf").mkdir()
        ...     Path(folder, "golf/a.avi").touch()
        ...     Path(folder, "golf/b.mp4").touch()
        ...     videos = steps.list_videos(folder)
        >>> list(videos)
        ['golf/a', 'golf/b']
        >>> Path(videos["golf/a"]).name
        'a.avi'
    """
    named, sequences = [], list[Path]()
    for path in paths:
        for video in _find_videos(path, deep=True, sequences=sequences):
            below = drop_suffix(Path(video).relative_to(path)).parts
            parts = below if below and len(paths) == 1 else (name_video(path), *below)
            is_text = video.encode(errors="replace").decode() == video
            check(is_text, repr(video), "the file's name is not in UTF-8", "rename the file")
            named.append(("/".join(map(trim_name, parts)), video))
    if fps and sequences and not any(Path(video).is_dir() for _, video in named):
        problem = f"the images in {sequences[0]} are skipped, so fps would only retime video files"
        check(False, "fps", problem, "leave fps out, or move these images to a folder of their own")
    return _collect_names(named)


def _find_videos(path: Path | str, *, deep: bool, sequences: list[Path]) -> list[str]:
    """List the paths of the videos in a folder. For a file, return only that file's path.

    A folder that has only evenly numbered images (001.jpg, 002.jpg, ...) counts as one video.

    Args:
        path: A video file or a folder.
        deep: Whether to search subfolders too, and to warn about skipped files.
        sequences: A list that this function fills, for the caller's error messages. It gets the
            folders whose images look like video frames but were skipped, for example because of
            uneven numbering.

    Raises:
        InputError: The folder has neither videos nor evenly numbered images.
    """
    if not Path(path).is_dir():
        return [str(path)]
    skipped: list[Path] = []
    videos = _search(Path(path), deep, skipped, sequences)
    if not videos:
        images = list_frames(Path(path))
        if images == [Path(path)]:
            nested = [] if deep else find_nested_videos(Path(path))
            names = list(map(str, nested))
            advice = f"a study does not search subfolders, so name the one of {name_some(names)}"
            problem = "a folder without images or videos"
            raise InputError(f"{path}: {problem} ({advice if nested else 'check the path'})")
        problem = find_break(images)
        check(not problem, path, problem, "keep only the frames in the folder, numbered evenly")
        skipped = sorted(set(skipped) - set(images))
    if deep and skipped:
        examples = list({file.suffix: str(file) for file in skipped}.values())
        message = "%s: files that are not videos are skipped, %d in all, such as %s"
        _log.warning(message, path, len(skipped), name_some(examples))
    return list(map(str, videos)) or [str(path)]


def _search(
    folder: Path,
    deep: bool,
    skipped: list[Path],
    sequences: list[Path],
    above: tuple[Path, ...] = (),
) -> list[Path]:
    """Collect the video files in a folder, and the subfolders of images that count as videos.

    A subfolder counts as a video if it has at least three evenly numbered images and no videos.
    Hidden files and flowpose's own results are ignored.

    Args:
        folder: The folder to search.
        deep: Whether to search the subfolders recursively.
        skipped: An output list, to which the files that are not videos are appended.
        sequences: An output list, to which the folders are appended whose images look like video
            frames, but are numbered unevenly or lie beside videos.
        above: The resolved folders that the recursion has passed through, to detect circular links.
    """
    entries, above = ResultFolder(folder).entries.values(), (*above, folder.resolve())
    own = {file.partition("/")[0] for entry in entries for file in entry.files}
    videos, images = [], []
    for path in (path for path in list_files(folder) if path.name not in own):
        if is_image_file(path):
            images.append(path)
        elif path.suffix.lower() in VIDEO_SUFFIXES:
            videos.append(path)
        elif not deep or path.is_file():
            skipped.append(path)
        elif not (path.is_dir() and os.access(path, os.R_OK | os.X_OK)):
            _log.warning("%s is skipped, as it cannot be read (check its permissions)", path)
        elif path.is_symlink() and (path.resolve() in above or path.resolve().parent == above[-1]):
            _log.warning("%s is skipped, as it is only a link to %s", path, path.readlink())
        else:
            videos += _search(path, deep, skipped, sequences, above)
    # An image with the name of a video is its thumbnail.
    are_frames = len({image.stem for image in images} - {v.stem for v in videos}) >= _MIN_FRAMES
    if not are_frames or not (videos or above[1:]):
        skipped += images
    elif problem := "its images are beside videos" if videos else find_break(images):
        _log.warning("%s is not read as a video, as %s", folder, problem)
        sequences.append(folder)
    else:
        return [folder]
    return videos


def _collect_names(videos: Iterable[tuple[str, str]]) -> dict[str, str]:
    """Turn (name, video path) pairs into a dictionary, and raise an InputError if two names clash.

    Each name becomes a folder of results. Names that differ only in case, as for `A.mp4` and
    `a.mov`, clash even on Linux, because the results may be stored on or copied to a
    case-insensitive disk.
    """
    named: dict[str, tuple[str, str]] = {}
    for name, video in videos:
        if earlier := named.get(fold_name(name)):
            problem = f"the results of both videos would be in the same folder, {name!r}"
            check(False, f"{earlier[1]} and {video}", problem, "rename one of the videos")
        named[fold_name(name)] = name, video
    return dict(named.values())
