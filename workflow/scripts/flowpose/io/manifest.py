"""Listing, checking and unpacking downloads. `sha256sum --check` can read the manifests."""

import shutil
import zipfile
import zlib
from collections.abc import Callable, Iterable
from pathlib import Path, PurePath

from flowpose.errors import FlowposeError, check
from flowpose.io.atomic import sha256, write_text

# The manifest of a folder that was unpacked from a download.
FOLDER_MANIFEST = "FOLDER.sha256"


def write_manifest(manifest: Path, files: Iterable[Path]) -> None:
    """Write the manifest of files in its folder."""
    names = sorted(file.relative_to(manifest.parent).as_posix() for file in files)
    lines = [f"{sha256(manifest.parent / name)}  {name}\n" for name in names]
    write_text(manifest, "".join(lines))


def read_manifest(manifest: Path) -> dict[Path, str]:
    """The SHA-256 of each file."""
    lines = (line.split("  ", 1) for line in manifest.read_text().splitlines())
    return {manifest.parent / name: digest for digest, name in lines}


def check_folder(manifest: Path) -> None:
    """Raise a FlowposeError if a file of the manifest is missing or has changed."""
    remedy = f"delete {manifest}, and run the same command again"
    for file, digest in read_manifest(manifest).items():
        intact = file.is_file() and sha256(file) == digest
        check(intact, file, "missing or changed since it was downloaded", remedy)


def extract_member(manifest: Path, member: str, target: Path) -> list[Path]:
    """Copy a file or folder of a download, or of a zip archive in it, to a target folder.

    The member `.` is everything. Raises a FlowposeError if it is missing, or an archive is damaged.
    """
    copies = []
    for file in read_manifest(manifest):
        name = file.relative_to(manifest.parent)
        if file.suffix in (".zip", ".whl"):
            copies += unzip(file, target, lambda name: name.is_relative_to(member))
        elif name.is_relative_to(member):
            (target / name).parent.mkdir(parents=True, exist_ok=True)
            copies.append(Path(shutil.copyfile(file, target / name)))
    check(copies, manifest.parent, f"no file or folder {member} in this download")
    return copies


def unzip(archive: Path, target: Path, wanted: Callable[[PurePath], bool]) -> list[Path]:
    """Extract some files. This creates no links, and no files outside of the target folder."""
    try:
        with zipfile.ZipFile(archive) as zipped:
            files = (name for name in zipped.namelist() if not name.endswith("/"))
            return [Path(zipped.extract(name, target)) for name in files if wanted(PurePath(name))]
    except (zipfile.BadZipFile, zlib.error) as error:
        raise FlowposeError(
            f"{archive}: damaged, or not a zip archive: {error} "
            f"(delete the folder {archive.parent}, and run the same command again)"
        ) from error
