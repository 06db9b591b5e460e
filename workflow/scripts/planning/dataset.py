"""The `Dataset` class, which lists the video sequences of a config and checks their input files.

A sequence is one person in one video. The Snakemake rules get the files and the settings of each
sequence from this class.
"""

import json
import os
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from itertools import product
from pathlib import Path
from typing import Any

from flowpose.errors import InputError, check, format_count
from flowpose.flow.networks.fast_weights import check_fit_for_new_flow
from flowpose.io.storage.user_files import list_user_files, suggest_path
from flowpose.settings import DETECTOR, DOWNLOADS, LANDMARKS, EstimateSettings
from flowpose.settings.merging import flatten
from flowpose.settings.parts import ESTIMATORS
from flowpose.settings.video import unpack_detector
from planning.comparison import Comparison
from planning.configuration import SOURCES, TRUTH_KEYS, Config
from planning.human36m import (
    find_missing_videos,
    find_unknown_actions,
    human36m_sequences,
    locate_paper_estimates,
)
from planning.labels import match_truth_files
from planning.method_names import TRUE_FLOW_ROW
from planning.named_videos import describe_subfolders
from planning.networks import CHECKPOINTS, locate_weights
from planning.placeholders import is_named_by
from planning.pose_models import check_models
from planning.presets import describe_preset
from planning.sequence import VideoSequence
from planning.threedpw import ABOUT_JOINTS, threedpw_sequences

# A message lists at most this many sequences.
_MAX_NAMES = 5


