"""One video's output folder, in which results are reused, replaced or deleted by their stamps.

Snakemake imports this module while it plans its jobs, so the module must not import NumPy.
"""

import json
import logging
import os
import shutil
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from flowpose.command.stamps import (
    CHAIN,
    FLOW_EXPORTS,
    InputFiles,
    Task,
    hash_settings,
    list_inputs,
    list_results,
    stamp_inputs,
)
from flowpose.errors import advise_key, check
from flowpose.frames.video.file_names import fold_name
from flowpose.io.storage.atomic import write_text
from flowpose.io.storage.hashes import digest_value
from flowpose.io.storage.locks import exclusive
from flowpose.io.storage.result_folder import HIDDEN, ResultFolder, Stamp, status
from flowpose.io.storage.versions import RETIRED_RESULTS, VERSION_ITEM, check_version

# This marker file asks for a clip's results to be overwritten. It stays until the earlier results
# are deleted, so that the request survives an interrupted run.
OVERWRITE = f"{HIDDEN}/overwrite"
# The one result of a whole data set. Its stamp has the clips' names as keys.
TABLE = "videos.csv"
_SUMMARY, _VIDEO = f"{HIDDEN}/summary", f"{HIDDEN}/video"

# One clip's values for the table videos.csv, by the names of the columns.
ClipRow = dict[str, Any]

_log = logging.getLogger(__name__)


class Summary(NamedTuple):
    """What a finished run leaves in a video's folder, so that a later run can skip the video.

    Attributes:
        version: The version of flowpose that has made the poses.
        files: The files that the run's settings have named.
        row: The video's row in videos.csv.
        settings: A hash of the settings, exactly as they were given.
        warnings: The run's warnings about the video and its results, or None if they are unknown.
    """

    version: str
    files: InputFiles
    row: ClipRow
    settings: str = ""
    warnings: list[str] | None = None


def read_summary(folder: Path) -> Summary | None:
    """Read the summary in a video's output folder, or return None if the folder is unfinished.

    Raises:
        FlowposeError: A newer flowpose has written the summary.
    """
    path = folder / _SUMMARY
    with suppress(OSError, ValueError, TypeError):
        return Summary(**check_version(path, json.loads(path.read_bytes())))
    return None


def read_video_path(folder: Path) -> Path | None:
    """Read which video an output folder belongs to, or return None for a new folder."""
    with suppress(OSError, ValueError):
        return Path(json.loads((folder / _VIDEO).read_bytes()))
    return None


