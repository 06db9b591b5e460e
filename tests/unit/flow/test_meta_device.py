"""The code for GPUs on PyTorch's meta device, whose tensors have shapes but no values.

This shows on which device each tensor is, and how much memory frames of the paper's size take. It
cannot show that CUDA's kernels work, or how much memory they need besides.
"""

import weakref

import numpy as np
import pytest
import torch
from guided_scene import make_scene
from torch.utils._python_dispatch import TorchDispatchMode
from torch.utils._pytree import tree_leaves
from torchvision.models.optical_flow import raft_large

from flowpose._utils.memory import PROCESS_MB, estimate_inference_mb, estimate_training_mb
from flowpose.flow.raft.finetuning import Checkpoint, TrainingOptions
from flowpose.flow.raft.tensors import upload
from flowpose.flow.raft.torch_estimator import TorchEstimator
from flowpose.flow.raft.training import predict_flow, should_recompute
from flowpose.flow.raft.weights import LoadedRaft
from flowpose.settings import FinetuningSettings
from flowpose.stages.estimate_flow import estimate_flow
from flowpose.stages.finetune_raft import finetune_raft
from flowpose.stages.paper_finetune_raft import paper_finetune_raft
from planning.memory import FINETUNING_MB

# These use the large RAFT.
pytestmark = pytest.mark.slow

PAPER_SHAPE = 1002, 1000


class Audit(TorchDispatchMode):
    """Records the peak memory of the device, MB, and operations that mix two devices."""

    def __init__(self):
        super().__init__()
        self.storages, self.live_mb, self.peak_mb, self.mixed = weakref.WeakSet(), 0, 0, set()

    def __torch_dispatch__(self, operation, _, args=(), kwargs=None):
        tensors = [leaf for leaf in tree_leaves(args) if torch.is_tensor(leaf) and leaf.ndim]
        # A copy may go from one device to another.
        if len({tensor.device for tensor in tensors}) > 1 and "copy_" not in str(operation):
            self.mixed.add(str(operation))
        result = operation(*args, **kwargs or {})
        for tensor in tree_leaves(result):
            if torch.is_tensor(tensor) and tensor.is_meta:
                self.count(tensor.untyped_storage())
        return result

    def count(self, storage):
        if storage not in self.storages:
            self.storages.add(storage)
            self.add(storage.nbytes() / 1e6)
            weakref.finalize(storage, self.add, -storage.nbytes() / 1e6)

    def add(self, mb):
        self.live_mb += mb
        self.peak_mb = max(self.peak_mb, self.live_mb)


@pytest.fixture
def model(monkeypatch):
    """RAFT on the meta device, which has no values to copy back, and no fused Adam."""
    adam = torch.optim.Adam
    monkeypatch.setattr(torch.Tensor, "cpu", lambda self: torch.zeros(self.shape, dtype=self.dtype))
    monkeypatch.setattr(torch.optim, "Adam", lambda *arguments, fused: adam(*arguments))
    return raft_large().eval().to("meta")


@pytest.fixture(scope="module")
def scene():
    return make_scene(2, PAPER_SHAPE)


def finetune(method, model, scene, options, *, steps=1, updates=1):
    raft = LoadedRaft(model, updates)
    if method == "paper":
        return paper_finetune_raft(scene.frames, scene.pose, raft, steps, options)
    # The only pair is given twice, because one is held out.
    frames, flows = scene.frames[[0, 1, 1]], scene.true_flows[[0, 0]]
    return finetune_raft(frames, flows, flows, raft, FinetuningSettings(steps=steps), options)


def test_inference(model, scene):
    with Audit() as audit:
        ((flow, _),) = estimate_flow(scene.frames, TorchEstimator(LoadedRaft(model, 2)), range(1))
    assert flow.shape == (*PAPER_SHAPE, 2) and not audit.mixed
    assert 1000 < audit.peak_mb < estimate_inference_mb(*PAPER_SHAPE)


