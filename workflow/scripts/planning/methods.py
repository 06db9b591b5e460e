"""The expansion of the config's `methods` into the rows of the results table.

An algorithm, such as `paper` or `guided`, is a set of Snakemake rules. A preset is a named group of
settings, such as `raft` under `flows`. A method is an algorithm with one preset of each kind that
the algorithm needs, and possibly a number of cycles; the code calls these choices the method's
`parts`. Each method is one row of the table. Lists in its presets multiply a method, and give it a
*run* for each seed.
"""

import json
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from itertools import product
from typing import Any

from flowpose._utils.validation import Model
from flowpose.errors import InputError, check
from flowpose.evaluation.tables.controls import is_control
from flowpose.io.storage.user_files import list_user_files
from flowpose.settings import PaperSettings
from flowpose.settings.functions import FunctionSettings
from flowpose.settings.merging import flatten, merge
from flowpose.settings.parts import FINETUNINGS, FLOWS, NONE, REFINEMENTS
from planning.configuration import Config, MethodEntry
from planning.sweeps import Sweep, is_same_value, read_values
from planning.swept_rows import SEED, describe_values, list_swept_rows, list_values_in_effect

# The algorithm that changes nothing. Its rows are the initial estimates.
INITIAL = "initial"
# The name of the row that the tables add for the ground truth of the flow.
TRUE_FLOW_ROW = "true flow"
_BUILT_IN = {
    "flow": FLOWS,
    "finetuning": FINETUNINGS,
    "refinement": {name: keys for group in REFINEMENTS.values() for name, keys in group.items()},
}
# The path of a result with wildcards for the presets, or a function that chooses such a path from
# the presets of a method.
Output = str | Callable[[Mapping[str, Any]], Any]


@dataclass(frozen=True)
class Algorithm:
    """The declaration of an algorithm for the Snakemake workflow: its options and its output paths.

    The file with an algorithm's Snakemake rules registers one instance in the dictionary
    `ALGORITHMS`. Users can then select the algorithm in the config, with options such as `flow:
    raft`. The output paths contain wildcards: `{sequence}` stands for the video's name, and
    `{flow}`, for example, for the value of the option `flow`.

    Attributes:
        parts: The algorithm's options with their defaults. `estimator` (the pose estimator) is
            required. The others can be `flow` (the flow estimator), `crop_flow` (the flow estimator
            for crops of the person), `finetuning`, `refinement` and `cycles` (how often flow and
            pose are improved in turn).
        pose: The path of the final pose file, or a function that maps the chosen options to this
            path.
        flow: The path of the final flow file, in the same form. Required if `parts` has `flow`.
        refinement: The class that validates the settings of the algorithm's pose refinement.
            Required if `parts` has `refinement`.
        losses: A function that maps the chosen options to the paths of the files with the training
            losses.
    """

    parts: Mapping[str, Any]
    pose: Output
    flow: Output | None = None
    refinement: type[Model] | None = None
    losses: Callable[[Mapping[str, Any]], list[str]] = lambda _: []

    def __post_init__(self) -> None:
        for part in ("flow", "refinement"):
            is_given = part not in self.parts or getattr(self, part)
            check(
                is_given, "Algorithm", f"`parts` lists {part}, so also pass the argument `{part}`"
            )


