"""The data set of a config: its sequences, and the files that it names."""

import os
import re
from collections.abc import Iterable, Iterator, Mapping
from itertools import product
from pathlib import Path
from typing import Any

from flowpose.errors import InputError, check
from flowpose.formats import Source
from flowpose.pipeline import make_plan, name_method
from flowpose.settings import DETECTOR, DOWNLOADS, EstimateSettings, FlowSettings, Settings
from flowpose.settings.merging import flatten
from planning.ablation import PAPER, expand_variants, locate_control
from planning.configuration import SOURCES
from planning.failures import recall_failures
from planning.given_files import suggest_path, was_read
from planning.human36m import (
    choose_downloads,
    find_missing_videos,
    find_unknown_actions,
    human36m_sequences,
)
from planning.names import name_estimator, name_network
from planning.networks import CHECKPOINTS, locate_weights
from planning.placeholders import fill_placeholders, is_named_by
from planning.sequence import Sequence
from planning.threedpw import ABOUT_JOINTS, threedpw_sequences

# The inputs of a sequence that have a format.
KINDS = ("pose", "keypoints", "truth", "true_flow")


class Dataset:
    """A config with its defaults, and with the variants of an ablation.

    Args:
        values: The config as the user wrote it.
        is_module: Whether another workflow uses this one. Its rules may make the config's files.
        uses_conda: Whether jobs get their packages from conda, and not from this Python.

    Attributes:
        variants: The config of each variant by its folder; "" is the config itself.
        methods: The variants that the table has: the config itself, and before it the paper's
            method of `mode: both`.
        controls: The variant that is the control of each of these, if it has one.
        config: The config itself as a dictionary, with all defaults and a few facts of the run.
        cache: What is appended to the folder of a sequence for its HDF5 files and logs.
        labels: The folder for the labels that are made from the original files of Human3.6M.
        sequences: The keys that each sequence sets, by its name.
        left_out: The sequences that the data set's protocol leaves out, with the reason.
        missing: Those that `allow_missing` and `skip_failed` leave out, with the reason.
    """

    def __init__(
        self, values: Mapping[str, Any], is_module: bool = False, uses_conda: bool = False
    ) -> None:
        self.is_module, self.uses_conda = is_module, uses_conda
        self.variants, self.ablation_rows = expand_variants(values)
        base = self.variants[""]
        self.methods = {name: self.variants[name] for name in (PAPER, "") if name in self.variants}
        controls = {name: locate_control(name) for name in self.methods}
        self.controls = {name: item for name, item in controls.items() if item in self.variants}
        self.config = config = base.model_dump(mode="json") | {"downloads": base.list_downloads()}
        config["with_paper"] = PAPER in self.methods
        config["has_network"] = base.flow.network is not None
        config["uses_conda"] = uses_conda
        config["folder"] = self.folder = os.path.normpath(f"{base.results}/{base.dataset}")
        self.cache = f"/{base.cache_folder}" if base.cache_folder else ""
        self.labels = f"{self.folder}/labels"
        config["sequences"] = {
            name: entry.model_dump(mode="json", exclude_unset=True)
            for name, entry in base.sequences.items()
        }
        self.left_out: dict[str, str] = {}
        self.missing: dict[str, str] = {}
        self._settings: dict[tuple[str, str], Settings] = {}
        self._by_wildcard: dict[str, Sequence] = {}
        self._downloaded: dict[str, str] = {}
        if base.human36m:
            estimates = (variant.estimates.model_dump() for variant in self.variants.values())
            paths = [text for parts in estimates for _, text in _iter_texts(parts)]
            self._downloaded = choose_downloads(config["downloads"], paths, self.folder)
        self.sequences = self._list_sequences()
        self._check_weights()
        self._check_estimates()
        self._check_flow_folders()
        if base.allow_missing:
            self._leave_out(self._find_missing())
        if base.skip_failed:
            self._leave_out(recall_failures(self.folder))

    def keeps(self, result: str) -> bool:
        """Tell whether a result, such as `flow_0`, stays after its last use; see the key `keep`."""
        # New frames would repeat all that follows. JPEGs are small.
        if result == "frames" and self.config["frames"]["jpeg"]:
            return True
        if result in ("frames", "crops"):
            return self.config["keep"]["frames"]
        return self.config["keep"]["flows"] or not re.fullmatch(r"(network_)?flow(_\d+)?", result)

    def entry(self, name: str) -> dict[str, Any]:
        """Get the keys that a sequence sets. There are none if the config lacks it."""
        return self.sequences.get(name, {})

    def sequence(self, wildcard: str) -> Sequence:
        """Get the sequence for a value of `{sequence}`, such as `cam01` or `paper/cam01`."""
        wildcard = wildcard.lstrip("/")
        if wildcard not in self._by_wildcard:
            variant, _, name = wildcard.rpartition("/")
            self._by_wildcard[wildcard] = self._make_sequence(name, variant)
        return self._by_wildcard[wildcard]

    def settings(self, name: str, variant: str = "") -> Settings:
        """Get the settings of a sequence. Their `estimates` have the paths of this sequence.

        Raises:
            InputError: The sequence has no value for a placeholder.
        """
        if (name, variant) not in self._settings:
            config, entry = self.variants[variant], self.entry(name)
            if name in config.sequences:
                # A variant may have changed them.
                own = config.sequences[name].model_dump(include={"estimates"}, exclude_unset=True)
                entry = entry | own
            settings = config.settings_for(entry)
            if name in self.sequences:
                estimates = self._locate_estimates(name, variant, settings.estimates)
                settings = settings.model_copy(update={"estimates": estimates})
            self._settings[name, variant] = settings
        return self._settings[name, variant]

    def source(self, name: str, kind: str, variant: str = "") -> Source | None:
        """Get the format and the files of a sequence's input of one of the KINDS.

        Without estimates in the config, they are those of the rule `find_people`. The result is
        None if there is no true flow.
        """
        if kind in ("pose", "keypoints"):
            own = {"format": "people", "file": f"{self.folder}/{name}{self.cache}/people.h5"}
            return getattr(self.settings(name, variant).estimates, kind) or own
        return self.entry(name).get(kind) or ({"format": "none"} if kind == "truth" else None)

    def is_of_other_sequence(self, path: str) -> bool:
        """Tell whether a path is among the results of a sequence that this config lacks."""
        *folders, name = path.removeprefix(f"{self.folder}/").split("/")
        is_inside = path.startswith(f"{self.folder}/") and folders not in ([], ["labels"])
        return is_inside and self.sequences.keys().isdisjoint([*folders, Path(name).stem])

    def may_fetch(self, path: str) -> bool:
        """Tell whether the workflow downloads a file."""
        downloads = [f"{DOWNLOADS}/{name}" for name in self.config["downloads"]]
        return any(map(Path(path).is_relative_to, [*downloads, CHECKPOINTS]))

    def describe_missing(self, path: str) -> str:
        """Say that a file does not exist, after the key that names it or its folder."""
        texts = ((key, text.removeprefix("folder:")) for key, text in _iter_texts(self.config))
        keys = {text: key for key, text in texts if is_named_by(path, text)}
        key = keys[max(keys, key=len)] if keys else "input"
        # `video` and the like have been turned into sequences.
        sources = [name for name in SOURCES if self.config[name]]
        if key.startswith("sequences.") and sources[0] not in ("videos", "sequences"):
            key = sources[0]
        return f"{key}: {path}: no such file or folder ({suggest_path(path)})"

    def networks(self) -> list[FlowSettings]:
        """List the flow network of each variant that runs one."""
        return [config.flow.network for config in self.variants.values() if config.flow.network]

    def weight_files(self) -> list[str]:
        """List the files with the weights of these networks."""
        return list(filter(None, map(locate_weights, self.networks())))

    def downloads(self) -> list[str]:
        """List the downloaded files that the config uses."""
        paths = self.weight_files()
        for name in self.sequences:
            paths += self._list_files(name)
        if any(Path(path).name == "people.h5" for path in paths):
            paths += [DETECTOR, self.config["mediapipe_model"]]
        return [path for path in dict.fromkeys(paths) if Path(path).is_relative_to(DOWNLOADS)]

    def sequence_pattern(self, stage: str = "") -> str:
        """Make a regular expression for the wildcard `{sequence}`.

        Args:
            stage: If given, it matches only in the variants that have this stage, or the paper's
                version of it.
        """
        names = [
            name
            for name, config in self.variants.items()
            if any(step.stage.endswith(stage) for step in make_plan(config).steps.values())
        ]
        # Each variant has a folder of sequences. A list of all sequences would slow down planning.
        return f"(?:{any_of(f'{name}/' if name else '' for name in names)})[^/]+"

    def describe_tables(self) -> dict[str, Any]:
        """List what the tables show apart from the scores: the fields of `TableContents`."""
        config, first = self.config, next(iter(self.methods.values()))
        published = {"mpjpe_mm": first.published.mpjpe_mm, "epe_reference": first.published.epe_px}
        is_reproduction = first.mode == "paper" and (first.human36m or any(published.values()))
        return {
            "dataset": config["dataset"],
            "methods": {name_method(method): method.cycles for method in self.methods.values()},
            "sequences": list(self.sequences),
            "missing": self.missing,
            "left_out": self.left_out,
            "recordings": {
                name: [entry.get("subject") or "", entry.get("action") or ""]
                for name, entry in self.sequences.items()
                if entry.get("subject") or entry.get("action")
            },
            "published": published if is_reproduction else {},
            "note": ABOUT_JOINTS if config["threedpw"] else "",
            "names": {
                name_method(item): {
                    "network": name_network(item),
                    "estimator": name_estimator(item),
                }
                for item in self.methods.values()
            },
            "controls": [name_method(self.methods[name]) for name in self.controls],
            "with_true_flow": [name for name in self.sequences if self.source(name, "true_flow")],
            "metrics": config["metrics"],
        }

    def check_human36m(self) -> None:
        """Check that all files of Human3.6M exist which the workflow cannot download.

        Raises:
            InputError: Files are missing, or an action has no video. The message names them all.
        """
        human36m = self.config["human36m"]
        missing = find_missing_videos(human36m)
        # In a module, the user's own rules may make the other files.
        if not self.is_module:
            labels = human36m["raw"].values() or [human36m["labels_3d"], human36m["labels_2d"]]
            missing += [path for path in labels if self._is_missing(path, self.folder)]
            for name in self.sequences:
                paths = self.sequence(name).source_files("pose", "keypoints").values()
                missing += [
                    path for path in paths if self._is_missing(path, f"{self.folder}/{name}")
                ]
        if missing:
            listing = "".join(f"    {path}\n" for path in missing)
            raise InputError(
                f"human36m: these files are missing in {Path.cwd()}:\n{listing}"
                "docs/benchmarks.md says how to get them. To use only a part of the data set, "
                "set human36m.subjects, human36m.actions, human36m.cameras or allow_missing."
            )
        found = [entry["action"] for entry in self.sequences.values()]
        unknown = ", ".join(find_unknown_actions(human36m, found))
        problem = f"no video of {' or '.join(human36m['subjects'])} with labels shows {unknown}"
        check(not unknown, "human36m.actions", problem, "remove it, or omit its number")

    def _list_sequences(self) -> dict[str, dict[str, Any]]:
        """List the keys of each sequence: those of the config, or those of a benchmark."""
        if human36m := self.config["human36m"]:
            sequences, self.left_out = human36m_sequences(human36m, labels=self.labels)
            return sequences
        if threedpw := self.config["threedpw"]:
            return threedpw_sequences(threedpw, results=self.folder, cache=self.cache)
        return dict(self.config["sequences"])

    def _make_sequence(self, name: str, variant: str) -> Sequence:
        """Collect what the config says of a sequence.

        Raises:
            InputError: The sequence has no value for a placeholder.
        """
        folder, entry = str(Path(self.folder, variant, name)), self.entry(name)
        flows, where = self.variants[variant].flow.folder, self._name_key(variant, "flow.model")
        return Sequence(
            name=name,
            variant=variant,
            folder=folder,
            cache=folder + self.cache,
            entry=entry,
            settings=self.settings(name, variant),
            all_sources={kind: self.source(name, kind, variant) for kind in KINDS},
            flow_folder=fill_placeholders(flows, name, entry, where) if entry else "",
            config=self.config,
        )

    def _check_weights(self) -> None:
        """Refuse weights that this run may write: Snakemake would drop their finetuning."""
        folder, names = Path(self.folder).resolve(), {*self.sequences, *self.variants} - {""}
        for weights in self.weight_files():
            is_inside = any(Path(weights).resolve().is_relative_to(folder / name) for name in names)
            problem = f"{weights} is among the results of this data set, in {self.folder}"
            remedy = "copy it to another folder, or set another dataset"
            check(not is_inside, "flow.weights", problem, remedy)

    def _locate_estimates(
        self, name: str, variant: str, estimates: EstimateSettings
    ) -> EstimateSettings:
        """Turn the estimates of the config into those of a sequence."""
        entry, parts = self.sequences[name], {}
        for kind, source in estimates:
            parts[kind] = dict(source) if source else entry.get("tracks")
            for key, value in (source or {}).items():
                if isinstance(value, str):
                    path = self._downloaded.get(value, value)
                    where = self._name_key(variant, f"estimates.{kind}.{key}")
                    parts[kind][key] = fill_placeholders(path, name, entry, where)
        return estimates.model_copy(update=parts)

    def _check_estimates(self) -> None:
        """Refuse unknown placeholders, and one file of estimates for different recordings."""
        for variant, kind in product(self.variants, ("pose", "keypoints")):
            owners: dict[str, str] = {}
            for name in self.sequences:
                source = self.source(name, kind, variant)
                owner = owners.setdefault(str(source), name)
                if owner == name or source == {"format": "none"}:
                    continue
                is_same_video = self.sequences[owner]["video"] == self.sequences[name]["video"]
                if any(self.config[key] for key in ("videos", "human36m", "threedpw")):
                    # The keypoints of a video may show all its people.
                    is_wrong = kind == "pose" or not is_same_video
                else:
                    # Two sequences may be copies of one video, if each names the file itself.
                    is_own = all("estimates" in self.sequences[item] for item in (owner, name))
                    is_wrong = not (is_same_video or (is_own and source == self.source(name, kind)))
                where = self._name_key(variant, f"estimates.{kind}")
                problem = f"{owner} and {name} would have the same file"
                check(not is_wrong, where, problem, "put {sequence} into its path")

    def _check_flow_folders(self) -> None:
        """Refuse unknown placeholders, and one folder of flows for several sequences."""
        for variant in (name for name, config in self.variants.items() if config.flow.folder):
            folders = {self.sequence(f"{variant}/{name}").flow_folder for name in self.sequences}
            problem = "several sequences would have the same folder"
            where = self._name_key(variant, "flow.model")
            check(
                len(folders) == len(self.sequences), where, problem, "put {sequence} into its path"
            )

    def _name_key(self, variant: str, key: str) -> str:
        """Put the row of the ablation before a key, for a message."""
        rows = {row.variant: f"ablation.{row.name}." for row in self.ablation_rows if row.variant}
        return rows.get(variant, "") + key

    def _list_files(self, name: str) -> list[str]:
        """List the files and folders of a sequence in all variants."""
        paths = [self.sequences[name]["video"]]
        for variant in self.variants:
            sequence = self.sequence(f"{variant}/{name}")
            paths += [*sequence.source_files(*KINDS).values(), sequence.flow_folder]
        return list(filter(None, dict.fromkeys(paths)))

    def _find_missing(self) -> dict[str, str]:
        """Name a missing file of each sequence that has one."""
        reasons: dict[str, str] = {}
        for name in self.sequences:
            folders = [Path(self.folder, variant, name) for variant in self.variants]
            for path in self._list_files(name):
                if all(self._is_missing(path, str(folder)) for folder in folders):
                    reasons.setdefault(name, f"{path}: no such file or folder")
        return reasons

    def _leave_out(self, reasons: Mapping[str, str]) -> None:
        """Move sequences to `missing`, with the reason for each."""
        for name, reason in reasons.items():
            if self.sequences.pop(name, None):
                self.missing[name] = reason

    def _is_missing(self, path: str, results: str) -> bool:
        """Whether a file does not exist, and is needed: it may be deleted after its use."""
        is_people = Path(path).is_relative_to(self.folder) and Path(path).name == "people.h5"
        is_result = is_people or Path(path).is_relative_to(self.labels)
        is_there = is_result or self.may_fetch(path) or Path(path).exists()
        return not (is_there or was_read(path, results))


def _iter_texts(section: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield the key and the value of each text in a section of the config."""
    for name, value in flatten(section):
        items = value if isinstance(value, list) else [value]
        yield from ((name, item) for item in items if isinstance(item, str))


def any_of(names: Iterable[str]) -> str:
    """Make a wildcard constraint that matches these names, and nothing if there are none."""
    return "|".join([re.escape(name) for name in names] or ["(?!)"])
