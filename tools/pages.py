"""Write tables into the marked parts of Markdown pages."""

from collections.abc import Callable, Iterable, Sequence

import pandas as pd

from tools import ROOT

_END = "<!-- end -->"


def make_table(heading: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Write a table in Markdown."""
    lines = [f"| {' | '.join(cells)} |" for cells in (heading, *rows)]
    return "\n".join([lines[0], "|---" * len(heading) + "|", *lines[1:]])


def mark_lowest(values: pd.DataFrame, write: Callable[[float], str]) -> pd.DataFrame:
    """Write the numbers of a table, with the lowest of each column in bold."""
    cells = values.map(write)
    return cells.mask(cells == values.min().map(write), "**" + cells + "**")


def replace_part(page: str, name: str, text: str) -> str:
    """Replace what a page has between the comments `<!-- name -->` and `<!-- end -->`."""
    start = f"<!-- {name} -->"
    before, rest = page.split(start)
    return f"{before}{start}\n\n{text}\n{_END}{rest.split(_END, 1)[1]}"


def write_results(page: str, command: str, part: str, table: str) -> None:
    """Write a table into a page of the repository, below the comment that names its command."""
    (ROOT / page).write_text(replace_part((ROOT / page).read_text(), f"{command}: {part}", table))