@dataclass(frozen=True)
class Method:
    """An algorithm with a specific choice of options, evaluated as one row of the results table.

    Attributes:
        algorithm: The name of the algorithm, such as "guided".
        parts: The chosen options, such as `{"estimator": "mediapipe", "flow": "raft", "cycles":
            2}`. A preset with lists is replaced by its variant for this row and the first seed.
        label: The base name: the `name` that the config gives, or else the algorithm's name.
            Several methods can have the same label.
        name: The unique name in the table. It is the label, followed by the options that
            distinguish this method from others with that label, as in "paper, 2 cycles".
        compared_with: The name of the method to use as this one's baseline, if the config gives
            one.
        presets: The names of the presets with lists as the config has them, by part.
        stem: The name without the swept values, which the rows of one sweep share.
        swept: The row's values from the lists, by keys such as "finetuning.learning_rate".
        seeds: If the seed is a list, the name of the finetuning's variant for each seed.
    """

    algorithm: str
    parts: Mapping[str, Any]
    label: str
    name: str = ""
    compared_with: str | None = None
    presets: Mapping[str, str] = field(default_factory=dict)
    stem: str = ""
    swept: Mapping[str, Any] = field(default_factory=dict)
    seeds: Mapping[int, str] = field(default_factory=dict)

    @property
    def written_parts(self) -> dict[str, Any]:
        """The chosen options as the config names them, without the names of variants."""
        return {**self.parts, **self.presets}

    @property
    def runs(self) -> list["Method"]:
        """The method with each of its seeds, or else the method alone."""
        names = self.seeds.values()
        runs = [replace(self, parts={**self.parts, "finetuning": name}, seeds={}) for name in names]
        return runs or [self]

    @property
    def id(self) -> str:
        """The method's identifier: its algorithm and its chosen options, joined by dots.

        For example, `filter.mediapipe.gaussian` is the algorithm `filter` with the pose estimator
        `mediapipe` and the refinement `gaussian`. Paths of results contain the ID instead of the
        display name, so that renaming a method recomputes nothing.
        """
        return ".".join([self.algorithm, *map(str, self.parts.values())])

    @property
    def folder(self) -> str:
        """The method's name in a form that is safe as the name of a folder for its exported files.

        For example, "paper, 1 cycle" becomes `paper-1-cycle`.
        """
        return re.sub(r"[^\w.+]+", "-", self.name).strip("-.")

    def has(self, part: str) -> bool:
        """Tell whether this method uses the processing step `part`, such as "flow" or "finetuning".

        The result is False if the method's algorithm has no such step, or if the config turns the
        step off, as in `finetuning: none`.
        """
        return self.parts.get(part, NONE) != NONE


