"""How results were made, and whether they or their inputs have changed since."""

import json
import platform
import sys
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from functools import cache
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path

from flowpose.io.atomic import sha256, write_text

_MODULES = {name: name for name in ("torch", "torchvision", "numpy", "scipy", "av", "h5py")}


@dataclass(frozen=True)
class Provenance:
    """How a file was made."""

    stage: str  # name of the rule
    parameters: Mapping[str, object]
    threads: int  # their number, because the last digits of results depend on it
    code: str  # digest of the code
    inputs: Mapping[str, str]  # SHA-256 of each input file, by path
    # Versions of Python and of the packages.
    software: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class Record(Provenance):
    """The record of a job."""

    outputs: Mapping[str, str] = field(default_factory=dict)  # SHA-256 of each output, by path
    record: str = ""  # path of the record itself, which shows whether the results were moved


def write_record(path: Path | str, provenance: Provenance, outputs: Iterable[Path | str]) -> None:
    """Write the record of a job as JSON."""
    digests = {str(output): sha256(output) for output in outputs}
    record = Record(**vars(provenance), outputs=digests, record=str(path))
    write_text(path, json.dumps(asdict(record), indent=1))


def read_records(folder: Path | str) -> Iterator[Record]:
    """The records in all folders `logs` below a folder; damaged ones are skipped.

    If the results were moved or renamed, the paths in their records are changed accordingly.
    """
    for path in sorted(Path(folder).glob("**/logs/**/*.json")):
        with suppress(OSError, ValueError, KeyError, TypeError):
            text = path.read_text()
            before = Path(json.loads(text)["record"])
            if before != path:
                text = text.replace(*_moved_folders(before, path))
            yield Record(**json.loads(text))


def _moved_folders(before: Path, now: Path) -> tuple[str, str]:
    """How the paths in a record begin, in JSON, before and after its folder was moved."""
    # Up to the last folder of a new name; of `results` and `/disk/results`, that is all of both.
    old, new = before.parent, now.parent
    while old.name == new.name and old.parent.name and new.parent.name:
        old, new = old.parent, new.parent
    first, second = (json.dumps(str(folder))[:-1] + "/" for folder in (old, new))
    return first, second


def find_problems(records: Iterable[Record]) -> dict[str, str]:
    """The problem of each result that exists, or "".

    Deleted inputs are no problem, unless they were results whose own inputs have changed.
    """
    made = {path: record for record in records for path in record.outputs}
    digest = cache(sha256)

    @cache
    def changed_input(path: str) -> str:
        for source, before in made[path].inputs.items() if path in made else ():
            if Path(source).exists() and digest(source) != before:
                return f"{source} has changed"
            if why := changed_input(source):
                return why
        return ""

    return {
        path: "damaged: its content is not what was written"
        if digest(path) != record.outputs[path]
        else changed_input(path)
        for path, record in made.items()
        if Path(path).exists()
    }


def get_software_versions() -> dict[str, str]:
    """Versions of Python and of the packages that this process has imported."""
    found = {"python": platform.python_version()}
    for module, package in (_MODULES | {"cv2": "opencv-python-headless", "PIL": "pillow"}).items():
        with suppress(PackageNotFoundError):
            found |= {package: version(package)} if module in sys.modules else {}
    return found
