"""Which edits of the code cost a training."""

import shutil

import pytest

from flowpose.settings import FlowSettings
from planning import training_code
from planning.code_digest import SCRIPTS
from planning.networks import digest_library_code

INT8, PTLFLOW = FlowSettings(precision="int8"), FlowSettings(model="ptlflow:gma")


def digest(flow):
    return training_code.digest_training(digest_library_code(flow, uses_conda=True))


@pytest.fixture
def trains_again(tmp_path, monkeypatch):
    """Edits a copy of the library, and says whether the digest changes."""
    shutil.copytree(
        SCRIPTS / "flowpose", tmp_path / "flowpose", ignore=shutil.ignore_patterns("*.pyc", "*.npz")
    )
    monkeypatch.setattr(training_code, "SCRIPTS", tmp_path)

    def trains_again(module, old, new):
        flow = PTLFLOW if "ptlflow" in module else INT8
        before, path = digest(flow), tmp_path / f"flowpose/{module}.py"
        assert old in path.read_text()
        path.write_text(path.read_text().replace(old, new))
        return digest(flow) != before

    return trains_again


@pytest.mark.parametrize(
    "edit",
    [
        ("_utils/devices", "_POLL_INTERVAL_S = ", "_POLL_INTERVAL_S = 2 * "),
        ("geometry/camera", "import numpy as np", "import numpy as np, os"),
        ("flow/networks/disk_cache", "EVICTION = ", "EVICTION = 0.5 * "),
        ("stages/finetune", '"the pose has nobody', 'f"{pose} is empty'),
        ("stages/finetune", "exclude this sequence", "leave it out"),
        ("flow/networks/raft/recomputation", "using gradient checkpointing", "recomputing"),
        ("flow/networks/raft/weights", "{problem} ({remedy})", "{problem}: {remedy}"),
    ],
)
def test_messages_and_other_modules_cost_no_training(trains_again, edit):
    assert not trains_again(*edit)


@pytest.mark.parametrize(
    "edit",
    [
        ("stages/finetune", 'batch_norm == "train"', 'batch_norm == "frozen"'),
        ("stages/finetune", "check(has_person", "check(not has_person"),
        ("paper/training/finetuning", '"l1": l1_loss', '"l1": mse_loss'),
        ("flow/networks/padding", '"edge"', '"reflect"'),
        ("flow/networks/raft/training", "_MARGIN_CELLS = ", "_MARGIN_CELLS = 1 + "),
        ("flow/networks/int8/quantization", "_MAX_WEIGHT = ", "_MAX_WEIGHT = 1 + "),
        ("flow/networks/ptlflow_models", '["flows"]', '["flows_b"]'),
    ],
)
def test_the_step_and_the_network_count(trains_again, edit):
    assert trains_again(*edit)


def test_the_version_of_ptlflow_counts():
    assert "the version of ptlflow" in digest(PTLFLOW)
