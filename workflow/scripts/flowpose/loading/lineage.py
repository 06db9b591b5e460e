"""Read the files of a study's sequence, if they are current and belong to one run."""

import json
from collections.abc import Callable, Mapping
from pathlib import Path, PurePosixPath
from typing import Any, TypeVar

from flowpose.arrays import File
from flowpose.doubts import Doubt, add_doubts
from flowpose.errors import Message, check
from flowpose.evaluation.metrics.metric import Scores
from flowpose.evaluation.metrics.sequence import read_scores
from flowpose.io.storage import hdf5
from flowpose.io.storage.atomic import wrap_read_errors
from flowpose.io.storage.pose_file import read_pose
from flowpose.io.storage.provenance import SETTINGS
from flowpose.io.storage.stamps import Stamps
from flowpose.io.storage.versions import locate_study, may_have_crop_axes, upgrade_row_files

_Content = TypeVar("_Content")

RUN_AGAIN: Message = "run the study again, or wait for its run, and then load it again"
_CROP_AXES: Message = (
    "an earlier flowpose has scored this pose in the axes of its crop, and not of the camera, so "
    "`evaluate` gives other errors (run the study again)"
)


def read_values(study: Path, key: str, part: str = "values") -> dict[str, Any]:
    """Read a part of one of a study's settings files, such as "tables", or {} if there is none."""
    try:
        return dict(json.loads((study / SETTINGS / f"{key}.json").read_bytes())[part])
    except (FileNotFoundError, ValueError):
        # A run may be writing the file just now.
        return {}


def check_current(stamps: Stamps, name: str) -> None:
    """Raise an InputError if a result is missing, or if one of its sources has changed."""
    path = stamps.study / name
    check(path.is_file(), path, "no such file", RUN_AGAIN)
    changed = stamps.find_change(name)
    check(not changed, path, f"outdated, because {changed} has changed", RUN_AGAIN)


def read_stored_scores(path: File) -> Scores:
    """Read a study's scores, with the doubt that those of an older format may need."""
    return add_doubts(read_scores(path), *doubt_older_scores(Path(path)))


def doubt_older_scores(path: Path) -> tuple[Doubt, ...]:
    """Return a doubt if an earlier flowpose has computed a file's scores in the axes of a crop."""
    with wrap_read_errors(path), hdf5.open_unlocked(path) as h5:
        if not may_have_crop_axes(h5.attrs):
            return ()
    files = SequenceFiles(path.parents[1])
    # The scores of the true flow are of no pose.
    if not (name := files.read_settings(f"scores/{path.name}", "results/*").get("pose")):
        return ()
    pose = files.folder / name
    in_crop_axes = not pose.exists() or read_pose(pose).in_estimator_axes().traits.in_crop_camera
    return (Doubt("versions", _CROP_AXES),) if in_crop_axes else ()


class SequenceFiles:
    """The files of one sequence. While a study runs again, old and new ones lie side by side.

    So this reader remembers what each file that it has read was made from, and refuses a file that
    was made from something else. All names are paths in the sequence's folder.

    Args:
        folder: The folder of the sequence.
    """

    def __init__(self, folder: Path) -> None:
        self.folder, self._seen = folder, dict[str, str]()

    def read(self, reader: Callable[..., _Content], *names: str) -> _Content:
        """Call a function with the paths of some files, if these are current and of the same run.

        Raises:
            InputError: A file is missing, damaged or outdated, or is of another run.
        """
        stamps, in_study = Stamps(self.folder.parent), list(map(self._name_in_study, names))
        for name in in_study:
            check_current(stamps, name)
            self._remember({**stamps.read(name).sources, name: stamps.identify(name)})
        content = reader(*(self.folder / name for name in names))
        # A run may have replaced a file just before the reader has opened it.
        self._remember({name: Stamps(self.folder.parent).identify(name) for name in in_study})
        return content

    def read_values(self, key: str, part: str = "values") -> dict[str, Any]:
        """Read a part of one of the sequence's settings files, such as "truth"."""
        key = f"sequences/{self.folder.name}/{key}"
        values, name = read_values(self.folder.parent, key, part), f"{SETTINGS}/{key}.json"
        if values:
            self._remember({name: Stamps(self.folder.parent).identify(name)})
        return values

    def read_settings(self, name: str, pattern: str) -> dict[str, Any]:
        """Merge a file's recorded groups of settings whose keys match a pattern, as "flows/*"."""
        path = self.folder / name
        groups = hdf5.read_record(path, "parameters") if path.exists() else {}
        keys = (key for key in groups if PurePosixPath(f"/{key}").match(f"/{pattern}"))
        return {item: value for key in keys for item, value in groups[key].items()}

    def list_sources(self, name: str) -> list[str]:
        """List the files of the sequence from which a file was made, directly or not."""
        sources = Stamps(self.folder.parent).read(self._name_in_study(name)).sources
        return list(map(self._name_in_sequence, sources))

    def locate_row(self, scores: str) -> dict[str, Any]:
        """Name the files behind a row's scores.

        Returns:
            The "pose" and the initial "estimate". A row with a flow also has the "flow", the
            "initial_flow", and the list of its trainings' "losses", the first one first.

        Raises:
            InputError: The scores do not say what they are of.
        """

        def list_inputs(name: str) -> list[str]:
            inputs = Stamps(self.folder.parent).read_inputs(self._name_in_study(name))
            return list(map(self._name_in_sequence, inputs))

        files, path = self.read_settings(scores, "results/*"), self.folder / scores
        check(path.is_file(), path, "no such file", RUN_AGAIN)
        check("pose" in files, path, "the file does not say which pose it has scored", RUN_AGAIN)
        return upgrade_row_files(files, scores, list_inputs)

    def locate_given(self, name: str, given: str) -> Path:
        """Find a file that the config of a result has named: in the study's project, or here."""
        study = locate_study(hdf5.read_record(self.folder / name, "inputs"))
        folders = self.folder.parents
        if study and not study.is_absolute() and len(study.parts) < len(folders):
            in_project = folders[len(study.parts)] / given
            if in_project.exists():
                return in_project
        return Path(given).absolute()

    def _remember(self, digests: Mapping[str, str]) -> None:
        for name, digest in digests.items():
            problem = "this file has changed since another part of the same result was read"
            is_same = self._seen.get(name, digest) == digest
            check(is_same, f"{self.folder.parent}/{name}", problem, "load the results again")
        self._seen |= digests

    def _name_in_study(self, name: str) -> str:
        return f"{self.folder.name}/{name}"

    def _name_in_sequence(self, name: str) -> str:
        return name.removeprefix(f"{self.folder.name}/")
