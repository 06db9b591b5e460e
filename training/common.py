"""What the training scripts share: options, a network, the training loop and the file of weights.

Importing this module puts flowpose on the path.
"""

import argparse
import sys
import time
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import TypeVar

import numpy as np
import torch
from torch import Tensor, nn

ROOT = Path(__file__).parents[1]
sys.path.insert(0, str(ROOT / "workflow" / "scripts"))

_N_BLOCKS = 2
_WARMUP_STEPS = 200
_STEPS_PER_REPORT = 1000

_Batch = TypeVar("_Batch")


def make_parser(description: str, n_steps: int, output: Path) -> argparse.ArgumentParser:
    """Make a parser for `--steps`, `--seed` and `--output`, with these defaults."""
    parser = argparse.ArgumentParser(
        description=description, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--steps", type=int, default=n_steps)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--output", type=Path, default=output)
    return parser


def set_up_torch(seed: int) -> None:
    """Seed PyTorch, and give it one thread. More threads are slower for a small network."""
    torch.set_num_threads(1)
    torch.manual_seed(seed)


def randn(rng: np.random.Generator, *shape: int) -> np.ndarray:
    """Sample from the standard normal distribution, in float32."""
    return rng.standard_normal(shape, np.float32)


class Perceptron(nn.Module):
    """A perceptron with residual blocks. `flowpose.pose.perceptron` runs it in NumPy."""

    def __init__(self, n_inputs: int, width: int, n_outputs: int) -> None:
        super().__init__()
        hidden = [nn.Linear(width, width) for _ in range(2 * _N_BLOCKS)]
        first = nn.Linear(n_inputs, width)
        last = nn.Linear(width, n_outputs)
        self.layers = nn.ModuleList([first, *hidden, last])
        with torch.no_grad():
            # At first, the residual blocks add only their biases.
            for layer in hidden[1::2]:
                layer.weight.zero_()

    def run_layers(self, features: Tensor) -> Tensor:
        """Compute the outputs (n, n_outputs) from the features (n, n_inputs)."""
        first, *hidden, last = self.layers
        x = _gelu(first(features))
        for linear_1, linear_2 in zip(hidden[::2], hidden[1::2], strict=True):
            x = x + linear_2(_gelu(linear_1(_layer_norm(x))))
        return last(_layer_norm(x))


def _gelu(x: Tensor) -> Tensor:
    """Apply GELU in its tanh approximation, because NumPy has no error function."""
    return nn.functional.gelu(x, approximate="tanh")


def _layer_norm(x: Tensor) -> Tensor:
    """Normalise each example to mean 0 and variance 1."""
    return nn.functional.layer_norm(x, x.shape[1:])


def train(
    network: nn.Module,
    batches: Iterable[_Batch],
    compute_loss: Callable[[nn.Module, _Batch], Tensor],
    validate: Callable[[], str],
    *,
    n_steps: int,
    learning_rate: float,
    weight_decay: float = 0.01,
    clip_gradients: bool = True,
    fused: bool = True,
) -> None:
    """Train a network in place with AdamW, and print the progress.

    The learning rate rises linearly during a warm-up, and then decays linearly to 0. `validate`
    describes the current error on the held-out examples. `clip_gradients` limits the norm of the
    gradient to 1. The `fused` AdamW is faster, but it rounds differently.
    """
    optimizer = torch.optim.AdamW(
        network.parameters(), betas=(0.9, 0.98), weight_decay=weight_decay, fused=fused
    )
    start, losses = time.monotonic(), []
    for step, batch in zip(range(1, n_steps + 1), batches, strict=False):
        schedule = min(step / _WARMUP_STEPS, 1 - (step - 1) / n_steps)
        optimizer.param_groups[0]["lr"] = learning_rate * schedule
        loss = compute_loss(network, batch)
        optimizer.zero_grad()
        loss.backward()
        if clip_gradients:
            nn.utils.clip_grad_norm_(network.parameters(), 1)
        optimizer.step()
        losses.append(loss.item())
        if step % _STEPS_PER_REPORT == 0 or step == n_steps:
            with torch.no_grad():
                held_out = validate()
            print(
                f"{step} of {n_steps} steps, {(time.monotonic() - start) / 60:.1f} min: "
                f"loss {np.mean(losses[-_STEPS_PER_REPORT:]):.4f}, held out {held_out}",
                flush=True,
            )


def save_weights(file: Path, network: nn.Module, **other_arrays: np.ndarray) -> None:
    """Write an npz file with the weights in half precision, and other arrays as they are."""
    weights = {name: value.half().numpy() for name, value in network.state_dict().items()}
    np.savez_compressed(file, **other_arrays, **weights)
