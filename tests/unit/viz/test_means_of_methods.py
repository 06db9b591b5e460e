"""The bars of the dataset's figure.png say over how many sequences they are."""

import numpy as np
from matplotlib.figure import Figure
from studies import INITIAL, make_row

from flowpose.evaluation.tables.study import read_means
from flowpose.viz.methods_figure import _draw_means


def test_a_bar_over_fewer_sequences_is_marked(write_study):
    results = [
        (make_row(INITIAL), {"mpjpe_mm": [1, 2, 9, np.nan]}),
        (make_row("guided"), {"mpjpe_mm": [2, 3, np.nan, np.nan]}),
    ]
    axes, kinds = Figure().subplots(), {INITIAL: "initial estimate", "guided": "method"}
    _draw_means(axes, ["mpjpe_mm"], read_means(*write_study(results)), kinds)
    assert axes.get_xlabel() == "mm, 3 sequences"
    assert [text.get_text() for text in axes.texts] == ["4.0", "2.5† (n = 2)"]
