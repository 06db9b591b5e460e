"""`device: auto` takes a GPU only if it works."""

import os
import re

import pytest

from planning.configuration import Config
from planning.resources import JobResources, has_gpu


@pytest.fixture
def nvidia_smi(tmp_path, monkeypatch):
    """A function that installs an nvidia-smi with this answer. PyTorch finds no GPU."""
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "")

    def install(answer):
        (tmp_path / "nvidia-smi").write_text(f"#!/bin/sh\necho '{answer}'\n")
        (tmp_path / "nvidia-smi").chmod(0o755)

    has_gpu.cache_clear()
    yield install
    has_gpu.cache_clear()


@pytest.mark.slow
def test_auto_falls_back_to_the_cpu_if_pytorch_cannot_use_the_gpu(nvidia_smi, capsys):
    nvidia_smi("580.65.06, 8.6")
    assert not has_gpu("auto", uses_conda=False)
    assert re.search(r"device: .*CPU.*CUDA", capsys.readouterr().err)
    assert has_gpu("cuda", uses_conda=False)


@pytest.mark.parametrize(
    ("answer", "works"),
    [
        ("580.65.06, 8.6", True),
        ("580.1, 6.1\n580.1, 8.9", True),
        ("535.1, 8.6", False),
        ("580.1, 7.0", False),
        ("failed", False),
    ],
)
def test_with_conda_the_driver_decides(nvidia_smi, monkeypatch, answer, works):
    monkeypatch.delenv("CUDA_VISIBLE_DEVICES")
    nvidia_smi(answer)
    assert has_gpu("auto", uses_conda=True) == works and not has_gpu("cpu", uses_conda=True)


@pytest.mark.parametrize(
    ("visible", "works"),
    [("", False), ("-1", False), ("NoDevFiles", False), ("1,0", True), ("GPU-8932f937", True)],
)
def test_with_conda_hidden_gpus_are_not_used(nvidia_smi, monkeypatch, capsys, visible, works):
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", visible)
    nvidia_smi("580.65.06, 8.6\n580.65.06, 8.6")
    assert has_gpu("auto", uses_conda=True) == works
    assert ("CUDA_VISIBLE_DEVICES" in capsys.readouterr().err) != works


@pytest.mark.parametrize(("version", "works"), [("2.14.1+rocm7.1", True), ("2.14.1", False)])
def test_a_build_for_amd_is_asked_without_nvidia_smi(
    nvidia_smi, tmp_path, monkeypatch, version, works
):
    (info := tmp_path / "torch-2.dist-info").mkdir()
    (info / "METADATA").write_text(f"Name: torch\nVersion: {version}\n")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr("planning.resources._ask_torch", lambda: "")
    assert has_gpu("auto", uses_conda=False) == works


@pytest.mark.parametrize(("cores", "threads"), [(1, 1), (2, 1), (4, 2), (32, 4), (None, 4)])
def test_a_job_on_a_gpu_leaves_half_of_the_cores_to_others(cores, threads):
    resources = JobResources(Config.read({"videos": "a.mp4", "device": "cuda"}), uses_conda=False)
    assert resources.flow_threads({"flow": "raft"}, 3, cores) == threads
    assert resources.flow_threads({"flow": "dis"}, 3, cores) == 3
