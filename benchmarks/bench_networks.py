"""Measure how much slower ptlflow's flow networks are inside flowpose than when called directly.

This module is a part of `python -m benchmarks.bench`, which writes its rows to results/bench.csv.
It measures nothing unless `make ptlflow` has installed the networks.
"""

import tempfile
from collections.abc import Iterator
from importlib.util import find_spec
from pathlib import Path

import torch
from guided_scene import make_scene

from benchmarks.measure import make_row, time_alternately
from flowpose.flow.estimate_flow import estimate_flow
from flowpose.flow.networks.network import open_network
from flowpose.settings import FlowSettings

MODELS = ("sea_raft_s", "neuflow2", "rpknet")
SHAPE, N_PAIRS = (512, 288), 3


def network_rows() -> Iterator[dict[str, object]]:
    """Yield a row of timings for each ptlflow network in `MODELS`, or none without ptlflow."""
    if find_spec("ptlflow"):
        yield from map(time_network, MODELS)


def time_network(name: str) -> dict[str, object]:
    """Time a ptlflow network inside flowpose against a direct call of it, on one core.

    flowpose estimates the flow as for the guided method, which includes the forward-backward check.
    The direct call gives only the forward flow.

    Args:
        name: The name of the model in ptlflow, such as "sea_raft_s".

    Returns:
        A row of the benchmark table, in seconds per frame pair. The baseline is the direct call.
    """
    import ptlflow

    frames, model = make_scene(N_PAIRS + 1, SHAPE).frames, ptlflow.get_model(name).eval()
    images = torch.from_numpy(frames).permute(0, 3, 1, 2).flip(1).contiguous() / 255

    @torch.no_grad()
    def call_directly() -> None:
        for t in range(N_PAIRS):
            model({"images": images[None, t : t + 2]})

    with tempfile.TemporaryDirectory() as folder:
        # The speed does not depend on the weights.
        weights = Path(folder, "random.pt")
        torch.save(model.state_dict(), weights)
        flow = FlowSettings(model=f"ptlflow:{name}", weights=str(weights))
        with open_network(flow, None, "cpu", threads=1) as network:
            estimator = network.make_estimator()
            own_s, direct_s = time_alternately(
                lambda: list(estimate_flow(frames, estimator)), call_directly
            )
    title = f"{name} in flowpose, against a direct call"
    return make_row(title, own_s / N_PAIRS, "s", direct_s / N_PAIRS)
