"""PyTorch's meta device in place of a GPU. Its tensors have shapes but no values."""

import weakref
from collections.abc import Iterator
from unittest.mock import patch

import torch
from guided_scene import make_scene
from torch.utils._python_dispatch import TorchDispatchMode
from torch.utils._pytree import tree_leaves
from torchvision.models.optical_flow import raft_large

from flowpose.flow.networks.raft.network import RaftNetwork
from flowpose.paper.finetune import finetune
from flowpose.paper.training.checkpoints import TrainingOptions
from flowpose.settings import FinetuningSettings


class Audit(TorchDispatchMode):
    """Watches the device within a `with`. A tensor that is read from it consists of zeros.

    Attributes:
        peak_mb: The peak memory of its tensors.
        mixed: The operations that have mixed two devices.
        n_waits: The number of blocking copies to or from the device. Each would wait for a GPU.
    """

    def __init__(self):
        super().__init__()
        self.storages, self.live_mb, self.peak_mb = weakref.WeakSet(), 0, 0
        self.mixed, self.n_waits = set(), 0

    def __torch_dispatch__(self, operation, _, args=(), kwargs=None):
        kwargs, name = kwargs or {}, str(operation)
        tensors = [leaf for leaf in tree_leaves(args) if torch.is_tensor(leaf) and leaf.ndim]
        is_mixed = len({tensor.device for tensor in tensors}) > 1
        if is_mixed and "copy_" in name:
            self.n_waits += not (args[2:] and args[2])
        elif is_mixed:
            self.mixed.add(name)
        elif "_to_copy" in name and kwargs.get("device", args[0].device) != args[0].device:
            self.n_waits += not kwargs.get("non_blocking")
            if args[0].is_meta:
                return torch.zeros(args[0].shape, dtype=kwargs.get("dtype", args[0].dtype))
        result = operation(*args, **kwargs)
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


def audit_finetuning(mode, shape, iterations, memory_mb=None) -> tuple[Audit, int]:
    """Run the paper's finetuning for an epoch of two pairs. Also count the waits in its first step.

    The last step of an epoch does wait, as it reads the losses and writes a checkpoint.
    """
    scene, raft = make_scene(3, shape), RaftNetwork(raft_large().to("meta"), iterations)
    waits_before = []

    def record_waits(items) -> Iterator[int]:
        for item in items:
            waits_before.append(audit.n_waits)
            yield item

    settings = FinetuningSettings(mode=mode, epochs=1)
    options = TrainingOptions(progress=record_waits, memory_mb=memory_mb)
    # An audit sees only its own thread, so the examples are not loaded in the background.
    in_this_thread = patch(
        "flowpose.paper.training.finetuning.prefetch_map", lambda f, x, threads: map(f, x)
    )
    with in_this_thread, Audit() as audit:
        finetune(scene.frames, scene.pose, raft, settings, options, scene.true_flows)
    return audit, waits_before[-1] - waits_before[-2]
