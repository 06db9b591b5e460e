"""Time of RAFT's inference and finetuning, in each precision and in the authors' way."""

from collections.abc import Iterator
from functools import partial

import cv2
import numpy as np
import torch
from measure import in_turns, row
from reference_flow import UPDATES, finetune_step_by_step, flows_pair_by_pair
from torchvision.models.optical_flow import RAFT, raft_large

from flowpose.adaptation.finetuning import Course
from flowpose.method.adapt import finetune_read_out
from flowpose.method.estimate_flow import estimate_flow
from flowpose.raft.checkpoint import place_raft
from flowpose.runtime.devices import precision_on, prepare

N_PAIRS, PASSES = 4, 3


def flow_rows(side: int, device: torch.device) -> Iterator[dict[str, object]]:
    """Times for a pair of square frames. flowpose's flow includes the backward flow."""
    frames = moving_frames((side, side), N_PAIRS + 1)
    for precision in sorted({"exact", precision_on(device, "auto")}):
        ours, theirs = network(precision, device), network("exact", device)
        flow, finetuning, their_flow, their_step = in_turns(
            partial(estimated, ours, frames, precision),
            partial(finetuned, ours, frames, precision),
            partial(as_the_authors, flows_pair_by_pair, theirs, frames[:2]),
            partial(as_the_authors, finetune_step_by_step, theirs, frames[:2], no_flow(frames)),
        )
        label = f"{side}x{side}, {precision}"
        yield row(f"flow of a pair, {label}", flow / N_PAIRS, "s", their_flow)
        name = f"finetuning, a pair in {PASSES} passes, {label}"
        yield row(name, finetuning / N_PAIRS, "s", PASSES * their_step)


def estimated(model: RAFT, frames: np.ndarray, precision: str) -> np.ndarray:
    prepare(torch.get_num_threads(), fast=precision == "fast")
    flows = estimate_flow(model, frames, updates=UPDATES, precision=precision)
    return np.stack([flow for flow, _ in flows])


def finetuned(model: RAFT, frames: np.ndarray, precision: str) -> np.ndarray:
    prepare(torch.get_num_threads(), fast=precision == "fast")
    zeros = no_flow(frames)
    _, flows = finetune_read_out(model, frames, zeros, zeros, Course(PASSES), precision)
    return np.stack(list(flows))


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
