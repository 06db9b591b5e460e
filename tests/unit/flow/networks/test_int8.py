"""RAFT in int8: its accuracy, its fallback to float32, and that OpenVINO reports to nobody."""

import logging
import os
import re
import shutil
import subprocess
import sys
from collections import Counter
from itertools import chain, count, repeat
from pathlib import Path
from unittest.mock import Mock, patch

import numpy as np
import pytest
import torch
from guided_scene import make_scene
from torchvision.models.optical_flow import raft_small

from flowpose.errors import FlowposeError
from flowpose.flow.estimate_flow import estimate_flow
from flowpose.flow.networks import opening
from flowpose.flow.networks.disk_cache import Cache
from flowpose.flow.networks.int8 import cache as int8_cache
from flowpose.flow.networks.int8 import compilation
from flowpose.flow.networks.int8.compiled import read_int8_raft, write_int8_raft
from flowpose.flow.networks.int8.estimator import OpenVinoEstimator
from flowpose.flow.networks.network import open_network
from flowpose.flow.networks.opening import open_estimator
from flowpose.flow.networks.raft.encoders import Encoders
from flowpose.flow.networks.raft.estimator import RaftEstimator
from flowpose.flow.networks.raft.weights import load_raft
from flowpose.paper.estimate_finetuned_flow import estimate_finetuned_flow
from flowpose.paper.finetune import finetune
from flowpose.paper.training.checkpoints import TrainingOptions
from flowpose.settings import FinetuningSettings, FlowSettings

pytestmark = pytest.mark.slow

SCRIPTS = Path(__file__).parents[4] / "workflow" / "scripts"
SMALL = FlowSettings(model="raft_small", iterations=3, precision="int8")


@pytest.fixture(scope="module")
def weights(tmp_path_factory):
    path = tmp_path_factory.mktemp("weights") / "raft.pth"
    torch.manual_seed(0)
    torch.save(raft_small().state_dict(), path)
    return path


def compile_on_any_cpu(weights):
    """With this clock, all timings are equal. So int8 is accepted even where it is slow."""
    with patch.object(compilation, "time", Mock(process_time=Mock(side_effect=count()))):
        return compilation.compile_raft(weights, "raft_small")


@pytest.fixture(scope="module")
def int8(weights):
    return compile_on_any_cpu(weights)


def estimate(frames, weights, int8, settings=SMALL, threads=1):
    """The precision that was chosen, and the flows."""
    with (
        patch.object(int8_cache, "get_int8_raft", return_value=int8),
        open_estimator(settings, weights, "cpu", threads, Cache(Path(), "")) as estimator,
    ):
        results = estimate_flow(frames, estimator)
        return estimator.precision, np.stack([flow for flow, _ in results])


def test_all_estimators_share_one_core_of_openvino(weights, int8):
    frames = np.zeros((2, 128, 128, 3), np.uint8)
    estimate(frames, weights, int8)
    with patch("openvino.Core", side_effect=AssertionError("a second core")):
        assert estimate(frames, weights, int8)[0] == "int8"


# The networks were traced with images of 192 x 192 px. The second size needs padding to 128 px.
# The third has so many cells that their number is not fixed in OpenVINO.
@pytest.mark.parametrize("shape", [(136, 250), (70, 131), (480, 560)])
def test_int8_is_near_float32_for_frames_of_any_size(weights, int8, shape):
    frames = make_scene(2, shape).frames
    name, rounded = estimate(frames, weights, int8)
    float32 = SMALL.model_copy(update={"precision": "float32"})
    float_name, floats = estimate(frames, weights, None, float32)
    assert (name, float_name, rounded.shape) == ("int8", "float32", (1, *shape, 2))
    assert 0 < np.abs(rounded - floats).mean() < 0.1 * np.abs(floats).mean()


def test_a_file_and_two_threads_give_the_same_flows(weights, int8, tmp_path):
    write_int8_raft(tmp_path / "int8.zip", int8)
    assert read_int8_raft(tmp_path / "int8.zip") == int8
    frames = make_scene(6).frames
    (_, one), (_, two) = (estimate(frames, weights, int8, threads=n) for n in (1, 2))
    np.testing.assert_array_equal(one, two)


