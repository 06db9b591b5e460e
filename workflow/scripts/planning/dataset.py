"""The data set of a config: its sequences, and the files that it names."""

import re
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from snakemake.io import ancient

from flowpose.errors import InputError
from flowpose.io.manifest import FOLDER_MANIFEST
from planning.ablation import variants
from planning.configuration import DOWNLOADS, FAST, key_of
from planning.formats import FORMATS
from planning.given_files import digest, nearby, was_read
from planning.human36m import find_missing_videos, human36m_sequences, locate_estimates

# In the download `mediapipe`, which every config has.
DETECTOR = f"{DOWNLOADS}/mediapipe/mediapipe/modules/pose_detection/pose_detection.tflite"
# Keys of the config that a sequence inherits, unless it sets them.
_SHARED_KEYS = ("fps", "crop", "frames", "focal_length", "intrinsics", "height")


@contextmanager
def errors_for_users() -> Iterator[None]:
    """End the run with the message of an InputError, without a traceback."""
    try:
        yield
    except InputError as error:
        # In an input function, Snakemake would ignore an exception if there are results already.
        sys.exit(str(error))


class Dataset:
    """A config with its defaults, and with the variants of an ablation.

    Attributes:
        sequences: the entry of each. It has `pose` and `keypoints` as keys beside `truth`.
        left_out: other sequences, with the reason.
        is_module: whether another workflow uses this one. Its rules may make the config's files.
    """

    def __init__(self, given: dict[str, Any], is_module: bool) -> None:
        self.is_module = is_module
        self.variants, self.ablation_rows = variants(given)
        self.config = config = self.variants[""]
        self.folder = f"{config['results']}/{config['dataset']}"
        self.labels = f"{self.folder}/labels"
        entries, self.left_out = config["sequences"], {}
        if config["human36m"]:
            locate_estimates(config, self.folder)
            entries, self.left_out = human36m_sequences(config["human36m"], labels=self.labels)
        shared = {key: config[key] for key in _SHARED_KEYS}
        self.sequences = {name: shared | own | own["estimates"] for name, own in entries.items()}
        if config["allow_missing"]:
            self._leave_out_missing()

    def given(self, path: str, results: str) -> str:
        """A path of the config as an input for a folder of results; ends the run if missing."""
        if not self.is_module and self._is_missing(path, results):
            where = f"{key_of(path, self.config)}: {path}"
            sys.exit(f"{where}: no such file or folder ({nearby(path)})")
        # Snakemake compares folders only by date; `content` notices changes.
        return ancient(path) if Path(path).is_dir() else path

    def content(self, paths: Iterable[str]) -> str:
        """A digest of the user's own files among these, as dates do not show every change."""
        return digest(path for path in paths if not self.is_module and not self._is_made(path))

    def raft_weights(self) -> list[str]:
        """The weights of all variants that use RAFT."""
        flows = (config["flow"] for config in self.variants.values())
        return [flow["weights"] for flow in flows if flow["model"] != FAST]

    def downloads(self) -> list[str]:
        """The downloaded files that the config uses."""
        named = self.raft_weights()
        for entry in self.sequences.values():
            named += [entry["video"], *paths_of(entry, *FORMATS)]
        if any(Path(path).name == "people.h5" for path in named):
            named += [DETECTOR, self.config["mediapipe_model"]]
        return [path for path in dict.fromkeys(named) if Path(path).is_relative_to(DOWNLOADS)]

    def with_flow(self, condition: Callable[[dict[str, Any]], bool]) -> str:
        """A regular expression for the sequences of all variants whose `flow` meets a condition."""
        # Each variant has a folder of sequences. A list of all sequences would slow down planning.
        names = (name for name, config in self.variants.items() if condition(config["flow"]))
        folders = [f"{name}/" if name else "" for name in names]
        return f"(?:{any_of(folders)})[^/]+"

    def check_human36m(self) -> None:
        """Check that all files of Human3.6M exist which the workflow cannot download.

        Raises:
            InputError: files are missing. The message names all of them.
        """
        human36m = self.config["human36m"]
        missing = find_missing_videos(human36m)
        # In a module, the user's own rules may make the other files.
        if not self.is_module:
            labels = human36m["raw"].values() or [human36m["labels_3d"], human36m["labels_2d"]]
            missing += [path for path in labels if self._is_missing(path, self.folder)]
            for name, entry in self.sequences.items():
                paths, results = paths_of(entry, "pose", "keypoints"), f"{self.folder}/{name}"
                missing += [path for path in paths if self._is_missing(path, results)]
        if missing:
            listing = "".join(f"    {path}\n" for path in missing)
            raise InputError(
                f"human36m: these files are missing in {Path.cwd()}:\n{listing}"
                "README.md, Human3.6M, says how to get them. To use only a part of the data set, "
                "set human36m.subjects, human36m.cameras or allow_missing."
            )

    def _leave_out_missing(self) -> None:
        for name, entry in list(self.sequences.items()):
            paths, results = [entry["video"], *paths_of(entry, *FORMATS)], f"{self.folder}/{name}"
            if missing := [path for path in paths if self._is_missing(path, results)]:
                self.left_out[name] = f"{missing[0]}: no such file or folder"
                del self.sequences[name]

    def _is_missing(self, path: str, results: str) -> bool:
        """Whether a file does not exist, and is needed: it may be deleted after its use."""
        return not (self._is_made(path) or Path(path).exists() or was_read(path, results))

    def _is_made(self, path: str) -> bool:
        """Whether the workflow makes or downloads a file."""
        for folder, names in ((self.folder, self.sequences), (DOWNLOADS, self.config["downloads"])):
            if Path(path).is_relative_to(folder):
                # A user's own files may be beside these.
                name = "".join(Path(path).relative_to(folder).parts[:1])
                return name in names or Path(path).is_relative_to(self.labels)
        return False


def paths_of(entry: dict[str, Any], *parts: str) -> Iterator[str]:
    """The paths that the entry of a sequence names for its parts, such as `truth`."""
    for part in filter(entry.get, parts):
        said = entry[part]
        for key, kind in FORMATS[part][said["format"]].keys.items():
            if key in said and kind in ("path", "folder"):
                # Snakemake downloads files, not folders: the manifest represents the folder.
                has_manifest = kind == "folder" and Path(said[key]).is_relative_to(DOWNLOADS)
                yield f"{said[key]}/{FOLDER_MANIFEST}" if has_manifest else said[key]


def any_of(names: Iterable[str]) -> str:
    """A regular expression that matches these names, and nothing if there are none."""
    return "|".join([re.escape(name) for name in names] or ["(?!)"])
