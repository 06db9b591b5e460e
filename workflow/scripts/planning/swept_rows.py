"""The rows that the lists in a method's presets give: one for each combination that matters.

Seeds give no further rows, but further *runs* of one row.
"""

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from itertools import product
from typing import Any

from flowpose._utils.validation import Model
from flowpose.evaluation.tables.controls import list_idle_without_steps
from flowpose.flow.learning_rates import find_learning_rate
from flowpose.settings import FinetuningSettings, FlowSettings
from planning.sweeps import Sweep, read_values

SEED = "finetuning.seed"
# This key acts only if its preset is the `crop_flow`.
_IDLE_ON_FRAMES = {"flow.crop_area_px"}


@dataclass
class SweptRow:
    """One combination of the listed values, for one method.

    Attributes:
        values: The values in effect, by keys such as "finetuning.learning_rate", without the seed.
        variants: The name and the settings of the variant of each part, for the first seed.
        seeds: If the seed is listed, the name of the finetuning's variant for each seed.
    """

    values: dict[str, Any]
    variants: dict[str, tuple[str, Model]]
    seeds: dict[int, str] = field(default_factory=dict)


def list_swept_rows(sweeps: Mapping[str, Sweep]) -> list[SweptRow]:
    """Combine the lists of a method's presets. Without a list, there is one row.

    Args:
        sweeps: The preset of each part that the method uses, such as "flow", in the method's order.
    """
    # If `flow` and `crop_flow` are one preset, they take the same value from its list.
    presets = {(sweep.section, sweep.name): sweep for sweep in sweeps.values()}
    rows: dict[str, SweptRow] = {}
    for combination in product(*(sweep.list_combinations() for sweep in presets.values())):
        row = _choose_variants(sweeps, dict(zip(presets, combination, strict=True)))
        seed = row.values.pop(SEED, None)
        first = rows.setdefault(repr(row.values), row)
        if seed is not None:
            first.seeds[seed] = row.variants["finetuning"][0]
    return list(rows.values())


def _choose_variants(
    sweeps: Mapping[str, Sweep], chosen: Mapping[tuple[str, str], Mapping[str, Any]]
) -> SweptRow:
    """Make the row of one combination, which has the `chosen` values by section and preset."""
    row, used = SweptRow({}, {}), set[tuple[str, str, str]]()
    for part, sweep in sweeps.items():
        values = chosen[sweep.section, sweep.name]
        flow = row.variants["flow"][1] if "flow" in row.variants else None
        in_effect = list_values_in_effect(sweep.vary(values)[1], flow)
        idle = _IDLE_ON_FRAMES
        if in_effect.get("max_steps") == 0 and isinstance(flow, FlowSettings):
            idle = list_idle_without_steps(flow.model, flow.weights)
        values = {key: in_effect[key] for key in values if f"{part}.{key}" not in idle}
        for key, value in values.items():
            if (sweep.section, sweep.name, key) not in used:
                row.values[f"{part}.{key}"] = value
                used.add((sweep.section, sweep.name, key))
        if part == "finetuning" and "learning_rate" in values:
            # The default rate depends on the network, so the preset alone does not know it.
            others = {key: value for key, value in values.items() if key != "learning_rate"}
            if list_values_in_effect(sweep.vary(others)[1], flow) == in_effect:
                values = others
        row.variants[part] = sweep.vary(values)
    return row


def list_values_in_effect(settings: Model, flow: Model | None) -> dict[str, Any]:
    """List a preset's values. A finetuning gets the learning rate for the method's `flow`."""
    values = read_values(settings)
    if isinstance(settings, FinetuningSettings) and isinstance(flow, FlowSettings):
        values["learning_rate"] = find_learning_rate(flow, settings)
    return values


def describe_values(values: Mapping[str, Any]) -> Iterator[str]:
    """Yield a phrase such as "learning_rate 0.001" for each of a row's swept values."""
    keys = [key.partition(".")[2] for key in values]
    for key, (full_key, value) in zip(keys, values.items(), strict=True):
        text = value if isinstance(value, str) else json.dumps(value)
        yield f"{key if keys.count(key) == 1 else full_key} {text}"
