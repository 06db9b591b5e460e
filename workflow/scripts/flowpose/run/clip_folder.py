"""The folder of one video's results. Snakemake plans with this, so it needs no NumPy."""

import json
import logging
import os
import shutil
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple, get_args

from flowpose.errors import advise_key, check
from flowpose.io.storage.atomic import hash_named_files, read_state, write_text
from flowpose.io.storage.locks import exclusive
from flowpose.io.storage.result_folder import HIDDEN, Entry, Record, ResultFolder, status
from flowpose.io.storage.user_files import list_files_below
from flowpose.io.video.file_names import fold_name, list_frames
from flowpose.run.inputs import (
    FLOW_EXPORTS,
    MADE_FROM,
    POSE_SETTINGS,
    Digest,
    Task,
    collect_inputs,
    digest_value,
    list_results,
    list_used_inputs,
)
from flowpose.settings.extraction import FlowExport

# The entries of a data set's lists have this in the place of a video.
DATA_SET = "a data set"
# This file stays until the earlier results are gone, so that an interrupted run still overwrites.
OVERWRITE = f"{HIDDEN}/overwrite"
_SUMMARY = f"{HIDDEN}/summary"

# What is known of a clip, by the columns of videos.csv.
ClipRow = dict[str, Any]

_log = logging.getLogger(__name__)


class Summary(NamedTuple):
    """What a finished run has found. It is deleted before any result changes.

    Attributes:
        video: Its path, and its state.
        states: Those of the user's files and folders, by their paths. As long as all states stay
            the same, so do the digests, and no file needs to be read.
    """

    video: list[str]
    states: dict[str, str]
    digests: dict[Digest, str]
    row: ClipRow


def read_summary(folder: Path) -> Summary | None:
    """Read the summary of a clip. It is None if the clip is new or unfinished."""
    with suppress(OSError, ValueError, TypeError):
        return Summary(**json.loads((folder / _SUMMARY).read_bytes()))
    return None


def read_video_state(video: Path) -> list[str]:
    """Return the path of a video, and a hash of its state or of those of its images."""
    states = [(file.name, read_state(file)) for file in list_frames(video)]
    return [str(video.resolve()), digest_value(states)]


def read_user_state(path: str) -> str:
    """Hash the state of a file, or those of all files below a folder. Every edit changes it."""
    return digest_value([(str(f), read_state(f)) for f in sorted(list_files_below(Path(path)))])


def hash_user_files(path: str) -> str:
    """Hash the name and the content of a file, or those of all files below a folder."""
    return hash_named_files(sorted(list_files_below(Path(path))))


