"""The exact finetuning on a real GPU. `make gpu-check` runs these tests, and a CPU skips them."""

import gc
import os
import subprocess
import sys
from copy import deepcopy
from pathlib import Path

import numpy as np
import pytest
import torch
from guided_scene import make_scene

from flowpose.flow.networks.network import open_network
from flowpose.flow.networks.raft import gpu_pass
from flowpose.gpu_check.trial import SHAPE_PX
from flowpose.home import HOME
from flowpose.paper.finetune import finetune
from flowpose.paper.training.checkpoints import CheckpointFile, TrainingOptions
from flowpose.settings import FinetuningSettings, FlowSettings

pytestmark = [
    pytest.mark.skipif(os.environ.get("FLOWPOSE_DEVICE") != "cuda", reason="needs a GPU"),
    pytest.mark.usefixtures("device"),
]

WEIGHTS = HOME / FlowSettings().weights
SMALL = make_scene(5, (200, 250))


def train(precision, scene=SMALL, device="cuda", epochs=6, iterations=4, mode="exact", **options):
    """Return the losses, and how far each of the network's numbers has moved."""
    flow = FlowSettings(inference=mode, precision=precision, iterations=iterations)
    settings = FinetuningSettings(mode=mode, epochs=epochs)
    with open_network(flow, WEIGHTS, device, threads=2) as network:
        before = list_numbers(network.model)
        losses = finetune(scene.frames, scene.pose, network, settings, TrainingOptions(**options))
    return losses, list_numbers(network.model) - before


def list_numbers(model):
    values = model.state_dict().values()
    return torch.cat([each.flatten().cpu() for each in values if each.is_floating_point()]).numpy()


def assert_alike(found, expected, tolerance):
    for values, reference in zip(found, expected, strict=True):
        assert np.linalg.norm(values - reference) < tolerance * np.linalg.norm(reference)


@pytest.fixture
def limit_memory(device):
    def limit(gb):
        gc.collect()
        torch.cuda.empty_cache()
        total = torch.cuda.get_device_properties(device).total_memory
        torch.cuda.set_per_process_memory_fraction(min(1.0, gb * 1e9 / total))

    yield limit
    torch.cuda.set_per_process_memory_fraction(1.0)


@pytest.mark.parametrize(("precision", "tolerance"), [("float32", 0.01), ("float16", 0.05)])
def test_a_recorded_training_equals_a_plain_one(monkeypatch, precision, tolerance):
    recorded = train(precision)
    monkeypatch.setattr(gpu_pass, "MIN_CALLS_TO_RECORD", np.inf)
    assert_alike(recorded, train(precision), tolerance)


def test_recorded_flows_equal_plain_ones_and_leave_the_statistics_alike(monkeypatch):
    results = []
    for n_calls in 1, np.inf:
        monkeypatch.setattr(gpu_pass, "MIN_CALLS_TO_RECORD", n_calls)
        flow = FlowSettings(inference="exact", precision="float16")
        with open_network(flow, WEIGHTS, "cuda", threads=2) as network:
            network.train_batch_norm()
            flows = list(network.estimate_exactly(SMALL.frames))
        results.append([flows, list_numbers(network.model)])
    np.testing.assert_equal(*results)


@pytest.mark.parametrize("mode", ["exact", "fast"])
def test_float16_learns_what_float32_does(mode):
    assert_alike(train("float16", mode=mode)[:1], train("float32", mode=mode)[:1], 0.1)


@pytest.mark.parametrize(("first", "second"), [("cuda", "cuda"), ("cpu", "cuda"), ("cuda", "cpu")])
def test_an_interrupted_training_resumes_on_any_device(tmp_path, first, second):
    saved, file = [], CheckpointFile(tmp_path / "a.checkpoint", {})
    whole = train("float16", device=first, epochs=4, save=lambda each: saved.append(deepcopy(each)))
    file.write(saved[0])
    assert bool(file.read().optimizer["scaler"]) == (first == "cuda")
    assert_alike(train("float16", device=second, epochs=4, resume_from=file.read()), whole, 0.1)


@pytest.mark.parametrize("precision", ["float32", "float16"])
def test_the_full_size_trains_in_7_gb(limit_memory, precision):
    limit_memory(7)
    losses, _ = train(precision, make_scene(3, SHAPE_PX), epochs=5, iterations=20)
    assert losses[-1].mean() < losses[0].mean()


def test_a_recorded_training_that_runs_out_of_memory_goes_on(limit_memory, monkeypatch, caplog):
    monkeypatch.setattr(
        "flowpose.flow.networks.raft.training.should_recompute", lambda *_, **__: False
    )
    limit_memory(4.5)
    losses, _ = train("float16", make_scene(3, SHAPE_PX), epochs=5, iterations=20)
    assert losses[-1].mean() < losses[0].mean() and "out of GPU memory" in caplog.text


def test_the_memory_is_free_after_a_run():
    scene = make_scene(3, SHAPE_PX)
    torch.cuda.reset_peak_memory_stats()
    train("float16", scene, epochs=5, iterations=20)
    # cuBLAS keeps a workspace for each thread and stream.
    assert torch.cuda.max_memory_reserved() > 4e9 and torch.cuda.memory_reserved() < 0.3e9


def test_a_training_works_without_a_c_compiler(tmp_path):
    code = """if True:
        from test_on_a_gpu import *
        plain = train("float16")
        gpu_pass.MIN_WORK_TO_COMPILE = 0
        assert_alike(train("float16"), plain, 0.05)
    """
    caches = dict.fromkeys(["TORCHINDUCTOR_CACHE_DIR", "TRITON_CACHE_DIR"], str(tmp_path))
    paths = {"PATH": "", "PYTHONPATH": os.pathsep.join([str(Path(__file__).parent), *sys.path])}
    done = subprocess.run(
        [sys.executable, "-c", code],
        env=paths
        | caches
        | {name: value for name, value in os.environ.items() if name.startswith(("CUDA", "LD_"))},
        capture_output=True,
        text=True,
    )
    assert done.returncode == 0 and "compiler" in done.stderr, done.stderr
