"""PyTorch losses for training your own networks. Importing this module needs PyTorch."""

from flowpose.paper.energy import PaperEnergy

__all__ = ["PaperEnergy"]
