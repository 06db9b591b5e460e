"""Algorithms, and the methods that the config makes of them. A method is a row of the table."""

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
# A path with wildcards for the parts, or a function that chooses it for the parts of a method.
Output = str | Callable[[Mapping[str, Any]], Any]


@dataclass(frozen=True)
class Algorithm:
    """What the config and the tables have to know about the rules of an algorithm.

    Attributes:
        parts: The default of each part that it has, out of `estimator`, `flow`, `crop_flow`,
            `finetuning`, `refinement` and `cycles`. Every algorithm has an estimator.
        pose: Its final pose.
        flow: Its final flow, if it has the part `flow`.
        refinement: The keys of its refinements, if it has that part.
        losses: The losses of its finetunings, for the figure.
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
    """An algorithm with one value for each of its parts.

    Attributes:
        label: The `name` in the config, or else the algorithm. All rows of a grid have the same.
        name: The label, and the parts that tell it from other rows with that label.
        compared_with: The row that the config names as its baseline, if any.
    """

    algorithm: str
    parts: Mapping[str, Any]
    label: str
    name: str = ""
    compared_with: str | None = None

    @property
    def id(self) -> str:
        """Its algorithm and its parts, for paths. A new name does not change it."""
        return ".".join([self.algorithm, *map(str, self.parts.values())])

    @property
    def folder(self) -> str:
        """Its name without spaces and commas, for the folder of its exports."""
        return re.sub(r"[^\w.+]+", "-", self.name).strip("-.")

    def has(self, part: str) -> bool:
        """Tell whether its algorithm has a part, and the method does not leave it out."""
        return self.parts.get(part, NONE) != NONE


class Study:
    """The methods of a config, with their grids spelled out.

    Attributes:
        methods: The initial estimates, and then the methods in the order of the config.
        shown: The method whose page and exports are directly in the folder of a sequence.
        by_folder: Each method by the folder of its exports, such as `methods/guided/`. For the
            method that is shown, that is also the empty text.
        refinements: The settings of each refinement that a method uses, by its name.

    Raises:
        InputError: A method names an unknown algorithm, part or row, its parts do not fit, or its
            baseline is ambiguous.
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
        """List the methods without `compared_with`. The others are controls or ablations."""
        main = [method for method in self.methods if not method.compared_with]
        return main if any(method.algorithm != INITIAL for method in main) else self.methods

    def list_names(self, *parts: str) -> list[str]:
        """List the names that any method picks for some parts."""
        names = (item.parts[part] for item in self.methods for part in parts if item.has(part))
        return list(dict.fromkeys(names))

    def get_initial_estimate(self, method: Method) -> Method:
        """Get the row from which a method starts.

        For a method without a flow, this is the first row of its estimator. All these rows have
        the same pose, and so give the same differences.
        """
        parts = ("estimator", "flow") if method.has("flow") else ("estimator",)
        return next(
            row
            for row in (method, *self.methods)
            if row.algorithm == INITIAL and all(row.parts[p] == method.parts[p] for p in parts)
        )

    def locate(self, method: Method, result: str, sequence: str) -> Any:
        """Get the path of a method's final "pose" or "flow", or the list of its "losses"."""
        output = getattr(self._algorithms[method.algorithm], result)
        paths = output(method.parts) if callable(output) else output
        if isinstance(paths, str):
            return paths.format(sequence=sequence, **method.parts)
        return [path.format(sequence=sequence, **method.parts) for path in paths]

    def list_settings(self, method: Method) -> dict[str, dict[str, Any]]:
        """List the keys of each part of a method, except for its estimator."""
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
        """List what the tables say about a method."""
        baseline = self._baselines[method.name]
        return vars(method) | {
            "id": method.id,
            "compared_with": baseline and baseline.name,
            "settings": dict(flatten(self.list_settings(method))),
        }

    def _expand(self, entry: MethodEntry, where: str) -> Iterator[Method]:
        """Yield a method for each combination of the lists in an entry of the config."""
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
        """Fill in the parts that follow from the others."""
        if parts.get("crop_flow", NONE) is None:
            flow = self._config.flows.get(parts["flow"])
            parts["crop_flow"] = NONE if flow and flow.folder else parts["flow"]
        # If the flow stays as it is, further cycles would only repeat the first.
        if "cycles" in parts and NONE in (parts.get("finetuning"), parts.get("crop_flow")):
            parts["cycles"] = 1
        return parts

    def _check_parts(self, method: Method, where: str) -> None:
        """Raise an InputError if a part is unknown, or cannot do what the method needs it for."""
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
        """Validate the refinement of a method. Its algorithm says which keys it may have."""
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
        """Find the row with which a method is compared. An initial estimate has none by default.

        `compared_with` is the name of a row. Or it is the label of a grid, of which exactly one
        row must have the method's estimator.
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
        """Find the row that has exactly this name."""
        rows = {row.name: row for row in self.methods}
        grid = [row for row in self.methods if row.label == name]
        problem = f"{name!r} stands for several rows" if grid else f"no row has the name {name!r}"
        check(name in rows, "show", problem, _offer(grid or self.methods))
        return rows[name]


def _offer(rows: Iterable[Method]) -> str:
    return "write one of these names: " + ", ".join(f'"{row.name}"' for row in rows)


def _check_name(name: str, known: Iterable[str], where: str) -> None:
    check(name in known, where, f"expected one of {', '.join(known)}, found {name!r}")


def _list_initial_estimates(methods: list[Method]) -> list[Method]:
    """List the rows from which some methods start, unless they are among these."""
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
    """List each row once, or raise an InputError if that would lose one of its baselines."""
    rows: dict[tuple[str, str], Method] = {}
    for method in methods:
        is_same = rows.setdefault((method.label, method.id), method) == method
        problem = f"two entries give the row {method.label!r} ({method.id}) different baselines"
        check(is_same, "methods", problem, "to get both comparisons, give one entry another name")
    return list(rows.values())


def _free_baseline_of_grid(method: Method, methods: list[Method]) -> Method:
    """If a grid is compared with one of its rows, remove that row's `compared_with`."""
    grid = [row for row in methods if (row.label, row.compared_with) == (method.label, method.name)]
    return replace(method, compared_with=None) if method in grid and len(grid) > 1 else method


def _name_methods(methods: list[Method]) -> list[Method]:
    """Give each method a name of its own."""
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
    """Say how each part appears in a name. It is empty if another word says the same."""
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
