"""Score the library's fusion network on the rendered validation pairs: `make results-fusion`.

    python -m training.fusion.validate_fusion FOLDER

FOLDER has the pairs of render_pairs.py. The program measures the endpoint error (EPE) before and
after the fusion on the person's crop, with ordinary and with grossly wrong poses. It prints one
table for DIS and one for RAFT, and writes both into docs/explanations/fusion.md.
"""

import argparse
from pathlib import Path

import cv2
import numpy as np
from tqdm import tqdm

from flowpose.flow.dis import DenseInverseSearch
from flowpose.flow.estimator import Estimator
from flowpose.geometry.vectors import norm
from flowpose.guided.adaptation.fusion import FusionNetwork
from tools.pages import make_table, write_results
from training.fusion.fusion_examples import (
    estimate_initial_flow,
    load_pair,
    make_example,
    open_raft,
)

COLUMNS = "EPE on the person (px)", "EPE elsewhere (px)", "pairs that get worse on the person"
# The fault of the pose in each row, and whether its motion is used.
ROWS = {
    "fused": ("none", True),
    "control: without the pose's motion": ("none", False),
    "with swapped legs": ("swapped legs", True),
    "with the pose beside the person": ("beside the person", True),
}


def score(files: list[Path], estimator: Estimator, title: str) -> np.ndarray:
    """Measure the endpoint error before and after the pose-guided fusion, on each validation pair.

    Args:
        files: The npz files of the pairs. Pairs whose crop does not show the person are skipped.
        estimator: The estimator of the initial flow and of the flow on the crops.
        title: A key of `ROWS`, which selects the fault of the pose and whether its motion is used.

    Returns:
        The mean errors in pixels, shape (n, 2, 2). The axes are the pair; before and after the
        fusion; and on the person and elsewhere.
    """
    (fault, use_pose_motion), network, errors = ROWS[title], FusionNetwork(), []
    for seed, file in enumerate(tqdm(files, title, unit="pair")):
        pair = load_pair(rng := np.random.default_rng(seed), file)
        example = make_example(
            rng, pair, estimate_initial_flow(rng, pair, estimator, network), fault
        )
        if (person := example.person).any():
            flows = example.initial_flow, example.adapt(network, estimator, use_pose_motion)
            maps = (norm(flow - example.true_flow) for flow in flows)
            errors.append([(error[person].mean(), error[~person].mean()) for error in maps])
    return np.array(errors)


def tabulate(files: list[Path], estimator: Estimator, name: str) -> str:
    """Score the fusion under each condition of `ROWS`, and make a Markdown table of the errors.

    Args:
        files: The npz files of the validation pairs.
        estimator: The estimator of the initial flow and of the flow on the crops.
        name: The estimator's name in the heading, such as "DIS".
    """
    rows = []
    for title in ROWS:
        before, after = score(files, estimator, title).swapaxes(0, 1)
        worse = 100 * np.mean(after[:, 0] > before[:, 0])
        rows.append([title, *(f"{mean:.2f}" for mean in after.mean(0)), f"{worse:.0f} %"])
    initial = ["before the crops", *(f"{mean:.2f}" for mean in before.mean(0)), ""]
    return make_table([f"{name} ({len(before)} pairs)", *COLUMNS], [initial, *rows])


def main() -> None:
    """Score the fusion on all pairs with DIS and on every fourth with RAFT, and write the docs."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="the output of render_pairs.py")
    files = sorted(parser.parse_args().folder.glob("validation/*/*.npz"))
    cv2.setNumThreads(1)
    with open_raft() as raft:
        tables = tabulate(files, DenseInverseSearch(), "DIS"), tabulate(files[::4], raft, "RAFT")
    text = "\n\n".join(tables)
    print(text)
    write_results("make results-fusion", "errors", text)


if __name__ == "__main__":
    main()
