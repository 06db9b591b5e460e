"""The dataset of a config: its sequences, and the files that it names."""

import os
import re
from collections.abc import Iterable, Iterator, Mapping
from itertools import product
from pathlib import Path
from typing import Any

from flowpose.errors import InputError, check
from flowpose.io.storage.user_files import check_function, suggest_path
from flowpose.settings import DETECTOR, DOWNLOADS, LANDMARKS
from flowpose.settings.fields import is_function
from flowpose.settings.merging import flatten
from planning.configuration import SOURCES, TRUTH_KEYS, Config
from planning.human36m import find_missing_videos, find_unknown_actions, human36m_sequences
from planning.labels import match_truth_files
from planning.methods import TRUE_FLOW_ROW, Study
from planning.networks import CHECKPOINTS, locate_weights
from planning.placeholders import is_named_by
from planning.pose_models import check_models
from planning.sequence import VideoSequence
from planning.threedpw import ABOUT_JOINTS, threedpw_sequences

# A message lists at most this many sequences.
_MAX_NAMES = 5


class Dataset:
    """The sequences of a config.

    Args:
        study: Its methods. Only the parts that they pick must have files.
        is_module: Whether another workflow uses this one. Its rules may make the config's files.

    Attributes:
        sequences: Those that are used, by their names.
        left_out: Those that a benchmark leaves out, with the reason.
        missing: Those that `exclude` and `allow_missing` leave out, with the reason.

    Raises:
        InputError: The parts of a method do not fit the sequences.
    """

    def __init__(self, config: Config, study: Study, is_module: bool = False) -> None:
        self.config, self.study, self.is_module = config, study, is_module
        self.folder = config.folder
        self.left_out: dict[str, str] = {}
        self.estimators = study.list_names("estimator")
        self._all = {
            name: VideoSequence(
                name, f"{self.folder}/{name}", entry, config.settings_for(entry), self.estimators
            )
            for name, entry in self._list_entries().items()
        }
        self.flows = {name: config.flows[name] for name in study.list_names("flow", "crop_flow")}
        self._downloads = (CHECKPOINTS, *(f"{DOWNLOADS}/{n}" for n in config.list_downloads()))
        self.missing = self._find_excluded()
        unused = self.missing | self.left_out
        self.sequences = {name: item for name, item in self._all.items() if name not in unused}
        self._check_estimators()
        self._check_single_poses()
        self._check_flows()

    def __getitem__(self, name: str) -> VideoSequence:
        if name not in self._all:
            raise LookupError(f"The config has no sequence {name!r}.")
        return self._all[name]

    def is_made(self, path: str) -> bool:
        """Tell whether a rule may make a file that the config names."""
        return self._is_made_by_flowpose(path) or self.may_have_own_rule(path)

    def may_have_own_rule(self, path: str) -> bool:
        """Tell whether a user's rule may make a file. It must be in the folder `results`."""
        is_result = os.path.normpath(path).startswith(f"{self.config.results}/")
        return is_result and not self._is_made_by_flowpose(path)

    def _is_made_by_flowpose(self, path: str) -> bool:
        if path.startswith(f"{self.folder}/"):
            name = path.removeprefix(f"{self.folder}/").partition("/")[0]
            return name in self._all or name == "labels"
        return any(path.startswith(f"{folder}/") for folder in self._downloads)

    def describe_missing(self, path: str) -> str:
        """Say that a file does not exist, after the key that names it or its folder."""
        config = self.config.model_dump(mode="json")
        texts = ((key, text.removeprefix("folder:")) for key, text in _iter_texts(config))
        keys = {text: key for key, text in texts if is_named_by(path, text)}
        key = keys[max(keys, key=len)] if keys else "input"
        # `videos` and the like have been turned into sequences.
        sources = [name for name in SOURCES if config[name]]
        is_generated = sources[0] not in ("videos", "sequences") or path == config["videos"]
        if key.startswith("sequences.") and is_generated:
            key = sources[0]
        return f"{key}: {path}: no such file or folder ({suggest_path(path)})"

    def describe_labels(self) -> list[str]:
        """Say how many sequences have a ground truth, if that depends on which files exist."""
        lines = []
        for kind in TRUTH_KEYS:
            if not getattr(self.config, kind):
                continue
            without = [name for name, item in self.sequences.items() if not item.has_labels(kind)]
            n_all = len(self.sequences)
            line = f"{kind}: {n_all - len(without)} of {n_all} sequences have labels"
            names = ", ".join(without[:_MAX_NAMES]) + ", ..." * (len(without) > _MAX_NAMES)
            lines.append(f"{line} (no labels for {names})" if without else line)
        return lines

    def list_missing(self) -> list[str]:
        """List the user's files that the methods need, but that do not exist."""
        return list(filter(self._is_missing, self._list_all_files()))

    def list_downloads(self) -> list[str]:
        """List the downloaded files that the config uses."""
        paths = self._list_all_files()
        if any(Path(path).name == "people.h5" for path in paths):
            paths += [DETECTOR, LANDMARKS]
        return [path for path in dict.fromkeys(paths) if Path(path).is_relative_to(DOWNLOADS)]

    def list_packages(self) -> list[str]:
        """List the downloads that have the estimates of all sequences."""
        used = {"estimators": set(self.estimators)}
        paths = [text for _, text in _iter_texts(self.config.model_dump(include=used))]
        return [
            name
            for name in self.config.downloads
            if any(path.startswith(f"{DOWNLOADS}/{name}/") for path in paths)
        ]

    def describe_tables(self) -> dict[str, Any]:
        """List what the tables show apart from the scores; see `evaluation.tables.study`."""
        rows = list(map(self.study.describe, self.study.methods))
        if any(sequence.true_flow for sequence in self.sequences.values()):
            names = {"id": "truth", "name": TRUE_FLOW_ROW, "label": TRUE_FLOW_ROW}
            rest = {"algorithm": "truth", "parts": {}, "compared_with": None, "settings": {}}
            rows.append(names | rest)
        labels = {
            name: [item.entry.get("subject") or "", item.entry.get("action") or ""]
            for name, item in self._all.items()
        }
        protocol = self._describe_protocol() if self.config.human36m else ""
        joints = ABOUT_JOINTS if self.config.threedpw else ""
        return {
            "dataset": self.config.dataset,
            "methods": rows,
            "sequences": list(self.sequences),
            "missing": self.missing,
            "left_out": self.left_out,
            "recordings": {name: pair for name, pair in labels.items() if any(pair)},
            "note": " ".join(filter(None, [self.config.note, protocol, joints])),
            "metrics": self.config.metrics,
        }

    def list_exports(self) -> list[str]:
        """List the paths of the config's `exports`, apart from the table."""
        names = sorted(set(self.config.exports) - {"table.csv"})
        return [f"{item.folder}/{name}" for item in self.sequences.values() for name in names]

    def choose_mask_estimator(self, name: str) -> str:
        """Choose the estimator from whose keypoints the person is drawn in a sequence.

        It is the one that the frames follow, or else the first in the alphabet. So the order of the
        methods changes no score.
        """
        followed = self[name].followed
        return followed if followed in self.estimators else min(self.estimators)

    def check_human36m(self) -> None:
        """With Human3.6M, check that all files exist which the workflow cannot download.

        Raises:
            InputError: Files are missing, or an action has no video. The message names them all.
        """
        if not self.config.human36m or self.config.allow_missing:
            return
        human36m = self.config.human36m.model_dump()
        missing = find_missing_videos(human36m)
        if not self.is_module:
            labels = human36m["raw"].values() or [human36m["labels_3d"], human36m["labels_2d"]]
            files = (path for item in self.sequences.values() for path in self._list_files(item))
            absent = filter(self._is_missing, dict.fromkeys([*labels, *files]))
            missing += [path for path in absent if not self.may_have_own_rule(path)]
        if missing:
            listing = "".join(f"    {path}\n" for path in missing)
            raise InputError(
                f"human36m: these files are missing in {Path.cwd()}:\n{listing}"
                "docs/reproduce.md says how to get them. To use only a part of the dataset, "
                "set human36m.subjects, human36m.actions, human36m.cameras or allow_missing."
            )
        found = [sequence.entry["action"] for sequence in self._all.values()]
        unknown = ", ".join(find_unknown_actions(human36m, found))
        problem = f"no video of {' or '.join(human36m['subjects'])} with labels shows {unknown}"
        check(not unknown, "human36m.actions", problem, "remove the action, or its take number")

    def _describe_protocol(self) -> str:
        """With Human3.6M, say how the experiment differs from that of the paper's authors."""
        config, frames = self.config, self.config.frames
        modes = [flow.inference for flow in self.flows.values()]
        modes += [config.finetunings[name].mode for name in self.study.list_names("finetuning")]
        differences = {
            "cropped frames": config.crop,
            "scaled frames": frames.width or frames.max_side,
            "frames without JPEG": not frames.jpeg,
            "the fast mode": "fast" in modes,
        }
        found = ", ".join(text for text, applies in differences.items() if applies)
        return f"This run differs from the paper's protocol: it uses {found}." if found else ""

    def _list_entries(self) -> dict[str, dict[str, Any]]:
        """List the keys of each sequence: those of the config, or those of a benchmark."""
        if human36m := self.config.human36m:
            labels = f"{self.folder}/labels"
            entries, self.left_out = human36m_sequences(human36m.model_dump(), labels=labels)
            return entries
        if threedpw := self.config.threedpw:
            return threedpw_sequences(threedpw.model_dump(), results=self.folder)
        entries = {
            name: entry.model_dump(mode="json", exclude_unset=True)
            for name, entry in self.config.sequences.items()
        }
        for kind in TRUTH_KEYS:
            if pattern := getattr(self.config, kind):
                for name, source in match_truth_files(kind, pattern, entries).items():
                    entries[name][kind] = source
        return entries

    def _find_excluded(self) -> dict[str, str]:
        """Say why each sequence is left out that `exclude` or `allow_missing` concerns."""
        for name in self.config.exclude:
            remedy = f"the sequences include {', '.join(list(self._all)[:_MAX_NAMES])}"
            check(name in self._all, "exclude", f"there is no sequence {name!r}", remedy)
        reasons = dict.fromkeys(self.config.exclude, "excluded in the config")
        for name, sequence in self._all.items():
            if self.config.allow_missing and name not in reasons:
                for path in filter(self._is_missing, self._list_files(sequence)):
                    reasons.setdefault(name, f"{path}: no such file or folder")
        return reasons

    def _check_estimators(self) -> None:
        """Refuse missing models, unknown placeholders, and one file for different recordings."""
        for sequence in self.sequences.values():
            used = sequence.used_estimators
            for name, estimator in used.items():
                check_models(name, estimator)
                # This refuses a model with two skeletons.
                sequence.list_model_inputs(name)
            if is_function(sequence.settings.detector):
                check_function("detector", sequence.settings.detector)
            has_choice = any(estimator.may_have_several_people for estimator in used.values())
            problem = f"no effect in {sequence.name}, whose estimates contain only one person"
            check(has_choice or sequence.settings.person == "largest", "person", problem)
        for estimator, kind in product(self.estimators, ("pose", "keypoints")):
            owners: dict[str, VideoSequence] = {}
            for sequence in self.sequences.values():
                source = sequence.locate_estimates(estimator)[kind]
                owner = owners.setdefault(str(source), sequence)
                if owner is not sequence and source != {"format": "none"}:
                    self._check_shared_file(owner, sequence, estimator, kind)

    def _check_single_poses(self) -> None:
        """Refuse to give one pose of a model to two people of a video."""
        owners: dict[tuple, VideoSequence] = {}
        for item, name in product(self.sequences.values(), self.estimators):
            if (estimator := item.get_estimator(name)).has_single_pose:
                owner = owners.setdefault((item.video, estimator.models["pose"].call), item)
                people = {owner.settings.person, item.settings.person}
                problem = f"the model would give the same pose to {owner.name} and {item.name}"
                remedy = "set boxes: true, or let the model yield all people's poses and keypoints"
                is_one = len(people) == 1 or people == {"largest", 1}
                check(is_one, f"estimators.{name}.pose", problem, remedy)

    def _check_shared_file(
        self, one: VideoSequence, other: VideoSequence, estimator: str, kind: str
    ) -> None:
        """Raise an InputError unless two sequences can have the same pose or keypoints."""
        # Two sequences may be copies of one video, if each names the file itself.
        is_own = all(estimator in item.entry.get("estimators", {}) for item in (one, other))
        # The people of 3DPW have no key `person`, which could choose among those of one file.
        has_choice = one.video == other.video and not self.config.threedpw
        problem = f"{one.name} and {other.name} would read the same file"
        remedy = "put {sequence} into the path, to give each sequence its own file"
        check(is_own or has_choice, f"estimators.{estimator}.{kind}", problem, remedy)

    def _check_flows(self) -> None:
        """Refuse weights that this run may write, and one folder of flows for several sequences."""
        for name, flow in self.flows.items():
            if weights := flow.weights_file:
                inside = os.path.relpath(Path(weights).resolve(), Path(self.folder).resolve())
                problem = f"{weights} is among the results of this dataset, in {self.folder}"
                remedy = "copy the file to another folder, or give the key dataset another name"
                is_result = inside.partition("/")[0] in self._all
                check(not is_result, f"flows.{name}.weights", problem, remedy)
            if flow.folder:
                folders = {item.locate_flows(name, flow) for item in self.sequences.values()}
                problem = "several sequences would read the same folder of flows"
                remedy = "put {sequence} into the path, to give each sequence its own folder"
                check(len(folders) == len(self.sequences), f"flows.{name}.model", problem, remedy)

    def _list_all_files(self) -> list[str]:
        """List the weights of the flow networks, and the files of all sequences."""
        weights = filter(None, map(locate_weights, self.flows.values()))
        files = (path for item in self.sequences.values() for path in self._list_files(item))
        return list(dict.fromkeys([*weights, *files]))

    def _list_files(self, sequence: VideoSequence) -> list[str]:
        """List the files and folders that the methods need of a sequence."""
        estimates = map(sequence.locate_estimates, self.estimators)
        sources = [*estimates, sequence.followed_sources, sequence.truth, sequence.true_flow]
        folders = [sequence.locate_flows(n, flow) for n, flow in self.flows.items() if flow.folder]
        files = [path for item in sources for path in item.files.values()]
        files += [path for name in self.estimators for path in sequence.list_model_inputs(name)]
        return [sequence.video, *files, *folders, *filter(None, [sequence.settings.landmarks])]

    def _is_missing(self, path: str) -> bool:
        return not (self._is_made_by_flowpose(path) or Path(path).exists())


def _iter_texts(section: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield the key and the value of each text in a section of the config."""
    for name, value in flatten(section):
        items = value if isinstance(value, list) else [value]
        yield from ((name, item) for item in items if isinstance(item, str))


def any_of(names: Iterable[str]) -> str:
    """Make a wildcard constraint that matches these names, and nothing if there are none."""
    return "|".join([re.escape(name) for name in names] or ["(?!)"])
