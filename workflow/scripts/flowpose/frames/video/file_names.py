"""Recognise the files of videos and images by their names and content, and name their results.

Snakemake imports this module while it plans the jobs, so it must not import third-party packages.
"""

import hashlib
import os
import re
import unicodedata
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path, PurePath

from flowpose.io.frame_order import natural_sort_key, sort_frames
from flowpose.io.storage.hashes import hash_file, hash_folder

# The fingerprint is computed whenever a video is opened, so only samples are read. The sizes of two
# compressed videos, and nearly all of their bytes, differ even if their images are very similar.
_N_SAMPLES, _SAMPLE_BYTES = 16, 8192

IMAGE_SUFFIXES = (".bmp", ".jpeg", ".jpg", ".pgm", ".png", ".pnm", ".ppm", ".tif", ".tiff", ".webp")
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
    # macOS keeps its metadata in files that begin with "._", and in __MACOSX of a zip file.
    paths = (path for path in Path(folder).glob("[!.]*") if path.name != "__MACOSX")
    return sorted(paths, key=natural_sort_key)


def list_images(folder: Path) -> list[Path]:
    """List the images of a folder in the order of the frames."""
    return sort_frames(filter(is_image_file, list_files(folder)))


def list_frames(video: Path) -> list[Path]:
    """List the files that make up a video: a folder's images in frame order, or the video file.

    For a path that is not a folder with images, the list contains only the path itself.
    """
    return list_images(video) or [video]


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
        return hash_folder(video, list_images(video), cache)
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


def drop_suffix(path: PurePath) -> PurePath:
    """Remove a video suffix such as .mp4 from a path, and leave any other suffix in place."""
    return path.with_suffix("") if path.suffix.lower() in VIDEO_SUFFIXES else path