class Study:
    """The set of pose and flow methods that a config file asks to run and compare.

    A method is an algorithm with a choice of options, such as `flow: raft`. It becomes one row of
    the results table. A config entry with lists, such as `flow: [dis, raft]`, gives one method per
    combination. The unrefined input poses and flows are also represented as methods, so that they
    appear in the table as baselines. `study[id]` returns a method by its ID.

    Args:
        config: The validated config.
        algorithms: The algorithms that the Snakemake rule files have declared, by name.

    Attributes:
        methods: The unrefined baselines, followed by the config's methods in their order.
        runs: The methods, each once for each of its seeds.
        by_id: All that can be scored, by ID: the runs, and their results after earlier cycles.
        shown: The method whose web page and exported files are put at the top level of each video's
            output folder.
        by_folder: Maps each output subfolder, such as `methods/guided/`, to the method whose files
            it holds. The empty string maps to `shown`.
        refinements: The validated settings of each pose refinement that a method uses, by name.

    Raises:
        InputError: An entry of the config's `methods` has an unknown name or incompatible options,
            or the name in its `compared_with` is ambiguous.
    """

    def __init__(self, config: Config, algorithms: Mapping[str, Algorithm]) -> None:
        self._config, self._algorithms = config, algorithms
        self.refinements: dict[str, Model] = {}
        self._refinement_sweeps: dict[str, Sweep] = {}
        listed = [
            method
            for n, entry in enumerate(config.methods)
            for method in self._expand(entry, f"methods.{n}")
        ]
        named = _name_methods(_drop_repeats([*_list_initial_estimates(listed), *listed]))
        rows = [row for item in named for row in self._sweep(_free_baseline_of_grid(item, named))]
        _check_folders(rows)
        self.methods = [_free_baseline_of_grid(method, rows) for method in rows]
        self.runs = [run for method in self.methods for run in method.runs]
        earlier = (row for method in self.runs for row in _list_earlier_cycles(method))
        self.by_id = {method.id: method for method in (*earlier, *self.runs)}
        self._baselines = {method.name: self._find_baseline(method) for method in self.methods}
        self.shown = self._find_shown(config.show) if config.show else self.list_main()[-1]
        self.by_folder = {"": self.shown} | {f"methods/{row.folder}/": row for row in self.methods}

    def __getitem__(self, method_id: str) -> Method:
        return self.by_id[method_id]

    def list_main(self) -> list[Method]:
        """List the configured pose and flow methods, leaving out the variants of other methods.

        A variant is a method that names its own baseline with the config key `compared_with`. If
        the config has nothing but variants and unrefined baselines, all methods are returned.
        """
        main = [method for method in self.methods if not method.compared_with]
        return main if any(method.algorithm != INITIAL for method in main) else self.methods

    def list_own(self) -> list[Method]:
        """List a researcher's own variants: the methods that are neither main ones nor controls."""
        main = self.list_main()
        return [row for row in self.methods if row not in main and not self.is_control(row)]

    def is_control(self, method: Method) -> bool:
        """Tell whether a method's name, its algorithm or its lack of steps makes it a control."""
        max_steps = self.list_settings(method).get("finetuning", {}).get("max_steps")
        return is_control(method.name, method.algorithm, max_steps)

    def find_closest(self, method: Method, rows: list[Method]) -> Method:
        """Choose the first of the rows of a sweep that has the most swept values of `method`."""
        # A swept value comes first, also if it is that of the other flow.
        own = self._list_values(method)
        values = _add_other_flow(own) | _add_other_flow(method.swept)
        return max(rows, key=lambda row: len(_list_agreeing(row.swept, values)))

    def _match_sweep(self, method: Method, rows: list[Method]) -> Method:
        """Choose a method's baseline among the rows of a sweep.

        Raises:
            InputError: Both sweep a key, and none of the rows has the method's value.
        """
        own, closest = _add_other_flow(method.swept), self.find_closest(method, rows)
        for key in closest.swept.keys() & own.keys() - _list_agreeing(closest.swept, own):
            problem = f"no row of {closest.stem!r} has the value {own[key]} for {key}"
            check(False, f"{method.name}: compared_with", problem, _offer(rows))
        return closest

    def list_names(self, *parts: str) -> list[str]:
        """List the distinct values that the config's `methods` choose for the given options.

        For example, if one method has `flow: raft` and another has `flow: dis`, then
        `list_names("flow")` returns `["raft", "dis"]`.

        Args:
            *parts: The names of the options, such as "flow" and "finetuning".

        Returns:
            The values in the order of the methods, with the variants in place of a preset that has
            lists. The value `none` is left out.
        """
        names = (item.parts[part] for item in self.runs for part in parts if item.has(part))
        return list(dict.fromkeys(names))

    def list_presets_with_functions(self) -> dict[str, list[dict[str, Any]]]:
        """List the settings of the refinements and finetunings that call a user's functions."""
        finetunings = (self._config.finetunings[name] for name in self.list_names("finetuning"))
        refinements = (x for x in self.refinements.values() if isinstance(x, PaperSettings))
        return {
            "refinements": [each.model_dump(mode="json") for each in refinements if each.terms],
            "finetunings": [each.dump_for_reruns() for each in finetunings if each.functions],
        }

    def get_initial_estimate(self, method: Method) -> Method:
        """Find the baseline that represents a method's input: its unrefined pose and flow.

        These unrefined estimates are evaluated like any other method, so they are `Method` objects
        too.

        Args:
            method: Any method. For an unrefined baseline, the result is that baseline itself.

        Returns:
            The unrefined baseline with the same pose estimator and flow estimator as `method`. If
            `method` uses no flow, only the pose estimator has to match.
        """
        parts = ("estimator", "flow") if method.has("flow") else ("estimator",)
        return next(
            row
            for row in (method, *self.methods)
            if row.algorithm == INITIAL and all(row.parts[p] == method.parts[p] for p in parts)
        )

    def list_cycles(self, method: Method) -> list[Method]:
        """List a method's results after 0, 1, ... cycles, each as a method that can be scored."""
        return [self.get_initial_estimate(method), *_list_earlier_cycles(method), method]

    def locate(self, method: Method, result: str, sequence: str) -> Any:
        """Return the path of the final pose, flow or training losses of one method on one video.

        Args:
            method: The method whose result is wanted.
            result: Which result to locate: "pose", "flow" or "losses".
            sequence: The name of the video sequence.

        Returns:
            The path of the HDF5 file. For "losses", a list with one path for each time that the
            flow network is finetuned.
        """
        output = getattr(self._algorithms[method.algorithm], result)
        paths = output(method.parts) if callable(output) else output
        if isinstance(paths, str):
            return paths.format(sequence=sequence, **method.parts)
        return [path.format(sequence=sequence, **method.parts) for path in paths]

    def list_settings(self, method: Method) -> dict[str, dict[str, Any]]:
        """Collect the settings of a method's flow estimators, finetuning and pose refinement.

        Returns:
            A dictionary of settings for each processing step that the method uses. The possible
            steps are "flow" (on whole frames), "crop_flow" (on crops of the person), "finetuning"
            and "refinement".
        """
        presets = self._list_presets(method)
        return {part: preset.model_dump(mode="json") for part, preset in presets.items()}

    def list_changes(self, method: Method) -> list[str]:
        """Say how a method's presets differ from the built-in ones, for the tables' captions.

        Returns:
            A text such as "refinement paper (weights.flow: 0.1)" for each preset of a flow, a
            finetuning or a refinement that differs. A preset with a new name is compared with the
            defaults. Lists are left out, because the tables have columns for them.
        """
        changes = []
        for part, settings in self._list_presets(method).items():
            name, kind = method.written_parts[part], part.removeprefix("crop_")
            original, lists = {}, self._get_sweep(part, name).lists
            # The settings of a user's algorithm may have keys without a default.
            with suppress(InputError):
                built_in = type(settings).parse(_BUILT_IN[kind].get(name, {}))
                original = read_values(built_in)
            values = (item for item in read_values(settings).items() if item[0] not in lists)
            keys = {key: value for key, value in values if value != original.get(key, [])}
            changes += describe_preset(kind, name, keys)
        return list(dict.fromkeys(changes))

    def _list_presets(self, method: Method) -> dict[str, Model]:
        """Look up the validated preset of each processing step that a method uses."""
        config = self._config
        sections = {
            "flow": config.flows,
            "crop_flow": config.flows,
            "finetuning": config.finetunings,
            "refinement": self.refinements,
        }
        return {part: own[method.parts[part]] for part, own in sections.items() if method.has(part)}

    def describe(self, method: Method) -> dict[str, Any]:
        """Collect a method's name, options and settings in a dictionary, for the result tables.

        Returns:
            The fields of a `MethodRow` of the tables, except `changes`.
        """
        baseline, settings = self._baselines[method.name], self._list_values(method)
        if method.seeds:
            del settings[SEED]
        row = {
            "algorithm": method.algorithm,
            "parts": method.written_parts,
            "label": method.label,
            "name": method.name,
            "compared_with": baseline and baseline.name,
            "id": method.id,
            "settings": settings,
        }
        seeds = [[seed, run.id] for seed, run in zip(method.seeds, method.runs, strict=False)]
        lists = {"stem": method.stem, "swept": list(method.swept), "seeds": seeds}
        return row | lists if method.presets else row

    def _list_values(self, method: Method) -> dict[str, Any]:
        """List the settings that are in effect in a method, by keys such as `flow.model`."""
        presets = self._list_presets(method)
        values = {
            part: list_values_in_effect(settings, presets.get("flow"))
            for part, settings in presets.items()
        }
        return dict(flatten(values))

    def _get_sweep(self, part: str, name: str) -> Sweep:
        """Look up a preset with its lists, by the name that the config gives it."""
        if part == "refinement":
            return self._refinement_sweeps[name]
        return self._config.sweeps["finetunings" if part == "finetuning" else "flows"][name]

    def _sweep(self, method: Method) -> Iterator[Method]:
        """Yield a row for each combination of those listed values that can affect a method."""
        parts = filter(method.has, ("flow", "crop_flow", "finetuning", "refinement"))
        sweeps = {part: self._get_sweep(part, method.parts[part]) for part in parts}
        presets = {part: sweep.name for part, sweep in sweeps.items() if sweep.lists}
        for row in list_swept_rows(sweeps, method.name):
            if "refinement" in row.variants:
                name, settings = row.variants["refinement"]
                sweeps["refinement"].check_free(name, self._config.refinements)
                self.refinements[name] = settings
            if "finetuning" in row.variants:
                where = f"finetunings.{sweeps['finetuning'].name}"
                _check_files(where, row.variants["finetuning"][1].functions)
            yield replace(
                method,
                parts={**method.parts, **{part: name for part, (name, _) in row.variants.items()}},
                name=", ".join([method.name, *describe_values(row.values)]),
                presets=presets,
                stem=method.name,
                swept=row.values,
                seeds=row.seeds,
            )

    def _expand(self, entry: MethodEntry, where: str) -> Iterator[Method]:
        """Yield the validated methods that one entry of the config's list `methods` describes.

        An entry with lists gives one method per combination. For example, `{flow: [dis, raft],
        cycles: [1, 2]}` gives four. `where` is the entry's config key, such as "methods.0", for
        error messages.
        """
        for part in entry.model_fields_set & {"finetuning", "crop_flow"}:
            remedy = "write none to skip this processing step"
            check(getattr(entry, part), f"{where}.{part}", "expected a name, found null", remedy)
        given = entry.model_dump(exclude_none=True, exclude={"name", "compared_with"})
        choices = [value if isinstance(value, list) else [value] for value in given.values()]
        for combination in product(*choices):
            picked = dict(zip(given, combination, strict=True))
            algorithm = picked.pop("algorithm")
            _check_name(algorithm, self._algorithms, f"{where}.algorithm")
            defaults = self._algorithms[algorithm].parts
            for part in picked:
                remedy = f"its keys are {', '.join(defaults)}"
                check(part in defaults, f"{where}.{part}", f"{algorithm} has no such key", remedy)
            label = entry.name or ("initial estimate" if algorithm == INITIAL else algorithm)
            parts = self._complete({**defaults, **picked})
            method = Method(algorithm, parts, label, compared_with=entry.compared_with)
            self._check_parts(method, where)
            if "refinement" in parts:
                self._add_refinement(method, f"{where}.refinement")
            yield method

    def _complete(self, parts: dict[str, Any]) -> dict[str, Any]:
        """Fill in those options of a method that depend on its other options.

        The dictionary of options, `parts`, is changed in place and returned. Two options are
        affected:

        * `crop_flow`, the flow estimator for crops of the person, defaults to the value of `flow`.
          It defaults to `none` if `flow` is a folder of precomputed flows.
        * `cycles`, how often flow and pose are improved in turn, becomes 1 if `finetuning` is
          `none`. The flow then never changes, so further cycles would only repeat the first.
        """
        if parts.get("crop_flow", NONE) is None:
            flow = self._config.flows.get(parts["flow"])
            parts["crop_flow"] = NONE if flow and flow.folder else parts["flow"]
        if "cycles" in parts and parts.get("finetuning") == NONE:
            parts["cycles"] = 1
        return parts

    def _check_parts(self, method: Method, where: str) -> None:
        """Check a method's choice of pose estimator, flow estimators and finetuning.

        An InputError for the config key `where` is raised in three cases:

        - A chosen name is not defined.
        - The method finetunes a flow estimator that is not a neural network.
        - `crop_flow`, the estimator to run on crops of the person, is a folder of precomputed
          flows.
        """
        config, parts = self._config, method.parts
        flows = list(config.sweeps["flows"])
        known = {
            "estimator": config.list_estimators(),
            "flow": [*flows, NONE] if method.algorithm == INITIAL else flows,
            "crop_flow": [*flows, NONE],
            "finetuning": [*config.sweeps["finetunings"], NONE],
        }
        for part in filter(known.__contains__, parts):
            _check_name(parts[part], known[part], f"{where}.{part}")
        if method.has("finetuning"):
            problem = f"{parts['flow']} is not a neural network, so it cannot be finetuned"
            is_network = config.flows[parts["flow"]].is_network
            check(is_network, f"{where}.flow", problem, "add `finetuning: none`")
        if method.has("crop_flow"):
            problem = "cannot be a folder of flows, as it must run on crops that flowpose chooses"
            hint = "choose a flow estimator such as dis or raft, or set `crop_flow: none`"
            check(not config.flows[parts["crop_flow"]].folder, f"{where}.crop_flow", problem, hint)

    def _add_refinement(self, method: Method, where: str) -> None:
        """Validate a method's pose refinement settings, and store them with their lists.

        The method selects the settings by a name, such as "gaussian". An InputError is raised if
        two algorithms use this name but would get different settings from it. `where` is the config
        key for error messages.
        """
        algorithm, name = self._algorithms[method.algorithm], method.parts["refinement"]
        default = algorithm.parts["refinement"]
        built_in = next(
            (group for group in REFINEMENTS.values() if default in group), {default: {}}
        )
        known = merge(built_in, self._config.refinements)
        _check_name(name, known, where)
        own = built_in.get(name, {})
        sweep = Sweep.read("refinements", name, algorithm.refinement, known[name], own)
        _, settings = sweep.vary(next(sweep.list_combinations()))
        if isinstance(settings, PaperSettings):
            _check_files(f"refinements.{name}.terms", settings.terms)
        is_same = self._refinement_sweeps.setdefault(name, sweep) == sweep
        check(is_same, where, f"another algorithm uses the preset {name}", "define one for each")

    def _find_baseline(self, method: Method) -> Method | None:
        """Find the baseline with which a method is compared in the results table.

        By default, the baseline is the method's own input: the pose and flow before any refinement.
        If `method` itself represents such an input, the default is None.

        The config key `compared_with` selects another method as the baseline, by its name. A
        shortened name, such as "paper" for "paper, 2 cycles", is accepted if it matches exactly
        one method with the same pose estimator as `method`. If that method is a sweep, its row with
        the same values is taken. For a key that `method` does not sweep, the first value stands in.
        """
        name, where = method.compared_with, f"{method.name}: compared_with"
        if not name:
            return None if method.algorithm == INITIAL else self.get_initial_estimate(method)
        others = [row for row in self.methods if row is not method]
        if exact := [row for row in others if row.name == name]:
            return exact[0]
        others = [row for row in others if row.stem != method.stem]
        if sweep := [row for row in others if row.stem == name]:
            return self._match_sweep(method, sweep)
        grid = [row for row in others if row.label == name]
        if method.label == name:
            # Rows that are all compared with their own label are not compared with each other.
            grid = [row for row in grid if row.compared_with != name]
        check(grid, where, f"no other row under `methods` has the name {name!r}", _offer(others))
        estimator = method.parts["estimator"]
        rows = [row for row in grid if row.parts["estimator"] == estimator]
        check(rows, where, f"no row of {name!r} has the estimator {estimator}", _offer(grid))
        is_one = len({row.stem for row in rows}) == 1
        check(is_one, where, f"{name!r} stands for several rows", _offer(rows))
        return self._match_sweep(method, rows)

    def _find_shown(self, name: str) -> Method:
        """Find the method called `name`, or raise an InputError that lists the valid names.

        `name` is the value of the config key `show`, which selects the method whose exported files
        are put at the top level of each video's output folder.
        """
        rows = {row.name: row for row in self.methods}
        grid = [row for row in self.methods if name in (row.label, row.stem)]
        if len(grid) == 1:
            # A list of one value has lengthened the row's name.
            return rows.get(name, grid[0])
        problem = f"{name!r} stands for several rows" if grid else f"no row has the name {name!r}"
        check(name in rows, "show", problem, _offer(grid or self.methods))
        return rows[name]


