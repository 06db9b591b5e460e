"""Write the results of an experiment into the documents: `make results-demo`, and so on.

python docs/result_tables.py EXPERIMENT

`EXPERIMENTS` lists their names.
"""

import sys
from collections.abc import Iterator, Sequence

import numpy as np
import pandas as pd
from pages import ROOT, make_table, replace_part

from flowpose.geometry.camera import rotate_from_crop_camera
from flowpose.geometry.joint_angles import angle_differences, joint_angles
from flowpose.geometry.skeletons import METRO_14
from flowpose.metrics.pose import mpjpe
from flowpose.metrics.sequence import METRICS_BY_NAME
from flowpose.storage.pose_file import read_pose
from flowpose.storage.truth_file import read_truth

# The page, the name of the part in it, and its table.
Part = tuple[str, str, str]

_POSE_METRICS = ("mpjpe_mm", "pa_mpjpe_mm")


def read_table(dataset: str) -> pd.DataFrame:
    """Read table.csv by sequence and method, and add the means as the sequence "mean"."""
    table = pd.read_csv(ROOT / "results" / dataset / "table.csv")
    means = table.groupby("method", as_index=False, sort=False).mean(numeric_only=True)
    return pd.concat([table, means.assign(sequence="mean")]).set_index(["sequence", "method"])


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


def tabulate_metrics(rows: dict[str, pd.Series], names: Sequence[str]) -> str:
    """Make a table with a column for each metric."""
    heading = ["", *(METRICS_BY_NAME[name].heading for name in names)]
    return make_table(
        heading, ([title, *format_metrics(row, names)] for title, row in rows.items())
    )


def describe_demo() -> Iterator[Part]:
    """All methods of the demo."""
    names = *_POSE_METRICS, "accel_mm", "epe_px"
    yield "docs/tutorial.md", "errors", tabulate_metrics(read_means("demo"), names)


def describe_paper() -> Iterator[Part]:
    """The fast and the exact finetuning on the demo."""
    titles = {
        "first estimate, raft": "first estimate",
        "fast": "fast",
        "BatchNorm trained": "fast, with `batch_norm: train`",
        "exact": "exact",
    }
    rows = read_means("demo-paper", titles)
    names = "mpjpe_mm", "epe_px", "epe_reference", "photometric_error"
    yield "docs/paper.md", "errors", tabulate_metrics(rows, names)


def describe_scenes() -> Iterator[Part]:
    """The flow in the rendered scenes."""
    titles = {
        "first estimate, raft": "RAFT",
        "paper": "the paper's method (fast)",
        "zoom alone": "zoomed crop, without the pose's motion",
        "guided, raft": "the guided method",
        "true flow": "the true flow",
    }
    means = read_means("scenes", titles)
    names = "epe_person_px", "epe_background_px", "epe_px"
    yield "docs/results.md", "errors", tabulate_metrics(means, names)

    table = read_table("scenes")
    regions = {"on the person": "epe_person_px", "background": "epe_background_px"}
    before_and_after = {
        "RAFT": ["first estimate, raft-int8", "guided, raft-int8"],
        "DIS": ["first estimate, dis", "guided after DIS"],
    }

    def list_changes(scene: str) -> list[str]:
        return [
            " → ".join(f"{error:.3f}" for error in table.loc[scene].loc[methods, metric])
            for methods in before_and_after.values()
            for metric in regions.values()
        ]

    heading = ["scene", *(f"{first}, {region}" for first in before_and_after for region in regions)]
    changes = ([scene, *list_changes(scene)] for scene in table.index.unique("sequence"))
    yield "docs/method.md", "flow", make_table(heading, changes)


