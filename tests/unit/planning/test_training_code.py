"""Which edits of the code cost a training."""

import json
import shutil
from types import SimpleNamespace

from running.job import digest_training_code

import pytest

from flowpose._utils.user_code import allow_imports, load_function
from flowpose.settings import FlowSettings
from planning import code_digest
from planning.code_digest import SCRIPTS, digest_training
from planning.given_files import digest_user_code
from planning.networks import digest_library_code

INT8, PTLFLOW = FlowSettings(precision="int8"), FlowSettings(model="ptlflow:gma")


def digest_network_code(flow):
    return digest_library_code(flow, uses_conda=True)


@pytest.fixture
def trains_again(tmp_path, monkeypatch):
    """Edits a copy of the library, and says whether the digest changes."""
    shutil.copytree(
        SCRIPTS / "flowpose", tmp_path / "flowpose", ignore=shutil.ignore_patterns("*.pyc", "*.npz")
    )
    (tmp_path / "stages").mkdir()
    shutil.copy(SCRIPTS / "stages/finetune.py", tmp_path / "stages")
    (tmp_path / "stages/__pycache__").symlink_to(SCRIPTS / "stages/__pycache__")

    def trains_again(module, old, new):
        flow, path = PTLFLOW if "ptlflow" in module else INT8, tmp_path / f"flowpose/{module}.py"
        before = digest_training(digest_network_code(flow))
        assert old in path.read_text()
        path.write_text(path.read_text().replace(old, new))
        monkeypatch.setattr(code_digest, "SCRIPTS", tmp_path)
        code_digest.digest_modules.cache_clear()
        return digest_training(digest_network_code(flow)) != before

    yield trains_again
    code_digest.digest_modules.cache_clear()


@pytest.mark.parametrize(
    "edit",
    [
        ("_utils/devices", "_POLL_INTERVAL_S = ", "_POLL_INTERVAL_S = 2 * "),
        ("flow/networks/disk_cache", "EVICTION = ", "EVICTION = 0.5 * "),
        # The fingerprint has what these modules compute or read.
        ("paper/energy", "joints.diff(dim=0)", "2 * joints.diff(dim=0)"),
        ("io/storage/flow_file", "np.float32(self._units_px[n])", "self._units_px[n]"),
        ("paper/finetune", 'problem = "', 'problem = f"{pose}: '),
        ("paper/finetune", ', problem, "', ', problem, "please '),
        ("flow/networks/raft/recomputation", "which is slower", "which takes longer"),
        ("flow/networks/raft/weights", "{problem} ({remedy})", "{problem}: {remedy}"),
    ],
)
def test_messages_and_other_modules_cost_no_training(trains_again, edit):
    assert not trains_again(*edit)


@pytest.mark.parametrize(
    "edit",
    [
        ("paper/finetune", 'batch_norm == "train"', 'batch_norm == "frozen"'),
        ("paper/finetune", "check(has_person", "check(not has_person"),
        ("paper/training/objective", '"l1": l1_loss', '"l1": mse_loss'),
        ("../stages/finetune", "options, flows, header)", "options, None, header)"),
        ("geometry/camera", "import numpy as np", "import numpy as np, os"),
        ("flow/networks/padding", '"edge"', '"reflect"'),
        ("flow/networks/raft/estimator", "CONTEXT_CELLS = ", "CONTEXT_CELLS = 1 + "),
        ("flow/networks/int8/quantization", "_MAX_WEIGHT = ", "_MAX_WEIGHT = 1 + "),
        ("flow/networks/ptlflow_models", '["flows"]', '["flows_b"]'),
    ],
)
def test_the_step_and_the_network_count(trains_again, edit):
    assert trains_again(*edit)


def test_the_version_of_ptlflow_counts():
    names = digest_training(digest_network_code(PTLFLOW))
    assert any("ptlflow" in name and not name.endswith(".py") for name in names)


@pytest.fixture
def digest_own_network(tmp_path, monkeypatch):
    """Writes a user's network and its files to a new folder, and hashes its training's code."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("running.job._check_unchanged", lambda *_: None)

    def digest(folder, source, files):
        (tmp_path / folder).mkdir()
        for name, text in (files | {"net.py": f"{source}\ndef build(): pass"}).items():
            (tmp_path / folder / name).write_text(text)
        model = f"{folder}/net.py:build"
        user_code = {model: [f"{folder}/{name}" for name in files if not name.endswith(".py")]}
        settings = {"values": {"model": model}, "code": {}, "user_code": user_code}
        settings["user_digests"] = digest_user_code(user_code)
        (tmp_path / "flow.json").write_text(json.dumps(settings))
        snakemake = SimpleNamespace(input=SimpleNamespace(network="flow.json"))
        with allow_imports(f"{folder}/net.py"):
            load_function(model, "flow.model")
            return digest_training_code(snakemake, SimpleNamespace(inputs={}))

    return digest


@pytest.mark.parametrize(
    ("source", "files", "other_files"),
    [
        ("import gain", {"gain.py": "X = 1"}, {"gain.py": "X = 2"}),
        ("__import__('gain')", {"gain.py": "X = 1"}, {"gain.py": "X = 2"}),
        ("", {"use_relu.txt": ""}, {"use_tanh.txt": ""}),
    ],
    ids=["an import", "an import by name", "the name of a listed file"],
)
def test_the_files_of_an_own_network_count_but_not_their_folder(
    digest_own_network, source, files, other_files
):
    first, moved = (digest_own_network(folder, source, files) for folder in ("first", "moved"))
    other = digest_own_network("other", source, other_files)
    # A user is offered the checkpoints of the same name in the folders of other code.
    (code, name), (other_code, other_name) = first, other
    assert first == moved and code == other_code and name != other_name
