"""Manage an output folder of the `flowpose` command without ever touching the user's own files.

A result is a named group of files, such as the BVH files of all people in a video. For each result,
the hidden subfolder `.flowpose` has a JSON entry that lists its files with their hashes, and a
stamp of the inputs that it was made from. Only files that are listed there and are still unchanged
are ever deleted or replaced.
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
from flowpose.doubts import collect_doubts
from flowpose.errors import InputError, check
from flowpose.io.storage.atomic import check_closed, write_text
from flowpose.io.storage.hashes import sha256
from flowpose.io.storage.versions import VERSION_ITEM, upgrade_entry

HIDDEN = ".flowpose"
# A result's entry has this suffix while its files are moved in or deleted. If the process is
# killed meanwhile, the next run sees that the result is incomplete.
_INCOMPLETE = ".incomplete"

# This logger reports which results are written, reused or deleted. The command prints its lines.
status = logging.getLogger("flowpose.status")
_log = logging.getLogger(__name__)

# A hash of each input from which a result was made, by the input's name.
Stamp = dict[str, str]


class Entry(NamedTuple):
    """The stored description of one result (a group of output files) in an output folder.

    flowpose uses it to decide whether the result is up to date, and which files it may delete.

    Attributes:
        stamp: The inputs that the result was made from. The stamp is empty if the process was
            killed before the result was complete.
        files: For each file, by its path relative to the output folder: the size in bytes, the
            modification time in nanoseconds, and the SHA-256 hash.
        warnings: The warnings that were logged while the result was written.
        doubts: The kind and the message of each doubt that was reported meanwhile, for a result
            whose files have no place for doubts.
    """

    stamp: Stamp
    files: dict[str, list[Any]]
    warnings: Sequence[str] = ()
    doubts: Sequence[Sequence[Any]] = ()


class ResultFolder:
    """An output folder in which results are written and deleted without harming the user's files.

    A result is a named group of output files. The hidden subfolder `.flowpose` lists the files of
    each result with their hashes, so files that the user has added or edited are never replaced or
    deleted. A caller that writes or deletes results must hold the lock `.flowpose/lock`.

    Args:
        path: The output folder. It need not exist yet.

    Attributes:
        hidden: The path of the subfolder `.flowpose`.
        entries: The stored description of each result in the folder, by the result's name.

    Raises:
        InputError: The stored description of a result is damaged.
        FlowposeError: A newer flowpose has written the folder.
    """

    def __init__(self, path: Path) -> None:
        self.path, self.hidden = path, path / HIDDEN
        self.entries: dict[str, Entry] = {}
        for file in [*self.hidden.glob("[!.]*.json"), *self.hidden.glob(f"[!.]*{_INCOMPLETE}")]:
            try:
                entry = Entry(**upgrade_entry(file, json.loads(file.read_bytes())))
            except FileNotFoundError:
                # Another process has just deleted it.
                continue
            except (ValueError, TypeError, KeyError) as error:
                remedy = "delete this file, and run the same command again"
                raise InputError(f"{file}: the record of a result is damaged ({remedy})") from error
            self.entries[file.stem] = entry if file.suffix == ".json" else entry._replace(stamp={})

    def has(self, name: str) -> bool:
        """Tell whether a result, such as "flow.h5", exists with all its files unchanged."""
        if name not in self.entries:
            return False
        return all(self._is_unchanged(*item) for item in self.entries[name].files.items())

    def write(
        self, name: str, stamp: Stamp, write: Callable[[Path], None], outdated: Iterable[str] = ()
    ) -> None:
        """Create a result in a temporary folder, and then move its files into the output folder.

        Nothing is deleted until all new files are complete. If these equal the earlier files of the
        result, the earlier files stay, so another program may keep them open.

        Args:
            name: The name of the result, such as "flow.h5".
            stamp: The stamp to store with the result.
            write: The function that creates the files. It gets the path `<temporary
                folder>/<name>`, and may write any files in that temporary folder.
            outdated: The results to delete before the new files are moved in.

        Raises:
            InputError: A new file would replace one that flowpose has not written, or that has been
                edited since.
        """
        draft, files = self.hidden / "draft", {}
        # A killed run may have left it.
        shutil.rmtree(draft, ignore_errors=True)
        try:
            with collect_warnings() as warnings, collect_doubts() as doubts:
                write(draft / name)
            for path in sorted(filter(Path.is_file, draft.rglob("*"))):
                self.check_free(file := path.relative_to(draft).as_posix())
                files[file] = [path.stat().st_size, path.stat().st_mtime_ns, sha256(path)]
            self.delete(*outdated)
            entry = Entry(stamp, files, warnings, list(map(list, doubts)))
            if self.has(name) and _without_dates(self.entries[name]) == _without_dates(entry):
                return status.info("Up to date: %s", self.describe(name))
            self.delete(*self.entries.keys() & {name})
            self._publish(name, entry, draft)
        finally:
            shutil.rmtree(draft, ignore_errors=True)
        status.info("Written: %s", self.describe(name))

    def delete(self, *names: str) -> None:
        """Delete the files of results, except those that the user has edited, which get a warning.

        Raises:
            InputError: Another program has one of the files open. In that case, nothing is deleted.
        """
        self.check_closed(names)
        for name in names:
            self.begin_change()
            incomplete = self.hidden / f"{name}{_INCOMPLETE}"
            with suppress(FileNotFoundError):
                (self.hidden / f"{name}.json").replace(incomplete)
            for file, listed in self.entries.pop(name).files.items():
                path = self.path / file
                if self._is_unchanged(file, listed):
                    path.unlink(missing_ok=True)
                    with suppress(OSError):
                        os.removedirs(path.parent)
                elif path.exists():
                    _log.warning("%s is outdated, but not deleted, as it was edited", path)
            incomplete.unlink(missing_ok=True)

    def begin_change(self) -> None:
        """Let a subclass act before any result is deleted or added."""

    def check_closed(self, names: Iterable[str]) -> None:
        """Check that no other program has opened the output files that are about to be deleted.

        Windows cannot delete a file while it is open.

        Args:
            names: The names of the results (groups of output files) that will be deleted or
                replaced.

        Raises:
            InputError: One of their files is open in another program, such as Excel.
        """
        for name in names:
            for file, listed in self.entries[name].files.items():
                if self._is_unchanged(file, listed):
                    check_closed(self.path / file)

    def check_free(self, file: str) -> None:
        """Check that writing a file into the output folder would not overwrite the user's own data.

        Args:
            file: The path of the new file, relative to the output folder.

        Raises:
            InputError: The path is taken by a file that flowpose has not written or that has been
                edited since, or a file stands where a parent folder is needed.
        """
        problem = "a result would replace this file, but it was changed or is not from flowpose"
        remedy = "move the file away, or use another folder for the results"
        listed = (entry.files[file] for entry in self.entries.values() if file in entry.files)
        is_own = any(self._is_unchanged(file, item) for item in listed)
        check(is_own or not os.path.lexists(self.path / file), self.path / file, problem, remedy)
        for folder in (self.path / parent for parent in Path(file).parents):
            check(folder.is_dir() or not os.path.lexists(folder), folder, problem, remedy)

    def measure_mb(self) -> float:
        """Return the total size in MB of the files that flowpose wrote to this output folder."""
        sizes = (size for entry in self.entries.values() for size, *_ in entry.files.values())
        return round(sum(sizes) / 1e6, 2)

    def describe(self, name: str) -> str:
        """Summarise the files of the result `name` for a message, as in "out/a.bvh and 2 more".

        If the result has no files, the text is "no <name>".
        """
        if not (files := list(self.entries[name].files)):
            return f"no {name}"
        return f"{self.path / files[0]}" + (f" and {len(files) - 1} more" if files[1:] else "")

    def _publish(self, name: str, entry: Entry, draft: Path) -> None:
        """Move newly written output files from the temporary folder `draft` into the output folder.

        `entry` lists these files under the result name `name`. The list is saved before the move,
        and is marked as complete afterwards. So if the process is killed during the move, a later
        run still knows that flowpose wrote these files, and that it may replace them.
        """
        self.begin_change()
        incomplete = self.hidden / f"{name}{_INCOMPLETE}"
        write_text(incomplete, json.dumps(VERSION_ITEM | entry._asdict()))
        for file in entry.files:
            (self.path / file).parent.mkdir(parents=True, exist_ok=True)
            shutil.move(draft / file, self.path / file)
        incomplete.replace(self.hidden / f"{name}.json")
        self.entries[name] = entry

    def _is_unchanged(self, file: str, listed: list[Any]) -> bool:
        """Check whether a result file still exists with the content that flowpose has written.

        The size must match, and so must either the modification time or the hash, since copying a
        folder changes the times. A path that leads out of the output folder always gives False.

        Args:
            file: The path relative to the output folder.
            listed: The recorded size, modification time and SHA-256 hash of the file.
        """
        (size, date, sha), path = listed, self.path / file
        # The list of files may come from an untrusted source, so a path must not lead out of the
        # folder. Windows' rules catch the most ways to do that: drives, and both kinds of slashes.
        if not PureWindowsPath(file).anchor and ".." not in PureWindowsPath(file).parts:
            with suppress(FileNotFoundError, NotADirectoryError):
                state = path.lstat()
                has_size = stat.S_ISREG(state.st_mode) and state.st_size == size
                return has_size and (state.st_mtime_ns == date or sha256(path) == sha)
        return False


def _without_dates(entry: Entry) -> Entry:
    """Reduce the description of each file of an entry to the file's hash."""
    return entry._replace(files={file: [sha] for file, (*_, sha) in entry.files.items()})
