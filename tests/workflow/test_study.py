"""A study of several methods: its rows, their differences, and the files of each."""

import re

import cv2
import numpy as np
import pytest
from toy import ESTIMATES, GUIDED, N_FRAMES, PAPER, SIDE, STEP, TABLE
from toy_jobs import TABLES, without_settings

from flowpose.evaluation.metrics.flow import end_point_errors
from flowpose.evaluation.metrics.pose import mpjpe
from flowpose.geometry.skeletons import METRO_14
from flowpose.io.storage.flow_file import open_flows
from flowpose.io.storage.pose_file import read_pose
from flowpose.io.storage.truth_file import read_truth

pytestmark = pytest.mark.slow

FOLDER = "results/toy/right"
ESTIMATORS = ["toy", "metro"]
SIGMAS_M = {"close": 0.01, "guided": 0.03, "loose": 0.1}
GRID = [(estimator, name) for estimator in ESTIMATORS for name in SIGMAS_M]
STUDY = {
    "estimators": {"metro": ESTIMATES["Walking 1"]},
    "refinements": {name: {"sigma_flow_m": sigma} for name, sigma in SIGMAS_M.items()},
    "methods": [
        {"algorithm": "filter", "estimator": "metro"},
        GUIDED | {"estimator": ESTIMATORS, "refinement": list(SIGMAS_M), "crop_flow": "none"},
    ],
    "show": "guided, toy, close",
    "exclude": ["Walking 1"],
}
# The pose of each row, in the order of the table.
POSES = {
    **{f"initial estimate, {name}": f"estimators/{name}/pose_0.h5" for name in ESTIMATORS},
    "filter": "filter/metro.gaussian/pose.h5",
    **{f"guided, {a}, {b}": f"guided/{a}.small.{b}/pose_1.h5" for a, b in GRID},
}
EXPORTS = {
    f"{FOLDER}/pose.npz": "guided, toy, close",
    f"{FOLDER}/methods/guided-metro-loose/pose.npz": "guided, metro, loose",
}


@pytest.fixture(scope="module")
def study(finished, tmp_path_factory):
    """The toy project with two estimators by three weights of the flow, and its run."""
    project = finished.copy(tmp_path_factory.mktemp("study") / "project")
    project.write_config(project.config | STUDY)
    run = project.snakemake(target=[TABLE, *EXPORTS], render=True)
    assert run.ok, run.text
    return project, run


def test_only_what_is_new_is_computed(study):
    """The toy has the flow already, and one pose of the grid.

    The mask of the person now comes from `metro`, so the toy's initial flow is scored again.
    """
    _, run = study
    poses = {"assemble_estimates": 1, "filter_pose": 1, "refine_pose": 5}
    scores = {"assemble_truth": 1, "score": 9}
    assert without_settings(run.jobs()) == poses | scores | {"export_pose": 2, **TABLES}


def test_each_row_has_the_error_of_the_parts_that_it_names(study):
    project, _ = study
    table = project.read_table().query("sequence == 'right'").set_index("method")
    assert list(table.index) == list(POSES)
    parts = table[["estimator", "refinement", "refinement.sigma_flow_m"]][3:].to_numpy().tolist()
    assert parts == [[estimator, name, SIGMAS_M[name]] for estimator, name in GRID]
    truth = read_truth(project.folder / FOLDER / "truth.h5").joints_3d
    for name, file in POSES.items():
        error = mpjpe(read_pose(project.folder / FOLDER / file).joints_camera, truth).mean()
        assert table.loc[name, "mpjpe_mm"] == pytest.approx(error, abs=1e-3), name
    assert table["mpjpe_mm"].is_unique
    # All rows keep the initial flow. The smaller the sigma is, the closer the pose follows it.
    assert table["epe_px"].nunique() == 1
    assert (np.diff(table["pose_flow_px"][3:].to_numpy().reshape(2, 3)) > 0).all()


def test_each_row_is_compared_with_its_own_initial_estimate(study):
    project, _ = study
    summary = project.read_table("results/toy/table.csv").set_index("method")
    assert summary["compared_with"][:2].isna().all()
    for row in summary[2:].itertuples():
        assert row.compared_with == f"initial estimate, {row.estimator}"
        difference = row.mpjpe_mm - summary.loc[row.compared_with, "mpjpe_mm"]
        assert row.mpjpe_mm_difference == pytest.approx(difference, abs=2e-3)


@pytest.mark.parametrize(("file", "separator"), [("table.md", "|"), ("table.tex", "&")])
def test_the_tables_show_the_parts_that_differ_and_each_initial_estimate_once(
    study, file, separator
):
    project, _ = study
    lines = (project.folder / "results/toy" / file).read_text().splitlines()
    rows = [[cell.strip() for cell in line.strip("|").split(separator)[:4]] for line in lines]
    assert [row for row in rows if row[0] in ("initial estimate", "filter", "guided")][:9] == [
        *(["initial estimate", estimator, "", ""] for estimator in ESTIMATORS),
        ["filter", "metro", "gaussian", ""],
        *(["guided", estimator, name, str(SIGMAS_M[name])] for estimator, name in GRID),
    ]


