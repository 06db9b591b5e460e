"""Management of one video's output folder: which results are reused, and which recomputed.

Each result is stored with the settings and file hashes from which it was made. If these change, the
result is outdated. `run/inputs.py` lists what each result depends on. A finished folder also gets a
completion marker (`Summary`), so that a later run over many videos can skip this one quickly.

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
from flowpose.io.storage.atomic import write_text
from flowpose.io.storage.hashes import digest_value, hash_file, list_files_below, read_state
from flowpose.io.storage.locks import exclusive
from flowpose.io.storage.result_folder import HIDDEN, Entry, Record, ResultFolder, status
from flowpose.io.video.file_names import fold_name, list_frames
from flowpose.run.inputs import (
    FLOW_EXPORTS,
    MADE_FROM,
    POSE_SETTINGS,
    Digest,
    Task,
    collect_inputs,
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
    """The content of the marker file that says that a video's output folder is complete.

    A later run compares the marker with the current input files. If they are unchanged, it skips
    the video. The marker holds each file's metadata (inode, size and dates) besides its content
    hash, so that unchanged files need not be read again.

    Attributes:
        video: The video's absolute path, and a hash of its file metadata.
        states: A hash of the metadata of each other input file or folder, such as a model's
            weights, by path.
        digests: The version of flowpose, the video's title, and the content hashes of the video and
            of the other input files.
        row: The video's row in the overview table videos.csv, with values such as its number of
            people.
    """

    video: list[str]
    states: dict[str, str]
    digests: dict[Digest, str]
    row: ClipRow


def read_summary(folder: Path) -> Summary | None:
    """Read the completion marker that flowpose writes into a video's output folder when it is done.

    Args:
        folder: The output folder of one video.

    Returns:
        The marker's content, which describes the input files and the results. None if the folder is
        new or unfinished, or if the marker cannot be read.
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
    return hash_file(path)


