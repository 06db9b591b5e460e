"""The variants of a config: the two methods of `mode: both`, and the rows of an ablation."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from flowpose.errors import InputError, check
from flowpose.settings import without
from planning.configuration import Config

# The names of the first two rows: before the method, and after it with the config itself.
ESTIMATED = "as estimated"
CONFIGURED = "as configured"
# A variant with another mode is that method as it is defined, so it has its own values of these.
_SCHEDULE_KEYS = ("cycles", "flow.updates", "flow.precision", "finetuning")
# With `mode: both`, the config itself is our method, and the paper's is the variant in this folder.
PAPER = "paper"


@dataclass(frozen=True)
class Row:
    """A row of an ablation's table: the metrics of one cycle of a variant.

    Attributes:
        name: The name of the row.
        variant: The folder of its results within that of the data set; empty for the config itself.
        cycle: The cycle that is evaluated.
        compared_with: The name of the row that is its baseline, or None.
    """

    name: str
    variant: str
    cycle: int
    compared_with: str | None


def expand_variants(
    values: Mapping[str, Any], model: type[Config] = Config
) -> tuple[dict[str, Config], list[Row]]:
    """Make a config for each variant, from the keys `mode` and `ablation`.

    Args:
        values: The config without defaults, because these depend on the `mode` of a variant.
        model: The class that validates it.

    Returns:
        Each config by the folder of its variant, the config itself first; and the table's rows.
        A variant with other estimates or another network has two rows: before and after.

    Raises:
        InputError: The config, or a variant, is not valid.
    """
    configs, paper_values = {}, None
    if values.get("mode") == "both":
        paper_values = model.spell_out(_select_keys(values, model, "paper", other="default"))
        configs[PAPER] = model.parse(paper_values)
        values = _select_keys(values, model, "default", other="paper")
    configs = {"": model.read(values)} | configs
    base = configs[""]
    rows = {ESTIMATED: Row(ESTIMATED, "", 0, None)}
    rows[CONFIGURED] = Row(CONFIGURED, "", base.cycles, ESTIMATED)
    for name, variant in base.ablation.items():
        where = f"ablation.{name}"
        folder = "ablation/" + re.sub(r"[^\w.-]+", "-", name).strip("-.")
        is_unique = folder not in {*configs, "ablation/"} and name not in rows
        check(is_unique, where, "another row has this name, or its folder", "take another")
        check(variant.mode != "both", f"{where}.mode", "a row has one method: default or paper")
        changes = variant.model_dump(exclude_unset=True, exclude={"compared_with"})
        if parts := changes.pop("estimates", None):
            changes |= _change_estimates(base, parts)
        inherited = model.spell_out(values)
        if changes.get("mode", base.mode) != base.mode:
            inherited = paper_values or without(inherited, _SCHEDULE_KEYS)
        try:
            configs[folder] = model.parse_changed(without(inherited, ["ablation"]), changes)
        except InputError as error:
            lines = (f"{where}.{line}" for line in str(error).splitlines())
            raise InputError("\n".join(lines)) from error
        baseline = CONFIGURED
        if parts or _get_network(configs[folder]) != _get_network(base):
            baseline = f"{name}, {ESTIMATED}"
            is_free = baseline not in base.ablation
            check(is_free, f"ablation.{baseline}", f"the row {name!r} adds a row of this name")
            rows[baseline] = Row(baseline, folder, 0, ESTIMATED)
        baseline = variant.compared_with or baseline
        check(baseline in rows, f"{where}.compared_with", f"no row above has the name {baseline!r}")
        rows[name] = Row(name, folder, configs[folder].cycles, baseline)
    return configs, list(rows.values())


def _get_network(config: Config) -> dict[str, Any]:
    """Get the keys that name the network of the first flow."""
    flow = config.flow
    return flow.model_dump(include={"model", "weights"} if flow.is_network else {"model"})


def _change_estimates(config: Config, parts: Mapping[str, Any]) -> dict[str, Any]:
    """Make the keys that replace the pose, the keypoints or both, in every sequence."""
    sequences = {
        name: {"estimates": config.get_estimates(entry).model_dump() | parts}
        for name, entry in config.sequences.items()
    }
    if sequences:
        return {"sequences": sequences}
    return {"estimates": config.estimates.model_dump() | parts}


def _select_keys(
    values: Mapping[str, Any], model: type[Config], mode: str, other: str
) -> dict[str, Any]:
    """Give one of both methods its keys. One that neither of them uses stays, to be refused."""
    unused, unused_by_other = (
        model.complete(model.spell_out(values) | {"mode": name}).find_unused_keys()
        for name in (mode, other)
    )
    of_other = [name for name in unused if not unused_by_other.keys() & {name, name.split(".")[0]}]
    return without(values, of_other) | {"mode": mode}
