"""Listing, checking and unpacking downloads.

`sha256sum --check` can read the manifests. Pooch's registry would not do: it splits names at their
spaces, and those of Human3.6M have some.
"""

import json
import logging
import shutil
import zipfile
import zlib
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

from flowpose.errors import FlowposeError, check
from flowpose.io.storage.atomic import sha256, write_text

# The manifest of a folder that was unpacked from a download.
FOLDER_MANIFEST = "FOLDER.sha256"


def write_manifest(manifest: Path, files: Iterable[Path]) -> None:
    """List files with their SHA-256. They must be in the manifest's folder or its subfolders."""
    names = sorted(file.relative_to(manifest.parent).as_posix() for file in files)
    lines = [f"{sha256(manifest.parent / name)}  {name}\n" for name in names]
    write_text(manifest, "".join(lines))


def locate_source(manifest: Path) -> Path:
    """Locate the file that says from where the files of a manifest were downloaded."""
    # It is beside their folder, so that it stays if a user deletes that to download them again.
    return manifest.parent.with_name(f".{manifest.parent.name}.source.json")


def has_other_source(manifest: Path, download: Mapping[str, str]) -> bool:
    """Tell whether the files came from another address. Files added by hand have none."""
    source = locate_source(manifest)
    return source.exists() and json.loads(source.read_bytes())["download"] != download


def _read_manifest(manifest: Path) -> dict[Path, str]:
    """Return the SHA-256 of each listed file, by path."""
    lines = (line.split("  ", 1) for line in manifest.read_text("utf-8").splitlines())
    return {manifest.parent / name: digest for digest, name in lines}


def check_folder(manifest: Path) -> None:
    """Verify the files of a manifest.

    Raises:
        InputError: A file is missing or has changed.
    """
    remedy = f"delete {manifest}, and run the same command again"
    for file, digest in _read_manifest(manifest).items():
        intact = file.is_file() and sha256(file) == digest
        check(intact, file, "the file is missing or changed since it was downloaded", remedy)


def unpack_download(manifest: Path, member: str, output: Path) -> None:
    """Unpack a file of a download, or a folder with a manifest of its own.

    Args:
        member: The relative path of the file. For a folder, its name is `FOLDER_MANIFEST`.
        output: Where that file is written. The path ends with `member`.

    Raises:
        FlowposeError: The member is missing, or an archive is damaged.
    """
    path = Path(member)
    target = output.parents[len(path.parts) - 1]
    if path.name != FOLDER_MANIFEST:
        extract_member(manifest, member, target)
        return
    files = set(extract_member(manifest, str(path.parent), target))
    # Delete the files of an earlier archive that this one lacks.
    for old in output.parent.rglob("*"):
        is_outdated = old.is_file() and old.stat().st_mtime < manifest.stat().st_mtime
        if is_outdated and old not in files and not old.is_relative_to(manifest.parent):
            old.unlink()
    write_manifest(output, files)


def extract_member(manifest: Path, member: str, target: Path) -> list[Path]:
    """Copy a file or folder out of a download, or out of a zip archive or wheel in it.

    Args:
        member: The relative path of the file or folder. `.` is everything.
        target: The destination folder. Files keep their relative paths in it.

    Returns:
        The new files.

    Raises:
        FlowposeError: The member is missing, or an archive is damaged.
    """
    copies = []
    target.mkdir(parents=True, exist_ok=True)
    with TemporaryDirectory(dir=target) as scratch:
        for file in _read_manifest(manifest):
            is_archive = file.suffix in (".zip", ".whl")
            folder = Path(scratch, file.name).resolve() if is_archive else manifest.parent
            for source in unzip(file, folder, member) if is_archive else [file]:
                if (name := source.relative_to(folder)).is_relative_to(member):
                    (target / name).parent.mkdir(parents=True, exist_ok=True)
                    copies.append(Path(shutil.copyfile(source, target / name)))
    check(copies, manifest.parent, f"no file or folder {member} in this download")
    return copies


def unzip(archive: Path, folder: Path, member: str = ".") -> list[Path]:
    """Extract a zip archive into a new folder. This creates no links, and nothing outside it.

    Args:
        member: Only paths that begin with this are extracted. `.` is everything.

    Returns:
        The extracted files, with absolute paths.

    Raises:
        FlowposeError: The archive is damaged, or is not a zip file.
    """
    # All jobs import this module, and few need Pooch.
    from pooch import Unzip

    extract = Unzip(None if member == "." else [member], str(folder.resolve()))
    try:
        with silence_pooch():
            return sorted(map(Path, extract(str(archive), "download", None)))
    except (zipfile.BadZipFile, zlib.error) as error:
        problem = f"damaged, or not a zip archive: {error}"
        remedy = f"delete the folder {archive.parent}, and run the same command again"
        raise FlowposeError(f"{archive}: {problem} ({remedy})") from error


@contextmanager
def silence_pooch() -> Iterator[None]:
    """Keep Pooch from printing each download and each extracted file, within a `with`."""
    from pooch import get_logger

    def is_warning(record: logging.LogRecord) -> bool:
        return record.levelno >= logging.WARNING

    get_logger().addFilter(is_warning)
    try:
        yield
    finally:
        get_logger().removeFilter(is_warning)
