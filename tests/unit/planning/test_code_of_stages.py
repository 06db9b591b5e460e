"""The modules whose edits repeat a job with RAFT, or a job that it depends on.

If a list here grows, an edit of the new module repeats hours of training. Add it only if it can
change the result of that stage.
"""

import subprocess
import sys

import pytest

from planning.code_digest import SCRIPTS, list_code
from planning.dataset import Dataset
from planning.sequence import Sequence

METRO = {"format": "metro", "file": "metro.npz", "keypoints": "dcpose.json"}
CONFIG = {"dataset": "a", "sequences": {"walk": {"video": "walk.mp4", "estimates": METRO}}}

HDF5 = "_utils.streams _utils.rounding geometry.frames storage.hdf5 storage.frames_file"
FLOW_FILE = f"{HDF5} storage.flow_file types.flow"
POSE_FILE = f"""{HDF5} _utils.batches geometry.camera geometry.skeletons geometry.vectors
    geometry.weak_perspective storage.background_flow storage.pose_file types.camera
    types.first_estimate types.flow types.pose"""
RAFT = """_utils.devices flow.network flow.padding flow.tensors flow.weight_files flow.raft.network
    flow.raft.weights"""
INFERENCE = f"""{RAFT} flow.estimator flow.raft.correlation flow.raft.estimator flow.raft.parts
    flow.raft.openvino_estimator flow.raft.torch_estimator storage.int8_file types.int8_raft"""
FLOW = f"{FLOW_FILE} {INFERENCE} flow.opening flow.pairs geometry.warping"
TRAINING = "flow.finetuning flow.schedule flow.raft.training"
MODULES = {
    "paper_finetune_raft": f"{TRAINING} paper.targets",
    "paper_estimate_flow": "flow.raft.training paper.compact_flow",
    "compile_raft": f"""{INFERENCE} _utils.streams flow.dead_leaves flow.raft.quantization
        storage.hdf5""",
    "estimate_flow": f"{FLOW} flow.consistency",
    "adapt_flow": f"""{FLOW} {POSE_FILE} flow.crops flow.dis flow.guidance flow.limbs
        geometry.interpolation""",
    "finetune_raft": TRAINING,
}


def find_unused(sequence, stage):
    """The modules that the digest of a stage leaves out for a sequence."""
    results = [name for name, step in sequence.plan.steps.items() if step.stage == stage]
    if stage in ("extract_frames", "assemble_estimates"):
        return sequence.unused_modules
    return sequence.step(results[0] if results else "flow_0").unused_modules


def list_modules(rule, *kinds, **config):
    """The modules of the library in the digest of a rule, without their packages."""
    sequence, script = Sequence(Dataset(CONFIG | config), "walk"), f"{rule}.py"
    readers = [item.module for item in sequence.formats(*kinds)]
    files = list_code(script, *readers, without=find_unused(sequence, rule))
    return {
        ".".join(path.relative_to(SCRIPTS / "flowpose").with_suffix("").parts)
        for path in files
        if path != SCRIPTS / script and path.name != "__init__.py"
    }


@pytest.mark.parametrize("rule", MODULES)
def test_the_modules_of_a_stage_with_raft(rule):
    assert list_modules(rule) == {f"stages.{rule}", *MODULES[rule].split()}


def test_the_jobs_before_the_papers_finetuning_use_nothing_of_our_method():
    modules = list_modules("extract_frames", mode="paper") | list_modules("paper_refine_pose")
    modules |= list_modules("assemble_estimates", "pose", "keypoints", mode="paper")
    in_2d = {"walk": {"video": "walk.mp4", "estimates": {"pose": {"format": "none"}}}}
    modules |= list_modules("assemble_estimates", "pose", mode="paper", sequences=in_2d)
    ours = (
        "pose.feet",
        "motion.",
        "viz.",
        "metrics.",
        "flow.",
        "exports.",
        "video.encoding",
    )
    ours += ("pose.estimation.", "pose.refinement.", "pose.camera.", "pose.lifting")
    ours += ("pose.foot_network", "pose.joint_regressor", "pose.perceptron", "pose.sparse_flow")
    assert "readers.paper" in modules and not [m for m in modules if m.startswith(ours)]


def test_gait_pictures_and_exports_do_not_reach_our_adaptation_through_the_pose():
    modules = list_modules("refine_pose") | list_modules("extract_crops")
    modules |= list_modules("assemble_estimates", "pose", "keypoints")
    late = ("motion.gait", "motion.measures", "viz.", "exports.", "video.encoding")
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
    optional = {
        module
        for config in ({"mode": "paper"}, {"flow": {"model": "dis"}})
        for name in stages
        for module in find_unused(Sequence(Dataset(CONFIG | config), "walk"), name)
    }
    assert all(SCRIPTS.joinpath(*name.split(".")).with_suffix(".py").exists() for name in optional)
    # The adaptation always imports dense inverse search, and its digest always has it.
    optional.remove("flowpose.flow.dis")
    imports = ", ".join(f"flowpose.stages.{name}" for name in stages)
    code = "import sys, flowpose.flow.opening, flowpose.stages.estimate_flow; "
    code += "assert 'flowpose.flow.dis' not in sys.modules; "
    code += f"import {imports}; print({optional} & set(sys.modules))"
    assert subprocess.check_output([sys.executable, "-c", code], cwd=SCRIPTS) == b"set()\n"
