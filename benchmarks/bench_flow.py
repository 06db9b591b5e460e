"""Time RAFT's inference and training step in flowpose, against the authors' way of running them.

reference_flow.py stands in for the authors' code. The frames are synthetic, and the weights are
random. This module is a part of `python -m benchmarks.bench`, which writes its rows to
results/bench.csv.
"""

from collections.abc import Iterator
from functools import partial

import cv2
import numpy as np
import torch
from torch.nn.functional import smooth_l1_loss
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
    """Time RAFT's inference and its training step on square frames, against the authors' way.

    flowpose's inference also computes the backward flow, which the authors' does not.

    Args:
        side: The width and height of the frames in pixels, a multiple of 8.
        device: The CPU or GPU on which RAFT runs.

    Yields:
        Rows of the benchmark table, in seconds per frame pair. Inference is timed in float32, in
        the device's default precision, and in int8 if the CPU allows it. Then follows a step of the
        exact finetuning. The last row compares recomputing the activations in that step with
        storing them.
    """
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
    """Estimate the optical flow of consecutive frames with flowpose's PyTorch estimator for RAFT.

    The backward flow is computed, too, as in the guided method, but it is not returned.

    Args:
        model: RAFT, already on its device.
        frames: The RGB frames as uint8, shape (T, H, W, 3).
        precision: The number format, such as "float32" or "bfloat16".

    Returns:
        The forward flow in pixels, shape (T-1, H, W, 2).
    """
    with configure_torch(torch.get_num_threads(), tf32=precision != "float32"):
        estimator = TorchEstimator(
            RaftNetwork(model, ITERATIONS, precision), torch.get_num_threads()
        )
        flows = estimate_flow(frames, estimator)
        return np.stack([flow for flow, _ in flows])


def train_step(model: RAFT, frames: np.ndarray, *, recompute: bool) -> float:
    """Take one optimiser step of the exact finetuning, with zero flow as the target.

    This is the step alone, as in the baseline. `finetune` also measures the untrained network's
    loss, which takes nothing beside a whole training, but a third of the time of a single step.

    Args:
        model: RAFT, which is trained in place.
        frames: RGB frames as uint8, shape (T, H, W, 3). Only the first two are used.
        recompute: Whether the activations are recomputed in the backward pass, which saves memory,
            instead of being stored.

    Returns:
        The loss before the step.
    """
    forward = RaftNetwork(model.train(), ITERATIONS).make_exact_pass(frames)
    forward.recompute = recompute
    adam = torch.optim.Adam(model.parameters(), lr=1e-5, foreach=False)
    with configure_torch(torch.get_num_threads()):
        adam.zero_grad()
        flow = forward.predict(forward.load(0)).double()
        loss = smooth_l1_loss(flow, torch.zeros_like(flow))
        loss.backward()
        adam.step()
    return loss.item()


def make_model(precision: str, device: torch.device) -> RAFT:
    """Build the large RAFT with seeded random weights, which is as fast as with trained ones.

    Args:
        precision: The number format for which the model is prepared, such as "float32".
        device: The CPU or GPU to which the model is moved.

    Returns:
        The model in evaluation mode.
    """
    torch.manual_seed(0)
    return move_model(raft_large().eval(), device, precision=precision)


def zero_flows(frames: np.ndarray) -> np.ndarray:
    """Make a flow of zeros, shape (T-1, H, W, 2), for frames of shape (T, H, W, 3)."""
    return np.zeros_like(frames[1:, ..., :2], np.float32)


def moving_frames(size: tuple[int, int], n: int) -> np.ndarray:
    """Make frames of a smooth random texture that moves to the left by 3 pixels per frame.

    Args:
        size: The height and the width in pixels.
        n: The number of frames.

    Returns:
        The RGB frames as uint8, shape (n, H, W, 3).
    """
    noise = np.random.default_rng(0).uniform(0, 255, (size[0], size[1] + 3 * n, 3))
    texture = cv2.normalize(cv2.GaussianBlur(noise, (0, 0), 3), None, 0, 255, cv2.NORM_MINMAX)
    frames = [texture[:, 3 * t : 3 * t + size[1]] for t in range(n)]
    return np.stack(frames).astype(np.uint8)
