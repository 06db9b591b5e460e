"""Export of a PyTorch module with simulated quantisation to OpenVINO's format."""

from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import numpy as np
import torch
from jaxtyping import Float
from torch import Tensor, nn

from flowpose.flow.networks.int8.compiled import OpenVinoModel
from flowpose.flow.networks.int8.estimator import import_openvino


# `torch.export` cannot trace PyTorch's own `fake_quantize_per_tensor_affine`.
@torch.library.custom_op("flowpose::fake_quantize", mutates_args=())
def fake_quantize(inputs: Tensor, step: float, low: int, high: int) -> Tensor:
    """Round each input to the nearest multiple of `step` from `low * step` to `high * step`."""
    return (inputs / step).round().clamp(low, high) * step


@fake_quantize.register_fake
def _infer_output(inputs: Float[Tensor, "*shape"], *_: float) -> Float[Tensor, "*shape"]:
    """Tell `torch.export` the shape and the type of the result."""
    return torch.empty_like(inputs)


def export_to_openvino(module: nn.Module, example: tuple[Tensor, ...]) -> OpenVinoModel:
    """Convert a PyTorch module to OpenVINO's format by tracing it on example inputs.

    Args:
        module: The module, which is put into evaluation mode. OpenVINO computes a convolution in
            integers if its input comes from `fake_quantize`.
        example: 8-bit frames of shape (b, h, w, 3), or feature maps of shape (b, c, h, w).

    Returns:
        A model that also accepts inputs of other sizes, with the same number of channels.
    """
    shapes = torch.export.ShapesCollection()
    for tensor in example:
        axes = (0, 1, 2) if tensor.dtype == torch.uint8 else (0, 2, 3)
        # PyTorch would warn that it cannot vary an axis of length 1.
        shapes[tensor] = {axis: torch.export.Dim.AUTO for axis in axes if tensor.shape[axis] > 1}
    with torch.no_grad():
        program = torch.export.export(module.eval(), example, dynamic_shapes=shapes)

    openvino = import_openvino()
    extension = openvino.frontend.ConversionExtension("flowpose.fake_quantize.default", _translate)
    model = openvino.convert_model(program, extension=extension)
    with TemporaryDirectory() as folder:
        graph, weights = Path(folder, "model.xml"), Path(folder, "model.bin")
        openvino.save_model(model, graph, compress_to_fp16=False)
        return OpenVinoModel(graph.read_bytes(), weights.read_bytes())


def _translate(call: Any) -> list[Any]:
    """Turn a call of `fake_quantize` into OpenVINO's operation FakeQuantize."""
    step, low, high = (call.get_values_from_const_input(index) for index in (1, 2, 3))
    bounds = low * np.float32(step), high * np.float32(step)
    operations = import_openvino().opset13
    return operations.fake_quantize(call.get_input(0), *bounds, *bounds, high - low + 1).outputs()
