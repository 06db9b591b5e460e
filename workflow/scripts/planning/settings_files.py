"""The settings file of a job: the input that makes Snakemake run it again after a change.

It has the parameters of the job, the digests of its code, and the list of its other inputs. It is
rewritten only if one of these changes, and is then newer than the job's results. Snakemake's own
triggers cannot do this. They miss imported modules, and need the records in `.snakemake`, which are
not copied with the results.
"""

import json
import os
import time
from collections.abc import Mapping
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from flowpose.errors import check
from flowpose.settings.merging import flatten
from flowpose.storage.atomic import wrap_disk_full

# A file is rewritten if one of these fields differs. Its other fields only serve the messages.
_COMPARED = ("params", "code", "network", "inputs")
# A cluster's clock may be ahead by this much.
_MAX_SKEW_S = 2


def locate_settings(output: str) -> str:
    """Locate the settings file of the job with this first output."""
    path = Path(output)
    # Each has its own folder, as Snakemake does not see a new file in a folder that it has listed.
    return str(path.parent / ".settings" / path.name.replace(".", "_") / "settings.json")


def read_settings(path: str) -> dict[str, Any] | None:
    """Read a settings file. The result is None if it is missing or damaged."""
    with suppress(OSError, ValueError):
        return json.loads(Path(path).read_bytes())
    return None


def list_params(params: Mapping[str, Any]) -> dict[str, Any]:
    """List parameters as a settings file has them, with names such as `flow.model`."""

    def convert(value: Any) -> Any:
        return sorted(value) if isinstance(value, set) else str(value)

    return json.loads(json.dumps(dict(flatten(params)), default=convert))


def are_equal(old: Mapping[str, Any] | None, new: Mapping[str, Any]) -> bool:
    """Tell whether the contents of two settings files give the same results."""
    return old is not None and all(old.get(field) == new.get(field) for field in _COMPARED)


class SettingsWriter:
    """Writes settings files while Snakemake plans a run.

    Snakemake needs their dates before anybody knows whether their jobs will start. So the old files
    stay beside the new ones, until `finish`.

    Attributes:
        changes: What has changed, by the path of each file or draft of this run.
    """

    def __init__(self) -> None:
        self.changes: dict[str, list[str]] = {}
        # The first output of the job, by the path of each new file.
        self._outputs: dict[Path, Path] = {}
        self._drafts = TemporaryDirectory(prefix="flowpose-")

    @cached_property
    def empty_draft(self) -> str:
        """Stands for the settings files of all new jobs, if no job will run."""
        return self.write("settings", {}, is_real_run=False)

    def write(self, output: str, content: Mapping[str, Any], *, is_real_run: bool) -> str:
        """Replace the settings file of a job.

        Args:
            output: The first output of the job.
            is_real_run: If not, a temporary draft is written instead, which outdates nothing.

        Returns:
            The path of the file, or of the draft.

        Raises:
            FlowposeError: The disk is full.
        """
        path = Path(locate_settings(output))
        if not is_real_run:
            path = Path(self._drafts.name, str(len(self.changes)), f"{Path(output).name}.json")
        elif path.absolute() not in self._outputs:
            self._outputs[path.absolute()] = Path(output).absolute()
            path.with_suffix(".old").unlink(missing_ok=True)
            with suppress(FileNotFoundError):
                path.replace(path.with_suffix(".old"))
        with wrap_disk_full(Path(output)):
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(json.dumps(content, indent=1))
        self.changes[str(path)] = content.get("changes", [])
        return str(path)

    def finish(self, *, has_started: bool) -> None:
        """At the end of a run, put back the old file of each job that has not begun.

        That file still has its date. So if the user undoes the change, the results are current.
        """
        while self._outputs:
            path, output = self._outputs.popitem()
            old = path.with_suffix(".old")
            # Another run, or the user, may have deleted the files.
            with suppress(OSError):
                is_waiting = output.is_file() and output.stat().st_mtime < path.stat().st_mtime
                if has_started and not is_waiting:
                    old.unlink()
                elif old.exists():
                    old.replace(path)
                else:
                    path.unlink()
                    os.removedirs(path.parent)


def check_date(output: str) -> None:
    """Raise an InputError if a result is dated in the future: no new file could outdate it."""
    if Path(output).exists():
        is_past = Path(output).stat().st_mtime < time.time() + _MAX_SKEW_S
        problem = "it is out of date, but its modification time is in the future"
        check(is_past, output, problem, "check the clock of this machine, or delete the file")
