"""Recognising and sorting image files. Planning uses this, so it has no third-party imports."""

import re
from collections.abc import Sequence
from pathlib import Path

from flowpose.errors import check

IMAGE_SUFFIXES = (".bmp", ".jpeg", ".jpg", ".png", ".tif", ".tiff", ".webp")


def is_image_file(path: Path) -> bool:
    """Recognise an image file by its suffix, in any case.

    Args:
        path: The file, which need not exist.

    Returns:
        Whether the suffix is one of `IMAGE_SUFFIXES`.
    """
    return path.suffix.lower() in IMAGE_SUFFIXES


def natural_sort_key(path: Path) -> tuple[list[int | str], str]:
    """Make a key that sorts file names by the numbers in them: 10 after 9.

    Args:
        path: The file. Only its name counts.

    Returns:
        The name split into text and numbers, and the name itself to break ties.
    """
    # Text and numbers alternate, so Python never compares one with the other.
    tokens = re.split(r"(\d+)", path.name.lower())
    return [int(token) if n % 2 else token for n, token in enumerate(tokens)], path.name


def name_views(videos: Sequence[Path | str]) -> list[str]:
    """Name the views of a sequence after their files.

    Args:
        videos: Videos, or folders of images.

    Returns:
        Their names without the suffix. If two are the same, all begin with that of their folder.

    Raises:
        InputError: Even then, two are the same.

    Example:
        >>> name_views(["left/IMG_1.MOV", "right/IMG_1.MOV"])
        ['left IMG_1', 'right IMG_1']
    """
    paths = [Path(video) for video in videos]
    names = [path.name if path.is_dir() else path.stem for path in paths]
    if len(set(names)) < len(names):
        names = [f"{p.parent.name} {name}".strip() for p, name in zip(paths, names, strict=True)]
    for path, name in zip(paths, names, strict=True):
        remedy = "give each video only once, and give it a name of its own"
        check(names.count(name) == 1, f"views: {path}", "another view has this name", remedy)
    return names
