"""Train the network that sharpens motion boundaries: the last step of `make train-fusion`.

    python -m training.fusion.train_edges FOLDER [--fusion FILE] [--output FILE]

FOLDER has the pairs of render_pairs.py. The network is a per-pixel perceptron that learns to
correct the output of the fusion network, so train that network first. By default, the program
reads fusion.onnx in results/training, and writes edges.onnx there.
"""

import argparse
from pathlib import Path

import cv2
import numpy as np
import torch
from torch import Tensor
from tqdm import tqdm, trange

from flowpose.flow.dis import DenseInverseSearch
from flowpose.guided.adaptation.candidates import take_pixels
from flowpose.guided.adaptation.edges import describe_edges
from flowpose.guided.adaptation.fusion import WEIGHTS, FusionNetwork
from flowpose.guided.adaptation.image_fusion import fuse_image
from training.fusion.fusion_examples import load_pair, make_example
from training.fusion.fusion_model import EdgeModel, export
from training.outputs import FOLDER, add_output_option

N_PAIRS, PIXELS_PER_BLOCK = 600, 400
STEPS, BATCH_SIZE, LEARNING_RATE = 16_000, 1024, 6e-3
# Without this term in the loss, the weights of some candidates fall to 0, and never recover.
SMOOTHING = 1e-3


def collect_pixels(files: list[Path], fusion: Path = WEIGHTS) -> list[Tensor]:
    """Collect training pixels near motion boundaries, from the fused flows of rendered pairs.

    The pixels are sampled from the flow of the whole image, and from that of the person's crop.

    Args:
        files: The npz files of the pairs, of which at most 600 are used.
        fusion: The ONNX file of the fusion network.

    Returns:
        Three tensors with a row for each pixel: the candidate flows, shape (n, 2, 9); the features,
        shape (n, 45); and the true flow, shape (n, 2). Flows are in pixels.
    """
    rng, network, rows = np.random.default_rng(0), FusionNetwork(fusion), []
    for file in tqdm(rng.permutation(files)[:N_PAIRS], "collecting edges", unit="pair"):
        pair = load_pair(rng, file)
        whole = fuse_image(tuple(pair["images"]), network)
        example = make_example(rng, pair, whole, "none")
        for images, flow, truth in (
            (tuple(pair["images"]), whole, pair["flow"]),
            (example.images, example.adapt(network, DenseInverseSearch()), example.true_flow),
        ):
            for pixels, candidates, features in describe_edges(images, flow):
                y, x = rng.integers(pixels.shape, size=(PIXELS_PER_BLOCK, 2)).T
                inputs = (np.moveaxis(item[..., y, x], -1, 0) for item in (candidates, features))
                rows.append([*inputs, take_pixels(truth, pixels[y, x])])
    return [
        torch.from_numpy(np.concatenate(column)).contiguous() for column in zip(*rows, strict=True)
    ]


def train(pixels: list[Tensor], steps: int) -> EdgeModel:
    """Train the perceptron that sharpens motion boundaries, on pixels near such boundaries.

    The loss is the logarithm of the endpoint error, so that small motions count, too.

    Args:
        pixels: The candidate flows, the features and the true flows, from `collect_pixels`.
        steps: The number of optimiser steps.

    Returns:
        The trained network.
    """
    torch.manual_seed(0)
    model = EdgeModel()
    optimizer = torch.optim.AdamW(model.parameters(), fused=True)
    schedule = torch.optim.lr_scheduler.OneCycleLR(optimizer, LEARNING_RATE, steps)
    for _ in trange(steps, desc="training", unit="step", mininterval=5):
        rows = torch.randint(len(pixels[0]), [BATCH_SIZE])
        # The batch becomes an image with one column.
        candidates, features, truth = (
            item[rows].movedim(0, -1)[None, ..., None] for item in pixels
        )
        flow, weights = model(candidates, features)
        errors = ((flow - truth).square().sum(1) + 1e-3).sqrt()
        optimizer.zero_grad()
        ((errors + 2).log().mean() - SMOOTHING * (weights + 1e-20).log().mean()).backward()
        optimizer.step()
        schedule.step()
    return model


def main() -> None:
    """Train the network for the motion boundaries, and export it to the ONNX file."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="the output of render_pairs.py")
    fusion = FOLDER / "fusion.onnx"
    parser.add_argument("--fusion", type=Path, default=fusion, help="the output of train_fusion.py")
    add_output_option(parser, "edges.onnx")
    arguments = parser.parse_args()
    if not arguments.fusion.is_file():
        parser.error(f"{arguments.fusion}: no such file (run train_fusion first, or set --fusion)")
    files = sorted(arguments.folder.glob("training/*/*.npz"))
    cv2.setNumThreads(1)
    torch.set_flush_denormal(True)
    export(train(collect_pixels(files, arguments.fusion), STEPS), arguments.output)


if __name__ == "__main__":
    main()
