"""Converting RAFT's convolutions to 8-bit integers, without training (Jacob et al., CVPR 2018)."""

import warnings
from collections.abc import Iterable
from contextlib import ExitStack
from copy import deepcopy
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import torch
from jaxtyping import Float
from torch import Tensor, nn

from flowpose.arrays import Frame
from flowpose.flow.networks.int8.compiled import OpenVinoModel
from flowpose.flow.networks.int8.estimator import import_openvino
from flowpose.flow.networks.network import Network
from flowpose.flow.networks.padding import pad
from flowpose.flow.networks.raft.torch_estimator import TorchEstimator

# These layers read or write the flow itself, and stay in float32.
_FLOAT32_LAYERS = ("motion_encoder.convflow1.0", "flow_head.conv2")
# Weights get 7 bits. CPUs without VNNI add pairs of products in 16 bits, which 8 would overflow.
_MAX_WEIGHT = 63
# A channel that is quiet in the calibration is given this fraction of the largest channel's range.
_MIN_RANGE_FRACTION = 0.02
# Avoids a division by 0 for a layer or a filter of zeros.
_MIN_RANGE = 1e-9

# The smallest and the largest input of a convolution in each channel.
Range = tuple[Float[Tensor, "c"], Float[Tensor, "c"]]


def quantize_raft(raft: Network, pairs: Iterable[tuple[Frame, Frame]]) -> dict[str, OpenVinoModel]:
    """Convert RAFT to int8, for images of any size.

    Args:
        raft: RAFT in float32 on the CPU. It is not changed.
        pairs: Pairs of RGB images, which show how large the inputs of each layer get.

    Returns:
        The networks of `RaftParts`, by name.
    """
    estimator = TorchEstimator(replace(raft, model=deepcopy(raft.model)))
    modules: dict[str, Any] = estimator.modules._asdict()
    examples: dict[nn.Module, tuple[Tensor, ...]] = {}
    ranges: dict[nn.Module, Range] = {}

    def record_range(conv: nn.Module, inputs: tuple[Tensor]) -> None:
        low, high = inputs[0].amin((0, 2, 3)), inputs[0].amax((0, 2, 3))
        old_low, old_high = ranges.get(conv, (low, high))
        ranges[conv] = torch.minimum(low, old_low), torch.maximum(high, old_high)

    with ExitStack() as hooks:
        for module in modules.values():
            hooks.enter_context(module.register_forward_pre_hook(examples.__setitem__))
            for conv in _find_convolutions(module).values():
                hooks.enter_context(conv.register_forward_pre_hook(record_range))
        for image, next_image in pairs:
            estimator.estimate_forward(estimator.encode(image), estimator.encode(next_image))
    # The estimator calls the layers of these modules, but not the modules themselves.
    for name in ("encode_features", "encode_context"):
        examples[modules[name]] = (torch.from_numpy(pad(image)[None]),)

    for module in modules.values():
        for name, conv in _find_convolutions(module).items():
            module.set_submodule(name, _QuantizedConv(conv, *ranges[conv]))
    return {name: _convert(module, examples[module]) for name, module in modules.items()}


def _find_convolutions(module: nn.Module) -> dict[str, nn.Conv2d]:
    """List the convolutions that get 8 bits, by name."""
    return {
        name: layer
        for name, layer in module.named_modules()
        if isinstance(layer, nn.Conv2d) and name not in _FLOAT32_LAYERS
    }


class _QuantizedConv(nn.Module):
    """A convolution that rounds its inputs and weights. OpenVINO turns it into one of integers.

    All channels of the input share one step, but their ranges differ. So half of each difference
    is moved into the weights (SmoothQuant: Xiao et al., ICML 2023).
    """

    def __init__(self, conv: nn.Conv2d, low: Float[Tensor, "c"], high: Float[Tensor, "c"]) -> None:
        super().__init__()
        self.stride, self.padding, self.bias = conv.stride, conv.padding, conv.bias
        limits = torch.maximum(-low, high)
        smoothing = limits.clamp(min=_MIN_RANGE_FRACTION * limits.max() + _MIN_RANGE).sqrt()
        self.input_factors = 1 / smoothing.view(1, -1, 1, 1)
        self.input_bounds = (-128, 127) if low.min() < 0 else (0, 255)
        self.input_step = float(smoothing.max()) / self.input_bounds[1]

        weight = conv.weight.detach() / self.input_factors
        largest = weight.abs().amax((1, 2, 3), keepdim=True).clamp(min=_MIN_RANGE)
        self.weight_steps = largest / _MAX_WEIGHT
        self.weight = (weight / self.weight_steps).round().to(torch.int8)

    def forward(self, inputs: Tensor) -> Tensor:
        rounded = torch.fake_quantize_per_tensor_affine(
            inputs * self.input_factors, self.input_step, 0, *self.input_bounds
        )
        weight = self.weight.float() * self.weight_steps
        return nn.functional.conv2d(rounded, weight, self.bias, self.stride, self.padding)


def _convert(module: nn.Module, example: tuple[Tensor, ...]) -> OpenVinoModel:
    """Translate a module for OpenVINO. The sizes of the example are not kept."""
    openvino = import_openvino()
    with warnings.catch_warnings(), torch.no_grad():
        # They say that tracing is deprecated. Its successor takes several times as long.
        warnings.simplefilter("ignore")
        traced = torch.jit.trace(module.eval(), example, check_trace=False)
        model = openvino.convert_model(traced, example_input=example)
    with TemporaryDirectory() as folder:
        graph, weights = Path(folder, "model.xml"), Path(folder, "model.bin")
        openvino.save_model(model, graph, compress_to_fp16=False)
        return OpenVinoModel(graph.read_bytes(), weights.read_bytes())
