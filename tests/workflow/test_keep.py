"""With `keep` off, frames and flows are deleted after their use. The other results stay usable."""

import shutil

import numpy as np
import pandas as pd
import pytest
from pose_format.utils.openpose import load_openpose_directory
from toy import TABLE

from flowpose.storage.pose_file import read_pose

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def lean(finished, tmp_path_factory):
    """A finished project with one sequence and several exports, and with `keep` off."""
    project = finished.copy(tmp_path_factory.mktemp("lean") / "project")
    for folder in ("results", ".snakemake"):
        shutil.rmtree(project.folder / folder)
    config = project.config
    config["keep"] = {"frames": False, "flows": False}
    config["exports"] = ["table.csv", "figure.png", "pose.csv", "flow/flo"]
    project.write_config(config)
    project.keep_only("right")
    run = project.snakemake(target="all")
    assert run.ok, run.text
    return project


def test_frames_and_flows_are_deleted_and_nothing_is_to_be_done(lean, finished):
    results = lean.folder / "results"
    gone = {"frames.h5", "crops.h5", "flow_0.h5"}
    gone |= {f"{name}_{k}.h5" for name in ("flow", "network_flow") for k in (1, 2)}
    left = {path.name for path in results.glob("toy/right/*.*")}
    all_of_it = {path.name for path in (finished.folder / "results").glob("toy/right/*.*")}
    assert left == all_of_it - gone | {"pose.csv"}
    flows = [f"{t:06}_{t + 2:06}.flo" for t in range(0, 8, 2)] + ["pixels.csv"]
    assert sorted(path.name for path in results.glob("toy/right/flow/flo/[!.]*")) == flows
    rows = [(project.folder / TABLE).read_text().splitlines() for project in (lean, finished)]
    assert rows[0][1:4] == rows[1][4:7]
    assert lean.planned(target="all") == {}


def test_what_is_left_is_out_of_date_once_the_video_has_changed(lean, tmp_path):
    """This works although the frames, which link the video to other results, are deleted."""
    project = lean.copy(tmp_path / "project")
    with (project.folder / "inputs" / "right.avi").open("ab") as stream:
        stream.write(b"\0")
    run = project.snakemake("--dry-run", target="results/toy/right/pose_scores.h5")
    assert "inputs/right.avi changed: " in run.text and run.jobs()["score_poses"] == 1


def test_a_pose_is_exported_without_frames_and_flows(lean):
    for name in ("pose.npz", "pose.coco.json"):
        assert lean.planned(target=f"results/toy/right/{name}") == {"export_pose": 1}
    assert lean.planned(target="results/toy/right/openpose") == {"export_openpose": 1}


def test_pose_format_reads_the_folder_that_the_workflow_leaves(lean, tmp_path):
    """It stops at any other file, such as Snakemake's hidden one."""
    project, target = lean.copy(tmp_path / "project"), "results/toy/right/openpose"
    run = project.snakemake(target=target)
    assert run.ok, run.text
    body = load_openpose_directory(str(project.folder / target)).body
    assert len(body.data) == 9
    assert project.planned(target=target) == {}


def test_a_changed_metric_of_poses_needs_no_flows(lean, tmp_path):
    """After an edit of such a metric, no flow is computed again, and only its columns change."""
    project = lean.copy(tmp_path / "project")
    project.edit("workflow/scripts/flowpose/metrics/pose.py", "_PCK_MM = 150", "_PCK_MM = 600")
    before = pd.read_csv(project.folder / TABLE)
    run = project.snakemake()
    assert run.ok and run.jobs() == {"score_poses": 1, "make_tables": 1, "all_runs": 1}, run.text
    after = pd.read_csv(project.folder / TABLE)
    for metric in ("pck_150_percent", "auc_150_percent"):
        assert (after.pop(metric) > before.pop(metric) + 10).all()
    pd.testing.assert_frame_equal(after, before)


def test_a_third_cycle_is_the_same_as_with_the_flows_kept(lean, finished, tmp_path):
    """The deleted flows on which the third cycle depends are computed again."""
    target, poses = "results/toy/right/pose_3.h5", []
    for name, project in (("lean", lean), ("kept", finished)):
        more = project.copy(tmp_path / name)
        run = more.snakemake("--config", "cycles=3", target=target)
        assert run.ok and ("estimate_flow" in run.jobs()) == (project is lean), run.text
        poses.append(read_pose(more.folder / target).joints_camera)
    np.testing.assert_array_equal(*poses)
