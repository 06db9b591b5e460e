"""`precision: fast` on a CPU: each checkpoint is compiled once. And RAFT only on the crops."""

import shutil
from pathlib import Path

import cv2
import numpy as np
import pandas as pd
import pytest

import flowpose
from flowpose.storage.flow_file import open_flows

pytestmark = pytest.mark.slow

WEIGHTS = {"weights": "inputs/raft.pth", "iterations": 2}


def test_all_jobs_share_one_compilation_and_a_gpu_needs_none(project):
    flow = {"model": "raft_small", "adaptation": "fuse", **WEIGHTS}
    config = project.config | {"cycles": 1, "flow": flow, "finetuning": {}}
    project.write_config(config | {"device": "cuda"})
    run = project.snakemake(target="results/toy/right/flow_0.h5")
    assert "this job needs a GPU" in run.text and not (project.folder / "results/.int8").exists()

    project.write_config(config)
    run = project.snakemake()
    assert run.ok, run.text
    logs = [path.read_text() for path in project.folder.glob("results/toy/*/logs/*_flow.*.log")]
    assert sum("times as fast" in log for log in logs) == 1
    assert sum("runs in int8" in log for log in logs) == 4
    # It is no input of these jobs.
    shutil.rmtree(project.folder / "results/.int8")
    assert project.planned() == {}


def test_raft_in_int8_on_the_crops_after_dense_inverse_search(project, monkeypatch):
    monkeypatch.chdir(project.folder)
    settings = project.config | {"preset": "none", "cycles": 1, "crop": [8, 4, 112, 120]}
    settings |= {"flow": {"model": "dis", "crop_model": "raft_small", **WEIGHTS}, "finetuning": {}}
    settings["estimates"] = settings.pop("sequences")["right"]["estimates"]
    config = settings | {"video": "inputs/right.avi", "dataset": "int8"}
    project.write_config(config)
    folder = Path("results/int8/right")
    target = f"{folder}/whole_flow/flo"
    run = project.snakemake(target=target)
    assert run.ok, run.text

    del settings["dataset"]
    result = flowpose.process_video("inputs/right.avi", **settings)
    with open_flows(folder / "flow_0.h5") as first, open_flows(folder / "flow_1.h5") as flows:
        assert (first.precision, flows.precision) == ("exact", "fast")
        np.testing.assert_array_equal([item.flow for item in result.flows], list(flows))
        row = pd.read_csv(f"{target}/pixels.csv").iloc[0]
        whole = cv2.readOpticalFlow(f"{target}/{row['file']}")
        assert whole.shape == (128, 128, 2) and (row.x0, row.y0, row.dx, row.dy) == (0, 0, 1, 1)
        np.testing.assert_allclose(whole[14:114, 18:110], flows[0][10:-10, 10:-10], atol=1e-3)

    # A GPU would compute in another precision, but that is no reason to compute it again.
    project.write_config(config | {"device": "cuda"})
    assert project.planned(target=target) == {}
    project.write_config(config | {"flow": config["flow"] | {"iterations": 3}})
    assert project.planned(target=target) == {"adapt_flow": 1, "export_flow": 1}
    with Path("inputs/raft.pth").open("ab") as weights:
        weights.write(b"\0")
    assert "adapt_flow" in project.planned(target=target)
