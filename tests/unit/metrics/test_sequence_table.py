import numpy as np
import pandas as pd
import pytest

from flowpose.errors import InputError
from flowpose.metrics import sequence_table
from flowpose.metrics.dataset_tables import join_runs
from flowpose.metrics.flow import FLOW_METRICS
from flowpose.metrics.sequence import METRICS, SUBSTITUTE_FOR, MetricFiles, read_sequence_metrics
from flowpose.metrics.sequence_table import join_methods, join_tables
from flowpose.storage.tables import write_csv

COUNTED = ["dataset", "method", "sequence", "cycle", "n_frames", "n_scored"]
# The metrics that get a column if all have values: the substitutes do not.
SHOWN = [metric for metric in METRICS if metric.name not in SUBSTITUTE_FOR]
COLUMNS = [*COUNTED, *(metric.name for metric in SHOWN)]


def build_table(*arguments, **options):
    return join_methods({"ours": sequence_table.build_table(*arguments, **options)})


def test_there_is_a_row_per_sequence_and_cycle_and_no_other(metric_files):
    paths = {
        "walk": metric_files("walk", poses=[4], flows=[4, 2], n_frames=12, n_scored=10),
        "sit": metric_files("sit", poses=[8], flows=[8, 5], n_frames=30, n_scored=30),
    }
    table = build_table("mine", paths)
    assert list(table.columns) == COLUMNS
    assert table["sequence"].tolist() == ["walk"] * 2 + ["sit"] * 2
    assert table["cycle"].tolist() == [0, 1] * 2
    assert table["mpjpe_mm"].tolist() == [4, 4, 8, 8]
    assert table["epe_px"].tolist() == [4, 2, 8, 5]
    assert table["n_frames"].tolist() == [12, 12, 30, 30]
    assert table["n_scored"].tolist() == [10, 10, 30, 30]
    assert set(table["dataset"]) == {"mine"}


@pytest.mark.parametrize(
    ("pose", "flow", "available"),
    [
        (np.nan, 3, [m.name for m in FLOW_METRICS if m.name not in SUBSTITUTE_FOR]),
        (np.nan, np.nan, []),
    ],
)
def test_a_metric_without_any_value_has_no_column(metric_files, pose, flow, available):
    table = build_table("mine", {"walk": metric_files("walk", poses=[pose], flows=[flow])})
    assert list(table.columns) == [*COUNTED, *available]


# Values of the metrics that need no ground truth.
WITHOUT = {
    "pose_detections_px": 1,
    "bone_sd_mm": 2,
    "pose_accel_m_s2": 3,
    "pose_jerk_m_s3": 4,
}
WITHOUT_FLOW = {"pose_flow_px": 8, "pose_flow_height_percent": 9}


def metric_columns(table):
    return [name for name in table.columns if name not in COUNTED]


def test_metrics_without_ground_truth_are_shown_if_one_sequence_has_none(metric_files):
    files = {
        "known": metric_files("known", poses=[4], flows=[4]),
        "not": metric_files("not", poses=[WITHOUT], flows=[WITHOUT_FLOW]),
    }
    table = build_table("mine", files)
    assert metric_columns(table) == [metric.name for metric in METRICS]
    assert table["pose_jerk_m_s3"].tolist() == [4, 4]
    assert table["mpjpe_mm"][0] == 4 and np.isnan(table["mpjpe_mm"][1])


def test_a_table_that_is_none_is_named_and_left_out_of_all_runs(metric_files, tmp_path, caplog):
    own, other, joined = (tmp_path / f"{name}.csv" for name in ("own", "other", "all"))
    table = build_table("mine", {"walk": metric_files("walk", poses=[4], flows=[4])})
    write_csv(table, own)
    other.write_text("a,b\n1,2\n")
    join_runs(own, [other], [joined, tmp_path / "all.md"])
    assert f"{other}: not a flowpose table" in caplog.text
    assert set(pd.read_csv(joined)["dataset"]) == {"mine"}


