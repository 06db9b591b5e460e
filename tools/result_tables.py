"""Write the results of an experiment into the documents: `make results-demo`, and so on.

python -m tools.result_tables EXPERIMENT

`EXPERIMENTS` lists their names. Run it in the root of the repository. The times are right only if
the experiment has begun without results/.cache/encodings and results/checkpoints.
"""

import json
import re
import sys
from collections.abc import Iterator, Sequence
from functools import cache, partial
from pathlib import Path

import numpy as np
import pandas as pd

from flowpose.evaluation.metrics.pose import mpjpe
from flowpose.evaluation.metrics.sequence import METRICS_BY_NAME
from flowpose.evaluation.tables.study import mean_with_interval
from flowpose.geometry.joint_angles import angle_differences, joint_angles
from flowpose.geometry.skeletons import METRO_14
from flowpose.io.storage.frames_file import read_header
from flowpose.io.storage.hdf5 import open_file, read_text_attribute
from flowpose.io.storage.pose_file import read_pose
from flowpose.io.storage.truth_file import read_truth
from flowpose.settings import PaperWeights
from flowpose.types.bad_frames import choose_starting_pose
from tools import ROOT
from tools.pages import make_table, write_results

# The name of a part of the docs, and its table.
Part = tuple[str, str]

_POSE_METRICS = ("mpjpe_mm", "pa_mpjpe_mm")
# These name the file with a method's scores, in this order.
_ID_COLUMNS = ["algorithm", "estimator", "flow", "finetuning", "refinement", "crop_flow", "cycles"]
_GUIDED = "the guided method"
_FAST, _UNTRAINED = "the paper's method, fast mode", "control: fast mode without training"
_TIME_HEADING = "CPU time per pair (s)"
_POSE_LOG = re.compile("(refine|filter)_pose")
# The rows of the guided method's flow, by their names in the configs.
_GUIDED_TITLES = {
    "guided": "the guided method with RAFT",
    "initial estimate, dis": "DIS",
    "guided with DIS": "the guided method with DIS",
}
_CONTROL_TITLES = {
    "without pose motion": "control: with RAFT, without the pose's motion",
    "DIS without pose motion": "control: with DIS, without the pose's motion",
}


def read_table(dataset: str) -> pd.DataFrame:
    """Read sequences.csv by sequence and method, and add the means as the sequence "mean"."""
    table = pd.read_csv(ROOT / "results" / dataset / "sequences.csv")
    table["seconds"] = table.apply(sum_time, axis=1) / (table.n_frames - 1)
    means = table.groupby("method", as_index=False, sort=False).mean(numeric_only=True)
    # A mean over only some of the scored sequences could not be compared with the others.
    is_untimed = table.n_frames.notna() & table.seconds.isna()
    means.loc[means.method.isin(table.method[is_untimed]), "seconds"] = np.nan
    return pd.concat([table, means.assign(sequence="mean")]).set_index(["sequence", "method"])


def sum_time(row: pd.Series) -> float:
    """Add the processor time of all flows, crops and finetunings that a row of the table needs, s.

    It is NaN without any such job, and if a finetuning has taken its steps from a checkpoint.
    """
    if pd.isna(row.n_frames):
        return np.nan
    sequence = Path("results", row.dataset, row.sequence)
    method = ".".join(str(part).removesuffix(".0") for part in row[_ID_COLUMNS].dropna())
    needed = list_ancestors(f"{sequence}/scores/{method}.h5")
    seconds = []
    logs = sequence.glob("logs/*.log")
    for log in (path.read_text() for path in logs if not _POSE_LOG.match(path.name)):
        # The first line of a log names the job's outputs.
        is_needed = any(path in log.partition("\n")[0] for path in needed)
        if is_needed and (time := re.search(r"the computation alone took (\S+) s", log)):
            is_partial = "reusing checkpoint" in log or "resuming" in log
            seconds.append(np.nan if is_partial else float(time[1]))
    return sum(seconds) if seconds else np.nan


@cache
def list_ancestors(path: str) -> set[str]:
    """List all files from which a result was made, directly or not."""
    # The inputs of weights_1.pt are in the attributes of weights_1.h5.
    result = Path(path).with_suffix(".h5")
    if not (path.startswith("results/") and result.is_file()):
        return set()
    with open_file(result) as h5:
        inputs = json.loads(read_text_attribute(h5, "inputs"))
    return set(inputs).union(*map(list_ancestors, inputs))