class ClipFolder(ResultFolder):
    """The output folder of one video, which reuses valid results and deletes outdated ones.

    To change the folder, lock it, call `begin`, then `update` for each result, and then `finish`.

    Args:
        task: The video, its output folder and the settings of this run.
        files: The files that the settings name.
        version: The version of flowpose.
        overwrite: Whether all earlier results count as outdated.

    Attributes:
        asked: The results that this run asks for.
    """

    def __init__(
        self, task: Task, files: InputFiles, version: str, *, overwrite: bool = False
    ) -> None:
        super().__init__(task.folder)
        self._task, self._files, self.asked = task, files, list_results(task.keys)
        self._inputs = stamp_inputs(task, files, version)
        self._overwrites = overwrite or (self.path / OVERWRITE).exists()
        self._has_changed = False

    def begin(self) -> None:
        """Check that this run may write into the folder, before anything is computed.

        Raises:
            InputError: The folder holds another video's results, a file that flowpose did not write
                would be overwritten, or another program has a file open that must be replaced.
        """
        for name in self.asked:
            # Only a result with a suffix is known to be one file with that name.
            earlier = self.entries[name].files if name in self.entries else ()
            for file in [name] if Path(name).suffix else earlier:
                self.check_free(file)
        self.check_closed(self._list_outdated())

        # A video counts as the same one if either its path or its content is unchanged.
        video = read_video_path(self.path)
        stamps = (self.entries[name].stamp for name in self._list_stored())
        is_same = video == self._task.video.resolve()
        is_same |= all(stamp["video"] == self._inputs["video"] for stamp in stamps if stamp)
        remedy = f"delete these results, use another folder, or {advise_key('overwrite', True)}"
        problem = f"holds the results of another video, {video}"
        check(is_same or self._overwrites, self.path, problem, remedy)
        if not self._overwrites:
            self._check_keeps_flows()
        if is_same:
            self._save_video_path()

    def update(self, name: str, write: Callable[[Path], None], source: str = "") -> Path:
        """Write a result, unless it is a costly one that is up to date.

        All outdated results are deleted as soon as a new costly result is complete. So a failed
        computation deletes nothing, and the folder never has costly results of two settings.

        Args:
            name: The name of the result, such as "tracks.h5" or "bvh".
            write: The function that makes the result, as `ResultFolder.write` takes it.
            source: The stored flow from which the result is converted, if any. After an update, the
                result is then as old as that flow.

        Returns:
            The path `<output folder>/<name>`.

        Raises:
            InputError: A file that flowpose did not write would be overwritten, or another program
                has a file open that must be replaced.
        """
        if name in CHAIN and self.is_current(name):
            status.info("Up to date: %s", self.describe(name))
            for message in self.entries[name].warnings:
                _log.warning(message)
            return self.path / name
        stamp = self.make_stamp(name)
        if source:
            stamp["version"] = self.entries[source].stamp["version"]
        self.write(name, stamp, write, outdated=self._list_outdated() if name in CHAIN else ())
        shutil.rmtree(self.hidden / "parts" / name, ignore_errors=True)
        if self._overwrites:
            # A run begins with a costly result, which has now replaced all earlier results.
            shutil.rmtree(self.hidden / "parts", ignore_errors=True)
            (self.path / OVERWRITE).unlink(missing_ok=True)
            self._overwrites = False
        return self.path / name

    def begin_change(self) -> None:
        """Delete the summary, and each data set's table that lists this clip, as they go stale."""
        if self._has_changed:
            return
        self._has_changed = True
        # The summary goes first, so that another run cannot list the clip in a new table.
        (self.path / _SUMMARY).unlink(missing_ok=True)
        for path in {Path(os.path.normpath(self.path.absolute())), self.path.resolve()}:
            for out in (folder for folder in path.parents if (folder / HIDDEN).is_dir()):
                _delete_table(out, path.relative_to(out).as_posix())

    def finish(self, row: ClipRow, warnings: list[str] | None) -> None:
        """Delete the remaining outdated results, and write the folder's `Summary`."""
        self.delete(*self._list_outdated())
        settings = hash_settings(self._task.keys)
        summary = Summary(self._inputs["version"], self._files, row, settings, warnings)
        self._save_video_path()
        write_text(self.path / _SUMMARY, json.dumps(VERSION_ITEM | summary._asdict()))

    def open_checkpoints(self, name: str, **more: str) -> Path:
        """Return the folder for the checkpoints from which an interrupted computation can resume.

        For example, the flow computation saves each finished chunk of frames there. Checkpoints of
        this result that have another stamp are deleted.

        Args:
            name: The name of the result that is being computed, such as "tracks.h5".
            **more: Further values, such as the device. Checkpoints are reused only if these values
                are the same as in the interrupted run.

        Returns:
            The path of the folder, which exists only if an earlier run has left checkpoints.
        """
        folder = self.hidden / "parts" / name / digest_value(self.make_stamp(name) | more)
        if folder.exists():
            status.info("Continuing the interrupted work on %s", self.path / name)
        else:
            shutil.rmtree(folder.parent, ignore_errors=True)
        return folder

    def make_stamp(self, name: str) -> Stamp:
        """Return the stamp that the result `name` gets in this run."""
        return {key: self._inputs[key] for key in list_inputs(name) if key in self._inputs}

    def is_current(self, name: str) -> bool:
        """Tell whether the result `name` is in the folder, and is neither outdated nor edited."""
        return self.has(name) and not self._is_outdated(name)

    def is_finished(self) -> bool:
        """Tell whether all requested results are up to date, and no outdated result is left."""
        return all(map(self.is_current, self.asked)) and not self._list_outdated()

    def list_retained(self) -> list[str]:
        """List the results that only an earlier run has asked for, such as "bvh"."""
        return sorted(self._list_stored() - set(self.asked))

    def report_retained(self) -> None:
        """Log which results of earlier runs remain, and warn of flows of another version."""
        if retained := self.list_retained():
            status.info("Still valid from an earlier run: %s", ", ".join(retained))
        if old := self.list_old_flows():
            message = (
                "%s: another version of flowpose has computed the flow in %s. That flow is kept, "
                "although the poses are now those of this version (to compute it again, %s)"
            )
            _log.warning(message, self.path, ", ".join(old), advise_key("overwrite", True))

    def list_valid_files(self) -> list[str]:
        """List the existing files of all results that are not outdated, relative to the folder."""
        names = self._list_stored() - set(self._list_outdated())
        files = (file for name in names for file in self.entries[name].files)
        return [file for file in files if (self.path / file).exists()]

    def list_old_flows(self) -> list[str]:
        """List the exported flows, such as "flo", that another version of flowpose has computed."""
        flows = (name for name in FLOW_EXPORTS if name in self.entries)
        version = self._inputs["version"]
        return [name for name in flows if self.entries[name].stamp.get("version") != version]

    def explain_outdated(self) -> str:
        """Say in a sentence why earlier results are outdated, or return "" if none is."""
        complete = [name for name in self._list_stored() if self.entries[name].stamp]
        changes = set[str]().union(*map(self._list_changes, complete))
        if complete and self._overwrites:
            return "The earlier results are replaced, because overwriting was requested."
        if "version" in changes:
            return "The earlier results are outdated, because flowpose has been updated."
        if changes:
            return f"Inputs that have changed since the last run: {', '.join(sorted(changes))}."
        return ""

    def _check_keeps_flows(self) -> None:
        """Raise an InputError if this run would delete an exported flow, and not make it again."""
        unasked = set(FLOW_EXPORTS).intersection(self._list_outdated()) - set(self.asked)
        # The result of an interrupted run has no stamp.
        lost = sorted(
            name for name in unasked if self.entries[name].stamp and self._has_files(name)
        )
        changes = sorted(set[str]().union(*map(self._list_changes, lost)))
        problem = (
            f"this run would delete {', '.join(lost)}, as inputs have changed: {', '.join(changes)}"
        )
        exports = [name for name in lost if name != "flow.h5"] or ["flo"]
        again = " and ".join(advise_key("export", name) for name in exports)
        remedy = (
            f"to compute the flow again, {again}; to delete it, {advise_key('overwrite', True)}"
        )
        check(not lost, self.path, problem, remedy)

    def _has_files(self, name: str) -> bool:
        """Tell whether any file of the result `name` is still in the folder."""
        return any((self.path / file).exists() for file in self.entries[name].files)

    def _list_stored(self) -> set[str]:
        """List this video's results. The folder of a video can also be that of a data set."""
        return self.entries.keys() - {TABLE, *RETIRED_RESULTS}

    def _list_changes(self, name: str) -> set[str]:
        """List the inputs that have changed since the result `name` was made.

        The chain counts only as far as this run follows it. For example, a run without any flow
        cannot be given `--max-side`, and so leaves a flow of any size alone.
        """
        keys = list_inputs(name) & list_inputs(*self.asked)
        keys -= {"version"} if name in FLOW_EXPORTS else set()
        stamp = self.entries[name].stamp
        return {key for key in keys if stamp.get(key) != self._inputs.get(key)}

    def _is_outdated(self, name: str) -> bool:
        """Tell whether a result has other inputs, is to be overwritten, or has no file left."""
        is_deleted = bool(self.entries[name].files) and not self._has_files(name)
        return self._overwrites or is_deleted or bool(self._list_changes(name))

    def _list_outdated(self) -> list[str]:
        """List the stored results that this run must delete or replace."""
        return sorted(filter(self._is_outdated, self._list_stored()))

    def _save_video_path(self) -> None:
        """Record the video's path, by which a later run recognises the video after an edit."""
        write_text(self.path / _VIDEO, json.dumps(str(self._task.video.resolve())))


def _delete_table(out: Path, clip: str) -> None:
    """Delete the videos.csv in the folder `out` if that table lists the clip."""
    with exclusive(out / HIDDEN / "lock", quiet=True):
        data_set = ResultFolder(out)
        names = data_set.entries[TABLE].stamp if TABLE in data_set.entries else ()
        if fold_name(clip) in map(fold_name, names):
            status.info("Deleted, as it lists a changed clip: %s", out / TABLE)
            data_set.delete(TABLE)
