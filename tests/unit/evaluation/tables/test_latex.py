"""LaTeX tables are plain LaTeX, and fit CVPR's page at 8 pt."""

import re
from pathlib import Path

import matplotlib
import pandas as pd
import pytest

from flowpose.evaluation.metrics.sequence import METRICS
from flowpose.evaluation.tables.latex import format_latex_table

TEXTS = pd.DataFrame({"method": ["paper (exact)"], "network": ["SEA-RAFT"], "estimator": ["METRO"]})
# Adobe's widths of the letters of Times, in thousandths of the font's size.
FONT = Path(matplotlib.get_data_path(), "fonts/pdfcorefonts/Times-Roman.afm").read_text()
WIDTHS = {chr(int(n)): int(width) for n, width in re.findall(r"^C (\d+) ; WX (\d+)", FONT, re.M)}


def measure(cell: str) -> float:
    """The width of a cell with its margins, pt. A formula is as wide as a W."""
    text = re.sub(r"\$.*?\$|\\ensuremath{.}", "W", cell.strip())
    return 6 + sum(WIDTHS[letter] for letter in text) * 8 / 1000


@pytest.mark.parametrize("cell", ["102.3 ± 11.0", "−10.352 [−11.002, +10.117]"])
def test_all_metrics_are_divided_into_blocks_that_fit_the_page(cell):
    numbers = pd.DataFrame({(metric.title, f"({metric.unit})"): [cell] for metric in METRICS})
    assert numbers.shape[1] == len(METRICS)
    tex = format_latex_table(TEXTS, numbers, "caption", "tab:a")
    assert tex.isascii() and "Flow--pose consistency" in tex
    assert "resizebox" not in tex and "scriptsize" not in tex
    widths, n_columns = [], 0
    for block in re.findall(r"\\toprule(.*?)\\bottomrule", tex, re.S):
        rows = [line.split("&") for line in re.findall(r"^(.*&.*) \\\\$", block, re.M)]
        widths.append(sum(max(map(measure, column)) for column in zip(*rows, strict=True)))
        n_columns += len(rows[0]) - TEXTS.shape[1]
    assert n_columns == len(METRICS) and 400 < max(widths) < 6.875 * 72.27


def test_special_characters_are_escaped():
    texts, numbers = pd.DataFrame({"variant": ["a_b"]}), pd.DataFrame({("EPE", "px"): ["**1.0**"]})
    tex = format_latex_table(texts, numbers, r"a_b{1}$~^ & 5 % \x ± #2", "tab:a")
    escaped = r"a\_b\{1\}\$\textasciitilde{}\^{} \& 5 \% \textbackslash{}x $\pm$ \#2"
    assert rf"\caption{{{escaped}}}" in tex and r"a\_b & \textbf{1.0} \\" in tex
