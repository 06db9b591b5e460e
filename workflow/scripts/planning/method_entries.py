"""The validation of the entries under the config's `methods`, and the methods that they give."""

import math
from collections.abc import Iterator, Mapping
from itertools import product
from typing import Any

from flowpose.errors import check
from flowpose.settings.parts import NONE
from planning.configuration import Config, MethodEntry
from planning.methods import INITIAL, Algorithm, Method
from planning.presets import Presets, check_name
from planning.sweeps import check_combinations


def list_methods(
    config: Config, algorithms: Mapping[str, Algorithm], presets: Presets
) -> list[Method]:
    """List the distinct methods of a config's entries, and add their refinements to `presets`.

    An entry with lists gives one method per combination. For example, `{flow: [dis, raft], cycles:
    [1, 2]}` gives four.

    Raises:
        InputError: An entry has an unknown name, incompatible options or too many combinations. Or
            two entries give the same method different baselines, so that one would be lost.
    """
    methods: dict[tuple[str, str], Method] = {}
    for n, entry in enumerate(config.methods):
        where, n_combinations = f"methods.{n}", 0
        for method in _expand(entry, config, algorithms, where):
            if name := method.parts.get("refinement"):
                presets.add_refinement(name, algorithms[method.algorithm], f"{where}.refinement")
            n_combinations += presets.count_combinations(method)
            is_same = methods.setdefault((method.entry, method.id), method) == method
            problem = f"two entries give the row {method.entry!r} ({method.id}) different baselines"
            remedy = "to get both comparisons, give one entry another name"
            check(is_same, "methods", problem, remedy)
        check_combinations(n_combinations, where)
    return list(methods.values())


def _expand(
    entry: MethodEntry, config: Config, algorithms: Mapping[str, Algorithm], where: str
) -> Iterator[Method]:
    """Yield the validated methods of one entry, whose config key is `where`."""
    for part in entry.model_fields_set & {"finetuning", "crop_flow"}:
        remedy = "write none to skip this processing step"
        check(getattr(entry, part), f"{where}.{part}", "expected a name, found null", remedy)
    given = entry.model_dump(exclude_none=True, exclude={"name", "compared_with"})
    choices = [value if isinstance(value, list) else [value] for value in given.values()]
    check_combinations(math.prod(map(len, choices)), where)
    for combination in product(*choices):
        picked = dict(zip(given, combination, strict=True))
        algorithm = picked.pop("algorithm")
        check_name(algorithm, algorithms, f"{where}.algorithm")
        defaults = algorithms[algorithm].parts
        for part in picked:
            remedy = f"its keys are {', '.join(defaults)}"
            check(part in defaults, f"{where}.{part}", f"{algorithm} has no such key", remedy)
        name = entry.name or ("initial estimate" if algorithm == INITIAL else algorithm)
        parts = _complete({**defaults, **picked}, config)
        method = Method(algorithm, parts, name, compared_with=entry.compared_with)
        _check_parts(method, config, where)
        yield method


def _complete(parts: dict[str, Any], config: Config) -> dict[str, Any]:
    """Fill in those options of a method that depend on its other options.

    The dictionary of options, `parts`, is changed in place and returned. Two options are
    affected:

    * `crop_flow`, the flow estimator for crops of the person, defaults to the value of `flow`.
      It defaults to `none` if `flow` is a folder of precomputed flows.
    * `cycles`, how often flow and pose are improved in turn, becomes 1 if `finetuning` is
      `none`. The flow then never changes, so further cycles would only repeat the first.
    """
    if parts.get("crop_flow", NONE) is None:
        flow = config.flows.get(parts["flow"])
        parts["crop_flow"] = NONE if flow and flow.folder else parts["flow"]
    if "cycles" in parts and parts.get("finetuning") == NONE:
        parts["cycles"] = 1
    return parts


def _check_parts(method: Method, config: Config, where: str) -> None:
    """Check a method's choice of pose estimator, flow estimators and finetuning.

    An InputError for the config key `where` is raised in three cases:

    - A chosen name is not defined.
    - The method finetunes a flow estimator that is not a neural network.
    - `crop_flow`, the estimator to run on crops of the person, is a folder of precomputed
      flows.
    """
    parts, flows = method.parts, list(config.sweeps["flows"])
    known = {
        "estimator": config.list_estimators(),
        "flow": [*flows, NONE] if method.algorithm == INITIAL else flows,
        "crop_flow": [*flows, NONE],
        "finetuning": [*config.sweeps["finetunings"], NONE],
    }
    for part in filter(known.__contains__, parts):
        check_name(parts[part], known[part], f"{where}.{part}")
    if method.has("finetuning"):
        problem = f"{parts['flow']} is not a neural network, so it cannot be finetuned"
        is_network = config.flows[parts["flow"]].is_network
        check(is_network, f"{where}.flow", problem, "add `finetuning: none`")
    if method.has("crop_flow"):
        problem = "cannot be a folder of flows, as it must run on crops that flowpose chooses"
        hint = "choose a flow estimator such as dis or raft, or set `crop_flow: none`"
        check(not config.flows[parts["crop_flow"]].folder, f"{where}.crop_flow", problem, hint)
