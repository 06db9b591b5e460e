import multiprocessing
import os
import re
import shlex
import subprocess
import sys
import time
import weakref
from contextlib import ExitStack, nullcontext
from types import SimpleNamespace

from running.job import get_device

import pytest
import torch
from filelock import FileLock, Timeout

from flowpose._utils.devices import (
    compute_device,
    configure_torch,
    find_gpu_problem,
    resolve_precision,
)
from flowpose._utils.user_code import explain_errors
from flowpose.errors import FlowposeError, describe_error
from flowpose.flow.networks.ptlflow_models import run_model
from flowpose.home import HOME, SCRIPTS


@pytest.fixture
def two_gpus(monkeypatch, tmp_path):
    """Make PyTorch report two GPUs."""
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    monkeypatch.setattr(torch.cuda, "is_available", lambda: True)
    monkeypatch.setattr(torch.cuda, "init", lambda: None)
    monkeypatch.setattr(torch.cuda, "device_count", lambda: 2)
    monkeypatch.setattr(torch.cuda, "device", lambda index: nullcontext())
    monkeypatch.setattr(torch.cuda, "get_arch_list", lambda: ["sm_75", "sm_100", "compute_120"])
    gpus = [
        SimpleNamespace(uuid=f"{os.getpid()}-{index}", name="Tesla T4", major=7, minor=5, free=16)
        for index in range(2)
    ]
    monkeypatch.setattr(torch.cuda, "get_device_properties", gpus.__getitem__)

    def measure_memory(index):
        if gpus[index].free is None:
            raise RuntimeError("CUDA error: out of memory")
        return gpus[index].free, 16

    monkeypatch.setattr(torch.cuda, "mem_get_info", measure_memory)
    return gpus


@pytest.mark.slow
def test_a_process_shares_its_gpu_until_the_last_use_ends(two_gpus, tmp_path):
    first, second = ExitStack(), ExitStack()
    assert [stack.enter_context(compute_device("cuda")).index for stack in (first, second)] == [
        0,
        0,
    ]
    first.close()
    (path,) = tmp_path.glob("*-0.lock")
    with pytest.raises(Timeout):
        FileLock(path).acquire(timeout=0)
    second.close()
    FileLock(path).acquire(timeout=0)


@pytest.mark.parametrize("has_driver", [True, False])
def test_a_pytorch_without_uuids_takes_the_same_lock(two_gpus, tmp_path, monkeypatch, has_driver):
    def get_uuid(buffer, index):
        buffer.raw = bytes([index, *range(1, 16)])
        return 0

    def load_driver(_):
        if not has_driver:
            raise OSError
        return SimpleNamespace(cuDeviceGetUuid_v2=get_uuid)

    for gpu in two_gpus:
        del gpu.uuid
    two_gpus[0].free = 1
    monkeypatch.setattr("ctypes.CDLL", load_driver)
    name = "01010203-0405-0607-0809-0a0b0c0d0e0f" if has_driver else "1"
    with compute_device("cuda") as device, pytest.raises(Timeout):
        assert device.index == 1
        FileLock(tmp_path / f"flowpose-{os.getuid()}-{name}.lock").acquire(timeout=0)


def test_the_memory_is_given_back_before_the_lock(two_gpus, tmp_path, monkeypatch):
    class Cycle:
        """Stands for a tensor that only the garbage collector can free."""

    def empty_cache():
        assert tensor() is None
        with pytest.raises(Timeout):
            FileLock(*tmp_path.glob("*-0.lock")).acquire(timeout=0)
        calls.append("emptied")

    calls = []
    monkeypatch.setattr(torch.cuda, "empty_cache", empty_cache)
    with pytest.raises(KeyError), compute_device("cuda"):
        cycle = Cycle()
        cycle.itself, tensor = cycle, weakref.ref(cycle)
        del cycle
        raise KeyError
    assert calls == ["emptied"]


def test_a_gpu_in_exclusive_use_is_explained(two_gpus):
    with pytest.raises(FlowposeError, match=r"one process.*nvidia-smi"), compute_device("cuda"):
        raise torch.AcceleratorError(
            "CUDA error: CUDA-capable device(s) is/are busy or unavailable"
        )


