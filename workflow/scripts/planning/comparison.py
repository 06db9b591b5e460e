"""The class `Comparison`, which has all rows of a study's table."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from flowpose.evaluation.tables.controls import is_control
from flowpose.settings import PaperSettings
from planning.baselines import (
    find_baseline,
    find_initial_estimate,
    free_baseline_of_grid,
    list_initial_estimates,
)
from planning.configuration import Config
from planning.method_entries import list_methods
from planning.method_names import find_shown, name_folders, name_series
from planning.methods import INITIAL, Algorithm, Method
from planning.presets import Presets
from planning.swept_rows import SEED


class Comparison:
    """The methods that a config asks to run and compare. `comparison[id]` returns one by its ID.

    The unrefined poses and flows are methods, too, so that they appear in the table as baselines.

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
        presets: The settings that the methods select.

    Raises:
        InputError: An entry of the config's `methods` has an unknown name or incompatible options,
            or the name in its `compared_with` is ambiguous.
    """

    def __init__(self, config: Config, algorithms: Mapping[str, Algorithm]) -> None:
        self._config, self._algorithms = config, algorithms
        self.presets = presets = Presets(config)
        listed = list_methods(config, algorithms, presets)
        named = name_series([*list_initial_estimates(listed), *listed])
        rows = [row for item in named for row in presets.sweep(free_baseline_of_grid(item, named))]
        self.methods = rows = [free_baseline_of_grid(method, rows) for method in rows]
        folders = name_folders(rows)
        self.runs = [run for method in rows for run in method.runs]
        earlier = (row for method in self.runs for row in _list_earlier_cycles(method))
        self.by_id = {method.id: method for method in (*earlier, *self.runs)}
        self._baselines = {method.name: find_baseline(method, rows, presets) for method in rows}
        self.shown = find_shown(config.show, rows) if config.show else self.list_main()[-1]
        self.by_folder = {"": self.shown} | folders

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
        max_steps = self.presets.list_settings(method).get("finetuning", {}).get("max_steps")
        return is_control(method.name, method.algorithm, max_steps)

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
        refinements = (x for x in self.presets.refinements.values() if isinstance(x, PaperSettings))
        return {
            "refinements": [each.model_dump(mode="json") for each in refinements if each.terms],
            "finetunings": [each.dump_for_reruns() for each in finetunings if each.functions],
        }

    def get_initial_estimate(self, method: Method) -> Method:
        """Find the row of a method's unrefined pose and flow."""
        return find_initial_estimate(method, self.methods)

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

    def describe(self, method: Method) -> dict[str, Any]:
        """Collect a method's name, options and settings in a dictionary, for the result tables.

        Returns:
            The fields of a `MethodRow` of the tables, except `changes`.
        """
        baseline, settings = self._baselines[method.name], self.presets.list_values(method)
        if method.seeds:
            del settings[SEED]
        row = {
            "algorithm": method.algorithm,
            "parts": method.written_parts,
            "entry": method.entry,
            "name": method.name,
            "compared_with": baseline and baseline.name,
            "id": method.id,
            "settings": settings,
        }
        seeds = [[seed, run.id] for seed, run in zip(method.seeds, method.runs, strict=False)]
        lists = {"series": method.series, "swept": list(method.swept), "seeds": seeds}
        return row | lists if method.presets else row


def _list_earlier_cycles(method: Method) -> list[Method]:
    """List the same method with fewer cycles, whose files it makes on its way."""
    cycles = range(1, method.parts.get("cycles", 0))
    if method.algorithm == "drawn-paper":
        method = replace(method, algorithm="paper")
    return [replace(method, parts={**method.parts, "cycles": cycle}) for cycle in cycles]
