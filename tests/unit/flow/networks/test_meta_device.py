"""The code for GPUs on PyTorch's meta device, whose tensors have shapes but no values.

This shows on which device each tensor is, and how much memory frames of the paper's size take. It
cannot show that CUDA's kernels work, or how much memory they need besides.
"""

from copy import deepcopy

import numpy as np
import pytest
import torch
from guided_scene import make_scene
from meta_device import Audit, audit_finetuning
from torch.nn.functional import grid_sample
from torchvision.models.optical_flow import raft_large, raft_small

from flowpose._utils.memory import estimate_training_mb
from flowpose.flow.estimate_flow import estimate_flow
from flowpose.flow.networks.disk_cache import Cache
from flowpose.flow.networks.raft import correlation
from flowpose.flow.networks.raft.network import RaftNetwork
from flowpose.flow.networks.raft.recomputation import should_recompute
from flowpose.flow.networks.raft.torch_estimator import TorchEstimator
from flowpose.flow.networks.raft.training import predict_flow
from flowpose.flow.networks.tensors import upload
from flowpose.paper.finetune import finetune
from flowpose.paper.training import finetuning
from flowpose.paper.training.checkpoints import TrainingOptions
from flowpose.settings import FinetuningSettings
from planning.cost import COSTS, Extent, estimate_job

# These use the large RAFT.
pytestmark = pytest.mark.slow

PAPER_SHAPE = 1002, 1000


def estimate_tensors_mb(kind):
    """The memory that a job requests for its tensors, beyond that of its process."""
    return estimate_job(kind, Extent(2, PAPER_SHAPE)).mb - COSTS[kind].mb


@pytest.fixture
def model():
    return raft_large().eval().to("meta")


@pytest.fixture(scope="module")
def scene():
    return make_scene(2, PAPER_SHAPE)


def test_inference(model, scene):
    with Audit() as audit:
        ((flow, _),) = estimate_flow(scene.frames, TorchEstimator(RaftNetwork(model, 2)))
    assert flow.shape == (*PAPER_SHAPE, 2) and not audit.mixed
    assert 1000 < audit.peak_mb < estimate_tensors_mb("network")


def test_adaptation(model, scene):
    with Audit() as audit:
        (result,) = scene.make_guide()(TorchEstimator(RaftNetwork(model, 1)))
    assert result.flow.shape == (*PAPER_SHAPE, 2) and not audit.mixed
    assert 100 < audit.peak_mb < estimate_tensors_mb("network")


@pytest.mark.parametrize("iterations", [2, pytest.param(20, marks=pytest.mark.release)])
def test_the_exact_finetuning_fits_into_3_gb_if_memory_is_short_and_never_waits(iterations):
    audit, n_waits = audit_finetuning("exact", PAPER_SHAPE, iterations, memory_mb=4000)
    assert 100 < audit.peak_mb < 3000 and not audit.mixed and n_waits == 0
    assert audit.peak_mb < estimate_tensors_mb("recomputing training")


def test_the_fast_finetuning_fits_into_3_gb_and_never_waits():
    audit, n_waits = audit_finetuning("fast", PAPER_SHAPE, iterations=20)
    assert 100 < audit.peak_mb < min(3000, estimate_tensors_mb("network"))
    assert not audit.mixed and n_waits == 0


def test_several_threads_load_for_a_device(model, monkeypatch, two_threads):
    scene, threads = make_scene(2), []
    monkeypatch.setattr(
        finetuning, "prefetch_map", lambda f, x, **how: threads.append(how) or map(f, x)
    )
    for raft in (RaftNetwork(raft_large(), 1), RaftNetwork(model, 1)):
        with Audit():
            options, settings = TrainingOptions(), FinetuningSettings(epochs=2)
            finetune(scene.frames, scene.pose, raft, settings, options, scene.true_flows)
    assert threads == [{"threads": 1}, {"threads": 2}]


def test_a_device_keeps_no_encoded_frames(model, tmp_path):
    frames = make_scene(2).frames
    with Audit() as audit:
        RaftNetwork(model, 1, cache=Cache(tmp_path, "", frames)).make_estimator().encode(frames[0])
    assert audit.n_waits == 0 and not list(tmp_path.iterdir())


