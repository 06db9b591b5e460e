"""The variants of a config that an ablation compares, and the rows of its table."""

import copy
import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from snakemake.utils import update_config

from flowpose.errors import InputError, check
from planning.configuration import complete, rename_reference

# The names of the first two rows: before the method, and after it with the config itself.
ESTIMATED = "as estimated"
CONFIGURED = "as configured"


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


def expand_variants(raw_config: Mapping[str, Any]) -> tuple[dict[str, dict[str, Any]], list[Row]]:
    """Make a complete config for each variant, from the changes that the key `ablation` lists.

    Args:
        raw_config: The config without defaults, because these depend on the `mode` of a variant.

    Returns:
        Each complete config by the folder of its variant, the config itself first; and the rows of
        the table.

    Raises:
        InputError: The config, or a variant, is not valid.
    """
    raw_config = rename_reference(raw_config)
    base = complete(raw_config)
    configs = {"": base}
    rows = {ESTIMATED: Row(ESTIMATED, "", 0, None)}
    rows[CONFIGURED] = Row(CONFIGURED, "", base["cycles"], ESTIMATED)
    for name, changes in base["ablation"].items():
        where = f"ablation.{name}"
        folder = "ablation/" + re.sub(r"[^\w.-]+", "-", name).strip("-.")
        is_unique = folder not in {*configs, "ablation/"} and name not in rows
        check(is_unique, where, "another row has this name, or its folder", "take another")
        baseline = changes.get("compared_with", CONFIGURED)
        check(baseline in rows, f"{where}.compared_with", f"no row above has the name {baseline!r}")
        variant = copy.deepcopy({**raw_config, "ablation": {}})
        if changes.get("mode", base["mode"]) != "paper":
            variant.pop("paper", None)
        update_config(variant, {key: changes[key] for key in changes if key != "compared_with"})
        try:
            configs[folder] = complete(variant)
        except InputError as error:
            lines = (f"{where}.{line}" for line in str(error).splitlines())
            raise InputError("\n".join(lines)) from error
        if configs[folder]["mode"] == "paper":
            ignored_keys = ["pose"] if "pose" in changes else []
            ignored_keys += [
                f"flow.{key}"
                for key in ("adaptation", "precision")
                if key in changes.get("flow", {})
            ]
            check(
                not ignored_keys, f"{where}.{', '.join(ignored_keys)}", "no effect in mode: paper"
            )
        rows[name] = Row(name, folder, configs[folder]["cycles"], baseline)
    return configs, list(rows.values())
