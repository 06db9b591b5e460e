"""What each result was made from. The record of a result stays if a user deletes the result."""

import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from flowpose.io.storage.atomic import wrap_disk_full
from planning.given_files import digest_file
from planning.origin import Origin

_RECORDS = "logs/.records"


@dataclass(frozen=True)
class Record:
    """A result, as its job has written it.

    Attributes:
        sha256: The digest of its content. It is None for a folder.
        size: Its size in bytes.
        inputs: The SHA-256 of each input of the job, by its path.
        misfits: The job's warnings about inputs that do not fit the video.
        origin: The digests of all that led to it, if they are known.
    """

    sha256: str | None
    size: int
    inputs: Mapping[str, str]
    misfits: Sequence[str] = ()
    origin: Origin | None = None


def find_owner(dataset: str, path: str) -> str | None:
    """Name the folder directly in `dataset` that contains a path, such as that of a sequence."""
    name, _, rest = path.removeprefix(f"{dataset}/").partition("/")
    return name if path.startswith(f"{dataset}/") and rest else None


def write_records(
    dataset: str,
    outputs: Iterable[str],
    inputs: Mapping[str, str],
    misfits: Sequence[str] = (),
    origin: Origin | None = None,
) -> None:
    """Record the outputs of a job that are in the folder of a sequence.

    Args:
        dataset: The folder of the dataset's results.
        inputs: The SHA-256 of each input, by its path.

    Raises:
        FlowposeError: The disk is full.
    """
    for path in outputs:
        # Snakemake itself reports a missing output.
        if (owner := find_owner(dataset, path)) and Path(path).exists():
            sha256 = digest_file(path) if Path(path).is_file() else None
            record = Record(sha256, Path(path).stat().st_size, inputs, misfits, origin)
            file = _locate_record(dataset, path)
            file.parent.mkdir(parents=True, exist_ok=True)
            with wrap_disk_full(file):
                file.write_text(json.dumps(vars(record) | {"folder": [dataset, owner]}))


def read_record(dataset: str, path: str) -> Record | None:
    """Read the record of a result, with the paths that its inputs have now. It may have none."""
    # A job may just be writing it.
    with suppress(OSError, ValueError):
        values = json.loads(_locate_record(dataset, path).read_bytes())
        inputs = _move(values["inputs"], *values["folder"], dataset, find_owner(dataset, path))
        origin = Origin(*values["origin"]) if values.get("origin") else None
        return Record(values["sha256"], values["size"], inputs, values["misfits"], origin)
    return None


def read_origin(dataset: str, path: str, sha256: str) -> Origin:
    """Read the origin of an input. One that no job has written counts by its content, `sha256`."""
    record = read_record(dataset, path) if find_owner(dataset, path) else None
    if record and record.origin and record.sha256 == sha256:
        return record.origin
    return Origin(sha256)


def read_provenance(dataset: str, path: str) -> Record | None:
    """Make a record from the attributes of an HDF5 file. Any other file gives None."""
    # Snakemake's own environment may lack h5py.
    from flowpose.io.storage.hdf5 import open_unlocked, read_text_attribute

    with suppress(OSError, KeyError, ValueError), open_unlocked(path) as h5:
        inputs = json.loads(read_text_attribute(h5, "inputs"))
        folders = (name.partition("/.settings/")[0] for name in inputs if "/.settings/" in name)
        owner = find_owner(dataset, path)
        inputs = _move(inputs, next(folders, dataset), owner, dataset, owner)
        return Record(digest_file(path), Path(path).stat().st_size, inputs)
    return None


def list_records(dataset: str, sequence: str) -> Iterator[tuple[str, Record]]:
    """Yield the path and the record of each result that a sequence has ever had."""
    folder = Path(dataset, sequence, _RECORDS)
    for file in folder.rglob("*.json"):
        path = f"{dataset}/{sequence}/{file.relative_to(folder).with_suffix('').as_posix()}"
        if record := read_record(dataset, path):
            yield path, record


def _locate_record(dataset: str, path: str) -> Path:
    owner, _, rest = path.removeprefix(f"{dataset}/").partition("/")
    return Path(dataset, owner, _RECORDS, f"{rest}.json")


def _move(
    inputs: Mapping[str, str], old_dataset: str, old_sequence: str, dataset: str, sequence: str
) -> dict[str, str]:
    """Change the paths of inputs, for results that were moved or copied to another folder."""
    folders = {
        f"{old_dataset}/{place}{old_sequence}/": f"{dataset}/{place}{sequence}/"
        for place in ("", ".settings/sequences/")
    } | {f"{old_dataset}/": f"{dataset}/"}

    def move(path: str) -> str:
        old = next(filter(path.startswith, folders), None)
        return folders[old] + path.removeprefix(old) if old else path

    return {move(path): digest for path, digest in inputs.items()}