def test_the_exact_recipe_in_mixed_precision_has_nearly_the_loss_of_float32(monkeypatch):
    """Autocast does not support the meta device, so this runs on the CPU."""
    scene, losses, types, sampled = make_scene(2), {}, set(), set()

    def sample(maps, grid, **options):
        sampled.add(maps.dtype)
        return grid_sample(maps, grid, **options)

    monkeypatch.setattr(correlation, "grid_sample", sample)
    for precision in ("float32", "bfloat16"):
        torch.manual_seed(0)
        raft = RaftNetwork(raft_small(), 2, precision)
        block = raft.model.update_block
        block.flow_head.register_forward_hook(lambda _, __, change: types.add(change.dtype))
        settings = FinetuningSettings(mode="exact", epochs=2)
        options = TrainingOptions(memory_mb=0)
        losses[precision] = finetune(scene.frames, scene.pose, raft, settings, options)
    assert types == {torch.float32, torch.bfloat16} and sampled == {torch.float32}
    assert losses["bfloat16"][1] != losses["bfloat16"][0]
    np.testing.assert_allclose(losses["bfloat16"][0], losses["float32"][0], rtol=0.05)


def test_the_audit_counts_the_waits_of_torchvision(model):
    images = torch.empty(1, 3, 128, 128, device="meta")
    with Audit() as audit:
        model(images, images, num_flow_updates=3)
    assert audit.n_waits >= 3


@pytest.mark.release
@pytest.mark.filterwarnings("ignore:.*copying from a non-meta parameter")
@pytest.mark.parametrize("mode", ["exact", "fast"])
def test_a_checkpoint_from_the_cpu_is_resumed_on_the_device(model, mode):
    """Files are loaded to the CPU. The checkpoint is that of a real step there."""
    scene, saved = make_scene(2), []

    def run_finetuning(model, epochs, options):
        settings = FinetuningSettings(mode=mode, epochs=epochs)
        finetune(scene.frames, scene.pose, RaftNetwork(model, 1), settings, options)

    run_finetuning(raft_large(), 2, TrainingOptions(save=lambda item: saved.append(deepcopy(item))))
    with Audit() as audit:
        run_finetuning(model, 3, TrainingOptions(saved[0], saved.append))
    assert [len(item.losses) for item in saved[:2]] == [1, 2] and not audit.mixed
    assert all(state["exp_avg"].is_meta for state in saved[2].optimizer["state"].values())
    assert len(saved[3].losses) == 3


@pytest.mark.release
def test_storing_all_activations_takes_9_2_gb_as_estimated(model):
    with Audit() as audit:
        images = torch.empty(2, 3, 1008, 1000, device="meta")
        predict_flow(model.train(), images, iterations=20, recompute=False).mean().backward()
    assert audit.peak_mb == pytest.approx(9_200, rel=0.02)
    estimate = estimate_training_mb(*PAPER_SHAPE, iterations=20)
    assert audit.peak_mb < estimate < 1.3 * audit.peak_mb


def test_recomputing_changes_neither_gradients_nor_batch_norm():
    results = []
    for recompute in (False, True):
        torch.manual_seed(0)
        model, images = raft_large().train(), torch.rand(2, 3, 128, 128)
        predict_flow(model, images, iterations=2, recompute=recompute).abs().mean().backward()
        results.append([*(weight.grad for weight in model.parameters()), *model.buffers()])
    assert all(torch.equal(*both) for both in zip(*results, strict=True))


@pytest.mark.parametrize(("free_gb", "recompute"), [(7.5, True), (11.5, True), (15.5, False)])
def test_a_gpu_recomputes_if_its_free_memory_is_short(monkeypatch, free_gb, recompute):
    monkeypatch.setattr(torch.cuda, "mem_get_info", lambda _: (free_gb * 1e9, 24e9))
    # The memory of the job's process does not matter on a GPU.
    options = {"iterations": 20, "memory_mb": 8000}
    assert should_recompute(torch.device("cuda"), PAPER_SHAPE, **options) == recompute


def test_an_upload_to_a_gpu_is_pinned_and_does_not_wait(monkeypatch):
    empty, calls = torch.empty, []

    def empty_pinned(*args, pin_memory, **kwargs):
        calls.append(pin_memory)
        return empty(*args, **kwargs)

    monkeypatch.setattr(torch, "empty", empty_pinned)
    monkeypatch.setattr(torch.Tensor, "to", lambda self, *_, **how: calls.append(how) or self)
    values = np.arange(6, dtype=np.float32).reshape(2, 3)
    np.testing.assert_array_equal(upload(values, torch.device("cuda")), values)
    assert calls == [True, {"non_blocking": True}]
