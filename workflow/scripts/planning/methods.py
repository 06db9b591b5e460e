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
    """The declaration of an algorithm for the Snakemake workflow: its options and its output paths.

    Each algorithm's file of Snakemake rules adds one instance to `ALGORITHMS`. Most options select
    a preset, which is a named group of settings, such as `flow: raft`. The paths contain the
    wildcard `{sequence}` for the video's name, and a wildcard such as `{flow}` for each option on
    which they depend.

    Attributes:
        parts: The algorithm's options with their defaults. `estimator` (the pose estimator) is
            required. The other possible options are `flow`, `crop_flow`, `finetuning`, `refinement`
            and `cycles`.
        pose: The path of the final pose, or a function that maps the chosen options to this path.
        flow: The path of the final flow, or such a function. Required if `parts` has `flow`.
        refinement: The settings class of the algorithm's refinement presets. Required if `parts`
            has `refinement`.
        losses: A function that maps the chosen options to the paths of the training losses.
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
        """Tell whether the method has a processing step, such as "flow" or "finetuning".

        The result is False if its algorithm has no such step, or if the config sets the step to
        `none`.
        """
        return self.parts.get(part, NONE) != NONE


class Study:
    """The methods that a config file asks to compare. Each is one row of the results table.

    A method is an algorithm with a choice of presets (named groups of settings). A config entry
    with lists, such as `flow: [dis, raft]`, gives one method per combination. The unrefined pose
    and flow from which the methods start are added as methods too, called initial estimates.
    `study[id]` returns a method by its ID.

    Args:
        config: The validated config.
        algorithms: The algorithms that the Snakemake rule files have declared, by name.

    Attributes:
        methods: The added initial estimates, followed by the methods in the order of the config.
        shown: The method whose web page and exported files are put at the top level of each video's
            output folder.
        by_folder: Each method by the subfolder of its exports, such as `methods/guided/`. The
            method `shown` is also listed under the empty string.
        refinements: The validated settings of each refinement preset that a method uses, by name.

    Raises:
        InputError: A method refers to an unknown algorithm, preset or method, its presets are
            incompatible, or its `compared_with` matches several methods.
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
        """List the methods to compare, without the ablations.

        A method counts as an ablation if the config sets its `compared_with`. If this would leave
        only the unrefined initial estimates, all methods are returned instead.
        """
        main = [method for method in self.methods if not method.compared_with]
        return main if any(method.algorithm != INITIAL for method in main) else self.methods

    def list_names(self, *parts: str) -> list[str]:
        """List the distinct values, other than `none`, that the methods have for some options.

        Args:
            *parts: The names of the options, such as "flow" and "crop_flow".

        Returns:
            The values, such as `["raft", "dis"]` for the option "flow", in the order of the
            methods.
        """
        names = (item.parts[part] for item in self.methods for part in parts if item.has(part))
        return list(dict.fromkeys(names))

    def get_initial_estimate(self, method: Method) -> Method:
        """Find the initial estimate of a method: the unrefined pose and flow from which it starts.

        Initial estimates are rows of the results table too, and so are represented as methods.

        Args:
            method: Any method. If it is an initial estimate, it is returned itself.

        Returns:
            The initial estimate with the same pose estimator and flow estimator. If `method` uses
            no flow, only the pose estimator has to match.
        """
        parts = ("estimator", "flow") if method.has("flow") else ("estimator",)
        return next(
            row
            for row in (method, *self.methods)
            if row.algorithm == INITIAL and all(row.parts[p] == method.parts[p] for p in parts)
        )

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
            A dictionary of settings for each of the steps "flow", "crop_flow", "finetuning" and
            "refinement" that the method has. The pose estimator is left out, because its settings
            can differ between videos.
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
        """Collect a method's name, options and settings in a dictionary, for the result tables.

        Returns:
            All fields of `method`, with `compared_with` set to the name of the method that it is
            compared with, or None. Two entries are added: `id`, and `settings`, a flat dictionary
            with keys such as `flow.model`.
        """
        baseline = self._baselines[method.name]
        return vars(method) | {
            "id": method.id,
            "compared_with": baseline and baseline.name,
            "settings": dict(flatten(self.list_settings(method))),
        }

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
        """Fill in the options of a method that depend on its other options, and return `parts`.

        `crop_flow`, the flow estimator for crops of the person, defaults to the estimator `flow`.
        If `flow` is a folder of precomputed flows, the default is `none` instead. If `finetuning`
        or `crop_flow` is `none`, the flow is never improved, so `cycles` (the number of flow and
        pose iterations) is set to 1.
        """
        if parts.get("crop_flow", NONE) is None:
            flow = self._config.flows.get(parts["flow"])
            parts["crop_flow"] = NONE if flow and flow.folder else parts["flow"]
        # If the flow stays as it is, further cycles would only repeat the first.
        if "cycles" in parts and NONE in (parts.get("finetuning"), parts.get("crop_flow")):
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
        """Validate a method's pose refinement settings, and store them in `refinements`.

        The method selects the settings by a name, such as "gaussian". Each algorithm accepts
        different keys, so an InputError is raised if two algorithms read the same name as different
        settings. `where` is the config key for error messages.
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
        """Find the method with which a given method is compared in the results table.

        By default, this baseline is the unrefined estimate from which the method starts. An
        unrefined estimate itself has no default baseline, which gives None.

        The config key `compared_with` selects another baseline by its name. It may also give a
        label that several methods share, such as "guided" for "guided, 1 cycle" and "guided, 2
        cycles". Exactly one of them must then use the same pose estimator as `method`, and that one
        is returned.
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
        """Find the method called `name`, or raise an InputError that lists the valid names.

        `name` is the value of the config key `show`, which selects the method whose exported files
        are put at the top level of each video's output folder.
        """
        rows = {row.name: row for row in self.methods}
        grid = [row for row in self.methods if row.label == name]
        problem = f"{name!r} stands for several rows" if grid else f"no row has the name {name!r}"
        check(name in rows, "show", problem, _offer(grid or self.methods))
        return rows[name]


