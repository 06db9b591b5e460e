"""The paper's fast cycles in the workflow: the encoded frames, the step limit, and the API."""

import gc
import shutil
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import torch
from toy import CONFIG, TABLE, new_project, write_inputs

import flowpose
from flowpose.flow.raft.weights import load_raft
from flowpose.storage.flow_file import open_flows

pytestmark = pytest.mark.slow

RESULTS, ENCODINGS = "results/toy/right", "results/toy/.encodings"
SETTINGS = {
    "mode": "paper",
    "frames": CONFIG["frames"],
    "flow": CONFIG["flow"],
    "finetuning": {"max_steps": 3},
    "paper": {"steps": 20},
}


@pytest.fixture(scope="module")
def finished(tmp_path_factory):
    config = CONFIG | SETTINGS | {"sequences": {"right": CONFIG["sequences"]["right"]}}
    project = new_project(tmp_path_factory.mktemp("short") / "project", config)
    write_inputs(project.folder / "inputs")
    # A module has no handlers, so only the jobs delete the folder there.
    messages = project.folder / "workflow/rules/messages.smk"
    text = messages.read_text()
    messages.write_text(text.replace("shutil.rmtree(ENCODINGS, ignore_errors=True)", "pass"))
    assert project.snakemake(target=f"{RESULTS}/weights_2.pt").ok
    n_files = len(list((project.folder / ENCODINGS / "right").iterdir()))
    run = project.snakemake()
    assert run.ok, run.text
    assert n_files > 0 and not list((project.folder / ENCODINGS).iterdir())
    messages.write_text(text)
    return project


def test_the_results_are_the_same_if_each_job_encodes_the_frames_itself(finished, tmp_path):
    project = finished.copy(tmp_path / "project")
    for folder in ("checkpoints", "toy"):
        shutil.rmtree(project.folder / "results" / folder)
    for target in ("flow_0.h5", "weights_1.pt", "flow_1.h5"):
        assert project.snakemake(target=f"{RESULTS}/{target}").ok
        assert not (project.folder / ENCODINGS).exists()
    assert project.snakemake().ok
    for file in (f"{RESULTS}/weights_2.pt", TABLE):
        assert (project.folder / file).read_bytes() == (finished.folder / file).read_bytes()


def test_the_deleted_frames_repeat_no_job(finished, tmp_path):
    project = finished.copy(tmp_path / "project")
    assert project.planned() == {}
    jobs = project.planned("--config", "paper={steps: 5}")
    assert (jobs["finetune"], jobs["estimate_flow"]) == (1, 1)
    assert project.planned("--config", "cycles=3")["estimate_flow"] == 1


def test_the_limit_counts_and_may_be_zero(finished, tmp_path):
    assert len(pd.read_csv(finished.folder / RESULTS / "weights_1.loss.csv")) == 3
    project = finished.copy(tmp_path / "project")
    run = project.snakemake("--config", "finetuning={max_steps: 0}", target=f"{RESULTS}/figure.png")
    assert run.ok and " 0 training steps" in run.text, run.text
    found = load_raft(project.folder / RESULTS / "weights_2.pt", "raft_small")
    expected = load_raft(project.folder / "inputs/raft.pth", "raft_small")
    torch.testing.assert_close(found.state_dict(), expected.state_dict(), rtol=0, atol=0)


def test_the_api_gives_the_same_flow_and_deletes_its_folder(finished, monkeypatch):
    monkeypatch.chdir(finished.folder)
    monkeypatch.setenv("OMP_NUM_THREADS", "1")
    estimates = CONFIG["sequences"]["right"]["estimates"]
    result = flowpose.process_video(
        "inputs/right.avi", preset="none", estimates=estimates, **SETTINGS
    )
    with open_flows(f"{RESULTS}/flow_2.h5") as flows:
        np.testing.assert_allclose([item.flow for item in result.flows], list(flows), atol=1 / 64)
    folder = Path(result.clip.temporary_folder)
    assert len(list(folder.iterdir())) == 2 * len(result.clip.frames)
    del result
    gc.collect()
    assert not folder.exists()
