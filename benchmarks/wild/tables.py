"""The tables, in Markdown, from the rows of all clips."""

import pandas as pd

from benchmarks.wild.clips import NOBODY
from benchmarks.wild.flows import GUIDED
from benchmarks.wild.joints import PCK_THRESHOLDS
from benchmarks.wild.tap_vid import compare
from flowpose.evaluation.tables.study import mean_with_interval
from tools.pages import make_table

PAGE = "docs/benchmarks.md"
# An angle with a larger error is wrong.
_WRONG_DEG = 20


def tabulate_people(rows: pd.DataFrame) -> str:
    """Percentages and times are means over the clips. Clips and tracks are counted."""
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
    """Each source video counts once, because its clips are not independent."""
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
    """Each clip counts once. Two methods are compared in the frames that both have."""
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
    """Compare the guided method's certain and uncertain knee angles. Each angle counts once."""
    rows, lines = rows[rows.method == GUIDED], []
    for half, own in *rows.groupby("half"), ("all", rows):
        certain, uncertain = own.knee[~own.uncertain].dropna(), own.knee[own.uncertain]
        shares = 100 * own.knee.count() / len(own), 100 * len(certain) / len(own)
        errors = [_join(pd.Series(_rate_angles(part)), digits=1) for part in (certain, uncertain)]
        lines.append([half, *(f"{share:.0f}" for share in shares), *errors])
    heading = ["knee angles", "given (%)", "certain (%)"]
    return make_table([*heading, "certain: error / wrong (%)", "uncertain: the same"], lines)


def summarise_marks(rows: pd.DataFrame) -> str:
    """Make the sentence in the footer of a video's page."""
    rows = rows[rows.method == GUIDED]
    error, wrong = _rate_angles(rows.knee[~rows.uncertain].dropna())
    return (
        f"Against markers in {rows['clip'].nunique()} clips of fast motion, the knee angles from "
        f"MediaPipe's pose were off by {error:.0f} degrees on average if certain, and by "
        f"{rows.knee[rows.uncertain].mean():.0f} if uncertain. Of the certain ones, {wrong:.0f} % "
        f"were off by more than {_WRONG_DEG} degrees. Elbows are less exact."
    )


def _rate_angles(errors: pd.Series) -> tuple[float, float]:
    """Compute the mean error in degrees, and the wrong angles in %."""
    return errors.mean(), 100 * (errors > _WRONG_DEG).mean()


def tabulate_halo(rows: pd.DataFrame) -> str:
    means = rows.groupby("method", sort=False).halo.mean()
    title = f"{len(rows.drop_duplicates(['clip', 'pair']))} pairs of DAVIS"
    return make_table([title, *means.index], [["halo (px)", *means.map("{:.2f}".format)]])


def summarise_people(rows: pd.DataFrame) -> str:
    """Make the sentence on the missed people."""
    missed = 100 - rows.groupby("dataset")[["anybody", "recall"]].mean()
    return (
        f"In the test half, the tracker misses the performer in {missed.anybody['DAVIS']:.0f} % "
        f"of DAVIS's frames and {missed.anybody['JHMDB']:.0f} % of JHMDB's, "
        f"and {missed.recall['MOT15']:.0f} % of MOT15's pedestrians."
    )


def _describe_scored(joints: pd.DataFrame) -> str:
    """Say how many clips have errors of the joints, and how many of all frames have none."""
    clips = joints.drop_duplicates("clip")
    missed = 100 * (1 - clips.scored_frames.sum() / clips.frames.sum())
    n_scored = (clips.scored_frames > 0).sum()
    return f"{n_scored} of {len(clips)} clips ({missed:.0f} % of all frames are missed)"


def _join(values: pd.Series, digits: int = 0) -> str:
    return " / ".join(f"{value:.{digits}f}" for value in values)


# The tables that each half has.
TABLES = {"people": tabulate_people, "joints": tabulate_joints, "halo": tabulate_halo}
