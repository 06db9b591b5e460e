"""Time of RAFT's inference and finetuning, in each precision and in the authors' way."""

from collections.abc import Iterator
from functools import partial
from unittest.mock import patch

import cv2
import numpy as np
import torch
from exact_raft import finetune_toward
from torchvision.models.optical_flow import RAFT, raft_large

from benchmarks.measure import make_row, time_alternately
from benchmarks.reference_flow import ITERATIONS, estimate_pair_by_pair, finetune_step_by_step
from flowpose._utils.devices import configure_torch, resolve_precision
from flowpose.flow.estimate_flow import estimate_flow
from flowpose.flow.networks.int8.compilation import compile_raft
from flowpose.flow.networks.int8.estimator import OpenVinoEstimator
from flowpose.flow.networks.network import move_model
from flowpose.flow.networks.raft.network import RaftNetwork
from flowpose.flow.networks.raft.torch_estimator import TorchEstimator

N_PAIRS = 4


def flow_rows(side: int, device: torch.device) -> Iterator[dict[str, object]]:
    """Times for a pair of square frames. flowpose's flow includes the backward flow."""
    frames = moving_frames((side, side), N_PAIRS + 1)
    authors_model = make_model("float32", device)
    for precision in dict.fromkeys(["float32", resolve_precision(device, "auto")]):
        flow_s, authors_flow_s = time_alternately(
            partial(run_inference, make_model(precision, device), frames, precision),
            partial(estimate_pair_by_pair, authors_model, frames[:2]),
        )
        yield make_row(
            f"flow of a pair, {side}x{side}, {precision}", flow_s / N_PAIRS, "s", authors_flow_s
        )
    if device.type == "cpu" and (raft := compile_raft(authors_model, "raft_large")).parts:
        int8 = OpenVinoEstimator(raft, ITERATIONS, torch.get_num_threads())
        flow_s, authors_flow_s = time_alternately(
            lambda: list(estimate_flow(frames, int8)),
            partial(estimate_pair_by_pair, authors_model, frames[:2]),
        )
        yield make_row(
            f"flow of a pair, {side}x{side}, int8", flow_s / N_PAIRS, "s", authors_flow_s
        )
    model = make_model("float32", device)
    stored_s, recomputed_s, authors_step_s = time_alternately(
        partial(train_step, model, frames, recompute=False),
        partial(train_step, model, frames, recompute=True),
        partial(
            finetune_step_by_step,
            authors_model,
            frames[:2],
            zero_flows(frames),
        ),
    )
    yield make_row(f"the paper's training step, {side}x{side}", stored_s, "s", authors_step_s)
    yield make_row(
        "the same with recomputed activations, against stored ones", recomputed_s, "s", stored_s
    )


def run_inference(model: RAFT, frames: np.ndarray, precision: str) -> np.ndarray:
    """Estimate the flows as the guided method does, px."""
    with configure_torch(torch.get_num_threads(), tf32=precision != "float32"):
        estimator = TorchEstimator(
            RaftNetwork(model, ITERATIONS, precision), torch.get_num_threads()
        )
        flows = estimate_flow(frames, estimator)
        return np.stack([flow for flow, _ in flows])


def train_step(model: RAFT, frames: np.ndarray, *, recompute: bool) -> float:
    """Take one step of the exact finetuning, toward a flow of zeros. Returns the loss."""
    with (
        configure_torch(torch.get_num_threads()),
        patch("flowpose.flow.networks.raft.training.should_recompute", return_value=recompute),
    ):
        targets = zero_flows(frames)
        return finetune_toward(model, frames[:2], targets, epochs=1, iterations=ITERATIONS).item()


def make_model(precision: str, device: torch.device) -> RAFT:
    """RAFT with random weights, on which its speed does not depend."""
    torch.manual_seed(0)
    return move_model(raft_large().eval(), device, precision=precision)


def zero_flows(frames: np.ndarray) -> np.ndarray:
    return np.zeros_like(frames[1:, ..., :2], np.float32)


def moving_frames(size: tuple[int, int], n: int) -> np.ndarray:
    """n frames of a smooth texture that moves to the left by 3 px per frame."""
    noise = np.random.default_rng(0).uniform(0, 255, (size[0], size[1] + 3 * n, 3))
    texture = cv2.normalize(cv2.GaussianBlur(noise, (0, 0), 3), None, 0, 255, cv2.NORM_MINMAX)
    frames = [texture[:, 3 * t : 3 * t + size[1]] for t in range(n)]
    return np.stack(frames).astype(np.uint8)
