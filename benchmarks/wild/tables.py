"""The tables, in Markdown, from the rows of all clips."""

import pandas as pd

from benchmarks.wild import flows
from benchmarks.wild.clips import NOBODY
from benchmarks.wild.joints import GUIDED, PCK_THRESHOLDS
from benchmarks.wild.outline import MAX_ERROR_PX
from flowpose.evaluation.tables.study import mean_with_interval
from tools.pages import make_table

PAGE = "docs/benchmarks.md"
# A point is fast if it moves farther than this in one pair.
_FAST_PX = 20
# An angle with a larger error is wrong.
_WRONG_DEG = 20
_FLOW_ROWS = [
    *(flows.DIS, flows.RAFT, flows.HALF_RAFT),
    *(flows.PAPER, flows.BEFORE_FINETUNING),
    *(flows.FLOWPOSE, flows.WITHOUT_POSE),
]
_FLOW_COLUMNS = {
    "error": "mean error (px)",
    "capped": f"capped at {MAX_ERROR_PX} px",
    "median": "median",
    "halo": "halo (px)",
    "seconds": "CPU time per pair (s)",
}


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
        *("position error (%)", "minus guided", "motion error (%)", "minus guided"),
    ]
    lines = []
    for method in rows.method.dropna().unique():
        scores = videos.loc[method]
        line = [method, _join(scores.filter(like="pck").mean(), digits=1)]
        for error in ("position", "motion"):
            difference = "" if method == GUIDED else _compare(videos[error], method, GUIDED)
            line += [f"{scores[error].mean():.2f}", difference]
        lines.append(line)
    return make_table(heading, lines)


def tabulate_parkour(rows: pd.DataFrame) -> str:
    """Each clip counts once. Two methods are compared in the frames that both have."""
    errors = rows.pivot(index=["clip", "frame", "side"], columns="method")
    heading = [f"{rows['clip'].nunique()} clips", "PA-MPJPE (mm)", "minus guided"]
    lines = []
    for method in rows.method.unique():
        lines.append([method])
        for name in "pa_mpjpe", "knee":
            own, guided = errors[name, method], errors[name, GUIDED]
            mean, low, high = mean_with_interval((own - guided).groupby("clip").mean())
            difference = "" if method == GUIDED else f"{mean:+.1f} [{low:+.1f}, {high:+.1f}]"
            lines[-1] += [f"{own.groupby('clip').mean().mean():.1f}", difference]
    return make_table([*heading, "knee flexion (degrees)", "minus guided"], lines)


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


def summarise_flow(rows: pd.DataFrame) -> str:
    """Make the README's table of TAP-Vid."""
    n_steps = rows[rows.method == flows.FLOWPOSE].error.count()
    title = f"{n_steps:,} steps of points in {rows['clip'].nunique()} clips"
    return _tabulate_means(title, _average_methods(rows).loc[_FLOW_ROWS])


def tabulate_sizes(rows: pd.DataFrame) -> str:
    means = _average_methods(rows).loc[[flows.FLOWPOSE, *flows.MAX_SIDES, flows.SMALL_VIDEO]]
    means = means.rename({flows.FLOWPOSE: "the default"})
    return _tabulate_means("", means.drop(columns="median"))


def tabulate_flow(rows: pd.DataFrame) -> str:
    """List the differences between methods on TAP-Vid, with paired intervals over the clips."""
    clips, columns = _average_clips(rows), ["error", "capped", "halo"]
    fast = rows[rows.motion > _FAST_PX].groupby("method").error
    heading = [
        "minus flowpose",
        *(_FLOW_COLUMNS[column] for column in columns),
        f"mean error of the {fast.count()[flows.FLOWPOSE]} steps above {_FAST_PX} px",
    ]
    others = [flows.DIS, flows.RAFT, flows.HALF_RAFT, flows.PAPER, flows.WITHOUT_POSE]
    comparisons = {method: (method, flows.FLOWPOSE) for method in others}
    comparisons["**the paper's method minus its control**"] = flows.PAPER, flows.BEFORE_FINETUNING
    lines = []
    for title, (one, other) in comparisons.items():
        differences = [_compare(clips[column], one, other) for column in columns]
        lines.append([title, *differences, f"{fast.mean()[one] - fast.mean()[other]:+.1f}"])
    return make_table(heading, lines)


def summarise_people(rows: pd.DataFrame) -> str:
    """Make the README's sentence on missed and false people."""
    missed = 100 - rows.groupby("dataset")[["anybody", "recall"]].mean()
    has_track = rows[rows.dataset == NOBODY].tracks > 0
    return (
        f"flowpose misses the performer in {missed.anybody['DAVIS']:.0f} % of the frames of DAVIS "
        f"and {missed.anybody['JHMDB']:.0f} % of JHMDB's, "
        f"misses {missed.recall['MOT15']:.0f} % of the pedestrians in one clip of MOT15, "
        f"and finds a false person in {has_track.sum()} of {len(has_track)} clips without people."
    )


def _average_clips(rows: pd.DataFrame) -> pd.DataFrame:
    rows = rows.assign(capped=rows.error.clip(upper=MAX_ERROR_PX))
    return rows.groupby(["method", "clip"]).mean()


def _average_methods(rows: pd.DataFrame) -> pd.DataFrame:
    """Each clip counts once in the means, as in the intervals. The median is of all steps."""
    means = _average_clips(rows).groupby("method").mean()
    means["median"] = rows.groupby("method").error.median()
    return means[list(_FLOW_COLUMNS)]


def _tabulate_means(title: str, means: pd.DataFrame) -> str:
    heading = [title, *(_FLOW_COLUMNS[column] for column in means)]
    return make_table(heading, means.map("{:.2f}".format).itertuples())


def _compare(scores: pd.Series, one: str, other: str) -> str:
    """Write the mean difference of two methods, with its paired 95 % interval."""
    mean, low, high = mean_with_interval(scores[one] - scores[other])
    return f"{mean:+.2f} [{low:+.2f}, {high:+.2f}]"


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
