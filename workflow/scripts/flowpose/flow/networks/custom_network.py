"""Any module that maps two images to a flow (docs/own-network.md)."""

import inspect
from collections.abc import Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass
from itertools import chain
from pathlib import Path
from typing import Any

import numpy as np
import torch
from jaxtyping import Float, UInt8
from torch import Tensor, nn

from flowpose._utils.user_code import allow_imports, explain_errors, load_function
from flowpose.arrays import File, Flow, Frame, Frames
from flowpose.errors import check
from flowpose.flow.dis import search_flow
from flowpose.flow.estimator import BACKWARD_ITERATIONS, Estimator, count_iterations_from_start
from flowpose.flow.networks.forward_pass import ForwardPass
from flowpose.flow.networks.network import Network
from flowpose.flow.networks.padding import locate_image, pad
from flowpose.flow.networks.tensors import as_array, upload
from flowpose.flow.networks.weight_files import read_checkpoint, set_weights
from flowpose.settings import FlowSettings

Images = Float[Tensor, "1 3 h w"]  # RGB from 0 to 1
FlowTensor = Float[Tensor, "1 2 h w"]  # x and y, px

# Enough for a network that halves the resolution six times.
_DEFAULT_STRIDE_PX = 64


@dataclass
class CustomNetwork(Network):
    """The module that a user's function returns.

    Its `forward` takes two `Images`, and returns `FlowTensor`. It may also have the parameters
    `iterations` and `initial_flow`, and the module may have the attribute `stride`.
    """

    @classmethod
    def load(cls, name: str, weights: File | None) -> nn.Module:
        """Call the function that a name such as `my_network.py:build` stands for.

        Call this within `allow_imports`.

        Raises:
            InputError: There is no such function, or it fails or returns no module.
        """
        where = f"flow.model: {name}"
        with explain_errors(where):
            model = load_function(name, where)()
        problem = f"expected it to return a torch.nn.Module, found {type(model).__name__}"
        check(isinstance(model, nn.Module), where, problem)
        if weights:
            set_weights(model, read_checkpoint(weights, name)[0], weights, name)
        return model

    @classmethod
    @contextmanager
    def _activate(cls, settings: FlowSettings, *arguments: Any) -> Iterator[None]:
        """`forward` may import more of the user's files, too."""
        imports = allow_imports(settings.file) if Path(settings.file).is_file() else nullcontext()
        with super()._activate(settings, *arguments), imports:
            yield

    def __post_init__(self) -> None:
        problem = f"no effect, as {self.name} has no number of iterations"
        has_effect = self.iterations is None or self.takes("iterations")
        check(has_effect, "flow.iterations", problem, "remove it")

    def make_estimator(self, threads: int = 1) -> Estimator:
        """Prepare the network for estimating flows, with this number of CPU threads."""
        return CustomEstimator(self, threads)

    def make_exact_pass(self, frames: Frames, memory_mb: float | None = None) -> ForwardPass:
        """Prepare the whole network for a finetuning on these frames."""
        return CustomForwardPass(self, frames)

    def takes(self, option: str) -> bool:
        """Say whether the module takes `iterations` or `initial_flow`."""
        try:
            return option in inspect.signature(self.model.forward).parameters
        except ValueError:  # TorchScript has no signatures
            return False

    def upload(self, image: Frame | Flow) -> Tensor:
        """Pad a frame or a flow, and copy it to the device as a batch with channels first."""
        tensors = chain(self.model.parameters(), self.model.buffers())
        device = next(tensors, torch.empty(0)).device
        return upload(pad(image, self._stride_px), device).permute(2, 0, 1)[None]

    def predict(
        self,
        images: Sequence[UInt8[Tensor, "1 3 h w"]],
        shape: tuple[int, int],
        initial_flow: Flow | None = None,
        iterations: int | None = None,
    ) -> Float[Tensor, "1 2 H W"]:
        """Compute the flow between two frames, in px and without the padding.

        Args:
            images: The results of `upload` for both.
            shape: Their height and width before the padding, px.
            initial_flow: The flow to start from, px, if the module takes one.
            iterations: The number of iterations, in place of the network's own.

        Raises:
            InputError: The module returns something else than a flow of the images' size.
        """
        options: dict[str, Any] = {}
        if self.iterations:
            options["iterations"] = iterations or self.iterations
        if initial_flow is not None:
            options["initial_flow"] = self.upload(initial_flow)
        flow = self._call(*(image.contiguous() / 255 for image in images), **options)
        # Recurrent networks return the flow of each iteration, and the last one is the best.
        flow = flow[-1] if isinstance(flow, list | tuple) and flow else flow
        expected = (1, 2, *images[0].shape[2:])
        found = tuple(flow.shape) if isinstance(flow, Tensor) else type(flow).__name__
        problem = f"expected a flow of shape {expected}, found {found}"
        remedy = "return a tensor with x and y in px, at the size of the images"
        check(found == expected, f"flow.model: {self.name}", problem, remedy)
        return flow[..., *locate_image(shape, self._stride_px)].float()

    @property
    def _stride_px(self) -> int:
        """The sides of the images are padded to multiples of this."""
        stride = getattr(self.model, "stride", None)
        return stride if isinstance(stride, int) else _DEFAULT_STRIDE_PX

    def _call(self, images: Images, next_images: Images, **options: Any) -> Any:
        """Run the module."""
        return self.model(images, next_images, **options)