class Dataset:
    """All sequences of a config, with their settings and input files.

    A sequence is one person in one video. The sequences are listed in the config, or are found in
    the folder of Human3.6M or 3DPW. `dataset[name]` looks up a sequence, even one that is skipped
    in this run.

    Args:
        config: The validated config.
        comparison: The methods that the config compares. Input files are required only for the
            pose and flow estimators that these methods use.
        is_module: Whether another workflow includes this one as a Snakemake module. The rules of
            that workflow may then create the files that the config names.

    Attributes:
        folder: The folder for the results, such as `results/demo`.
        sequences: The sequences that are processed, by name.
        estimators: The names of the pose estimators that the methods use.
        flows: The settings of the flow estimators that the methods use, by name.
        left_out: The sequences that a benchmark's evaluation protocol excludes, with the reason for
            each.
        missing: The sequences that are skipped because the user excludes them or their files are
            missing, with the reason for each.

    Raises:
        InputError: The config is inconsistent, for example because two different videos would read
            their poses from the same file.
    """

    def __init__(self, config: Config, comparison: Comparison, is_module: bool = False) -> None:
        self.config, self.comparison, self.is_module = config, comparison, is_module
        self.folder = config.folder
        self.left_out: dict[str, str] = {}
        self.estimators = comparison.list_names("estimator")
        self._all = {
            name: VideoSequence(
                name, f"{self.folder}/{name}", entry, config.settings_for(entry), self.estimators
            )
            for name, entry in self._list_entries().items()
        }
        self.flows = {
            name: config.flows[name] for name in comparison.list_names("flow", "crop_flow")
        }
        downloads = (f"{DOWNLOADS}/{name}" for name in config.list_downloads())
        self._downloads = (*CHECKPOINTS.values(), *downloads)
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

    def __contains__(self, name: str) -> bool:
        return name in self._all

    def is_made(self, path: str) -> bool:
        """Tell whether the Snakemake workflow may create the file at `path` itself.

        If so, the config may name this file as an input although it does not exist yet.
        """
        return self._is_made_by_flowpose(path) or self.may_have_own_rule(path)

    def may_have_own_rule(self, path: str) -> bool:
        """Tell whether the file at `path` may be created by a user's own Snakemake rule.

        This is assumed for every path in the results folder that flowpose's own rules do not write.
        """
        is_result = os.path.normpath(path).startswith(f"{self.config.results}/")
        return is_result and not self._is_made_by_flowpose(path)

    def _is_made_by_flowpose(self, path: str) -> bool:
        """Tell whether a path is in a folder that flowpose fills with results or downloads."""
        if path.startswith(f"{self.folder}/"):
            name = path.removeprefix(f"{self.folder}/").partition("/")[0]
            return name in self._all or name == "labels"
        return any(path.startswith(f"{folder}/") for folder in self._downloads)

    def describe_missing(self, path: str) -> str:
        """Compose the error message for an input file that does not exist.

        Args:
            path: The missing file or folder.

        Returns:
            A message with the config key that names the path, and a similar existing path if there
            is one.
        """
        config = self.config.model_dump(mode="json")
        texts = ((key, text.removeprefix("folder:")) for key, text in _iter_texts(config))
        keys = {text: key for key, text in texts if is_named_by(path, text)}
        key = keys[max(keys, key=len)] if keys else "input"
        # Name the key that the user wrote, such as `videos`, not the `sequences` generated from it.
        sources = [name for name in SOURCES if config[name]]
        is_generated = sources[0] not in ("videos", "sequences") or path == config["videos"]
        if key.startswith("sequences.") and is_generated:
            key = sources[0]
        return f"{key}: {path}: no such file or folder ({suggest_path(path)})"

    def describe_labels(self) -> list[str]:
        """Return status lines that say which videos are left out, and how many have ground truth.

        The config may give one path pattern for the ground truth of all sequences, such as
        `labels/{sequence}.npz`. A sequence whose file does not exist is treated as having no ground
        truth. The lines make this visible to the user.

        Returns:
            One line for the ground-truth poses (config key `truth`), and one for the ground-truth
            flow (`true_flow`). A line is omitted if the config has no such pattern. Before these,
            a line names any videos in subfolders of the config's `videos`.
        """
        lines = []
        if self.config.videos:
            # A folder of a sequence's flows or masks has images, too.
            ignored = [self.config.results, DOWNLOADS, *self._list_all_files()]
            lines += describe_subfolders(self.config.videos, ignored)
        for kind in TRUTH_KEYS:
            if not getattr(self.config, kind):
                continue
            without = [name for name, item in self.sequences.items() if not item.has_labels(kind)]
            n_all = len(self.sequences)
            line = f"{kind}: labels for {n_all - len(without)} of {format_count(n_all, 'sequence')}"
            names = ", ".join(without[:_MAX_NAMES]) + ", ..." * (len(without) > _MAX_NAMES)
            lines.append(f"{line} (none for {names})" if without else line)
        return lines

    def list_missing(self) -> list[str]:
        """List the config's input files that do not exist, and that flowpose cannot create."""
        return list(filter(self._is_missing, self._list_all_files()))

    def list_downloads(self) -> list[str]:
        """List the input files, such as weights and videos, that the workflow downloads."""
        paths = self._list_all_files()
        if any(Path(path).name == "people.h5" for path in paths):
            paths += [DETECTOR, LANDMARKS]
        return [path for path in dict.fromkeys(paths) if Path(path).is_relative_to(DOWNLOADS)]

    def list_packages(self) -> list[str]:
        """List the archives of precomputed pose estimates that must be downloaded for this config.

        Returns:
            Keys of the config's section `downloads`. For Human3.6M, examples are "metro" and
            "dcpose", the outputs of the two pose estimators with these names.
        """
        used = {"estimators": set(self.estimators)}
        paths = [text for _, text in _iter_texts(self.config.model_dump(include=used))]
        return [
            name
            for name in self.config.downloads
            if any(path.startswith(f"{DOWNLOADS}/{name}/") for path in paths)
        ]

    def describe_tables(self) -> dict[str, Any]:
        """Collect the metadata for the tables of results, such as row names and captions.

        Returns:
            A dictionary for `flowpose.evaluation.tables.study`. It has the data set's name, the
            compared methods, the evaluated video sequences with their subjects and actions, the
            reasons why other sequences were skipped, a note for the captions, and the metrics to
            show.
        """
        comparison, rows = self.comparison, []
        estimators = {name: self._list_changes(name) for name in self.estimators}
        for method in comparison.methods:
            changes = estimators[method.parts["estimator"]] + comparison.presets.list_changes(
                method
            )
            rows.append(comparison.describe(method) | {"changes": changes})
        if any(sequence.true_flow for sequence in self.sequences.values()):
            names = {"id": "truth", "name": TRUE_FLOW_ROW, "entry": TRUE_FLOW_ROW}
            rest = {"algorithm": "truth", "parts": {}, "compared_with": None, "settings": {}}
            rows.append(names | rest)
        labels = {
            name: [item.entry.get("subject") or "", item.entry.get("action") or ""]
            for name, item in self._all.items()
        }
        protocol = self._describe_protocol() if self.config.human36m else ""
        joints = ABOUT_JOINTS if self.config.threedpw else ""
        step = self.config.describe_coarse_step() if self.flows else ""
        repairs = all(item.settings.interpolate_bad_poses for item in self.sequences.values())
        repair = "" if repairs else "The config sets interpolate_bad_poses: false."
        return {
            "dataset": self.config.dataset,
            "methods": rows,
            "sequences": list(self.sequences),
            "missing": self.missing,
            "excluded": list(dict.fromkeys(self.config.exclude)),
            "left_out": self.left_out,
            "recordings": {name: pair for name, pair in labels.items() if any(pair)},
            "note": " ".join(filter(None, [self.config.note, protocol, repair, step, joints])),
            "metrics": self.config.metrics,
        }

    def list_exports(self) -> list[str]:
        """List the paths of the files that the config key `exports` requests for each sequence."""
        names = sorted(set(self.config.exports) - {"table.csv"})
        return [f"{item.folder}/{name}" for item in self.sequences.values() for name in names]

    def choose_mask_estimator(self, name: str) -> str:
        """Choose the pose estimator whose keypoints define the person mask for the flow metrics.

        The mask separates the person from the background. All compared methods are scored with the
        same mask, even if they start from different pose estimators.

        Args:
            name: The name of the video sequence.

        Returns:
            The name of one of the pose estimators that the compared methods use. The estimator
            named in the setting `follow`, whose detections define the video's crop, is preferred.
            The fallback is the first estimator in alphabetical order.
        """
        followed = self[name].followed
        return followed if followed in self.estimators else min(self.estimators)

    def check_human36m(self) -> None:
        """Check that the user has provided all Human3.6M files that the workflow cannot download.

        The check is skipped if the config is for another data set, or sets `allow_missing: true`.

        Raises:
            InputError: Files are missing, or there is no video of an action that the config
                selects. The message lists the missing files or actions.
        """
        if not self.config.human36m or self.config.allow_missing:
            return
        human36m = self.config.human36m.model_dump()
        missing = find_missing_videos(human36m)
        if not self.is_module:
            labels = human36m["raw"].values() or [human36m["labels_3d"], human36m["labels_2d"]]
            files = []
            for item in self.sequences.values():
                # Without the video, it is unknown how its other files spell the action.
                files += [item.video] if self._is_missing(item.video) else self._list_files(item)
            absent = filter(self._is_missing, dict.fromkeys([*labels, *files]))
            missing += [path for path in absent if not self.may_have_own_rule(path)]
        if missing:
            listing = "".join(f"    {path}\n" for path in missing)
            raise InputError(
                f"human36m: these files are missing in {Path.cwd()}:\n{listing}"
                "The videos and labels need the licence from vision.imar.ro/human3.6m. To make the "
                "npz files from the original labels, set human36m.raw to each subject's folder, as "
                "in {S9: data/h36m/S9, S11: data/h36m/S11}. To use only a part of the dataset, "
                "set human36m.subjects, human36m.actions, human36m.cameras or allow_missing."
            )
        found = [sequence.entry["action"] for sequence in self._all.values()]
        unknown = ", ".join(find_unknown_actions(human36m, found))
        problem = f"no video of {' or '.join(human36m['subjects'])} with labels shows {unknown}"
        check(not unknown, "human36m.actions", problem, "remove the action, or its take number")

    def _list_changes(self, estimator: str) -> list[str]:
        """Say how an estimator differs from the built-in one of its name, for the tables' captions.

        The keys of a source, such as `pose.weights`, are left out if they differ by sequence.
        """
        built_in = ESTIMATORS.get(estimator, {})
        if estimator == "metro" and self.config.human36m:
            built_in = locate_paper_estimates(self.config.downloads)
        original, found = EstimateSettings.parse(built_in), defaultdict(set)
        for sequence in self.sequences.values():
            for key, value in sequence.get_estimator(estimator):
                if value != getattr(original, key):
                    for name, text in _describe_key(key, value):
                        found[name].add(text)
        keys = {
            key: " or ".join(sorted(texts))
            for key, texts in found.items()
            if len(texts) == 1 or "." not in key
        }
        return describe_preset("estimator", estimator, keys)

    def _describe_protocol(self) -> str:
        """Return a table caption that lists this run's deviations from the Human3.6M protocol.

        The reference is the evaluation protocol of Arko et al. (2022). Cropping or scaling the
        frames is an example of a deviation. The result is "" if the run follows the protocol.
        """
        config, frames = self.config, self.config.frames
        modes = [flow.inference for flow in self.flows.values()]
        modes += [
            config.finetunings[name].mode for name in self.comparison.list_names("finetuning")
        ]
        differences = {
            "cropped frames": config.crop,
            "scaled frames": frames.width or frames.max_side,
            "frames without JPEG": not frames.jpeg,
            "the fast mode": "fast" in modes,
        }
        found = ", ".join(text for text, applies in differences.items() if applies)
        return f"This run differs from the paper's protocol: it uses {found}." if found else ""

    def _list_entries(self) -> dict[str, dict[str, Any]]:
        """Return each video sequence's config entry (video path, ground truth, etc.) by name.

        The user normally lists these entries in the config. For the data sets Human3.6M and 3DPW,
        they are generated from the data set's files instead.

        As a side effect, `self.left_out` is set to the sequences that Human3.6M's evaluation
        protocol excludes.
        """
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
        """Find the video sequences to skip, and return the reason for each by its name.

        A sequence is skipped if the config lists it under `exclude`. With `allow_missing: true`, it
        is also skipped if one of its input files is missing.
        """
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
        """Check that the configured pose estimators and person detector can be used for each video.

        Raises:
            InputError: The config has one of four mistakes. The file of a user's model or detector
                is missing or invalid. A path has a placeholder that cannot be filled in. The key
                `person` chooses among several people, but the pose files hold only one. Or two
                videos would read their poses from the same file.
        """
        for sequence in self.sequences.values():
            used = sequence.used_estimators
            for name, estimator in used.items():
                check_models(name, estimator)
                # Called for its check: this raises an error if a model is given two skeletons.
                sequence.list_model_inputs(name)
            detector, _, files = unpack_detector(sequence.settings.detector)
            list_user_files("detector", detector, files)
            has_choice = any(estimator.may_have_several_people for estimator in used.values())
            problem = f"it has no effect in {sequence.name}, whose estimates have only one person"
            remedy = "remove this key from the config"
            check(has_choice or sequence.settings.person == "largest", "person", problem, remedy)
        for estimator, kind in product(self.estimators, ("pose", "keypoints")):
            owners: dict[str, VideoSequence] = {}
            for sequence in self.sequences.values():
                source = sequence.locate_estimates(estimator)[kind]
                owner = owners.setdefault(str(source), sequence)
                if owner is not sequence and source != {"format": "none"}:
                    self._check_shared_file(owner, sequence, estimator, kind)

    def _check_single_poses(self) -> None:
        """Raise an InputError if a user's pose model would give two selected people the same pose.

        A config may select two different people in one video. To tell them apart, flowpose must
        either pass their bounding boxes to the model, or get 2D keypoints along with the model's 3D
        poses. The error is raised if it can do neither.
        """
        owners: dict[tuple, VideoSequence] = {}
        for item, name in product(self.sequences.values(), self.estimators):
            if (estimator := item.get_estimator(name)).has_single_pose:
                owner = owners.setdefault((item.video, estimator.models["pose"].call), item)
                people = {owner.settings.person, item.settings.person}
                problem = f"the model would give the same pose to {owner.name} and {item.name}"
                remedy = "set `boxes: true` for it, or let it yield everybody's poses and keypoints"
                is_one = len(people) == 1 or people == {"largest", 1}
                check(is_one, f"estimators.{name}.pose", problem, remedy)

    def _check_shared_file(
        self, one: VideoSequence, other: VideoSequence, estimator: str, kind: str
    ) -> None:
        """Raise an InputError if two sequences read the same file of estimates by mistake.

        A sequence is one person in one video. `one` and `other` are known to share the file of
        `estimator`, whose `kind` is "pose" or "keypoints". This usually means that the path lacks
        the placeholder `{sequence}`. Sharing is accepted in two cases:

        * Both sequences are from the same video, and the data set is not 3DPW.
        * The user has configured this estimator separately for each of the two sequences.
        """
        # Two sequences may be copies of one video, if each names the file itself.
        is_own = all(estimator in item.entry.get("estimators", {}) for item in (one, other))
        # The key `person` can choose among the people in one file, but 3DPW does not use that key.
        has_choice = one.video == other.video and not self.config.threedpw
        problem = f"{one.name} and {other.name} would read the same file"
        remedy = "put {sequence} into the path, to give each sequence its own file"
        check(is_own or has_choice, f"estimators.{estimator}.{kind}", problem, remedy)

    def _check_flows(self) -> None:
        """Raise an InputError if the config has an unusable path for an optical flow estimator.

        Three mistakes are detected: a network's weights file inside a folder of this run's
        results, where it could be overwritten; weights from the fast mode; and one folder of
        precomputed flow for several video sequences.
        """
        for name, flow in self.flows.items():
            if weights := flow.weights_file:
                inside = os.path.relpath(Path(weights).resolve(), Path(self.folder).resolve())
                problem = f"{weights} is among the results in {self.folder}, which may be replaced"
                remedy = "copy the file to another folder, or set `dataset` to another name"
                is_result = inside.partition("/")[0] in self._all
                check(not is_result, f"flows.{name}.weights", problem, remedy)
                if not all(item.settings.trust_inputs for item in self.sequences.values()):
                    check_fit_for_new_flow(weights, f"flows.{name}.weights")
            if flow.folder:
                folders = {item.locate_flows(name, flow) for item in self.sequences.values()}
                problem = "several sequences would read the same folder of flows"
                remedy = "put {sequence} into the path, to give each sequence its own folder"
                check(len(folders) == len(self.sequences), f"flows.{name}.model", problem, remedy)

    def _list_all_files(self) -> list[str]:
        """List the weights of the flow networks and the input files of all sequences, once each."""
        weights = filter(None, map(locate_weights, self.flows.values()))
        files = (path for item in self.sequences.values() for path in self._list_files(item))
        return list(dict.fromkeys([*weights, *files]))

    def _list_files(self, sequence: VideoSequence) -> list[str]:
        """List the paths of all input files and folders of one video sequence.

        These include the video, and any files of pose estimates, ground truth and precomputed flow.
        """
        estimates = map(sequence.locate_estimates, self.estimators)
        sources = [*estimates, sequence.followed_sources, sequence.truth, sequence.true_flow]
        folders = [sequence.locate_flows(n, flow) for n, flow in self.flows.items() if flow.folder]
        files = [path for item in sources for path in item.files.values()]
        files += [path for name in self.estimators for path in sequence.list_model_inputs(name)]
        networks = sequence.settings.landmarks, unpack_detector(sequence.settings.detector)[1]
        return [sequence.video, *files, *folders, *filter(None, networks)]

    def _is_missing(self, path: str) -> bool:
        """Tell whether an input file does not exist, and is not made or downloaded by flowpose."""
        return not (self._is_made_by_flowpose(path) or Path(path).exists())


def _describe_key(key: str, value: Any) -> Iterator[tuple[str, str]]:
    """Yield an estimator's key and value for a caption, such as "pose" and "npz file".

    A source's further keys follow, such as "pose.axes", but not the place of its files.
    """
    if not isinstance(value, dict):
        yield key, "null" if value is None else f"{value:g}"
        return
    yield key, value.get("model") or value["format"] + " file" * (value["format"] != "none")
    for name, item in flatten(value):
        if name not in ("model", "format", "file", "folder"):
            yield f"{key}.{name}", item if isinstance(item, str) else json.dumps(item)


def _iter_texts(section: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield the dotted key and the value of every string in a nested config, also within lists."""
    for name, value in flatten(section):
        items = value if isinstance(value, list) else [value]
        yield from ((name, item) for item in items if isinstance(item, str))


def any_of(names: Iterable[str]) -> str:
    """Build a regular expression that matches exactly the given names, for a wildcard constraint.

    Without any names, the expression matches nothing.
    """
    return "|".join([re.escape(name) for name in names] or ["(?!)"])