def describe_sintel() -> Iterator[Part]:
    """The flow in those scenes of MPI-Sintel that are there."""
    table = (
        read_table("sintel-small").dropna(subset="epe_everywhere_px").drop("mean", level="sequence")
    )
    scenes = list(table.index.unique("sequence"))
    titles = {
        "first estimate": "RAFT-small",
        "paper": "the paper's method (fast)",
        "guided": "the guided method",
        "paper without training": "control: the paper's cycles without training",
        "zoom alone": "control: zoomed crop, without the pose's motion",
        "pose alone": "control: the pose's motion, drawn over the first flow",
    }

    def tabulate(metric: str) -> str:
        heading = [METRICS_BY_NAME[metric].heading]
        heading += [
            f"{scene} ({table.loc[scene].n_frames.max() - 1:.0f} pairs)" for scene in scenes
        ]
        rows = (
            [title, *(format_metrics(table.loc[scene, method], [metric])[0] for scene in scenes)]
            for method, title in titles.items()
        )
        return make_table(heading, rows)

    yield "README.md", "errors", tabulate("epe_person_px")
    metrics = "epe_person_px", "epe_border_px", "epe_background_px"
    yield "docs/benchmarks.md", "errors", "\n\n".join(map(tabulate, metrics))


def describe_large_scenes() -> Iterator[Part]:
    """The guided flow with two sizes of the crops, in the scenes with large people."""
    titles = {
        "first estimate": "RAFT in int8",
        "zoom alone": "crops of 200,000 px, without the pose's motion",
        "guided": "crops of 200,000 px",
        "large zoom alone": "crops of 500,000 px, without the pose's motion",
        "large crops": "crops of 500,000 px",
    }
    names = "epe_person_px", "epe_background_px", "epe_px"
    yield "docs/method.md", "errors", tabulate_metrics(read_means("large-scenes", titles), names)


def tabulate_cycles(dataset: str, names: Sequence[str]) -> str:
    """Make the table of the paper's two cycles, and of their control without training."""
    titles = {
        "first estimate": "first flow",
        "paper, 1 cycle": "cycle 1",
        "paper, 2 cycles": "cycle 2",
        "without training": "cycle 2 without training",
    }
    return tabulate_metrics(read_means(dataset, titles), names)


def describe_long_scenes() -> Iterator[Part]:
    """The paper's fast finetuning in the long scenes."""
    names = "epe_person_px", "epe_background_px", "epe_px"
    table = read_table("long-scenes")

    def list_changes(scene: str) -> list[str]:
        before, after = table.loc[scene, "first estimate"], table.loc[scene, "paper, 2 cycles"]
        ratios = (after[name] / before[name] for name in names)
        return [f"{100 * (ratio - 1):+.0f} %" for ratio in ratios]

    heading = ["change after cycle 2", "on the person", "on the background", "at the joints"]
    changes = ([scene, *list_changes(scene)] for scene in table.index.unique("sequence"))
    tables = tabulate_cycles("long-scenes", names), make_table(heading, changes)
    yield "docs/paper.md", "errors", "\n\n".join(tables)


def describe_h36m() -> Iterator[Part]:
    """The pose and the flow in the real recording of Human3.6M."""
    means = read_means("h36m-sample")
    columns = {"c2f": "C2F", "c2f-alone": "C2F with its own keypoints", "mediapipe": "MediaPipe"}

    def tabulate(titles: dict[str, str], estimators: Sequence[str]) -> str:
        cells = (
            [title, *(format_errors(means[f"{label}, {name}"]) for name in estimators)]
            for label, title in titles.items()
        )
        return make_table(["MPJPE / PA-MPJPE (mm)", *map(columns.get, estimators)], cells)

    titles = {
        "first estimate": "first estimate",
        "Gaussian filter": "Gaussian filter",
        "paper": "the paper's refinement",
        "paper without flow": "the same without flow",
        "guided": "the guided method",
        "guided without flow": "the guided method without flow",
    }
    yield "docs/benchmarks.md", "errors", tabulate(titles, list(columns))

    titles = {
        "first estimate": "first estimate",
        "Gaussian filter": "Gaussian filter",
        "paper, 1 cycle": "the paper's method (fast), 1 cycle",
        "paper, 2 cycles": "the paper's method (fast), 2 cycles",
        "guided": "the guided method",
        "paper without flow": "control: the paper's method without flow",
        "paper without training": "control: its 2 cycles without training",
        "guided without flow": "control: the guided method without flow",
        "zoom alone": "control: zoomed crop, without the pose's motion",
        "pose alone": "control: the pose's motion, drawn over the first flow",
    }
    rows = read_means("h36m-sample-fast", titles)
    yield "README.md", "errors", tabulate_metrics(rows, [*_POSE_METRICS, "epe_px"])


