"""The common interface of flow networks in PyTorch, and the function that loads them.

`open_network` returns a `Network`, which can estimate flows and be finetuned. Any module that maps
two images to a flow becomes a `CustomNetwork`. RAFT has its own subclass, `RaftNetwork`, because it
also offers 16 bits and a faster training step.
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
    HALF_PRECISIONS,
    Device,
    Precision,
    configure_torch,
    reserve_device,
    resolve_precision,
    select_device,
)
from flowpose._utils.seeding import seeded
from flowpose.arrays import File, Flow, Flows, Frames
from flowpose.flow.estimator import Estimator
from flowpose.flow.learning_rates import OTHER_LEARNING_RATE
from flowpose.flow.networks.disk_cache import Cache
from flowpose.flow.networks.fast_weights import mark_doubts, read_doubts
from flowpose.flow.networks.forward_pass import ForwardPass
from flowpose.flow.networks.weight_files import copy_module
from flowpose.io.storage.atomic import atomic_write
from flowpose.settings import FlowSettings
from flowpose.settings.flow import Mode

# Most of PyTorch's settings are global, so the networks of several threads take turns.
_TORCH_LOCK = RLock()


@dataclass
class Network(ABC):
    """The base class for a loaded optical flow network in PyTorch, ready for inference or training.

    Attributes:
        model: The PyTorch module as its own package defines it, already on its device.
        iterations: The number of update iterations of a recurrent network. None uses the module's
            default.
        precision: The number format in which the layers run.
        device: The product name of the GPU, or "cpu". It is recorded in the results.
        name: The value of the setting `flow.model`, for error messages.
        cache: The disk cache in which RAFT may store the outputs of its encoders, or None.
        activate: A function that returns a context manager, inside which PyTorch has the device,
            the threads and the precision settings of this network.
        fast_learning_rate: The default peak learning rate for the fast, approximate variant of
            finetuning (`make_fast_pass`).
        has_fast_pass: Whether that variant only trains the network to correct an existing flow.
    """

    fast_learning_rate: ClassVar[float] = OTHER_LEARNING_RATE
    has_fast_pass: ClassVar[bool] = False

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
        """Build the PyTorch module of a flow network, and load its weights.

        No code in the weights file is executed.

        Args:
            name: The value of the setting `flow.model`, such as "raft_large".
            weights: The checkpoint file. None is allowed for a network that provides its own
                weights.

        Returns:
            The module with its weights.

        Raises:
            InputError: There is no such network, or the weights do not fit it.
        """

    @abstractmethod
    def make_estimator(self, threads: int = 1) -> Estimator:
        """Create an estimator that computes optical flow with this network on `threads` threads."""

    @abstractmethod
    def make_exact_pass(self, frames: Frames, memory_mb: float | None = None) -> ForwardPass:
        """Create the forward pass for finetuning the whole network on the frames of one video.

        "Exact" means that all weights are trained, as in the paper. `make_fast_pass` is the cheaper
        alternative.

        Args:
            frames: The T RGB frames of the sequence, each of shape (H, W, 3).
            memory_mb: The memory that the process may use on a CPU, in MB. None means no limit.

        Returns:
            An object that loads frame pairs and predicts their flow with gradients.
        """

    def make_fast_pass(self, frames: Frames, flows: Flows) -> ForwardPass:
        """Create the forward pass for a fast, approximate finetuning of the network on one video.

        This base class has no faster variant, and returns the result of `make_exact_pass`. The
        subclass for RAFT overrides the method to save computation.

        Args:
            frames: The T RGB frames of the sequence, each of shape (H, W, 3).
            flows: The T-1 flow fields that the network has estimated before finetuning, in pixels.
                They are unused here, but a subclass may start its iterations from them.

        Returns:
            An object that loads frame pairs and predicts their flow with gradients.
        """
        return self.make_exact_pass(frames)

    def list_trainable(self, mode: Mode) -> list[str]:
        """List the names of the parameters that a mode of finetuning trains."""
        return [name for name, weights in self.model.named_parameters() if weights.requires_grad]

    def estimate_exactly(self, frames: Frames) -> Iterator[Flow]:
        """Estimate the optical flow between consecutive frames, without any shortcuts for speed.

        The whole network runs on every frame pair, with all of its iterations, as in the authors'
        code.

        Args:
            frames: The T RGB frames of the sequence, each of shape (H, W, 3).

        Returns:
            An iterator that computes the T-1 flow fields on demand, each (H, W, 2), in pixels.
        """
        return self.make_exact_pass(frames).estimate(range(len(frames) - 1))

    @classmethod
    @contextmanager
    def _activate(
        cls, settings: FlowSettings, device: torch.device, threads: int, precision: Precision
    ) -> Iterator[None]:
        """Apply a network's device, thread count and precision to PyTorch inside a `with` block.

        Most of these settings are global to the process. So a lock keeps other threads from
        entering such a block at the same time.
        """
        tf32, gpu = precision != "float32", device.type == "cuda"
        with _TORCH_LOCK, select_device(device), configure_torch(threads, tf32=tf32, gpu=gpu):
            yield

    @property
    def hardware(self) -> dict[str, str]:
        """The network's device and numerical precision, which are recorded in result files."""
        return {"device": self.device, "precision": self.precision}

    def autocast(self) -> AbstractContextManager[Any]:
        """Return a context manager that runs the network's layers in mixed precision.

        Unless the network's precision is float16 or bfloat16, the context manager does nothing.
        """
        if self.precision not in HALF_PRECISIONS:
            return nullcontext()
        # Autocast's cache is off: it would reuse weights that were cast under no_grad in training.
        device = next(self.model.parameters()).device
        return torch.autocast(device.type, getattr(torch, self.precision), cache_enabled=False)

    def train_batch_norm(self) -> None:
        """Put only the network's BatchNorm layers into training mode.

        These layers then normalise with the statistics of the current input, and update their
        running statistics.
        """
        # In `model.train()` mode, many networks would also need ground truth, or apply dropout.
        for layer in self.model.modules():
            if isinstance(layer, nn.BatchNorm1d | nn.BatchNorm2d | nn.BatchNorm3d):
                layer.train()

    def save(self, path: File) -> None:
        """Save the network's weights as a checkpoint that flowpose and its own package can load."""
        with atomic_write(path) as temporary:
            torch.save(self._make_checkpoint(), temporary)

    def _make_checkpoint(self) -> dict[str, Any]:
        """Build the content of a checkpoint file: the network's `state_dict` on the CPU."""
        # A new dictionary would lack the `_metadata`, and with it the mark of the fast mode.
        state = self.model.state_dict()
        for name, value in state.items():
            # A module's extra state need not be a tensor.
            if torch.is_tensor(value):
                state[name] = value.detach().cpu().contiguous()
        return state


