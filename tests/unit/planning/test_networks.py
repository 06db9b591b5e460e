"""What `flow.model` may name, and what a run checks about it before the first job."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
from plans import count_new, plan

from flowpose.errors import InputError
from flowpose.settings import Settings
from planning import networks
from planning.code_digest import SCRIPTS
from planning.dataset import Dataset

FOLDER, MODULE = "folder:flows/{sequence}", "my.py:build"
FLOW = "results/video/a/cache/flow_0.h5"


def parse(flow, **others):
    return Settings.parse({"flow": flow, **others})


def test_only_raft_gets_the_defaults_of_raft():
    own = parse({"model": MODULE}, mode="paper")
    assert (own.flow.weights, own.flow.iterations) == (None, None)
    assert own.flow.precision == "exact"
    rates = [item.finetuning.learning_rate for item in (own, parse({}, mode="paper"))]
    assert rates == [6e-5, 2.5e-4]
    assert parse({"model": "ptlflow:raft", "weights": "things"}, mode="paper").flow.iterations == 20
    assert parse({"model": "dis", "crop_model": MODULE}).flow.weights is None
    assert parse({"model": FOLDER}).flow.adaptation == "none"
    assert parse({"model": FOLDER, "crop_model": "dis"}).flow.adaptation == "fuse"


@pytest.mark.parametrize(
    ("model", "weights", "file"),
    [("ptlflow:gma", "things", None), ("ptlflow:gma", "a.ckpt", "a.ckpt"), (MODULE, "a", "a")],
)
def test_only_ptlflow_has_names_for_checkpoints(model, weights, file):
    assert parse({"model": model, "weights": weights}).flow.weights_file == file


def test_a_variant_with_another_network_keeps_nothing_that_is_rafts():
    raft = {"mode": "paper", "finetuning": {"mode": "fast", "epochs": 3}}
    raft["flow"] = {"weights": "raft.pth", "iterations": 3, "precision": "fast"}
    own = Settings.parse_changed(raft, {"flow": {"model": MODULE}})
    assert own == parse({"model": MODULE}, mode="paper", finetuning={"epochs": 3})


def test_a_variant_with_another_function_keeps_the_weights():
    base = {"flow": {"model": MODULE, "weights": "mine.pt"}}
    assert Settings.parse_changed(base, {"flow": {"model": "my.py:b"}}).flow.weights == "mine.pt"


@pytest.mark.parametrize(
    ("flow", "others", "message"),
    [
        ({"model": "ptlflow:gma"}, {}, "flow.weights: must be set .* the name of a checkpoint"),
        ({"model": MODULE, "precision": "fast"}, {}, "flow.precision: my.py:build offers only"),
        ({"model": MODULE, "crop_model": "raft_large"}, {}, "flow.crop_model: must be dis or"),
        ({"crop_model": FOLDER}, {}, "flow.crop_model: cannot be a folder"),
        ({"model": FOLDER}, {"mode": "paper", "finetuning": {"epochs": 1}}, "finetuning: no eff"),
        ({"model": FOLDER, "adaptation": "finetune"}, {}, "flow.adaptation: finetune needs a"),
        ({"model": FOLDER, "adaptation": "fuse"}, {}, "flow.adaptation: fuse needs a network"),
        ({"model": FOLDER, "weights": "a.pt"}, {}, "flow.weights: no effect with flow.model: fol"),
    ],
)
def test_what_a_model_cannot_do_is_refused_by_name(flow, others, message):
    with pytest.raises(InputError, match=f"^{message}"):
        parse(flow, **others)


def test_two_sequences_cannot_have_one_folder_of_flows():
    config = {"dataset": "a", "sequences": {"a": {"video": "a.mp4"}, "b": {"video": "b.mp4"}}}
    assert Dataset(config | {"flow": {"model": FOLDER}}).sequence("b").flow_folder == "flows/b"
    with pytest.raises(InputError, match=r"^flow.model: several sequences .*\{sequence\}"):
        Dataset(config | {"flow": {"model": "folder:flows"}})


def test_missing_and_broken_code_is_found_before_the_first_job(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "mine.py").write_text("import torch\ndef build(:")
    monkeypatch.setattr(networks, "find_spec", lambda name: name != "ptlflow")
    for model, message in (
        ("mien.py:build", r"no such file \(did you mean mine.py"),
        ("mine.py:build", "mine.py, line 2: "),
        ("ptlflow:gma", r"needs ptlflow \(run make ptlflow\)"),
    ):
        flow = parse({"model": model, "weights": "things"}).flow
        with pytest.raises(InputError, match=f"^flow.model: {model}: {message}"):
            networks.check_networks([flow], uses_conda=False)
    networks.check_networks([flow], uses_conda=True)


# Ways in which repo/my.py can run repo/core/layers.py. The plan sees these before any job.
IMPORTS = [
    "from core.net import Net",
    "import sys\nsys.path.append('repo/core')\nimport layers",
    "import sys\nsys.path.insert(0, str(Path(__file__).parent / 'core'))\nimport layers",
    "import add_paths\nimport layers",
]
# Only the running network shows these.
LOADS = [
    "import sys as system\nsystem.path += ['repo/' + 'core']\nimport layers",
    "import importlib\nimportlib.import_module('core.' + 'layers')",
    "import runpy\nrunpy.run_path('repo/core/layers.py')",
    "exec(open('repo/core/layers.py').read())",
]


@pytest.mark.parametrize("code", IMPORTS + LOADS)
def test_the_files_of_a_users_network_count_however_they_are_imported(tmp_path, monkeypatch, code):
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

    def compute_key():
        return plan({"video": "a.mp4", "flow": {"model": "repo/my.py:build"}}, [FLOW])[FLOW].key

    before = compute_key()
    if code in LOADS:
        start = "start_notes('results/video', 'repo/my.py', [])"
        job = f"from flowpose.storage.notes import start_notes; {start}; import my"
        paths = {"PYTHONPATH": f"{SCRIPTS}:repo"}
        subprocess.run([sys.executable, "-c", job], env=os.environ | paths, check=True)
    Path("repo/plot.py").write_text("WIDTH = 3")
    Path("repo/core/layers.py").write_text("WIDTH = 2  # A remark.")
    assert compute_key() == before
    Path("repo/core/layers.py").write_text("WIDTH = 3")
    assert compute_key() != before


@pytest.fixture
def ptlflow(tmp_path, monkeypatch):
    """An empty folder, and a Python that seems to have ptlflow."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(networks, "check_networks", lambda *_: None)
    yield
    networks.digest_flow_code.cache_clear()


def test_a_named_checkpoint_of_ptlflow_is_fetched_like_other_weights(ptlflow):
    config = {"video": "a.mp4", "flow": {"model": "ptlflow:gma", "weights": "things"}}
    jobs, file = plan(config, [FLOW]), "resources/downloads/ptlflow.checkpoints/gma/things.ckpt"
    assert file in Dataset(config).downloads()
    assert jobs[FLOW].inputs["weights"] == file and jobs[file].rule == "fetch_checkpoint"


def test_another_version_of_ptlflow_outdates_its_jobs(ptlflow, monkeypatch):
    flow = {"model": "ptlflow:gma", "weights": "a.pt"}
    config, target = {"video": "a.mp4", "mode": "paper", "flow": flow}, "cache/weights_1.pt"
    plans = []
    for version in ("0.4.2", "0.4.3"):
        monkeypatch.setattr(networks, "_find_version", lambda *_, found=version: found)
        networks.digest_flow_code.cache_clear()
        plans.append(plan(config, [f"results/video/a/{target}"]))
    assert count_new(*plans) == {"estimate_flow": 1, "finetune": 1}