def read_means(dataset: str, titles: dict[str, str] | None = None) -> dict[str, pd.Series]:
    """Read the means of all methods by their names, or of some by the titles for these names."""
    means = dict(read_table(dataset).loc["mean"].iterrows())
    return {title: means[name] for name, title in titles.items()} if titles else means


def format_metrics(row: pd.Series, names: Sequence[str]) -> list[str]:
    """Write some metrics of a row with their usual digits."""
    return [METRICS_BY_NAME[name].format(row[name]) for name in names]


def format_errors(row: pd.Series) -> str:
    """Write the MPJPE and the PA-MPJPE of a row as one cell."""
    return " / ".join(format_metrics(row, _POSE_METRICS))


def format_time(row: pd.Series) -> str:
    """Write the seconds that a row's flow takes for a pair of frames."""
    return "" if np.isnan(row.seconds) else f"{row.seconds:.2f}"


def tabulate_metrics(rows: dict[str, pd.Series], names: Sequence[str]) -> str:
    """Make a table with a column for each metric."""
    heading = ["", *(METRICS_BY_NAME[name].heading for name in names)]
    cells = [[title, *format_metrics(row, names)] for title, row in rows.items()]
    return make_table(heading, cells)


def describe_demo() -> Iterator[Part]:
    """The demo's table, and the terms of the energy in its first video."""
    table = pd.read_csv(ROOT / "results/demo/table.csv", index_col="method")
    names = *_POSE_METRICS, "accel_mm", "epe_px"
    yield "errors", tabulate_metrics(dict(table.iterrows()), names)

    pose = ROOT / "results/demo/cam01/paper/mediapipe.quick-raft.fast/paper/pose_1.h5"
    with open_file(pose) as h5:
        rows = [
            [f"`{name}`", f"{weight:g}", *(f"{value:.3f}" for value in h5["terms"][name])]
            for name, weight in PaperWeights()
        ]
    yield "terms", make_table(["term", "weight", "first step", "last step"], rows)


def describe_jhmdb(dataset: str) -> Iterator[Part]:
    """The flow at the labelled joints of JHMDB's clips."""
    table = pd.read_csv(ROOT / "results" / dataset / "sequences.csv").dropna(subset="epe_px")
    errors = table.pivot(index=["subject", "sequence"], columns="method", values="epe_px")
    before, rows = errors["initial estimate"], []
    for method in table.method.unique()[1:]:
        differences = errors[method] - before
        # Clips from one video are not independent, so each video counts once in the last column.
        samples = differences, differences.groupby("subject").mean()
        by_clip, by_video = (
            "{:+.2f} [{:+z.2f}, {:+z.2f}]".format(*mean_with_interval(x)) for x in samples
        )
        n_better = str((differences < 0).sum())
        rows.append([method, f"{errors[method].mean():.2f}", by_clip, n_better, by_video])
    heading = [f"{len(errors)} clips", "EPE at the joints (px)", "minus RAFT", "clips that gain"]
    heading.append(f"minus RAFT, by the {len(errors.index.unique('subject'))} videos")
    rows.insert(0, ["initial flow: RAFT", f"{before.mean():.2f}", "", "", ""])
    yield "errors", make_table(heading, rows)


def describe_seeds() -> Iterator[Part]:
    """The spread between the seeds of the paper's method, beside its gain."""
    rows = []
    for title, dataset in ("the demo", "demo-seeds"), ("JHMDB", "jhmdb-seeds"):
        table = pd.read_csv(ROOT / "results" / dataset / "sequences.csv")
        others = table[table.seed.isna()].pivot(index="sequence", columns="method", values="epe_px")
        seeds = table[table.seed.notna()].pivot(index="sequence", columns="seed", values="epe_px")
        mean = f"{title}, mean of {len(seeds)}"
        others.loc[mean], seeds.loc[mean] = others.mean(), seeds.mean()
        for name, errors in seeds.iterrows():
            before, untrained = others.loc[name, ["initial estimate", _UNTRAINED]]
            gains = f"{errors.mean() - before:+.3f}", f"{errors.mean() - untrained:+.3f}"
            label = f"**{name}**" if name == mean else name
            rows.append([label, f"{before:.3f}", *gains, f"{errors.std():.3f}"])
    heading = ["EPE at the joints (px)", "RAFT", "the paper's method minus RAFT"]
    heading += ["minus its control", f"standard deviation of {seeds.shape[1]} seeds"]
    yield "spread", make_table(heading, rows)


