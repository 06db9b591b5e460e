"""What flowpose needs of a flow network, to estimate with it and to finetune it.

A network that only maps two images to a flow is a `CustomNetwork`. RAFT has a class of its own,
because it also offers bfloat16 and a fast training step.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from dataclasses import dataclass
from functools import partial
from pkgutil import resolve_name
from threading import RLock
from typing import Any, ClassVar, Literal

import torch
from torch import nn

from flowpose._utils.devices import (
    Device,
    Precision,
    configure_torch,
    reserve_device,
    resolve_precision,
    select_device,
)
from flowpose.arrays import File, Flow, Flows, Frames
from flowpose.flow.estimator import Estimator
from flowpose.flow.networks.disk_cache import Cache
from flowpose.flow.networks.forward_pass import ForwardPass
from flowpose.flow.networks.weight_files import copy_module
from flowpose.io.storage.atomic import atomic_write
from flowpose.settings import FlowSettings

# Most of PyTorch's settings are global, so the networks of several threads take turns.
_TORCH_LOCK = RLock()


@dataclass
class Network(ABC):
    """A flow network in PyTorch, ready to run or to be trained.

    Attributes:
        model: The module as its own package defines it, on its device.
        iterations: Its number of recurrent iterations. None leaves that to the module.
        precision: The precision in which PyTorch runs its layers.
        device: The name of the GPU, or "cpu".
        name: The key `flow.model`, for messages.
        cache: Where RAFT may keep its encoded frames; see `Encoders`.
        activate: Applies the network's settings to PyTorch within a `with`; see `open_network`.
        fast_learning_rate: The default for Adam's highest rate in a fast finetuning.
    """

    fast_learning_rate: ClassVar[float] = 6e-5

    model: nn.Module
    iterations: int | None = None
    precision: Precision = "float32"
    device: str = "cpu"
    name: str = "the network"
    cache: Cache | None = None
    activate: Callable[[], AbstractContextManager[Any]] = nullcontext

    @classmethod
    @abstractmethod
    def load(cls, name: str, weights: File | None) -> nn.Module:
        """Build the module, and load its weights without running code from their file.

        Args:
            name: The key `flow.model`.
            weights: The key `flow.weights`.

        Raises:
            InputError: There is no such network, or the weights do not fit it.
        """

    @abstractmethod
    def make_estimator(self, threads: int = 1) -> Estimator:
        """Prepare the network for estimating flows, with this number of CPU threads."""

    @abstractmethod
    def make_exact_pass(self, frames: Frames, memory_mb: float | None = None) -> ForwardPass:
        """Prepare the whole network for a finetuning.

        Args:
            frames: The T frames of the sequence, RGB.
            memory_mb: The memory that the process may use on a CPU. None is no limit.
        """

    def make_fast_pass(self, frames: Frames, flows: Flows) -> ForwardPass:
        """Prepare the network for a fast finetuning. By default, all of it runs in each step.

        Args:
            frames: The T frames of the sequence, RGB.
            flows: The network's own T-1 flows, px. A recurrent network may start from them.
        """
        return self.make_exact_pass(frames)

    def estimate_exactly(self, frames: Frames) -> Iterator[Flow]:
        """Yield the flow from each RGB frame to the next in px, as the authors' code does."""
        return self.make_exact_pass(frames).estimate(range(len(frames) - 1))

    @classmethod
    @contextmanager
    def _activate(
        cls, settings: FlowSettings, device: torch.device, threads: int, precision: Precision
    ) -> Iterator[None]:
        tf32, gpu = precision != "float32", device.type == "cuda"
        with _TORCH_LOCK, select_device(device), configure_torch(threads, tf32=tf32, gpu=gpu):
            yield

    @property
    def hardware(self) -> dict[str, str]:
        """The device and the precision that were chosen, for the attributes of a result."""
        return {"device": self.device, "precision": self.precision}

    def autocast(self) -> AbstractContextManager[Any]:
        """Let layers run in bfloat16 within a `with`, if that is the precision."""
        if self.precision != "bfloat16":
            return nullcontext()
        # Its cache would keep weights that were cast without a gradient, for calls that need one.
        device = next(self.model.parameters()).device
        return torch.autocast(device.type, torch.bfloat16, cache_enabled=False)

    def train_batch_norm(self) -> None:
        """Let BatchNorm use the statistics of each image, and adapt its own to them."""
        # Not `train()`: in that mode, many networks need a true flow, or drop features at random.
        for layer in self.model.modules():
            if isinstance(layer, nn.BatchNorm1d | nn.BatchNorm2d | nn.BatchNorm3d):
                layer.train()

    def save(self, path: File) -> None:
        """Write the weights to a file that both flowpose and the network's own package load."""
        with atomic_write(path) as temporary:
            torch.save(self._make_checkpoint(), temporary)

    def _make_checkpoint(self) -> dict[str, Any]:
        """The content of that file."""
        state = self.model.state_dict()
        return {name: value.detach().cpu().contiguous() for name, value in state.items()}


@contextmanager
def open_network(
    settings: FlowSettings,
    weights: File | nn.Module | None,
    device: Device,
    threads: int,
    cache: Cache | None = None,
    is_lazy: bool = False,
) -> Iterator[Network]:
    """Load a network onto a device, which is reserved within a `with`.

    Only the class that runs these settings is imported.

    Args:
        weights: A checkpoint, or a module, which is copied. None is `settings.weights`.
        is_lazy: Whether the `with` keeps the caller's settings of PyTorch. Each use of the
            network must then be within its `activate`.

    Yields:
        The network in evaluation mode, with the precision and the device that were chosen.

    Raises:
        FlowposeError: The network cannot be loaded, or the device cannot be used.
    """
    kind: type[Network] = resolve_name(f"flowpose.flow.networks.{settings.network_class}")
    with reserve_device(device) as torch_device, ExitStack() as active:
        precision = resolve_precision(torch_device, request_precision(settings))
        is_gpu = torch_device.type == "cuda"
        name = torch.cuda.get_device_name(torch_device) if is_gpu else torch_device.type
        activate = partial(kind._activate, settings, torch_device, threads, precision)
        active.enter_context(activate())
        if isinstance(weights, nn.Module):
            model = copy_module(weights).float()
        else:
            # Each job gets the same random weights.
            with torch.random.fork_rng(devices=[]):
                torch.default_generator.manual_seed(0)
                model = kind.load(settings.model, weights or settings.weights)
        model = move_model(model, torch_device, precision=precision).eval()
        if is_lazy:
            active.close()
        yield kind(model, settings.iterations, precision, name, settings.model, cache, activate)


def request_precision(settings: FlowSettings) -> Precision | Literal["auto"]:
    """Say which precision PyTorch is asked for, on any hardware. It does not run int8."""
    if settings.precision == "auto" or settings.precision == "int8":
        return "float32" if settings.inference == "exact" else "auto"
    return settings.precision


def move_model(model: nn.Module, device: torch.device, *, precision: Precision) -> nn.Module:
    """Move a module in place to a device, in the memory layout that is fastest for a precision.

    Args:
        precision: bfloat16 gets channels last, and the others channels first.
    """
    layout = torch.channels_last if precision == "bfloat16" else torch.contiguous_format
    return model.to(device).to(memory_format=layout)
