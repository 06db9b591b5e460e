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

HDF5 = "_utils.streams _utils.rounding geometry.frames io.hdf5 io.frames_file"
FLOW_FILE = f"{HDF5} io.flow_file types.flow"
POSE_FILE = f"""{HDF5} _utils.batches geometry.camera geometry.skeletons geometry.vectors
    geometry.weak_perspective io.background_flow io.pose_file types.camera types.first_estimate
    types.flow types.pose"""
RAFT = "_utils.devices flow.estimator flow.raft.padding flow.raft.weights"
FORWARD_PASS = f"{RAFT} _utils.memory flow.raft.training"
INFERENCE = f"{RAFT} flow.consistency flow.raft.estimation flow.raft.inference geometry.warping"
TRAINING = f"{FORWARD_PASS} flow.raft.finetuning io.loss_file"
MODULES = {
    "paper_finetune_raft": f"{POSE_FILE} {TRAINING} paper.adapt paper.estimate_flow",
    "paper_estimate_flow": f"{FLOW_FILE} {FORWARD_PASS} paper.estimate_flow",
    "estimate_flow": f"{FLOW_FILE} {INFERENCE} flow.pairs",
    "adapt_flow": f"""{FLOW_FILE} {POSE_FILE} {INFERENCE} flow.pairs flow.crops flow.guidance
        flow.limbs flow.raft.adaptation geometry.interpolation""",
    "finetune_raft": f"{FLOW_FILE} {TRAINING} flow.pairs geometry.warping",
}


def list_modules(rule, *kinds, **config):
    """The modules of the library in the digest of a rule, without their packages."""
    sequence, script = Sequence(Dataset(CONFIG | config), "walk"), f"{rule}.py"
    readers = [item.module for item in sequence.formats(*kinds)]
    files = list_code(script, *readers, without=sequence.unused_modules(script))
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
        "kinematics.",
        "viz.",
        "metrics.",
        "flow.",
        "io.exports.",
        "io.video.encoding",
    )
    ours += ("pose.estimation.", "pose.refinement.", "pose.camera.", "pose.lifting")
    ours += ("pose.foot_network", "pose.joint_regressor", "pose.perceptron", "pose.sparse_flow")
    assert "io.readers.paper" in modules and not [m for m in modules if m.startswith(ours)]


def test_gait_pictures_and_exports_do_not_reach_our_adaptation_through_the_pose():
    modules = list_modules("refine_pose") | list_modules("extract_crops")
    modules |= list_modules("assemble_estimates", "pose", "keypoints")
    late = ("kinematics.gait", "kinematics.measures", "viz.", "io.exports.", "io.video.encoding")
    assert "pose.lifting" in modules and not [m for m in modules if m.startswith(late)]


def test_code_that_is_imported_on_demand_counts_where_it_runs():
    dis = list_modules("adapt_flow", flow={"model": "dis"})
    assert {"flow.dis", "flow.dis_adaptation"} <= dis and not [m for m in dis if ".raft" in m]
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
        for module in Sequence(Dataset(CONFIG | config), "walk").unused_modules(f"{name}.py")
    }
    assert all(SCRIPTS.joinpath(*name.split(".")).with_suffix(".py").exists() for name in optional)
    imports = ", ".join(f"flowpose.stages.{name}" for name in stages)
    code = f"import sys, {imports}; print({optional} & set(sys.modules))"
    assert subprocess.check_output([sys.executable, "-c", code], cwd=SCRIPTS) == b"set()\n"