def test_it_is_compiled_again_only_after_damage_or_for_other_code_or_weights(int8, tmp_path):
    weights, folder = tmp_path / "raft.pth", tmp_path / "cache"

    def compiles(code="c0de"):
        with patch.object(compilation, "compile_raft", return_value=int8) as compile_raft:
            assert int8_cache.get_int8_raft(weights, "raft_small", Cache(folder, code)) == int8
        return compile_raft.called

    weights.write_text("first")
    assert compiles() and not compiles()
    # The other file is for the finetuned networks.
    file = next(folder.glob("int8/*.lock")).with_suffix(".zip")
    content = bytearray(file.read_bytes())
    content[len(content) // 2] ^= 1
    for damaged in (content, content[:1000]):
        file.write_bytes(damaged)
        assert compiles() and not compiles()
    assert compiles("edited") and not compiles()
    weights.write_text("second")
    assert compiles()


def run_cycle(weights, cache, scene):
    """Estimate, finetune and continue the flow, each with a network of its own, as jobs do."""
    initial, settings = scene.initial, FinetuningSettings(epochs=1)
    with open_estimator(SMALL, weights, "cpu", 1, cache) as estimator:
        flows = [result.flow for result in estimate_flow(scene.frames, estimator)]
    yield flows
    with open_network(SMALL, weights, "cpu", 1, cache) as network:
        finetune(scene.frames, scene.pose, network, settings, TrainingOptions(), flows)
    yield network.model.state_dict()
    with open_network(SMALL, network.model, "cpu", 1, cache) as network:
        results = estimate_finetuned_flow(scene.frames, flows, initial, network, SMALL, settings)
        yield [result.flow for result in results]


def test_a_cycle_encodes_each_frame_once_in_int8_and_the_cache_changes_nothing(
    weights, int8, tmp_path, monkeypatch
):
    scene, calls, call = make_scene(3), Counter(), OpenVinoEstimator._call
    cache = Cache(tmp_path, "c0de", scene.frames)

    def count(estimator, name, *inputs):
        calls[name] += 1
        return call(estimator, name, *inputs)

    monkeypatch.setattr(OpenVinoEstimator, "_call", count)
    monkeypatch.setattr(Encoders, "_run", Mock(side_effect=AssertionError("encoded in PyTorch")))
    with patch.object(compilation, "compile_raft", return_value=int8) as compile_raft:
        expected = list(run_cycle(weights, cache, scene))
    assert compile_raft.call_count == 1
    assert calls["encode_features"] == calls["encode_context"] == 3
    assert np.abs(np.subtract(expected[2], expected[0])).max() > 0.1

    for stage, result in enumerate(run_cycle(weights, cache, scene)):
        torch.testing.assert_close(result, expected[stage], rtol=0, atol=0)
        shutil.rmtree(tmp_path / "encodings")


@pytest.mark.parametrize("keys", [{"mode": "exact"}, {"batch_norm": "train"}])
def test_encoders_that_were_trained_are_not_compiled(weights, tmp_path, keys):
    scene, settings = make_scene(2), FinetuningSettings(**keys)
    with open_network(SMALL, weights, "cpu", 1, Cache(tmp_path, "", scene.frames)) as network:
        inputs = scene.frames, scene.true_flows, scene.initial
        assert list(estimate_finetuned_flow(*inputs, network, SMALL, settings))
    assert not (tmp_path / "int8").exists()


@pytest.mark.release
def test_a_finetuned_network_compiles_to_the_same_encoders(weights, int8):
    """That happens if the cache is deleted between two jobs."""
    model, frame = load_raft(weights, "raft_small"), make_scene(2).frames[0]
    model.update_block.flow_head.conv2.bias.data += 0.01
    again = compile_on_any_cpu(model)
    assert again.encoders == int8.encoders
    one, other = (OpenVinoEstimator(raft, 1).encode(frame) for raft in (int8, again))
    np.testing.assert_equal(one, other)


@pytest.mark.parametrize(
    ("precision", "on_gpu", "expected"),
    [
        ("int8", False, True),
        ("int8", True, False),
        ("auto", False, False),
        ("bfloat16", False, False),
    ],
)
def test_int8_runs_only_where_it_is_asked_for_on_a_cpu(
    weights, int8, tmp_path, monkeypatch, precision, on_gpu, expected
):
    monkeypatch.setattr(opening, "uses_gpu", lambda _: on_gpu)
    monkeypatch.setattr(compilation, "compile_raft", lambda *_: int8)
    settings = SMALL.model_copy(update={"precision": precision})
    with open_estimator(settings, weights, "cpu", 1, Cache(tmp_path, "")) as estimator:
        assert isinstance(estimator, OpenVinoEstimator) == expected


def test_a_thread_is_alone_in_its_first_call_of_each_network(int8):
    """A stand-in for OpenVINO notes whether the lock is held."""
    estimator, is_locked = OpenVinoEstimator(int8, 1), []
    compiled = Mock()
    results = compiled.create_infer_request.return_value.infer.return_value
    results.to_tuple.side_effect = lambda: is_locked.append(estimator._lock.locked()) or ()
    estimator._specialise = lambda *_: compiled
    for part in (estimator.parts.prepare, estimator.parts.update) * 2:
        part(np.zeros(1))
    assert is_locked == [True, True, False, False]


@pytest.fixture
def run_job(weights, int8, monkeypatch, tmp_path):
    """Opens an estimator with a cache that stays, and returns its precision."""
    monkeypatch.setattr(compilation, "quantize_raft", lambda *_: int8.parts)

    def run_job():
        with open_estimator(SMALL, weights, "cpu", 1, Cache(tmp_path, "")) as estimator:
            return estimator.precision

    return run_job


def fake_cpu(monkeypatch, offset_px=0.0, int8_seconds=()):
    """A CPU on which float32 takes 2 s, and int8 takes these times, and then 1 s."""
    seconds = chain(int8_seconds, repeat(1))

    def time_flow(estimator: RaftEstimator, _):
        if isinstance(estimator, OpenVinoEstimator):
            return np.full((8, 8, 2), offset_px), next(seconds)
        return np.zeros((8, 8, 2)), 2

    monkeypatch.setattr(compilation, "_time_flow", time_flow)


@pytest.mark.parametrize(
    ("offset_px", "seconds", "problem"),
    [(1, 1, "1.41 px"), (np.nan, 1, "nan px"), (0, 100, "slower")],
)
def test_an_int8_that_is_off_or_slower_is_not_used_and_each_job_says_so(
    run_job, monkeypatch, caplog, offset_px, seconds, problem
):
    fake_cpu(monkeypatch, offset_px, repeat(seconds))
    assert run_job() == "float32"
    fake_cpu(monkeypatch)
    assert run_job() == "float32"
    warnings = [record.message for record in caplog.records if record.levelno == logging.WARNING]
    assert len(warnings) == 2 and all(problem in message for message in warnings)


def test_a_disturbed_timing_does_not_refuse_int8(run_job, monkeypatch):
    fake_cpu(monkeypatch, int8_seconds=[100] * 3)
    assert run_job() == "int8"


def test_an_error_of_the_compilation_is_not_cached(run_job, monkeypatch, caplog):
    fake_cpu(monkeypatch)
    with patch.object(compilation, "quantize_raft", side_effect=MemoryError):
        assert run_job() == "float32" and "MemoryError" in caplog.text
    with patch.dict(sys.modules, openvino=None):
        assert run_job() == "float32" and "ModuleNotFoundError" in caplog.text
    # A job gets this error when it is told to stop.
    stop = patch.object(compilation, "quantize_raft", side_effect=FlowposeError("terminated"))
    with stop, pytest.raises(FlowposeError):
        run_job()
    assert run_job() == "int8"


@pytest.mark.parametrize(
    ("mode", "works", "is_int8"),
    [("fast", True, True), ("fast", False, False), ("exact", True, False)],
)
def test_a_finetuned_flow_is_int8_only_if_its_encoders_are(
    weights, int8, tmp_path, monkeypatch, mode, works, is_int8
):
    monkeypatch.setattr(compilation, "compile_raft", Mock(side_effect=[int8 if works else OSError]))
    scene, settings = make_scene(2), FinetuningSettings(mode=mode)
    with open_network(SMALL, weights, "cpu", 1, Cache(tmp_path, "", scene.frames)) as network:
        inputs = scene.frames, scene.true_flows, scene.initial
        estimate_finetuned_flow(*inputs, network, SMALL, settings)
        assert network.hardware["precision"] == ("int8" if is_int8 else network.precision)


@pytest.mark.release
def test_compiling_and_running_loads_no_telemetry_and_opens_no_connection(tmp_path):
    """The telemetry would also write files into the home folder. It is silent if CI is set."""
    code = """if True:
        import sys
        events = []
        sys.addaudithook(lambda name, _: name.startswith(NETWORK) and events.append(name))
        from torchvision.models.optical_flow import raft_small
        from flowpose.flow.networks.int8.compilation import compile_raft
        compile_raft(raft_small(), "raft_small")
        print("openvino" in sys.modules, [m for m in sys.modules if "vino_telem" in m], events)
    """.replace("NETWORK", "('socket.connect', 'socket.getaddrinfo', 'urllib.', 'os.fork')")
    environment = os.environ | {"HOME": str(tmp_path), "CI": ""}
    output = subprocess.check_output([sys.executable, "-c", code], cwd=SCRIPTS, env=environment)
    assert output == b"True [] []\n" and not list(tmp_path.iterdir())


@pytest.mark.release
def test_the_trained_raft_is_as_accurate_in_int8(downloads):
    weights, scene = downloads(FlowSettings().weights), make_scene(3, (256, 320), (5, -3))
    errors = {}
    for int8 in (compilation.compile_raft(weights, "raft_large"), None):
        # Without int8, `auto` would be bfloat16 on a processor that has it.
        settings = FlowSettings(iterations=6, precision="int8" if int8 else "float32")
        precision, flows = estimate(scene.frames, weights, int8, settings)
        errors[precision] = np.linalg.norm(flows - scene.true_flows, axis=-1).mean()
    assert errors["int8"] < 1.1 * errors["float32"] < 0.3


@pytest.mark.release
def test_int8_does_not_overflow_on_a_cpu_without_vnni(downloads):
    """oneDNN, which OpenVINO uses, can be limited to the instructions of an older CPU."""
    code = "import logging, sys; logging.basicConfig(level=20, stream=sys.stdout); "
    code += "from flowpose.flow.networks.int8.compilation import *; "
    code += "compile_raft(sys.argv[1], 'raft_large')"
    command = [sys.executable, "-c", code, downloads(FlowSettings().weights)]
    environment = os.environ | {"ONEDNN_MAX_CPU_ISA": "AVX2"}
    log = subprocess.check_output(command, cwd=SCRIPTS, env=environment, text=True)
    assert float(re.search(r"int8\.compilation:.* (\S+) px", log)[1]) < 0.1
