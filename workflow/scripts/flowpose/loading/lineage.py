"""Find the files behind a study's result, by the record of inputs that each HDF5 file has.

The record has each input's path at the time of the run, and its hash. So the files are found after
the study has been moved, for a user's own algorithm, and wherever a rule puts its outputs.
"""

import json
from collections import Counter
from collections.abc import Iterator
from functools import cached_property
from pathlib import Path, PurePosixPath
from typing import Any

from flowpose.errors import check
from flowpose.io.storage import hdf5
from flowpose.io.storage.atomic import wrap_read_errors
from flowpose.io.storage.hashes import hash_file

SETTINGS = ".settings"


def read_values(study: Path, key: str, part: str = "values") -> dict[str, Any]:
    """Read a part of one of a study's settings files, such as "tables", or {} if there is none."""
    try:
        return dict(json.loads((study / SETTINGS / f"{key}.json").read_bytes())[part])
    except (FileNotFoundError, ValueError):
        # A run may be writing the file just now.
        return {}


class StoredFile:
    """One HDF5 file of a sequence, with the record of how it was made.

    Args:
        path: The file, which need not exist.
        sequence: The folder of its sequence.
    """

    def __init__(self, path: Path, sequence: Path) -> None:
        self.path, self.sequence = path, sequence

    @cached_property
    def _record(self) -> dict[str, Any]:
        """The file's inputs and parameters, which are empty if the file has been deleted."""
        record: dict[str, Any] = {"inputs": {}, "parameters": {}}
        if self.path.exists():
            with wrap_read_errors(self.path), hdf5.open_unlocked(self.path) as h5:
                attributes = hdf5.read_attributes(h5)
                record = {name: json.loads(attributes.get(name, "{}")) for name in record}
        return record

    @property
    def _old_study(self) -> PurePosixPath | None:
        """The study's folder as the run has named it, such as results/study."""
        parts = (name.partition(f"/{SETTINGS}/") for name in self._record["inputs"])
        return next((PurePosixPath(folder) for folder, found, _ in parts if found), None)

    @cached_property
    def inputs(self) -> dict[Path, str]:
        """The present path and the recorded hash of each input that is in the study's folder."""
        study = self._old_study
        inside = {
            PurePosixPath(name).relative_to(study).parts: digest
            for name, digest in self._record["inputs"].items()
            if study and PurePosixPath(name).is_relative_to(study)
        }
        # The sequence may have been renamed, and a config may name a file of another sequence.
        names = Counter(first for first, *_ in inside if first != SETTINGS)
        folders = {name: self.sequence for name, _ in names.most_common(1)}
        return {
            folders.get(first, self.sequence.parent / first).joinpath(*rest): digest
            for (first, *rest), digest in inside.items()
        }

    def get_settings(self, pattern: str) -> dict[str, dict[str, Any]]:
        """Return the recorded groups of settings whose keys match a pattern, such as "flows/*"."""
        groups = self._record["parameters"].items()
        return {
            key: values for key, values in groups if PurePosixPath(f"/{key}").match(f"/{pattern}")
        }

    def merge_settings(self, pattern: str) -> dict[str, Any]:
        """Return the settings of all groups that `get_settings` finds, in one dictionary."""
        return {k: v for values in self.get_settings(pattern).values() for k, v in values.items()}

    def locate_given(self, name: str) -> Path:
        """Find a file that the config has named: in the project around the study, or else here."""
        study, folders = self._old_study, self.sequence.parents
        if study and not study.is_absolute() and len(study.parts) < len(folders):
            in_project = folders[len(study.parts)] / name
            if in_project.exists():
                return in_project
        return Path(name).absolute()

    def trace(self) -> Iterator["StoredFile"]:
        """Yield this file, and then each HDF5 file that it was made from, the nearest first."""
        queue, seen = [self], {self.path}
        for file in queue:
            yield file
            new = [path for path in file.inputs if path.suffix == ".h5" and path not in seen]
            seen.update(new)
            queue += [StoredFile(path, self.sequence) for path in new]

    def check_current(self) -> Path:
        """Check that the file exists, and that nothing has changed from which it was made.

        While a study runs again, old and new files lie side by side, and must not be mixed.

        Returns:
            The path of the file.

        Raises:
            InputError: The file is missing or outdated.
        """
        remedy = "run the study again, or wait for its run, and then load it again"
        check(self.path.is_file(), self.path, "no such file", remedy)
        for file in self.trace():
            for path, digest in file.inputs.items():
                # As for Snakemake, only a newer input counts. So a large flow is rarely hashed.
                is_newer = path.is_file() and path.stat().st_mtime > file.path.stat().st_mtime
                problem = f"outdated, because {path} has changed"
                check(not is_newer or hash_file(path) == digest, self.path, problem, remedy)
        return self.path