def describe_sintel() -> Iterator[Part]:
    """The flow in those scenes of MPI-Sintel that are there."""
    table = read_table("sintel-small").dropna(subset="epe_background_px")
    scenes = list(table.index.unique("sequence").drop("mean"))
    titles = {
        "initial estimate, raft-small": "RAFT-small",
        _FAST: _FAST,
        _UNTRAINED: _UNTRAINED,
        **_GUIDED_TITLES,
        **_CONTROL_TITLES,
        "pose alone": "control: the pose's motion, drawn over RAFT's flow",
    }

    names, rows = ("epe_person_px", "epe_border_px", "epe_background_px"), []
    for method, title in titles.items():
        errors = [" / ".join(format_metrics(table.loc[scene, method], names)) for scene in scenes]
        rows.append([title, *errors, format_time(table.loc["mean", method])])
    columns = [f"{scene} ({table.loc[scene].n_frames.max() - 1:.0f} pairs)" for scene in scenes]
    heading = ["EPE on the person / boundary / background (px)", *columns, _TIME_HEADING]
    yield "errors", make_table(heading, rows)


def tabulate_cycles(dataset: str, names: Sequence[str]) -> str:
    """Make the table of the paper's two cycles, and of their control without training."""
    titles = {
        "initial estimate": "initial flow",
        f"{_FAST}, 1 cycle": "fast mode, 1 cycle",
        f"{_FAST}, 2 cycles": "fast mode, 2 cycles",
        _UNTRAINED: "control: 2 cycles without training",
    }
    return tabulate_metrics(read_means(dataset, titles), names)


def describe_long_scenes() -> Iterator[Part]:
    """The paper's fast finetuning in the long scenes."""
    names = "epe_person_px", "epe_background_px", "epe_px"
    table = read_table("long-scenes")

    def list_changes(scene: str) -> list[str]:
        before, after = table.loc[scene, "initial estimate"], table.loc[scene, f"{_FAST}, 2 cycles"]
        ratios = (after[name] / before[name] for name in names)
        return [f"{100 * (ratio - 1):+.0f} %" for ratio in ratios]

    heading = ["change after cycle 2", "on the person", "on the background", "at the joints"]
    changes = ([scene, *list_changes(scene)] for scene in table.index.unique("sequence"))
    tables = tabulate_cycles("long-scenes", names), make_table(heading, changes)
    yield "errors", "\n\n".join(tables)


def describe_images() -> Iterator[Part]:
    """The pose and the images as teachers, against the control without training."""
    tables = {
        name: pd.read_csv(ROOT / f"results/images/{name}.csv", index_col=["method", "clip"])
        for name in ("scenes", "jhmdb", "tap-vid")
    }
    counts = {name: len(table.index.unique("clip")) for name, table in tables.items()}
    errors = {
        f"{counts['scenes']} scenes: person": tables["scenes"].person,
        "their background": tables["scenes"].background,
        f"{counts['jhmdb']} clips of JHMDB": tables["jhmdb"].points,
        f"{counts['tap-vid']} of TAP-Vid": tables["tap-vid"].points,
    }
    control, paper, both = "control: no training", "the paper's loss", "the pose and the images"
    others = ["control: the images alone", "control: the same pose, drawn"]
    seconds = pd.concat(tables.values()).seconds.groupby("method").sum(min_count=1)
    rows = [[f"{control} (px)", *(f"{x[control].mean():.3f}" for x in errors.values()), ""]]
    for method in paper, both, *others:
        changes = (100 * (x[method].mean() / x[control].mean() - 1) for x in errors.values())
        time = f"{seconds[method] / seconds[paper]:.2f}".replace("nan", "")
        rows.append([method, *(f"{change:+.1f} %" for change in changes), time])
    changes_table = make_table(["EPE after two cycles", *errors, "relative time"], rows)

    def compare(values: pd.Series, other: str) -> str:
        return "{:+.3f} [{:+.3f}, {:+.3f}]".format(
            *mean_with_interval(values[both] - values[other])
        )

    rows = [[x, *(compare(item, x) for item in errors.values())] for x in (paper, *others)]
    yield "errors", f"{changes_table}\n\n{make_table([f'{both} minus (px)', *errors], rows)}"