class ClipFolder(ResultFolder):
    """Makes each result only once, and deletes those that `MADE_FROM` shows to be outdated.

    Args:
        overwrite: Whether all earlier results count as outdated.

    Attributes:
        notes: They say why results were outdated, and what was deleted. They are logged, too.
    """

    def __init__(
        self, task: Task, digests: Mapping[Digest, str], *, overwrite: bool = False
    ) -> None:
        super().__init__(task.folder, str(task.video.resolve()))
        self._inputs = collect_inputs(task, digests)
        self._pose_settings = digest_value(
            {k: v for k, v in self._inputs.items() if k in POSE_SETTINGS}
        )
        self._asked, self._used = list_results(task.keys), list_used_inputs(task.keys)
        self._overwrites = overwrite or (self.path / OVERWRITE).exists()
        self._has_changed = False
        self.notes: list[str] = []

    def make_record(self, name: str) -> Record:
        """Say what a result would be made from now."""
        inputs = dict(self._inputs)
        if "poses" in self.entries:
            files = self.entries["poses"].files
            inputs["pose files"] = digest_value({file: sha for file, (*_, sha) in files.items()})
        return {key: inputs[key] for key in MADE_FROM[name] if key in inputs}

    def list_retained(self) -> list[str]:
        """Name the results of earlier runs that this one does not ask for."""
        return [name for name in MADE_FROM if name in self.entries and name not in self._asked]

    def list_old_flows(self) -> list[str]:
        """Name the exports of the flow that another version of flowpose has computed."""
        records = {name: self.entries[name].record for name in FLOW_EXPORTS if name in self.entries}
        version = self._inputs["version"]
        return [name for name, old in records.items() if old.get("version", version) != version]

    def note(self, message: str) -> None:
        """Log a message, and add it to the notes."""
        status.info(message)
        self.notes.append(message)

    def begin(self) -> None:
        """Say why earlier results are outdated, if any are.

        Raises:
            InputError: The folder has another video's results, a file is in the way, or another
                program has a file open that must be replaced.
        """
        for name in self._asked:
            # Only a result with a suffix is known to be one file with that name.
            earlier = self.entries[name].files if name in self.entries else ()
            for file in [name] if Path(name).suffix else earlier:
                self.check_free(file)
        self.check_closed(filter(self._may_be_replaced, self.entries.keys() & MADE_FROM))
        names = [name for name in MADE_FROM if name in self.entries and self.entries[name].record]
        if self._overwrites and names:
            return self.note("The earlier results are replaced, because overwriting was requested.")
        summary = read_summary(self.path)
        remedy = f"delete these results, use another folder, or {advise_key('overwrite', True)}"
        for entry in (self.entries[name] for name in names):
            # A video may be edited or moved. But if both have happened, it is another one.
            is_same = entry.record.get("video") == self._inputs["video"]
            is_same |= self.video == (summary.video[0] if summary else entry.video)
            check(is_same, self.path, f"holds the results of another video, {entry.video}", remedy)
        changes = set().union(*map(self._list_changes, names))
        if "version" in changes:
            self.note("The earlier results are outdated, because flowpose has been updated.")
        elif changes:
            self.note(f"Inputs that have changed since the last run: {', '.join(sorted(changes))}.")

    def is_current(self, name: str) -> bool:
        """Tell whether a result can be reused."""
        if self._overwrites or name not in self.entries or self._list_changes(name):
            return False
        return self.has(name, self.entries[name].record)

    def is_finished(self) -> bool:
        """Tell whether all results are current that the settings ask for, and none is outdated."""
        has_outdated = any(map(self._must_delete, self.list_retained()))
        return not has_outdated and all(map(self.is_current, self._asked))

    def update(self, name: str, write: Callable[[Path], None]) -> Path:
        """Make a result unless it is current, and return the path with its name; see `write`."""
        if self.is_current(name):
            status.info("Up to date: %s", self.describe(name))
            for message in self.entries[name].warnings:
                _log.warning(message)
        else:
            record = self.make_record(name)
            if name in FLOW_EXPORTS:
                record["pose settings"] = self._pose_settings
            if name in get_args(FlowExport) and self.is_current("flow.h5"):
                # The export is converted from this flow, which may be of another version.
                record["version"] = self.entries["flow.h5"].record["version"]
            self.write(name, record, write)
            shutil.rmtree(self.hidden / "parts" / name, ignore_errors=True)
            # New poses outdate the flows.
            self._delete_outdated()
        return self.path / name

    def open_checkpoints(self, name: str, **more: str) -> Path:
        """Name the folder in which an interrupted run keeps the finished parts of a result.

        Parts with another record, or with other values in `more`, are deleted.
        """
        folder = self.hidden / "parts" / name / digest_value(self.make_record(name) | more)
        if folder.exists():
            status.info("Continuing the interrupted work on %s", self.path / name)
        else:
            shutil.rmtree(folder.parent, ignore_errors=True)
        return folder

    def make_way(self, name: str) -> None:
        """Delete the earlier files of a result, and all results that contradict the new ones."""
        self._begin_change()
        self._delete_outdated()
        super().make_way(name)
        if self._overwrites:
            shutil.rmtree(self.hidden / "parts", ignore_errors=True)
            (self.path / OVERWRITE).unlink(missing_ok=True)
            self._overwrites = False

    def finish(self, summary: Summary) -> None:
        """Delete what is still outdated, and write the summary."""
        self._delete_outdated()
        write_text(self.path / _SUMMARY, json.dumps(summary._asdict()))

    def describe_results(self) -> ClipRow:
        """Give the columns of videos.csv that follow from the entries, and a digest of these."""
        files = [item for entry in self.entries.values() for item in entry.files.values()]
        return {
            "disk_mb": self.measure_mb(),
            "version": self._inputs["version"],
            "kept": " ".join(self.list_retained()),
            "old flows": " ".join(self.list_old_flows()),
            "digest": digest_value(sorted(sha for *_, sha in files)),
        }

    def _list_changes(self, name: str) -> set[str]:
        """Name the inputs of an earlier result that have changed.

        Those without an effect in this run do not count, so a run without denseflow keeps it with
        any bound. The pose files count as soon as there are any. An exported flow of another
        version is kept even if the poses differ, unless the user has changed the poses' settings.
        """
        old, new = self.entries[name].record, self.make_record(name)
        known = self._used - {"pose files"}
        known |= {"pose files"} if "poses" in self.entries else set()
        if name in self.list_old_flows():
            is_same = old.get("pose settings", self._pose_settings) == self._pose_settings
            known -= {"version", "pose files"} if is_same else {"version"}
        # A missing key has its default. That need not be None, which stands for `null`.
        return {key for key in known & set(MADE_FROM[name]) if old.get(key, ()) != new.get(key, ())}

    def _may_be_replaced(self, name: str) -> bool:
        """Tell whether this run may delete an earlier result, or write it again."""
        gets_new_poses = "pose files" in MADE_FROM[name] and not self.is_current("poses")
        is_redone = name in self._asked and not self.is_current(name)
        return gets_new_poses or is_redone or self._must_delete(name)

    def _must_delete(self, name: str) -> bool:
        """Tell whether there is an earlier result with this name that must be deleted."""
        if name not in self.entries:
            return False
        files = self.entries[name].files
        is_deleted = bool(files) and not any((self.path / file).exists() for file in files)
        if "the images of rgb" in self.entries[name].record and name not in self._asked:
            # A COCO file of an earlier run stays only as long as the images that it names.
            is_deleted |= "rgb" not in self.entries or self._must_delete("rgb")
        return self._overwrites or is_deleted or bool(self._list_changes(name))

    def _delete_outdated(self) -> None:
        self.check_closed(filter(self._must_delete, MADE_FROM))
        for name in MADE_FROM:
            if self._must_delete(name):
                self._begin_change()
                self.delete(name)

    def _begin_change(self) -> None:
        """Withdraw the summary, and then the lists of each data set that has this clip.

        A data set gathers its lists under its lock. So it either misses the summary, or its new
        lists are withdrawn here.
        """
        if self._has_changed:
            return
        self._has_changed = True
        (self.path / _SUMMARY).unlink(missing_ok=True)
        for path in {Path(os.path.normpath(self.path.absolute())), self.path.resolve()}:
            for out in (folder for folder in path.parents if (folder / HIDDEN).is_dir()):
                with exclusive(out / HIDDEN / "lock", quiet=True):
                    lists, clip = ResultFolder(out), path.relative_to(out).as_posix()
                    names = [n for n, entry in lists.entries.items() if _names_clip(entry, clip)]
                    lists.check_closed(names)
                    for name in names:
                        self.note(f"Deleted, as a listed clip changes: {lists.describe(name)}.")
                        lists.delete(name)


def _names_clip(entry: Entry, clip: str) -> bool:
    """Tell whether a result is a data set's list, such as videos.csv, that may name this clip."""
    names = map(fold_name, entry.record.get("names", [clip]))
    return entry.video == DATA_SET and fold_name(clip) in names
