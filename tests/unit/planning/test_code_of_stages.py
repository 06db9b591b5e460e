"""The modules whose edits repeat a job with RAFT, or a job that it depends on.

If a list here grows, an edit of the new module repeats hours of work. Add it only if it can
change the result of that stage.
"""

import re
import subprocess
import sys

import pytest
from plans import plan

from flowpose.settings import FlowSettings
from flowpose.settings.flow_kinds import FLOW_KINDS
from planning import networks
from planning.code_digest import SCRIPTS
from planning.dataset import Dataset
from planning.networks import VERSION, digest_training_code

METRO = {"format": "metro", "file": "metro.npz", "keypoints": "dcpose.json"}
CONFIG = {"dataset": "a", "sequences": {"walk": {"video": "walk.mp4", "estimates": METRO}}}

HDF5 = "_utils.streams _utils.rounding geometry.frames storage.hdf5 storage.frames_file"
FLOW_FILE = f"{HDF5} storage.flow_file types.flow"
POSE_FILE = f"""{HDF5} _utils.batches geometry.camera geometry.skeletons geometry.vectors
    geometry.weak_perspective storage.background_flow storage.pose_file types.camera
    types.first_estimate types.flow types.pose"""
RAFT = """_utils.devices flow.network flow.padding flow.tensors flow.weight_files flow.raft.network
    flow.raft.weights"""
INFERENCE = f"""{RAFT} flow.estimator flow.raft.correlation flow.raft.encoders flow.raft.estimator
    flow.raft.parts flow.raft.openvino_estimator flow.raft.torch_estimator types.int8_raft"""
INT8 = "flow.dead_leaves flow.raft.compilation flow.raft.quantization storage.int8_file"
FLOW = f"{FLOW_FILE} {INFERENCE} {INT8} flow.opening geometry.warping"
ADAPTER = "flow.network flow.forward_pass flow.padding flow.tensors"
RAFT_ADAPTER = f"{ADAPTER} flow.raft.network flow.raft.training flow.raft.correlation"
RAFT_ADAPTER += " flow.raft.encoders"
TRAINING = f"flow.finetuning {RAFT_ADAPTER}"
MODULES = {
    "estimate_flow": f"{FLOW} flow.consistency flow.pairs",
    "adapt_flow": f"""{FLOW} {POSE_FILE} flow.crops flow.dis flow.guidance flow.limbs
        geometry.interpolation""",
}
RESULTS = {
    "extract_frames": "frames.h5",
    "assemble_estimates": "pose_0.h5",
    "extract_crops": "crops.h5",
    "estimate_flow": "flow_0.h5",
    "adapt_flow": "flow_1.h5",
    "finetune": "weights_1.pt",
    "refine_pose": "pose_1.h5",
}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "my.py").touch()
    monkeypatch.setattr(networks, "check_networks", lambda *_: None)


def list_modules(stage, **config):
    """The modules of the library in the settings file of a stage's job, without their packages."""
    if stage.startswith("paper_"):
        config |= {"mode": "paper", "finetuning": {"mode": "exact"}}
    elif stage == "finetune":
        config["flow"] = {"adaptation": "finetune"} | config.get("flow", {})
    result = RESULTS[stage.removeprefix("paper_")]
    path = f"results/a/walk/{result}"
    job = plan(CONFIG | config, [path])[path]
    assert job.rule == stage.removeprefix("paper_")
    return name_modules(job.settings["code"])


def name_modules(code):
    files = [file for file in code if file.startswith("flowpose/") and "__init__" not in file]
    return {file.removeprefix("flowpose/").removesuffix(".py").replace("/", ".") for file in files}


@pytest.mark.parametrize("rule", MODULES)
def test_the_modules_of_a_stage_with_raft(rule):
    assert list_modules(rule) == {f"stages.{rule}", *MODULES[rule].split()}


@pytest.mark.parametrize("stage", ["finetune", "paper_finetune"])
def test_few_modules_repeat_a_training_and_each_also_starts_its_job(stage):
    code = digest_training_code(stage, FlowSettings().kind, uses_conda=False)
    assert name_modules(code) == {f"stages.{stage}", *TRAINING.split()} < list_modules(stage)
    assert code["flowpose's VERSION"] == str(VERSION)


def test_the_code_for_int8_does_not_count_in_the_papers_flow():
    assert not set(INT8.split()) & list_modules("estimate_flow", mode="paper")


