"""The names of images and videos. Planning uses this, so it has no third-party imports."""

import os
import re
import unicodedata
from collections.abc import Sequence
from itertools import pairwise
from pathlib import Path, PurePath

from flowpose.io.storage.atomic import hash_file, hash_named_files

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
    ".mxf",
    ".ogv",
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
    """Name the results of a video or a folder: as its file, without the suffix."""
    name = drop_suffix(Path(os.path.normpath(Path(video).absolute()))).name
    return trim_name(name.lstrip("."))


def trim_name(name: str) -> str:
    """Remove the dots and spaces at the end of a name, because Windows allows none in a folder."""
    return name.rstrip(". ") or "video"


def fold_name(name: str) -> str:
    """Reduce a name to a form that is equal for all the spellings that may mean the same file.

    Windows and macOS ignore the case of names. macOS may store "é" as an "e" and an accent, and
    Windows also separates folders with backslashes.
    """
    return unicodedata.normalize("NFD", name).casefold().replace("\\", "/")


def name_sequence(video: Path | str) -> str:
    """Do the same without the characters that Snakemake cannot use."""
    name = re.sub(r"[^\w. -]", "_", unicodedata.normalize("NFC", name_video(video))).lstrip(". -")
    return name or "video"


def list_files(folder: Path | str) -> list[Path]:
    """List what a folder has, without hidden files, and sorted by the numbers in the names."""
    return sorted(Path(folder).glob("[!.]*"), key=natural_sort_key)


def list_frames(video: Path) -> list[Path]:
    """List the images of a folder, or else the path itself."""
    return list(filter(is_image_file, list_files(video))) or [video]


def hash_video(video: Path) -> str:
    """Compute the SHA-256 of a video file, or of the names and contents of a folder's images."""
    return hash_named_files(list_frames(video)) if video.is_dir() else hash_file(video)


def find_break(images: Sequence[Path]) -> str:
    """Say where the names of sorted images leave one even sequence. It is empty if they do not."""
    steps = [_find_step(*pair) for pair in pairwise(images)]
    for n, step in enumerate(steps):
        if step is None or step != steps[0]:
            order = f"{images[n + 1].name} follows {images[n].name}"
            return f"its images are not numbered evenly: {order}"
    return ""


def _find_step(first: Path, second: Path) -> tuple[int, int] | None:
    """Find which number in a name grows first, and by how much. The text must stay the same."""
    old, new = (re.split(r"(\d+)", path.stem) for path in (first, second))
    if old[::2] != new[::2]:
        return None
    changes = (int(b) - int(a) for a, b in zip(old[1::2], new[1::2], strict=True))
    return next(((n, change) for n, change in enumerate(changes) if change), None)


def drop_suffix(path: PurePath) -> PurePath:
    """Remove the suffix of a video. Any other stays."""
    return path.with_suffix("") if path.suffix.lower() in VIDEO_SUFFIXES else path
