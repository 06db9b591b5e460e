"""What flow jobs ask for. test_meta_device.py compares the estimates with counted tensors."""

import pytest
import torch
from meta_device import audit_finetuning

from flowpose._utils.memory import PROCESS_MB
from flowpose.flow.networks.raft.recomputation import should_recompute
from flowpose.settings import FinetuningSettings, FlowSettings
from planning.memory import assume_size, finetuning_job_mb, flow_job_mb


@pytest.mark.parametrize(("shape", "recompute"), [((432, 432), False), ((1002, 1000), True)])
def test_a_job_recomputes_only_if_its_frames_are_large(shape, recompute):
    """It decides by the memory that it has asked for."""
    asked = finetuning_job_mb(shape, FlowSettings(), FinetuningSettings(mode="exact"))
    assert asked < 8000
    assert should_recompute(torch.device("cpu"), shape, iterations=20, memory_mb=asked) == recompute


@pytest.mark.slow
def test_a_fast_finetuning_fits_into_the_memory_that_it_asks_for():
    shape = 775, 772
    asked = finetuning_job_mb(shape, FlowSettings(), FinetuningSettings())
    assert audit_finetuning("fast", shape, iterations=4)[0].peak_mb < asked - PROCESS_MB < 5000


@pytest.mark.parametrize(
    ("shape", "keys", "finetuning", "used_mb"),
    [
        ((352, 352), {"precision": "int8"}, None, 440),
        ((768, 1024), {"precision": "int8"}, None, 1860),
        ((352, 352), {"precision": "int8"}, FinetuningSettings(), 1000),
        ((1002, 1000), {}, None, 2700),
    ],
)
def test_a_job_reserves_at_most_twice_what_was_measured(shape, keys, finetuning, used_mb):
    """On a cluster, Snakemake itself takes 120 MB more."""
    asked = flow_job_mb(shape, FlowSettings(**keys), finetuning, is_compiled=True)
    assert used_mb + 120 < asked < 2 * used_mb


def test_a_job_on_a_gpu_asks_for_the_same_whatever_its_frames():
    assert flow_job_mb((1002, 1000), FlowSettings(), gpu=True) == 4000


def test_frames_that_are_not_there_yet_are_named(tmp_path):
    """By this Snakemake knows that it has to ask again later."""
    with pytest.raises(FileNotFoundError) as error:
        assume_size(str(tmp_path / "missing.h5"))
    assert error.value.filename == str(tmp_path / "missing.h5")
