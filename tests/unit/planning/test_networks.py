"""What the `model` of a flow may name, and what a run checks about it before the first job."""

import sys
from pathlib import Path

import pytest
from plans import make_settings, plan, read_dataset, touch

from flowpose.errors import InputError
from flowpose.io.storage.user_files import list_user_files
from planning import networks

FOLDER, MODULE = "folder:flows/{sequence}", "my.py:build"
FLOW = "results/video/a/flows/own/flow_0.h5"


def configure(flow, **method):
    methods = [{"algorithm": "guided", "flow": "own"} | method]
    return {"videos": "a.mp4", "flows": {"own": flow}, "methods": methods}


def parse(flow, **method):
    return read_dataset(configure(flow, **method)).flows["own"]


def test_only_raft_gets_the_defaults_of_raft():
    own = parse({"model": MODULE})
    assert (own.weights, own.iterations, own.precision) == (None, None, "float32")
    assert parse({"model": "ptlflow:raft", "weights": "things"}).iterations == 20


@pytest.mark.parametrize(("method", "crop_flow"), [({}, "none"), ({"crop_flow": "dis"}, "dis")])
def test_a_folder_is_adapted_only_with_a_crop_flow(method, crop_flow):
    comparison = read_dataset(configure({"model": FOLDER}, **method)).comparison
    assert comparison.shown.parts["crop_flow"] == crop_flow


@pytest.mark.parametrize(
    ("model", "weights", "file"),
    [
        ("ptlflow:gma", "things", None),
        ("ptlflow:gma", "a.ckpt", "a.ckpt"),
        ("raft_large", "C_T_V1", None),
        ("raft_large", "C_T_V1.pth", "C_T_V1.pth"),
        (MODULE, "C_T_V1", "C_T_V1"),
    ],
)
def test_only_ptlflow_and_raft_have_names_for_checkpoints(model, weights, file):
    assert parse({"model": model, "weights": weights}).weights_file == file


@pytest.mark.parametrize(
    ("flow", "others", "message"),
    [
        ({"model": "ptlflow:gma"}, {}, "flows.own.weights: .*ptlflow:gma.*checkpoint"),
        (
            {"model": MODULE, "precision": "bfloat16"},
            {},
            "flows.own.precision: .*my.py:build.*float32",
        ),
        ({"model": FOLDER}, {"crop_flow": "own"}, "methods.0.crop_flow: .*folder"),
        ({"model": FOLDER}, {"algorithm": "paper"}, "methods.0.flow: .*own.*finetuning: none"),
        ({"model": FOLDER, "weights": "a.pt"}, {}, "flows.own.weights: .*folder:flows"),
        ({"model": "raft_small", "weights": "C_T_SKHT_V1"}, {}, "flows.own.weights: .*C_T_V2"),
        ({"files": ["a.yaml"]}, {}, "flows.own.files: .*raft_large"),
    ],
)
def test_what_a_model_cannot_do_is_refused_by_name(flow, others, message):
    with pytest.raises(InputError, match=f"^{message}"):
        parse(flow, **others)


def test_two_sequences_cannot_have_one_folder_of_flows():
    two = {"videos": None, "sequences": {"a": {"video": "a.mp4"}, "b": {"video": "b.mp4"}}}
    dataset = read_dataset(configure({"model": FOLDER}) | two)
    assert make_settings(dataset, "sequences/b/flows/own")["paths"] == {"folder": "flows/b"}
    with pytest.raises(InputError, match=r"^flows.own.model: .*\{sequence\}"):
        read_dataset(configure({"model": "folder:flows"}) | two)


def test_missing_and_broken_code_is_found_before_the_first_job(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "mine.py").write_text("import torch\ndef build(:")
    monkeypatch.setitem(sys.modules, "ptlflow", None)
    for model, message in (
        ("mien.py:build", ".*mine.py"),
        ("mine.py:build", "mine.py, line 2: "),
        ("ptlflow:gma", ".*pip install .*requirements-ptlflow.txt"),
    ):
        flow = parse({"model": model, "weights": "things"})
        with pytest.raises(InputError, match=f"^flows.own.model: {model}: {message}"):
            networks.check_networks({"own": flow}, uses_conda=False)
    networks.check_networks({"own": flow}, uses_conda=True)
    flow = parse({"model": MODULE, "files": ["gma.yaml"]})
    with pytest.raises(InputError, match=r"^flows.own.files: gma.yaml: "):
        networks.check_networks({"own": flow}, uses_conda=True)


