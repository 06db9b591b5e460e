"""What flow jobs ask for. test_meta_device.py compares the estimates with counted tensors."""

from functools import partial
from pathlib import Path

import pytest
import torch
from meta_device import audit_finetuning

from flowpose.flow.networks.raft.recomputation import should_recompute
from flowpose.settings import FinetuningSettings, FlowSettings
from planning.configuration import Config
from planning.cost import COSTS, Extent, estimate_finetuning_job, estimate_flow_job, estimate_job
from planning.resources import JobResources

# On a cluster, Snakemake itself takes this much of a job's memory.
SNAKEMAKE_MB = 120


@pytest.fixture
def resources(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    config = {"device": "cpu", "sequences": {"a": {"video": "a.mp4"}}}
    return JobResources(Config.read(config), uses_conda=False)


@pytest.mark.parametrize(
    ("shape", "iterations", "recompute"),
    [
        ((96, 96), 20, False),
        ((656, 656), 20, False),
        ((680, 680), 2, False),
        ((432, 432), 40, False),
        ((1002, 1000), 20, True),
    ],
)
def test_a_job_recomputes_only_if_its_frames_are_large(shape, iterations, recompute):
    """It decides by the memory that it has asked for."""
    flow, exact = FlowSettings(iterations=iterations), FinetuningSettings(mode="exact")
    asked = estimate_finetuning_job(Extent(9, shape), flow, exact).mb
    assert asked < 8000
    options = {"iterations": iterations, "memory_mb": asked}
    assert should_recompute(torch.device("cpu"), shape, **options) == recompute


@pytest.mark.parametrize(("side", "used_mb"), [(656, 5570), (1000, 12_180)])
def test_activations_are_stored_only_with_room_for_the_measured_peak_of_several_steps(
    side, used_mb
):
    """The process needs more than its tensors, because its memory fragments."""
    recomputes = partial(should_recompute, torch.device("cpu"), (side, side), iterations=20)
    assert recomputes(memory_mb=used_mb + SNAKEMAKE_MB) and not recomputes(memory_mb=1.2 * used_mb)


@pytest.mark.slow
def test_a_fast_finetuning_fits_into_the_memory_that_it_asks_for():
    shape = 775, 772
    asked = estimate_finetuning_job(Extent(9, shape), FlowSettings(), FinetuningSettings()).mb
    tensors_mb = audit_finetuning("fast", shape, iterations=4)[0].peak_mb
    assert tensors_mb < asked - COSTS["network"].mb < 5000


@pytest.mark.parametrize(
    ("shape", "keys", "threads", "used_mb"),
    [
        ((352, 352), {"precision": "int8"}, 1, 1000),
        ((768, 1024), {"precision": "int8"}, 1, 1860),
        ((1002, 1000), {}, 1, 2700),
        ((1080, 1920), {"model": "dis"}, 4, 870),
        ((2160, 3840), {"model": "dis"}, 1, 1250),
    ],
)
def test_a_job_reserves_more_than_was_measured_but_not_far_more(shape, keys, threads, used_mb):
    asked = estimate_flow_job(Extent(9, shape), FlowSettings(**keys), threads=threads).mb
    assert used_mb + SNAKEMAKE_MB < asked < 2.5 * used_mb


def test_a_job_can_compile_raft_even_if_other_weights_are_cached(resources):
    """The demo's first job, which compiles RAFT to int8, takes 1200 MB."""
    Path("results/.cache/int8").mkdir(parents=True)
    Path("results/.cache/int8/other.zip").write_bytes(bytes(1_000_000))
    Path("frames.h5").touch()
    Path(".frames.size").write_text("320 320 7")
    job = {"flow": "raft-int8"}, {"frames": "frames.h5"}
    asked = resources.flow_mb(*job, threads=1, attempt=1)
    assert asked > 1200 + SNAKEMAKE_MB
    assert resources.flow_mb(*job, threads=1, attempt=2) == 2 * asked


def test_two_of_the_demos_largest_jobs_fit_into_8_gb():
    flow = FlowSettings(precision="int8")
    assert 2 * estimate_flow_job(Extent(7, (320, 320)), flow, threads=4, fuses=True).mb < 6000


@pytest.mark.parametrize("shape", [(1002, 1000), (1080, 1920), (2160, 3840)])
def test_the_papers_refinement_has_room_for_its_patches_of_the_flow(shape):
    """`FlowSampler` keeps a patch of 1/20 of the longer side around each of the 14 joints."""
    patches_mb = 5000 * 14 * (max(shape) / 20 + 2) ** 2 * 8 / 1e6
    assert estimate_job("paper's pose", Extent(5000, shape)).mb > 1100 + patches_mb


def test_a_job_on_a_gpu_asks_for_the_same_whatever_its_frames():
    assert estimate_flow_job(Extent(9, (1002, 1000)), FlowSettings(), gpu=True).mb == 4000


def test_frames_that_are_not_there_yet_are_named(resources):
    """By this Snakemake knows that it has to ask again later."""
    with pytest.raises(FileNotFoundError) as error:
        resources.flow_mb({"flow": "raft"}, {"frames": "missing.h5"}, threads=1, attempt=1)
    assert error.value.filename == "missing.h5"
