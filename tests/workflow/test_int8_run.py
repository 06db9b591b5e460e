"""`precision: fast` on a CPU: each checkpoint is compiled once. And RAFT only on the crops."""

from pathlib import Path

import cv2
import numpy as np
import pandas as pd
import pytest

import flowpose
from flowpose.storage.flow_file import open_flows

pytestmark = pytest.mark.slow

WEIGHTS = {"weights": "inputs/raft.pth", "iterations": 2}


def test_each_checkpoint_is_compiled_once(project):
    """All sequences share `flow.weights`. Each of the two has two finetuned checkpoints."""
    config = project.config | {"flow": {"model": "raft_small", "adaptation": "finetune", **WEIGHTS}}
    project.write_config(config)
    assert project.planned()["compile_raft"] == 5
    for variant, n_jobs in (({"iterations": 1}, 1), ({"weights": "inputs/other.pth"}, 2)):
        (project.folder / "inputs/other.pth").touch()
        config["flow"]["adaptation"], config["finetuning"] = "fuse", {}
        project.write_config(config | {"ablation": {"other": {"flow": variant}}})
        assert project.planned(target="ablation")["compile_raft"] == n_jobs


def test_a_variant_with_raft_compiles_it_also_if_the_config_has_none(project):
    """The default of `flow.weights` is also that of the config, which has no model for it."""
    variant = {"flow": {"crop_model": "raft_large"}}
    config = {"flow": {"model": "dis"}, "finetuning": {}, "ablation": {"raft": variant}}
    project.write_config(project.config | config)
    run = project.snakemake("--dry-run", target="ablation")
    assert run.ok and run.jobs()["compile_raft"] == 1, run.text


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
    assert run.ok and run.jobs()["compile_raft"] == 1, run.text

    (log,) = Path("results/logs/int8").glob("compile_raft.*.log")
    assert "times as fast" in log.read_text()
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
    assert "compile_raft" in project.planned(target=target)
