"""Train the fusion network, which merges candidate optical flows: `make train-fusion`.

    python -m training.fusion.train_fusion FOLDER [--steps N] [--output FILE]

FOLDER has the pairs of render_pairs.py. By default, the program writes
results/training/fusion.onnx. An interrupted training continues from its checkpoint in FOLDER.

The network runs several times on each pair, and each such *round* starts from the result of the
previous one. Its inputs therefore depend on its own weights. So the examples are made during the
training, with the latest weights, and are held in a replay buffer (docs/explanations/fusion.md).
"""

import argparse
from collections import deque
from pathlib import Path

import cv2
import numpy as np
import torch
from numpy.random import Generator
from torch import Tensor
from tqdm import trange

from flowpose._utils.allocator import keep_freed_memory
from flowpose.arrays import Flow
from flowpose.flow.dis import DenseInverseSearch
from flowpose.flow.estimator import Estimator
from flowpose.guided.adaptation.candidates import resize_flow
from flowpose.guided.adaptation.fusion import Candidates, Chooser, Features
from training.fusion.fusion_examples import (
    FAULTS,
    IdealNetwork,
    estimate_initial_flow,
    load_pair,
    make_example,
    open_raft,
)
from training.fusion.fusion_model import FusionModel, export
from training.fusion.muon import Muon
from training.outputs import add_output_option

STEPS, WARM_UP_STEPS, CHECKPOINT_STEPS = 30_000, 150, 1000
# Muon trains the inner convolutions, and Adam the rest.
MUON_RATE, ADAM_RATE, WEIGHT_DECAY = 0.012, 3e-3, 0.02
BATCH_SIZE, PATCH_PX = 10, 40
# The capacity of the replay buffer in rounds, the number of pairs that fill it at the start, and
# the number of optimiser steps after which another pair is added.
BUFFER_SIZE, N_FIRST_PAIRS, STEPS_PER_PAIR = 1500, 40, 7
# RAFT is slow, so it runs on few pairs, and each of them enters the buffer several times.
RAFT_FRACTION, RAFT_COPIES = 0.12, 4
# This fraction of the pairs without RAFT gets an almost exact flow, which teaches the network to
# leave a good flow alone.
IDEAL_FRACTION = 0.12
# This fraction of the pairs runs without the pose's motion, as the control experiment does. If the
# control were not trained, it would exaggerate what the pose's motion adds.
CONTROL_FRACTION = 0.1
# The weight of a background pixel in the loss, and its chance of being a patch's centre, both
# relative to a pixel of the person.
BACKGROUND_WEIGHT, BACKGROUND_CHANCE = 0.3, 0.04
# In the rounds on the whole image, this value replaces both that weight and that chance.
WHOLE_BACKGROUND_WEIGHT = 0.4


