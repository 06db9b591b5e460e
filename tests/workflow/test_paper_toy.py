"""A real run of the paper's method, and when its training is reused."""

import json
import re
import shutil

import cv2
import h5py
import numpy as np
import pandas as pd
import pytest
import torch
from code_edits import append_code
from toy import CONFIG, PAPER, SEQUENCES, TABLE, new_project, write_inputs

import flowpose
from flowpose.io.storage.flow_file import open_flows

LIBRARY = "workflow/scripts/flowpose"
SEQUENCE = "Walking 1"
RESULTS = f"results/toy/{SEQUENCE}/paper/toy.small.fast"
ROWS = ["initial estimate", "paper, 1 cycle", "paper, 2 cycles"]


@pytest.fixture(scope="module")
def paper(finished, tmp_path_factory):
    """The toy's sequence of METRO and DCPose."""
    project = finished.copy(tmp_path_factory.mktemp("paper") / "project")
    project.set("methods", [PAPER | {"cycles": [1, 2]}])
    project.keep_only(SEQUENCE)
    run = project.snakemake()
    assert run.ok, run.text
    return project


def test_each_cycle_trains_the_network_and_only_the_first_refines_the_pose(paper):
    files = ("inputs/raft.pth", f"{RESULTS}/weights_1.pt", f"{RESULTS}/paper/weights_2.pt")
    layers = [
        torch.load(paper.folder / file)["update_block.flow_head.conv2.bias"] for file in files
    ]
    assert len({tuple(layer.tolist()) for layer in layers}) == 3
    initial, once, twice = paper.read_table().set_index("method").loc[ROWS, "accel_mm"]
    assert initial > once == twice
    for file in ("weights_1.h5", "paper/weights_2.h5"):
        with h5py.File(paper.folder / RESULTS / file) as h5:
            # One epoch has a step for each pair of frames.
            assert h5["loss"].size == 4


@pytest.mark.slow
def test_earlier_steps_that_give_the_same_arrays_repeat_no_training(paper, tmp_path):
    project, flow = paper.copy(tmp_path / "project"), f"{RESULTS}/flow_1.h5"
    append_code(project.folder / LIBRARY / "io/storage/hdf5.py", "_CHUNK_BYTES //= 2")
    run = project.snakemake()
    assert run.ok and run.jobs()["extract_frames"] == 1, run.text
    assert run.text.count("reusing") == 2
    assert (project.folder / SEQUENCES).read_text() == (paper.folder / SEQUENCES).read_text()
    with open_flows(paper.folder / flow) as before, open_flows(project.folder / flow) as after:
        np.testing.assert_array_equal(list(after), list(before))


@pytest.mark.slow
def test_a_new_term_with_the_weight_0_repeats_no_training(paper, tmp_path):
    project, target = paper.copy(tmp_path / "project"), f"{RESULTS}/paper/weights_2.pt"
    (project.folder / "my.py").write_text("from order import N\nterm = lambda x, *_: x.diff(N, 0)")
    (project.folder / "order.py").write_text("N = 2")
    project.set("refinements.paper.terms", {"mine": {"function": "my.py:term", "weight": 0}})
    run = project.snakemake(target=target)
    assert run.ok and run.jobs()["refine_pose_paper"] == 1 and "reusing" in run.text, run.text
    before, after = (list(item.folder.rglob("*.checkpoint")) for item in (paper, project))
    assert len(after) == len(before)
    assert (project.folder / target).read_bytes() == (paper.folder / target).read_bytes()
    (project.folder / "order.py").write_text("N = 1")
    assert project.planned(target=target) == run.jobs()


@pytest.mark.slow
def test_a_wrong_term_stops_a_finetuning_but_does_not_repeat_one(paper, tmp_path):
    project, target = paper.copy(tmp_path / "project"), f"{RESULTS}/weights_1.pt"
    (project.folder / "my.py").write_text("def term(joints): return joints")
    project.set("refinements.paper.terms", {"mine": {"function": "my.py:term", "weight": 1}})
    assert not project.planned(target=target)
    (project.folder / target).unlink()
    shutil.rmtree(project.folder / "results/checkpoints")
    run = project.snakemake(target=target)
    assert not run.ok and re.search(r"terms.mine: my.py:term: .* joints .*joints_3d", run.text)
    assert not list(project.folder.rglob("*.checkpoint"))