def test_tables_of_data_sets_with_and_without_truth_are_joined(metric_files, tmp_path):
    """Each keeps its rows and values, and its section has no empty columns."""
    for name, pose, flow in (("known", 4, 4), ("unknown", WITHOUT, WITHOUT_FLOW)):
        files = {"walk": metric_files(name, poses=[pose], flows=[flow])}
        table = build_table(name, files)
        write_csv(table, tmp_path / f"{name}.csv")
    paths = [tmp_path / "known.csv", tmp_path / "unknown.csv"]
    joined = join_tables(paths)
    join_runs(paths[0], paths[1:], [tmp_path / "all.csv", tmp_path / "all.md"])
    alone = [pd.read_csv(path) for path in paths]
    assert metric_columns(joined) == [
        metric.name for metric in METRICS if any(metric.name in table for table in alone)
    ]
    for table in alone:
        rows = joined[joined["dataset"] == table["dataset"][0]]
        rows = rows.dropna(axis="columns", how="all").reset_index(drop=True)
        pd.testing.assert_frame_equal(rows, table, check_dtype=False)
    known, unknown = (tmp_path / "all.md").read_text().split("# Main errors of unknown")
    assert "MPJPE" in known and "MPJPE" not in unknown and "Bone length SD" in unknown


def test_repaired_and_masked_frames_are_counted(metric_files):
    paths = {
        "walk": metric_files("walk", poses=[4, 4], flows=[4, 2, 1], repaired=[0, 3]),
        "sit": metric_files("sit", poses=[8, 8], flows=[8, 5, 1], repaired=[0, 1]),
    }
    table = build_table("mine", paths)
    assert table["n_repaired"].tolist() == [0, 3, 3, 0, 1, 1]
    assert "n_masked" not in table


def test_a_sequence_that_is_left_out_gets_a_row_that_says_why(metric_files):
    paths = {"walk": metric_files("walk", poses=[4, 2], flows=[4, 2])}
    table = build_table("mine", paths, left_out={"sit": "no such video"})
    row = table[table["sequence"] == "sit"].iloc[0]
    assert row["missing"] == "no such video"
    assert pd.isna(row["mpjpe_mm"])
    assert pd.isna(row["cycle"])


def test_a_table_of_no_sequences_is_an_error():
    with pytest.raises(InputError, match="mine: no sequences"):
        build_table("mine", {})


def test_a_missing_file_of_metrics_is_named(tmp_path):
    files = MetricFiles(tmp_path / "none.h5", ())
    with pytest.raises(InputError, match=r"none.h5: no such file"):
        build_table("mine", {"none": files})


@pytest.fixture
def written(metric_files, tmp_path):
    paths = {
        "walk": metric_files("walk", poses=[4.123456789], flows=[4.123456789], n_scored=8),
    }
    table = build_table("mine", paths, left_out={"sit": "no such video"})
    write_csv(table, tmp_path / "table.csv")
    return tmp_path


def test_csv_is_the_table(written):
    table = pd.read_csv(written / "table.csv")
    assert table["sequence"].tolist() == ["walk", "sit"]
    assert table["mpjpe_mm"][0] == pytest.approx(4.12346)
    assert table["missing"][1] == "no such video"
    assert "0,10,8," in (written / "table.csv").read_text(), "cycles and frames are whole numbers"


def test_a_cycle_without_a_pose_of_its_own_has_the_last_one(metric_files):
    metrics = read_sequence_metrics(metric_files("walk", poses=[4, 2], flows=[9, 8, 7]))
    cycles = [
        {name: metrics.mean() for name, metrics in cycle.items()} for cycle in metrics.by_cycle()
    ]
    assert [list(cycle) for cycle in cycles] == [[metric.name for metric in METRICS]] * 3
    assert [cycle["mpjpe_mm"] for cycle in cycles] == [4, 2, 2]
    assert [cycle["epe_px"] for cycle in cycles] == [9, 8, 7]


def test_more_than_ten_poses_are_in_their_order(metric_files):
    means = list(range(12))
    metrics = read_sequence_metrics(metric_files("walk", poses=means, flows=means))
    assert [cycle["mpjpe_mm"].mean() for cycle in metrics.by_cycle()] == means
