"""`Study.with_method` makes a row like the study's own from a user's arrays."""

import numpy as np
import pandas as pd
import pytest
import torch

import flowpose
from flowpose.evaluation.metrics.names import METRIC_NAMES

TABLES = "table.csv", "sequences.csv", "table.md", "main_table.md", "table.tex"


@pytest.fixture
def study(finished):
    return flowpose.load(finished.folder / "results/toy")


def collect(study, row, read):
    return {name: read(results[row]) for name, results in study.items()}


def read_joints(result):
    return torch.tensor(result.pose.joints_camera)


@pytest.mark.slow
@pytest.mark.parametrize("row", ["initial estimate", "filter", "guided", "paper"])
def test_a_rows_own_arrays_give_that_row_again(study, row):
    has_flow = row != "filter"
    own = study.with_method(
        "mine",
        joints=collect(study, row, read_joints),
        joints_2d=collect(study, row, lambda result: result.pose.joints_2d),
        flows=collect(study, row, lambda result: np.asarray(result.flows)) if has_flow else None,
        axes="camera",
        compared_with=row,
    )
    _, means = own._means
    differences = means.loc["mine"].filter(regex="_difference$").dropna(axis=1, how="all")
    expected = {*means.loc[row].filter(METRIC_NAMES).dropna(axis=1, how="all")} - {
        "mpjpe_reference"
    }
    assert {f"{name}_difference" for name in expected} <= {*differences} and len(expected) > 14
    assert not differences.any(axis=None), differences.abs().max().nlargest()
    table = own.table
    assert table.loc["mine", "mpjpe_mm"] == table.loc[row, "mpjpe_mm"]
    assert table.loc["mine", "compared_with"] == row and "mine" not in study.table.index


@pytest.mark.slow
def test_a_row_has_only_what_was_given_and_says_what_it_lacks(study, tmp_path):
    before = {path: path.stat().st_mtime_ns for path in study.folder.rglob("*")}
    joints = study["right"]["filter"].pose.joints_camera
    own = study.with_method("=joints", joints={"right": joints}).with_method(
        "flows", flows=collect(study, "paper", lambda result: result.flows), compared_with="=joints"
    )
    own.save(tmp_path)
    table, lines = (
        own.table,
        pd.read_csv(tmp_path / "sequences.csv").set_index(["method", "sequence"]),
    )
    pd.testing.assert_frame_equal(table.iloc[:-2, :3], study.table.iloc[:, :3])
    assert table.loc["=joints", "mpjpe_mm"] == pytest.approx(
        study["right"]["filter"].scores["mpjpe_mm"], rel=1e-5
    )
    assert (
        table.loc["=joints", "n_sequences"] == 1 and "mpjpe_mm" in table.loc["=joints", "partial"]
    )
    assert lines.loc["'=joints", "Walking 1"]["missing"] == "no arrays were given"
    assert lines.loc["'=joints", "right"][["error_2d_px", "path_mm", "epe_px"]].isna().all()
    assert table.loc["flows", "epe_px"] == table.loc["paper", "epe_px"]
    assert lines.loc["flows"][["mpjpe_mm", "error_2d_px", "pose_flow_px"]].isna().all(axis=None)
    assert (
        "†" in (tmp_path / "table.md").read_text()
        and "=joints &" in (tmp_path / "table.tex").read_text()
    )
    assert before == {path: path.stat().st_mtime_ns for path in study.folder.rglob("*")}


@pytest.mark.slow
def test_without_a_further_row_the_saved_tables_are_the_workflows(study, tmp_path):
    study.save(tmp_path)
    assert {path.name for path in tmp_path.iterdir()} == {*TABLES, "bars.png", "bars.pdf"}
    for name in TABLES:
        assert (tmp_path / name).read_bytes() == (study.folder / name).read_bytes(), name


def test_a_study_of_format_4_takes_a_row_too(study, project):
    (folder := project.folder / "results/toy").joinpath("table.json").unlink()
    for path in folder.glob("*/scores/*.h5"):
        # Without its first character, a stamp is not read.
        path.write_bytes(b"\0" + path.read_bytes()[1:])
    joints = collect(study, "filter", read_joints)
    old, new = (
        item.with_method("mine", joints=joints).table for item in (flowpose.load(folder), study)
    )
    pd.testing.assert_frame_equal(old, new)


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({"name": "filter"}, r"^name: expected a new name"),
        ({"compared_with": "filtre"}, r'^compared_with: .*"filter"'),
        ({"joints": {"left": np.ones((3, 14, 3))}}, r'^joints: .*"right"'),
        ({"joints": np.ones((3, 14, 3))}, r"^joints: expected a dictionary"),
        ({"joints": {"right": np.ones((99, 14, 3))}}, r"^right: joints: .*99 frames"),
        ({"joints": {}}, "nothing to score"),
    ],
)
def test_a_wrong_argument_is_named(study, keys, message):
    with pytest.raises(flowpose.InputError, match=message):
        study.with_method(**{"name": "mine"} | keys)


@pytest.mark.parametrize("folder", [".", "..", "paper"])
def test_the_workflows_tables_are_not_overwritten(study, folder):
    with pytest.raises(flowpose.InputError, match="another folder"):
        study.save(study.folder / folder)
