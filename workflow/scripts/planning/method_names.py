"""The names of the methods in the table, and of their folders for pages and exports."""

import re
from collections.abc import Iterable
from dataclasses import replace

from flowpose.errors import check
from flowpose.settings.parts import NONE
from planning.methods import Method

# The name of the row that the tables add for the ground truth of the flow.
TRUE_FLOW_ROW = "true flow"


def name_series(methods: list[Method]) -> list[Method]:
    """Tell methods of the same entry apart, as in "paper, 1 cycle" and "paper, 2 cycles"."""
    named = []
    for method in methods:
        alike = [_list_words(other) for other in methods if other.entry == method.entry]
        words = [
            word
            for part, word in _list_words(method).items()
            if word and any(other.get(part, word) != word for other in alike)
        ]
        named.append(replace(method, series=", ".join([method.entry, *words])))
    return list(name_folders(named).values())


def name_folders(methods: list[Method]) -> dict[str, Method]:
    """Return the methods by their folders, such as `methods/paper-1-cycle/`.

    Raises:
        InputError: A name gives an empty folder name, or the same folder name as another method. Or
            the name is "true flow", which the table uses for the ground-truth flow.
    """
    folders = {}
    for method in methods:
        name = re.sub(r"[^\w.+]+", "-", method.name).strip("-.")
        is_free = name and f"methods/{name}/" not in folders and method.name != TRUE_FLOW_ROW
        problem = (
            f"the name {method.name!r} has no letters, or is too similar to that of another row"
        )
        check(is_free, "methods", problem, "rename the method with its key `name`")
        folders[f"methods/{name}/"] = method
    return folders


def find_shown(name: str, methods: list[Method]) -> Method:
    """Find the method that the config key `show` names, or raise an InputError."""
    rows = {row.name: row for row in methods}
    grid = [row for row in methods if name in (row.entry, row.series)]
    if len(grid) == 1:
        # A list of one value has lengthened the row's name.
        return rows.get(name, grid[0])
    problem = f"{name!r} stands for several rows" if grid else f"no row has the name {name!r}"
    check(name in rows, "show", problem, offer_names(grid or methods))
    return rows[name]


def offer_names(rows: Iterable[Method]) -> str:
    """Return the hint 'write one of these names: "a", "b"' with the names of the given methods.

    It ends the error message for a method name in the config that is unknown or ambiguous.
    """
    return "write one of these names: " + ", ".join(f'"{row.name}"' for row in rows)


def _list_words(method: Method) -> dict[str, str]:
    """Turn each option of a configured method into a short phrase for the method's display name.

    For example, `cycles: 2` becomes "2 cycles", and `finetuning: none` becomes "no finetuning". The
    result maps "algorithm" and each option's name to its phrase. A phrase that would only repeat
    another is empty.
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
