"""Format the main table as LaTeX, which needs the packages booktabs and graphicx."""

import re

import pandas as pd
from tabulate import LATEX_ESCAPE_RULES

from flowpose import __version__
from flowpose.evaluation.tables.columns import HIGHER, LOWER, PARTIAL, name_sequences
from flowpose.evaluation.tables.study import StudyDescription
from flowpose.evaluation.tables.text_tables import TextTable, tabulate_main_means

# pandas escapes neither a caption, nor characters such as < and †.
_SYMBOLS = {"±": r"$\pm$", "²": "$^2$", "³": "$^3$", "–": "--", "−": "$-$", "†": r"$^\dagger$"}
_SYMBOLS |= {"↓": r"$^\downarrow$", "↑": r"$^\uparrow$", "“": "``", "”": "''"}
_ESCAPES = str.maketrans(LATEX_ESCAPE_RULES | _SYMBOLS | {"|": r"\textbar{}", "[": "{[}"})
# \resizebox shrinks a table that is wider than the text, and leaves any other table as it is.
_FLOAT = r"""\begin{table*}[t]
\centering
\caption{%s}
\label{%s}
\smallskip
\footnotesize\setlength{\tabcolsep}{3pt}
\resizebox{\ifdim\width>\linewidth\linewidth\else\width\fi}{!}{%%
%s}
\end{table*}
"""


def format_main_latex(study: StudyDescription, means: pd.DataFrame, summary: pd.DataFrame) -> str:
    """Format the mean errors of the main table as LaTeX, for table.tex.

    A caption has under 50 words, and comments below its table have the rest.

    Args:
        study: The description of the experiment, with its methods and videos.
        means: The mean of each metric for each method and video, from `read_means`.
        summary: Each method's statistics over the videos, from `build_summary`.
    """
    notice = "".join(f"{text}. " for text in study.describe_missing())
    if study.warnings:
        notice += "WARNING: some results may be invalid; see table.md. "
    parts = [
        _comment(f"{notice}Written by flowpose {__version__}. It needs booktabs and graphicx.")
    ]
    tables = tabulate_main_means(study, means, summary)
    for kind, table in zip(("means", "pooled"), tables, strict=False):
        label = f"tab:{study.dataset}-{kind}".lower().replace(" ", "-")
        texts = table.texts.set_axis(_name_columns(list(table.texts)), axis=1)
        caption = _write_caption(study, table, is_pooled=kind == "pooled")
        parts += [format_latex_table(texts, table.cells, caption, label), _comment(table.caption)]
    return "".join(parts)


def _write_caption(study: StudyDescription, table: TextTable, *, is_pooled: bool) -> str:
    """Say what a table averages, and what those marks mean that the table has."""
    cells = "".join(cell for column in table.numbers for cell in column.cells)
    over = "all frames of " * is_pooled + name_sequences(table.numbers)
    sentences = {
        "INCOMPLETE.": any(name not in study.excluded for name in study.missing),
        "WARNING: possibly invalid.": study.warnings,
        f"Mean errors over {over} of {study.dataset}.": True,
        "Some sequences are excluded.": study.excluded,
        "± is the standard deviation between seeds.": "±" in cells,
        (f"{LOWER} and {HIGHER}: below or above the baseline (paired, 95 % confidence)."): LOWER
        in cells
        or HIGHER in cells,
        f"{PARTIAL} lacks sequences, frames or joints of another row.": PARTIAL in cells,
    }
    return " ".join(text for text, is_needed in sentences.items() if is_needed)


def _name_columns(keys: list[str]) -> list[str]:
    """Turn keys of the config into headings, such as "learning rate" or "flow weight"."""
    names = [re.sub(r"(?:weights|terms)\.(\w+)(\.weight)?$", r"\1 weight", key) for key in keys]
    short = [name.rpartition(".")[2] for name in names]
    # Two sections may have the same key.
    names = [own if short.count(own) == 1 else name for own, name in zip(short, names, strict=True)]
    return [re.sub(r"[._]", " ", re.sub(r"_(m|mm|px|deg|s)$", r" (\1)", name)) for name in names]


def _comment(text: str) -> str:
    """Format a text as a LaTeX comment. A line break in a user's text would end the comment."""
    return f"% {' '.join(text.split())}\n"


def format_latex_table(texts: pd.DataFrame, numbers: pd.DataFrame, caption: str, label: str) -> str:
    r"""Format a table as a LaTeX `table*` environment that is no wider than the page's text.

    Args:
        texts: The left-aligned columns that name each row.
        numbers: The right-aligned columns, as text. The column index is a MultiIndex with one level
            for each line of the headings, such as title and unit.
        caption: The caption as plain text. Special characters are escaped.
        label: The label with which `\ref` refers to the table.

    Returns:
        The LaTeX source, which ends with a newline.
    """
    blank_lines = [""] * (numbers.columns.nlevels - 1)
    names = {(*blank_lines, name): list(map(_escape, column)) for name, column in texts.items()}
    cells = pd.DataFrame(names).join(numbers.map(_escape))
    style = cells.style.hide(axis="index").format_index(_escape, axis="columns")
    alignment = "l" * texts.shape[1] + "r" * numbers.shape[1]
    tabular = style.to_latex(column_format=alignment, hrules=True, sparse_columns=False)
    return _FLOAT % (_escape(caption), label, tabular.rstrip())


def _escape(text: str) -> str:
    """Replace LaTeX's special characters, and symbols such as ± and †, by LaTeX commands."""
    return text.translate(_ESCAPES)
