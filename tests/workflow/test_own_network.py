"""docs/own-network.md: a user's module, a model of ptlflow, and a folder of flows."""

import re
import shlex
from itertools import product

import cv2
import numpy as np
import pandas as pd
import pytest
import torch
import yaml
from toy import CONFIG, ROOT, SIDE

from flowpose.storage.flow_file import read_pairs

PAGE = (ROOT / "docs" / "own-network.md").read_text()
NETWORK, COMPARISON = (
    re.search(f"```{kind}\n(.*?)```", PAGE, re.S)[1] for kind in ("python", "yaml")
)
COMMANDS = re.findall(r"```sh\nsnakemake --cores 2 (.*)\n```", PAGE)
# The toy's videos move by this from one frame that is used to the next, px.
MOTION = [3, -2]


@pytest.fixture
def demo(project):
    """A project in which one sequence of the toy takes the place of the demo."""
    (project.folder / "my_network.py").write_text(NETWORK)
    config = {name: CONFIG[name] for name in ("dataset", "device", "frames")}
    config["sequences"] = {"right": CONFIG["sequences"]["right"]}
    (project.folder / "config" / "config.yaml").write_text(yaml.safe_dump(config))
    project.configfile = None
    return project


def test_the_module_of_the_page_is_finetuned_and_its_code_decides_a_rerun(demo):
    target, *arguments = shlex.split(COMMANDS[0])
    arguments.append("paper={steps: 20}")
    run = demo.snakemake(*arguments, target=target)
    assert run.ok and "24 training steps" in run.text, run.text
    assert set(demo.read_table()["method"]) == {"paper (fast)"}
    results = demo.folder / "results/mine/right"
    flow = read_pairs(results / "flow_0.h5", [0])[0]
    np.testing.assert_allclose(np.median(flow, (0, 1)), MOTION, atol=1)
    loss = pd.read_csv(results / "weights_1.loss.csv").groupby("epoch")["loss"].mean()
    assert loss[3] < loss[1]
    exec(NETWORK, module := {})
    module["build"]().load_state_dict(torch.load(results / "weights_2.pt"))

    demo.edit("my_network.py", "def build():", "# A remark.\ndef build():")
    assert demo.planned(*arguments) == {}
    demo.edit("my_network.py", "200 *", "100 *")
    jobs = demo.planned(*arguments)
    assert (jobs["estimate_flow"], jobs["finetune"]) == (3, 2)
    assert "extract_frames" not in jobs


@pytest.mark.slow
def test_a_file_that_only_the_running_network_can_find_counts(demo):
    (demo.folder / "elsewhere").mkdir()
    (demo.folder / "elsewhere/blocks.py").touch()
    (demo.folder / "folder.txt").write_text("elsewhere")
    imports = "import sys\nsys.path.append(open('folder.txt').read())\nimport blocks\n"
    demo.edit("my_network.py", "import torch\n", f"{imports}import torch\n")
    flow, target = "flow={model: 'my_network.py:build'}", "results/toy/right/flow_0.h5"
    run = demo.snakemake("--config", flow, target=target)
    assert run.ok and demo.planned("--config", flow, target=target) == {}, run.text
    (demo.folder / "elsewhere/blocks.py").write_text("WIDTH = 3")
    run = demo.snakemake("--dry-run", "--config", flow, target=target)
    assert "elsewhere/blocks.py changed: 1 job" in run.text


@pytest.mark.parametrize(("model", "partition"), [("my_network.py:build", "gpu"), ("dis", "cpu")])
def test_on_a_cluster_a_network_gets_a_gpu_also_without_a_file_of_weights(demo, model, partition):
    arguments = ["--profile", "profiles/slurm", "--config", f"flow={{model: '{model}'}}"]
    run = demo.snakemake("--dry-run", *arguments, target="results/toy/right/flow_0.h5")
    resources = re.search(r"rule estimate_flow:\n(?:    .*\n)*?    resources: (.*)", run.text)
    assert f"slurm_partition={partition}" in resources[1]


