"""The output folder of one video, which decides whether each result is reused or recomputed.

Each result is stored with a *record* of the inputs from which it was made. `run/inputs.py` lists
these inputs. A finished folder also has a `Summary`, by which a run on a data set can skip the
video quickly.

Snakemake imports this module while it plans its jobs, so the module must not import NumPy.
"""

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

# Each stored result names its video. The lists of a whole data set have this text instead.
DATA_SET = "a data set"
# This marker file asks for a clip's results to be overwritten. It stays until the earlier results
# are deleted, so that the request survives an interrupted run.
OVERWRITE = f"{HIDDEN}/overwrite"
_SUMMARY = f"{HIDDEN}/summary"

# One clip's values for the table videos.csv, by the names of the columns.
ClipRow = dict[str, Any]

_log = logging.getLogger(__name__)


class Summary(NamedTuple):
    """The note that marks a video's output folder as finished, with the state of its inputs.

    A later run on a data set compares the file states (inode, size and dates) in this note with the
    present ones. As long as they are equal, the content hashes are still valid, and no input needs
    to be read. The note is deleted before any result in the folder changes.

    Attributes:
        video: The video's absolute path, and a hash of its file state.
        states: A hash of the file state of each of the user's files and folders, such as a model's
            weights, by path.
        digests: The version of flowpose, the video's title, and the content hashes of the video and
            of the user's files.
        row: The video's values for the table videos.csv, such as its number of people.
    """

    video: list[str]
    states: dict[str, str]
    digests: dict[Digest, str]
    row: ClipRow


def read_summary(folder: Path) -> Summary | None:
    """Read the note that a finished run has left in a video's output folder.

    Args:
        folder: The output folder of one video.

    Returns:
        The summary, or None if the folder is new or unfinished, or if the note cannot be read.
    """
    with suppress(OSError, ValueError, TypeError):
        return Summary(**json.loads((folder / _SUMMARY).read_bytes()))
    return None


def read_video_state(video: Path) -> list[str]:
    """Describe a video by its path and file metadata, to detect a change without reading it.

    Args:
        video: A video file, or a folder of images.

    Returns:
        The absolute path, and a hash of the name, inode, size and dates of the file or of all
        images.
    """
    states = [(file.name, read_state(file)) for file in list_frames(video)]
    return [str(video.resolve()), digest_value(states)]


def read_user_state(path: str) -> str:
    """Hash the metadata of a user's file, or of all files in a folder, without reading them.

    Args:
        path: A file or a folder that the settings name, such as a model's weights.

    Returns:
        A hash of each file's path, inode, size and dates. Every edit changes this hash, but so does
        a mere change of permissions.
    """
    return digest_value([(str(f), read_state(f)) for f in sorted(list_files_below(Path(path)))])


def hash_user_files(path: str) -> str:
    """Hash the name and the content of a user's file, or of all files in a folder at any depth."""
    return hash_named_files(sorted(list_files_below(Path(path))))


