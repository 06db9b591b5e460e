"""A real run of the paper's method, and the edits that must not repeat its finetuning."""

import numpy as np
import pandas as pd
import pytest
import torch
from toy import PAPER_CONFIG, RAFT_RULES, TABLE, new_project, write_inputs

import flowpose
from flowpose.io.flow_file import open_flows
from flowpose.io.pose_file import read_pose

LIBRARY = "workflow/scripts/flowpose"
SEQUENCE = "Walking 1"
RESULTS = f"results/toy/{SEQUENCE}"


@pytest.fixture(scope="module")
def paper(tmp_path_factory):
    """The toy's sequence of METRO and DCPose. The jobs of its first cycle are real processes."""
    project = new_project(tmp_path_factory.mktemp("paper") / "project", PAPER_CONFIG)
    write_inputs(project.folder / "inputs")
    project.keep_only(SEQUENCE)
    for target, fork_jobs in ((f"{RESULTS}/pose_1.h5", False), (TABLE, True)):
        run = project.snakemake(target=target, fork_jobs=fork_jobs)
        assert run.ok, run.text
    return project


def test_each_cycle_trains_raft_and_only_the_first_refines_the_pose(paper):
    files = ("inputs/raft.pth", f"{RESULTS}/raft_1.pt", f"{RESULTS}/raft_2.pt")
    layers = [
        torch.load(paper.folder / file)["update_block.flow_head.conv2.bias"] for file in files
    ]
    assert len({tuple(layer.tolist()) for layer in layers}) == 3
    jitter = pd.read_csv(paper.folder / TABLE).set_index(["sequence", "cycle"])["accel_mm"]
    assert jitter[SEQUENCE, 0] > jitter[SEQUENCE, 1] == jitter[SEQUENCE, 2]


def test_the_api_finds_the_same_pose_and_flow(paper, monkeypatch):
    monkeypatch.chdir(paper.folder)
    config = paper.config
    sequence = config.pop("sequences")[SEQUENCE]
    del config["dataset"]
    result = flowpose.process_video(
        sequence["video"], estimates=sequence["estimates"], preset="none", **config
    )
    pose = read_pose(f"{RESULTS}/pose_1.h5")
    np.testing.assert_allclose(result.pose.joints_3d, pose.joints_3d, atol=1e-6)
    with open_flows(f"{RESULTS}/flow_2.h5") as flows:
        np.testing.assert_allclose([item.flow for item in result.flows], list(flows), atol=1e-4)


def test_edits_of_other_code_repeat_nothing_of_raft(paper, tmp_path):
    project = paper.copy(tmp_path / "project")
    library = project.folder / LIBRARY
    # Gait, pictures, exports, metrics, MediaPipe's tracker, and our own method with its networks.
    patterns = ["kinematics/*.py", "viz/*.py", "io/exports/*.py", "metrics/*.py"]
    patterns += [
        "pose/estimation/*.py",
        "pose/refinement/*.py",
        "pose/lifting*",
        "pose/foot_network*",
    ]
    patterns += [
        "pose/feet.py",
        "flow/guidance.py",
        "flow/dis.py",
        "stages/adapt_flow.py",
        "api.py",
    ]
    for pattern in patterns:
        files = list(library.glob(pattern))
        assert files, pattern
        for file in files:
            with file.open("ab") as stream:
                stream.write(b"\nEDITED = True\n")
    planned = project.planned()
    assert "score_poses" in planned and not planned.keys() & {*RAFT_RULES, "paper_refine_pose"}
    project.edit(f"{LIBRARY}/paper/adapt.py", "_POINTS_PER_BONE = 22", "_POINTS_PER_BONE = 23")
    assert project.planned()["paper_finetune_raft"] == 2
