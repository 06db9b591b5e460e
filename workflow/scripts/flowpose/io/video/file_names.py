"""The names of images and videos. Planning uses this, so it has no third-party imports."""

import re
from pathlib import Path

IMAGE_SUFFIXES = (".bmp", ".jpeg", ".jpg", ".png", ".tif", ".tiff", ".webp")
VIDEO_SUFFIXES = (
    ".3gp",
    ".avi",
    ".gif",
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
