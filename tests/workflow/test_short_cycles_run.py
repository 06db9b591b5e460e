"""The paper's fast cycles in the workflow: the encoded frames, and the limit of the steps."""

import shutil
import time
from concurrent.futures import ThreadPoolExecutor

import pandas as pd
import pytest
import torch
from toy import CONFIG, PAPER, new_project, write_inputs
from toy_jobs import LAST_CYCLE, without_settings

from flowpose.flow.networks.raft.weights import load_raft
from flowpose.io.storage.flow_file import read_pairs

pytestmark = pytest.mark.release

RESULTS = "results/toy/right/paper/toy.small.fast"
WEIGHTS, FLOW = f"{RESULTS}/paper/weights_2.pt", f"{RESULTS}/paper/flow_2.h5"
# Each of the five frames of a sequence goes through two encoders.
N_ENCODINGS = 10
COUNT = """with open("encoded.txt", "a") as file: file.write("x")
        """
PAUSE = """Path("training").touch()
            while not Path("go on").exists(): __import__("time").sleep(0.1)
            """


def count_encodings(project):
    return len((project.folder / "encoded.txt").read_text())


@pytest.fixture(scope="module")
def finished(tmp_path_factory):
    """Both cycles of one sequence. During its first training, a run of the other one has ended."""
    config = CONFIG | {"methods": [PAPER], "finetunings": {"fast": {"max_steps": 3}}}
    project = new_project(tmp_path_factory.mktemp("short") / "project", config)
    write_inputs(project.folder / "inputs")
    for file, line, addition in (
        ("flowpose/flow/networks/raft/encoders.py", "with self._raft.autocast():", COUNT),
        ("stages/finetune.py", "loss = finetune(", PAUSE),
    ):
        project.edit(f"workflow/scripts/{file}", line, addition + line)
    assert project.snakemake(target="results/toy/right/flows/small/flow_0.h5").ok
    with ThreadPoolExecutor() as pool:
        training = pool.submit(project.snakemake, target=FLOW)
        try:
            while not (training.done() or (project.folder / "training").exists()):
                time.sleep(0.1)
            beside = project.snakemake(target="results/toy/Walking 1/flows/small/flow_0.h5")
        finally:
            (project.folder / "go on").touch()
    for run in (training.result(), beside):
        assert run.ok, run.text
    return project


def test_a_run_beside_a_training_does_not_take_its_encodings(finished):
    assert count_encodings(finished) == 2 * N_ENCODINGS


def test_the_results_are_the_same_if_each_job_encodes_the_frames_itself(finished, project):
    for folder in ("checkpoints", ".cache", "toy/right/flows", "toy/right/paper"):
        shutil.rmtree(project.folder / "results" / folder)
    # Nothing can be written below a file.
    (project.folder / "results/.cache").touch()
    run = project.snakemake(target=FLOW)
    assert run.ok, run.text
    assert count_encodings(project) > count_encodings(finished) + 3 * N_ENCODINGS
    assert (project.folder / WEIGHTS).read_bytes() == (finished.folder / WEIGHTS).read_bytes()
    new, old = (read_pairs(item.folder / FLOW, [3])[3] for item in (project, finished))
    assert (new == old).all()


def test_a_deleted_cache_repeats_no_job(project):
    shutil.rmtree(project.folder / "results/.cache")
    assert project.planned(target=FLOW) == {}
    one_cycle = dict.fromkeys(["refine_pose_paper", *LAST_CYCLE], 1)
    assert project.planned(target=f"{RESULTS}/paper/flow_3.h5") == one_cycle
    project.set("refinements.paper.steps", 5)
    assert without_settings(project.planned(target=FLOW)) == one_cycle


def test_the_limit_counts_and_may_be_zero(project):
    assert len(pd.read_csv(project.folder / RESULTS / "weights_1.loss.csv")) == 3
    project.keep_only("right")
    project.set("finetunings.fast.max_steps", 0)
    run = project.snakemake(target=["results/toy/figure.png", WEIGHTS])
    assert run.ok, run.text
    found = load_raft(project.folder / WEIGHTS, "raft_small")
    expected = load_raft(project.folder / "inputs/raft.pth", "raft_small")
    torch.testing.assert_close(found.state_dict(), expected.state_dict(), rtol=0, atol=0)
