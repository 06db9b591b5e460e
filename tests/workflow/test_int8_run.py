"""`precision: int8` on a CPU: each checkpoint is compiled once. And RAFT only on the crops."""

import re
import shutil
from pathlib import Path

import cv2
import numpy as np
import pandas as pd
import pytest
from toy import CONFIG, ESTIMATES, GUIDED, PAPER
from toy_jobs import without_settings

import flowpose
from flowpose.io.storage.flow_file import open_flows

pytestmark = pytest.mark.release

INT8 = CONFIG["flows"]["small"] | {"precision": "int8"}


def test_all_jobs_share_one_compilation_and_a_gpu_needs_none(project):
    config = project.config | {"flows": {"small": INT8}, "methods": [GUIDED]}
    cache = project.folder / "results/.cache/int8"
    project.write_config(config | {"device": "cuda"})
    run = project.snakemake(target="results/toy/right/flows/small/flow_0.h5")
    assert re.search("estimate_flow right.*GPU", run.text) and not cache.exists()

    project.write_config(config)
    flows = [f"results/toy/{name}/guided/toy.small.guided/small/flow_1.h5" for name in ESTIMATES]
    run = project.snakemake(target=flows)
    assert run.ok, run.text
    logs = [path.read_text() for path in project.folder.glob("results/toy/*/logs/*_flow.*.log")]
    assert sum(bool(re.search(r"int8.*\d px", log)) for log in logs) == 1
    assert sum("in int8" in log for log in logs) == 4
    # It is no input of these jobs.
    shutil.rmtree(cache)
    assert project.planned(target=flows) == {}


def test_raft_in_int8_on_the_crops_after_dense_inverse_search(project, monkeypatch):
    monkeypatch.chdir(project.folder)
    project.keep_only("right")
    settings = {"crop": [8, 4, 112, 120], "frames": CONFIG["frames"] | {"max_side": None}}
    config = project.config | settings | {"flows": {"small": INT8}}
    config["methods"] = [GUIDED | {"flow": "dis", "crop_flow": "small"}]
    project.write_config(config)
    folder = Path("results/toy/right")
    target = f"{folder}/flow/flo"
    run = project.snakemake(target=target)
    assert run.ok, run.text

    # The toy's joints are random.
    settings["trust_inputs"] = True
    clip = flowpose.Clip.from_video("inputs/right.avi", estimator=ESTIMATES["right"], **settings)
    dis = flowpose.steps.estimate_flow(clip)
    pose = flowpose.refine_pose(clip, dis)
    adapted = flowpose.steps.adapt_flow(clip, dis, pose, crop_flow=INT8, device="cpu")
    with (
        open_flows(folder / "flows/dis/flow_0.h5") as initial,
        open_flows(folder / "guided/toy.dis.guided/small/flow_1.h5") as flows,
    ):
        assert (initial.precision, flows.precision) == ("", "int8")
        np.testing.assert_array_equal(adapted, list(flows))
        row = pd.read_csv(f"{target}/pixels.csv").iloc[0]
        exported = cv2.readOpticalFlow(f"{target}/{row['file']}")
        assert (row.x0, row.y0, row.dx, row.dy) == (8, 4, 1, 1)
        np.testing.assert_allclose(exported, flows[0], atol=1e-3)

    # A GPU would compute in another precision, but that is no reason to compute it again.
    project.write_config(config | {"device": "cuda"})
    assert project.planned(target=target) == {}
    project.write_config(config | {"flows": {"small": INT8 | {"iterations": 3}}})
    jobs = {"adapt_flow": 1, "check_export_folder": 1, "export_flow": 1}
    assert without_settings(project.planned(target=target)) == jobs
    project.write_config(config)
    with Path("inputs/raft.pth").open("ab") as weights:
        weights.write(b"\0")
    assert "adapt_flow" in project.planned(target=target)


def test_later_flows_record_int8_if_it_has_run(project):
    methods = [PAPER | {"cycles": 1}, GUIDED | {"crop_flow": "dis"}]
    project.write_config(project.config | {"flows": {"small": INT8}, "methods": methods})
    folders = "paper/toy.small.fast", "guided/toy.small.guided/dis"
    files = [f"results/toy/right/{folder}/flow_1.h5" for folder in folders]
    run = project.snakemake(target=files)
    assert run.ok, run.text
    for file in files:
        with open_flows(project.folder / file) as flows:
            assert flows.precision == "int8"