class CustomEstimator(Estimator):
    """A `CustomNetwork` in evaluation mode as an `Estimator`."""

    def __init__(self, network: CustomNetwork, threads: int = 1) -> None:
        self._network, self.threads = network, threads
        self.precision, self.device = network.precision, network.device

    def estimate(self, image: Frame, next_image: Frame) -> tuple[Flow, Flow]:
        """Estimate the forward and the backward flow between two RGB images, px."""
        forward = self.estimate_forward(image, next_image)
        if self._network.takes("initial_flow") and self._network.iterations:
            return forward, self._run(next_image, image, -forward, BACKWARD_ITERATIONS)
        # It only checks the forward flow. All of the network would double the time.
        return forward, search_flow(next_image, image, -forward)

    def estimate_forward(
        self, image: Frame, next_image: Frame, initial_flow: Flow | None = None
    ) -> Flow:
        """Estimate the flow from an RGB image to the next, px."""
        if initial_flow is None or not self._network.takes("initial_flow"):
            return self._run(image, next_image)
        own_iterations = self._network.iterations
        iterations = count_iterations_from_start(own_iterations) if own_iterations else None
        return self._run(image, next_image, initial_flow, iterations)

    @torch.no_grad()
    def _run(
        self,
        image: Frame,
        next_image: Frame,
        initial_flow: Flow | None = None,
        iterations: int | None = None,
    ) -> Flow:
        """Call `CustomNetwork.predict` on arrays."""
        network = self._network
        images = network.upload(image), network.upload(next_image)
        flow = as_array(network.predict(images, image.shape[:2], initial_flow, iterations))
        return _check_finite(network.name, np.ascontiguousarray(flow))

    def _share_threads(self, area_px: int) -> AbstractContextManager[int]:
        """A module may have a state, so all threads work on one pair."""
        return nullcontext(1)


class CustomForwardPass(ForwardPass):
    """All of a `CustomNetwork` from the frames, as the paper trains RAFT.

    Args:
        network: The network, with BatchNorm in the mode in which it is trained.
        frames: The T frames of the sequence, RGB.
    """

    dtype = np.float32

    def __init__(self, network: CustomNetwork, frames: Frames) -> None:
        self.model = network.model
        self._network, self._frames, self._shape = network, frames, frames[0].shape[:2]

    def estimate(self, pairs: Iterable[int]) -> Iterator[Flow]:
        """Yield the flow of each pair, px, after checking it."""
        return (_check_finite(self._network.name, flow) for flow in super().estimate(pairs))

    def load(self, t: int) -> tuple[Tensor, ...]:
        """Load the two frames of pair t."""
        return tuple(self._network.upload(self._frames[n]) for n in (t, t + 1))

    def predict(self, inputs: tuple[Tensor, ...]) -> Float[Tensor, "1 2 H W"]:
        """Run the whole network."""
        return self._network.predict(inputs, self._shape)


def _check_finite(name: str, flow: Flow) -> Flow:
    """Return a network's flow, or raise an InputError if it has NaN or infinity."""
    problem = "its flow of {1} x {0} px is not finite".format(*flow.shape)
    remedy = "check its weights, and whether it needs larger images"
    check(np.isfinite(flow).all(), f"flow.model: {name}", problem, remedy)
    return flow