@pytest.mark.slow
def test_another_refined_pose_repeats_only_the_second_training(paper, tmp_path):
    project, target = paper.copy(tmp_path / "project"), f"{RESULTS}/paper/weights_2.pt"
    project.set("refinements.paper.steps", 10)
    run = project.snakemake(target=target)
    assert run.ok and "finetune" not in run.jobs(), run.text
    before, after = (torch.load(item.folder / target) for item in (paper, project))
    assert not all(torch.equal(before[name], after[name]) for name in before)


@pytest.mark.slow
def test_a_finetuning_that_diverges_costs_no_earlier_training(paper, tmp_path):
    project, target = paper.copy(tmp_path / "project"), f"{RESULTS}/weights_1.pt"
    run = project.snakemake("--config", "finetunings={fast: {learning_rate: 1e30}}")
    assert not run.ok and "finetuning.learning_rate" in run.text
    losses = pd.read_csv(project.folder / RESULTS / "weights_1.loss.csv")
    assert not np.isfinite(losses["loss"].iloc[-1])
    assert "reusing" in project.snakemake(target=target).text
    assert (project.folder / target).read_bytes() == (paper.folder / target).read_bytes()


@pytest.mark.slow
def test_the_table_has_the_means_over_all_frames_that_the_authors_print(tmp_path):
    methods = [PAPER | {"flow": "dis", "finetuning": "none"}]
    config = CONFIG | {"methods": methods, "metrics": ["mpjpe_reference", "epe_reference"]}
    project = new_project(tmp_path / "project", config)
    write_inputs(project.folder / "inputs")
    project.set(f"sequences.{SEQUENCE}.frames.count", 3)
    run = project.snakemake()
    assert run.ok, run.text
    table = project.read_table().set_index(["sequence", "method"])
    short, long = table.loc[SEQUENCE], table.loc["right"]
    mpjpe = (3 * short["mpjpe_reference"] + 5 * long["mpjpe_reference"]) / 8
    epe = (2 * short["epe_reference"] + 4 * long["epe_reference"]) / 6
    expected = np.column_stack([mpjpe, epe])
    summary = project.read_table("results/toy/table.csv")
    np.testing.assert_allclose(
        summary[["mpjpe_reference_pooled", "epe_reference_pooled"]], expected, 1e-5
    )
    assert abs(mpjpe["initial estimate"] - summary.loc[0, "mpjpe_reference"]) > 0.05
    text = (project.folder / "results/table.md").read_text()
    # They are in the second section.
    printed = text.split("\n# ")[1]
    numbers = list(map(float, re.findall(r"\d+\.\d+", printed)))
    assert numbers == pytest.approx(expected.ravel(), abs=0.006)


@pytest.mark.slow
def test_the_initial_estimate_alone_keeps_its_errors(paper, tmp_path):
    project = paper.copy(tmp_path / "project")
    before = project.read_table().query("algorithm == 'initial'")
    shutil.rmtree(project.folder / RESULTS)
    project.set("methods", [PAPER | {"algorithm": "initial"}])
    run = project.snakemake(target="all")
    assert run.ok and not (project.folder / RESULTS).exists(), run.text
    pd.testing.assert_frame_equal(project.read_table().dropna(axis=1), before.dropna(axis=1))