def test_the_exact_flow_runs_the_code_of_a_training_step():
    assert {"paper.compact_flow", *RAFT_ADAPTER.split()} < list_modules("paper_estimate_flow")


@pytest.mark.parametrize(
    ("model", "adapters"),
    [("my.py:build", {"custom_network"}), ("ptlflow:gma", {"custom_network", "ptlflow_network"})],
)
@pytest.mark.parametrize(
    "stage", ["paper_finetune", "paper_estimate_flow", "finetune", "estimate_flow"]
)
def test_the_adapters_of_another_network_count_in_all_its_jobs(stage, model, adapters):
    modules = list_modules(stage, flow={"model": model, "weights": "a.pt"})
    assert {f"flow.{name}" for name in adapters} <= modules
    assert not [name for name in modules if name.startswith("flow.raft")]


@pytest.mark.parametrize("model", ["raft_large", "my.py:build", "ptlflow:gma"])
def test_the_code_of_a_finetuning_has_no_messages(model):
    """Otherwise a reworded one would repeat the training."""
    kind = FlowSettings(model=model).kind
    codes = (digest_training_code(stage, kind, True) for stage in ("finetune", "paper_finetune"))
    for module in set.union(*map(name_modules, codes)):
        text = (SCRIPTS / "flowpose" / f"{module.replace('.', '/')}.py").read_text()
        assert not re.search(r"^ +(check\(|raise |logging\.)", text, re.MULTILINE), module


def test_the_jobs_before_the_papers_finetuning_use_nothing_of_our_method():
    modules = list_modules("extract_frames", mode="paper") | list_modules("paper_refine_pose")
    modules |= list_modules("assemble_estimates", mode="paper")
    in_2d = {"walk": {"video": "walk.mp4", "estimates": {"pose": {"format": "none"}}}}
    modules |= list_modules("assemble_estimates", mode="paper", sequences=in_2d)
    ours = ("pose.feet", "viz.", "metrics.", "flow.", "exports.", "video.encoding")
    ours += ("pose.estimation.", "pose.refinement.", "pose.camera_motion", "pose.lifting")
    ours += ("pose.joint_regressor", "pose.sparse_flow")
    assert "readers.paper" in modules and not [m for m in modules if m.startswith(ours)]


def test_pictures_and_exports_do_not_reach_our_adaptation_through_the_pose():
    modules = list_modules("refine_pose") | list_modules("extract_crops")
    modules |= list_modules("assemble_estimates")
    late = ("viz.", "exports.", "video.encoding")
    assert "pose.lifting" in modules and not [m for m in modules if m.startswith(late)]


def test_code_that_is_imported_on_demand_counts_where_it_runs():
    dis = list_modules("adapt_flow", flow={"model": "dis"})
    assert "flow.dis" in dis and not [m for m in dis if ".raft" in m]
    mixed = {"flow": {"model": "dis", "crop_model": "raft_large"}}
    assert list_modules("adapt_flow", **mixed) == list_modules("adapt_flow")
    assert not [m for m in list_modules("estimate_flow", **mixed) if ".raft" in m]
    assert "pose.person_crop" in list_modules("extract_frames", crop="person")
    assert "pose.sparse_flow" in list_modules("assemble_estimates")
    lifted = {"walk": {"video": "walk.mp4", "estimates": {"pose": {"format": "none"}}}}
    assert "pose.lifting" in list_modules("assemble_estimates", sequences=lifted)


def test_what_a_digest_leaves_out_is_imported_only_on_demand():
    """Otherwise a job could use it without anybody noticing."""
    stages = ("extract_frames", "assemble_estimates", "estimate_flow", "adapt_flow")
    in_paper = Dataset(CONFIG | {"mode": "paper"}).sequence("walk").unused_modules
    optional = {f"flowpose.flow.{name}" for kind in FLOW_KINDS for name in kind.imported_modules}
    optional |= set(in_paper)
    assert all(SCRIPTS.joinpath(*name.split(".")).with_suffix(".py").exists() for name in optional)
    # The adaptation always imports dense inverse search, and its digest always has it.
    optional.remove("flowpose.flow.dis")
    imports = ", ".join(f"flowpose.stages.{name}" for name in stages)
    code = "import sys, flowpose.flow.opening, flowpose.stages.estimate_flow; "
    code += "assert 'flowpose.flow.dis' not in sys.modules; "
    code += f"import {imports}; print({optional} & set(sys.modules))"
    assert subprocess.check_output([sys.executable, "-c", code], cwd=SCRIPTS) == b"set()\n"
