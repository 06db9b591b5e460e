"""How often views that do not belong together are fused, and views of one take are refused.

    python benchmarks/check_pairs.py FOLDER

FOLDER has motion capture like resources/mocap/feet. The pairs are those of
training/filmed_pairs.py, of people whom the model has not seen. They have no sound, no offset and
no calibration. docs/views.md says what to expect.
"""

import argparse
import sys
from collections.abc import Iterable
from pathlib import Path

import numpy as np
import pandas as pd

_ROOT = Path(__file__).parents[1]
sys.path[:0] = [str(_ROOT / "training"), str(_ROOT / "workflow" / "scripts")]

from filmed_pairs import RIGHT, Pair, make_pairs  # noqa: E402
from true_steps import read_recordings  # noqa: E402

from flowpose.errors import InputError  # noqa: E402
from flowpose.views.matching import MIN_PERIOD_S, match_view  # noqa: E402

# The last two are refusals. A pair is undecided if several offsets fit.
OUTCOMES = ["fused", "warned", "undecided", "called different"]
# The seeds of the training are lower.
FIRST_SEED = 20_000


def judge(pair: Pair) -> dict[str, str | float]:
    """Return the kind of a pair, its outcome, and the error of its offset in s."""
    try:
        match = match_view(pair.first, [pair.other], where="")
    except InputError as error:
        outcome = "called different" if "not show the same motion" in str(error) else "undecided"
        return {"kind": pair.kind, "outcome": outcome, "error": np.nan}
    outcome = "warned" if match.doubt else "fused"
    return {"kind": pair.kind, "outcome": outcome, "error": abs(match.start.offset - pair.offset)}


def summarise(results: Iterable[dict[str, str | float]]) -> pd.DataFrame:
    """Return a row for each kind of pair, with the percentage of each outcome."""
    table = pd.DataFrame(results)
    groups = dict(list(table.groupby("kind"))) | {"all wrong pairs": table[table.kind != RIGHT]}
    rows = {
        kind: {"pairs": len(group)}
        | {outcome: 100 * (group.outcome == outcome).mean() for outcome in OUTCOMES}
        | {"fused in another cycle": 100 * (group.error > MIN_PERIOD_S).mean()}
        for kind, group in groups.items()
    }
    return pd.DataFrame.from_dict(rows, orient="index")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("folder", type=Path)
    parser.add_argument("--pairs", type=int, default=300, help="half of them are wrong")
    args = parser.parse_args()
    recordings = list(read_recordings(args.folder, "test"))
    pairs = make_pairs(recordings, range(FIRST_SEED, FIRST_SEED + args.pairs // 2))
    print(summarise(map(judge, pairs)).round(1).to_string())


if __name__ == "__main__":
    main()
