"""Post-training quantisation of RAFT's convolutions to 8-bit integers.

The range of each convolution's input is measured on example images. The convolutions are then
replaced by versions that round their inputs and weights (Jacob et al., CVPR 2018), and exported to
OpenVINO.
"""

from collections.abc import Iterable
from contextlib import ExitStack
from copy import deepcopy
from dataclasses import replace
from typing import Any

import torch
from jaxtyping import Float
from torch import Tensor, nn

from flowpose.arrays import Frame
from flowpose.flow.networks.int8.compiled import OpenVinoModel
from flowpose.flow.networks.int8.export import export_to_openvino, fake_quantize
from flowpose.flow.networks.network import Network
from flowpose.flow.networks.padding import pad
from flowpose.flow.networks.raft.torch_estimator import TorchEstimator

# These layers read or write the flow itself, and stay in float32.
_FLOAT32_LAYERS = ("motion_encoder.convflow1.0", "flow_head.conv2")
# Weights get 7 bits. CPUs without VNNI add pairs of products in 16 bits, which 8 would overflow.
_MAX_WEIGHT = 63
# A channel may happen to be near 0 in the calibration. So each channel's range is at least this
# fraction of the largest range.
_MIN_RANGE_FRACTION = 0.02
# Avoids a division by 0 for a layer or a filter of zeros.
_MIN_RANGE = 1e-9

# The smallest and the largest input of a convolution in each channel.
Range = tuple[Float[Tensor, "c"], Float[Tensor, "c"]]


def quantize_raft(raft: Network, pairs: Iterable[tuple[Frame, Frame]]) -> dict[str, OpenVinoModel]:
    """Quantise RAFT's convolutions to 8-bit integers, and export its sub-networks to OpenVINO.

    Args:
        raft: RAFT in float32 on the CPU. It is not modified.
        pairs: Pairs of RGB images for calibration, on which the range of each layer's input is
            measured. At least one pair is needed.

    Returns:
        The six sub-networks, by their field names in `RaftParts`. They accept images of any size.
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
    # The estimator runs the encoders' layers without these two wrappers, so their hooks have
    # recorded no example input.
    for name in ("encode_features", "encode_context"):
        examples[modules[name]] = (torch.from_numpy(pad(image)[None]),)

    for module in modules.values():
        for name, conv in _find_convolutions(module).items():
            module.set_submodule(name, _QuantizedConv(conv, *ranges[conv]))
    return {name: export_to_openvino(module, examples[module]) for name, module in modules.items()}


def _find_convolutions(module: nn.Module) -> dict[str, nn.Conv2d]:
    """Find the convolutions in a part of RAFT that are to be quantised, and return them by name.

    Two convolutions are left out and stay in float32: the one whose input is the current flow, and
    the one that outputs the flow update.
    """
    return {
        name: layer
        for name, layer in module.named_modules()
        if isinstance(layer, nn.Conv2d) and name not in _FLOAT32_LAYERS
    }


class _QuantizedConv(nn.Module):
    """A convolution with simulated 8-bit quantisation, which OpenVINO turns into an integer one.

    All input channels share one quantisation step, although their ranges differ. To lose less
    precision, each channel is divided by the square root of its range, and its weights are
    multiplied by that factor (SmoothQuant: Xiao et al., ICML 2023).

    Args:
        conv: The float32 convolution to replace.
        low: The smallest value of each input channel during the calibration.
        high: The largest value of each input channel during the calibration.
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
        """Round the input to 8 bits, and convolve it with the quantised weights."""
        rounded = fake_quantize(inputs * self.input_factors, self.input_step, *self.input_bounds)
        weight = self.weight.float() * self.weight_steps
        return nn.functional.conv2d(rounded, weight, self.bias, self.stride, self.padding)
