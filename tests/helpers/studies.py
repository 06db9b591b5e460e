"""Studies whose scores are made up, for the tests of tables and figures."""

import re
from dataclasses import replace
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
    """The name begins with the entry, which is also the algorithm."""
    entry = name.partition(",")[0]
    algorithm = {INITIAL: "initial", "true flow": "truth"}.get(entry, entry)
    baseline = compared_with if algorithm == entry else None
    return MethodRow(f"id of {name}", name, entry, algorithm, parts, baseline, settings or {})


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


def make_sweep(mode="fast"):
    """Two rates with three seeds, and a control. Returns the table's rows, and those of the runs.

    In the three sequences, the rate 0.1 gains 1, 2 and 6 px, and 0.001 gains nothing. The seeds add
    -1, 0 and 4 px to the first sequence, and twice as much to the second.
    """
    key, initial = "finetuning.learning_rate", np.array([10.0, 20, 90])
    settings = {"finetuning.mode": mode, "finetuning.max_steps": 9, key: 0.5}
    rows = [make_row(INITIAL)]
    runs = [(rows[0], {"epe_px": initial})]
    for rate, gain in (0.1, [1, 2, 6]), (0.001, 0):
        row = make_row(f"paper, learning_rate {rate}", settings=settings | {key: rate})
        seeds = [(seed, f"{row.id} {seed}") for seed in (0, 1, 7)]
        rows.append(replace(row, id=seeds[0][1], series="paper", swept=[key], seeds=seeds))
        for (_, id), noise in zip(seeds, (-1, 0, 4), strict=True):
            errors = initial - gain + noise * np.array([1, 2, 0])
            runs.append((replace(row, id=id), {"epe_px": errors}))
    rows.append(make_row("control", rows[1].name, settings | {"finetuning.max_steps": 0}))
    return {row.name: row for row in rows}, [*runs, (rows[-1], {"epe_px": initial + 3})]
