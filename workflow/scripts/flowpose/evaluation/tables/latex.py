"""Format a result table as LaTeX, which needs the packages booktabs and graphicx."""

import pandas as pd
from tabulate import LATEX_ESCAPE_RULES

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