class ClipFolder(ResultFolder):
    """The output folder of one video, which reuses valid results and deletes outdated ones.

    A result, such as "tracks.h5" or "bvh", is outdated if a setting or an input file on which it
    depends has changed. To use the class, lock the folder, call `begin`, then `update` for each
    result, and then `finish`.

    Args:
        task: The video, its output folder and the settings of this run.
        digests: The version of flowpose, the video's title, and the content hashes of the video and
            of the other input files, such as a model's weights.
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
        """Collect the current settings and file hashes on which one output of a video depends.

        These values are saved with the output. A later run compares them with its own values to
        decide whether the output must be recomputed.

        Args:
            name: The name of the output, such as "tracks.h5".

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
        """List the results in a video's output folder that only an earlier run requested.

        For example, "bvh" is listed if the user exported BVH files last time, but not this time.
        """
        return [name for name in MADE_FROM if name in self.entries and name not in self._asked]

    def list_old_flows(self) -> list[str]:
        """List the exports of optical flow or video frames that another version of flowpose wrote.

        Such exports stay in a video's output folder after an update, because the flow is slow to
        compute. The items are names of exports, such as "flo" or "denseflow".
        """
        records = {name: self.entries[name].record for name in FLOW_EXPORTS if name in self.entries}
        version = self._inputs["version"]
        return [name for name, old in records.items() if old.get("version", version) != version]

    def note(self, message: str) -> None:
        """Log a status message about the output folder, and append it to the list `notes`.

        When videos are processed in worker processes, the main process prints this list.
        """
        status.info(message)
        self.notes.append(message)

    def begin(self) -> None:
        """Check that a run may write into a video's output folder, before anything is computed.

        If the folder has outdated results, the reason is logged. They are not deleted yet.

        Raises:
            InputError: The folder holds another video's results, a file that flowpose did not write
                would be overwritten, or another program has a file open that must be replaced.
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
        """Tell whether a result in the output folder is up to date, and so need not be recomputed.

        Args:
            name: The name of the result, such as "tracks.h5" or "bvh".

        Returns:
            False if the result is missing, if its inputs or its own files have changed, or if the
            user has asked to overwrite all results.
        """
        if self._overwrites or name not in self.entries or self._list_changes(name):
            return False
        return self.has(name, self.entries[name].record)

    def is_finished(self) -> bool:
        """Tell whether a video's output folder needs no more work.

        That is the case if all requested results are up to date, and no outdated result remains to
        be deleted.
        """
        has_outdated = any(map(self._must_delete, self.list_retained()))
        return not has_outdated and all(map(self.is_current, self._asked))

    def update(self, name: str, write: Callable[[Path], None]) -> Path:
        """Compute a result and write it to the output folder, unless it is up to date there.

        If the result is reused, the warnings from its original computation are logged again. If it
        is recomputed, other results that thereby become outdated are deleted.

        Args:
            name: The name of the result, such as "tracks.h5" or "bvh".
            write: The function that computes and saves the result. It is called with the path
                `<empty temporary folder>/<name>`. All files that it writes into that folder are
                then moved to the output folder.

        Returns:
            The path `<output folder>/<name>`.

        Raises:
            InputError: A file that flowpose did not write would be overwritten, or another program
                has a file open that must be replaced.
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
        """Return the folder for the checkpoints from which an interrupted computation can resume.

        For example, the flow computation saves each finished chunk of frames there. Checkpoints of
        this result that were made with other settings or input files are deleted.

        Args:
            name: The name of the result that is being computed, such as "tracks.h5".
            **more: Further values, such as the device. Checkpoints are reused only if these values
                are the same as in the interrupted run.

        Returns:
            The path of the folder. The folder is not created, so it exists only if an earlier run
            has left checkpoints.
        """
        folder = self.hidden / "parts" / name / digest_value(self.make_record(name) | more)
        if folder.exists():
            status.info("Continuing the interrupted work on %s", self.path / name)
        else:
            shutil.rmtree(folder.parent, ignore_errors=True)
        return folder

    def make_way(self, name: str) -> None:
        """Delete the old files of a recomputed result, just before its new files are moved in.

        All other outdated results in the output folder are deleted, too. With the option
        `overwrite`, all earlier results and checkpoints count as outdated. Call this method only
        once the new files are complete, so that a failed computation deletes nothing.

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
        """Delete any outdated results in a video's output folder, and write its completion marker.

        Args:
            summary: The content of the marker: the metadata and hashes of the input files, by which
                a later run can tell that nothing has changed.
        """
        self._delete_outdated()
        write_text(self.path / _SUMMARY, json.dumps(summary._asdict()))

    def describe_results(self) -> ClipRow:
        """Summarise the files in one video's output folder, for the overview table videos.csv.

        Returns:
            A dictionary with five keys. "disk_mb" is the total size of the results in MB. "version"
            is the version of flowpose. "digest" is a hash of all result files. "kept" lists the
            results in the folder that only an earlier run requested. "old flows" lists the optical
            flow exports that were computed by another version of flowpose.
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
        """List the settings and input files that have changed since the result `name` was computed.

        Any such change makes the result outdated. Settings that the current run does not use are
        ignored.

        A new version of flowpose normally counts as a change, too. Exported optical flow and frames
        are exempt from this rule, because the flow can take hours to compute.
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
        """Predict whether this run might delete or rewrite an existing result, such as "tracks.h5".

        This is true if the result is outdated. It is also true if the result was derived from the
        people's poses, and these are about to be recomputed.
        """
        gets_new_poses = "pose files" in MADE_FROM[name] and not self.is_current("poses")
        is_redone = name in self._asked and not self.is_current(name)
        return gets_new_poses or is_redone or self._must_delete(name)

    def _must_delete(self, name: str) -> bool:
        """Tell whether a result of an earlier run, such as "tracks.h5", must be deleted as invalid.

        A result is invalid if one of its inputs has changed, if the user has asked to overwrite all
        results, or if all its files are gone from the output folder.
        """
        if name not in self.entries:
            return False
        files = self.entries[name].files
        is_deleted = bool(files) and not any((self.path / file).exists() for file in files)
        return self._overwrites or is_deleted or bool(self._list_changes(name))

    def _delete_outdated(self) -> None:
        """Delete all outdated results from the video's output folder.

        If another program has one of their files open, an InputError is raised and nothing is
        deleted.
        """
        self.check_closed(filter(self._must_delete, MADE_FROM))
        for name in MADE_FROM:
            if self._must_delete(name):
                self._begin_change()
                self.delete(name)

    def _begin_change(self) -> None:
        """Mark a video's output folder as unfinished, before any result in it is changed.

        This deletes the marker file that says that the folder is complete. It then deletes the data
        set's overview files that list this video, such as videos.csv, because they would become
        stale. Repeated calls do nothing.

        The marker must be deleted first, so that a parallel process cannot list the video as
        finished in a new overview file.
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
                        self.note(f"Deleted, as it lists a changed clip: {lists.describe(name)}.")
                        lists.delete(name)


def _names_clip(entry: Entry, clip: str) -> bool:
    """Tell whether an output file lists the videos of a data set, including the video `clip`.

    An example of such a file is the overview table videos.csv. `entry` is the metadata that was
    saved with the file, including the names of the listed videos. If these names are missing, the
    file is assumed to list every video.
    """
    names = map(fold_name, entry.record.get("names", [clip]))
    return entry.video == DATA_SET and fold_name(clip) in names
