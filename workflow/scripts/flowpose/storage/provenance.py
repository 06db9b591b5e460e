"""How results were made, and whether they or their inputs have changed since."""

import json
import platform
import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from functools import cache
from importlib.metadata import PackageNotFoundError, distribution
from pathlib import Path

from flowpose.storage.atomic import sha256, write_text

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
    "opensim",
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
class JobRecord(Provenance):
    """The provenance of a finished job, with its outputs.

    Attributes:
        outputs: The SHA-256 of each output file, by path.
        record: The path at which this record was written. It shows whether the results were moved.
    """

    outputs: Mapping[str, str] = field(default_factory=dict)
    record: str = ""


def write_record(path: Path | str, provenance: Provenance, outputs: Iterable[Path | str]) -> None:
    """Write the record of a finished job as JSON. Its outputs may be files or folders."""
    digests = {str(output): sha256(output) for output in outputs}
    record = JobRecord(**vars(provenance), outputs=digests, record=str(path))
    write_text(path, json.dumps(asdict(record), indent=1))


def read_records(folder: Path | str) -> Iterator[JobRecord]:
    """Read the job records in all `logs` folders below a folder. Damaged ones are skipped.

    If the results were moved or renamed, their paths are updated.
    """
    yield from filter(None, map(read_record, sorted(Path(folder).glob("**/logs/**/*.json"))))


def read_record(path: Path) -> JobRecord | None:
    """Read the record of one job, or None if it is missing or damaged."""
    with suppress(OSError, ValueError, KeyError, TypeError):
        text = path.read_text()
        original_path = Path(json.loads(text)["record"])
        if original_path != path:
            text = text.replace(*_find_moved_prefixes(original_path, path))
        return JobRecord(**json.loads(text))
    return None


def _find_moved_prefixes(old_path: Path, new_path: Path) -> tuple[str, str]:
    """Return the old and the new prefix of the paths in a moved record, as JSON text."""
    # Strip the folders that both paths end with. Keep at least one, so that no prefix is empty.
    old, new = old_path.parent, new_path.parent
    while old.name == new.name and old.parent.name and new.parent.name:
        old, new = old.parent, new.parent
    # The opening quote stays, so that a prefix matches only at the start of a path.
    old_prefix, new_prefix = (json.dumps(str(folder))[:-1] + "/" for folder in (old, new))
    return old_prefix, new_prefix


def find_problems(records: Iterable[JobRecord]) -> dict[str, str]:
    """Find results that are damaged or out of date.

    A deleted input is no problem, unless it was a result whose own inputs have changed.

    Returns:
        For the path of each existing result, a description of its problem, or "" if it has none.
    """
    producers = {path: record for record in records for path in record.outputs}
    cached_sha256 = cache(sha256)

    @cache
    def describe_changed_input(path: str) -> str:
        if path not in producers:
            return ""
        for source, recorded_sha256 in producers[path].inputs.items():
            if Path(source).exists() and cached_sha256(source) != recorded_sha256:
                return f"{source} has changed"
            if problem := describe_changed_input(source):
                return problem
        return ""

    problems = {}
    for path, record in producers.items():
        if not Path(path).exists():
            continue
        if cached_sha256(path) != record.outputs[path]:
            problems[path] = "damaged: its content is not what was written"
        else:
            problems[path] = describe_changed_input(path)
    return problems


def verify(folder: Path | str) -> tuple[str, bool]:
    """Check that results and their inputs have not changed since the results were written.

    Returns:
        A report with a line for each file, and whether all files are current.
    """
    problems = find_problems(read_records(folder))
    n_problems = len([problem for problem in problems.values() if problem])
    lines = [f"{path}: {problem or 'current'}" for path, problem in sorted(problems.items())]
    lines.append(f"{len(problems)} files, {n_problems} damaged or out of date")
    if n_problems:
        lines.append("Delete these, and run the workflow to make them again.")
    return "\n".join(lines) + "\n", not n_problems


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
