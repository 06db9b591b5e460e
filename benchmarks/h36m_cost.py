"""Estimate the computing cost of the paper's experiment on Human3.6M: `make results-cost`.

The program counts RAFT's floating-point operations with the settings of config/h36m.yaml, and
converts them to GPU hours at an assumed speed. It needs neither a GPU nor the data set. The table
is written into docs/how-to/reproduce.md.
"""

import numpy as np
import torch
import yaml
from torch.utils.flop_counter import FlopCounterMode
from torchvision.models.optical_flow import raft_large

from flowpose.flow.networks.raft.network import RaftNetwork
from flowpose.settings import FinetuningSettings, FlowSettings
from flowpose.settings.parts import FINETUNINGS, FLOWS
from tools import ROOT
from tools.pages import make_table, write_results

# The test set has about this many pairs of frames, with this height and width.
N_PAIRS, SHAPE_PX = 27_100, (1002, 1000)
N_CYCLES = 2
# The speed of the GPU. This is an assumption, and was not measured.
TFLOP_PER_S = 10


def read_experiment() -> tuple[FlowSettings, FinetuningSettings]:
    """Read the flow and finetuning settings of the paper's experiment from config/h36m.yaml."""
    config = yaml.safe_load((ROOT / "config/h36m.yaml").read_text())
    flow = FLOWS["raft-exact"] | config["flows"]["raft-exact"]
    finetuning = FINETUNINGS["exact"] | config["finetunings"]["exact"]
    return FlowSettings(**flow), FinetuningSettings(**finetuning)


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
    flow, finetuning = read_experiment()
    # After the initial flow, each cycle estimates one flow for its targets, and one as its result.
    n_flows = (1 + 2 * N_CYCLES) * N_PAIRS
    n_steps = N_CYCLES * finetuning.epochs * N_PAIRS
    flow_tflop = count_tflop(flow.iterations, trains=False)
    rows = []
    for name, memory_mb in (("stored", None), ("recomputed", 0)):
        step_tflop = count_tflop(flow.iterations, trains=True, memory_mb=memory_mb)
        total = n_flows * flow_tflop + n_steps * step_tflop
        hours = total / TFLOP_PER_S / 3600
        counts = f"{flow_tflop:.1f}", f"{step_tflop:.1f}", f"{total / 1e6:.1f} million"
        rows.append([name, *counts, f"{hours:.0f}"])
    heading = [
        "activations",
        "TFLOP of a flow",
        "of a training step",
        f"of {n_flows:,} flows and {n_steps:,} steps",
        f"GPU hours at {TFLOP_PER_S} TFLOP/s",
    ]
    write_results("make results-cost", "operations", make_table(heading, rows))


if __name__ == "__main__":
    main()
