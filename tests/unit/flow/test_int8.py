"""RAFT in int8: its accuracy, its fallback to float32, and that OpenVINO reports to nobody."""

import logging
import os
import subprocess
import sys
from pathlib import Path
from unittest.mock import Mock

import numpy as np
import pytest
import torch
from guided_scene import make_scene
from torchvision.models.optical_flow import raft_small

from flowpose.flow.opening import open_estimator
from flowpose.flow.raft import compilation
from flowpose.flow.raft.estimator import RaftEstimator
from flowpose.flow.raft.openvino_estimator import OpenVinoEstimator
from flowpose.settings import FlowSettings
from flowpose.stages.estimate_flow import estimate_flow
from flowpose.storage.int8_file import read_int8_raft, write_int8_raft

SCRIPTS = Path(__file__).parents[3] / "workflow" / "scripts"
SMALL = FlowSettings(model="raft_small", iterations=3)


@pytest.fixture(scope="module")
def model():
    torch.manual_seed(0)
    return raft_small().eval()


@pytest.fixture(scope="module")
def int8(model):
    return compilation.compile_raft(model, "raft_small")


def estimate(frames, weights, int8, settings=SMALL, threads=1):
    """The precision that was chosen, and the flows."""
    with open_estimator(settings, weights, int8, "cpu", threads) as estimator:
        results = estimate_flow(frames, estimator, range(len(frames) - 1))
        return estimator.precision, np.stack([flow for flow, _ in results])


# The networks were traced with images of 192 x 192 px. The second size needs padding to 128 px.
# The third has so many cells that their number is not fixed in OpenVINO.
@pytest.mark.parametrize("shape", [(136, 250), (70, 131), (480, 560)])
def test_int8_is_near_float32_for_frames_of_any_size(model, int8, shape):
    frames = make_scene(2, shape).frames
    fast_name, fast = estimate(frames, model, int8)
    float32 = SMALL.model_copy(update={"precision": "exact"})
    exact_name, exact = estimate(frames, model, None, float32)
    assert (fast_name, exact_name, fast.shape) == ("fast", "exact", (1, *shape, 2))
    assert 0 < np.abs(fast - exact).mean() < 0.1 * np.abs(exact).mean()


def test_a_file_and_two_threads_give_the_same_flows(model, int8, tmp_path, provenance):
    write_int8_raft(tmp_path / "int8.h5", int8, provenance)
    assert read_int8_raft(tmp_path / "int8.h5") == int8
    frames = make_scene(6).frames
    (_, one), (_, two) = (estimate(frames, model, int8, threads=n) for n in (1, 2))
    np.testing.assert_array_equal(one, two)


def test_a_thread_is_alone_in_its_first_call_of_each_network(int8):
    """A stand-in for OpenVINO notes whether the lock is held."""
    estimator, is_locked = OpenVinoEstimator(int8.parts, 1), []
    compiled = Mock()
    results = compiled.create_infer_request.return_value.infer.return_value
    results.to_tuple.side_effect = lambda: is_locked.append(estimator._lock.locked()) or ()
    estimator._specialise = lambda *_: compiled
    for part in (estimator.parts.encode, estimator.parts.update) * 2:
        part(np.zeros(1))
    assert is_locked == [True, True, False, False]


@pytest.mark.parametrize(
    ("offset_px", "factor", "problem"),
    [(1, 1, "int8 deviates by"), (np.nan, 1, "int8 deviates by"), (0, 100, "slower")],
)
def test_an_int8_that_is_off_or_slower_is_not_used(
    model, int8, monkeypatch, caplog, tmp_path, provenance, offset_px, factor, problem
):
    """This stands for another CPU."""

    def time_flow(estimator: RaftEstimator, _):
        is_int8 = isinstance(estimator, OpenVinoEstimator)
        return np.full((8, 8, 2), offset_px if is_int8 else 0.0), factor if is_int8 else 2

    monkeypatch.setattr(compilation, "quantize_raft", lambda *_: int8.parts)
    monkeypatch.setattr(compilation, "_time_flow", time_flow)
    write_int8_raft(tmp_path / "int8.h5", compilation.compile_raft(model, "raft_small"), provenance)
    (warning,) = (record for record in caplog.records if record.levelno == logging.WARNING)
    assert "float32" in warning.message and problem in warning.message
    with caplog.at_level(logging.INFO):
        precision, _ = estimate(make_scene(2).frames, model, read_int8_raft(tmp_path / "int8.h5"))
    assert precision == "exact" and problem in caplog.messages[-2]
    assert caplog.messages[-1] == "raft_small runs in float32"


def test_without_openvino_raft_runs_in_float32(model, monkeypatch):
    monkeypatch.setitem(sys.modules, "openvino", None)
    int8 = compilation.compile_raft(model, "raft_small")
    assert not int8.parts and "install the package openvino" in int8.problem


@pytest.mark.slow
def test_compiling_and_running_loads_no_telemetry_and_opens_no_connection(tmp_path):
    """The telemetry would also write files into the home folder. It is silent if CI is set."""
    code = """if True:
        import sys
        events = []
        sys.addaudithook(lambda name, _: name.startswith(NETWORK) and events.append(name))
        from torchvision.models.optical_flow import raft_small
        from flowpose.flow.raft.compilation import compile_raft
        compile_raft(raft_small(), "raft_small")
        print("openvino" in sys.modules, [m for m in sys.modules if "vino_telem" in m], events)
    """.replace("NETWORK", "('socket.connect', 'socket.getaddrinfo', 'urllib.', 'os.fork')")
    environment = os.environ | {"HOME": str(tmp_path), "CI": ""}
    output = subprocess.check_output([sys.executable, "-c", code], cwd=SCRIPTS, env=environment)
    assert output == b"True [] []\n" and not list(tmp_path.iterdir())


@pytest.mark.slow
def test_the_trained_raft_is_as_accurate_in_int8(downloads):
    weights, scene = downloads(FlowSettings().weights), make_scene(3, (256, 320), (5, -3))
    errors = {}
    for int8 in (compilation.compile_raft(weights, "raft_large"), None):
        # Without int8, `auto` would be bfloat16 on a processor that has it.
        settings = FlowSettings(precision="auto" if int8 else "exact")
        precision, flows = estimate(scene.frames, weights, int8, settings)
        errors[precision] = np.linalg.norm(flows - scene.true_flows, axis=-1).mean()
    assert errors["fast"] < 1.1 * errors["exact"] < 0.3


@pytest.mark.slow
def test_int8_does_not_overflow_on_a_cpu_without_vnni(downloads):
    """oneDNN, which OpenVINO uses, can be limited to the instructions of an older CPU."""
    code = "import logging, sys; logging.basicConfig(level=20, stream=sys.stdout); "
    code += "from flowpose.flow.raft.compilation import *; compile_raft(sys.argv[1], 'raft_large')"
    command = [sys.executable, "-c", code, downloads(FlowSettings().weights)]
    environment = os.environ | {"ONEDNN_MAX_CPU_ISA": "AVX2"}
    log = subprocess.check_output(command, cwd=SCRIPTS, env=environment, text=True)
    assert float(log.partition("as fast, and deviates by ")[2].split()[0]) < 0.1
