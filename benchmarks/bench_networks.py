"""A network of ptlflow in flowpose, against a direct call of it."""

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
    """Yield a row for each model, if `make ptlflow` has installed them."""
    if find_spec("ptlflow"):
        yield from map(time_network, MODELS)


def time_network(name: str) -> dict[str, object]:
    """Time the initial flow of the guided method, with its forward-backward check, on one core."""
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
