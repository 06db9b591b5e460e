"""The expansion of the config's `methods` into the rows of the results table.

An algorithm, such as `paper` or `guided`, is a set of Snakemake rules. A preset is a named group of
settings, such as `raft` under `flows`. A method is an algorithm with one preset of each kind that
the algorithm needs, and possibly a number of cycles; the code calls these choices the method's
`parts`. Each method is one row of the table.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from itertools import product
from typing import Any

from flowpose._utils.validation import Model
from flowpose.errors import check
from flowpose.io.storage.user_files import check_function, list_user_files
from flowpose.settings import PaperSettings
from flowpose.settings.merging import flatten, merge
from flowpose.settings.parts import NONE, REFINEMENTS
from planning.configuration import Config, MethodEntry

# The algorithm that changes nothing. Its rows are the initial estimates.
INITIAL = "initial"
# The name of the row that the tables add for the ground truth of the flow.
TRUE_FLOW_ROW = "true flow"
# The path of a result with wildcards for the presets, or a function that chooses such a path from
# the presets of a method.
Output = str | Callable[[Mapping[str, Any]], Any]


@dataclass(frozen=True)
class Algorithm:
    """The declaration of an algorithm: which presets it takes, and where its rules put results.

    Each algorithm's file of rules adds one instance to `ALGORITHMS`. A preset is a named group of
    settings, such as `raft` under `flows`. Paths have the wildcard `{sequence}`, and a wildcard for
    each kind of preset on which they depend.

    Attributes:
        parts: The default for each choice that the algorithm offers: the preset for `estimator`
            (required), `flow`, `crop_flow`, `finetuning` and `refinement`, and the number of
            `cycles`.
        pose: The path of the final pose, or a function that returns the path for a method's
            `parts`.
        flow: The path of the final flow, or such a function. Required if `parts` has `flow`.
        refinement: The settings class of the algorithm's refinement presets. Required if `parts`
            has `refinement`.
        losses: A function that lists the paths of the training losses for a method's `parts`.
    """

    parts: Mapping[str, Any]
    pose: Output
    flow: Output | None = None
    refinement: type[Model] | None = None
    losses: Callable[[Mapping[str, Any]], list[str]] = lambda _: []

    def __post_init__(self) -> None:
        for part in ("flow", "refinement"):
            is_given = part not in self.parts or getattr(self, part)
            check(is_given, "Algorithm", f"parts has {part}, so the argument {part} is required")


@dataclass(frozen=True)
class Method:
    """One row of the results table: an algorithm with a specific choice of presets.

    A preset is a named group of settings, such as `raft` under the config key `flows`.

    Attributes:
        algorithm: The name of the algorithm, such as "guided".
        parts: The chosen presets and the number of cycles, such as `{"estimator": "mediapipe",
            "flow": "raft", "cycles": 2}`.
        label: The `name` from the config, or else the algorithm's name. All methods that come from
            one config entry with lists can have the same label.
        name: The unique name in the table: the label, followed by the presets that distinguish this
            method from others with the same label, as in "paper, 2 cycles".
        compared_with: The name of the baseline row, if the config gives one.
    """

    algorithm: str
    parts: Mapping[str, Any]
    label: str
    name: str = ""
    compared_with: str | None = None

    @property
    def id(self) -> str:
        """The algorithm and its presets joined by dots, such as `filter.mediapipe.gaussian`.

        The ID is used in the paths of results, so that renaming a method recomputes nothing.
        """
        return ".".join([self.algorithm, *map(str, self.parts.values())])

    @property
    def folder(self) -> str:
        """The name of the folder for the method's exports: `paper-1-cycle` for "paper, 1 cycle"."""
        return re.sub(r"[^\w.+]+", "-", self.name).strip("-.")

    def has(self, part: str) -> bool:
        """Tell whether the method uses a preset of the given kind, such as "finetuning".

        The result is false if the algorithm takes no such preset, or if the method selects `none`.
        """
        return self.parts.get(part, NONE) != NONE


