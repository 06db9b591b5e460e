"""Finding the videos in a folder. Planning uses this, so it has no third-party imports."""

import logging
import os
from collections.abc import Iterable
from pathlib import Path

from flowpose._utils.messages import name_some
from flowpose.errors import check
from flowpose.io.storage.result_folder import ResultFolder
from flowpose.io.video.file_names import (
    VIDEO_SUFFIXES,
    drop_suffix,
    find_break,
    fold_name,
    is_image_file,
    list_files,
    list_frames,
    name_sequence,
    name_video,
    trim_name,
)

# Fewer images than this are only pictures.
_MIN_FRAMES = 3

_log = logging.getLogger(__name__)


def list_sequences(path: Path | str) -> dict[str, str]:
    """List a video, or those in a folder, by names that Snakemake can use.

    Raises:
        InputError: The folder has no video, or two videos have the same name.
    """
    videos = _find_videos(path, deep=False, sequences=[])
    return _collect_names((name_sequence(video), video) for video in videos)


def list_videos(*paths: Path | str, fps: object = None) -> dict[str, str]:
    """List videos by the names of their results, such as `golf/a` for `ucf101/golf/a.avi`.

    Args:
        *paths: Videos, or folders with videos at any depth. A folder without videos is one itself
            if the names of its images form one even sequence. Hidden files and our own results
            are skipped, and a warning names all else. If there are several paths, the names
            begin with that of their folder.
        fps: That of the settings, if any.

    Raises:
        InputError: A folder has no video, or two videos have the same name. Or a name is not
            valid text. Or `fps` may be meant for images that are skipped.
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
    if not Path(path).is_dir():
        return [str(path)]
    skipped: list[Path] = []
    videos = _search(Path(path), deep, skipped, sequences)
    if not videos:
        images = list_frames(Path(path))
        check(images != [Path(path)], path, "a folder without images or videos")
        problem = find_break(images)
        check(not problem, path, problem, "put only the frames into it, and number them evenly")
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
    """List the videos in a folder, or a subfolder that is one.

    Args:
        skipped: Gets the other files.
        sequences: Gets the folders whose images look like frames, but are skipped.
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
            _log.warning("%s is skipped, as it cannot be read", path)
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
    """Make a dictionary of pairs of a name and a video, unless two would share a folder of results.

    That includes `A.mp4` and `a.mov`, even on Linux: the results may be on a disk that ignores the
    case of names, or be copied to one.
    """
    named: dict[str, tuple[str, str]] = {}
    for name, video in videos:
        if earlier := named.get(fold_name(name)):
            problem = f"the results of both videos would be in the same folder, {name!r}"
            check(False, f"{earlier[1]} and {video}", problem, "rename one of the videos")
        named[fold_name(name)] = name, video
    return dict(named.values())
