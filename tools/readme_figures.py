"""Compute the figures in the README's sentences from the tables that the benchmarks have written.

In the README, a figure stands between a comment with its name and an empty comment, as in
`<!-- jhmdb paper -->3<!-- -->`.
"""

import math
import re
from collections.abc import Callable

from tools import ROOT

_JHMDB = "docs/explanations/benchmarks.md", "make results-jhmdb HALF=test: errors"
_H36M = "README.md", "make results-h36m: errors"
_ANGLES = "docs/reference/exports.md", "make results-clips: angles"
_PAPER = "the paper's method, fast mode, 2 cycles"
_DRAWN = "control: the guided pose, drawn over the flow"


def read_table(page: str, name: str) -> dict[str, dict[str, str]]:
    """Read the table below the comment `<!-- name -->` of a page, as `cells[row][column]`."""
    text = (ROOT / page).read_text().split(f"<!-- {name} -->")[1].strip().split("\n\n")[0]
    heading, _, *rows = (
        [cell.strip() for cell in line.split("|")[1:-1]] for line in text.splitlines()
    )
    return {row[0]: dict(zip(heading[1:], row[1:], strict=True)) for row in rows}


def compute_gain(table: tuple[str, str], row: str) -> float:
    """Compute by how many percent a row's EPE is lower than that of the table's first row."""
    cells, column = read_table(*table), "EPE at the joints (px)"
    return 100 * (1 - float(cells[row][column]) / float(next(iter(cells.values()))[column]))


def describe_angles() -> str:
    """Give the range of the guided method's errors over the joint angles, in degrees."""
    errors = list(map(float, read_table(*_ANGLES)["the guided method"].values()))
    return f"{min(errors):.0f} to {max(errors):.0f}"


_FIGURES: dict[str, Callable[[], int | str]] = {
    "jhmdb paper": lambda: round(compute_gain(_JHMDB, _PAPER)),
    "jhmdb control": lambda: math.ceil(compute_gain(_JHMDB, "control: fast mode without training")),
    "jhmdb guided": lambda: round(compute_gain(_JHMDB, "the guided method")),
    "jhmdb drawn": lambda: round(compute_gain(_JHMDB, _DRAWN)),
    "h36m paper": lambda: round(compute_gain(_H36M, _PAPER)),
    "angles": describe_angles,
}


def update_figures(readme: str) -> str:
    """Return the README's text with the present value of each figure."""
    return re.sub(
        r"(<!-- ([\w ]+) -->)[^<\n]*(<!-- -->)",
        lambda match: f"{match[1]}{_FIGURES[match[2]]()}{match[3]}",
        readme,
    )
