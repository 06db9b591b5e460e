"""Score your own flow network on TAP-Vid's real clips: `make results-wild FLOW=my.py:build`.

Only the given network runs, on the whole frames. Its errors are printed in one table with the
stored errors of flowpose's baselines, followed by the paired differences. No document is changed.
"""

import argparse
import sys
from pathlib import Path

import numpy as np
import pandas as pd
from tqdm import tqdm

from benchmarks.wild import tap_vid
from benchmarks.wild.clips import LabelledClip, list_tap_vid
from benchmarks.wild.points import PAIRS
from benchmarks.wild.prepare import lay_out
from flowpose.api.networks import load_estimator
from flowpose.api.video_flow import parse_video_flow
from flowpose.errors import FlowposeError
from flowpose.flow.estimator import Estimator


def estimate_flows(estimator: Estimator, clip: LabelledClip) -> np.ndarray:
    """Run a flow estimator on those frame pairs of a TAP-Vid clip that are scored.

    Args:
        estimator: The loaded network.
        clip: The clip whose frames are read.

    Returns:
        The forward flow of each of the `PAIRS` in pixels, shape (n, H, W, 2).
    """
    video, encode = clip.read_frames(), estimator.encode
    return np.array([estimator.estimate_forward(*map(encode, video[t : t + 2])) for t in PAIRS])


def score_network(model: str, weights: str | None, clones: Path) -> str:
    """Run a flow network on the TAP-Vid clips, and compare its errors with the stored baselines.

    Args:
        model: The network, as in the flow setting `model`, such as "my.py:build" or
            "ptlflow:sea_raft_m".
        weights: The network's checkpoint, or None if it needs none.
        clones: The folder with the git clones from which missing data are extracted.

    Returns:
        Two tables in Markdown: the mean errors, and the network's differences from each baseline.

    Raises:
        FlowposeError: The network cannot be loaded, or fails.
    """
    settings = parse_video_flow({"model": model} | ({"weights": weights} if weights else {}))
    lay_out(clones, ["TAP-Vid"])
    with np.load(tap_vid.BACKGROUNDS) as backgrounds, load_estimator(settings, None, "auto") as net:
        rows = [
            tap_vid.score_flows(clip, estimate_flows(net, clip), dict(backgrounds))
            for clip in tqdm(list_tap_vid(), model, unit="clip")
        ]
    table = pd.concat([pd.read_csv(tap_vid.BASELINES), pd.DataFrame(rows).assign(method=model)])
    return tap_vid.tabulate_network(table, model)


def main() -> None:
    """Score the network that the command line names, and print its tables."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("model", help="such as my.py:build or ptlflow:sea_raft_m")
    parser.add_argument("--weights")
    parser.add_argument("--clones", type=Path, required=True)
    try:
        print(score_network(**vars(parser.parse_args())))
    except FlowposeError as error:
        sys.exit(str(error))
    print("\nBrackets are paired 95 % intervals. See docs/explanations/benchmarks.md.")


if __name__ == "__main__":
    main()