def test_partitioned_gpus_are_counted_by_cuda(two_gpus, monkeypatch):
    counts = [4]
    monkeypatch.setattr(torch.cuda, "init", lambda: counts.append(1))
    monkeypatch.setattr(torch.cuda, "device_count", lambda: counts[-1])
    with compute_device("auto") as device:
        assert device == torch.device("cuda", 0)


@pytest.mark.parametrize(
    ("built", "capability", "is_usable"),
    [
        ("sm_50 sm_86 sm_90", (12, 0), False),
        ("sm_50 sm_86 sm_90", (8, 0), False),
        ("sm_50 sm_86 sm_90", (8, 9), True),
        ("sm_50 sm_90a compute_90", (12, 0), True),
        ("gfx90a gfx942", (9, 4), True),
    ],
)
def test_a_gpu_needs_kernels_of_its_generation(two_gpus, monkeypatch, built, capability, is_usable):
    monkeypatch.setattr(torch.cuda, "get_arch_list", built.split)
    for gpu in two_gpus:
        gpu.major, gpu.minor = capability
    problem = find_gpu_problem()
    assert not problem if is_usable else re.search(r"{}\.{}.*upgrade".format(*capability), problem)


def test_the_cpu_is_used_if_the_config_says_so(two_gpus):
    with compute_device("cpu") as device:
        assert device == torch.device("cpu")


def test_the_cpu_is_used_without_a_gpu(monkeypatch):
    monkeypatch.setattr(torch.cuda, "is_available", lambda: False)
    with compute_device("auto") as device:
        assert device == torch.device("cpu")


@pytest.mark.parametrize(
    ("configured", "reserved"),
    [
        ("cuda", {"gpu": 1}),
        ("cuda", {"gpu": 0, "slurm_extra": "--gpus-per-node=1"}),
        ("cuda", {"gpu": 0, "gres": "gpu:a100:1"}),
        ("auto", {"gpu": 1}),
        ("auto", {"gpu": 0, "gres": "gpu:a100:1"}),
    ],
)
@pytest.mark.parametrize(
    ("cuda", "message"),
    [
        ("13.0", r"CUDA 13\.0.*driver.*CUDA 12\.6.*device.*cpu"),
        (None, r"without CUDA.*device.*cpu"),
    ],
)
def test_a_gpu_that_is_asked_for_or_reserved_must_work(
    monkeypatch, configured, reserved, cuda, message
):
    monkeypatch.setattr(torch.cuda, "is_available", lambda: False)
    monkeypatch.setattr(torch.version, "cuda", cuda)
    device = choose_device(configured, reserved)
    with pytest.raises(FlowposeError, match=message), compute_device(device):
        pass


@pytest.mark.parametrize(
    ("configured", "reserved"),
    [("cpu", {"gpu": 1}), ("auto", {"gpu": 0}), ("auto", {"gpu": 0, "gres": "scratch:9G"})],
)
def test_a_job_uses_a_gpu_only_if_it_is_reserved_and_allowed(two_gpus, configured, reserved):
    with compute_device(choose_device(configured, reserved)) as device:
        assert device == torch.device("cpu")


@pytest.mark.parametrize(("name", "major"), [("Tesla V100", 7), ("Tesla P100", 6)])
def test_a_gpu_without_kernels_is_an_error_unless_the_device_is_auto(two_gpus, name, major):
    for gpu in two_gpus:
        vars(gpu).update(name=name, major=major, minor=0)
    message = rf"{name}\D+{major}\.0\D+7\.5\b.*CUDA 12\.6"
    with pytest.raises(FlowposeError, match=message), compute_device("cuda"):
        pass
    with compute_device("auto") as device:
        assert device == torch.device("cpu")


@pytest.mark.slow
@pytest.mark.parametrize("old", [0, 1])
def test_an_old_display_card_is_skipped(two_gpus, old):
    vars(two_gpus[old]).update(name="Quadro P400", major=6, minor=1)
    with compute_device("auto") as device:
        assert device == torch.device("cuda", 1 - old)


