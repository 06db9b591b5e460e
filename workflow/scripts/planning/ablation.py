"""The variants of a config: the two methods of `mode: both`, and the rows of an ablation."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any

from flowpose.errors import InputError, check
from flowpose.pipeline import select_estimator
from flowpose.settings import merge, without
from planning.configuration import Config, Variant
from planning.names import name_estimator, name_network

# The names of the first two rows: before the method, and after it with the config itself.
ESTIMATED = "as estimated"
CONFIGURED = "as configured"
# A variant with another mode is that method as it is defined, so it has its own values of these.
_SCHEDULE_KEYS = ("cycles", "flow.adaptation", "flow.iterations", "flow.precision", "finetuning")
# With `mode: both`, the config itself is our method, and the paper's is the variant in this folder.
PAPER = "paper"
# The row for a method that ignores the flow; its folder; and its keys in each mode.
WITHOUT_FLOW = "without flow"
CONTROL = "without-flow"
_CONTROL_KEYS = {
    "paper": {"cycles": 1, "paper": {"weights": {"flow": 0}}},
    "ours": {"cycles": 1, "pose": {"repair": False, "follow_flow": False}},
}


@dataclass(frozen=True)
class Row:
    """A row of an ablation's table: the metrics of one cycle of a variant.

    Attributes:
        name: The name of the row.
        variant: The folder of its results within that of the data set; empty for the config itself.
        cycle: The cycle that is evaluated.
        compared_with: The name of the row that is its baseline, or None.
        label: See `flowpose.metrics.summary_tables.Variant`.
        network: The name of its flow network.
        estimator: The name of its pose estimator.
        has_flow: Whether it has a flow to score. The control has none.
    """

    name: str
    variant: str
    cycle: int
    compared_with: str | None
    label: str | None = None
    network: str = ""
    estimator: str = ""
    has_flow: bool = True


def expand_variants(values: Mapping[str, Any]) -> tuple[dict[str, Config], list[Row]]:
    """Make a config for each variant, from the keys `mode`, `control` and `ablation`.

    Args:
        values: The config without defaults, because these depend on the `mode` of a variant.

    Returns:
        Each config by the folder of its variant, the config itself first; and the table's rows.
        A variant with other estimates or another network has two rows: before and after.

    Raises:
        InputError: The config, or a variant, is not valid.
    """
    configs, paper_values = {}, None
    if values.get("mode") == "both":
        paper_values = Config.spell_out(_select_keys(values, "paper", other="ours"))
        configs[PAPER] = Config.parse(paper_values)
        values = _select_keys(values, "ours", other="paper")
        values = merge(values, _select_first_estimate(configs[PAPER]))
    configs = {"": Config.read(values)} | configs
    base = configs[""]
    rows = {ESTIMATED: Row(ESTIMATED, "", 0, None)}
    rows[CONFIGURED] = Row(CONFIGURED, "", base.cycles, ESTIMATED, "")
    for method, keys in (("", Config.spell_out(values)), (PAPER, paper_values)):
        config = configs.get(method)
        if config and config.control and config.cycles and not config.pose.smooth:
            configs[locate_control(method)] = Config.parse_changed(keys, _CONTROL_KEYS[config.mode])
    if CONTROL in configs and WITHOUT_FLOW not in base.ablation:
        rows[WITHOUT_FLOW] = Row(WITHOUT_FLOW, CONTROL, 1, CONFIGURED, WITHOUT_FLOW, has_flow=False)
    for name, variant in base.ablation.items():
        where = f"ablation.{name}"
        folder = "ablation/" + re.sub(r"[^\w.-]+", "-", name).strip("-.")
        is_unique = folder not in {*configs, "ablation/"} and name not in rows
        check(is_unique, where, "another row has this name, or its folder", "take another")
        check(variant.mode != "both", f"{where}.mode", "a row must have one method: ours or paper")
        changes = variant.model_dump(exclude_unset=True, exclude={"compared_with"})
        if parts := changes.pop("estimates", None):
            changes |= _change_estimates(base, parts)
        inherited = Config.spell_out(values)
        if changes.get("mode", base.mode) != base.mode:
            inherited = paper_values or without(inherited, _SCHEDULE_KEYS)
        # All rows have the same frames.
        inherited = merge(inherited, {"frames": {"jpeg": base.frames.jpeg}})
        try:
            configs[folder] = Config.parse_changed(without(inherited, ["ablation"]), changes)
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
        rows[name] = Row(name, folder, configs[folder].cycles, baseline, name)
    return configs, _name_rows(list(rows.values()), configs)


def locate_control(method: str) -> str:
    """Get the variant that is the control of a method: of the config itself, or of PAPER."""
    return f"{method}-{CONTROL}".lstrip("-")


def _name_rows(rows: list[Row], configs: Mapping[str, Config]) -> list[Row]:
    """Fill in the network and the estimator of each row.

    A row that changes nothing but one of these gives it its name, also in the other rows. A row
    whose changes all have such names needs no label.
    """
    base, given = configs[""], {}
    parts = {}
    for row in rows:
        own = _identify_parts(configs[row.variant]) - _identify_parts(base)
        parts[row.name] = own if _changes_only_parts(base.ablation.get(row.name)) else set()
        if len(parts[row.name]) == 1:
            given.setdefault(*own, row.name)
    named = []
    for row in rows:
        config = configs[row.variant]
        names = {"network": name_network(config), "estimator": name_estimator(config)}
        names |= {part[0]: given[part] for part in _identify_parts(config) & given.keys()}
        if not row.has_flow:
            names["network"] = ""
        if parts[row.name] and parts[row.name] <= given.keys():
            names["label"] = ""
        named.append(replace(row, **names))
    return named


def _identify_parts(config: Config) -> set[tuple[str, str]]:
    """Describe the network and the estimator of a config, so that they can be compared."""
    return {("network", str(_get_network(config))), ("estimator", str(config.list_estimates()))}


def _changes_only_parts(variant: Variant | None) -> bool:
    """Tell whether a row of an ablation changes nothing but the network and the estimates."""
    changes = variant.model_dump(exclude_unset=True) if variant else {}
    others = without(changes, ["compared_with", "estimates", "flow.model", "flow.weights"])
    return variant is not None and others in ({}, {"flow": {}})


def _select_first_estimate(paper: Config) -> dict[str, Any]:
    """Select the keys that give our method the frames and the first flow of the paper's."""
    return {"frames": {"jpeg": True} if paper.frames.jpeg else {}} | select_estimator(paper.flow)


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


def _select_keys(values: Mapping[str, Any], mode: str, other: str) -> dict[str, Any]:
    """Give one of both methods its keys. One that neither of them uses stays, to be refused."""
    unused, unused_by_other = (
        Config.complete(Config.spell_out(values) | {"mode": name}).find_unused_keys()
        for name in (mode, other)
    )
    of_other = [name for name in unused if not unused_by_other.keys() & {name, name.split(".")[0]}]
    return without(values, of_other) | {"mode": mode}