def score_repaired_pose() -> pd.Series:
    """Score the pose from which the filter and the paper's method start in the real recording."""
    folder = ROOT / "results/h36m-sample-fast/S9 Posing 1"
    pose, header = read_pose(folder / "estimators/c2f/pose_0.h5"), read_header(folder / "frames.h5")
    joints = choose_starting_pose(pose, header.time).joints_3d
    errors = mpjpe(joints, read_truth(folder / "truth.h5").joints_3d)
    return pd.Series({"mpjpe_mm": np.nanmean(errors), "epe_px": np.nan})


def describe_h36m() -> Iterator[Part]:
    """The paper's fast mode and its controls in the real recording of Human3.6M."""
    means, names = read_means("h36m-sample-fast"), ("mpjpe_mm", "epe_px")
    drawn = "control: the guided pose, drawn over the flow"
    titles = {
        "initial estimate": "initial estimate: C2F and RAFT",
        f"{_FAST}, 1 cycle": f"{_FAST}, 1 cycle",
        f"{_FAST}, 2 cycles": f"{_FAST}, 2 cycles",
        f"{_UNTRAINED}, 2 cycles": "control: 2 cycles without training",
        "Gaussian filter": "control: Gaussian filter",
        drawn: drawn,
        _GUIDED: _GUIDED,
    }
    first, *others = read_means("h36m-sample-fast", titles).items()
    repair = "control: only interpolating three impossible poses", score_repaired_pose()
    yield "errors", tabulate_metrics(dict([first, repair, *others]), names)

    cycles = "1 cycle", "2 cycles", "3 cycles", "4 cycles"
    rows = []
    for name in _FAST, _UNTRAINED:
        results = [means["initial estimate"], *(means[f"{name}, {count}"] for count in cycles)]
        rows.append([name, *(" / ".join(format_metrics(row, names)) for row in results)])
    heading = ["MPJPE (mm) / EPE at the joints (px)", "initial estimate", *cycles]
    yield "cycles", make_table(heading, rows)


def describe_h36m_modes() -> Iterator[Part]:
    """The exact or the fast mode, whichever has run, in three windows of that recording."""
    table = read_table("h36m-windows")
    windows, rows = list(table.index.unique("sequence")), []
    mode = "exact" if "exact mode" in table.index.unique("method") else "fast"
    initial, precision = "initial estimate", {"exact": "float32", "fast": "int8"}[mode]
    for name in initial, f"{mode} mode", f"control: {mode} mode without training":
        errors = [format_metrics(table.loc[window, name], ["epe_px"])[0] for window in windows]
        mean, before = table.loc["mean", name], table.loc["mean", initial]
        change = f"{100 * (mean.epe_px / before.epe_px - 1):+.0f} %" * (name != initial)
        label = f"initial flow: RAFT in {precision}" if name == initial else name
        rows.append([label, *errors, change, format_time(mean)])
    heading = ["EPE at the joints (px)", *windows, "change of the mean", _TIME_HEADING]
    yield mode, make_table(heading, rows)


def describe_h36m_poses() -> Iterator[Part]:
    """The pose of three estimators in that recording, refined against DIS."""
    means = read_means("h36m-sample")
    columns = {"c2f": "C2F", "c2f-alone": "C2F with its own keypoints", "mediapipe": "MediaPipe"}

    def tabulate(titles: dict[str, str], estimators: Sequence[str]) -> str:
        cells = (
            [title, *(format_errors(means[f"{label}, {name}"]) for name in estimators)]
            for label, title in titles.items()
        )
        return make_table(["MPJPE / PA-MPJPE (mm)", *map(columns.get, estimators)], cells)

    titles = {
        "initial estimate": "initial estimate",
        "Gaussian filter": "Gaussian filter",
        "the paper's pose only": "the paper's method, pose only",
        "the paper's pose only without flow": "the paper's method, pose only, without flow",
        "guided": _GUIDED,
        "guided without flow": "the guided method without flow",
    }
    yield "errors", tabulate(titles, list(columns))


def describe_good_poses() -> Iterator[Part]:
    """The pose of simulated estimators that are better than C2F."""
    means = read_means("good-poses")
    estimators = {"c2f": "C2F", "c2f-75": "75 % of its error", "c2f-50": "50 %", "c2f-25": "25 %"}
    stated = (format_errors(means[f"guided with error_mm, {name}-stated"]) for name in estimators)
    last_row = ["the guided method with the true `error_mm`", *stated, ""]
    estimators["c2f-0"] = "exact"
    titles = {
        "initial estimate": "initial estimate",
        "Gaussian filter": "Gaussian filter",
        "guided": _GUIDED,
        "guided without flow": "the guided method without flow",
        "guided without network": "the guided method without the lifting network",
    }
    rows = (
        [title, *(format_errors(means[f"{label}, {name}"]) for name in estimators)]
        for label, title in titles.items()
    )
    heading = ["MPJPE / PA-MPJPE (mm)", *estimators.values()]
    yield "errors", make_table(heading, [*rows, last_row])


