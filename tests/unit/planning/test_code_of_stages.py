"""The modules whose edits repeat a job with a network, or a job that it depends on.

An edit of any module that such a job imports repeats hours of work.
"""

import subprocess
import sys

import pytest

from flowpose.formats import FORMATS
from flowpose.people.writers import POSE_WRITERS
from flowpose.settings import FlowSettings
from planning.code_digest import SCRIPTS, digest_code, digest_modules, digest_training
from planning.networks import digest_library_code

NETWORKS = SCRIPTS / "flowpose/flow/networks"
# Some of the modules that compute each stage's result. The script imports most of them indirectly.
NEEDED = {
    "estimate_flow": {"flow.consistency", "flow.dis", "flow.networks.raft.correlation"},
    "adapt_flow": {"guided.adaptation.fusion", "guided.adaptation.limbs", "frames.video.decoding"},
    "finetune": {"paper.targets", "paper.training.schedule", "geometry.skeletons"},
    "estimate_finetuned_flow": {
        "paper.estimate_finetuned_flow",
        "flow.consistency",
        "io.storage.flow_file",
    },
}
# No stage with a network needs these packages.
UNRELATED = ("api.", "command.", "viz.", "exports.", "evaluation.", "people.", "estimates.")
UNRELATED += (
    "guided.expected_errors.",
    "guided.refinement.",
    "guided.world.",
    "labels.",
    "paper.energy",
)


def name_modules(code):
    files = [file for file in code if file.startswith("flowpose/") and "__init__" not in file]
    return {file.removeprefix("flowpose/").removesuffix(".py").replace("/", ".") for file in files}


def list_modules(*scripts):
    paths = [SCRIPTS / f"stages/{script}.py" for script in scripts]
    return set().union(*(name_modules(digest_code(str(path))) for path in paths))


def list_modules_of_flow(**keys):
    return name_modules(digest_library_code(FlowSettings(**keys), uses_conda=True))


@pytest.mark.parametrize("script", NEEDED)
def test_a_stage_with_a_network_depends_on_its_own_code_and_on_no_unrelated_package(script):
    modules = list_modules(script)
    assert modules >= NEEDED[script] and any(name.endswith(f".{script}") for name in modules)
    other_methods = {"estimate_flow": ("paper.", "guided."), "adapt_flow": ("paper.",)}
    forbidden = UNRELATED + other_methods.get(script, ("guided.",))
    assert not [name for name in modules if name.startswith(forbidden)]


def test_the_modules_that_repeat_no_training():
    network = digest_library_code(FlowSettings(), uses_conda=True)
    code = digest_modules("flowpose.paper.finetune") | network
    hardware = "_utils.devices _utils.memory flow.networks.disk_cache"
    files = "paper.training.checkpoints paper.training.loss_log"
    ignored = name_modules(code) - name_modules(digest_training(network))
    assert ignored == {*hardware.split(), *files.split()}


def test_raft_depends_on_all_its_modules_and_on_those_of_int8_only_in_that_precision():
    raft, int8 = (
        {f"flow.networks.{name}.{file.stem}" for file in (NETWORKS / name).glob("[!_]*.py")}
        for name in ("raft", "int8")
    )
    # This module only exports weights for other programs.
    raft.remove("flow.networks.raft.original_checkpoint")
    in_float = list_modules_of_flow()
    assert (
        raft and raft <= in_float and not [name for name in in_float if name.startswith(UNRELATED)]
    )
    assert list_modules_of_flow(precision="int8") - in_float == int8


@pytest.mark.parametrize(
    ("model", "adapters"),
    [("my.py:build", {"custom_network"}), ("ptlflow:gma", {"custom_network", "ptlflow_network"})],
)
def test_another_network_counts_with_its_adapters(model, adapters):
    modules = list_modules_of_flow(model=model)
    assert {f"flow.networks.{name}" for name in adapters} <= modules
    assert not [name for name in modules if name.startswith("flow.networks.raft")]


def test_the_frames_depend_on_no_later_stage():
    modules = list_modules("extract_frames")
    later = ("labels.", "estimates.", "flow.", "paper.", "guided.", "evaluation.", "people.")
    assert "frames.cuts" in modules and not [name for name in modules if name.startswith(later)]


def test_no_reader_and_no_job_of_the_papers_method_uses_the_tracker_or_the_guided_method():
    scripts = "assemble_estimates", "run_pose_model", "refine_pose_paper", "assemble_truth"
    readers = (reader.module for formats in FORMATS.values() for reader in formats.values())
    modules = list_modules(*scripts) | name_modules(digest_modules(*readers))
    assert modules >= {"paper.energy", "estimates.identities.linking"}
    others = ("estimates.tracking.", "guided.", "evaluation.")
    assert not [name for name in modules if name.startswith(others)]


def test_pictures_and_exports_do_not_reach_a_network_through_the_pose():
    modules = list_modules("extract_frames", "assemble_estimates")
    modules |= list_modules("refine_pose", "refine_pose_paper")
    late = ("viz.", "exports.", "api.")
    assert "estimates.lifting.lifter" in modules and not [
        name for name in modules if name.startswith(late)
    ]


def test_the_code_of_an_export_has_all_writers():
    writers = {name.removeprefix("flowpose.").partition(":")[0] for name in POSE_WRITERS.values()}
    assert writers <= list_modules("export_pose")


def test_code_that_is_imported_on_demand_counts():
    assert "frames.person_crop" in list_modules("extract_frames")
    assert "flow.sparse.measurement" in list_modules("assemble_estimates")


@pytest.mark.slow
def test_a_flow_without_a_network_does_not_import_pytorch():
    modules = (
        "flowpose.flow.networks.opening, flowpose.flow.estimate_flow, flowpose.guided.adapt_flow"
    )
    code = f"import sys, {modules}; assert 'torch' not in sys.modules"
    subprocess.run([sys.executable, "-c", code], cwd=SCRIPTS, check=True)