# Ways in which repo/my.py can run repo/core/layers.py. The plan sees these before any job.
IMPORTS = [
    "from core.net import Net",
    "import sys\nsys.path.append('repo/core')\nimport layers",
    "import sys\nsys.path.insert(0, str(Path(__file__).parent / 'core'))\nimport layers",
    "import add_paths\nimport layers",
]
# It cannot follow this, so the user lists the file or its folder.
LOAD = "import runpy\nrunpy.run_path('repo/core/layers.py')"


@pytest.mark.parametrize(
    ("code", "listed"),
    [*((code, []) for code in IMPORTS), (LOAD, ["repo/core"]), (LOAD, ["repo/core/layers.py"])],
)
def test_the_imported_and_the_listed_files_of_a_network_count(tmp_path, monkeypatch, code, listed):
    monkeypatch.chdir(tmp_path)
    files = {
        "repo/my.py": f"import json\nfrom pathlib import Path\n{code}",
        "repo/add_paths.py": "import sys\nsys.path.append('repo/core')",
        "repo/core/net.py": "from . import layers\nNet = 1",
        "repo/core/layers.py": "WIDTH = 2",
        "repo/plot.py": "",
    }
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(text)

    dataset = read_dataset(configure({"model": "repo/my.py:build", "files": listed}))
    before = make_settings(dataset, "flows/own")
    touch("repo/core/__pycache__/layers.pyc")
    Path("repo/plot.py").write_text("WIDTH = 3")
    Path("repo/core/layers.py").write_text("WIDTH = 2  # A remark.")
    assert make_settings(dataset, "flows/own") == before
    Path("repo/core/layers.py").write_text("WIDTH = 3")
    assert make_settings(dataset, "flows/own") != before


def test_a_linked_module_can_import_from_the_folder_of_its_target(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    touch("repo/my.py", "library/core/layers.py")
    Path("repo/my.py").write_text("import helper")
    code = "sys.path.append(str(Path(__file__).resolve().parent / 'core'))\nimport layers"
    Path("library/helper.py").write_text(code)
    Path("repo/helper.py").symlink_to("../library/helper.py")
    assert "library/core/layers.py" in list_user_files("model", "repo/my.py:build", [])


@pytest.fixture
def ptlflow(tmp_path, monkeypatch):
    """A config with a model of ptlflow, which need not be installed."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(networks, "check_networks", lambda *_: None)
    touch("a.mp4")
    return configure({"model": "ptlflow:gma", "weights": "things"})


@pytest.mark.slow
def test_a_named_checkpoint_of_ptlflow_is_fetched_like_other_weights(ptlflow):
    jobs, file = plan(ptlflow, [FLOW]), "resources/downloads/ptlflow.checkpoints/gma/things.ckpt"
    assert file in read_dataset(ptlflow).list_downloads()
    assert file in jobs[FLOW].inputs and jobs[file].rule == "fetch_checkpoint"


def test_another_version_of_ptlflow_changes_only_the_settings_of_its_flows(ptlflow, monkeypatch):
    dataset = read_dataset(ptlflow)
    own, raft = make_settings(dataset, "flows/own"), make_settings(dataset, "flows/raft")
    monkeypatch.setattr(networks, "_find_version", lambda *_: "99.0")
    assert make_settings(dataset, "flows/own") != own
    assert make_settings(dataset, "flows/raft") == raft


@pytest.mark.parametrize(
    ("detector", "file"),
    [
        ({"model": MODULE, "weights": "my/w.pt"}, "my/w.pt"),
        ({"model": MODULE, "files": ["my"]}, "my/w.pt"),
        ("my/detr", "my/detr/model.safetensors"),
    ],
)
def test_a_detectors_weights_are_settings_of_the_tracking_alone(
    tmp_path, monkeypatch, detector, file
):
    monkeypatch.chdir(tmp_path)
    touch("a.mp4", "my.py", file)

    def describe():
        dataset = read_dataset({"videos": "a.mp4", "detector": detector})
        return [make_settings(dataset, f"sequences/a/{key}") for key in ("people", "truth")]

    people, truth = describe()
    Path(file).write_text("retrained")
    assert [a == b for a, b in zip(describe(), (people, truth), strict=True)] == [False, True]
