"""Manage an output folder of the `flowpose` command without ever touching the user's own files.

A result is a named group of files, such as the BVH files of all people in a video. For each result,
the hidden subfolder `.flowpose` has a JSON entry that lists its files with their hashes, and the
inputs that it was made from. Only files that are listed there and are still unchanged are ever
deleted or replaced.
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
from flowpose.io.storage.atomic import check_closed, write_text
from flowpose.io.storage.hashes import sha256

HIDDEN = ".flowpose"
# A result's entry has this suffix while its files are moved in or deleted. If the process is
# killed meanwhile, the next run sees that the result is incomplete.
_INCOMPLETE = ".incomplete"

# This logger reports which results are written, reused or deleted. The command prints its lines.
status = logging.getLogger("flowpose.status")
_log = logging.getLogger(__name__)

Record = dict[str, Any]


class Entry(NamedTuple):
    """The stored description of one result (a group of output files) in an output folder.

    flowpose uses it to decide whether the result is up to date, and which files it may delete.

    Attributes:
        video: The path of the video that the result was made from.
        record: The settings and input hashes that the result was made with. It is empty if the
            process was killed before the result was complete.
        files: For each file, by its path relative to the output folder: the size in bytes, the
            modification time in nanoseconds, and the SHA-256 hash.
        warnings: The warnings that were logged while the result was written.
    """

    video: str
    record: Record
    files: dict[str, list[Any]]
    warnings: Sequence[str] = ()


class ResultFolder:
    """An output folder in which results are written and deleted without harming the user's files.

    A result is a named group of output files. The hidden subfolder `.flowpose` lists the files of
    each result with their hashes, so files that the user has added or edited are never replaced or
    deleted. A caller that writes or deletes results must hold the lock `.flowpose/lock`.

    Args:
        path: The output folder. It need not exist yet.
        video: The path of the video, which is recorded with each new result.

    Attributes:
        hidden: The path of the subfolder `.flowpose`.
        entries: The stored description of each result in the folder, by the result's name.

    Raises:
        InputError: The stored description of a result is damaged.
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
        """Check whether a result in the output folder is up to date, so that it can be reused.

        A result is a named group of output files. It is up to date if it was made with the same
        settings and inputs, and none of its files has been changed or deleted since.

        Args:
            name: The name of the result, such as "flow.h5".
            record: The current settings and input hashes, which must equal those stored with the
                result.
        """
        if name not in self.entries or self.entries[name].record != record:
            return False
        return all(self._is_unchanged(*item) for item in self.entries[name].files.items())

    def write(self, name: str, record: Record, write: Callable[[Path], None]) -> None:
        """Create a result in a temporary folder, and then move its files into the output folder.

        A result is a named group of one or more output files. An earlier result of the same name is
        replaced, but only after all new files are complete.

        Args:
            name: The name of the result, such as "flow.h5".
            record: The settings and input hashes to store with the result, for later checks of
                whether it is up to date.
            write: The function that creates the files. It gets the path `<temporary
                folder>/<name>`, and may write any files in that temporary folder.

        Raises:
            InputError: A new file would replace one that flowpose has not written, or that has been
                edited since.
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
        """Delete the previous version of a result from the output folder, before it is replaced.

        A result is a group of output files with a name, such as "bvh". Subclasses extend this
        method to also delete other results that would be inconsistent with the new version.
        """
        if name in self.entries:
            self.delete(name)

    def delete(self, name: str) -> None:
        """Delete the files of a result, except those that the user has edited, which get a warning.

        Args:
            name: The name of the result, such as "flow.h5".

        Raises:
            InputError: Another program has one of the files open. In that case, nothing is deleted.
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
        incomplete = self.hidden / f"{name}{_INCOMPLETE}"
        write_text(incomplete, json.dumps(entry._asdict()))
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
