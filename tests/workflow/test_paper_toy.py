"""A real run of the paper's method, and when its training is reused."""

import re
import shutil

import h5py
import numpy as np
import pandas as pd
import pytest
import torch
from test_cost import KEEP_NOTHING, read_cost
from toy import NETWORK_RULES, PAPER_CONFIG, TABLE, new_project, write_inputs

import flowpose
from flowpose.storage.flow_file import open_flows
from flowpose.storage.pose_file import read_pose

LIBRARY = "workflow/scripts/flowpose"
SEQUENCE = "Walking 1"
RESULTS = f"results/toy/{SEQUENCE}"


@pytest.fixture(scope="module")
def paper(tmp_path_factory):
    """The toy's sequence of METRO and DCPose."""
    project = new_project(tmp_path_factory.mktemp("paper") / "project", PAPER_CONFIG)
    write_inputs(project.folder / "inputs")
    project.keep_only(SEQUENCE)
    run = project.snakemake()
    assert run.ok, run.text
    return project


@pytest.mark.slow
def test_jobs_in_processes_of_their_own_give_the_same_pose(paper, tmp_path):
    project, target = paper.copy(tmp_path / "project"), f"{RESULTS}/pose_1.h5"
    shutil.rmtree(project.folder / "results")
    run = project.snakemake(target=target, fork_jobs=False)
    assert run.ok, run.text
    own, forked = (read_pose(item.folder / target).joints_3d for item in (project, paper))
    np.testing.assert_allclose(own, forked, atol=1e-6)


def test_each_cycle_trains_the_network_and_only_the_first_refines_the_pose(paper):
    files = ("inputs/raft.pth", f"{RESULTS}/weights_1.pt", f"{RESULTS}/weights_2.pt")
    layers = [
        torch.load(paper.folder / file)["update_block.flow_head.conv2.bias"] for file in files
    ]
    assert len({tuple(layer.tolist()) for layer in layers}) == 3
    jitter = paper.read_table().set_index(["sequence", "cycle"])["accel_mm"]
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
    network = flowpose.finetune(result.clip, result.clip.pose)
    torch.testing.assert_close(
        network.state_dict(), torch.load(f"{RESULTS}/weights_1.pt"), check_stride=False
    )
    with pytest.raises(flowpose.InputError, match="teacher: expected a pose with mode: paper"):
        flowpose.finetune(result.clip, result.flows)
    np.testing.assert_allclose(result.pose.joints_3d, pose.joints_3d, atol=1e-6)
    with open_flows(f"{RESULTS}/flow_2.h5") as flows:
        np.testing.assert_allclose([item.flow for item in result.flows], list(flows), atol=1e-4)


def test_earlier_steps_that_give_the_same_arrays_repeat_no_training(paper, tmp_path):
    project, flow = paper.copy(tmp_path / "project"), f"{RESULTS}/flow_1.h5"
    project.edit(f"{LIBRARY}/storage/hdf5.py", "no such dataset", "the dataset is missing")
    run = project.snakemake()
    assert run.ok and run.jobs()["extract_frames"] == 1, run.text
    assert run.text.count("reusing checkpoint") == 2
    assert (project.folder / TABLE).read_text() == (paper.folder / TABLE).read_text()
    with open_flows(paper.folder / flow) as before, open_flows(project.folder / flow) as after:
        np.testing.assert_array_equal(list(after), list(before))


def test_another_pose_repeats_the_training_of_the_second_finetuning(paper, tmp_path):
    project = paper.copy(tmp_path / "project")
    run = project.snakemake("--config", "paper={steps: 2}", target=f"{RESULTS}/weights_2.pt")
    assert run.jobs()["finetune"] == 1 and "reusing checkpoint" not in run.text


@pytest.mark.slow
def test_other_bones_repeat_the_training(paper, tmp_path):
    """The joints, and the code of the loop and the network, stay the same."""
    project = paper.copy(tmp_path / "project")
    file = project.folder / LIBRARY / "geometry/skeletons.py"
    file.write_text(f"{file.read_text()}\nFLOW_BONES = FLOW_BONES[:4]\n")
    run = project.snakemake(target=f"{RESULTS}/weights_1.pt")
    assert run.ok and run.jobs()["finetune"] == 1 and "reusing checkpoint" not in run.text


