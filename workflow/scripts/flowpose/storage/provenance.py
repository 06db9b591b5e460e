"""How results were made: the record of each result, and the check for damage."""

import json
import platform
import re
import time
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from importlib.metadata import PackageNotFoundError, distribution
from pathlib import Path

from flowpose.settings.downloads import DOWNLOADS
from flowpose.storage.atomic import sha256, write_text

DAMAGED = "damaged: its content has changed since it was written"
# The folder beside results that has their records.
_RECORDS = ".records"
# The packages whose versions can change results.
_PACKAGES = (
    "torch",
    "torchvision",
    "openvino",
    "numpy",
    "scipy",
    "av",
    "h5py",
    "opencv-python-headless",
    "pillow",
)


@dataclass(frozen=True)
class Provenance:
    """How a file was made.

    Attributes:
        stage: The name of the rule.
        threads: The number of threads, on which the last digits of results depend.
        code: A digest of the code.
        inputs: The SHA-256 of each input file, by path.
        software: The versions of Python and of the packages.
    """

    stage: str
    parameters: Mapping[str, object]
    threads: int
    code: str
    inputs: Mapping[str, str]
    software: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class Record(Provenance):
    """The provenance of a finished result.

    Attributes:
        sha256: That of the result.
        finished: When it was written, as `time.time()`.
    """

    sha256: str = ""
    finished: float = 0.0


def locate_record(result: Path | str) -> Path:
    """Return the path of a result's record. It is relative to the result, so both can be moved."""
    if str(result).startswith(f"{DOWNLOADS}/"):
        # A downloaded folder must have only its own files.
        return Path(DOWNLOADS, _RECORDS, f"{Path(result).relative_to(DOWNLOADS)}.json")
    folder, _, name = str(result).rpartition("/")
    return Path(folder, _RECORDS, f"{name}.json")


def write_record(result: Path | str, provenance: Provenance) -> None:
    """Write the record of a finished file or folder as JSON."""
    record = Record(**vars(provenance), sha256=sha256(result), finished=time.time())
    write_text(locate_record(result), json.dumps(vars(record), indent=1))
    locate_record(result).with_suffix(".old").unlink(missing_ok=True)


def read_record(path: Path) -> Record | None:
    """Read a record, or return None if it is missing or damaged."""
    with suppress(OSError, ValueError, TypeError):
        return Record(**json.loads(path.read_bytes()))
    return None


def retire_record(result: Path | str) -> None:
    """Set the record of a result aside before that is made again: it would not fit the new file."""
    with suppress(FileNotFoundError):
        locate_record(result).replace(locate_record(result).with_suffix(".old"))


def read_last_record(result: Path | str) -> Record | None:
    """Read the record of the last job that has finished a result, even if a later one failed."""
    path = locate_record(result)
    return read_record(path) or read_record(path.with_suffix(".old"))


def read_records(folder: Path | str) -> Iterator[tuple[Path, Record]]:
    """Yield each result below a folder that has a record, with it. The result may be deleted."""
    for path in sorted(Path(folder).glob(f"**/{_RECORDS}/*.json")):
        if record := read_record(path):
            yield path.parent.with_name(path.stem), record


def verify(folder: Path | str) -> tuple[str, bool]:
    """Check that the results in a folder are as they were written.

    Returns:
        A report that names each damaged file, and whether there is none.
    """
    records = {result: record for result, record in read_records(folder) if result.exists()}
    damaged = [result for result, record in records.items() if sha256(result) != record.sha256]
    lines = [f"{result}: {DAMAGED}" for result in damaged]
    lines.append(f"{len(records)} files, {len(damaged)} damaged")
    if damaged:
        lines.append("Delete the damaged files, and run the workflow to make them again.")
    else:
        lines.append("To see whether they are up to date, ask for your targets with --dry-run.")
    return "\n".join(lines) + "\n", not damaged


def get_software_versions() -> dict[str, str]:
    """Look up the versions of Python and of the numerical packages that are installed."""
    versions = {"python": platform.python_version()}
    for package in _PACKAGES:
        with suppress(PackageNotFoundError):
            installed = distribution(package)
            # `installed.version` parses the whole description, which every job would wait for.
            line = re.search(r"^Version: (\S+)", installed.read_text("METADATA") or "", re.M)
            versions[package] = line[1] if line else installed.version
    return versions