@pytest.mark.slow
def test_the_page_compares_two_networks_by_two_estimators(demo):
    raft = {name: value for name, value in CONFIG["flow"].items() if name != "adaptation"}
    # The toy has no person for the tracker, but it has METRO's poses.
    comparison = COMPARISON.replace("null", "{format: metro, file: inputs/metro.npz}")
    shorter = {"flow": raft, "cycles": 1, "finetuning": {"epochs": 1}, "paper": {"steps": 20}}
    (demo.folder / "compare.yaml").write_text(comparison + yaml.safe_dump(shorter))
    target, *arguments = shlex.split(COMMANDS[1])
    run = demo.snakemake(*arguments, target=target)
    assert run.ok and run.jobs()["finetune"] == 4, run.text
    assert run.jobs()["estimate_flow"] == 2 + 4
    table = pd.read_csv(demo.folder / "results/compare/ablation.csv", index_col="variant")
    control, table = table.loc["without flow"], table.drop("without flow")
    before, after = table.iloc[::2], table.iloc[1::2]
    assert after["compared_with"].tolist() == before.index.tolist()
    # Before, the pose depends only on the estimator, and the flow only on the network.
    assert pd.factorize(before["mpjpe_mm"])[0].tolist() == [0, 0, 1, 1]
    assert pd.factorize(before["epe_px"])[0].tolist() == [0, 1, 0, 1]
    assert after["epe_px_before"].tolist() == before["epe_px"].tolist()
    assert after["mpjpe_mm"].nunique() == after["epe_px"].nunique() == 4
    assert np.isnan(control["epe_px"]) and control["mpjpe_mm"] not in table["mpjpe_mm"].tolist()
    tex = (demo.folder / "results/compare/ablation.tex").read_text()
    for network, estimator in product(("RAFT-small", "Matcher"), ("MediaPipe", "our tracker")):
        assert f"paper (fast) &  & {network} & {estimator} & " in tex
    assert "Trajectory error" in tex and "PA-MPJPE" not in tex


@pytest.mark.slow
def test_a_folder_of_flows_is_the_first_flow_of_both_methods(demo):
    arguments = ["--config", "flow={model: 'folder:flows/{sequence}'}"]
    run = demo.snakemake("-n", *arguments, "dataset=files")
    assert not run.ok and "flow.model: flows/right: no such file or folder" in run.text, run.text
    (demo.folder / "flows/right").mkdir(parents=True)
    for t in range(4):
        flow = np.full((SIDE, SIDE, 2), MOTION, np.float32)
        cv2.writeOpticalFlow(str(demo.folder / f"flows/right/{t}.flo"), flow)

    run = demo.snakemake(*arguments)
    assert run.ok and "adapt_flow" not in run.jobs(), run.text
    assert (read_pairs(demo.folder / "results/toy/right/flow_0.h5", [3])[3] == MOTION).all()
    assert demo.planned(*arguments, "mode=paper", "cycles=0", "dataset=a")["import_flow"] == 1
    cv2.writeOpticalFlow(str(demo.folder / "flows/right/0.flo"), 2 * flow)
    assert demo.planned(*arguments).keys() >= {"import_flow", "refine_pose"}


@pytest.mark.slow
def test_a_model_of_ptlflow_goes_through_the_workflow(demo):
    import ptlflow

    torch.save(ptlflow.get_model("pwcnet").state_dict(), demo.folder / "pwc.pt")
    flow = "flow={model: 'ptlflow:pwcnet', weights: pwc.pt}"
    run = demo.snakemake("--config", flow, "mode=paper", "cycles=1", "finetuning={epochs: 1}")
    assert run.ok and "xFormers" not in run.text and "Warning" not in run.text, run.text
    ptlflow.get_model("pwcnet", ckpt_path=str(demo.folder / "results/toy/right/weights_1.pt"))
    named = "flow={model: 'ptlflow:pwcnet', weights: things}"
    assert demo.planned("--config", named, target="fetch") == {"fetch_checkpoint": 1, "fetch": 1}
