"""Score optical flow on the TAP-Vid clips, and make the tables: `make results-wild TABLES=flow`.

A flow is scored by its endpoint error at labelled points on people, and by its *halo*: the motion
that bleeds from a person onto the background. In the tables, a *step* is the motion of one labelled
point in one frame pair.

The scores of flowpose's baselines are stored beside this module, so that `own_network` can compare
another network with them without running them again.
"""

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
from tools.pages import make_table

# `make results-wild` writes both files. The backgrounds are samples of RAFT's flow, against which
# the halo of any other flow is measured.
BASELINES = Path(__file__).with_name("tap_vid_baselines.csv")
BACKGROUNDS = Path(__file__).with_name("tap_vid_backgrounds.npz")
# A point is fast if it moves farther than this in one pair.
_FAST_PX = 20
_COMPARED = [flows.DIS, flows.RAFT, flows.PAPER, flows.BEFORE_FINETUNING, flows.GUIDED]
_HEADINGS = {
    "error": "mean error (px)",
    "capped": f"capped at {MAX_ERROR_PX} px",
    "median": "median",
    "fast_error": f"steps above {_FAST_PX} px",
    "halo": "halo (px)",
    "seconds": "CPU time per pair (s)",
}


class ClipScores(NamedTuple):
    """The scores of all baseline flow methods on one TAP-Vid clip.

    Attributes:
        rows: For each method, its name, its errors and its CPU time.
        backgrounds: RAFT's flow of the background beside the people's outlines, which is the
            reference for scoring other flows there. The keys are those of `name_pair`.
    """

    rows: list[dict]
    backgrounds: dict[str, Background]


def name_pair(clip: LabelledClip, t: int) -> str:
    """Make the key `<clip>.<t>`, under which the background flow of frame pair t is stored."""
    return f"{clip.folder.name}.{t}"


def score_flows(
    clip: LabelledClip, estimates: Float[np.ndarray, "n H W 2"], backgrounds: dict[str, Background]
) -> dict:
    """Compute the errors of one method's optical flow on one TAP-Vid clip.

    Args:
        clip: The clip, with its point tracks and masks.
        estimates: The flow of each of the `PAIRS` in pixels.
        backgrounds: The reference motion of the background in each pair, by `name_pair`.

    Returns:
        One row of scores, with errors in pixels. It has the name of the `clip`; the number of
        scored point motions (`steps`) and their mean, capped mean and median endpoint error; the
        number and the mean error of the motions above 20 pixels; and the `halo`, which measures the
        flow that bleeds onto the background.
    """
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
    """Run every baseline flow method on one TAP-Vid clip, and compute its errors and its time."""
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
    """Write the scores and background flows of all clips to `BASELINES` and `BACKGROUNDS`."""
    rows = pd.DataFrame(row for clip in clips for row in clip.rows)
    rows.to_csv(BASELINES, index=False, float_format="%.4f")
    backgrounds = {name: array for clip in clips for name, array in clip.backgrounds.items()}
    np.savez_compressed(BACKGROUNDS, **backgrounds)


def tabulate_flow(rows: pd.DataFrame) -> str:
    """Make the two Markdown tables of flow errors for docs/explanations/benchmarks.md.

    Args:
        rows: The scores on TAP-Vid, with one row for each clip and method.

    Returns:
        The table of mean errors, and the table of paired differences: of each method from the
        guided method, and of the paper's method from its RAFT without finetuning.
    """
    others = [method for method in _COMPARED if method != flows.GUIDED] + [flows.WITHOUT_POSE]
    pairs = {method: (method, flows.GUIDED) for method in others}
    pairs["**the paper's fast mode minus its control**"] = flows.PAPER, flows.BEFORE_FINETUNING
    means = _tabulate_means(_describe(rows), _average(rows).loc[[*_COMPARED, flows.WITHOUT_POSE]])
    return f"{means}\n\n{_tabulate_differences(rows, f'minus {flows.GUIDED}', pairs)}"


def tabulate_network(rows: pd.DataFrame, name: str) -> str:
    """Make the Markdown tables that compare a user's flow network with the stored baselines.

    The CPU times are left out, because the baselines were timed on another machine.

    Args:
        rows: The scores on TAP-Vid, with one row for each clip and method, including the network.
        name: The network's name in the column `method`.

    Returns:
        The table of mean errors, and the table of the network's paired differences from each
        baseline.
    """
    means = _average(rows).loc[[*_COMPARED, name]].drop(columns="seconds")
    pairs = {method: (name, method) for method in _COMPARED}
    differences = _tabulate_differences(rows, f"{name} minus", pairs)
    return f"{_tabulate_means(_describe(rows), means)}\n\n{differences}"


def tabulate_sizes(rows: pd.DataFrame) -> str:
    """Make the Markdown table of the guided flow's error and time at several resolutions.

    Args:
        rows: The scores on TAP-Vid, with one row for each clip and method.
    """
    means = _average(rows).loc[[flows.GUIDED, *flows.MAX_SIDES]]
    means = means.rename({flows.GUIDED: "the default"})
    return _tabulate_means("", means[["error", "halo", "seconds"]])


def compare(scores: pd.Series, one: str, other: str) -> str:
    """Format the mean difference between two methods' scores, with its paired 95 % interval.

    Args:
        scores: The scores, indexed by the method and then by the clip.
        one: The name of the first method.
        other: The name of the method whose scores are subtracted.

    Returns:
        A text such as "+0.20 [-0.05, +0.45]".
    """
    mean, low, high = mean_with_interval(scores[one] - scores[other])
    return f"{mean:+.2f} [{low:+.2f}, {high:+.2f}]"


def _average(rows: pd.DataFrame) -> pd.DataFrame:
    """Average each method's scores over the clips, so that each clip counts once.

    The error of fast points is the exception. There are few of them, so they are pooled over all
    clips, and each counts once.
    """
    rows = rows.assign(fast_error=rows.fast_error.fillna(0) * rows.fast_steps)
    means = rows.groupby("method").mean(numeric_only=True)
    means["fast_error"] /= means.fast_steps
    return means[list(_HEADINGS)]


def _describe(rows: pd.DataFrame) -> str:
    """Say how many clips, point motions and fast point motions were scored, for a table's title."""
    clips = rows[rows.method == flows.GUIDED]
    return f"{len(clips)} clips, {clips.steps.sum():,} steps ({clips.fast_steps.sum()} fast)"


def _tabulate_means(title: str, means: pd.DataFrame) -> str:
    """Format mean scores, with a row for each method, as a Markdown table with two decimals."""
    heading = [title, *(_HEADINGS[column] for column in means)]
    return make_table(heading, means.map("{:.2f}".format).itertuples())


def _tabulate_differences(rows: pd.DataFrame, title: str, pairs: dict[str, tuple[str, str]]) -> str:
    """Make a Markdown table of the differences between methods, with paired 95 % intervals.

    Args:
        rows: The scores on TAP-Vid, with one row for each clip and method.
        title: The heading of the first column.
        pairs: For the label of each line, the two methods, of which the second is subtracted.
    """
    clips, columns = rows.set_index(["method", "clip"]), ["error", "capped", "halo"]
    lines = (
        [name, *(compare(clips[column], *pair) for column in columns)]
        for name, pair in pairs.items()
    )
    return make_table([title, *(_HEADINGS[column] for column in columns)], lines)