def describe_preset(kind: str, name: str, keys: Mapping[str, Any]) -> list[str]:
    """Return a list with a text such as "finetuning fast (max_steps: 6)", or [] without any key."""
    # Values are written as in a config: null and true, but text without quotes.
    values = (value if isinstance(value, str) else json.dumps(value) for value in keys.values())
    listed = ", ".join(f"{key}: {value}" for key, value in zip(keys, values, strict=True))
    return [f"{kind} {name} ({listed})"] if keys else []


def _add_other_flow(values: Mapping[str, Any]) -> dict[str, Any]:
    """Let a value such as "flow.iterations" also stand for "crop_flow.iterations", and back."""
    others = {
        key.removeprefix("crop_") if key.startswith("crop_") else f"crop_{key}": value
        for key, value in values.items()
        if key.startswith(("flow.", "crop_flow."))
    }
    return others | dict(values)


def _list_agreeing(swept: Mapping[str, Any], values: Mapping[str, Any]) -> set[str]:
    """List the keys of `swept` that have the same value in `values`."""
    return {key for key in swept.keys() & values.keys() if is_same_value(swept[key], values[key])}


def _offer(rows: Iterable[Method]) -> str:
    """Return the hint 'write one of these names: "a", "b"' with the names of the given methods.

    It ends the error message for a method name in the config that is unknown or ambiguous.
    """
    return "write one of these names: " + ", ".join(f'"{row.name}"' for row in rows)


