"""The errors of flows in TAP-Vid's clips, their tables, and the stored errors of our baselines."""

from pathlib import Path
from typing import NamedTuple

import numpy as np
import pandas as pd
from jaxtyping import Float

from benchmarks.wild import flows
from benchmarks.wild.clips import LabelledClip
from benchmarks.wild.outline import MAX_ERROR_PX, Background, Outline
from benchmarks.wild.points import PAIRS, score_points
from flowpose.evaluation.tables.study import mean_with_interval
from tools.pages import make_table, mark_lowest

# `make results-wild` writes both. The backgrounds are RAFT's, and give the halo of any other flow.
BASELINES = Path(__file__).with_name("tap_vid_baselines.csv")
BACKGROUNDS = Path(__file__).with_name("tap_vid_backgrounds.npz")
# A point is fast if it moves farther than this in one pair.
_FAST_PX = 20
_COMPARED = [
    flows.DIS,
    flows.RAFT,
    flows.HALF_RAFT,
    flows.PAPER,
    flows.BEFORE_FINETUNING,
    flows.GUIDED,
]
_HEADINGS = {
    "error": "mean error (px)",
    "capped": f"capped at {MAX_ERROR_PX} px",
    "median": "median",
    "fast_error": f"steps above {_FAST_PX} px",
    "halo": "halo (px)",
    "seconds": "CPU time per pair (s)",
}


class ClipScores(NamedTuple):
    """A row for each baseline in one clip, and the background of each pair, by `name_pair`."""

    rows: list[dict]
    backgrounds: dict[str, Background]


def name_pair(clip: LabelledClip, t: int) -> str:
    return f"{clip.folder.name}.{t}"


def score_flows(
    clip: LabelledClip, estimates: Float[np.ndarray, "n H W 2"], backgrounds: dict[str, Background]
) -> dict:
    """Compute the errors of one method in one clip, px. It has a flow for each of `PAIRS`."""
    points, masks = clip.read_points(), clip.read_masks()
    steps, halos = [], []
    for t, flow in zip(PAIRS, estimates, strict=True):
        steps.append(score_points(flow, points[t : t + 2]))
        halos.append(Outline(masks[t]).measure_halo(flow, backgrounds[name_pair(clip, t)]))
    errors, motions = pd.concat(steps).error, pd.concat(steps).motion
    return {
        "clip": clip.folder.name,
        "steps": len(errors),
        "error": errors.mean(),
        "capped": errors.clip(upper=MAX_ERROR_PX).mean(),
        "median": errors.median(),
        "fast_steps": (motions > _FAST_PX).sum(),
        "fast_error": errors[motions > _FAST_PX].mean(),
        "halo": np.mean(halos),
    }


def score_baselines(clip: LabelledClip) -> ClipScores:
    """Run all our methods on a clip."""
    results, masks = (
        flows.estimate_all_flows(clip.read_frames(), clip.fps, PAIRS),
        clip.read_masks(),
    )
    backgrounds = {
        name_pair(clip, t): Outline(masks[t]).read_background(flow)
        for t, flow in zip(PAIRS, results[flows.RAFT].flows, strict=True)
    }
    rows = [
        {
            "method": method,
            **score_flows(clip, result.flows, backgrounds),
            "seconds": result.seconds,
        }
        for method, result in results.items()
    ]
    return ClipScores(rows, backgrounds)


def store_baselines(clips: list[ClipScores]) -> None:
    rows = pd.DataFrame(row for clip in clips for row in clip.rows)
    rows.to_csv(BASELINES, index=False, float_format="%.4f")
    backgrounds = {name: array for clip in clips for name, array in clip.backgrounds.items()}
    np.savez_compressed(BACKGROUNDS, **backgrounds)


def summarise_flow(rows: pd.DataFrame) -> str:
    """Make the README's table."""
    headings = {"error": "error on people (px)", "halo": "halo (px)"}
    headings["seconds"] = "CPU time per frame (s)"
    methods = [method for method in _COMPARED if method != flows.HALF_RAFT]
    means = _average(rows).loc[methods, list(headings)]
    return make_table(["", *headings.values()], mark_lowest(means, "{:.2f}".format).itertuples())


def tabulate_flow(rows: pd.DataFrame) -> str:
    """Make the tables of the benchmarks' page: the means, and the paired differences."""
    others = [method for method in _COMPARED if method != flows.GUIDED] + [flows.WITHOUT_POSE]
    pairs = {method: (method, flows.GUIDED) for method in others}
    pairs["**the paper's fast mode minus its control**"] = flows.PAPER, flows.BEFORE_FINETUNING
    means = _tabulate_means(_describe(rows), _average(rows).loc[[*_COMPARED, flows.WITHOUT_POSE]])
    return f"{means}\n\n{_tabulate_differences(rows, f'minus {flows.GUIDED}', pairs)}"


def tabulate_network(rows: pd.DataFrame, name: str) -> str:
    """Make the same tables for another network. Times from two machines would not compare."""
    means = _average(rows).loc[[*_COMPARED, name]].drop(columns="seconds")
    pairs = {method: (name, method) for method in _COMPARED}
    differences = _tabulate_differences(rows, f"{name} minus", pairs)
    return f"{_tabulate_means(_describe(rows), means)}\n\n{differences}"


def tabulate_sizes(rows: pd.DataFrame) -> str:
    means = _average(rows).loc[[flows.GUIDED, *flows.MAX_SIDES, flows.SMALL_VIDEO]]
    means = means.rename({flows.GUIDED: "the default"})
    return _tabulate_means("", means[["error", "halo", "seconds"]])


def compare(scores: pd.Series, one: str, other: str) -> str:
    """Write the mean difference of two methods, with its paired 95 % interval.

    Args:
        scores: Indexed by the method and the clip.
    """
    mean, low, high = mean_with_interval(scores[one] - scores[other])
    return f"{mean:+.2f} [{low:+.2f}, {high:+.2f}]"


def _average(rows: pd.DataFrame) -> pd.DataFrame:
    """Each clip counts once, as in the intervals. The few fast steps are pooled."""
    rows = rows.assign(fast_error=rows.fast_error.fillna(0) * rows.fast_steps)
    means = rows.groupby("method").mean(numeric_only=True)
    means["fast_error"] /= means.fast_steps
    return means[list(_HEADINGS)]


def _describe(rows: pd.DataFrame) -> str:
    clips = rows[rows.method == flows.GUIDED]
    return f"{len(clips)} clips, {clips.steps.sum():,} steps ({clips.fast_steps.sum()} fast)"


def _tabulate_means(title: str, means: pd.DataFrame) -> str:
    heading = [title, *(_HEADINGS[column] for column in means)]
    return make_table(heading, means.map("{:.2f}".format).itertuples())


def _tabulate_differences(rows: pd.DataFrame, title: str, pairs: dict[str, tuple[str, str]]) -> str:
    clips, columns = rows.set_index(["method", "clip"]), ["error", "capped", "halo"]
    lines = (
        [name, *(compare(clips[column], *pair) for column in columns)]
        for name, pair in pairs.items()
    )
    return make_table([title, *(_HEADINGS[column] for column in columns)], lines)