@pytest.mark.slow
@pytest.mark.parametrize("free", [9, 1, None])
def test_the_gpu_with_the_most_free_memory_is_taken_and_kept(two_gpus, free):
    two_gpus[0].free = free
    with compute_device("cuda") as first:
        two_gpus[1].free = 0
        with compute_device("cuda") as second:
            assert first.index == second.index == 1


def test_nvidia_smi_is_asked_before_pytorch(two_gpus, tmp_path, monkeypatch):
    script = f'case $1 in --id=GPU-{two_gpus[1].uuid}) echo "900, 1000";; *) echo "5, 1000";; esac'
    (tmp_path / "nvidia-smi").write_text(f"#!/bin/sh\n{script}\n")
    (tmp_path / "nvidia-smi").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.delattr(torch.cuda, "mem_get_info")
    with compute_device("cuda") as device:
        assert device.index == 1


def test_a_job_waits_for_another_one_rather_than_take_a_filled_gpu(two_gpus, monkeypatch, caplog):
    two_gpus[0].free, context = 1, multiprocessing.get_context("fork")
    (job := context.Process(target=hold, args=(indices := context.Queue(),), daemon=True)).start()
    assert indices.get(timeout=30) == 1
    monkeypatch.setattr(time, "sleep", lambda _: job.kill() or job.join())
    with compute_device("cuda") as device:
        assert device.index == 1 and not job.is_alive()
    assert [record.levelname for record in caplog.records if "wait" in record.message] == [
        "WARNING"
    ]


def hold(indices):
    with compute_device("cuda") as device:
        indices.put(device.index)
        time.sleep(30)


@pytest.mark.slow
def test_each_job_has_its_own_gpu_or_waits_until_a_killed_job_gives_one_back(two_gpus, monkeypatch):
    context = multiprocessing.get_context("fork")
    indices = context.Queue()
    job, other = (context.Process(target=hold, args=(indices,), daemon=True) for _ in range(2))
    for index, process in enumerate([job, other]):
        process.start()
        assert indices.get(timeout=30) == index
    monkeypatch.setattr(time, "sleep", lambda _: job.kill() or job.join())
    with compute_device("cuda") as device:
        assert device == torch.device("cuda", 0) and not job.is_alive()
    other.kill()


def test_the_command_for_old_gpus_has_the_oldest_allowed_pytorch_and_is_in_the_docs(two_gpus):
    for gpu in two_gpus:
        gpu.minor = 0
    python, *words = shlex.split(re.search("`(.*)`", find_gpu_problem())[1])
    (oldest,) = set(re.findall(r'"torch>=(.+?)"', (HOME / "pyproject.toml").read_text()))
    assert python == sys.executable and re.fullmatch(rf"torch=={oldest}\.\d+\+cu126", words[-2])
    assert f"python {' '.join(words)}\n" in (HOME / "docs/how-to/cluster.md").read_text()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "text"),
    [
        (torch.OutOfMemoryError, "Tried to allocate 9 GiB"),
        (torch.AcceleratorError, "CUDA error: out of memory"),
        (RuntimeError, "CUDA error: CUBLAS_STATUS_ALLOC_FAILED when calling cublasCreate"),
        (RuntimeError, "cuDNN error: CUDNN_STATUS_INTERNAL_ERROR_DEVICE_ALLOCATION_FAILED"),
        (RuntimeError, "GET was unable to find an engine to execute this computation"),
        (RuntimeError, "FIND was unable to find an engine to execute this computation"),
        (RuntimeError, "Unable to find a valid cuDNN algorithm to run convolution"),
    ],
)
def test_the_error_for_a_full_gpu_says_what_to_do(two_gpus, kind, text):
    def fail(*_):
        raise kind(f"{text}\nand more")

    message = rf"out of GPU memory: {text} \(see with nvidia-smi.*frames"
    # Any network, and a user's own model.
    for context in compute_device("cuda"), explain_errors("mine.py:build"):
        with pytest.raises(FlowposeError, match=message), context:
            fail()
    with pytest.raises(FlowposeError, match=message), compute_device("cuda"):
        run_model(fail, "ptlflow:raft", torch.zeros(1, 2, 3, 8, 8))
    # A worker keeps its networks open, so their errors do not pass through `compute_device`.
    assert re.match(message, describe_error(kind(text), "walk.mp4"))