@contextmanager
def open_network(
    settings: FlowSettings,
    weights: File | nn.Module | None,
    device: Device,
    threads: int,
    cache: Cache | None = None,
    is_lazy: bool = False,
    seed: int = 0,
) -> Iterator[Network]:
    """Load a flow network onto a device, as a context manager.

    A GPU stays reserved for this process until the `with` block ends, and the network then moves to
    the CPU. Only the code of the chosen kind of network is imported.

    Args:
        settings: The model, its default weights, its number of iterations and its precision.
        weights: A checkpoint file, or a PyTorch module, which is copied. None uses
            `settings.weights`.
        device: "cpu", "cuda", or "auto" for a GPU if PyTorch can use one.
        threads: The number of CPU threads for PyTorch.
        cache: The disk cache in which RAFT may store the outputs of its encoders, or None.
        is_lazy: When to apply the network's thread count, precision and GPU to PyTorch's global
            settings. If False, they apply throughout the `with` block. If True, they apply only
            inside `with network.activate()`, which the caller must put around each use of the
            network.
        seed: The seed of any random weights that no checkpoint sets.

    Yields:
        The network in evaluation mode. Its attributes tell which device and precision were chosen.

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
            # Weights that no checkpoint sets are random. The seed makes them equal in all jobs.
            # A user's file may switch gradients off on import. Leaving `enable_grad` undoes that.
            with seeded(seed, torch_device), torch.enable_grad():
                model = kind.load(settings.model, weights or settings.weights)
            mark_doubts(model, read_doubts(weights or settings.weights))
        model = move_model(model, torch_device, precision=precision).eval()
        if is_lazy:
            active.close()
        yield kind(model, settings.iterations, precision, name, settings.model, cache, activate)
        if is_gpu:
            # The caller may keep the module, but the GPU goes to the next process.
            model.zero_grad()
            model.cpu()


def request_precision(settings: FlowSettings) -> Precision | Literal["auto"]:
    """Translate a flow network's precision setting into a precision to request from PyTorch.

    Most values are returned unchanged. The exceptions are "auto" and "int8", which flowpose does
    not run in PyTorch. Both become "auto", which means that the precision is chosen later to suit
    the device. If `settings.inference` is "exact" (no shortcuts for speed), both become "float32"
    instead.
    """
    if settings.precision == "auto" or settings.precision == "int8":
        return "float32" if settings.inference == "exact" else "auto"
    return settings.precision


def move_model(model: nn.Module, device: torch.device, *, precision: Precision) -> nn.Module:
    """Move a module to a device, in the memory layout that is fastest for a precision.

    Args:
        model: The module, which is changed in place.
        device: The CPU or GPU on which the module will run.
        precision: The precision in which it will run. Those with 16 bits get the channels-last
            layout, and the others get channels-first.

    Returns:
        The module that was passed in.
    """
    layout = torch.channels_last if precision in HALF_PRECISIONS else torch.contiguous_format
    return model.to(device).to(memory_format=layout)
