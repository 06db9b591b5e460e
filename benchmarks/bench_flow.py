"""Time of RAFT's inference and finetuning, in each precision and in the authors' way."""

from collections.abc import Iterator
from functools import partial
from unittest.mock import patch

import cv2
import numpy as np
import torch
from measure import in_turns, row
from reference_flow import UPDATES, finetune_step_by_step, flows_pair_by_pair
from torchvision.models.optical_flow import RAFT, raft_large

from flowpose._utils.devices import configure_torch, resolve_precision
from flowpose.flow.raft.estimation import estimate_flow
from flowpose.flow.raft.finetuning import FinetuneConfig
from flowpose.flow.raft.weights import place_raft
from flowpose.paper.adapt import finetune_toward

N_PAIRS = 4


def flow_rows(side: int, device: torch.device) -> Iterator[dict[str, object]]:
    """Times for a pair of square frames. flowpose's flow includes the backward flow."""
    frames = moving_frames((side, side), N_PAIRS + 1)
    theirs = network("exact", device)
    for precision in sorted({"exact", resolve_precision(device, "auto")}):
        flow, their_flow = in_turns(
            partial(estimated, network(precision, device), frames, precision),
            partial(as_the_authors, flows_pair_by_pair, theirs, frames[:2]),
        )
        yield row(f"flow of a pair, {side}x{side}, {precision}", flow / N_PAIRS, "s", their_flow)
    ours = network("exact", device)
    stored, recomputed, their_step = in_turns(
        partial(train_step, ours, frames, recompute=False),
        partial(train_step, ours, frames, recompute=True),
        partial(as_the_authors, finetune_step_by_step, theirs, frames[:2], no_flow(frames)),
    )
    yield row(f"the paper's training step, {side}x{side}", stored, "s", their_step)
    yield row("the same with recomputed activations, against stored ones", recomputed, "s", stored)


def estimated(model: RAFT, frames: np.ndarray, precision: str) -> np.ndarray:
    configure_torch(torch.get_num_threads(), fast=precision == "fast")
    flows = estimate_flow(model, frames, updates=UPDATES, precision=precision)
    return np.stack([flow for flow, _ in flows])


def train_step(model: RAFT, frames: np.ndarray, *, recompute: bool) -> float:
    """Take one step as `mode: paper` does, toward a flow of zeros. Returns the loss."""
    configure_torch(torch.get_num_threads())
    with patch("flowpose.paper.adapt.should_recompute", return_value=recompute):
        target = no_flow(frames).__getitem__
        return finetune_toward(model, frames[:2], target, FinetuneConfig(1), updates=UPDATES).item()


def as_the_authors(function, *arguments) -> None:
    """Call a function with the default settings of PyTorch."""
    torch.backends.cudnn.deterministic = False
    torch.backends.cudnn.allow_tf32 = True
    torch.backends.cuda.matmul.allow_tf32 = False
    function(*arguments)


def network(precision: str, device: torch.device) -> RAFT:
    """RAFT with random weights, on which its speed does not depend."""
    torch.manual_seed(0)
    return place_raft(raft_large().eval(), device, precision=precision)


def no_flow(frames: np.ndarray) -> np.ndarray:
    return np.zeros_like(frames[1:, ..., :2], np.float32)


def moving_frames(size: tuple[int, int], n: int) -> np.ndarray:
    """n frames of a smooth texture that moves to the left by 3 px per frame."""
    noise = np.random.default_rng(0).uniform(0, 255, (size[0], size[1] + 3 * n, 3))
    texture = cv2.normalize(cv2.GaussianBlur(noise, (0, 0), 3), None, 0, 255, cv2.NORM_MINMAX)
    frames = [texture[:, 3 * t : 3 * t + size[1]] for t in range(n)]
    return np.stack(frames).astype(np.uint8)
