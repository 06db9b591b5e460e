"""Learn whether two views show the same motion, and write the model of flowpose.views.evidence.

    python training/train_pairs.py FOLDER

FOLDER has motion capture like resources/mocap/feet. The people of the test are left out, for
benchmarks/check_pairs.py. The default number of pairs takes about three minutes.
"""

import argparse
import sys
from collections.abc import Sequence
from pathlib import Path

import numpy as np
import pandas as pd
from scipy.optimize import minimize

sys.path.insert(0, str(Path(__file__).parents[1] / "workflow" / "scripts"))

from filmed_pairs import RIGHT, make_pairs
from true_steps import Recording, read_recordings

from flowpose.views.evidence import MODEL_FILE, Features, Model
from flowpose.views.matching import collect_evidence

# An offset of a right pair is right if it is this near to the true one.
MAX_OFFSET_ERROR_S = 0.15
# The limits refuse this share of the right pairs that have a right offset, and pass this share of
# the wrong pairs without a warning. Both leave room below the targets of 5 and 2 %.
REFUSED_SHARE, PASSED_SHARE = 0.015, 0.015
WEIGHT_DECAY = 0.05
N_ROUNDS = 4


def measure_pairs(recordings: Sequence[Recording], seeds: range) -> pd.DataFrame:
    """Return a row for each offset that is examined, with its error in s and its features."""
    rows = []
    for number, pair in enumerate(make_pairs(recordings, seeds), 2 * seeds.start):
        of_pair = {"pair": number, "kind": pair.kind}
        found = [
            of_pair
            | {"offset": each.offset, "error": abs(each.offset - pair.offset)}
            | each.features._asdict()
            for each in collect_evidence(pair.first, pair.other)
        ]
        rows += found or [of_pair]
    return pd.DataFrame(rows)


def fit_model(table: pd.DataFrame) -> Model:
    """Fit the regression and its limits to a result of `measure_pairs`.

    A wrong pair passes if any of its offsets does. So after a first fit to all offsets, each pair
    counts with the offset that the last fit has found best.
    """
    table = table.dropna(subset="offset").reset_index(drop=True)
    table = table[(table.kind != RIGHT) | (table.error <= MAX_OFFSET_ERROR_S)]
    names, best = list(Features._fields), table
    for _ in range(N_ROUNDS):
        coefficients, intercept = fit_logistic(best[names].to_numpy(), best.kind.eq(RIGHT).values)
        table = table.assign(log_odds=table[names].to_numpy() @ coefficients + intercept)
        best = table.loc[table.groupby("pair").log_odds.idxmax()]
    right, wrong = best.log_odds[best.kind == RIGHT], best.log_odds[best.kind != RIGHT]
    limits = right.quantile(REFUSED_SHARE), wrong.quantile(1 - PASSED_SHARE)
    return Model(coefficients, intercept, min(limits), max(limits))


def fit_logistic(features: np.ndarray, labels: np.ndarray) -> tuple[np.ndarray, float]:
    """Return the coefficients and the intercept of a logistic regression."""
    mean, signs = features.mean(0), np.where(labels, 1, -1)

    def compute_loss(weights: np.ndarray) -> float:
        log_odds = (features - mean) @ weights[1:] + weights[0]
        return np.logaddexp(0, -signs * log_odds).sum() + WEIGHT_DECAY / 2 * weights @ weights

    weights = minimize(compute_loss, np.zeros(len(mean) + 1)).x
    return weights[1:], weights[0] - mean @ weights[1:]


def main() -> None:
    """Train the model, and print its coefficients."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("folder", type=Path)
    parser.add_argument("--pairs", type=int, default=700, help="half of them are wrong")
    parser.add_argument("--cache", type=Path, help="a CSV file that keeps the features")
    parser.add_argument("--output", type=Path, default=MODEL_FILE)
    args = parser.parse_args()
    if args.cache and args.cache.exists():
        table = pd.read_csv(args.cache)
    else:
        splits = (read_recordings(args.folder, split) for split in ("training", "validation"))
        table = measure_pairs([each for split in splits for each in split], range(args.pairs // 2))
        if args.cache:
            table.to_csv(args.cache, index=False)
    model = fit_model(table)
    np.savez(args.output, **model._asdict())
    print(pd.Series(model.coefficients, Features._fields).round(2).to_string())
    print(f"refuse below {model.refuse_below:.2f}, warn below {model.warn_below:.2f}")


if __name__ == "__main__":
    main()
