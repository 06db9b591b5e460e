"""How results were made: the record of each result, and what is checked against it."""

import json
import platform
import re
import time
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from importlib.metadata import PackageNotFoundError, distribution
from pathlib import Path
from typing import Any

from flowpose.settings.downloads import DOWNLOADS
from flowpose.storage.atomic import sha256, write_text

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
        key: The hash of its settings, its code and the keys of its inputs.
    """

    stage: str
    parameters: Mapping[str, object]
    threads: int
    code: str
    inputs: Mapping[str, str]
    software: Mapping[str, str] = field(default_factory=dict)
    key: str = ""


@dataclass(frozen=True)
class Record(Provenance):
    """The provenance of a finished result.

    Attributes:
        recipe: What its key was computed from. A later run uses it to say what has changed.
        sha256: That of the result.
        finished: When it was written, as `time.time()`.
    """

    recipe: Mapping[str, Any] = field(default_factory=dict)
    sha256: str = ""
    finished: float = 0.0


def locate_record(result: Path | str) -> Path:
    """Return the path of a result's record. It is relative to the result, so both can be moved."""
    if str(result).startswith(f"{DOWNLOADS}/"):
        # A downloaded folder must have only its own files.
        return Path(DOWNLOADS, _RECORDS, f"{Path(result).relative_to(DOWNLOADS)}.json")
    folder, _, name = str(result).rpartition("/")
    return Path(folder, _RECORDS, f"{name}.json")


def write_record(result: Path | str, provenance: Provenance, recipe: Mapping[str, Any]) -> None:
    """Write the record of a finished file or folder as JSON."""
    record = Record(**vars(provenance), recipe=recipe, sha256=sha256(result), finished=time.time())
    write_text(locate_record(result), json.dumps(vars(record), indent=1))


def read_record(path: Path) -> Record | None:
    """Read a record, or return None if it is missing or damaged."""
    with suppress(OSError, ValueError, TypeError):
        return Record(**json.loads(path.read_bytes()))
    return None


def read_records(folder: Path | str) -> Iterator[tuple[Path, Record]]:
    """Yield each result below a folder that has a record, with it. The result may be deleted."""
    for path in sorted(Path(folder).glob(f"**/{_RECORDS}/*.json")):
        if record := read_record(path):
            yield path.parent.with_name(path.stem), record


def verify(folder: Path | str, outdated: Mapping[str, str]) -> tuple[str, bool]:
    """Check that the results in a folder are as they were written, and report those that are not.

    Args:
        outdated: For each result of the config, why it does not have its key, or "" if it has.

    Returns:
        A report with a line for each file, and whether none is damaged or out of date.
    """
    verdicts = {path: f"out of date: {why}" if why else "current" for path, why in outdated.items()}
    for result, record in read_records(folder):
        if result.exists() and sha256(result) != record.sha256:
            verdicts[str(result)] = "damaged: its content has changed since it was written"
        elif result.exists():
            verdicts.setdefault(str(result), "intact, but not a result of this config")
    n_damaged, n_outdated = (
        sum(verdict.startswith(kind) for verdict in verdicts.values())
        for kind in ("damaged", "out of date")
    )
    lines = [f"{path}: {verdict}" for path, verdict in sorted(verdicts.items())]
    lines.append(f"{len(verdicts)} files, {n_damaged} damaged, {n_outdated} out of date")
    if n_damaged:
        lines.append("Delete the damaged files, and run the workflow to make them again.")
    elif n_outdated:
        lines.append("Run the workflow to make them again, or delete those that you do not need.")
    return "\n".join(lines) + "\n", not (n_damaged or n_outdated)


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
