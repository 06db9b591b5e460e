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
from planning.ablation import expand_variants
from planning.configuration import DIS_MODEL, DOWNLOADS, find_config_key, get_cache_suffix
from planning.formats import FORMATS
from planning.given_files import digest_files, suggest_path, was_read
from planning.human36m import find_missing_videos, human36m_sequences, locate_estimates

# MediaPipe's person detector, in the download `mediapipe` that every config has.
DETECTOR = f"{DOWNLOADS}/mediapipe/mediapipe/modules/pose_detection/pose_detection.tflite"
# Keys of the config that a sequence inherits, unless it sets them.
_SHARED_KEYS = ("fps", "crop", "frames", "focal_length", "intrinsics", "height")


@contextmanager
def exit_on_input_error() -> Iterator[None]:
    """End the run with the message of an InputError, without a traceback.

    Yields:
        Nothing.
    """
    try:
        yield
    except InputError as error:
        # In an input function, Snakemake would ignore an exception if there are results already.
        sys.exit(str(error))


class Dataset:
    """A config with its defaults, and with the variants of an ablation.

    Args:
        raw_config: The config as the user wrote it.
        is_module: Whether another workflow uses this one. Its rules may make the config's files.

    Attributes:
        config: The complete config.
        variants: The complete config of each variant by its folder; "" is the config itself.
        ablation_rows: The rows of the ablation table.
        folder: The folder of the results.
        cache: What is appended to the folder of a sequence for its HDF5 files and logs.
        labels: The folder for the labels that are made from the original files of Human3.6M.
        sequences: The entry of each sequence. It has `pose` and `keypoints` as keys beside `truth`.
        left_out: The sequences that are skipped, with the reason.
    """

    def __init__(self, raw_config: dict[str, Any], is_module: bool) -> None:
        self.is_module = is_module
        self.variants, self.ablation_rows = expand_variants(raw_config)
        self.config = config = self.variants[""]
        self.folder = f"{config['results']}/{config['dataset']}"
        self.cache = get_cache_suffix(config)
        self.labels = f"{self.folder}/labels"
        entries, self.left_out = config["sequences"], {}
        if config["human36m"]:
            locate_estimates(config, self.folder)
            entries, self.left_out = human36m_sequences(config["human36m"], labels=self.labels)
        shared = {key: config[key] for key in _SHARED_KEYS}
        self.sequences = {
            name: shared | entry | entry["estimates"] for name, entry in entries.items()
        }
        if config["allow_missing"]:
            self._leave_out_missing()

    def as_input(self, path: str, results: str) -> str:
        """Turn a path of the config into the input of a rule. End the run if it is missing.

        Args:
            path: A file or folder that the config names.
            results: The folder of the results that are made from it.

        Returns:
            The path for Snakemake.
        """
        if not self.is_module and self._is_missing(path, results):
            where = f"{find_config_key(path, self.config)}: {path}"
            sys.exit(f"{where}: no such file or folder ({suggest_path(path)})")
        # Snakemake compares folders only by date; `content_digest` notices changes.
        return ancient(path) if Path(path).is_dir() else path

    def content_digest(self, paths: Iterable[str]) -> str:
        """Hash the user's own files, because their dates do not show every change.

        Args:
            paths: Input files. Those that the workflow makes or downloads are ignored.

        Returns:
            The digest, as a parameter for a rule.
        """
        return digest_files(
            path for path in paths if not self.is_module and not self._is_generated(path)
        )

    def raft_weights(self) -> list[str]:
        """List RAFT's weights.

        Returns:
            The file of each variant that uses RAFT.
        """
        flows = (config["flow"] for config in self.variants.values())
        return [flow["weights"] for flow in flows if flow["model"] != DIS_MODEL]

    def downloads(self) -> list[str]:
        """List the downloads.

        Returns:
            The downloaded files that the config uses.
        """
        paths = self.raft_weights()
        for entry in self.sequences.values():
            paths += [entry["video"], *input_paths(entry, *FORMATS)]
        if any(Path(path).name == "people.h5" for path in paths):
            paths += [DETECTOR, self.config["mediapipe_model"]]
        return [path for path in dict.fromkeys(paths) if Path(path).is_relative_to(DOWNLOADS)]

    def sequence_pattern(
        self, condition: Callable[[dict[str, Any]], bool] | None = None, mode: str | None = None
    ) -> str:
        """Constrain the wildcard `{sequence}` to some variants.

        Args:
            condition: Gets the section `flow` of a variant's config, and says whether it matches.
                None matches all.
            mode: The mode that a variant must have. None matches both.

        Returns:
            A regular expression for the sequences of the matching variants.
        """
        # Each variant has a folder of sequences. A list of all sequences would slow down planning.
        names = [
            name
            for name, config in self.variants.items()
            if mode in (None, config["mode"]) and (condition is None or condition(config["flow"]))
        ]
        folders = [f"{name}/" if name else "" for name in names]
        return f"(?:{any_of(folders)})[^/]+"

    def check_human36m(self) -> None:
        """Check that all files of Human3.6M exist which the workflow cannot download.

        Raises:
            InputError: Files are missing. The message names all of them.
        """
        human36m = self.config["human36m"]
        missing = find_missing_videos(human36m)
        # In a module, the user's own rules may make the other files.
        if not self.is_module:
            labels = human36m["raw"].values() or [human36m["labels_3d"], human36m["labels_2d"]]
            missing += [path for path in labels if self._is_missing(path, self.folder)]
            for name, entry in self.sequences.items():
                paths, results = input_paths(entry, "pose", "keypoints"), f"{self.folder}/{name}"
                missing += [path for path in paths if self._is_missing(path, results)]
        if missing:
            listing = "".join(f"    {path}\n" for path in missing)
            raise InputError(
                f"human36m: these files are missing in {Path.cwd()}:\n{listing}"
                "README.md, Human3.6M, says how to get them. To use only a part of the data set, "
                "set human36m.subjects, human36m.cameras or allow_missing."
            )

    def _leave_out_missing(self) -> None:
        """Move the sequences with missing files to `left_out`."""
        for name, entry in list(self.sequences.items()):
            paths, results = (
                [entry["video"], *input_paths(entry, *FORMATS)],
                f"{self.folder}/{name}",
            )
            if missing := [path for path in paths if self._is_missing(path, results)]:
                self.left_out[name] = f"{missing[0]}: no such file or folder"
                del self.sequences[name]

    def _is_missing(self, path: str, results: str) -> bool:
        """Whether a file does not exist, and is needed: it may be deleted after its use."""
        return not (self._is_generated(path) or Path(path).exists() or was_read(path, results))

    def _is_generated(self, path: str) -> bool:
        """Whether the workflow makes or downloads a file."""
        for folder, names in ((self.folder, self.sequences), (DOWNLOADS, self.config["downloads"])):
            if Path(path).is_relative_to(folder):
                # A user's own files may be beside these.
                name = "".join(Path(path).relative_to(folder).parts[:1])
                return name in names or Path(path).is_relative_to(self.labels)
        return False


def input_paths(entry: dict[str, Any], *kinds: str) -> Iterator[str]:
    """List the input files of a sequence.

    Args:
        entry: The entry of the sequence in `Dataset.sequences`.
        *kinds: Any of "pose", "keypoints", "truth" and "true_flow".

    Yields:
        The files and folders that the entry names for these inputs.
    """
    for kind in filter(entry.get, kinds):
        reader = entry[kind]
        for key, key_type in FORMATS[kind][reader["format"]].keys.items():
            if key in reader and key_type in ("path", "folder"):
                # Snakemake downloads files, not folders: the manifest represents the folder.
                has_manifest = key_type == "folder" and Path(reader[key]).is_relative_to(DOWNLOADS)
                yield f"{reader[key]}/{FOLDER_MANIFEST}" if has_manifest else reader[key]


def any_of(names: Iterable[str]) -> str:
    """Make a wildcard constraint.

    Args:
        names: The allowed values.

    Returns:
        A regular expression that matches these names, and nothing if there are none.
    """
    return "|".join([re.escape(name) for name in names] or ["(?!)"])
