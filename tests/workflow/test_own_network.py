"""docs/how-to/own-network.md: a user's module, a model of ptlflow, and a folder of flows."""

import re
import shlex
from itertools import product

import cv2
import numpy as np
import pandas as pd
import pytest
import torch
import yaml
from toy import CONFIG, ESTIMATES, ROOT, SIDE, WHOLE_FRAMES
from toy_jobs import without_settings

import flowpose
from flowpose.io.storage.flow_file import open_flows, read_pairs

PAGE = (ROOT / "docs/how-to/own-network.md").read_text()
NETWORK, COMPARISON = (
    re.search(f"```{kind}\n(.*?)```", PAGE, re.S)[1] for kind in ("python", "yaml")
)
COMMANDS = re.findall(r"```sh\nsnakemake --cores 2 (.*)\n```", PAGE)
# The toy's videos move by this from one frame that is used to the next, px.
MOTION = [3, -2]
FLOW = "results/toy/right/flows/mine/flow_0.h5"


def pick_flow(keys, method="algorithm: guided"):
    """The arguments that define the flow `mine`, and a method with it."""
    return ["--config", f"flows={{mine: {{{keys}}}}}", f"methods=[{{{method}, flow: mine}}]"]


@pytest.fixture
def demo(project):
    """A project in which one sequence of the toy takes the place of the demo."""
    (project.folder / "my_network.py").write_text(NETWORK)
    config = {name: CONFIG[name] for name in ("dataset", "device", "frames", "refinements")}
    config |= {"trust_inputs": True, **WHOLE_FRAMES}
    estimators = {"estimators": {"mediapipe": ESTIMATES["right"]}}
    config["sequences"] = {"right": CONFIG["sequences"]["right"] | estimators}
    (project.folder / "config" / "config.yaml").write_text(yaml.safe_dump(config))
    project.configfile = None
    return project


@pytest.mark.slow
def test_the_module_of_the_page_is_finetuned_and_its_code_decides_a_rerun(demo):
    target, *arguments = shlex.split(COMMANDS[0])
    run = demo.snakemake(*arguments, target=target)
    assert run.ok, run.text
    assert demo.read_table()["method"].tolist() == ["initial estimate", "paper", "control"]
    results = demo.folder / "results/mine/right"
    flow = read_pairs(results / "flows/matcher/flow_0.h5", [0])[0]
    np.testing.assert_allclose(np.median(flow, (0, 1)), MOTION, atol=1)
    steps = pd.read_csv(results / "paper/mediapipe.matcher.fast/weights_1.loss.csv")
    loss = steps.groupby("epoch")["loss"].mean()
    assert len(steps) == 3 * 4 and loss[3] < loss[1]
    exec(NETWORK, module := {})
    finetuned = flowpose.load(results.parent, trust_code=True)["right"]["paper"].network
    module["build"]().load_state_dict(finetuned.state_dict())

    demo.edit("my_network.py", "def build():", "# A remark.\ndef build():")
    assert demo.planned(*arguments) == {}
    demo.edit("my_network.py", "200 *", "100 *")
    jobs = demo.planned(*arguments)
    # The control's flows are repeated, too, but it has no finetuning.
    assert jobs["estimate_flow"] == jobs["finetune"] == jobs["finetune_again"] == 1
    assert jobs["estimate_finetuned_flow"] == jobs["estimate_finetuned_flow_again"] == 2
    assert "extract_frames" not in jobs


@pytest.mark.slow
def test_a_network_may_import_generated_code_and_listed_files_count(demo):
    """mmcv imports a copy of its config from a temporary folder."""
    (demo.folder / "RAFT/core").mkdir(parents=True)
    (demo.folder / "RAFT/core/blocks.py").touch()
    start = "import shutil, sys, tempfile, torch\nsys.path.append(tempfile.mkdtemp(dir='config'))\n"
    start += "shutil.copy('RAFT/core/blocks.py', sys.path[-1])\nimport blocks\n"
    demo.edit("my_network.py", "import torch\n", start)
    arguments = pick_flow("model: 'my_network.py:build', files: [RAFT]")
    run = demo.snakemake(*arguments, target=FLOW)
    assert run.ok and demo.planned(*arguments, target=FLOW) == {}, run.text
    (demo.folder / "RAFT/core/blocks.py").write_text("WIDTH = 3")
    assert without_settings(demo.planned(*arguments, target=FLOW)) == {"estimate_flow": 1}


