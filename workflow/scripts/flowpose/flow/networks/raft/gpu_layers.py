"""Replacements for those layers of RAFT that are slow on a GPU. They compute the same values."""

from copy import deepcopy
from itertools import chain

import torch
from jaxtyping import Float
from torch import Tensor, nn
from torch.nn.functional import batch_norm, conv2d, pad
from torchvision.models.optical_flow import RAFT

# Tensor cores read this many channels at once.
ALIGNMENT = 8


def adapt_to_gpu(model: RAFT) -> RAFT:
    """Return a RAFT with faster layers for a GPU, which shares all weights with `model`.

    `model` itself stays as it is. The result keeps the training mode that the layers have now.
    """
    replacements: dict[int, object] = {
        id(tensor): tensor for tensor in chain(model.parameters(), model.buffers())
    }
    # `split_raft` takes the GRU's convolutions apart.
    gru = set(model.update_block.recurrent_block.modules())
    for layer in set(model.modules()) - gru:
        if type(layer) is nn.InstanceNorm2d and not (layer.affine or layer.track_running_stats):
            replacements[id(layer)] = _InstanceNorm(layer.eps)
        elif type(layer) is nn.Conv2d and _is_misaligned(layer):
            replacements[id(layer)] = _AlignedConv(layer)
    return deepcopy(model, replacements)


def _is_misaligned(conv: nn.Conv2d) -> bool:
    return bool(conv.in_channels % ALIGNMENT or conv.out_channels % ALIGNMENT)


class _InstanceNorm(nn.Module):
    """An instance norm that keeps the channels last. PyTorch's own changes the layout twice."""

    def __init__(self, eps: float) -> None:
        super().__init__()
        self.eps = eps

    def forward(self, maps: Float[Tensor, "b c h w"]) -> Float[Tensor, "b c h w"]:
        """Normalise each map, as a batch norm does in a batch of one."""
        return torch.cat(
            [batch_norm(one, None, None, training=True, eps=self.eps) for one in maps.split(1)]
        )


class _AlignedConv(nn.Module):
    """A convolution whose channels are padded with zeros to a multiple of `ALIGNMENT`."""

    def __init__(self, conv: nn.Conv2d) -> None:
        super().__init__()
        self.conv, self.out_channels = conv, conv.out_channels

    def forward(self, maps: Float[Tensor, "b c h w"]) -> Float[Tensor, "b _ _ _"]:
        """Return what the original convolution would."""
        conv = self.conv
        inputs, outputs = -conv.in_channels % ALIGNMENT, -conv.out_channels % ALIGNMENT
        weight = pad(conv.weight, (0, 0, 0, 0, 0, inputs, 0, outputs))
        bias = None if conv.bias is None else pad(conv.bias, (0, outputs))
        maps = pad(maps, (0, 0, 0, 0, 0, inputs)) if inputs else maps
        maps = conv2d(maps, weight, bias, conv.stride, conv.padding)
        return maps[:, : conv.out_channels] if outputs else maps