def test_the_run_prints_its_table_which_names_what_is_excluded(study):
    project, run = study
    assert (project.folder / "results/toy/main_table.md").read_text() in run.text
    # Only the whole table has the differences, with this column.
    assert "compared with" in (project.folder / "results/toy/table.md").read_text()
    assert "compared with" not in run.text and "results/toy/table.md" in run.text
    for file in ("table.md", "table.tex"):
        assert re.search("excludes Walking 1", (project.folder / "results/toy" / file).read_text())
    excluded = project.read_table().query("sequence == 'Walking 1'")
    assert excluded["missing"].str.contains("exclude").tolist() == [True] * len(POSES)
    assert excluded["mpjpe_mm"].isna().all()


@pytest.mark.parametrize(("export", "name"), EXPORTS.items())
def test_an_export_has_the_pose_of_its_row(study, export, name):
    project, _ = study
    rows = {"before": f"initial estimate, {name.split(', ')[1]}", "after": name}
    with np.load(project.folder / export) as exported:
        joints = [exported["joints"].tolist().index(joint) for joint in METRO_14.joints]
        for stage, row in rows.items():
            pose = read_pose(project.folder / FOLDER / POSES[row]).in_camera_axes()
            found = exported[f"joints_2d_{stage}"][:, joints]
            np.testing.assert_allclose(found, pose.joints_2d, atol=1e-4)


def test_showing_another_row_only_repeats_the_export_at_the_short_path(study):
    project, _ = study
    planned = project.planned("--config", "show=filter", target=[TABLE, *EXPORTS])
    assert without_settings(planned) == {"export_pose": 1}


@pytest.mark.release
def test_both_methods_and_a_control_are_in_one_figure(project):
    project.keep_only("right")
    control = GUIDED | {"name": "control", "refinement": "guided-without-flow", "crop_flow": "none"}
    project.set("methods", [PAPER, GUIDED, control | {"compared_with": "guided"}])
    run = project.snakemake(target="all")
    jobs = {"refine_pose": 1, "score": 1, "draw_methods": 1, "draw_mean_cycles": 1, "all": 1}
    jobs |= TABLES
    assert run.ok and without_settings(run.jobs()) == jobs, run.text
    assert (project.folder / "results/toy/figure.png").exists()
    summary = project.read_table("results/toy/table.csv").set_index("method")
    errors, difference = summary["mpjpe_mm"], summary.loc["control", "mpjpe_mm_difference"]
    assert errors.is_unique
    assert difference == pytest.approx(errors["control"] - errors["guided"], abs=2e-3)


def test_the_ablation_that_comes_with_the_workflow_can_be_added_to_a_config(project):
    project.keep_only("right")
    project.set("estimators.mediapipe", ESTIMATES["right"])
    project.configfile = ["config/toy.yaml", "config/ablation.yaml"]
    once = dict.fromkeys(["assemble_estimates", "estimate_flow", "adapt_flow"], 1)
    rows = {"filter_pose": 2, "refine_pose": 5, "score": 8}
    assert without_settings(project.planned()) == once | rows | TABLES | {"assemble_truth": 1}


def test_the_papers_refinement_follows_any_flow_without_a_finetuning(project):
    project.keep_only("right")
    flows = project.folder / "flows/right"
    flows.mkdir(parents=True)
    for t in range(N_FRAMES // STEP):
        cv2.writeOpticalFlow(str(flows / f"{t:03}.flo"), np.full((SIDE, SIDE, 2), np.float32(3)))
    refinements = ["paper", "paper-without-flow"]
    project.set("flows.other.model", "folder:flows/{sequence}")
    project.set("refinements", {name: {"steps": 50} for name in refinements})
    parts = {"flow": "other", "finetuning": "none", "refinement": refinements}
    project.set("methods", [PAPER | parts])
    run = project.snakemake(target="all")
    assert run.ok and "finetune" not in run.jobs(), run.text
    table = project.read_table()
    assert table["cycles"][1:].tolist() == [1, 1] and table["epe_px"].nunique() == 1
    poses = (
        read_pose(project.folder / FOLDER / f"paper/toy.other.none/{name}/pose_1.h5").joints_2d
        for name in refinements
    )
    with open_flows(project.folder / FOLDER / "flows/other/flow_0.h5") as flow:
        with_flow, without = (end_point_errors(flow, joints).mean() for joints in poses)
    assert with_flow < 0.99 * without


@pytest.mark.parametrize("option", ["--profile", "--workflow-profile"])
def test_the_profile_for_slurm_keeps_its_time_limits(project, option):
    """The 30,000 steps and the start take 43 minutes on a GPU. The refinement has the default."""
    project.set("finetunings.fast", {"epochs": 7500, "max_steps": None})
    project.set("device", "cuda")
    pose = "results/toy/right/paper/toy.small.fast/paper/pose_1.h5"
    run = project.snakemake("--dry-run", option, "profiles/slurm", target=pose)
    resources = dict(re.findall(r"rule (\w+):\n(?:    .*\n)*?    resources: (.*)", run.text))
    assert "runtime=96" in resources["finetune"], run.text
    assert "runtime=30" in resources["refine_pose_paper"]