@pytest.mark.slow
@pytest.mark.parametrize(("model", "gpus"), [("my_network.py:build", 1), ("dis", 0)])
def test_on_a_cluster_a_network_gets_a_gpu_also_without_a_file_of_weights(demo, model, gpus):
    arguments = ["--profile", "profiles/generic", *pick_flow(f"model: '{model}'"), "device=cuda"]
    run = demo.snakemake("--dry-run", *arguments, target=FLOW)
    resources = re.search(r"rule estimate_flow:\n(?:    .*\n)*?    resources: (.*)", run.text)
    assert f"gpu={gpus}" in resources[1].split(", ")


@pytest.mark.release
def test_the_page_compares_two_networks_by_two_estimators(demo):
    config = yaml.safe_load(COMPARISON) | {"finetunings": CONFIG["finetunings"]}
    # The toy has no person for the tracker, but it has METRO's poses.
    config["estimators"]["tracker"] = ESTIMATES["Walking 1"]
    config["flows"]["raft"] = CONFIG["flows"]["small"]
    config["refinements"] = {"paper-without-flow": {"steps": 20}}
    for method in config["methods"]:
        method["cycles"] = 1
    (demo.folder / "compare.yaml").write_text(yaml.safe_dump(config))
    target, *arguments = shlex.split(COMMANDS[1])
    run = demo.snakemake(*arguments, target=target)
    # The four controls get a flow, but no finetuning.
    assert run.ok and run.jobs()["finetune"] == 4, run.text
    assert run.jobs()["estimate_finetuned_flow"] == 8
    assert run.jobs()["estimate_flow"] == 2
    table = demo.read_table("results/compare/table.csv").sort_values(["estimator", "flow"])
    before, after = (table[table["method"].str.startswith(name)] for name in ("initial", "paper"))
    assert (after["compared_with"] == "without flow, " + after["estimator"]).all()
    # Before, the pose depends only on the estimator, and the flow only on the network.
    assert pd.factorize(before["mpjpe_mm"])[0].tolist() == [0, 0, 1, 1]
    assert pd.factorize(before["epe_px"])[0].tolist() == [0, 1, 0, 1]
    assert after["mpjpe_mm"].nunique() == after["epe_px"].nunique() == 4
    assert (after["mpjpe_mm_difference"].abs() > 0).all()
    tex = (demo.folder / "results/compare/table.tex").read_text()
    for estimator, network in product(("mediapipe", "tracker"), ("raft", "matcher")):
        assert f"paper & {estimator} & {network} & " in tex
    assert "Trajectory error" in tex and "PA-MPJPE" not in tex


@pytest.mark.slow
def test_a_folder_of_flows_is_the_initial_flow_of_our_method(demo):
    arguments = pick_flow("model: 'folder:flows/{sequence}'")
    run = demo.snakemake("-n", *arguments)
    assert not run.ok and "flows.mine.model: flows/right: " in run.text, run.text
    (demo.folder / "flows/right").mkdir(parents=True)
    for t in range(4):
        flow = np.full((SIDE, SIDE, 2), MOTION, np.float32)
        cv2.writeOpticalFlow(str(demo.folder / f"flows/right/{t}.flo"), flow)

    run = demo.snakemake(*arguments)
    assert run.ok and "adapt_flow" not in run.jobs(), run.text
    with open_flows(demo.folder / FLOW) as flows:
        assert (flows[3] == MOTION).all() and flows.precision == ""
    cv2.writeOpticalFlow(str(demo.folder / "flows/right/0.flo"), 2 * flow)
    assert demo.planned(*arguments).keys() >= {"import_flow", "refine_pose"}


@pytest.mark.release
def test_a_model_of_ptlflow_goes_through_the_workflow(demo):
    import ptlflow

    torch.save(ptlflow.get_model("pwcnet").state_dict(), demo.folder / "pwc.pt")
    arguments = pick_flow("model: 'ptlflow:pwcnet', weights: pwc.pt", "algorithm: paper")
    folder = "results/toy/right/paper/mediapipe.mine.fast"
    run = demo.snakemake(
        *arguments, "finetunings={fast: {epochs: 1}}", target=f"{folder}/flow_1.h5"
    )
    # No FutureWarning or the like. flowpose itself may warn, as the weights are random.
    assert run.ok and not re.search(r"xFormers|\wWarning", run.text), run.text
    ptlflow.get_model("pwcnet", ckpt_path=str(demo.folder / folder / "weights_1.pt"))
    named = pick_flow("model: 'ptlflow:pwcnet', weights: things")
    assert demo.planned(*named, target="fetch") == {"fetch_checkpoint": 1, "fetch": 1}
