"""The names of images and videos. Planning uses this, so it has no third-party imports."""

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
# A subfolder with fewer images is not taken for a video.
_MIN_IMAGES = 3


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
    """
    named = []
    for path in paths:
        for video in _find_videos(path, deep=True):
            below = _drop_suffix(Path(video).relative_to(path)).parts
            parts = below if below and len(paths) == 1 else (name_video(path), *below)
            named.append(("/".join(parts), video))
    return _collect_names(named)


def _find_videos(path: Path | str, *, deep: bool) -> list[str]:
    videos = _search(Path(path), deep) if Path(path).is_dir() else [Path(path)]
    check(videos, path, "a folder without images or videos")
    return [str(path if video == Path(path) else video) for video in videos]


def _search(folder: Path, deep: bool, above: tuple[Path, ...] = ()) -> list[Path]:
    """List the videos in a folder, or the folder itself if it has more images."""
    # A link may lead back to a folder above.
    if folder.resolve() in above or (above and (folder / ".flowpose").exists()):
        return []
    videos, n_images = [], 0
    for path in list_files(folder):
        if is_image_file(path):
            n_images += 1
        elif path.suffix.lower() in VIDEO_SUFFIXES:
            videos.append(path)
        elif deep and path.is_dir():
            videos += _search(path, deep, (*above, folder.resolve()))
    has_only_pictures = above and n_images < _MIN_IMAGES
    return videos if len(videos) >= n_images or has_only_pictures else [folder]


def _collect_names(videos: Iterable[tuple[str, str]]) -> dict[str, str]:
    named: dict[str, str] = {}
    for name, video in videos:
        where = f"{named.get(name)} and {video}"
        check(name not in named, where, f"both would have the name {name!r}", "rename one")
        named[name] = video
    return named


def _drop_suffix(path: Path) -> Path:
    return path.with_suffix("") if path.suffix.lower() in VIDEO_SUFFIXES else path