@pytest.mark.slow
def test_a_finetuning_that_diverges_costs_no_earlier_training(paper, tmp_path):
    project, target = paper.copy(tmp_path / "project"), f"{RESULTS}/weights_1.pt"
    run = project.snakemake("--config", "finetuning={learning_rate: 1e30}")
    assert not run.ok and "the training has diverged" in run.text
    losses = pd.read_csv(project.folder / RESULTS / "weights_1.loss.csv")
    assert not np.isfinite(losses["loss"].iloc[-1])
    assert "reusing checkpoint" in project.snakemake(target=target).text
    assert (project.folder / target).read_bytes() == (paper.folder / target).read_bytes()


@pytest.fixture(scope="module")
def lean(tmp_path_factory):
    """Both sequences with `keep` off, and with made-up published numbers. One has fewer frames."""
    config = PAPER_CONFIG | {"published": {"mpjpe_mm": [11, 22], "epe_px": [3.3, 4.4, 5.5]}}
    # Such frames are kept in any case.
    config["frames"] = config["frames"] | {"jpeg": True}
    project = new_project(tmp_path_factory.mktemp("lean") / "project", config)
    write_inputs(project.folder / "inputs")
    config = project.config
    config["sequences"][SEQUENCE]["frames"] = {"count": 3}
    project.write_config(config)
    run = project.snakemake("--config", KEEP_NOTHING)
    assert run.ok, run.text
    return project, run


@pytest.mark.slow
def test_the_announced_steps_are_taken(lean):
    project, run = lean
    losses = [h5py.File(path)["loss"] for path in project.folder.glob("results/toy/*/weights_?.h5")]
    assert read_cost(run.text)[0] == sum(loss.size for loss in losses) == 2 * (2 + 4)


@pytest.mark.slow
def test_with_keep_off_another_weight_does_not_repeat_the_first_finetuning(lean, tmp_path):
    """The deleted flows are made again, but the weights come from the checkpoint."""
    project = lean[0].copy(tmp_path / "project")
    assert not list(project.folder.glob("results/toy/*/flow_?.h5"))
    assert project.planned("--config", KEEP_NOTHING) == {}
    folder = project.folder / "results/toy/right"
    weights = (folder / "weights_1.pt").read_bytes()
    changes = KEEP_NOTHING, "paper={weights: {flow: 1}}"
    run = project.snakemake("--config", *changes, target="results/toy/right/weights_2.pt")
    assert run.ok, run.text
    assert "reusing checkpoint" in (folder / "logs/finetune.1.log").read_text()
    assert "reusing checkpoint" not in (folder / "logs/finetune.2.log").read_text()
    assert (folder / "weights_1.pt").read_bytes() == weights


@pytest.mark.slow
def test_the_table_begins_with_the_five_numbers_of_the_authors(lean):
    project, _ = lean
    table = project.read_table().set_index(["sequence", "cycle"])
    short, long = table.loc[SEQUENCE], table.loc["right"]
    mpjpe = (3 * short["mpjpe_mm"] + 5 * long["mpjpe_mm"]) / 8
    epe = (2 * short["epe_reference"] + 4 * long["epe_reference"]) / 6
    summary = project.read_table("results/toy/summary.csv")
    pooled = summary[["mpjpe_mm_pooled", "epe_reference_pooled"]]
    np.testing.assert_allclose(pooled, np.column_stack([mpjpe, epe]), rtol=1e-5)
    assert abs(mpjpe[0] - summary.loc[0, "mpjpe_mm"]) > 0.05
    text = (project.folder / "results/table.md").read_text()
    ours, published = (re.findall(r"\d+\.\d+", line) for line in text.splitlines()[4:6])
    assert list(map(float, ours)) == pytest.approx([mpjpe[0], mpjpe[2], *epe], abs=0.006)
    assert published == ["11.00", "22.00", "3.300", "4.400", "5.500"]
    assert text.index("EPE, cycle 2") < text.index("# Main errors")
    assert "EPE at the joints" not in text


@pytest.mark.slow
def test_without_cycles_nothing_is_finetuned(paper, tmp_path):
    project = paper.copy(tmp_path / "project")
    before = project.read_table().query("cycle == 0").reset_index(drop=True)
    run = project.snakemake("--config", "cycles=0", target="all")
    assert run.ok and not run.jobs().keys() & {*NETWORK_RULES, "refine_pose"}, run.text
    pd.testing.assert_frame_equal(project.read_table(), before)
