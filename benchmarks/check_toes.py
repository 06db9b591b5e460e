"""Measure how fast planted toes slide in an exported BVH file, against optical motion capture.

    python -m benchmarks.check_toes VIDEO MOCAP [--write]

VIDEO and MOCAP are the two files of the clip "walk" in benchmarks/configs/evidence.yaml. The poses
are estimated with the defaults of the command `flowpose` and exported as BVH, which the independent
library bvhio reads. A toe counts as planted while it hardly moves in the motion capture.

The program prints percentiles of the speed of planted toes. `--write`, which `make results-toes`
passes, also puts the table into docs/exports.md.
"""

import argparse
import json
from pathlib import Path
from tempfile import TemporaryDirectory

import bvhio
import numpy as np
from jaxtyping import Float

import flowpose
from flowpose.arrays import Points3D, Times
from flowpose.exports.trajectories import uniform_times
from flowpose.geometry.interpolation import resample_linear
from flowpose.geometry.vectors import norm
from tools.pages import make_table, write_results

# The toes' nodes in the BVH, and their bodies in the OpenSim model that is fitted to the markers.
TOES = {"RightToeBase": "toes_r", "LeftToeBase": "toes_l"}
# A toe is planted while the motion capture has it slower than this.
MAX_PLANTED_M_PER_S = 0.1


def read_bvh_toes(path: Path, n_frames: int) -> Points3D:
    """Read the world positions of the right and the left toe from a BVH file.

    Args:
        path: A BVH file that flowpose has written.
        n_frames: The number T of frames to read, from the start.

    Returns:
        The positions in metres with y up, shape (T, 2, 3).
    """
    root = bvhio.readAsHierarchy(str(path))
    nodes = {node.Name: node for node, *_ in root.layout()}
    toes = np.empty((n_frames, len(TOES), 3))
    for t in range(n_frames):
        root.loadPose(t)
        toes[t] = [nodes[name].PositionWorld for name in TOES]
    return toes


def read_mocap_toes(path: Path, time: Times) -> Points3D:
    """Read the positions of the right and the left toe from motion capture, at given times.

    Args:
        path: A JSON file of OpenCap's visualizer, whose clock starts with the video.
        time: The times in seconds at which the positions are interpolated, shape (T,).

    Returns:
        The positions in metres with y up, shape (T, 2, 3).
    """
    content = json.loads(path.read_bytes())
    toes = np.stack([content["bodies"][name]["translation"] for name in TOES.values()], axis=1)
    return resample_linear(toes, np.array(content["time"]), time)


def measure_speeds(toes: Points3D, time: Times) -> Float[np.ndarray, "pairs 2"]:
    """Measure the horizontal speed of each toe from one frame to the next.

    Args:
        toes: The positions in metres with y up, shape (T, 2, 3).
        time: The time of each frame in seconds, shape (T,).

    Returns:
        The speeds in m/s, shape (T-1, 2).
    """
    return norm(np.diff(toes[..., [0, 2]], axis=0)) / np.diff(time)[:, None]


def main() -> None:
    """Estimate the video's poses, and print and optionally write the speeds of planted toes."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("video", type=Path)
    parser.add_argument("mocap", type=Path)
    parser.add_argument("--write", action="store_true", help="put the table into the docs")
    args = parser.parse_args()
    person = flowpose.video_poses(args.video)[1]
    time = uniform_times(person.header)
    with TemporaryDirectory() as folder:
        person.save(file := Path(folder, "pose.bvh"))
        estimated = measure_speeds(read_bvh_toes(file, len(time)), time)
    measured = measure_speeds(read_mocap_toes(args.mocap, time), time)
    is_planted = measured < MAX_PLANTED_M_PER_S
    rows = (
        [title, *(f"{speed:.2f}" for speed in np.percentile(speeds[is_planted], [10, 50, 90]))]
        for title, speeds in {"motion capture": measured, "`pose.bvh`": estimated}.items()
    )
    headings = ["speed of a planted toe (m/s)", "10th percentile", "median", "90th percentile"]
    text = make_table(headings, rows)
    print(text)
    if args.write:
        write_results("docs/exports.md", "make results-toes", "speeds", text)


if __name__ == "__main__":
    main()
