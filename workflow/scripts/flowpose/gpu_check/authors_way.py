"""RAFT's forward pass as the paper's authors train it, to compare flowpose's with."""

from typing import Any

import torch
from jaxtyping import Float
from torch import Tensor, nn

from flowpose.arrays import Frames
from flowpose.flow.networks.network import Network
from flowpose.flow.networks.padding import locate_image
from flowpose.flow.networks.raft.training import ExactPass
from flowpose.flow.networks.tensors import as_images


class AuthorsPass(ExactPass):
    """torchvision's RAFT under float16 autocast, with the correlation in float32.

    Like the authors' code, the pass upsamples the flow of every iteration, stores all activations,
    and does not scale its loss.

    Args:
        raft: RAFT in float32. Its correlation block is replaced.
        frames: The RGB frames, each of shape (H, W, 3).
    """

    def __init__(self, raft: Network, frames: Frames) -> None:
        super().__init__(raft, frames)
        self.recompute = None
        self.model.corr_block = _Float32Correlation(self.model.corr_block)

    def predict(self, inputs: tuple[Tensor, ...]) -> Float[Tensor, "1 2 H W"]:
        """Predict the flow in pixels between the two padded frames from `load`."""
        images = as_images(torch.stack(inputs))
        with torch.autocast(images.device.type, torch.float16):
            flows = self.model(*images.split(1), num_flow_updates=self._iterations)
        return flows[-1][..., *locate_image(self._shape)].float()


class _Float32Correlation(nn.Module):
    """Keeps autocast away from torchvision's `CorrBlock`, whose two methods RAFT calls."""

    def __init__(self, block: Any) -> None:
        super().__init__()
        self._block = block

    def build_pyramid(self, features: Tensor, next_features: Tensor) -> None:
        """Correlate the feature maps of two frames."""
        with torch.autocast(features.device.type, enabled=False):
            self._block.build_pyramid(features.float(), next_features.float())

    def index_pyramid(self, centroids_coords: Tensor) -> Tensor:
        """Sample the correlation around each cell's current match."""
        with torch.autocast(centroids_coords.device.type, enabled=False):
            return self._block.index_pyramid(centroids_coords.float())