def _check_name(name: str, known: Iterable[str], where: str) -> None:
    """Raise an InputError for the config key `where` if `name` is not among the `known` names."""
    check(name in known, where, f"expected one of {', '.join(known)}, found {name!r}")


def _check_files(where: str, functions: Mapping[str, FunctionSettings]) -> None:
    """Raise an InputError if a file of a user's function is missing, or is not valid Python."""
    # The files are hashed while planning, so they must exist. Only a job can import them.
    for key, item in functions.items():
        list_user_files(f"{where}.{key}.function", str(item.function), [])
        list_user_files(f"{where}.{key}.files", "", item.files)


def _list_earlier_cycles(method: Method) -> list[Method]:
    """List the same method with fewer cycles, whose files it makes on its way."""
    cycles = range(1, method.parts.get("cycles", 0))
    if method.algorithm == "drawn-paper":
        method = replace(method, algorithm="paper")
    return [replace(method, parts={**method.parts, "cycles": cycle}) for cycle in cycles]


def _list_initial_estimates(methods: list[Method]) -> list[Method]:
    """Create the baselines that represent the unrefined input poses and flows of the given methods.

    The baselines are added to the results table, to show how much each method improves its input. A
    baseline that is already among `methods` is left out. The same baseline may be returned several
    times.
    """
    starts = [(method.parts["estimator"], method.parts.get("flow", NONE)) for method in methods]
    with_flow = {estimator for estimator, flow in starts if flow != NONE}
    rows = [
        Method(INITIAL, {"estimator": estimator, "flow": flow}, "initial estimate")
        for estimator, flow in starts
        # A method without a flow can be compared with any row of its estimator.
        if flow != NONE or estimator not in with_flow
    ]
    listed = {method.id for method in methods}
    return [row for row in rows if row.id not in listed]


