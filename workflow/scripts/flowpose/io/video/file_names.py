"""The names of images and videos. Planning uses this, so it has no third-party imports."""

import logging
import os
import re
import unicodedata
from collections.abc import Iterable
from pathlib import Path

from flowpose.errors import check

IMAGE_SUFFIXES = (".bmp", ".jpeg", ".jpg", ".png", ".tif", ".tiff", ".webp")
VIDEO_SUFFIXES = (
    ".3gp",
    ".avi",
    ".flv",
    ".gif",
    ".m2ts",
    ".m4v",
    ".mkv",
    ".mov",
    ".mp4",
    ".mpeg",
    ".mpg",
    ".mts",
    ".ts",
    ".webm",
    ".wmv",
)
# A subfolder needs more images than this to be a video.
_MAX_PICTURES = 2
# A warning names one skipped file for each of this many suffixes.
_MAX_EXAMPLES = 5


def is_image_file(path: Path) -> bool:
    """Recognise an image file by its suffix, in upper or lower case. It need not exist."""
    return path.suffix.lower() in IMAGE_SUFFIXES


def natural_sort_key(path: Path) -> tuple[list[int | str], str]:
    """Make a key that sorts file names by the numbers in them: 10 after 9."""
    # Text and numbers alternate, so Python never compares one with the other.
    tokens = re.split(r"(\d+)", path.name.lower())
    return [int(token) if n % 2 else token for n, token in enumerate(tokens)], path.name


def name_video(video: Path | str) -> str:
    """Name the results of a video or a folder: as its file, without the suffix."""
    return _drop_suffix(Path(os.path.normpath(Path(video).absolute()))).name.lstrip(".") or "video"


def name_sequence(video: Path | str) -> str:
    """Do the same without the characters that Snakemake cannot use."""
    name = re.sub(r"[^\w. -]", "_", unicodedata.normalize("NFC", name_video(video))).lstrip(". -")
    return name or "video"


def list_files(folder: Path | str) -> list[Path]:
    """List what a folder has, without hidden files, and sorted by the numbers in the names."""
    return sorted(Path(folder).glob("[!.]*"), key=natural_sort_key)


def list_sequences(path: Path | str) -> dict[str, str]:
    """List a video, or those in a folder, by names that Snakemake can use.

    Raises:
        InputError: The folder has neither images nor videos, or two videos have the same name.
    """
    return _collect_names((name_sequence(video), video) for video in _find_videos(path, deep=False))


def list_videos(*paths: Path | str) -> dict[str, str]:
    """List videos by the names of their results, such as `golf/a` for `ucf101/golf/a.avi`.

    Args:
        *paths: Videos, or folders with videos at any depth. A folder that has mostly images is
            one video. Hidden folders and our own results are skipped. If there are several
            paths, the names begin with that of their folder.

    Raises:
        InputError: A folder has neither images nor videos, or two videos have the same name.
            Or a name is not valid text.
    """
    named = []
    for path in paths:
        for video in _find_videos(path, deep=True):
            below = _drop_suffix(Path(video).relative_to(path)).parts
            parts = below if below and len(paths) == 1 else (name_video(path), *below)
            is_text = video.encode(errors="replace").decode() == video
            check(is_text, repr(video), "its name is not in UTF-8", "rename it")
            named.append(("/".join(parts), video))
    return _collect_names(named)


def _find_videos(path: Path | str, *, deep: bool) -> list[str]:
    skipped: list[Path] = []
    videos = _search(Path(path), deep, skipped) if Path(path).is_dir() else [Path(path)]
    check(videos, path, "a folder without images or videos")
    if videos == [Path(path)]:
        return [str(path)]
    if deep and skipped:
        examples = list({file.suffix: str(file) for file in skipped}.values())[:_MAX_EXAMPLES]
        message = "%s: other files are skipped, %d in all, such as %s"
        logging.getLogger(__name__).warning(message, path, len(skipped), ", ".join(examples))
    return list(map(str, videos))


def _search(
    folder: Path, deep: bool, skipped: list[Path], above: tuple[Path, ...] = ()
) -> list[Path]:
    """List the videos in a folder, or the folder itself if it is one. Add the rest to `skipped`."""
    has_results = above and (folder / ".flowpose/shots.csv.json").exists()
    # A link may lead back to a folder above.
    if has_results or folder.resolve() in above:
        return []
    videos, images = [], []
    for path in list_files(folder):
        if is_image_file(path):
            images.append(path)
        elif path.suffix.lower() in VIDEO_SUFFIXES:
            videos.append(path)
        elif deep and path.is_dir() and os.access(path, os.R_OK | os.X_OK):
            videos += _search(path, deep, skipped, (*above, folder.resolve()))
        else:
            skipped.append(path)
    # Beside several video files, images are their thumbnails.
    n_files = sum(video.suffix.lower() in VIDEO_SUFFIXES for video in videos)
    if n_files < 2 and len(images) > max(len(videos), _MAX_PICTURES if above else 0):
        skipped += videos
        return [folder]
    skipped += images
    return videos


def _collect_names(videos: Iterable[tuple[str, str]]) -> dict[str, str]:
    named: dict[str, str] = {}
    for name, video in videos:
        where = f"{named.get(name)} and {video}"
        check(name not in named, where, f"both would have the name {name!r}", "rename one")
        named[name] = video
    return named


def _drop_suffix(path: Path) -> Path:
    return path.with_suffix("") if path.suffix.lower() in VIDEO_SUFFIXES else path
