"""A folder of results, in which the user may keep files, too.

A result is a group of files, such as everybody's BVH. The hidden folder `.flowpose` has an entry
for each result, which lists its files. No other file is ever deleted or replaced.
"""

import json
import logging
import os
import shutil
import stat
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from pathlib import Path, PureWindowsPath
from typing import Any, NamedTuple

from flowpose._utils.messages import collect_warnings
from flowpose.errors import InputError, check
from flowpose.io.storage.atomic import check_closed, sha256, write_text

HIDDEN = ".flowpose"
# An entry has this suffix while its files are moved in or deleted, so that a kill shows.
_INCOMPLETE = ".incomplete"

# This logger says what happens to the results. The command shows it.
status = logging.getLogger("flowpose.status")
_log = logging.getLogger(__name__)

Record = dict[str, Any]


class Entry(NamedTuple):
    """What is known of a result.

    Attributes:
        record: What it was made from. It is empty if a kill has left the result incomplete.
        files: The size, the date and the SHA-256 of each.
        warnings: Those that were logged while it was written.
    """

    video: str
    record: Record
    files: dict[str, list[Any]]
    warnings: Sequence[str] = ()


class ResultFolder:
    """Writes and deletes results. Whoever does that must hold the lock `HIDDEN/lock`.

    Args:
        video: Its path, for new entries.

    Raises:
        InputError: An entry is damaged.
    """

    def __init__(self, path: Path, video: str = "") -> None:
        self.path, self.video, self.hidden = path, video, path / HIDDEN
        self.entries: dict[str, Entry] = {}
        for file in [*self.hidden.glob("[!.]*.json"), *self.hidden.glob(f"[!.]*{_INCOMPLETE}")]:
            try:
                entry = Entry(**json.loads(file.read_bytes()))
            except FileNotFoundError:
                # Another process has just deleted it.
                continue
            except (ValueError, TypeError) as error:
                remedy = "delete this file, and run the same command again"
                raise InputError(f"{file}: the record of a result is damaged ({remedy})") from error
            self.entries[file.stem] = entry if file.suffix == ".json" else entry._replace(record={})

    def has(self, name: str, record: Record) -> bool:
        """Tell whether a result was made with this record, and all its files are unchanged."""
        if name not in self.entries or self.entries[name].record != record:
            return False
        return all(self._is_unchanged(*item) for item in self.entries[name].files.items())

    def write(self, name: str, record: Record, write: Callable[[Path], None]) -> None:
        """Make a result. Nothing changes until all its files are complete.

        Args:
            write: Gets a path with this name in an empty folder. It may write any files there.

        Raises:
            InputError: A file is in the way that is not ours, or that has been changed.
        """
        draft, files = self.hidden / "draft", {}
        # A killed run may have left it.
        shutil.rmtree(draft, ignore_errors=True)
        try:
            with collect_warnings() as warnings:
                write(draft / name)
            for path in sorted(filter(Path.is_file, draft.rglob("*"))):
                self.check_free(file := path.relative_to(draft).as_posix())
                files[file] = [path.stat().st_size, path.stat().st_mtime_ns, sha256(path)]
            self.make_way(name)
            self._publish(name, Entry(self.video, record, files, warnings), draft)
        finally:
            shutil.rmtree(draft, ignore_errors=True)
        status.info("Written: %s", self.describe(name))

    def make_way(self, name: str) -> None:
        """Delete what must go before the new files of a result are moved in."""
        if name in self.entries:
            self.delete(name)

    def delete(self, name: str) -> None:
        """Delete a result, but not those of its files that the user has changed.

        Raises:
            InputError: Another program has one of the files open. Nothing is deleted then.
        """
        self.check_closed([name])
        incomplete = self.hidden / f"{name}{_INCOMPLETE}"
        with suppress(FileNotFoundError):
            (self.hidden / f"{name}.json").replace(incomplete)
        for file, listed in self.entries.pop(name).files.items():
            if self._is_unchanged(file, listed):
                (self.path / file).unlink(missing_ok=True)
                with suppress(OSError):
                    os.removedirs((self.path / file).parent)
            elif (self.path / file).exists():
                _log.warning("%s is outdated, but not deleted, as it was edited", self.path / file)
        incomplete.unlink(missing_ok=True)

    def check_closed(self, names: Iterable[str]) -> None:
        """Raise an InputError if another program has a file of these results open on Windows."""
        for name in names:
            for file, listed in self.entries[name].files.items():
                if self._is_unchanged(file, listed):
                    check_closed(self.path / file)

    def check_free(self, file: str) -> None:
        """Raise an InputError if a new file with this relative path would replace the user's."""
        problem = "a result would replace this file, but it was changed or is not from flowpose"
        remedy = "move the file away, or use another folder for the results"
        listed = (entry.files[file] for entry in self.entries.values() if file in entry.files)
        is_own = any(self._is_unchanged(file, item) for item in listed)
        check(is_own or not os.path.lexists(self.path / file), self.path / file, problem, remedy)
        for folder in (self.path / parent for parent in Path(file).parents):
            check(folder.is_dir() or not os.path.lexists(folder), folder, problem, remedy)

    def measure_mb(self) -> float:
        """Add up the sizes of all results, MB."""
        sizes = (size for entry in self.entries.values() for size, *_ in entry.files.values())
        return round(sum(sizes) / 1e6, 2)

    def describe(self, name: str) -> str:
        """Name the files of a result for a message."""
        if not (files := list(self.entries[name].files)):
            return f"no {name}"
        return f"{self.path / files[0]}" + (f" and {len(files) - 1} more" if files[1:] else "")

    def _publish(self, name: str, entry: Entry, draft: Path) -> None:
        """Move a result into place. Its entry comes first, so a kill leaves no unknown file."""
        incomplete = self.hidden / f"{name}{_INCOMPLETE}"
        write_text(incomplete, json.dumps(entry._asdict()))
        for file in entry.files:
            (self.path / file).parent.mkdir(parents=True, exist_ok=True)
            shutil.move(draft / file, self.path / file)
        incomplete.replace(self.hidden / f"{name}.json")
        self.entries[name] = entry

    def _is_unchanged(self, file: str, listed: list[Any]) -> bool:
        """Tell whether a file is still as it was written. A copy of the folder has other dates."""
        (size, date, sha), path = listed, self.path / file
        # An entry may come from somebody else, so it must not lead out of the folder. Windows has
        # the most ways to do that: drives, and both kinds of slashes.
        if not PureWindowsPath(file).anchor and ".." not in PureWindowsPath(file).parts:
            with suppress(FileNotFoundError, NotADirectoryError):
                state = path.lstat()
                has_size = stat.S_ISREG(state.st_mode) and state.st_size == size
                return has_size and (state.st_mtime_ns == date or sha256(path) == sha)
        return False
