"""The variants of a config that an ablation compares, and the rows of its table."""

import copy
import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from snakemake.utils import update_config

from flowpose.errors import InputError, check
from planning.configuration import complete, rename_reference

ESTIMATED, CONFIGURED = "as estimated", "as configured"


@dataclass(frozen=True)
class Row:
    """A row of an ablation's table: the scores of a cycle of a variant.

    Attributes:
        variant: the folder of its results in that of the data set; empty for the config itself.
        compared_with: the name of another row, or None.
    """

    name: str
    variant: str
    cycle: int
    compared_with: str | None


def variants(given: Mapping[str, Any]) -> tuple[dict[str, dict[str, Any]], list[Row]]:
    """The config and its variants, which the key `ablation` describes by the keys that they change.

    Args:
        given: the config without defaults, because these depend on the `mode` of a variant.

    Returns:
        Each complete config by the folder of its variant, the config itself first; and the rows of
        the table.

    Raises:
        InputError: the config, or a variant, is not valid.
    """
    given = rename_reference(given)
    full = complete(given)
    configs = {"": full}
    rows = {ESTIMATED: Row(ESTIMATED, "", 0, None)}
    rows[CONFIGURED] = Row(CONFIGURED, "", full["cycles"], ESTIMATED)
    for name, changes in full["ablation"].items():
        where = f"ablation.{name}"
        folder = "ablation/" + re.sub(r"[^\w.-]+", "-", name).strip("-.")
        new = folder not in {*configs, "ablation/"} and name not in rows
        check(new, where, "another row has this name, or its folder", "take another")
        other = changes.get("compared_with", CONFIGURED)
        check(other in rows, f"{where}.compared_with", f"no row above has the name {other!r}")
        variant = copy.deepcopy({**given, "ablation": {}})
        if changes.get("mode", full["mode"]) != "paper":
            variant.pop("paper", None)
        update_config(variant, {key: changes[key] for key in changes if key != "compared_with"})
        try:
            configs[folder] = complete(variant)
        except InputError as error:
            lines = (f"{where}.{line}" for line in str(error).splitlines())
            raise InputError("\n".join(lines)) from error
        if configs[folder]["mode"] == "paper":
            useless = ["pose"] if "pose" in changes else []
            useless += [
                f"flow.{key}"
                for key in ("adaptation", "precision")
                if key in changes.get("flow", {})
            ]
            check(not useless, f"{where}.{', '.join(useless)}", "no effect in mode: paper")
        rows[name] = Row(name, folder, configs[folder]["cycles"], other)
    return configs, list(rows.values())