def _offer(rows: Iterable[Method]) -> str:
    """Return the hint 'write one of these names: "a", "b"' with the names of the given methods.

    It ends the error message for a method name in the config that is unknown or ambiguous.
    """
    return "write one of these names: " + ", ".join(f'"{row.name}"' for row in rows)


def _check_name(name: str, known: Iterable[str], where: str) -> None:
    """Raise an InputError for the config key `where` if `name` is not among the `known` names."""
    check(name in known, where, f"expected one of {', '.join(known)}, found {name!r}")


def _list_initial_estimates(methods: list[Method]) -> list[Method]:
    """Create a `Method` for each unrefined pose and flow from which the given methods start.

    These initial estimates are added to the results table, to show what each method improves. Those
    that are already among `methods` are left out. The result may have duplicates.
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
        InputError: Two duplicates differ in `compared_with`, the method to compare them with.
            Dropping one would lose a comparison.
    """
    rows: dict[tuple[str, str], Method] = {}
    for method in methods:
        is_same = rows.setdefault((method.label, method.id), method) == method
        problem = f"two entries give the row {method.label!r} ({method.id}) different baselines"
        check(is_same, "methods", problem, "to get both comparisons, give one entry another name")
    return list(rows.values())


def _free_baseline_of_grid(method: Method, methods: list[Method]) -> Method:
    """Return a method without its `compared_with` if that would compare the method with itself.

    For example, the config entry `{cycles: [1, 2], compared_with: "guided, 1 cycle"}` gives two
    methods. "guided, 2 cycles" is compared with "guided, 1 cycle", whose own `compared_with` is
    cleared. A method is returned unchanged unless another one with the same label is compared with
    it.
    """
    grid = [row for row in methods if (row.label, row.compared_with) == (method.label, method.name)]
    return replace(method, compared_with=None) if method in grid and len(grid) > 1 else method


def _name_methods(methods: list[Method]) -> list[Method]:
    """Give each method a unique name for the results table.

    Methods that share a label get the options in which they differ appended, as in "guided, 1
    cycle" and "guided, 2 cycles". Each name also determines the name of the method's output folder.

    Raises:
        InputError: A name is "true flow", which is reserved. Or its folder name is empty, or equals
            that of another method.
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
    """Describe each option of a method by a short phrase, for its name in the results table.

    An example is `{"algorithm": "guided", "flow": "dis", "crop_flow": "raft on crops", "cycles": "2
    cycles"}`. The phrase for `crop_flow` is empty if it is the same estimator as `flow`.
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