class Study:
    """All methods that a config compares, in the order of the rows of the results table.

    A method is an algorithm with a choice of presets, which are named groups of settings. A config
    entry with lists is expanded into one method per combination, and a row is added for each
    initial estimate from which a method starts. `study[id]` returns a method by its ID.

    Args:
        config: The validated config.
        algorithms: The algorithms that the rules have declared, by name.

    Attributes:
        methods: The added initial estimates, followed by the methods in the order of the config.
        shown: The method whose page and exports go directly into the folder of each sequence.
        by_folder: Each method by the subfolder of its exports, such as `methods/guided/`. The
            method `shown` is also listed under the empty string.
        refinements: The validated settings of each refinement preset that a method uses, by name.

    Raises:
        InputError: A method names an unknown algorithm, preset or row, its presets are
            incompatible, or its baseline is ambiguous.
    """

    def __init__(self, config: Config, algorithms: Mapping[str, Algorithm]) -> None:
        self._config, self._algorithms = config, algorithms
        self.refinements: dict[str, Model] = {}
        listed = [
            method
            for n, entry in enumerate(config.methods)
            for method in self._expand(entry, f"methods.{n}")
        ]
        named = _name_methods(_drop_repeats([*_list_initial_estimates(listed), *listed]))
        self.methods = [_free_baseline_of_grid(method, named) for method in named]
        self._by_id = {method.id: method for method in self.methods}
        self._baselines = {method.name: self._find_baseline(method) for method in self.methods}
        self.shown = self._find_shown(config.show) if config.show else self.list_main()[-1]
        self.by_folder = {"": self.shown} | {f"methods/{row.folder}/": row for row in self.methods}

    def __getitem__(self, method_id: str) -> Method:
        return self._by_id[method_id]

    def list_main(self) -> list[Method]:
        """List the main methods of the table, leaving out control experiments and ablations.

        A method counts as a control or an ablation if it has `compared_with`. If only initial
        estimates would remain, all methods are returned.
        """
        main = [method for method in self.methods if not method.compared_with]
        return main if any(method.algorithm != INITIAL for method in main) else self.methods

    def list_names(self, *parts: str) -> list[str]:
        """List the names of the presets of some kinds that at least one method uses.

        Args:
            *parts: The kinds of preset, such as "flow" and "crop_flow".

        Returns:
            The distinct names, such as `["raft", "dis"]`, in the order of the methods.
        """
        names = (item.parts[part] for item in self.methods for part in parts if item.has(part))
        return list(dict.fromkeys(names))

    def get_initial_estimate(self, method: Method) -> Method:
        """Find the table row of the unrefined pose and flow from which a method starts.

        Args:
            method: Any row of the table. An initial estimate is its own starting point.

        Returns:
            The initial estimate with the method's pose estimator and flow. For a method without a
            flow, this is the first initial estimate with the same estimator; all of these have the
            same pose.
        """
        parts = ("estimator", "flow") if method.has("flow") else ("estimator",)
        return next(
            row
            for row in (method, *self.methods)
            if row.algorithm == INITIAL and all(row.parts[p] == method.parts[p] for p in parts)
        )

    def locate(self, method: Method, result: str, sequence: str) -> Any:
        """Return the path of a method's final result for one sequence.

        Args:
            method: The method whose result is wanted.
            result: "pose", "flow", or "losses" for the training losses of its finetunings.
            sequence: The name of the sequence.

        Returns:
            The path of the HDF5 file. For "losses", a list with one path per finetuning cycle.
        """
        output = getattr(self._algorithms[method.algorithm], result)
        paths = output(method.parts) if callable(output) else output
        if isinstance(paths, str):
            return paths.format(sequence=sequence, **method.parts)
        return [path.format(sequence=sequence, **method.parts) for path in paths]

    def list_settings(self, method: Method) -> dict[str, dict[str, Any]]:
        """Collect the settings of the flow, finetuning and refinement presets of a method.

        Returns:
            All settings of each preset, by its kind, such as "flow". The pose estimator is left
            out, because its settings can differ between sequences.
        """
        config = self._config
        sections = {
            "flow": config.flows,
            "crop_flow": config.flows,
            "finetuning": config.finetunings,
            "refinement": self.refinements,
        }
        return {
            part: section[method.parts[part]].model_dump(mode="json")
            for part, section in sections.items()
            if method.has(part)
        }

    def describe(self, method: Method) -> dict[str, Any]:
        """Collect the facts about a method that the result tables show.

        Returns:
            The method's attributes and its `id`, the name of its baseline row under
            `compared_with`, and its `settings` by dotted keys such as `flow.model`.
        """
        baseline = self._baselines[method.name]
        return vars(method) | {
            "id": method.id,
            "compared_with": baseline and baseline.name,
            "settings": dict(flatten(self.list_settings(method))),
        }

    def _expand(self, entry: MethodEntry, where: str) -> Iterator[Method]:
        """Yield a validated method for each combination of the lists in one entry of `methods`.

        `where` is the entry's config key, such as "methods.0", for error messages.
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
        """Fill in the choices of a method that follow from its other presets.

        `crop_flow` defaults to `flow`, or to `none` if `flow` is a folder. A method that leaves the
        flow unchanged gets a single cycle.
        """
        if parts.get("crop_flow", NONE) is None:
            flow = self._config.flows.get(parts["flow"])
            parts["crop_flow"] = NONE if flow and flow.folder else parts["flow"]
        # If the flow stays as it is, further cycles would only repeat the first.
        if "cycles" in parts and NONE in (parts.get("finetuning"), parts.get("crop_flow")):
            parts["cycles"] = 1
        return parts

    def _check_parts(self, method: Method, where: str) -> None:
        """Raise an InputError if a method selects a preset that is unknown or unsuitable.

        Only a neural network can be finetuned, and a folder of flows cannot be run on crops.
        """
        config, parts = self._config, method.parts
        known = {
            "estimator": config.list_estimators(),
            "flow": [*config.flows, NONE] if method.algorithm == INITIAL else config.flows,
            "crop_flow": [*config.flows, NONE],
            "finetuning": [*config.finetunings, NONE],
        }
        for part in filter(known.__contains__, parts):
            _check_name(parts[part], known[part], f"{where}.{part}")
        if method.has("finetuning"):
            problem = f"{parts['flow']} is not a neural network, so it cannot be finetuned"
            is_network = config.flows[parts["flow"]].is_network
            check(is_network, f"{where}.flow", problem, "add finetuning: none")
        if method.has("crop_flow"):
            problem = "cannot be a folder of flows, as it must run on crops that flowpose chooses"
            check(not config.flows[parts["crop_flow"]].folder, f"{where}.crop_flow", problem)

    def _add_refinement(self, method: Method, where: str) -> None:
        """Validate a method's refinement preset, and store its settings in `refinements`.

        The allowed keys depend on the method's algorithm, so two algorithms cannot share a preset
        unless they have the same settings class.
        """
        algorithm, name = self._algorithms[method.algorithm], method.parts["refinement"]
        default = algorithm.parts["refinement"]
        built_in = next(
            (group for group in REFINEMENTS.values() if default in group), {default: {}}
        )
        known = merge(built_in, self._config.refinements)
        _check_name(name, known, where)
        settings = algorithm.refinement.parse(known[name], f"refinements.{name}.")
        for key, term in settings.terms.items() if isinstance(settings, PaperSettings) else ():
            check_function(f"refinements.{name}.terms.{key}.function", term.function)
            list_user_files(f"refinements.{name}.terms.{key}.files", "", term.files)
        is_same = self.refinements.setdefault(name, settings) == settings
        check(is_same, where, f"another algorithm uses the preset {name}", "define one for each")

    def _find_baseline(self, method: Method) -> Method | None:
        """Find the table row against which a method's paired differences are computed.

        By default, this is the method's initial estimate, and None for an initial estimate itself.
        `compared_with` can give the exact name of another row, or a label that several rows share.
        Exactly one of those rows must then have the method's pose estimator.
        """
        name, where = method.compared_with, f"{method.name}: compared_with"
        if not name:
            return None if method.algorithm == INITIAL else self.get_initial_estimate(method)
        others = [row for row in self.methods if row is not method]
        if exact := [row for row in others if row.name == name]:
            return exact[0]
        grid = [row for row in others if row.label == name]
        if method.label == name:
            # Rows that are all compared with their own label are not compared with each other.
            grid = [row for row in grid if row.compared_with != name]
        check(grid, where, f"no other row has the name {name!r}", _offer(others))
        estimator = method.parts["estimator"]
        rows = [row for row in grid if row.parts["estimator"] == estimator]
        check(rows, where, f"no row of {name!r} has the estimator {estimator}", _offer(grid))
        check(len(rows) == 1, where, f"{name!r} stands for several rows", _offer(rows))
        return rows[0]

    def _find_shown(self, name: str) -> Method:
        """Find the method that the config key `show` names, or raise an InputError."""
        rows = {row.name: row for row in self.methods}
        grid = [row for row in self.methods if row.label == name]
        problem = f"{name!r} stands for several rows" if grid else f"no row has the name {name!r}"
        check(name in rows, "show", problem, _offer(grid or self.methods))
        return rows[name]


def _offer(rows: Iterable[Method]) -> str:
    """Write the advice for an error message that lists the names of some rows to choose from."""
    return "write one of these names: " + ", ".join(f'"{row.name}"' for row in rows)


def _check_name(name: str, known: Iterable[str], where: str) -> None:
    """Raise an InputError for the config key `where` if `name` is not among the `known` names."""
    check(name in known, where, f"expected one of {', '.join(known)}, found {name!r}")


def _list_initial_estimates(methods: list[Method]) -> list[Method]:
    """Create a table row for the unrefined pose and flow from which each method starts.

    Initial estimates that are already among `methods` are left out. The result may have duplicates.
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
    """Remove duplicate methods, that is, those with the same label, algorithm and presets.

    Raises:
        InputError: Two duplicates have different baselines, so one comparison would be lost.
    """
    rows: dict[tuple[str, str], Method] = {}
    for method in methods:
        is_same = rows.setdefault((method.label, method.id), method) == method
        problem = f"two entries give the row {method.label!r} ({method.id}) different baselines"
        check(is_same, "methods", problem, "to get both comparisons, give one entry another name")
    return list(rows.values())


