"""The names of image files. Planning uses this module, so it imports no other packages."""

import re
from pathlib import Path

IMAGE_SUFFIXES = (".bmp", ".jpeg", ".jpg", ".png", ".tif", ".tiff", ".webp")


def is_image_file(path: Path) -> bool:
    """Whether a file has the suffix of an image."""
    return path.suffix.lower() in IMAGE_SUFFIXES


def natural_sort_key(path: Path) -> tuple[list[int | str], str]:
    """A key that sorts file names by the numbers in them: 10 after 9."""
    # Text and numbers alternate, so Python never compares one with the other.
    parts = re.split(r"(\d+)", path.name.lower())
    return [int(part) if n % 2 else part for n, part in enumerate(parts)], path.name
