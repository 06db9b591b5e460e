"""What flow jobs ask for. test_meta_device.py compares the estimates with counted tensors."""

import pytest
import torch
from meta_device import audit_finetuning

from flowpose._utils.memory import PROCESS_MB
from flowpose.flow.raft.recomputation import should_recompute
from flowpose.settings import FinetuningSettings, FlowSettings
from planning.memory import flow_job_mb


@pytest.fixture
def frames(tmp_path):
    """Makes a file of frames of a size, with nothing in them."""

    def make(height, width):
        (tmp_path / "frames.h5").touch()
        (tmp_path / "logs").mkdir(exist_ok=True)
        (tmp_path / "logs" / "extract_frames.size").write_text(f"{width} {height}\n")
        return str(tmp_path / "frames.h5")

    return make


@pytest.mark.parametrize(("shape", "recompute"), [((432, 432), False), ((1002, 1000), True)])
def test_a_job_recomputes_only_if_its_frames_are_large(frames, shape, recompute):
    """It decides by the memory that it has asked for."""
    asked = flow_job_mb(frames(*shape), FlowSettings(), FinetuningSettings(mode="exact"), gpu=False)
    assert asked < 8000
    assert should_recompute(torch.device("cpu"), shape, iterations=20, memory_mb=asked) == recompute


def test_a_fast_finetuning_fits_into_the_memory_that_it_asks_for(frames):
    """These are the largest frames for which it stores all activations."""
    shape = 775, 772
    asked = flow_job_mb(frames(*shape), FlowSettings(), FinetuningSettings(), gpu=False)
    assert audit_finetuning("fast", shape, iterations=4)[0].peak_mb < asked - PROCESS_MB < 5000


def test_a_job_on_a_gpu_asks_for_the_same_whatever_its_frames(frames):
    assert flow_job_mb(frames(1002, 1000), FlowSettings(), gpu=True) == 8000


def test_frames_that_are_not_there_yet_are_named(tmp_path):
    """By this Snakemake knows that it has to ask again later."""
    with pytest.raises(FileNotFoundError) as error:
        flow_job_mb(str(tmp_path / "missing.h5"), FlowSettings(), gpu=False)
    assert error.value.filename == str(tmp_path / "missing.h5")