class ReplayBuffer:
    """A store of the fusion network's most recent inputs, from which training batches are drawn.

    The network runs several times on an image pair, and each run, or *round*, starts from the
    result of the previous one. The buffer records these rounds with their ground truth.

    Args:
        rng: The random generator for all choices.
        files: The npz files of the training pairs.
        raft: The RAFT estimator, which replaces DIS for some pairs.

    Attributes:
        rounds: For each of the latest 1500 rounds, its candidates, features, true flow and loss
            weights, and the corners at which patches may be cut.
    """

    def __init__(self, rng: Generator, files: list[Path], raft: Estimator) -> None:
        self.rng, self.files, self.raft = rng, files, raft
        self.rounds: deque[tuple[list[Tensor], np.ndarray]] = deque(maxlen=BUFFER_SIZE)

    def add_pair(self, model: FusionModel) -> None:
        """Run the current model on a random image pair, and add all its inputs to the buffer."""
        rng, dis, raft = self.rng, DenseInverseSearch(), self.raft
        initial, on_crops, copies = dis, dis, 1
        if rng.random() < RAFT_FRACTION:
            choices = (raft, raft), (dis, raft), (raft, dis)
            (initial, on_crops), copies = rng.choice(choices, p=[0.6, 0.2, 0.2]), RAFT_COPIES
        fault = rng.choice(list(FAULTS), p=list(FAULTS.values()))
        pair = load_pair(rng, self.files[rng.integers(len(self.files))])
        weights = np.maximum(pair["person"], WHOLE_BACKGROUND_WEIGHT)
        flow = estimate_initial_flow(rng, pair, initial, self._record(model, pair["flow"], weights))
        example = make_example(rng, pair, flow, fault)
        if initial is on_crops is dis and rng.random() < IDEAL_FRACTION:
            on_crops = IdealNetwork(rng, example.true_flow)
            example = example._replace(initial_flow=on_crops.estimate_forward())
        record = self._record(model, example.true_flow, example.person, copies)
        example.adapt(record, on_crops, use_pose_motion=rng.random() > CONTROL_FRACTION)

    def _record(
        self, model: FusionModel, truth: Flow, person: np.ndarray, copies: int = 1
    ) -> Chooser:
        """Wrap the model in a function that also adds the inputs of each call to the buffer.

        Args:
            model: The fusion network in training.
            truth: The true flow of the images on which the fusion will run, shape (H, W, 2).
            person: The importance of each pixel, shape (H, W): 1 on the person, and less elsewhere.
            copies: How often each call is added. Inputs that are smaller than a patch are not
                added.

        Returns:
            A function that merges candidate flows as `model.choose` does.
        """

        def record(candidates: Candidates, features: Features) -> np.ndarray:
            if min(features.shape[1:]) >= PATCH_PX:
                self.rounds += copies * [self._label(truth, person, candidates, features)]
            return model.choose(candidates, features)

        return record

    def draw_batch(self) -> list[Tensor]:
        """Cut a training batch of 40 x 40 pixel patches from random entries of the buffer.

        Returns:
            The candidate flows (B, 2, K, 40, 40), the features (B, C, 40, 40), the true flows (B,
            2, 40, 40), and the weight of each pixel in the loss (B, 40, 40).
        """
        patches = []
        for n in self.rng.integers(len(self.rounds), size=BATCH_SIZE):
            tensors, corners = self.rounds[n]
            y, x = self.rng.choice(corners)
            patches.append([item[..., y : y + PATCH_PX, x : x + PATCH_PX] for item in tensors])
        return [torch.stack(items).float() for items in zip(*patches, strict=True)]

    def _label(
        self, true_flow: Flow, mask: np.ndarray, candidates: Candidates, features: Features
    ) -> tuple[list[Tensor], np.ndarray]:
        """Make an entry of the buffer from one input of the fusion network and its ground truth.

        The true flow and the person's mask are resized to the resolution of the features.

        Returns:
            The candidates, features, true flow and loss weights in half precision, and the upper
            left corners (y, x) of 60 random patches, which favour the person.
        """
        shape = features.shape[1:]
        truth = resize_flow(true_flow, shape).transpose(2, 0, 1).copy()
        person = cv2.resize(mask.astype(float), shape[::-1])
        chance = np.maximum(person, BACKGROUND_CHANCE).ravel()
        centres = np.unravel_index(self.rng.choice(chance.size, 60, p=chance / chance.sum()), shape)
        corners = (np.transpose(centres) - PATCH_PX // 2).clip(0, np.subtract(shape, PATCH_PX))
        arrays = candidates, features, truth, np.maximum(person, BACKGROUND_WEIGHT)
        return [torch.from_numpy(array).half() for array in arrays], corners


def compute_loss(model: FusionModel, batch: list[Tensor], step: int) -> Tensor:
    """Compute the training loss of the fusion network on a batch of patches.

    The main term is the logarithm of each patch's weighted mean endpoint error, so that easy
    patches count, too. A cross-entropy term also pulls the weights toward the most accurate
    candidates.

    Args:
        model: The network, which is put into training mode.
        batch: The candidate flows, the features, the true flows and the weights of the pixels.
        step: The number of the optimiser step. The cross-entropy term fades as it grows.

    Returns:
        The loss as a scalar.
    """
    candidates, features, truth, pixel_weights = batch
    flow, weights = model.train()(candidates, features)
    errors = ((flow - truth).square().sum(1) + 1e-4).sqrt()
    loss = ((pixel_weights * errors).mean((1, 2)) + 0.05).log().mean()
    # The network is also taught which candidates are good, mainly at the start. Otherwise, the
    # weights of some candidates fall to 0 early, and never recover.
    wanted = ((candidates - truth[:, :, None]).square().sum(1) + 0.03) ** -2
    cross_entropy = -((wanted * (weights + 1e-8).log()).sum(1) / wanted.sum(1)).mean()
    return loss + 0.3 / (1 + step / WARM_UP_STEPS) * cross_entropy


def make_optimizers(model: FusionModel) -> list[torch.optim.Optimizer]:
    """Create the optimisers: Muon for all convolution kernels but the last, AdamW for the rest."""
    inner, others = [], []
    for weights in model.parameters():
        is_inner = weights.ndim == 4 and weights is not model.last.weight
        (inner if is_inner else others).append(weights)
    return [Muon(inner, MUON_RATE, WEIGHT_DECAY), torch.optim.AdamW(others, ADAM_RATE, fused=True)]


def train(files: list[Path], raft: Estimator, steps: int, checkpoint: Path) -> FusionModel:
    """Train the fusion network from the start, or continue from a checkpoint.

    Args:
        files: The npz files of the training pairs.
        raft: The RAFT estimator, which replaces DIS for some pairs.
        steps: The total number of optimiser steps, including those before the checkpoint.
        checkpoint: The file that is read if it exists, and is written every 1000 steps.

    Returns:
        The trained network.
    """
    torch.manual_seed(0)
    model, first_step = FusionModel(), 0
    optimizers = make_optimizers(model)
    stateful = [model, *optimizers]
    if checkpoint.exists():
        first_step, states = torch.load(checkpoint, weights_only=True)
        for item, state in zip(stateful, states, strict=True):
            item.load_state_dict(state)
    buffer = ReplayBuffer(np.random.default_rng(first_step), files, raft)
    for _ in range(N_FIRST_PAIRS):
        buffer.add_pair(model)

    for step in trange(first_step, steps, desc="training", unit="step", mininterval=5):
        if step % STEPS_PER_PAIR == 0:
            buffer.add_pair(model)
        model.zero_grad()
        compute_loss(model, buffer.draw_batch(), step).backward()
        torch.nn.utils.clip_grad_norm_(model.parameters(), 1, error_if_nonfinite=True)
        factor = min((step + 1) / WARM_UP_STEPS, 1 - step / steps)
        for optimizer in optimizers:
            optimizer.param_groups[0]["lr"] = factor * optimizer.defaults["lr"]
            optimizer.step()
        if (step + 1) % CHECKPOINT_STEPS == 0:
            unfinished = checkpoint.with_suffix(".tmp")
            torch.save((step + 1, [item.state_dict() for item in stateful]), unfinished)
            unfinished.replace(checkpoint)
    return model


def main() -> None:
    """Train the fusion network, export it to the ONNX file, and delete the checkpoint."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="the output of render_pairs.py")
    parser.add_argument("--steps", type=int, default=STEPS)
    add_output_option(parser, "fusion.onnx")
    arguments = parser.parse_args()
    if not (files := sorted(arguments.folder.glob("training/*/*.npz"))):
        parser.error(f"{arguments.folder} has no pairs (run make train-fusion)")
    keep_freed_memory()
    cv2.setNumThreads(1)
    # The weights of bad candidates underflow, which is slow.
    torch.set_flush_denormal(True)
    checkpoint = arguments.folder / f"{arguments.output.stem}.checkpoint"
    with open_raft() as raft:
        export(train(files, raft, arguments.steps, checkpoint), arguments.output)
    checkpoint.unlink(missing_ok=True)


if __name__ == "__main__":
    main()
