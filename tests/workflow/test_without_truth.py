"""A dataset without ground truth, or with 2D ground truth only."""

import re

import h5py
import numpy as np
import pytest
from toy import GUIDED, PAPER
from toy_jobs import TABLES, without_settings

from flowpose.evaluation.metrics.sequence import METRICS_BY_NAME
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.vectors import root_relative
from flowpose.io.storage.frames_file import read_header
from flowpose.io.storage.pose_file import read_pose

pytestmark = pytest.mark.slow

PLAUSIBLE = ["pose_detections_px", "bone_sd_mm", "pose_accel_m_s2", "pose_jerk_m_s3"]


def list_metrics(table):
    return [name for name in table if name in METRICS_BY_NAME]


@pytest.fixture(scope="module")
def project(finished, tmp_path_factory):
    """The finished toy project. Afterwards, its ground truth was removed from the config."""
    project = finished.copy(tmp_path_factory.mktemp("untrue") / "project")
    config = project.config | {"methods": [GUIDED]}
    for sequence in config["sequences"].values():
        del sequence["truth"]
    project.write_config(config)
    project.keep_only("right")
    return project


def test_only_what_needs_the_truth_runs_again_and_nothing_is_made_up(project):
    run = project.snakemake(target="all")
    assert run.ok, run.text
    jobs = {"assemble_truth": 1, "score": 2, **TABLES, "draw_methods": 1, "all": 1}
    assert without_settings(run.jobs()) == jobs
    table = project.read_table()
    assert list_metrics(table) == [*PLAUSIBLE, "photometric_error", "pose_flow_px"]
    assert np.isfinite(table[[*PLAUSIBLE, "photometric_error", "pose_flow_px"]]).all(axis=None)
    # The refinement makes the pose smoother, its bones more constant, and its motion like the flow.
    rows = table.set_index("method")
    for name in ("bone_sd_mm", "pose_accel_m_s2", "pose_jerk_m_s3", "pose_flow_px"):
        assert rows.loc["guided", name] < rows.loc["initial estimate", name], name
    assert list(table["n_frames"]) == [5, 5]
    assert (table["n_scored"] == 0).all()
    readable = (project.folder / "results" / "table.md").read_text()
    assert "MPJPE" not in readable and "nan" not in readable
    assert (project.folder / "results/toy/figure.png").exists()
    assert project.planned(target="all") == {}


def test_with_joints_marked_in_the_picture_errors_are_those_there(project):
    """The 2D ground truth is the refined pose, shifted by (3, 4) px."""
    sequence = project.folder / "results" / "toy" / "right"
    refined = sequence / "guided/toy.small.guided/pose_1.h5"
    with h5py.File(sequence / "frames.h5") as h5, h5py.File(refined) as pose:
        n, index, joints = int(h5.attrs["video_frames"]), h5["index"][:], pose["joints_2d"][:]
    marked = np.full((n, 14, 2), np.nan)
    marked[index] = joints + [3, 4]
    path = project.folder / "inputs" / "marked.npz"
    np.savez(path, joints=np.array(METRO_14.joints), joints_2d=marked)
    config = project.config
    truth = {"format": "npz", "file": "inputs/marked.npz"}
    config["sequences"] = {"right": config["sequences"]["right"] | {"truth": truth}}
    project.write_config(config)
    run = project.snakemake()
    assert run.ok, run.text
    table = project.read_table()
    flow = ["epe_px", "photometric_error", "epe_reference", "pose_flow_px"]
    errors = ["motion_px", "error_2d_px", "pck_2d_percent"]
    assert list_metrics(table) == [*errors, *PLAUSIBLE, *flow]
    last = table[table["sequence"] == "right"].iloc[-1]
    assert last["error_2d_px"] == pytest.approx(5, rel=1e-4)
    assert last["motion_px"] == pytest.approx(0, abs=1e-4)


def test_own_labels_in_3d_score_all_frames_of_an_estimate_with_a_bad_one(project):
    """The labels are the estimate before one of its five poses shrank, and another was lost."""
    sequence = project.folder / "results" / "toy" / "right"
    pose = read_pose(sequence / "estimators/toy/pose_0.h5")
    header = read_header(sequence / "frames.h5")
    rows = np.searchsorted(header.index, np.arange(header.video.n_frames))
    arrays = {"joints_3d": pose.joints_camera[rows], "joints_2d": pose.joints_2d[rows]}
    np.savez(project.folder / "inputs/labels.npz", joints=METRO_14.joints, **arrays)
    arrays["joints_3d"][header.index[2]] *= 0.4
    arrays["joints_3d"][header.index[4]] = np.nan
    np.savez(project.folder / "inputs/mine.npz", joints=METRO_14.joints, **arrays)
    entry = {
        "video": project.config["sequences"]["right"]["video"],
        "estimators": {"toy": {"format": "npz", "file": "inputs/mine.npz", "error_mm": 30}},
        "truth": {"format": "npz", "file": "inputs/labels.npz"},
    }
    methods = [PAPER | {"finetuning": "none"}, GUIDED | {"crop_flow": "none"}]
    config = {"dataset": "mine", "methods": [method | {"flow": "dis"} for method in methods]}
    project.write_config(project.config | config | {"sequences": {"a": entry}})
    run = project.snakemake()
    warning = rf"inputs/mine\.npz.*impossible\D*{header.index[2]}\."
    assert run.ok and re.search(warning, run.text), run.text
    table = project.read_table().set_index("method")
    assert (table["n_scored"] == 5).all() and (table["n_interpolated"] == 2).all()
    shrunk_mm = 600 * np.linalg.norm(root_relative(pose.joints_3d)[2], axis=-1).mean()
    errors = table["mpjpe_mm"]
    assert errors["initial estimate"] >= shrunk_mm / 5 > 1.5 * errors["guided"]