def describe_actions() -> Iterator[Part]:
    """The pose of a perceptron in all actions of Human3.6M."""
    table = pd.read_csv(
        ROOT / "results/h36m-actions.csv", index_col=["method", "subject", "action"]
    )
    filtered, subjects = table.loc["Gaussian filter"].mpjpe_mm, ("S9", "S11")
    rows = []
    for method in table.index.unique("method"):
        errors = table.loc[method]
        means = (format_errors(errors.loc[subject].mean()) for subject in subjects)
        rows.append([method, *means, f"{(errors.mpjpe_mm > filtered).sum()} of {len(errors)}"])
    columns = (f"{subject} ({len(filtered[subject])} recordings)" for subject in subjects)
    heading = ["MPJPE / PA-MPJPE (mm)", *columns, "MPJPE above the filter's"]
    yield "errors", make_table(heading, rows)


def describe_clips() -> Iterator[Part]:
    """The pose in the real clips, with the settings for own videos."""
    table = read_table("evidence")
    clips = list(table.index.unique("sequence"))
    rows = (
        [title, *(format_errors(table.loc[clip, method]) for clip in clips)]
        for method, title in (("initial estimate",) * 2, ("guided", _GUIDED))
    )
    yield "clips", make_table(["", *clips], rows)

    means = read_means("evidence")
    means = {_GUIDED if name == "guided" else name: row for name, row in means.items()}
    yield "ablation", tabulate_metrics(means, [*_POSE_METRICS, "accel_mm"])

    angles = [read_angles(clip) for clip in clips if clip != "mean"]
    yield "angles", tabulate_angle_errors(angles)


def read_angles(clip: str) -> list[dict[str, np.ndarray]]:
    """Compute the true, the estimated and the refined joint angles of a clip, in degrees."""
    folder = ROOT / "results/evidence" / clip
    files = "estimators/mediapipe/pose_0.h5", "guided/mediapipe.dis.guided-sparse/pose_1.h5"
    poses = [read_truth(folder / "truth.h5"), *(read_pose(folder / file) for file in files)]
    is_known = np.isfinite(poses[0].joints_3d).any((1, 2))
    return [joint_angles(pose.joints_3d[is_known]) for pose in poses]


def tabulate_angle_errors(clips: list[list[dict[str, np.ndarray]]]) -> str:
    """Make the table of the mean absolute error of some angles, over all clips and both sides."""
    columns = [("hip", "flexion"), ("hip", "adduction"), ("knee", "flexion")]
    columns += [("elbow", "flexion"), ("shoulder", "elevation")]

    def average_error(k: int, joint: str, angle: str) -> float:
        sides = [METRO_14.index[f"{side}_{joint}"] for side in "rl"]
        errors = (angle_differences(clip[k][angle], clip[0][angle])[:, sides] for clip in clips)
        return float(np.mean([np.nanmean(error) for error in errors]))

    rows = (
        [title, *(f"{average_error(k, *column):.1f}" for column in columns)]
        for k, title in ((1, "initial estimate"), (2, _GUIDED))
    )
    return make_table(["", *map(" ".join, columns)], rows)


EXPERIMENTS = {
    "demo": describe_demo,
    "jhmdb": partial(describe_jhmdb, "jhmdb"),
    "jhmdb-test": partial(describe_jhmdb, "jhmdb-test"),
    "seeds": describe_seeds,
    "clips": describe_clips,
    "h36m": describe_h36m,
    "h36m-modes": describe_h36m_modes,
    "h36m-poses": describe_h36m_poses,
    "good-poses": describe_good_poses,
    "actions": describe_actions,
    "sintel": describe_sintel,
    "long-scenes": describe_long_scenes,
    "images": describe_images,
}


def main(experiment: str) -> None:
    """Write the tables of an experiment that has run."""
    for part, table in EXPERIMENTS[experiment]():
        option = " EXACT=1" if (experiment, part) == ("h36m-modes", "exact") else ""
        target = experiment.replace("-test", " HALF=test")
        write_results(f"make results-{target}{option}", part, table)


if __name__ == "__main__":
    main(sys.argv[1])
