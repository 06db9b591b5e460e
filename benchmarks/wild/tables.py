"""Summarise the scores of `make results-wild` as Markdown tables and sentences for the docs.

The functions take the rows that `run` has collected from all clips. The tables of TAP-Vid and of
the cuts are made in `tap_vid` and `cuts` instead.
"""

import pandas as pd

from benchmarks.wild.clips import NOBODY
from benchmarks.wild.flows import GUIDED
from benchmarks.wild.joints import PCK_THRESHOLDS
from benchmarks.wild.tap_vid import compare
from flowpose.evaluation.tables.study import mean_with_interval
from tools.pages import make_table

# An angle with a larger error is wrong.
_WRONG_DEG = 20


def tabulate_people(rows: pd.DataFrame) -> str:
    """Make the Markdown table of how well people are found and tracked, with a line per data set.

    Percentages and times are means over the clips. The numbers of clips and tracks are totals.

    Args:
        rows: The tracking scores, with one row for each clip.
    """
    heading = [
        "",
        "clips with any / a sure track",
        "frames with person 1 / anybody on the performer (%)",
        "clips without the performer",
        "recall / precision / IDF1 (%)",
        "unmatched / doubled tracks",
        "CPU time per frame (s)",
    ]
    lines = []
    for dataset, clips in rows.groupby("dataset"):
        with_tracks = _join((clips[["tracks", "sure_tracks"]] > 0).sum())
        if dataset == NOBODY:
            found = ["", "", ""]
        elif dataset == "MOT15":
            found = ["", "", _join(clips[["recall", "precision", "idf1"]].mean())]
        else:
            n_missed = (clips.anybody == 0).sum()
            found = [_join(clips[["person_1", "anybody"]].mean()), str(n_missed), ""]
        tracks = _join(clips[["unmatched_tracks", "doubled_tracks"]].sum())
        seconds = f"{clips.seconds.mean():.2f}"
        lines.append([f"{dataset} ({len(clips)} clips)", with_tracks, *found, tracks, seconds])
    return make_table(heading, lines)


def tabulate_joints(rows: pd.DataFrame) -> str:
    """Make the Markdown table of each method's 2D joint errors on JHMDB.

    Clips that were cut from the same video are not independent, so they are averaged first, and
    each video counts once. The differences from the guided method have paired 95 % intervals.

    Args:
        rows: The joint scores, with one row for each clip and method.
    """
    videos = rows.groupby(["method", "source"]).mean(numeric_only=True)
    heading = [
        _describe_scored(rows),
        f"PCK at {' / '.join(map(str, PCK_THRESHOLDS))} (%)",
        *("position error (%)", "difference", "motion error (%)", "difference"),
    ]
    lines = []
    for method in rows.method.dropna().unique():
        scores = videos.loc[method]
        line = [method, _join(scores.filter(like="pck").mean(), digits=1)]
        for error in ("position", "motion"):
            difference = "" if method == GUIDED else compare(videos[error], method, GUIDED)
            line += [f"{scores[error].mean():.2f}", difference]
        lines.append(line)
    return make_table(heading, lines)


def tabulate_parkour(rows: pd.DataFrame) -> str:
    """Make the Markdown table of each method's PA-MPJPE and knee angle error on LAAS Parkour.

    Each clip counts once. The differences from the guided method use only the frames that both
    methods have, and have paired 95 % intervals.

    Args:
        rows: The errors, with one row for each clip, method, frame and knee.
    """
    errors = rows.pivot(index=["clip", "frame", "side"], columns="method")
    heading = [f"{rows['clip'].nunique()} clips", "PA-MPJPE (mm)", "difference"]
    lines = []
    for method in rows.method.unique():
        lines.append([method])
        for name in "pa_mpjpe", "knee":
            own, guided = errors[name, method], errors[name, GUIDED]
            mean, low, high = mean_with_interval((own - guided).groupby("clip").mean())
            difference = "" if method == GUIDED else f"{mean:+.1f} [{low:+.1f}, {high:+.1f}]"
            lines[-1] += [f"{own.groupby('clip').mean().mean():.1f}", difference]
    return make_table([*heading, "knee flexion (degrees)", "difference"], lines)


def tabulate_marks(rows: pd.DataFrame) -> str:
    """Make the Markdown table that compares the unmarked knee angles with the uncertain ones.

    The table shows the guided method on each half of LAAS Parkour, and on both together. Each angle
    counts once.

    Args:
        rows: The errors, with one row for each clip, method, frame and knee.
    """
    rows, lines = rows[rows.method == GUIDED], []
    for half, own in *rows.groupby("half"), ("all", rows):
        unmarked, uncertain = own.knee[~own.uncertain].dropna(), own.knee[own.uncertain]
        shares = 100 * own.knee.count() / len(own), 100 * len(unmarked) / len(own)
        errors = [_join(pd.Series(_rate_angles(part)), digits=1) for part in (unmarked, uncertain)]
        lines.append([half, *(f"{share:.0f}" for share in shares), *errors])
    heading = ["knee angles", "given (%)", "unmarked (%)"]
    return make_table([*heading, "unmarked: error / wrong (%)", "uncertain: the same"], lines)


def summarise_marks(rows: pd.DataFrame) -> str:
    """State the measured errors of unmarked and uncertain knee angles, for a video's web page.

    Args:
        rows: The errors on LAAS Parkour, with one row for each clip, method, frame and knee.

    Returns:
        The sentences for the footer of the page.
    """
    rows = rows[rows.method == GUIDED]
    error, wrong = _rate_angles(rows.knee[~rows.uncertain].dropna())
    return (
        f"Against markers in {rows['clip'].nunique()} clips of fast motion, the knee angles from "
        f"MediaPipe's pose were off by {error:.0f} degrees on average if unmarked, and by "
        f"{rows.knee[rows.uncertain].mean():.0f} if marked as uncertain. Of the unmarked ones, "
        f"{wrong:.0f} % were off by more than {_WRONG_DEG} degrees. Elbows are less exact."
    )


def _rate_angles(errors: pd.Series) -> tuple[float, float]:
    """Compute the mean of angle errors in degrees, and the percentage of them above 20 degrees."""
    return errors.mean(), 100 * (errors > _WRONG_DEG).mean()


def summarise_people(rows: pd.DataFrame) -> str:
    """Make a sentence on how often the tracker misses people in DAVIS, JHMDB and MOT15.

    Args:
        rows: The tracking scores of the test half, with one row for each clip.
    """
    missed = 100 - rows.groupby("dataset")[["anybody", "recall"]].mean()
    return (
        f"In the test half, the tracker misses the performer in {missed.anybody['DAVIS']:.0f} % "
        f"of DAVIS's frames and {missed.anybody['JHMDB']:.0f} % of JHMDB's, "
        f"and {missed.recall['MOT15']:.0f} % of MOT15's pedestrians."
    )


def _describe_scored(joints: pd.DataFrame) -> str:
    """Say in how many clips joints were scored, and what percentage of all frames was left out."""
    clips = joints.drop_duplicates("clip")
    missed = 100 * (1 - clips.scored_frames.sum() / clips.frames.sum())
    n_scored = (clips.scored_frames > 0).sum()
    return f"{n_scored} of {len(clips)} clips ({missed:.0f} % of all frames are missed)"


def _join(values: pd.Series, digits: int = 0) -> str:
    """Format numbers for one cell of a table, as in "28 / 25", with `digits` decimal places."""
    return " / ".join(f"{value:.{digits}f}" for value in values)


# The tables that can be made for both the development half and the test half.
TABLES = {"people": tabulate_people, "joints": tabulate_joints}