@pytest.mark.slow
@pytest.mark.parametrize(
    "error",
    [
        torch.AcceleratorError("CUDA error: an illegal memory access was encountered"),
        RuntimeError("DefaultCPUAllocator: can't allocate memory"),
        RuntimeError(),
    ],
)
def test_other_errors_are_not_taken_for_a_full_gpu(two_gpus, error):
    with pytest.raises(RuntimeError) as raised, compute_device("cuda"):
        raise error
    assert raised.value is error


@pytest.mark.parametrize("fast", [True, False])
def test_tf32_is_allowed_only_on_request_and_the_callers_settings_return(fast):
    def read_settings():
        cudnn, matmul = torch.backends.cudnn, torch.backends.cuda.matmul
        precisions = cudnn.allow_tf32, matmul.allow_tf32
        return torch.get_num_threads(), cudnn.benchmark, cudnn.deterministic, *precisions

    before = read_settings()
    with configure_torch(3, tf32=fast):
        assert read_settings() == (3, False, True, fast, fast)
    assert read_settings() == before


@pytest.mark.slow
def test_convolutions_still_follow_a_precision_that_the_caller_sets_later():
    """Only a new process has the state in which they do."""
    code = """if True:
        import torch
        from flowpose._utils.devices import configure_torch
        for tf32 in False, True:
            with configure_torch(1, tf32=tf32):
                pass
        print(torch.backends.cudnn.conv.fp32_precision)
        torch.backends.fp32_precision = "ieee"
        print(torch.backends.cudnn.conv.fp32_precision)
    """
    printed = subprocess.check_output([sys.executable, "-c", code], cwd=SCRIPTS, text=True)
    assert printed.split() == ["tf32", "ieee"]


@pytest.mark.parametrize(
    ("architecture", "major", "auto", "tf32"),
    [
        ("", 7, "float32", "float32"),
        ("", 8, "bfloat16", "tf32"),
        ("gfx90a", 9, "bfloat16", "float32"),
        ("gfx1100", 11, "bfloat16", "float32"),
        ("gfx942", 9, "bfloat16", "tf32"),
    ],
)
def test_a_gpu_gets_only_the_precisions_that_it_has(monkeypatch, architecture, major, auto, tf32):
    gpu = SimpleNamespace(major=major, gcnArchName=architecture)
    monkeypatch.setattr(torch.version, "hip", architecture and "7.1")
    monkeypatch.setattr(torch.cuda, "get_device_properties", lambda *_: gpu)
    monkeypatch.setattr(torch.cuda, "device", nullcontext)
    monkeypatch.setattr(torch.cuda, "is_available", lambda: True)
    monkeypatch.setattr(torch.cuda, "current_device", lambda: 0)
    assert resolve_precision(torch.device("cuda"), "auto") == auto
    assert resolve_precision(torch.device("cuda"), "tf32") == tf32
    for requested in ("float32", "bfloat16"):
        assert resolve_precision(torch.device("cuda"), requested) == requested


@pytest.mark.parametrize("requested", ["auto", "float32", "tf32", "bfloat16"])
@pytest.mark.parametrize("has_bfloat16", [False, True])
def test_a_cpu_computes_in_bfloat16_only_if_it_has_the_instructions(
    monkeypatch, requested, has_bfloat16
):
    monkeypatch.setattr(torch.cpu, "get_capabilities", lambda: {"avx512_bf16": has_bfloat16})
    expected = "bfloat16" if has_bfloat16 and requested in ("auto", "bfloat16") else "float32"
    assert resolve_precision(torch.device("cpu"), requested) == expected


def choose_device(configured, reserved):
    job = SimpleNamespace(config={"device": configured}, resources=reserved)
    return get_device(job)