def _drop_repeats(methods: list[Method]) -> list[Method]:
    """Remove duplicate methods: those with the same label, algorithm and options as an earlier one.

    Raises:
        InputError: Two duplicates name different baselines in `compared_with`. Dropping one of them
            would lose a comparison that the user has asked for.
    """
    rows: dict[tuple[str, str], Method] = {}
    for method in methods:
        is_same = rows.setdefault((method.label, method.id), method) == method
        problem = f"two entries give the row {method.label!r} ({method.id}) different baselines"
        check(is_same, "methods", problem, "to get both comparisons, give one entry another name")
    return list(rows.values())


def _free_baseline_of_grid(method: Method, methods: list[Method]) -> Method:
    """Clear a method's baseline (`compared_with`) if it would be compared with itself.

    This happens when one config entry expands into several methods. For example, `{cycles: [1, 2],
    compared_with: "paper, 1 cycle"}` gives both "paper, 1 cycle" and "paper, 2 cycles" the same
    baseline. For the first of them, a copy without `compared_with` is returned. The second is
    returned unchanged.
    """
    grid = [row for row in methods if (row.label, row.compared_with) == (method.label, method.name)]
    return replace(method, compared_with=None) if method in grid and len(grid) > 1 else method


def _name_methods(methods: list[Method]) -> list[Method]:
    """Give each method a unique name for the results table.

    If several methods have the same base name, the options in which they differ are appended, as in
    "paper, 1 cycle" and "paper, 2 cycles".
    """
    named = []
    for method in methods:
        alike = [_list_words(other) for other in methods if other.label == method.label]
        words = [
            word
            for part, word in _list_words(method).items()
            if word and any(other.get(part, word) != word for other in alike)
        ]
        named.append(replace(method, name=", ".join([method.label, *words])))
    _check_folders(named)
    return named


