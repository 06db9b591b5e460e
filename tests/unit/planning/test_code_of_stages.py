"""The modules whose edits repeat a job with a network, or a job that it depends on.

If a list here grows, an edit of the new module repeats hours of work. Add it only if it can
change the result of that stage.
"""

import subprocess
import sys

import pytest

from flowpose.people.writers import POSE_WRITERS
from flowpose.settings import FlowSettings
from planning.code_digest import SCRIPTS, digest_code
from planning.networks import digest_library_code
from planning.origin import digest_algorithm


def within(package, names):
    return " ".join(f"{package}.{name}" for name in names.split())


NETWORK = "_utils.devices _utils.memory _utils.streams flow.estimator " + within(
    "flow.networks", "disk_cache forward_pass network padding tensors weight_files"
)
RAFT = f"{NETWORK} " + within(
    "flow.networks.raft",
    "correlation encoders estimator network parts recomputation torch_estimator training weights",
)
INT8 = f"{RAFT} " + within(
    "flow.networks.int8", "cache compilation compiled dead_leaves estimator quantization"
)
POSE = """_utils.batches _utils.rounding geometry.camera geometry.frames geometry.skeletons
    geometry.vectors geometry.weak_perspective types.camera types.pose"""
POSE_FILE = f"{POSE} io.storage.background_flow io.storage.pose_file types.initial_estimate"
FLOW_FILE = """_utils.rounding geometry.frames io.storage.flow_file io.storage.frames_file
    io.storage.hdf5 types.flow"""
FLOW = f"{FLOW_FILE} {INT8} flow.dis flow.networks.opening geometry.warping"
TRAINING = f"{NETWORK} {POSE} paper.targets stages.finetune " + within(
    "paper.training", "checkpoints finetuning loss_log schedule"
)
ADAPTATION = within(
    "guided.adaptation",
    "candidates crops edges features fusion guidance image_fusion limbs person_fusion",
)
VIDEO = within("io.video", "decoding file_names image_array image_folder source")
MODULES = {
    "estimate_flow": f"{FLOW} flow.consistency",
    "adapt_flow": f"{FLOW} {POSE_FILE} {ADAPTATION} {VIDEO} geometry.interpolation _utils.loading",
    "finetune": f"{TRAINING} {FLOW_FILE} {POSE_FILE} stages._fingerprint io.storage.loss_file",
    "estimate_finetuned_flow": f"""{NETWORK} {FLOW_FILE} {POSE_FILE} flow.consistency
        geometry.warping paper.near_person stages.estimate_flow""",
}


def name_modules(code):
    files = [file for file in code if file.startswith("flowpose/") and "__init__" not in file]
    return {file.removeprefix("flowpose/").removesuffix(".py").replace("/", ".") for file in files}


def list_modules(*scripts):
    paths = [next(SCRIPTS.glob(f"*/{script}.py")) for script in scripts]
    return set().union(*(name_modules(digest_code(str(path))) for path in paths))


def list_modules_of_flow(**keys):
    return name_modules(digest_library_code(FlowSettings(**keys), uses_conda=True))


@pytest.mark.parametrize("script", MODULES)
def test_the_modules_of_a_stage_with_a_network(script):
    assert list_modules(script) == {f"stages.{script}", *MODULES[script].split()}


def test_the_modules_that_repeat_no_training():
    code = digest_code("paper/finetune.py") | digest_library_code(FlowSettings(), uses_conda=True)
    hardware = "_utils.devices _utils.memory flow.networks.disk_cache"
    files = within("paper.training", "checkpoints loss_log")
    ignored = name_modules(code) - name_modules(digest_algorithm(code))
    assert ignored == {*hardware.split(), *files.split()}


def test_the_modules_of_raft():
    assert list_modules_of_flow() == set(RAFT.split())
    assert list_modules_of_flow(precision="int8") == {*INT8.split(), "flow.networks.int8.network"}


@pytest.mark.parametrize(
    ("model", "adapters"),
    [("my.py:build", {"custom_network"}), ("ptlflow:gma", {"custom_network", "ptlflow_network"})],
)
def test_another_network_counts_with_its_adapters(model, adapters):
    modules = list_modules_of_flow(model=model)
    assert {f"flow.networks.{name}" for name in adapters} <= modules
    assert not [name for name in modules if name.startswith("flow.networks.raft")]


def test_the_jobs_before_the_papers_finetuning_use_nothing_of_our_refinement():
    modules = list_modules("extract_frames", "assemble_estimates", "refine_pose_paper")
    others = (
        "evaluation.metrics.",
        "guided.adaptation.guidance",
        "tracking.tracker",
        "guided.refinement.",
    )
    others += ("guided.world.camera_motion",)
    assert "paper.energy" in modules and not [name for name in modules if name.startswith(others)]


def test_pictures_and_exports_do_not_reach_a_network_through_the_pose():
    modules = list_modules("extract_frames", "assemble_estimates")
    modules |= list_modules("refine_pose", "refine_pose_paper")
    late = ("viz.", "exports.", "api.", "io.video.encoding")
    assert "lifting.network" in modules and not [name for name in modules if name.startswith(late)]


def test_the_code_of_an_export_has_all_writers():
    writers = {name.removeprefix("flowpose.").partition(":")[0] for name in POSE_WRITERS.values()}
    assert writers <= list_modules("export_pose")


def test_code_that_is_imported_on_demand_counts():
    assert "people.person_crop" in list_modules("extract_frames")
    assert "flow.sparse.measurement" in list_modules("assemble_estimates")


def test_a_flow_without_a_network_does_not_import_pytorch():
    modules = (
        "flowpose.flow.networks.opening, flowpose.stages.estimate_flow, flowpose.stages.adapt_flow"
    )
    code = f"import sys, {modules}; assert 'torch' not in sys.modules"
    subprocess.run([sys.executable, "-c", code], cwd=SCRIPTS, check=True)