class ClipFolder(ResultFolder):
    """The output folder of one video, which reuses valid results and deletes outdated ones.

    A result, such as "tracks.h5" or "bvh", is outdated if one of its inputs in the table
    `MADE_FROM` has changed. A run holds the folder's lock, and calls `begin`, then `update` for
    each result, and then `finish`.

    Args:
        task: The video, its output folder and the settings of this run.
        digests: The version of flowpose, the video's title, and the content hashes of the video and
            of the user's files.
        overwrite: Whether all earlier results count as outdated.

    Attributes:
        notes: Messages that say which results were outdated or deleted, and why. The messages are
            also logged.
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
        """Collect the present values of all inputs on which a result depends.

        This record is stored with the result, and a later run compares it with its own record.

        Args:
            name: The result's name in `MADE_FROM`, such as "tracks.h5".

        Returns:
            The settings and the hashes of files, by their names. Settings with their default value
            are left out.
        """
        inputs = dict(self._inputs)
        if "poses" in self.entries:
            files = self.entries["poses"].files
            inputs["pose files"] = digest_value({file: sha for file, (*_, sha) in files.items()})
        return {key: inputs[key] for key in MADE_FROM[name] if key in inputs}

    def list_retained(self) -> list[str]:
        """List the results of earlier runs that are in the folder, but not requested now."""
        return [name for name in MADE_FROM if name in self.entries and name not in self._asked]

    def list_old_flows(self) -> list[str]:
        """List the flow exports in the folder that another version of flowpose has computed."""
        records = {name: self.entries[name].record for name in FLOW_EXPORTS if name in self.entries}
        version = self._inputs["version"]
        return [name for name, old in records.items() if old.get("version", version) != version]

    def note(self, message: str) -> None:
        """Log a status message, and add it to `notes`, which a worker reports to its parent."""
        status.info(message)
        self.notes.append(message)

    def begin(self) -> None:
        """Check that a run may write into the folder, and log why earlier results are outdated.

        Nothing is deleted yet.

        Raises:
            InputError: The folder holds another video's results, a file of the user would be
                replaced, or another program has a file open that must be replaced.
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
            # A video counts as the same one if either its content or its path is unchanged.
            is_same = entry.record.get("video") == self._inputs["video"]
            is_same |= self.video == (summary.video[0] if summary else entry.video)
            check(is_same, self.path, f"holds the results of another video, {entry.video}", remedy)
        changes = set().union(*map(self._list_changes, names))
        if "version" in changes:
            self.note("The earlier results are outdated, because flowpose has been updated.")
        elif changes:
            self.note(f"Inputs that have changed since the last run: {', '.join(sorted(changes))}.")

    def is_current(self, name: str) -> bool:
        """Tell whether a result can be reused, because its inputs and its files are unchanged.

        Args:
            name: The result's name in `MADE_FROM`, such as "tracks.h5".

        Returns:
            False if the result is missing or outdated, or if the run overwrites all results.
        """
        if self._overwrites or name not in self.entries or self._list_changes(name):
            return False
        return self.has(name, self.entries[name].record)

    def is_finished(self) -> bool:
        """Tell whether all requested results are up to date, and no outdated result is left."""
        has_outdated = any(map(self._must_delete, self.list_retained()))
        return not has_outdated and all(map(self.is_current, self._asked))

    def update(self, name: str, write: Callable[[Path], None]) -> Path:
        """Compute and write a result, unless the folder already has an up-to-date one.

        For a reused result, the warnings of its computation are logged again. After a new result is
        written, all results that it makes outdated are deleted.

        Args:
            name: The result's name in `MADE_FROM`, such as "tracks.h5".
            write: The function that computes the result. It gets a path with this name in an empty
                temporary folder, and may write any files into that folder. These files are then
                moved into the output folder.

        Returns:
            The path with the result's name in the output folder.

        Raises:
            InputError: A file of the user is in the way, or another program has a file open.
        """
        if self.is_current(name):
            status.info("Up to date: %s", self.describe(name))
            for message in self.entries[name].warnings:
                _log.warning(message)
        else:
            record = self.make_record(name)
            if name in FLOW_EXPORTS:
                record["pose settings"] = self._pose_settings
            if name in get_args(FlowExport) and self.is_current("flow.h5"):
                # The export is converted from flow.h5, so it inherits the version of that file.
                record["version"] = self.entries["flow.h5"].record["version"]
            self.write(name, record, write)
            shutil.rmtree(self.hidden / "parts" / name, ignore_errors=True)
            # New pose files make the flows outdated, because the poses guide them.
            self._delete_outdated()
        return self.path / name

    def open_checkpoints(self, name: str, **more: str) -> Path:
        """Return the folder for the partial results from which an interrupted run can resume.

        The tracker saves each finished shot there, and the flow each finished chunk of frames.
        Partial results that were computed from other inputs are deleted.

        Args:
            name: The name of the result that is being computed, such as "tracks.h5".
            **more: Further values that must be the same for a run to resume, such as the device.

        Returns:
            The path of the folder, which exists only if an earlier run has left partial results.
        """
        folder = self.hidden / "parts" / name / digest_value(self.make_record(name) | more)
        if folder.exists():
            status.info("Continuing the interrupted work on %s", self.path / name)
        else:
            shutil.rmtree(folder.parent, ignore_errors=True)
        return folder

    def make_way(self, name: str) -> None:
        """Delete a result's earlier files and all outdated results, before new files are moved in.

        The base class calls this method once the new files are complete, so a failed computation
        deletes nothing. If the run overwrites, all earlier results and partial results go now.

        Args:
            name: The name of the result whose new files are ready.
        """
        self._begin_change()
        self._delete_outdated()
        super().make_way(name)
        if self._overwrites:
            shutil.rmtree(self.hidden / "parts", ignore_errors=True)
            (self.path / OVERWRITE).unlink(missing_ok=True)
            self._overwrites = False

    def finish(self, summary: Summary) -> None:
        """Delete the remaining outdated results, and mark the folder as finished.

        Args:
            summary: The state of the inputs, which is saved in the folder for later runs.
        """
        self._delete_outdated()
        write_text(self.path / _SUMMARY, json.dumps(summary._asdict()))

    def describe_results(self) -> ClipRow:
        """Describe the results in the folder, for this video's row in the table videos.csv.

        Returns:
            A dictionary with the size of all results ("disk_mb"), the version of flowpose
            ("version"), the results that are retained from earlier runs ("kept"), the flows of
            other versions ("old flows"), and a hash of all result files ("digest").
        """
        files = [item for entry in self.entries.values() for item in entry.files.values()]
        return {
            "disk_mb": self.measure_mb(),
            "version": self._inputs["version"],
            "kept": " ".join(self.list_retained()),
            "old flows": " ".join(self.list_old_flows()),
            "digest": digest_value(sorted(sha for *_, sha in files)),
        }

    def _list_changes(self, name: str) -> set[str]:
        """Name the inputs of an existing result that have changed since it was computed.

        Inputs without an effect in this run are ignored. For example, a run that does not export
        denseflow retains an earlier denseflow export with any `bound`. The pose files count as an
        input whenever they exist.

        A flow export of another version of flowpose may have taken hours. So neither the new
        version nor the new poses count as a change, unless the user has changed the settings of the
        poses.
        """
        old, new = self.entries[name].record, self.make_record(name)
        known = self._used - {"pose files"}
        known |= {"pose files"} if "poses" in self.entries else set()
        if name in self.list_old_flows():
            is_same = old.get("pose settings", self._pose_settings) == self._pose_settings
            known -= {"version", "pose files"} if is_same else {"version"}
        # A record leaves out default values. A missing key must not equal None, which is a value.
        return {key for key in known & set(MADE_FROM[name]) if old.get(key, ()) != new.get(key, ())}

    def _may_be_replaced(self, name: str) -> bool:
        """Tell whether this run may delete or rewrite the existing result with this name."""
        gets_new_poses = "pose files" in MADE_FROM[name] and not self.is_current("poses")
        is_redone = name in self._asked and not self.is_current(name)
        return gets_new_poses or is_redone or self._must_delete(name)

    def _must_delete(self, name: str) -> bool:
        """Tell whether the folder has an earlier result with this name that is no longer valid.

        That is so if an input has changed, if the run overwrites all results, or if the user has
        deleted all files of the result.
        """
        if name not in self.entries:
            return False
        files = self.entries[name].files
        is_deleted = bool(files) and not any((self.path / file).exists() for file in files)
        if "the images of rgb" in self.entries[name].record and name not in self._asked:
            # A COCO file of an earlier run stays only as long as the images that it names.
            is_deleted |= "rgb" not in self.entries or self._must_delete("rgb")
        return self._overwrites or is_deleted or bool(self._list_changes(name))

    def _delete_outdated(self) -> None:
        """Delete all results that are no longer valid, unless a program has one open."""
        self.check_closed(filter(self._must_delete, MADE_FROM))
        for name in MADE_FROM:
            if self._must_delete(name):
                self._begin_change()
                self.delete(name)

    def _begin_change(self) -> None:
        """Mark the folder as unfinished, and delete the data set's lists that name this clip.

        This happens once, before the first result changes, so that lists such as videos.csv never
        describe files that have changed since. The summary is deleted first. A run that writes the
        lists holds the data set's lock, so it either sees the clip as unfinished, or writes lists
        that are then deleted here.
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
    """Tell whether a stored result is a list, such as videos.csv, that may name a given clip."""
    names = map(fold_name, entry.record.get("names", [clip]))
    return entry.video == DATA_SET and fold_name(clip) in names
