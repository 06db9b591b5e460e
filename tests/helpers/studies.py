"""Studies whose scores are made up, for the tests of tables and figures."""

import re
from itertools import product

import numpy as np

from flowpose.evaluation.metrics.metric import MetricValues, Scores
from flowpose.evaluation.metrics.pose import FRAME_FLAGS
from flowpose.evaluation.metrics.sequence import METRICS_BY_NAME
from flowpose.evaluation.tables.study import MethodRow

INITIAL = "initial estimate"
SIGMAS = {"usual": 0.03, "close": 0.01, "loose": 0.1}


def make_scores(values, n_frames=10, rate_hz=10.0, **fields):
    """`values` has a number for each metric, or an array with one for each frame (and joint)."""
    metrics = {}
    for name, value in values.items():
        by_joint = np.full((n_frames, 14), np.atleast_2d(np.transpose(value)).T, float)
        metrics[name] = MetricValues(by_joint if METRICS_BY_NAME[name].span else by_joint[0, :1])
    flags = {flag: np.full(n_frames, flag == "scored") for flag in FRAME_FLAGS}
    return Scores(metrics, flags | fields.pop("flags", {}), rate_hz, **fields)


def make_row(name, compared_with=INITIAL, settings=None, **parts):
    """The name begins with the label, which is also the algorithm."""
    label = name.partition(",")[0]
    algorithm = {INITIAL: "initial", "true flow": "truth"}.get(label, label)
    baseline = compared_with if algorithm == label else None
    return MethodRow(f"id of {name}", name, label, algorithm, parts, baseline, settings or {})


def make_two_factors():
    """Two estimators with three refinements, and a filter. Returns pairs of a row and its errors.

    In the three sequences, a refinement gains 100, 200 and 300 mm for each metre of its sigma.
    With the lifter, it gains twice as much.
    """
    initial = {"mine": np.array([60, 70, 110]), "lifter": np.array([90, 100, 140])}
    results = [
        (make_row(f"{INITIAL}, {name}", estimator=name, flow="dis"), {"mpjpe_mm": errors})
        for name, errors in initial.items()
    ]
    for (n, name), (refinement, sigma) in product(enumerate(initial, 1), SIGMAS.items()):
        settings = {"refinement.sigma_flow_m": sigma, "refinement.repair": True}
        parts = {"estimator": name, "flow": "dis", "crop_flow": "dis", "refinement": refinement}
        row = make_row(f"guided, {name}, {refinement}", f"{INITIAL}, {name}", settings, **parts)
        results.append((row, {"mpjpe_mm": initial[name] - n * sigma * np.array([100, 200, 300])}))
    row = make_row("filter", f"{INITIAL}, mine", estimator="mine", refinement="gaussian")
    return [*results, (row, {"mpjpe_mm": initial["mine"] - [0, 1, 2]})]


def parse_tables(markdown):
    """List each table as its rows of cells, without the row of the units."""
    blocks = (block.splitlines() for block in markdown.split("\n\n") if block.startswith("|"))
    rows = ([line for line in lines if not re.match(r"\|(.[ -]| unit )", line)] for lines in blocks)
    return [[[cell.strip() for cell in line.split("|")[1:-1]] for line in lines] for lines in rows]
