"""Print TAP-Vid's table with another flow network: `make results-wild FLOW=my.py:build`.

Only that network runs, on the whole frames. The other rows are stored, and no document changes.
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
    video, encode = clip.read_frames(), estimator.encode
    return np.array([estimator.estimate_forward(*map(encode, video[t : t + 2])) for t in PAIRS])


def score_network(model: str, weights: str | None, clones: Path) -> str:
    """Run a network on TAP-Vid, and return its tables.

    Args:
        model: The key `model` of a flow.
        weights: Its key `weights`, if the network needs it.
        clones: The folder with the clones of the data.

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
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("model", help="such as my.py:build or ptlflow:sea_raft_m")
    parser.add_argument("--weights")
    parser.add_argument("--clones", type=Path, required=True)
    try:
        print(score_network(**vars(parser.parse_args())))
    except FlowposeError as error:
        sys.exit(str(error))
    print("\nBrackets are paired 95 % intervals. docs/benchmarks.md explains the columns.")


if __name__ == "__main__":
    main()
