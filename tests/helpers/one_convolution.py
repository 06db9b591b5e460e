"""The smallest flow network, for tests of the training loop."""

import torch
from torch import nn

from flowpose.flow.networks.custom_network import CustomNetwork


class OneConvolution(nn.Conv2d):
    def __init__(self):
        torch.manual_seed(0)
        super().__init__(6, 2, 1)

    def forward(self, images, next_images):
        return super().forward(torch.cat([images, next_images], dim=1))


def make_network() -> CustomNetwork:
    return CustomNetwork(OneConvolution())
