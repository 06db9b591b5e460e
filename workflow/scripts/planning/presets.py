"""The settings behind the presets that a study's methods select, and the rows of their lists."""

import json
import math
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any

from flowpose._utils.validation import Model
from flowpose.errors import InputError, check
from flowpose.io.storage.user_files import list_user_files
from flowpose.settings import FinetuningSettings, PaperSettings
from flowpose.settings.functions import FunctionSettings
from flowpose.settings.merging import flatten, merge
from flowpose.settings.parts import FINETUNINGS, FLOWS, REFINEMENTS
from planning.configuration import Config
from planning.methods import Algorithm, Method
from planning.sweeps import Sweep, read_values
from planning.swept_rows import list_swept_rows, list_values_in_effect

_BUILT_IN = {
    "flow": FLOWS,
    "finetuning": FINETUNINGS,
    "refinement": {name: keys for group in REFINEMENTS.values() for name, keys in group.items()},
}


class Presets:
    """The validated presets of the flows, the finetunings and the refinements.

    Args:
        config: The validated config.

    Attributes:
        refinements: The settings of each pose refinement that a method uses, by name. Their keys
            depend on the algorithm, so the config cannot validate them.
    """

    def __init__(self, config: Config) -> None:
        self._config = config
        self.refinements: dict[str, Model] = {}
        self._refinement_sweeps: dict[str, Sweep] = {}

    def add_refinement(self, name: str, algorithm: Algorithm, where: str) -> None:
        """Validate the refinement of this name for an algorithm, and store it with its lists.

        Raises:
            InputError: The preset is unknown or invalid, or another algorithm would get other
                settings from it. The message begins with the config key `where`.
        """
        default = algorithm.parts["refinement"]
        built_in: Mapping[str, Any] = next(
            (group for group in REFINEMENTS.values() if default in group), {default: {}}
        )
        known = merge(built_in, self._config.refinements)
        check_name(name, known, where)
        assert algorithm.refinement
        own = built_in.get(name, {})
        sweep = Sweep.read("refinements", name, algorithm.refinement, known[name], own)
        _, settings = sweep.vary(next(sweep.list_combinations()))
        if isinstance(settings, PaperSettings):
            _check_files(f"refinements.{name}.terms", settings.terms)
        is_same = self._refinement_sweeps.setdefault(name, sweep) == sweep
        check(is_same, where, f"another algorithm uses the preset {name}", "define one for each")

    def count_combinations(self, method: Method) -> int:
        """Count the combinations of the lists in a method's presets, with the seeds."""
        # If `flow` and `crop_flow` are one preset, they take the same value from its list.
        sweeps = {(x.section, x.name): x for x in self._list_sweeps(method).values()}
        return math.prod(len(items) for x in sweeps.values() for items in x.lists.values())

    def sweep(self, method: Method) -> Iterator[Method]:
        """Yield a row for each combination of those listed values that can affect a method."""
        sweeps = self._list_sweeps(method)
        presets = {part: sweep.name for part, sweep in sweeps.items() if sweep.lists}
        for row in list_swept_rows(sweeps):
            for part, (name, settings) in row.variants.items():
                if part == "refinement":
                    sweeps[part].check_free(name, self._config.refinements)
                    self.refinements[name] = settings
                elif isinstance(settings, FinetuningSettings):
                    _check_files(f"finetunings.{sweeps[part].name}", settings.functions)
            parts = {**method.parts, **{part: name for part, (name, _) in row.variants.items()}}
            yield replace(method, parts=parts, presets=presets, swept=row.values, seeds=row.seeds)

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
            original, lists = dict[str, Any](), self._list_sweeps(method)[part].lists
            # The settings of a user's algorithm may have keys without a default.
            with suppress(InputError):
                original = read_values(type(settings).parse(_BUILT_IN[kind].get(name, {})))
            values = (item for item in read_values(settings).items() if item[0] not in lists)
            keys = {key: value for key, value in values if value != original.get(key, [])}
            changes += describe_preset(kind, name, keys)
        return list(dict.fromkeys(changes))

    def list_values(self, method: Method) -> dict[str, Any]:
        """List the settings that are in effect in a method, by keys such as `flow.model`."""
        presets = self._list_presets(method)
        values = {
            part: list_values_in_effect(settings, presets.get("flow"))
            for part, settings in presets.items()
        }
        return dict(flatten(values))

    def _list_presets(self, method: Method) -> dict[str, Model]:
        """Look up the validated preset of each processing step that a method uses."""
        config = self._config
        sections: dict[str, Mapping[str, Model]] = {
            "flow": config.flows,
            "crop_flow": config.flows,
            "finetuning": config.finetunings,
            "refinement": self.refinements,
        }
        return {part: own[method.parts[part]] for part, own in sections.items() if method.has(part)}

    def _list_sweeps(self, method: Method) -> dict[str, Sweep]:
        """Look up the preset of each processing step as the config has it, with its lists."""
        sweeps, names = self._config.sweeps, method.written_parts
        sections = {
            "flow": sweeps["flows"],
            "crop_flow": sweeps["flows"],
            "finetuning": sweeps["finetunings"],
            "refinement": self._refinement_sweeps,
        }
        return {part: own[names[part]] for part, own in sections.items() if method.has(part)}


def describe_preset(kind: str, name: str, keys: Mapping[str, Any]) -> list[str]:
    """Return a list with a text such as "finetuning fast (max_steps: 6)", or [] without any key."""
    # Values are written as in a config: null and true, but text without quotes.
    values = (value if isinstance(value, str) else json.dumps(value) for value in keys.values())
    listed = ", ".join(f"{key}: {value}" for key, value in zip(keys, values, strict=True))
    return [f"{kind} {name} ({listed})"] if keys else []


def check_name(name: str, known: Iterable[str], where: str) -> None:
    """Raise an InputError for the config key `where` if `name` is not among the `known` names."""
    check(name in known, where, f"expected one of {', '.join(known)}, found {name!r}")


def _check_files(where: str, functions: Mapping[str, FunctionSettings]) -> None:
    """Raise an InputError if a file of a user's function is missing, or is not valid Python."""
    # The files are hashed while planning, so they must exist. Only a job can import them.
    for key, item in functions.items():
        list_user_files(f"{where}.{key}.function", str(item.function), [])
        list_user_files(f"{where}.{key}.files", "", item.files)
