"""Do the two errors at the outline rank flows as the true EPE does? `make results-outline`.

It runs the methods of `make results-wild` on the rendered scenes, whose true flow is known.
"""

from itertools import chain, combinations

import cv2
import pandas as pd

from benchmarks.scenes.catalog import SCENES
from benchmarks.wild.clips import RESULTS, LabelledClip
from benchmarks.wild.flows import RAFT, choose_pairs, estimate_flows
from benchmarks.wild.outline import Outline
from benchmarks.wild.run import find_person_1, map_clips
from benchmarks.wild.tables import PAGE
from flowpose.geometry.vectors import norm
from tools import ROOT
from tools.pages import make_table, write_results

_TRUE_FLOW = "the true flow"
# Each error, and the true EPE of the same pixels.
_COLUMNS = {"inside": "EPE inside", "halo": "EPE outside", "sum": "sum of the EPEs"}


def score_scene(scene: LabelledClip) -> list[dict]:
    """Compute both errors and the true EPEs, px, with a row for each method and pair."""
    video, masks, rows = scene.read_frames(), scene.read_masks(), []
    results = estimate_flows(video, scene.fps, *find_person_1(video, scene.fps))
    for n, t in enumerate(choose_pairs(video)):
        flows = {method: result.flows[n] for method, result in results.items()}
        flows[_TRUE_FLOW] = cv2.readOpticalFlow(str(scene.folder / f"flow/{t:04}.flo"))
        outline = Outline(masks[t : t + 2], flows[RAFT])
        for method, flow in flows.items():
            errors, epe = outline.score(flow), norm(flow - flows[_TRUE_FLOW])
            inner, outer = epe[outline.inner_band].mean(), epe[outline.outer_band].mean()
            true = dict(zip(_COLUMNS.values(), (inner, outer, inner + outer), strict=True))
            names = {"scene": scene.folder.name, "method": method}
            rows.append(names | errors | {"sum": sum(errors.values())} | true)
    return rows


def measure_agreement(rows: pd.DataFrame, error: str) -> float:
    """Compute how often an error orders two methods in a scene as the true EPE does, %."""
    means = rows[rows.method != _TRUE_FLOW].groupby(["method", "scene"]).mean()
    methods = combinations(means.index.unique("method"), 2)
    differences = pd.concat(means.loc[one] - means.loc[other] for one, other in methods)
    return 100 * ((differences[error] > 0) == (differences[_COLUMNS[error]] > 0)).mean()


def main() -> None:
    scenes = [LabelledClip("scenes", ROOT / "data/scenes" / item.name, item.fps) for item in SCENES]
    rows = pd.DataFrame(chain.from_iterable(map_clips(score_scene, scenes)))
    rows.to_csv(RESULTS / "outline.csv", index=False)
    lines = [
        [method, *(f"{means[error]:.2f} / {means[epe]:.2f}" for error, epe in _COLUMNS.items())]
        for method, means in rows.groupby("method", sort=False).mean(numeric_only=True).iterrows()
    ]
    agreement = (f"{measure_agreement(rows, error):.0f} %" for error in _COLUMNS)
    lines.append(["same order of two methods in a scene", *agreement])
    print(table := make_table(["error / true EPE (px)", *_COLUMNS], lines))
    write_results(PAGE, "make results-outline", "errors", table)


if __name__ == "__main__":
    main()