def _check_folders(methods: list[Method]) -> None:
    """Check that each method's name gives it an output folder of its own.

    Raises:
        InputError: A name gives an empty folder name, or the same folder name as another method. Or
            the name is "true flow", which the table uses for the ground-truth flow.
    """
    folders = set()
    for method in methods:
        is_free = method.folder and method.folder not in folders and method.name != TRUE_FLOW_ROW
        problem = (
            f"the name {method.name!r} has no letters, or is too similar to that of another row"
        )
        check(is_free, "methods", problem, "rename the method with its key `name`")
        folders.add(method.folder)


def _list_words(method: Method) -> dict[str, str]:
    """Turn each option of a configured method into a short phrase for the method's display name.

    For example, `cycles: 2` becomes "2 cycles", and `finetuning: none` becomes "no finetuning". The
    result maps "algorithm" and each option's name to its phrase. A phrase that would only repeat
    another is empty.
    """
    words = {"algorithm": method.algorithm}
    for part, value in method.parts.items():
        if value == NONE:
            words[part] = f"no {part.replace('_', ' ')}"
        elif part == "cycles":
            words[part] = f"{value} cycle{'s' * (value > 1)}"
        elif part == "crop_flow":
            words[part] = "" if value == method.parts["flow"] else f"{value} on crops"
        else:
            words[part] = value
    return words
