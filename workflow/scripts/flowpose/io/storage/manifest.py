"""Write and verify the checksum lists (manifests) of downloads, and unpack downloaded archives.

A manifest is a text file with the SHA-256 hash and the relative path of each downloaded file, in
the format of `sha256sum --check`. Pooch's registry format is not used, because it splits names at
spaces, which occur in the file names of Human3.6M.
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
from flowpose.io.storage.atomic import check_readable, write_text
from flowpose.io.storage.hashes import hash_file, sha256

# The manifest of a folder that was unpacked from a download.
FOLDER_MANIFEST = "FOLDER.sha256"


def write_manifest(manifest: Path, files: Iterable[Path]) -> None:
    """Write a checksum file with the SHA-256 hash of each file, in the format of `sha256sum`.

    Args:
        manifest: The checksum file to write.
        files: The files to list. They must be in the folder of `manifest` or in its subfolders.
    """
    names = sorted(file.relative_to(manifest.parent).as_posix() for file in files)
    lines = [f"{sha256(manifest.parent / name)}  {name}\n" for name in names]
    write_text(manifest, "".join(lines))


def locate_source(manifest: Path) -> Path:
    """Return the path of the hidden JSON file that stores the source (URL) of downloaded files.

    Args:
        manifest: The checksum file that lists the downloaded files. It lies in the download folder.

    Returns:
        A path next to the download folder, such as "data/.raft.source.json" for the folder
        "data/raft". The file need not exist.
    """
    # The file is outside the folder, so it survives if a user deletes the folder to download again.
    return manifest.parent.with_name(f".{manifest.parent.name}.source.json")


def has_other_source(manifest: Path, download: Mapping[str, str]) -> bool:
    """Check whether the URL or checksum in the config has changed since files were downloaded.

    Args:
        manifest: The checksum file that lists the downloaded files. It lies in the download folder.
        download: The source of the files according to the current config, such as `{"url": ...,
            "sha256": ...}`.

    Returns:
        True if `download` differs from the source that was saved when the files were downloaded.
        False if the two are equal. Also False if no source was saved, as for files that the user
        has copied into the folder by hand.
    """
    source = locate_source(manifest)
    return source.exists() and json.loads(source.read_bytes())["download"] != download


def _read_manifest(manifest: Path) -> dict[Path, str]:
    """Read a checksum file in the format of `sha256sum`, and return each file's hash by path."""
    lines = (line.split("  ", 1) for line in manifest.read_text("utf-8").splitlines())
    return {manifest.parent / name: digest for digest, name in lines}


def check_folder(manifest: Path) -> None:
    """Verify that all downloaded files still exist and have their recorded SHA-256 hashes.

    Args:
        manifest: The checksum file that lists the downloaded files. It lies in the download folder.

    Raises:
        InputError: A listed file is missing or has changed.
    """
    remedy = f"delete {manifest}, and run the same command again"
    for file, digest in _read_manifest(manifest).items():
        if not (intact := hash_file(file) == digest):
            check_readable(file)
        check(intact, file, "the file is missing or changed since it was downloaded", remedy)


def unpack_download(manifest: Path, member: str, output: Path) -> None:
    """Extract a file or a folder from downloaded data, such as a data set's zip archives.

    Args:
        manifest: The checksum file that lists the downloaded files. It lies in the download folder.
        member: The relative path of the wanted file, either in the download folder or inside one of
            the downloaded archives. To extract a whole folder such as "images", pass
            "images/FOLDER.sha256".
        output: The destination path, which must end with `member`. When a folder is extracted, its
            files are put next to `output`, and `output` itself is written as a list of their
            checksums. Files left there from an earlier download are deleted.

    Raises:
        FlowposeError: The downloaded data has no such file or folder, or an archive is damaged.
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
    """Copy a file or folder out of downloaded data, looking inside zip and wheel archives, too.

    Args:
        manifest: The checksum file that lists the downloaded files. It lies in the download folder.
        member: The relative path of the wanted file or folder, either in the download folder or
            inside one of the downloaded archives. "." selects everything.
        target: The destination folder, in which the files keep their relative paths.

    Returns:
        The paths of the new copies.

    Raises:
        FlowposeError: The downloaded data has no such file or folder, or an archive is damaged.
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
    remedy = (
        "check that path, and the source of the download in the config. If the download lacks a "
        f"part, delete {manifest}, and run the same command again to fetch the rest"
    )
    check(copies, manifest.parent, f"no file or folder {member} in this download", remedy)
    return copies


def unzip(archive: Path, folder: Path, member: str = ".") -> list[Path]:
    """Extract a zip archive into a folder, without creating links or any file outside that folder.

    Args:
        archive: The zip file or Python wheel.
        folder: The destination, which should be a new folder.
        member: Only the paths in the archive that begin with this text are extracted. "." selects
            everything.

    Returns:
        The absolute paths of the extracted files, sorted.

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
    """Suppress the progress messages of the download library Pooch during a `with` block.

    Pooch otherwise logs every download and every extracted file. Its warnings still appear.
    """
    from pooch import get_logger

    def is_warning(record: logging.LogRecord) -> bool:
        return record.levelno >= logging.WARNING

    get_logger().addFilter(is_warning)
    try:
        yield
    finally:
        get_logger().removeFilter(is_warning)