def _free_baseline_of_grid(method: Method, methods: list[Method]) -> Method:
    """Clear `compared_with` of a method that is the baseline for the rest of its config entry.

    For example, `{cycles: [1, 2], compared_with: "guided, 1 cycle"}` would otherwise compare the
    row with one cycle with itself. Any other method is returned unchanged.
    """
    grid = [row for row in methods if (row.label, row.compared_with) == (method.label, method.name)]
    return replace(method, compared_with=None) if method in grid and len(grid) > 1 else method


def _name_methods(methods: list[Method]) -> list[Method]:
    """Give each method a unique name: its label, and the presets that set it apart from others.

    Raises:
        InputError: A name is reserved, gives an empty folder name, or gives the same folder name as
            another method's.
    """
    by_folder: dict[str, Method] = {}
    for method in methods:
        alike = [_list_words(other) for other in methods if other.label == method.label]
        words = [
            word
            for part, word in _list_words(method).items()
            if word and any(other.get(part, word) != word for other in alike)
        ]
        named = replace(method, name=", ".join([method.label, *words]))
        is_free = named.folder and named.folder not in by_folder and named.name != TRUE_FLOW_ROW
        problem = (
            f"the name {named.name!r} has no letters, or is too similar to that of another row"
        )
        check(is_free, "methods", problem, "set the key name to another text")
        by_folder[named.folder] = named
    return list(by_folder.values())


def _list_words(method: Method) -> dict[str, str]:
    """Spell out a method's algorithm and presets as they appear in row names, such as "2 cycles".

    The result has one phrase for each kind of preset. The phrase for `crop_flow` is empty if that
    preset equals `flow`.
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
