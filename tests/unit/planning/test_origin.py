"""Which changes cost a training."""

import shutil

import pytest

from flowpose.settings import FlowSettings
from planning import code_digest
from planning.code_digest import SCRIPTS, digest_modules
from planning.given_files import digest_file
from planning.networks import digest_library_code
from planning.origin import Origin, digest_algorithm, digest_settings, join_origins
from planning.records import read_origin, write_records

INT8, PTLFLOW = FlowSettings(precision="int8"), FlowSettings(model="ptlflow:gma")


def list_code(flow):
    return digest_modules("flowpose.stages.finetune") | digest_library_code(flow, uses_conda=True)


@pytest.fixture
def trains_again(tmp_path, monkeypatch):
    """Edits a copy of the library, and says whether the digest changes."""
    shutil.copytree(
        SCRIPTS / "flowpose", tmp_path / "flowpose", ignore=shutil.ignore_patterns("*.pyc", "*.npz")
    )
    (tmp_path / "__pycache__").symlink_to(SCRIPTS / "__pycache__")

    def trains_again(module, old, new):
        code = list_code(PTLFLOW if "ptlflow" in module else INT8)
        before, path = digest_algorithm(code), tmp_path / f"flowpose/{module}.py"
        assert old in path.read_text()
        path.write_text(path.read_text().replace(old, new))
        monkeypatch.setattr(code_digest, "SCRIPTS", tmp_path)
        return digest_algorithm(code) != before

    return trains_again


@pytest.mark.parametrize(
    "edit",
    [
        ("_utils/devices", "_POLL_INTERVAL_S = ", "_POLL_INTERVAL_S = 2 * "),
        ("flow/networks/disk_cache", "EVICTION = ", "EVICTION = 0.5 * "),
        ("stages/finetune", 'problem = "', 'problem = f"{pose}: '),
        ("stages/finetune", ', problem, "', ', problem, "please '),
        ("flow/networks/raft/recomputation", '_log.info("', '_log.info("note: '),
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
        ("geometry/camera", "import numpy as np", "import numpy as np, os"),
        ("flow/networks/padding", '"edge"', '"reflect"'),
        ("flow/networks/raft/training", "_MARGIN_CELLS = ", "_MARGIN_CELLS = 1 + "),
        ("flow/networks/int8/quantization", "_MAX_WEIGHT = ", "_MAX_WEIGHT = 1 + "),
        ("flow/networks/ptlflow_models", '["flows"]', '["flows_b"]'),
    ],
)
def test_the_step_and_the_network_count(trains_again, edit):
    assert trains_again(*edit)


def test_the_version_of_ptlflow_counts():
    names = digest_algorithm(list_code(PTLFLOW))
    assert any("ptlflow" in name and not name.endswith(".py") for name in names)


def test_a_users_model_counts_by_its_content_and_not_by_its_folder():
    def digest(folder, content):
        values = {"model": f"{folder}/my.py:build", "files": [folder]}
        return digest_settings({"values": values, "code": {}, "network": {folder: content}})

    assert digest("here", "1") == digest("there", "1") != digest("there", "2")


def test_inputs_count_by_their_names_and_not_by_their_order():
    a, b = Origin("a"), Origin("b")
    origin = join_origins([("pose", a), ("keypoints", b)])
    assert origin == join_origins([("keypoints", b), ("pose", a)])
    assert origin != join_origins([("pose", b), ("keypoints", a)])


def test_a_result_that_was_replaced_counts_by_its_content(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    path, origin = "a/walk/pose.h5", Origin("data", "code")
    (tmp_path / path).parent.mkdir(parents=True)
    (tmp_path / path).touch()
    write_records("a", [path], {}, origin=origin)
    assert read_origin("a", path, digest_file(path)) == origin
    assert read_origin("a", path, "other") == Origin("other")
