"""MediaPipe's landmark network as a trainable PyTorch module, and as a pose model for flowpose.

docs/tutorials/train-pose.md explains this example. To use METRO or your own network, replace
`PoseNetwork`.
"""

from pathlib import Path

import cv2
import numpy as np
import torch
from ai_edge_litert import schema_py_generated as tflite
from torch.nn import functional

import flowpose

CROP_PX = 256
# MediaPipe expects this much room around the box of a person's joints.
CROP_PER_BOX = 1.35
# Each of flowpose's 14 joints is the mean of two of MediaPipe's landmarks: the limbs' joints are
# landmarks themselves, the neck is between the shoulders, and the head is between the ears.
LIMBS = [28, 26, 24, 23, 25, 27, 16, 14, 12, 11, 13, 15]
LANDMARK_PAIRS = [*zip(LIMBS, LIMBS, strict=True), (11, 12), (7, 8)]
OPERATORS = {code: name for name, code in vars(tflite.BuiltinOperator).items()}
ACTIVATIONS = {0: lambda x: x, 1: functional.relu, 3: functional.relu6}


class PoseNetwork(torch.nn.Module):
    """Maps RGB crops (B, 3, 256, 256), from 0 to 1, to joints (B, 14, 3) in m around the hips.

    The layers and the pretrained weights are read from MediaPipe's tflite file. Only the last layer
    is trainable, because the whole network soon forgets everything but the video at hand.
    """

    def __init__(self):
        super().__init__()
        file = Path(flowpose.steps.fetch_landmark_network())
        model = tflite.ModelT.InitFromPackedBuf(file.read_bytes(), 0)
        graph = model.subgraphs[0]
        self.input = graph.inputs[0]
        self.output = next(i for i in graph.outputs if graph.tensors[i].shape.prod() == 39 * 3)
        self.weights, self.layers = torch.nn.ParameterDict(), []

        # Walking backward leaves out the layers of the other outputs, such as the heatmaps.
        needed = {self.output}
        for layer in reversed(graph.operators):
            if layer.outputs[0] not in needed:
                continue
            needed.update(layer.inputs)
            code = model.operatorCodes[layer.opcodeIndex]
            kind = OPERATORS[max(code.builtinCode, code.deprecatedBuiltinCode)]
            if kind == "DEQUANTIZE":
                stored = graph.tensors[layer.inputs[0]]
                values = model.buffers[stored.buffer].data.view(np.float16).reshape(stored.shape)
                self.weights[str(layer.outputs[0])] = torch.tensor(values, dtype=torch.float32)
            else:
                self.layers.insert(0, (kind, layer, graph.tensors[layer.outputs[0]].shape))

        self.requires_grad_(False)
        last = next(layer for kind, layer, _ in reversed(self.layers) if kind == "CONV_2D")
        for index in last.inputs[1:]:
            self.weights[str(index)].requires_grad_()

    def forward(self, crops):
        """Estimate the joints in the axes of a camera that looks straight at the person."""
        tensors = {int(index): weights for index, weights in self.weights.items()}
        tensors[self.input] = crops.contiguous(memory_format=torch.channels_last)
        for kind, layer, shape in self.layers:
            inputs = [tensors.get(index) for index in layer.inputs]
            tensors[layer.outputs[0]] = run_layer(kind, layer.builtinOptions, shape, *inputs)
        joints = tensors[self.output].view(-1, 39, 3)[:, torch.tensor(LANDMARK_PAIRS)].mean(2)
        return joints - joints[:, 2:4].mean(1, keepdim=True)


def run_layer(kind, options, shape, x, *more):
    """Run one operator of a tflite file. `shape` is that of its output, with the channels last."""
    if kind in ("CONV_2D", "DEPTHWISE_CONV_2D"):
        is_dense, (weight, bias) = kind == "CONV_2D", more
        weight = weight.permute(0, 3, 1, 2) if is_dense else weight.permute(3, 0, 1, 2)
        if options.padding == tflite.Padding.SAME:
            x = pad(x, weight.shape[-1] - options.strideW)
        x = functional.conv2d(x, weight, bias, options.strideW, groups=1 if is_dense else len(bias))
    elif kind == "ADD":
        x = x + more[0]
    elif kind == "PAD":
        x = pad(x, int(shape[1]) - x.shape[2])
    elif kind == "MAX_POOL_2D":
        x = functional.max_pool2d(x, options.filterWidth, options.strideW)
    elif kind == "RESHAPE":
        x = x.flatten(1)
    else:
        raise NotImplementedError(f"the tflite operator {kind}")
    return ACTIVATIONS[getattr(options, "fusedActivationFunction", 0)](x)


def pad(x, n):
    """Add n rows and columns of zeros. As in TensorFlow, an odd one goes to the end."""
    return functional.pad(x, [n // 2, n - n // 2] * 2) if n > 0 else x


def crop_person(frame, box):
    """Cut the network's input out of an RGB frame, around a box (left, top, right, bottom)."""
    scale = CROP_PER_BOX * (box[2:] - box[:2]).max() / CROP_PX
    corner = (box[:2] + box[2:] - scale * CROP_PX) / 2
    to_frame = np.column_stack([scale * np.eye(2), corner])
    flags, border = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP, cv2.BORDER_REPLICATE
    crop = cv2.warpAffine(frame, to_frame, (CROP_PX, CROP_PX), flags=flags, borderMode=border)
    return torch.from_numpy(crop).permute(2, 0, 1) / 255


def as_pose_model(network):
    """Wrap a network in the function that flowpose calls on a video (docs/how-to/own-model.md)."""
    device = next(network.parameters()).device

    @torch.no_grad()
    def estimate(frames, boxes):
        for frame, box in zip(frames, boxes, strict=True):
            yield None if box is None else network(crop_person(frame, box)[None].to(device))[0]

    return estimate


def build(device, weights=None):
    """Build the pose model for a study: the pretrained network, or that with finetuned weights."""
    network = PoseNetwork()
    if weights:
        network.load_state_dict(torch.load(weights, map_location="cpu", weights_only=True))
    return as_pose_model(network.to(device))
