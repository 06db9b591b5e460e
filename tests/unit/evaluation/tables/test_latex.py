"""The LaTeX of a table."""

import pandas as pd

from flowpose.evaluation.tables.latex import format_latex_table


def test_each_column_keeps_its_heading_and_a_wide_table_is_shrunk():
    texts = pd.DataFrame({"method": ["filter", "paper"], "cycles": ["", "2"]})
    numbers = pd.DataFrame(
        {
            ("Accel. error", "(mm/frame²)"): ["31.10", "28.70↓"],
            ("Accel. error", "(m/s²)"): ["", "2.9†"],
        }
    )
    lines = format_latex_table(texts, numbers, "caption", "tab:a").splitlines()
    assert lines[lines.index(r"\begin{tabular}{llrr}") - 1 : -1] == [
        r"\resizebox{\ifdim\width>\linewidth\linewidth\else\width\fi}{!}{%",
        r"\begin{tabular}{llrr}",
        r"\toprule",
        r" &  & Accel. error & Accel. error \\",
        r"method & cycles & (mm/frame$^2$) & (m/s$^2$) \\",
        r"\midrule",
        r"filter &  & 31.10 &  \\",
        r"paper & 2 & 28.70$^\downarrow$ & 2.9$^\dagger$ \\",
        r"\bottomrule",
        r"\end{tabular}}",
    ]


def test_special_characters_are_escaped():
    texts, numbers = pd.DataFrame({"c_d": ["[a_b]"]}), pd.DataFrame({("EPE < 1", "%"): ["1.0"]})
    tex = format_latex_table(texts, numbers, r"a_b{1}$~^ & 5 % \x ± #2", "tab:a")
    escaped = r"a\_b\{1\}\$\textasciitilde{}\^{} \& 5 \% \textbackslash{}x $\pm$ \#2"
    assert rf"\caption{{{escaped}}}" in tex and r"{[}a\_b] & 1.0 \\" in tex
    assert r" & EPE \ensuremath{<} 1 \\" in tex and r"c\_d & \% \\" in tex