def describe_good_poses() -> Iterator[Part]:
    """The pose of simulated estimators that are better than C2F."""
    means = read_means("good-poses")
    estimators = {"c2f": "C2F", "c2f-75": "75 % of its error", "c2f-50": "50 %", "c2f-25": "25 %"}
    titles = {
        "first estimate": "first estimate",
        "Gaussian filter": "Gaussian filter",
        "guided": "the guided method",
        "guided without flow": "the guided method without flow",
    }
    rows = (
        [title, *(f"{means[f'{label}, {name}'].mpjpe_mm:.1f}" for name in estimators)]
        for label, title in titles.items()
    )
    yield "docs/benchmarks.md", "errors", make_table(["MPJPE (mm)", *estimators.values()], rows)


def describe_clips() -> Iterator[Part]:
    """The pose in the real clips, with the settings for own videos."""
    table = read_table("evidence")
    clips = list(table.index.unique("sequence"))
    rows = (
        [title, *(format_errors(table.loc[clip, method]) for clip in clips)]
        for method, title in (("first estimate", "as estimated"), ("guided", "refined"))
    )
    yield "docs/method.md", "clips", make_table(["", *clips], rows)

    means = read_means("evidence")
    # A rotation hardly changes the other errors.
    turned = pd.Series(np.nan, means["first estimate"].index)
    turned["mpjpe_mm"] = np.mean([score_in_camera_axes(clip) for clip in clips if clip != "mean"])
    first = {"first estimate": means.pop("first estimate")}
    means = first | {"only turned into the camera's axes": turned} | means
    yield "docs/method.md", "ablation", tabulate_metrics(means, [*_POSE_METRICS, "accel_mm"])

    angles = [read_angles(clip) for clip in clips if clip != "mean"]
    yield "docs/exports.md", "angles", tabulate_angle_errors(angles)


def score_in_camera_axes(clip: str) -> float:
    """Compute the MPJPE of MediaPipe's pose after it is turned from the axes of its crop, mm."""
    folder = ROOT / "results/evidence" / clip
    pose = read_pose(folder / "estimators/mediapipe/pose_0.h5")
    joints = rotate_from_crop_camera(pose.joints_3d, pose.root_translation)
    return float(np.nanmean(mpjpe(joints, read_truth(folder / "truth.h5").joints_3d)))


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
        for k, title in ((1, "as estimated"), (2, "refined"))
    )
    return make_table(["", *map(" ".join, columns)], rows)


EXPERIMENTS = {
    "demo": describe_demo,
    "paper": describe_paper,
    "clips": describe_clips,
    "h36m": describe_h36m,
    "good-poses": describe_good_poses,
    "sintel": describe_sintel,
    "scenes": describe_scenes,
    "large-scenes": describe_large_scenes,
    "long-scenes": describe_long_scenes,
}


def main(experiment: str) -> None:
    """Write the tables of an experiment that has run."""
    command = f"make results-{experiment}"
    for name, part, table in EXPERIMENTS[experiment]():
        text = f"{table}\n\n`{command}` writes this table."
        (ROOT / name).write_text(
            replace_part((ROOT / name).read_text(), f"{command}: {part}", text)
        )


if __name__ == "__main__":
    main(sys.argv[1])
