"""Support for a user's own flow network: any PyTorch module that maps two images to a flow.

`CustomNetwork` loads and calls the module, `CustomEstimator` uses it for inference, and
`CustomForwardPass` uses it for finetuning. docs/how-to/own-network.md explains how to write such a
module.
"""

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

from flowpose._utils.seeding import seeded
from flowpose._utils.user_code import allow_imports, explain_errors, load_function
from flowpose.arrays import File, Flow, Frame, Frames
from flowpose.errors import check
from flowpose.flow.estimator import BACKWARD_ITERATIONS, Estimator, count_iterations_from_start
from flowpose.flow.networks.forward_pass import ForwardPass
from flowpose.flow.networks.network import Network
from flowpose.flow.networks.padding import locate_image, pad
from flowpose.flow.networks.tensors import as_array, upload
from flowpose.flow.networks.weight_files import read_checkpoint, set_weights
from flowpose.geometry.inverse_search import search_flow
from flowpose.settings import FlowSettings

Images = Float[Tensor, "1 3 h w"]  # RGB from 0 to 1
FlowTensor = Float[Tensor, "1 2 h w"]  # x and y, px

# The default stride is enough for a network that halves the resolution six times.
_DEFAULT_STRIDE_PX = 64


@dataclass
class CustomNetwork(Network):
    """A flow network that the user supplies as a PyTorch module.

    The module's `forward` takes two RGB images with values from 0 to 1, each of shape (1, 3, h, w).
    It returns their flow in pixels, shape (1, 2, h, w), or a list of flows of which the last is
    used. `forward` may also have the parameters `iterations` and `initial_flow`. The images are
    padded to multiples of the module's attribute `stride`, or of 64 pixels if it has none.

    Raises:
        InputError: A number of iterations is given, but the module does not take one.
    """

    @classmethod
    def load(cls, name: str, weights: File | None) -> nn.Module:
        """Build a user's flow network by calling a function in their Python file.

        Call this method inside `allow_imports`, which makes the user's file importable.

        Args:
            name: The file and the function, such as `my_network.py:build`. The function takes no
                arguments.
            weights: A checkpoint to load into the module. None retains the weights that the
                function has set.

        Returns:
            The module that the function has returned.

        Raises:
            InputError: The function does not exist, fails or returns no module, or the checkpoint
                does not fit the module.
        """
        where = f"flow.model: {name}"
        with explain_errors(where):
            model = load_function(name, where)()
        problem = f"expected the function to return a torch.nn.Module, found {type(model).__name__}"
        check(isinstance(model, nn.Module), where, problem)
        if weights:
            set_weights(model, read_checkpoint(weights, name)[0], weights, name)
        return model

    @classmethod
    @contextmanager
    def _activate(cls, settings: FlowSettings, *arguments: Any) -> Iterator[None]:
        """Prepare PyTorch and the import path for running the user's network in a `with` block.

        The base class `Network` configures PyTorch. This method also makes the Python files in the
        folder of the user's network importable, because the network's `forward` may import them.
        """
        imports = allow_imports(settings.file) if Path(settings.file).is_file() else nullcontext()
        with super()._activate(settings, *arguments), imports:
            yield

    def __post_init__(self) -> None:
        problem = f"no effect, as {self.name} has no number of iterations"
        has_effect = self.iterations is None or self.takes("iterations")
        check(has_effect, "flow.iterations", problem, "remove this key")

    def make_estimator(self, threads: int = 1) -> Estimator:
        """Create an estimator that computes optical flow with the user's network."""
        return CustomEstimator(self, threads)

    def make_exact_pass(self, frames: Frames, memory_mb: float | None = None) -> ForwardPass:
        """Create a forward pass that runs the user's whole network on a sequence, for finetuning.

        Args:
            frames: The T RGB frames of the sequence, each of shape (H, W, 3).
            memory_mb: Ignored. Only RAFT can adapt its training to a memory limit.

        Returns:
            An object that loads frame pairs and predicts their flow with gradients.
        """
        return CustomForwardPass(self, frames)

    def takes(self, option: str) -> bool:
        """Check whether the `forward` method of the user's network has a parameter of a given name.

        Args:
            option: The parameter's name, "iterations" or "initial_flow".

        Returns:
            Whether the parameter exists. It is False for a TorchScript module whose signature
            cannot be inspected.
        """
        try:
            return option in inspect.signature(self.model.forward).parameters
        except ValueError:  # TorchScript has no signatures
            return False

    def upload(self, image: Frame | Flow) -> Tensor:
        """Pad a frame or a flow field to the network's stride, and copy it to the network's device.

        Args:
            image: An RGB frame or a flow field, shape (H, W, channels).

        Returns:
            A tensor with the dtype of `image`, shape (1, channels, padded height, padded width).
        """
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
        """Run the network on two padded frames, check its output, and remove the padding.

        Args:
            images: The two RGB frames, already padded and on the network's device (see `upload`).
            shape: The height and width of the frames before padding, in pixels.
            initial_flow: A flow to start from, in pixels, shape (H, W, 2). Pass it only if the
                network accepts an initial flow.
            iterations: The number of update iterations for this call, instead of the configured
                number. It is ignored if the network has no configured number of iterations.

        Returns:
            The flow from the first frame to the second, in pixels, as float32.

        Raises:
            InputError: The network's output is not a flow tensor of the size of its input.
        """
        options: dict[str, Any] = {}
        if self.iterations:
            options["iterations"] = iterations or self.iterations
        if initial_flow is not None:
            options["initial_flow"] = self.upload(initial_flow)
        # A network that draws random numbers must give the same flow in every run. Only a training
        # step has gradients, and is seeded by its finetuning.
        with nullcontext() if torch.is_grad_enabled() else seeded(0, images[0].device):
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
        """The number of pixels of which the padded image's height and width must be multiples."""
        stride = getattr(self.model, "stride", None)
        return stride if isinstance(stride, int) else _DEFAULT_STRIDE_PX

    def _call(self, images: Images, next_images: Images, **options: Any) -> Any:
        """Call the PyTorch module on two padded RGB images, and return its unchecked output.

        A subclass overrides this method for modules with another calling convention.
        """
        return self.model(images, next_images, **options)


