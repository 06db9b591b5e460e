"""Recognise the files of videos and images by their names and content, and name their results.

Snakemake imports this module while it plans the jobs, so it must not import third-party packages.
"""

import hashlib
import os
import re
import unicodedata
from collections.abc import Sequence
from contextlib import suppress
from itertools import pairwise
from pathlib import Path, PurePath

from flowpose.errors import Message
from flowpose.io.storage.hashes import hash_file, hash_folder

# The fingerprint is computed whenever a video is opened, so only samples are read. The sizes of two
# compressed videos, and nearly all of their bytes, differ even if their images are very similar.
_N_SAMPLES, _SAMPLE_BYTES = 16, 8192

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
    """Check whether a path has an image suffix such as .png or .JPG. The file need not exist."""
    return path.suffix.lower() in IMAGE_SUFFIXES


def natural_sort_key(path: Path) -> tuple[list[int | str], str]:
    """Make a sort key that orders file names by their numbers, so "9.png" precedes "10.png"."""
    # Text and numbers alternate, so Python never compares one with the other.
    tokens = re.split(r"(\d+)", path.name.lower())
    return [int(token) if n % 2 else token for n, token in enumerate(tokens)], path.name


def name_video(video: Path | str) -> str:
    """Derive the name for a video's results from its path: "walk" for "clips/walk.mp4".

    Args:
        video: A video file or a folder of images.

    Returns:
        The last component of the path, without a video suffix, leading dots, or trailing dots and
        spaces.
    """
    name = drop_suffix(Path(os.path.normpath(Path(video).absolute()))).name
    return trim_name(name.lstrip("."))


def trim_name(name: str) -> str:
    """Strip trailing dots and spaces from a name, because Windows forbids them in folder names.

    If nothing remains, the result is "video".
    """
    return name.rstrip(". ") or "video"


def fold_name(name: str) -> str:
    """Normalise a file name, so that all spellings that may refer to the same file compare equal.

    Windows and macOS ignore the case of names, macOS may store "é" as an "e" plus a separate
    accent, and Windows also separates folders with backslashes. The result removes these
    differences, and is meant only for comparisons.
    """
    return unicodedata.normalize("NFD", name).casefold().replace("\\", "/")


def name_sequence(video: Path | str) -> str:
    """Derive a name from a video's path that is safe to use in the file paths of Snakemake rules.

    For example, "clips/a(1).mp4" gives "a_1_".

    Args:
        video: A video file or a folder of images.

    Returns:
        The file name without its video suffix. Each character other than letters, digits, dots,
        spaces and hyphens is replaced by an underscore, and leading dots, spaces and hyphens are
        removed.
    """
    name = re.sub(r"[^\w. -]", "_", unicodedata.normalize("NFC", name_video(video))).lstrip(". -")
    return name or "video"


def list_files(folder: Path | str) -> list[Path]:
    """List the non-hidden files and subfolders of a folder in natural order (9 before 10)."""
    return sorted(Path(folder).glob("[!.]*"), key=natural_sort_key)


def list_frames(video: Path) -> list[Path]:
    """List the files that make up a video: a folder's images in frame order, or the video file.

    For a path that is not a folder with images, the list contains only the path itself.
    """
    return list(filter(is_image_file, list_files(video))) or [video]


def hash_video(video: Path, cache: Path | None = None) -> str:
    """Hash every byte of a video with SHA-256, to decide whether cached results are still valid.

    This detects any edit, but has to read the whole video. `fingerprint_video` is a faster
    alternative that reads only a few parts of it.

    Args:
        video: A video file, or a folder of images. For a folder, the hash covers the names and the
            contents of its images.
        cache: A folder that keeps the hash for other processes, as in `hash_file`.

    Returns:
        The hash as 64 hexadecimal digits, or an empty string if the path does not exist.
    """
    if video.is_dir():
        return hash_folder(video, list(filter(is_image_file, list_files(video))), cache)
    return hash_file(video, cache)


def fingerprint_video(files: Sequence[Path], rotate: int) -> str:
    """Compute a short, fast hash that identifies a video by samples of its bytes.

    The fingerprint is stored in result files and exports, so that keypoints that are read back in
    can be matched to their video. A renamed copy has the same fingerprint, whereas a re-encoded or
    differently rotated video has another one.

    Since this runs whenever a video is opened, it reads only the file sizes and about 16 samples of
    8 kB per file, and can miss a small edit. To decide whether cached results are still valid, use
    `hash_video`, which reads every byte.

    Args:
        files: The video file as a list of one path, or all images of a folder in frame order. Of a
            long list of images, only an evenly spaced subset is read.
        rotate: The angle in degrees by which the user has asked to rotate the video. It is part of
            the hash, because keypoints from one rotation do not fit another.

    Returns:
        The fingerprint as 16 hexadecimal digits.
    """
    digest = hashlib.sha256(str(rotate).encode())
    for file in files[:: max(1, len(files) // _N_SAMPLES)]:
        # The decoder reports a file that cannot be read, if that frame is used at all.
        with suppress(OSError), file.open("rb") as stream:
            size = file.stat().st_size
            digest.update(str(size).encode())
            for start in range(0, size, max(_SAMPLE_BYTES, size // _N_SAMPLES)):
                stream.seek(start)
                digest.update(stream.read(_SAMPLE_BYTES))
    return digest.hexdigest()[:16]


def find_break(images: Sequence[Path]) -> Message:
    """Find the first irregularity in the numbering of image files, such as a missing frame.

    In a regular numbering, the names have the same text, and a counter grows in equal steps, as in
    `f5.png`, `f10.png`, `f15.png`. If several numbers in a name change, the first is the counter.

    Args:
        images: The image files, sorted by their numbers.

    Returns:
        A text for a message, such as "its images are not numbered evenly: f7.png follows f5.png".
        It is empty if the numbering is regular.
    """
    steps = [_find_step(*pair) for pair in pairwise(images)]
    for n, step in enumerate(steps):
        if step is None or step != steps[0]:
            order = f"{images[n + 1].name} follows {images[n].name}"
            return f"its images are not numbered evenly: {order}"
    return ""


def _find_step(first: Path, second: Path) -> tuple[int, int] | None:
    """Find which number differs first between two file names, and by how much.

    Returns:
        The position of that number among the numbers in the name, and its increase. For "cam1_10"
        and "cam1_15", this is (1, 5). None if the names differ in their text, or in no number.
    """
    old, new = (re.split(r"(\d+)", path.stem) for path in (first, second))
    if old[::2] != new[::2]:
        return None
    changes = (int(b) - int(a) for a, b in zip(old[1::2], new[1::2], strict=True))
    return next(((n, change) for n, change in enumerate(changes) if change), None)


def drop_suffix(path: PurePath) -> PurePath:
    """Remove a video suffix such as .mp4 from a path, and leave any other suffix in place."""
    return path.with_suffix("") if path.suffix.lower() in VIDEO_SUFFIXES else path
