"""Which edits of the code cost a training."""

import json
import shutil
from types import SimpleNamespace

from running.job import digest_training_code

import pytest
from code_edits import append_code, reword_sentences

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

    def trains_again(module, edit):
        flow, path = PTLFLOW if "ptlflow" in module else INT8, tmp_path / f"flowpose/{module}.py"
        before = digest_training(digest_network_code(flow))
        edit(path)
        monkeypatch.setattr(code_digest, "SCRIPTS", tmp_path)
        code_digest.digest_modules.cache_clear()
        return digest_training(digest_network_code(flow)) != before

    yield trains_again
    code_digest.digest_modules.cache_clear()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("module", "edit"),
    [
        ("_utils/devices", append_code),
        ("flow/networks/disk_cache", append_code),
        # The fingerprint has what these modules compute or read.
        ("paper/energy", append_code),
        ("io/storage/flow_file", append_code),
        ("paper/finetune", reword_sentences),
        ("flow/networks/raft/recomputation", reword_sentences),
        ("flow/networks/raft/weights", reword_sentences),
    ],
)
def test_messages_and_other_modules_cost_no_training(trains_again, module, edit):
    assert not trains_again(module, edit)


@pytest.mark.slow
@pytest.mark.parametrize(
    "module",
    [
        "paper/finetune",
        "paper/training/objective",
        "../stages/finetune",
        "geometry/camera",
        "geometry/skeletons",
        "flow/networks/padding",
        "flow/networks/raft/estimator",
        "flow/networks/int8/quantization",
        "flow/networks/ptlflow_models",
    ],
)
def test_the_step_and_the_network_count(trains_again, module):
    assert trains_again(module, append_code)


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
