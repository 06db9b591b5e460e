"""The two networks that combine candidate optical flows, in PyTorch, and their export to ONNX.

Only the training uses these classes. The library runs the exported files with OpenCV, so that it
does not need PyTorch.
"""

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
    """The fusion network: a U-Net that merges candidate optical flows into one flow.

    For each pixel, the network predicts the weights of the candidates, and the kernels of three
    small filters. These filters smooth the weighted mean within regions that move together.

    Attributes:
        n_candidates: The number K of candidate flows.
        n_features: The number C of input features per pixel.
    """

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
        # The untrained network prefers candidates with small errors, and smooths little.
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
        """Merge a batch of candidate flows into one flow each.

        Args:
            candidates: The x and y components of K candidate flows, in any unit.
            features: The features of each pixel, which say how well each candidate matches the
                images.

        Returns:
            The smoothed flow in the unit of the candidates, and the weights of the candidates,
            which sum to 1 at each pixel.
        """
        levels = [relu(self.first(features.contiguous(memory_format=torch.channels_last)))]
        for layer in self.down:
            levels.append(layer(levels[-1]))
        x = levels.pop()
        for layer, skip in zip(self.up[::-1], levels[::-1], strict=True):
            x = relu(skip + interpolate(layer(x), skip.shape[2:], mode="bilinear"))

        # The cues are the first features: measures of how badly each candidate fits. The gains say
        # how much each cue counts at a pixel, because matching errors mean nothing where it is
        # occluded.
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
        """Merge the candidate flows of one image pair, with NumPy arrays and without gradients.

        This method can replace the library's `FusionNetwork` during the training. It puts the model
        into evaluation mode.

        Args:
            candidates: The candidate flows, shape (2, K, h, w).
            features: The features of each pixel, shape (C, h, w).

        Returns:
            The merged flow in the unit of the candidates.
        """
        flow, _ = self.eval()(torch.from_numpy(candidates)[None], torch.from_numpy(features)[None])
        return flow[0].permute(1, 2, 0).contiguous().numpy()


class EdgeModel(nn.Sequential):
    """A per-pixel perceptron that sharpens the motion boundaries of an optical flow.

    Each pixel near a boundary gets a weighted mean of candidate flows: its own, and those of eight
    pixels around it.

    Attributes:
        n_candidates: The number K of candidate flows.
        n_features: The number C of input features per pixel.
    """

    n_candidates, n_features = len(OFFSETS), N_EDGE_FEATURES

    def __init__(self) -> None:
        sizes = self.n_features, *EDGE_WIDTHS, self.n_candidates
        first, second, last = (nn.Conv2d(a, b, 1) for a, b in pairwise(sizes))
        super().__init__(first, nn.ReLU(), second, nn.ReLU(), last, nn.Softmax(1))

    def forward(
        self, candidates: Float[Tensor, "B 2 K H W"], features: Float[Tensor, "B C H W"]
    ) -> tuple[Float[Tensor, "B 2 H W"], Float[Tensor, "B K H W"]]:
        """Compute the weighted mean of each pixel's candidate flows, independently of other pixels.

        Args:
            candidates: The x and y components of K candidate flows, in any unit.
            features: The features of each pixel, from which the weights are predicted.

        Returns:
            The flow in the unit of the candidates, and the weights of the candidates, which sum to
            1 at each pixel.
        """
        weights = super().forward(features)
        return (weights[:, None] * candidates).sum(2), weights


def export(model: FusionModel | EdgeModel, path: Path) -> None:
    """Export a trained network to an ONNX file that accepts inputs of any height and width.

    Args:
        model: The network, which is put into evaluation mode.
        path: The file to write. Its inputs are `candidates` and `features`, and its outputs are
            `flow` and `weights`.
    """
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
    """Build a padded 2D convolution without a bias, followed by batch normalisation."""
    convolution = nn.Conv2d(n_in, n_out, size, stride, size // 2, bias=False)
    return nn.Sequential(convolution, nn.BatchNorm2d(n_out))


def _stack_neighbours(flow: Float[Tensor, "B 2 H W"], d: int) -> Float[Tensor, "B 2 5 H W"]:
    """Stack each pixel's flow with the flows d pixels to its right, left, bottom and top.

    Beyond the border of the image, the outermost pixels are repeated.
    """
    padded = pad(flow, (d, d, d, d), "replicate")
    wide, tall = padded[..., d:-d, :], padded[..., d:-d]
    after, before = slice(2 * d, None), slice(-2 * d)
    shifted = wide[..., after], wide[..., before], tall[..., after, :], tall[..., before, :]
    return torch.stack([flow, *shifted], 2)
