"""The names of images and videos. Planning uses this, so it has no third-party imports."""

import os
import re
import unicodedata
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


def is_image_file(path: Path) -> bool:
    """Recognise an image file by its suffix, in upper or lower case. It need not exist."""
    return path.suffix.lower() in IMAGE_SUFFIXES


def natural_sort_key(path: Path) -> tuple[list[int | str], str]:
    """Make a key that sorts file names by the numbers in them: 10 after 9."""
    # Text and numbers alternate, so Python never compares one with the other.
    tokens = re.split(r"(\d+)", path.name.lower())
    return [int(token) if n % 2 else token for n, token in enumerate(tokens)], path.name


def name_video(video: Path | str) -> str:
    """Name the results of a video or a folder, without its suffix and without unsafe characters."""
    path = Path(os.path.normpath(Path(video).absolute()))
    name = path.stem if path.suffix.lower() in VIDEO_SUFFIXES else path.name
    name = re.sub(r"[^\w. -]", "_", unicodedata.normalize("NFC", name)).lstrip(". -")
    return name or "video"


def list_files(folder: Path | str) -> list[Path]:
    """List what a folder has, without hidden files, and sorted by the numbers in the names."""
    return sorted(Path(folder).glob("[!.]*"), key=natural_sort_key)


def list_videos(*paths: Path | str) -> dict[str, str]:
    """List videos by the names of their results.

    Args:
        *paths: Videos, or folders of videos. A folder that has mostly images is one video.

    Raises:
        InputError: A folder has neither images nor videos, or two videos have the same name.
    """
    named: dict[str, str] = {}
    for path in paths:
        files = list_files(path)
        videos = [file for file in files if file.suffix.lower() in VIDEO_SUFFIXES]
        n_images = sum(map(is_image_file, files))
        is_empty = Path(path).is_dir() and not (videos or n_images)
        check(not is_empty, path, "a folder without images or videos")
        for video in videos if len(videos) >= max(n_images, 1) else [path]:
            name = name_video(video)
            where = f"{named.get(name)} and {video}"
            check(name not in named, where, f"both would have the name {name!r}", "rename one")
            named[name] = str(video)
    return named
