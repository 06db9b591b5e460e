"""The files and folders that the config names: do they exist, and have they changed?"""

import hashlib
import os
import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from difflib import get_close_matches
from functools import cache
from pathlib import Path

from flowpose.errors import InputError, check
from flowpose.storage.atomic import sha256
from flowpose.storage.provenance import read_records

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
# Only this much of a video is hashed, at its beginning and at its end, where its index is. Other
# files are hashed in full: they are smaller, and may be corrected anywhere.
_END_BYTES = 2**17


@contextmanager
def exit_on_input_error() -> Iterator[None]:
    """End the run with the message of an InputError, without a traceback."""
    try:
        yield
    except InputError as error:
        # In an input function, Snakemake would ignore an exception if there are results already.
        sys.exit(str(error))


@cache
def was_read(path: str, results: str) -> bool:
    """Tell whether a result in a folder was made from a path, which may have been deleted since."""
    sources = {source for record in read_records(results) for source in record.inputs}
    return any(Path(source).is_relative_to(path) for source in sources)


def suggest_path(path: str) -> str:
    """Suggest a similar name for a missing path, or else name the folder that was searched."""
    missing = Path(path)
    while not missing.parent.exists():
        missing = missing.parent
    folder = missing.parent
    names = [other.name for other in folder.iterdir()] if folder.is_dir() else []
    similar = get_close_matches(missing.name, names, n=1, cutoff=0.5)
    return f"did you mean {folder / similar[0]}?" if similar else f"not in {folder.absolute()}"


def digest_files(paths: Iterable[str]) -> str:
    """Hash the names and contents of files, also of those in folders."""
    files = [
        str(file)
        for path in paths
        for file in (sorted(Path(path).rglob("[!.]*")) if Path(path).is_dir() else [path])
    ]
    lines = [f"{file} {_content_digest(file)}" for file in files]
    return hashlib.sha256("\n".join(lines).encode()).hexdigest()[:12]


@cache
def _content_digest(path: str) -> str:
    """A digest of a file, or of a video's size and ends; empty if there is no file to read."""
    try:
        if Path(path).suffix.lower() not in VIDEO_SUFFIXES:
            return sha256(path)
        with Path(path).open("rb") as stream:
            start = stream.read(_END_BYTES)
            size = stream.seek(0, os.SEEK_END)
            stream.seek(max(len(start), size - _END_BYTES))
            return hashlib.sha256(b"%d " % size + start + stream.read()).hexdigest()
    except OSError:
        return ""


@cache
def check_same_video(video: str, results: str) -> None:
    """Check that a folder of results has none of another video with the same file name.

    Raises:
        InputError: The results of another video would be replaced.
    """
    for record in read_records(results):
        earlier_video = record.parameters.get("video", video)
        if earlier_video != video and Path(video).exists():
            check(
                record.inputs.get(str(earlier_video)) == sha256(video),
                video,
                f"its results would replace those of {earlier_video} in {results}: "
                "both videos have the same name",
                "rename the file, add dataset=NAME to --config, or delete the folder",
            )
