"""Write the results of an experiment into the documents: `make results-demo`, and so on.

python docs/result_tables.py demo|paper|clips|h36m|scenes|long-scenes
"""

import re
import sys
from collections.abc import Iterator, Sequence

import numpy as np
import pandas as pd
from pages import ROOT, make_table, replace_part

from flowpose.geometry.joint_angles import angle_differences, joint_angles
from flowpose.geometry.skeletons import METRO_14
from flowpose.metrics.sequence import METRICS_BY_NAME
from flowpose.storage.pose_file import read_pose
from flowpose.storage.truth_file import read_truth

# The page, the name of the part in it, and its table.
Part = tuple[str, str, str]

_POSE_METRICS = ("mpjpe_mm", "pa_mpjpe_mm")


def read_table(dataset: str) -> pd.DataFrame:
    """Read table.csv by method, sequence and cycle, and add the means as the sequence "mean"."""
    table = pd.read_csv(ROOT / "results" / dataset / "table.csv")
    means = table.groupby(["method", "cycle"], as_index=False).mean(numeric_only=True)
    table = pd.concat([table, means.assign(sequence="mean")])
    return table.set_index(["method", "sequence", "cycle"])


def select_method(table: pd.DataFrame, method: str) -> pd.DataFrame:
    """Select the rows of a method, by sequence and cycle."""
    return table[table.index.get_level_values("method") == method].droplevel("method")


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
    """Both methods on the demo, as its table.md has them."""
    lines = (ROOT / "results/demo/table.md").read_text().splitlines()
    heading, _, *rows = (re.split(r" *\| *", line)[1:-1] for line in lines if line.startswith("|"))
    yield "README.md", "errors", make_table(heading, rows)


def describe_paper() -> Iterator[Part]:
    """The fast and the exact finetuning on the demo."""
    ablation = pd.read_csv(ROOT / "results/demo-paper/ablation.csv", index_col="variant")
    titles = {
        "as estimated": "first estimate",
        "as configured": "fast",
        "BatchNorm trained": "fast, with `batch_norm: train`",
        "exact": "exact",
    }
    rows = {title: ablation.loc[variant] for variant, title in titles.items()}
    names = "mpjpe_mm", "epe_px", "epe_reference", "photometric_error"
    yield "docs/paper.md", "errors", tabulate_metrics(rows, names)


def describe_scenes() -> Iterator[Part]:
    """The flow in the rendered scenes."""
    both = read_table("scenes-both")
    rows = {
        "RAFT": ("ours", 0),
        "the paper's method (fast)": ("paper (fast)", 2),
        "our method": ("ours", 1),
        "the true flow": ("true flow", 0),
    }
    means = {title: both.loc[method, "mean", cycle] for title, (method, cycle) in rows.items()}
    names = "epe_person_px", "epe_background_px", "epe_px"
    yield "docs/results.md", "errors", tabulate_metrics(means, names)
    del means["the true flow"]
    yield "README.md", "errors", tabulate_metrics(means, names[:2])

    table, crops = (select_method(read_table(name), "ours") for name in ("scenes", "scenes-crops"))
    regions = {"on the person": "person", "background": "background"}

    def list_changes(scene: str, table: pd.DataFrame) -> list[str]:
        errors = (table.loc[scene][f"epe_{region}_px"] for region in regions.values())
        return [" → ".join(f"{x:.3f}" for x in cycles) for cycles in errors]

    scenes = table.index.unique("sequence")
    heading = ["scene", *(f"{first}, {region}" for first in ("RAFT", "DIS") for region in regions)]
    changes = ([s, *list_changes(s, table), *list_changes(s, crops)] for s in scenes)
    yield "docs/method.md", "flow", make_table(heading, changes)


def tabulate_cycles(dataset: str, names: Sequence[str]) -> str:
    """Make the table of the paper's two cycles, and of their control without training."""
    means = select_method(read_table(dataset), "paper (fast)").sort_index().loc["mean"]
    ablation = pd.read_csv(ROOT / "results" / dataset / "ablation.csv", index_col="variant")
    rows = {"first flow": means.loc[0], "cycle 1": means.loc[1], "cycle 2": means.loc[2]}
    rows["cycle 2 without training"] = ablation.loc["without training"]
    return tabulate_metrics(rows, names)


def describe_long_scenes() -> Iterator[Part]:
    """The paper's fast finetuning in the long scenes."""
    names = "epe_person_px", "epe_background_px", "epe_px"
    table = select_method(read_table("long-scenes"), "paper (fast)")

    def list_changes(scene: str) -> list[str]:
        ratios = (table.loc[(scene, 2), name] / table.loc[(scene, 0), name] for name in names)
        return [f"{100 * (ratio - 1):+.0f} %" for ratio in ratios]

    heading = ["change after cycle 2", "on the person", "on the background", "at the joints"]
    changes = ([scene, *list_changes(scene)] for scene in table.index.unique("sequence"))
    tables = tabulate_cycles("long-scenes", names), make_table(heading, changes)
    yield "docs/paper.md", "errors", "\n\n".join(tables)


def describe_h36m() -> Iterator[Part]:
    """The pose in the real recording of Human3.6M."""
    table = read_table("h36m-sample")

    def tabulate(rows: dict[str, tuple[str, int]], estimators: Sequence[str]) -> str:
        cells = (
            [title, *(format_errors(table.loc[method, name, cycle]) for name in estimators)]
            for title, (method, cycle) in rows.items()
        )
        return make_table(["MPJPE / PA-MPJPE (mm)", *estimators], cells)

    rows = {
        "first estimate": ("ours", 0),
        "Gaussian filter": ("Gaussian filter", 1),
        "the paper's refinement": ("paper", 1),
        "the same without flow": ("paper, without flow", 1),
        "our method": ("ours", 1),
        "our method without flow": ("ours, without flow", 1),
    }
    estimators = ["C2F", "C2F with its own keypoints", "MediaPipe"]
    yield "docs/benchmarks.md", "errors", tabulate(rows, estimators)
    with_flow = {title: row for title, row in rows.items() if "without" not in title}
    yield "README.md", "errors", tabulate(with_flow, ["C2F", "MediaPipe"])
    yield "docs/paper.md", "flow", tabulate_cycles("h36m-sample-flow", ["epe_px"])


def describe_clips() -> Iterator[Part]:
    """The pose in the real clips, with the settings for own videos."""
    table = select_method(read_table("evidence"), "ours")
    clips = list(table.index.unique("sequence"))
    rows = (
        [title, *(format_errors(table.loc[clip, cycle]) for clip in clips)]
        for cycle, title in enumerate(("as estimated", "refined"))
    )
    yield "docs/method.md", "clips", make_table(["", *clips], rows)

    ablation = pd.read_csv(ROOT / "results/evidence/ablation.csv", index_col="variant")
    variants = {str(name): row for name, row in ablation.iterrows()}
    yield "docs/method.md", "ablation", tabulate_metrics(variants, [*_POSE_METRICS, "accel_mm"])

    angles = [read_angles(clip) for clip in clips if clip != "mean"]
    yield "docs/exports.md", "angles", tabulate_angle_errors(angles)


def read_angles(clip: str) -> list[dict[str, np.ndarray]]:
    """Compute the true, the estimated and the refined joint angles of a clip, in degrees."""
    folder = ROOT / "results/evidence" / clip / "cache"
    poses = [read_truth(folder / "truth.h5"), *(read_pose(folder / f"pose_{k}.h5") for k in (0, 1))]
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
    "scenes": describe_scenes,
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
