"""The folder of a video's or a data set's results, in which the user may keep files, too.

A result is a group of files, such as everybody's BVH. Its *record* says what it was made from: the
video, the version, and the settings of each step. The hidden folder `.flowpose` has an entry for
each result, with its record and its files. No other file is ever deleted or replaced. It also
has the finished parts of a result that was interrupted.
"""

import hashlib
import json
import logging
import os
import shutil
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from flowpose.errors import check, wrap_parse_errors
from flowpose.io.storage.atomic import sha256, write_text

# This logger says what happens to the results. The command shows it.
status = logging.getLogger("flowpose.status")
_log = logging.getLogger(__name__)

Record = Mapping[str, Any]


class ResultFolder:
    """Writes each result only once, and deletes those that contradict a new one.

    Args:
        video: Its path, for the entries.
        overwrite: Whether all earlier results count as outdated.

    Attributes:
        entries: For each result, its `video`, its `record`, and the size, date and SHA-256 of its
            `files`.
    """

    def __init__(self, path: Path, video: str, *, overwrite: bool = False) -> None:
        self.path, self._video, self._hidden, self.entries = path, video, path / ".flowpose", {}
        for file in sorted(self._hidden.glob("*.json")):
            with wrap_parse_errors(file, "a list of results", "use another folder"):
                self.entries[file.stem] = json.loads(file.read_bytes())
        self._earlier = set(self.entries)
        self._overwritten = set(self.entries if overwrite else ())
        # A killed run has left it.
        shutil.rmtree(self._hidden / "draft", ignore_errors=True)
        if overwrite:
            shutil.rmtree(self._hidden / "parts", ignore_errors=True)

    def report_deleted(self) -> str:
        """Log and return the names of the results that were deleted, and not written again."""
        if names := ", ".join(sorted(self._earlier - self.entries.keys())):
            status.info("Deleted, as they were outdated: %s", names)
        return names

    def open_parts(self, name: str, record: Record) -> Path:
        """Name the folder for the parts of a result, and delete those with another record.

        It stays until `update` has finished the result.
        """
        digest = hashlib.sha256(json.dumps(record, sort_keys=True).encode()).hexdigest()
        folder = self._hidden / "parts" / name / digest[:16]
        if folder.exists():
            status.info("Continuing: %s", self.path / name)
        else:
            shutil.rmtree(folder.parent, ignore_errors=True)
        return folder

    def check_unedited(self, name: str) -> None:
        """Raise an InputError now if `update` would meet a user's file, as far as that is known."""
        for file in [name] if "." in name else self.entries.get(name, {}).get("files", ()):
            self._check_free(file)

    def is_current(self, name: str, record: Record) -> bool:
        """Tell whether all files of a result exist, and were made with this record."""
        if name not in self.entries or name in self._overwritten:
            return False
        is_same = self.entries[name]["record"] == json.loads(json.dumps(record))
        return is_same and all(map(self._is_own, self.entries[name]["files"]))

    def update(self, name: str, record: Record, write: Callable[[Path], None]) -> Path:
        """Make a result, unless it exists with this record. Return the path with its name.

        Nothing changes until its files are complete.

        Args:
            write: Gets that path within an empty folder. It may write any files in that folder.

        Raises:
            InputError: A file is in the way that is not ours, or that has been changed.
        """
        if self.is_current(name, record):
            status.info("Up to date: %s", self._describe(name))
            return self.path / name
        draft = self._hidden / "draft"
        try:
            write(draft / name)
            self._publish(name, json.loads(json.dumps(record)), draft)
        finally:
            shutil.rmtree(draft, ignore_errors=True)
        shutil.rmtree(self._hidden / "parts" / name, ignore_errors=True)
        status.info("Written: %s", self._describe(name))
        return self.path / name

    def _publish(self, name: str, record: Record, draft: Path) -> None:
        """Move a result into place. Its entry comes first, so a kill leaves no unknown file."""
        files = {}
        for path in sorted(filter(Path.is_file, draft.rglob("*"))):
            self._check_free(file := path.relative_to(draft).as_posix())
            files[file] = [path.stat().st_size, path.stat().st_mtime_ns, sha256(path)]
        for other, entry in list(self.entries.items()):
            differs = any(entry["record"].get(key, value) != value for key, value in record.items())
            if differs or other == name or other in self._overwritten:
                self._delete(other)
        self.entries[name] = {"video": self._video, "record": record, "files": files}
        write_text(self._hidden / f"{name}.json", json.dumps(self.entries[name]))
        for file in files:
            (self.path / file).parent.mkdir(parents=True, exist_ok=True)
            shutil.move(draft / file, self.path / file)

    def _delete(self, name: str) -> None:
        """Delete a result, but not those of its files that the user has changed."""
        for file in self.entries[name]["files"]:
            if self._is_own(file):
                (self.path / file).unlink()
                with suppress(OSError):
                    os.removedirs((self.path / file).parent)
            elif (self.path / file).exists():
                _log.warning("%s is outdated, but stays, as it was edited", self.path / file)
        (self._hidden / f"{name}.json").unlink()
        del self.entries[name]
        self._overwritten.discard(name)

    def _is_own(self, file: str) -> bool:
        """Tell whether a file is still as it was written. A copy of the folder has other dates."""
        path, listed = self.path / file, (item["files"].get(file) for item in self.entries.values())
        is_inside = not Path(file).is_absolute() and ".." not in Path(file).parts
        if not (is_inside and path.is_file()) or path.is_symlink():
            return False
        return any(
            path.stat().st_size == size and (path.stat().st_mtime_ns == date or sha256(path) == sha)
            for size, date, sha in filter(None, listed)
        )

    def _check_free(self, file: str) -> None:
        problem = "flowpose has not written this file, or it has changed since"
        remedy = "move it away, or use another folder"
        is_free = not os.path.lexists(self.path / file) or self._is_own(file)
        check(is_free, self.path / file, problem, remedy)
        for folder in (self.path / parent for parent in Path(file).parents):
            check(folder.is_dir() or not os.path.lexists(folder), folder, problem, remedy)

    def _describe(self, name: str) -> str:
        if not (files := list(self.entries[name]["files"])):
            return f"no {name}"
        return f"{self.path / files[0]}" + (f" and {len(files) - 1} more" if files[1:] else "")
