"""The three tables, in Markdown, from the rows of all clips."""

import pandas as pd

from benchmarks.wild.clips import NOBODY
from benchmarks.wild.joints import GUIDED, PCK_THRESHOLDS
from flowpose.evaluation.tables.study import mean_with_interval
from tools.pages import make_table

PAGE = "docs/benchmarks.md"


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
            mean, low, high = mean_with_interval(scores[error] - videos.loc[GUIDED][error])
            difference = "" if method == GUIDED else f"{mean:+.2f} [{low:+.2f}, {high:+.2f}]"
            line += [f"{scores[error].mean():.2f}", difference]
        lines.append(line)
    return make_table(heading, lines)


def tabulate_flow(rows: pd.DataFrame) -> str:
    """The errors are means over the pairs. All clips have the same number of them."""
    pairs = rows.drop_duplicates(["clip", "pair"])
    title = f"flow, {len(pairs)} pairs of DAVIS ({pairs.has_pose.sum()} with a pose)"
    means = rows.groupby("method", sort=False)[["inside", "halo", "seconds"]].mean()
    heading = [title, "inside (px)", "halo (px)", "CPU time per pair (s)"]
    return make_table(heading, means.map("{:.2f}".format).itertuples())


def summarise(people: pd.DataFrame, joints: pd.DataFrame, flow: pd.DataFrame) -> str:
    """Make the README's short version of the three tables."""
    found = people.groupby("dataset").mean(numeric_only=True)
    about_people = (
        f"flowpose follows the performer in {found.person_1['DAVIS']:.0f} % of the frames of "
        f"DAVIS, and in {found.person_1['JHMDB']:.0f} % of JHMDB's. "
        f"It finds {found.recall['MOT15']:.0f} % of the pedestrians in one clip of MOT15."
    )
    flows = tabulate_flow(flow[~flow.method.str.contains("before the finetuning|pose's motion")])
    videos = joints.groupby(["method", "source"], sort=False)[["position", "motion"]].mean()
    means = videos.groupby("method", sort=False).mean()
    means = means.rename({GUIDED: "flowpose", "guided without flow": "control: without flow"})
    heading = [
        f"2D joints of JHMDB, {_describe_scored(joints)}",
        *(f"{name} error (% of the person's size)" for name in means),
    ]
    poses = make_table(heading, means.map("{:.2f}".format).itertuples())
    return "\n\n".join([about_people, flows, poses])


def _describe_scored(joints: pd.DataFrame) -> str:
    """Say how many clips have errors of the joints, and how many of all frames have none."""
    clips = joints.drop_duplicates("clip")
    missed = 100 * (1 - clips.scored_frames.sum() / clips.frames.sum())
    n_scored = (clips.scored_frames > 0).sum()
    return f"{n_scored} of {len(clips)} clips ({missed:.0f} % of all frames are missed)"


def _join(values: pd.Series, digits: int = 0) -> str:
    return " / ".join(f"{value:.{digits}f}" for value in values)


TABLES = {"people": tabulate_people, "joints": tabulate_joints, "flow": tabulate_flow}