class CustomEstimator(Estimator):
    """An optical flow estimator that runs a user's network or a ptlflow model.

    Args:
        network: The network, in evaluation mode.
        threads: The number of CPU threads. The network always processes one image pair at a time.
    """

    def __init__(self, network: CustomNetwork, threads: int = 1) -> None:
        self._network, self.threads = network, threads
        self.precision, self.device = network.precision, network.device

    def estimate(self, image: Frame, next_image: Frame) -> tuple[Flow, Flow]:
        """Estimate the forward and the backward optical flow between two images.

        The backward flow is needed only for a forward-backward consistency check, so it is
        approximated cheaply by refining the negated forward flow. If the network is recurrent and
        accepts an initial flow, it does this refinement in two iterations. For any other network,
        DIS does it.

        Args:
            image: The first RGB image, shape (H, W, 3).
            next_image: The second RGB image, of the same shape.

        Returns:
            The flow from `image` to `next_image`, and the flow back, each (H, W, 2), in pixels.

        Raises:
            InputError: The network's output has a wrong shape or is not finite.
        """
        forward = self.estimate_forward(image, next_image)
        if self._network.takes("initial_flow") and self._network.iterations:
            return forward, self._run(next_image, image, -forward, BACKWARD_ITERATIONS)
        # The backward flow is only a check, and a second full run would double the time.
        return forward, search_flow(next_image, image, -forward)

    def estimate_forward(
        self, image: Frame, next_image: Frame, initial_flow: Flow | None = None
    ) -> Flow:
        """Estimate the optical flow from one image to the next with the network.

        Args:
            image: The first RGB image, shape (H, W, 3).
            next_image: The second RGB image, of the same shape.
            initial_flow: An approximate flow to start from, in pixels, shape (H, W, 2). The network
                then runs only two thirds of its configured iterations. A network that takes no
                initial flow ignores this argument.

        Returns:
            The flow in pixels, shape (H, W, 2).

        Raises:
            InputError: The network's output has a wrong shape or is not finite.
        """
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
        """Compute the flow in pixels between two RGB arrays, and check that it is finite."""
        network = self._network
        images = network.upload(image), network.upload(next_image)
        flow = as_array(network.predict(images, image.shape[:2], initial_flow, iterations))
        return _check_finite(network.name, np.ascontiguousarray(flow))

    def _share_threads(self, area_px: int) -> AbstractContextManager[int]:
        """Return a context manager that yields the number of image pairs to run in parallel: 1.

        A user's network may keep state between calls, so it must not run in several threads at
        once. The image size `area_px` therefore makes no difference.
        """
        return nullcontext(1)


class CustomForwardPass(ForwardPass):
    """The forward pass for finetuning a user's network or a ptlflow model.

    The whole network runs on each frame pair, and all of its trainable weights get gradients.

    Args:
        network: The network. Its BatchNorm layers must already be in the mode to train in.
        frames: The T RGB frames of the sequence, each of shape (H, W, 3).
    """

    dtype = np.float32

    def __init__(self, network: CustomNetwork, frames: Frames) -> None:
        self.model = network.model
        self._network, self._frames, self._shape = network, frames, frames[0].shape[:2]

    def estimate(self, pairs: Iterable[int]) -> Iterator[Flow]:
        """Estimate the flow of frame pairs without gradients, and check that it is finite.

        Args:
            pairs: The index of the first frame of each pair.

        Returns:
            An iterator that computes the flow fields on demand, each (H, W, 2), in pixels.

        Raises:
            InputError: The network's output has a wrong shape or is not finite.
        """
        return (_check_finite(self._network.name, flow) for flow in super().estimate(pairs))

    def load(self, t: int) -> tuple[Tensor, ...]:
        """Pad the frames `t` and `t + 1`, and copy them to the network's device."""
        return tuple(self._network.upload(self._frames[n]) for n in (t, t + 1))

    def predict(self, inputs: tuple[Tensor, ...]) -> Float[Tensor, "1 2 H W"]:
        """Predict the optical flow in pixels for one pair of frames.

        `inputs` has the two padded frames, as the method `load` returns them.
        """
        return self._network.predict(inputs, self._shape)


def _check_finite(name: str, flow: Flow) -> Flow:
    """Return a flow unchanged if it is finite, or raise an InputError about the network `name`."""
    problem = "the flow for frames of {1} x {0} px is not finite".format(*flow.shape)
    remedy = "check the network's weights, and whether it needs larger images"
    check(np.isfinite(flow).all(), f"flow.model: {name}", problem, remedy)
    return flow