@pytest.mark.slow
def test_a_sweep_with_seeds_computes_only_what_is_new(paper, tmp_path):
    project = paper.copy(tmp_path / "project")
    project.set("methods", [PAPER | {"cycles": 1}])
    project.set("finetunings.fast", {"epochs": 1, "learning_rate": [2.5e-4, 1e-3], "seed": [0, 1]})
    run = project.snakemake(target=["results/table.csv", "results/toy/sweep.png"])
    assert run.ok and run.jobs()["finetune"] == 3 and "reusing" not in run.text, run.text
    errors = project.read_table().set_index(["finetuning.learning_rate", "seed"])["epe_px"]
    before = paper.read_table().set_index("method")["epe_px"]
    assert errors[2.5e-4, 0] == before["paper, 1 cycle"] and errors.nunique() == 1 + 4
    with h5py.File(project.folder / RESULTS / "flow_1.h5") as h5:
        finetuning = json.loads(h5.attrs["parameters"])["finetunings/fast"]
    assert (finetuning["learning_rate"], finetuning["seed"]) == (2.5e-4, 0)

    project.set("finetunings.fast", {"epochs": 1, "learning_rate": 1e-3, "seed": 1})
    run = project.snakemake(target="results/table.csv")
    assert run.ok and run.text.count("reusing") == 1, run.text
    assert project.read_table()["epe_px"].iloc[-1] == errors[1e-3, 1]
    assert (project.folder / "results/toy/outdated/sweep.pdf").exists()


OWN_TARGET = """import numpy as np

def target(initial_flow, frame_number, sequence):
    return np.zeros_like(initial_flow) + np.load(f"motions/{sequence}.npy")[frame_number]
"""


@pytest.mark.slow
def test_own_functions_are_trained_shown_and_repeated_only_for_their_rows(paper, tmp_path):
    project = paper.copy(tmp_path / "project")
    (project.folder / "motions").mkdir()
    np.save(motions := project.folder / f"motions/{SEQUENCE}.npy", np.full((99, 2), [0, 300.0]))
    (project.folder / "my_target.py").write_text(OWN_TARGET)
    (project.folder / "my_term.py").write_text(
        "term = lambda frame, warped_frame: warped_frame - frame"
    )
    target = {"function": "my_target.py:target", "files": ["motions"]}
    terms = {"colours": {"function": "my_term.py:term", "weight": [0, 2]}}
    project.set("finetunings.own", {"epochs": 1, "target": target})
    project.set("finetunings.fast.terms", terms)
    rows = [PAPER | {"cycles": 1}, PAPER | {"name": "own", "finetuning": "own", "cycles": 1}]
    drawn = PAPER | {"name": "drawn", "algorithm": "drawn-paper", "finetuning": "own", "cycles": 2}
    project.set("methods", [*rows, drawn])
    targets = [TABLE, "results/toy/cycles.png"]
    run = project.snakemake(target=targets, render=True)
    # The weight 0 is the finetuning without the term.
    assert run.ok and run.text.count("reusing") == 1, run.text

    results = flowpose.load(project.folder / "results/toy")[SEQUENCE]
    own, fitted = results["own"], results["paper, terms.colours.weight 2.0"]
    assert own.losses[0].min() > 100
    assert "photometric_error" not in fitted.scores and own.scores["photometric_error"] > 0
    again = flowpose.evaluate(fitted.clip, fitted.pose, flows=fitted.flows)["photometric_error"]
    assert again.isna().tolist() == [False, True]
    # A flow straight down is yellow, and fills a whole panel.
    blue, green, red = np.moveaxis(cv2.imread(project.folder / targets[1]), -1, 0)
    assert np.mean((red > 240) & (green > 200) & (blue < 60)) > 0.02

    joints, flow = own.pose.joints_2d, results["drawn"].flows[0]
    assert np.array_equal(results["drawn"].pose.joints_2d, joints)
    x, y = np.rint(knee := joints[0, 1]).astype(int)
    np.testing.assert_allclose(flow[y, x], joints[1, 1] - knee, atol=0.3)

    project.edit("my_term.py", "warped_frame - frame", "frame - warped_frame")
    assert project.planned()["finetune"] == 1
    np.save(motions, np.zeros((99, 2)))
    assert project.planned()["finetune"] == 2
    run = project.snakemake(target=f"results/toy/{SEQUENCE}/paper/toy.small.own/weights_1.pt")
    assert run.ok and "reusing" not in run.text, run.text