def test_adaptation(model, scene):
    with Audit() as audit:
        (result,) = scene.make_guide().adapt(TorchEstimator(LoadedRaft(model, 1)))
    assert result.flow.shape == (*PAPER_SHAPE, 2) and not audit.mixed
    assert 100 < audit.peak_mb < estimate_inference_mb(*PAPER_SHAPE)


@pytest.mark.parametrize("updates", [2, 20])
def test_the_papers_finetuning_fits_into_5_gb_if_memory_is_short(model, scene, updates):
    with Audit() as audit:
        losses = finetune("paper", model, scene, TrainingOptions(memory_mb=8000), updates=updates)
    assert losses.shape == (1,) and not audit.mixed
    assert 100 < audit.peak_mb < 5000
    assert audit.peak_mb < estimate_training_mb(*PAPER_SHAPE, updates=updates, recompute=True)


def test_our_finetuning_takes_batches_and_needs_little_memory_even_for_large_frames(model, scene):
    shapes = set()
    model.context_encoder.register_forward_pre_hook(lambda _, inputs: shapes.add(inputs[0].shape))
    with Audit() as audit:
        losses = finetune("ours", model, scene, TrainingOptions(), updates=6)
    assert losses.shape == (1,) and not audit.mixed
    assert shapes == {(8, 3, 128, 128)}
    assert 50 < audit.peak_mb < FINETUNING_MB - PROCESS_MB


@pytest.mark.filterwarnings("ignore:.*copying from a non-meta parameter")
@pytest.mark.parametrize("method", ["paper", "ours"])
def test_a_checkpoint_from_the_cpu_is_resumed_on_the_device(model, monkeypatch, method):
    """Files are loaded to the CPU. The checkpoint is that of a real step there."""
    monkeypatch.setattr("flowpose.stages.finetune_raft._CHECKPOINT_INTERVAL_STEPS", 1)
    scene, saved = make_scene(2), []
    finetune(method, raft_large().eval(), scene, TrainingOptions(save=saved.append))
    with Audit() as audit:
        finetune(method, model, scene, TrainingOptions(saved.pop(), saved.append), steps=2)
    (checkpoint,) = saved
    assert isinstance(checkpoint, Checkpoint) and not audit.mixed
    states = checkpoint.optimizer["state"].values()
    assert all(state["exp_avg"].is_meta and state["step"] == 2 for state in states)
    assert checkpoint.losses.is_meta and checkpoint.losses.shape == (2,)


def test_storing_all_activations_takes_13_6_gb_as_estimated(model):
    with Audit() as audit:
        images = torch.empty(2, 3, 1008, 1000, device="meta")
        predict_flow(model.train(), images, updates=20, recompute=False).mean().backward()
    assert audit.peak_mb == pytest.approx(13_600, rel=0.02)
    estimate = estimate_training_mb(*PAPER_SHAPE, updates=20, recompute=False)
    assert audit.peak_mb < estimate < 1.3 * audit.peak_mb


def test_recomputing_changes_neither_gradients_nor_batch_norm():
    results = []
    for recompute in (False, True):
        torch.manual_seed(0)
        model, images = raft_large().train(), torch.rand(2, 3, 128, 128)
        predict_flow(model, images, updates=2, recompute=recompute).abs().mean().backward()
        results.append([*(weight.grad for weight in model.parameters()), *model.buffers()])
    assert all(torch.equal(*both) for both in zip(*results, strict=True))


@pytest.mark.parametrize(("free_gb", "recompute"), [(7.5, True), (15.5, True), (23.5, False)])
def test_a_gpu_recomputes_if_its_free_memory_is_short(monkeypatch, free_gb, recompute):
    monkeypatch.setattr(torch.cuda, "mem_get_info", lambda _: (free_gb * 1e9, 24e9))
    # The memory of the job's process does not matter on a GPU.
    options = {"updates": 20, "memory_mb": 8000}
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
