"""Estimate the computing cost of the paper's experiment on Human3.6M: `make results-cost`.

The program counts RAFT's floating-point operations with the settings of config/h36m.yaml. It
needs neither a GPU nor the data set. The table is written into docs/how-to/reproduce.md.
"""

import numpy as np
import torch
import yaml
from torch.utils.flop_counter import FlopCounterMode
from torchvision.models.optical_flow import raft_large

from flowpose.flow.networks.raft.network import RaftNetwork
from flowpose.gpu_check.trial import N_FLOWS, N_STEPS, SHAPE_PX
from flowpose.settings import FlowSettings
from flowpose.settings.parts import FLOWS
from tools import ROOT
from tools.pages import make_table, write_results


def read_experiment() -> FlowSettings:
    """Read the flow's settings of the paper's experiment from config/h36m.yaml."""
    config = yaml.safe_load((ROOT / "config/h36m.yaml").read_text())
    flow = FLOWS["raft-exact"] | config["flows"]["raft-exact"]
    return FlowSettings(**flow)


def count_tflop(
    iterations: int,
    shape: tuple[int, ...] = SHAPE_PX,
    *,
    trains: bool,
    memory_mb: float | None = None,
) -> float:
    """Count RAFT's floating-point operations for one pair of frames.

    RAFT runs on PyTorch's meta device, which tracks only shapes and computes nothing.

    Args:
        iterations: The number of RAFT's update iterations.
        shape: The height and the width of the frames in px.
        trains: Whether the backward pass is included.
        memory_mb: The memory limit of a training step. With 0, the activations are recomputed in
            the backward pass. With None, they are stored.

    Returns:
        The number of operations in TFLOP (10^12).
    """
    raft = RaftNetwork(raft_large().to("meta"), iterations)
    forward = raft.make_exact_pass(np.zeros((2, *shape, 3), np.uint8), memory_mb)
    with FlopCounterMode(display=False) as counter, torch.set_grad_enabled(trains):
        flow = forward.predict(forward.load(0))
        if trains:
            flow.sum().backward()
    return counter.get_total_flops() / 1e12


def main() -> None:
    """Count the operations of the whole experiment, and write the table into
    docs/how-to/reproduce.md."""
    flow = read_experiment()
    flow_tflop = count_tflop(flow.iterations, trains=False)
    rows = []
    for name, memory_mb in (("stored", None), ("recomputed", 0)):
        step_tflop = count_tflop(flow.iterations, trains=True, memory_mb=memory_mb)
        total = N_FLOWS * flow_tflop + N_STEPS * step_tflop
        counts = f"{flow_tflop:.1f}", f"{step_tflop:.1f}", f"{total / 1e6:.1f} million"
        rows.append([name, *counts])
    heading = [
        "activations",
        "TFLOP of a flow",
        "of a training step",
        f"of {N_FLOWS:,} flows and {N_STEPS:,} steps",
    ]
    write_results("make results-cost", "operations", make_table(heading, rows))


if __name__ == "__main__":
    main()
