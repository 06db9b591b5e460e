"""The fusion network in PyTorch. The package runs its export in OpenCV."""

import warnings
from itertools import pairwise
from pathlib import Path

import numpy as np
import torch
from jaxtyping import Float
from torch import Tensor, nn
from torch.nn.functional import interpolate, pad, relu

from flowpose.guided.adaptation.edges import N_EDGE_FEATURES, OFFSETS
from flowpose.guided.adaptation.features import N_CUES
from flowpose.guided.adaptation.fusion import N_CANDIDATES, N_FEATURES, Candidates, Features

WIDTHS = 24, 32, 48, 64
EDGE_WIDTHS = 64, 48
# The chosen flow is filtered once for each of these distances, over a pixel and four neighbours.
DILATIONS_PX, KERNEL_SIZE = (4, 2, 1), 5
OUTPUTS = [N_CANDIDATES, N_CUES] + [KERNEL_SIZE] * len(DILATIONS_PX)


class FusionModel(nn.Module):
    """A U-Net that weights the candidates of each pixel, and then smooths within moving parts."""

    n_candidates, n_features = N_CANDIDATES, N_FEATURES

    def __init__(self) -> None:
        super().__init__()
        self.first = _convolution(N_FEATURES, WIDTHS[0], size=1)
        self.down = nn.ModuleList(
            nn.Sequential(_convolution(a, b, stride=2), nn.ReLU(), _convolution(b, b), nn.ReLU())
            for a, b in pairwise(WIDTHS)
        )
        self.up = nn.ModuleList(_convolution(b, a) for a, b in pairwise(WIDTHS))
        self.last = nn.Conv2d(WIDTHS[0], sum(OUTPUTS), 1)
        # Before the training, it prefers candidates with small errors, and smooths little.
        with torch.no_grad():
            self.last.weight *= 0.3
            _, gains, *kernels = self.last.bias.split(OUTPUTS)
            gains.fill_(-0.7)
            for kernel in kernels:
                kernel[0] = 3
        self.to(memory_format=torch.channels_last)

    def forward(
        self, candidates: Float[Tensor, "B 2 K H W"], features: Float[Tensor, "B C H W"]
    ) -> tuple[Float[Tensor, "B 2 H W"], Float[Tensor, "B K H W"]]:
        """Return the flow in the unit of the candidates, and their weights."""
        levels = [relu(self.first(features.contiguous(memory_format=torch.channels_last)))]
        for layer in self.down:
            levels.append(layer(levels[-1]))
        x = levels.pop()
        for layer, skip in zip(self.up[::-1], levels[::-1], strict=True):
            x = relu(skip + interpolate(layer(x), skip.shape[2:], mode="bilinear"))

        # The gains say how much each cue counts at a pixel. Occluded pixels must ignore the errors.
        scores, gains, *kernels = self.last(x).contiguous().split(OUTPUTS, 1)
        for n, gain in enumerate(gains.split(1, 1)):
            scores = scores + gain * features[:, n * N_CANDIDATES : (n + 1) * N_CANDIDATES]
        weights = scores.softmax(1)
        flow = (weights[:, None] * candidates).sum(2)
        for dilation, kernel in zip(DILATIONS_PX, kernels, strict=True):
            flow = (kernel.softmax(1)[:, None] * _stack_neighbours(flow, dilation)).sum(2)
        return flow, weights

    @torch.no_grad()
    def choose(self, candidates: Candidates, features: Features) -> Float[np.ndarray, "h w 2"]:
        """Do what `FusionNetwork` does with the exported weights."""
        flow, _ = self.eval()(torch.from_numpy(candidates)[None], torch.from_numpy(features)[None])
        return flow[0].permute(1, 2, 0).contiguous().numpy()


class EdgeModel(nn.Sequential):
    """A perceptron that weights the candidates of each pixel at a motion edge."""

    n_candidates, n_features = len(OFFSETS), N_EDGE_FEATURES

    def __init__(self) -> None:
        sizes = self.n_features, *EDGE_WIDTHS, self.n_candidates
        first, second, last = (nn.Conv2d(a, b, 1) for a, b in pairwise(sizes))
        super().__init__(first, nn.ReLU(), second, nn.ReLU(), last, nn.Softmax(1))

    def forward(
        self, candidates: Float[Tensor, "B 2 K H W"], features: Float[Tensor, "B C H W"]
    ) -> tuple[Float[Tensor, "B 2 H W"], Float[Tensor, "B K H W"]]:
        """Return the flow in the unit of the candidates, and their weights."""
        weights = super().forward(features)
        return (weights[:, None] * candidates).sum(2), weights


def export(model: FusionModel | EdgeModel, path: Path) -> None:
    """Write an ONNX file that takes any height and width."""
    inputs = torch.zeros(1, 2, model.n_candidates, 40, 56), torch.zeros(1, model.n_features, 40, 56)
    axes = {"candidates": {3: "height", 4: "width"}, "features": {2: "height", 3: "width"}}
    # This exporter warns that there is a newer one, which needs more packages.
    with warnings.catch_warnings(action="ignore"):
        torch.onnx.export(
            model.eval(),
            inputs,
            path,
            input_names=list(axes),
            output_names=["flow", "weights"],
            dynamic_axes=axes,
            opset_version=17,
            dynamo=False,
        )


def _convolution(n_in: int, n_out: int, size: int = 3, stride: int = 1) -> nn.Module:
    convolution = nn.Conv2d(n_in, n_out, size, stride, size // 2, bias=False)
    return nn.Sequential(convolution, nn.BatchNorm2d(n_out))


def _stack_neighbours(flow: Float[Tensor, "B 2 H W"], d: int) -> Float[Tensor, "B 2 5 H W"]:
    """Stack each pixel with the four that are d px to its right, left, bottom and top."""
    padded = pad(flow, (d, d, d, d), "replicate")
    wide, tall = padded[..., d:-d, :], padded[..., d:-d]
    after, before = slice(2 * d, None), slice(-2 * d)
    shifted = wide[..., after], wide[..., before], tall[..., after, :], tall[..., before, :]
    return torch.stack([flow, *shifted], 2)
