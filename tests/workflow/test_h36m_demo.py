"""`make h36m-demo` runs all five stages of config/h36m.yaml, with the real RAFT."""

import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pandas as pd
import pytest
import torch
from forked_snakemake import run_snakemake
from miniature import compute_mpjpe
from toy import ROOT, Project, copy_sources

from flowpose.flow.networks.raft.weights import load_raft
from flowpose.settings import FlowSettings
from flowpose.settings.downloads import DEMO_VIDEO
from tools.h36m_demo import RECORDINGS

pytestmark = pytest.mark.slow

EXACT, CONTROL = "the paper's method, exact mode", "control: exact mode without training"
WEIGHTS = FlowSettings().weights
# One recording, smaller frames and fewer iterations take a fraction of the time.
SHORT = "KEYS=human36m.subjects=[S9] frames.width=128 flows.raft-exact.iterations=4"


def make(folder, *arguments):
    """Run `make h36m-demo` with the packages of the tests, and return what it prints."""
    command = ["make", "--no-print-directory", "--old-file=.venv/workflow"]
    command += [f"BIN={Path(sys.executable).parent}", "CORES=2"]
    done = subprocess.run(
        [*command, "h36m-demo", *arguments], cwd=folder, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout + done.stderr


def make_in_forks(folder):
    """Run the commands of a short `make h36m-demo` in forks, which need not import PyTorch."""
    printed = ""
    for line in make(folder, "--dry-run", "CORES=1", SHORT).replace("\\\n", "").splitlines():
        match shlex.split(line):
            case [_, "-m", module, *arguments]:
                code, text = run_snakemake(arguments, folder, module=module)
                assert code == 0, text
            case _:
                text = subprocess.check_output(line, shell=True, text=True)
        printed += text
    return printed


@pytest.fixture(
    scope="module", params=[make_in_forks, pytest.param(make, marks=pytest.mark.release)]
)
def run_demo(request):
    return request.param


@pytest.fixture
def recordings(run_demo):
    return RECORDINGS if run_demo is make else RECORDINGS[:1]


@pytest.fixture(scope="module")
def finished_demo(run_demo, tmp_path_factory, downloads):
    """The folder of flowpose after the command, and what the command has printed."""
    folder = tmp_path_factory.mktemp("h36m-demo") / "flowpose"
    copy_sources(folder)
    shutil.copytree(ROOT / "tools", folder / "tools")
    for name in ("Makefile", "maintainers.mk", ".python-version"):
        shutil.copy(ROOT / name, folder)
    videos = (DEMO_VIDEO.replace("cam01", item.view) for item in RECORDINGS)
    Project(folder).copy_downloads(downloads, WEIGHTS, *videos)
    # A user's real estimates must stay out of the demo.
    (folder / "metro_estimates_h36m").mkdir()
    return folder, run_demo(folder)


def test_the_labels_are_prepared_and_the_estimates_are_fetched(finished_demo, recordings):
    folder, _ = finished_demo
    demo = folder / "h36m-demo"
    assert len(list(demo.glob("results/h36m-demo/labels/*.npz"))) == 2
    for name in "metro", "dcpose":
        assert (demo / f"resources/downloads/logs/{name}/fetch_{name}.log").is_file()
        assert len(list(demo.glob(f"resources/downloads/{name}/S*/*"))) == len(recordings)
        assert not (folder / "resources/downloads" / name).exists()


def test_the_tables_begin_at_the_error_of_the_stand_ins_and_say_what_these_are(
    finished_demo, recordings
):
    folder, printed = finished_demo
    results = folder / "h36m-demo/results/h36m-demo"
    actions = pd.read_csv(results / "by_action.csv", index_col=["metric", "method"])
    for recording in recordings:
        errors = actions[recording.action]
        initial = errors["mpjpe_reference", "initial estimate"]
        assert initial == pytest.approx(compute_mpjpe(recording), abs=0.01)
        # The paper's last cycle only finetunes RAFT.
        once, twice = (errors["mpjpe_reference", f"{EXACT}, {n}"] for n in ("1 cycle", "2 cycles"))
        assert once == twice != initial
        assert errors["epe_px"].drop("Gaussian filter", errors="ignore").nunique() == 4
    jitter = pd.read_csv(results / "sequences.csv").groupby("method")["accel_mm"].mean()
    assert jitter[f"{EXACT}, 1 cycle"] < 0.8 * jitter["initial estimate"]
    for text in printed, *((results / name).read_text() for name in ("table.md", "by_action.md")):
        assert "stand-ins" in text and CONTROL in text
    # The footage, the labels and the estimates have all been moved into the same camera.
    assert "Warning" not in printed


def test_the_printout_explains_the_worse_flow_and_its_paths_exist(finished_demo):
    folder, printed = finished_demo
    table = pd.read_csv(folder / "h36m-demo/results/table.csv", index_col="method")
    rises = table["epe_px"] - table.loc["initial estimate", "epe_px"]
    assert "BatchNorm" in printed and rises[CONTROL] > rises[f"{EXACT}, 1 cycle"] / 2 > 0
    paths = re.findall(r"\S*results/h36m-demo(?:[\w/.]*\w)?", printed)
    assert len(paths) >= 3 and all((folder / path).exists() for path in paths), paths


def test_both_cycles_train_all_of_raft_and_the_control_only_adapts_batch_norm(finished_demo):
    folder, _ = finished_demo
    results = folder / "h36m-demo/results/h36m-demo/S9 Posing/paper"
    files = "exact-no-steps/weights_1.pt", "exact/weights_1.pt", "exact/paper/weights_2.pt"
    states = [load_raft(folder / WEIGHTS, "raft_large").state_dict()]
    states += [torch.load(results / f"metro.raft-exact.{file}") for file in files]
    first_layer = [state["feature_encoder.convnormrelu.0.weight"].sum().item() for state in states]
    means = [state["context_encoder.convnormrelu.1.running_mean"].sum().item() for state in states]
    assert first_layer[0] == first_layer[1] and len(set(first_layer)) == 3
    assert means[0] != means[1]


def test_a_second_run_has_nothing_to_do(finished_demo, run_demo):
    assert "make_tables" not in (printed := run_demo(finished_demo[0])) and "MPJPE" not in printed


def test_another_device_or_profile_computes_everything_itself(finished_demo):
    command = make(finished_demo[0], "--dry-run", "DEVICE=cuda", "PROFILE=profiles/slurm/")
    assert f'--profile "{finished_demo[0].resolve()}/profiles/slurm" ' in command
    assert "results=results-cuda-slurm device=cuda" in command
