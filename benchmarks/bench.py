"""Compare the speed of the paper's method with its peers: `make bench`.

    python -m benchmarks.bench [--device cuda]

The program compares ptlflow's networks inside flowpose with direct calls, and flowpose's pose
optimisation and RAFT with the authors' way of computing them. reference_pose.py and
reference_flow.py stand in for the authors' code. All inputs are synthetic.

The two sides of a comparison run alternately in one process, so that changes in the speed of the
machine affect both, and the median time is reported. The table is printed and written to
results/bench.csv.
"""

import argparse
import itertools
import os
from collections.abc import Iterator

# Snakemake sets this for jobs with one thread. NumPy reads it when it is imported.
os.environ["OPENBLAS_NUM_THREADS"] = "1"


import cv2
import numpy as np
import torch

from benchmarks.bench_flow import flow_rows
from benchmarks.bench_networks import network_rows
from benchmarks.measure import make_row, time_alternately, write_rows
from benchmarks.reference_pose import refine_frame_by_frame
from flowpose._utils.allocator import keep_freed_memory
from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.geometry.weak_perspective import CROP_SIZE, SquareCrop, WeakCamera
from flowpose.paper.optimisation import refine_joints_3d
from flowpose.settings import PaperSettings
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Keypoints, PaperVariables, Pose

SIDE_PX = 256
# The number of Adam steps in one measurement. The authors' way gets fewer, as it is much slower.
FLOWPOSE_STEPS = 100
AUTHORS_STEPS = 2


def make_moving_person(n_frames: int) -> tuple[Pose, Keypoints, np.ndarray]:
    """Make synthetic inputs for timing the paper's pose optimisation.

    The 14 joints move along sinusoids in an image of 256 x 256 pixels. The pose gets Gaussian
    errors of 2 cm, and the keypoints get errors of 2 pixels. The random seed is fixed.

    Args:
        n_frames: The length T of the sequence.

    Returns:
        The noisy 3D pose with its weak-perspective camera, the noisy 2D keypoints, and the optical
        flow in pixels, shape (T-1, 256, 256, 2). The flow is the true motion near the joints and 0
        far from them, plus a smooth error of about 1 pixel.
    """
    rng = np.random.default_rng(0)
    t = np.arange(n_frames)[:, None, None]
    speed, phase = rng.uniform(0.05, 0.3, (14, 3)), rng.uniform(0, 2 * np.pi, (14, 3))
    true = rng.uniform(-0.5, 0.5, (14, 3)) + 0.08 * np.sin(speed * t + phase)
    crop = SquareCrop(np.full(n_frames, CROP_SIZE / SIDE_PX), np.full((n_frames, 2), CROP_SIZE / 2))
    camera = WeakCamera(np.tile([0.8, 0, 0], (n_frames, 1)), crop)
    pixels = camera.project(true)
    flow = np.stack([make_flow(*pair, rng) for pair in itertools.pairwise(pixels)])
    joints = true + rng.normal(0, 0.02, true.shape)
    pose = Pose(
        joints, np.zeros((n_frames, 3)), camera.project(joints), paper=PaperVariables(camera)
    )
    keypoints = pixels + rng.normal(0, 2, pixels.shape)
    return pose, Keypoints(keypoints, np.ones((n_frames, 14))), flow


def make_flow(points: np.ndarray, next_points: np.ndarray, rng: np.random.Generator) -> np.ndarray:
    """Make a synthetic optical flow field that follows the motion of some points.

    The flow is a Gaussian-weighted mean of the points' displacements, and fades to 0 far from all
    points. A smooth random error of about 1 pixel is added.

    Args:
        points: The positions in the first frame, in pixels, shape (J, 2).
        next_points: The positions in the second frame, in pixels, shape (J, 2).
        rng: The random generator for the error.

    Returns:
        The flow in pixels, shape (256, 256, 2).
    """
    rows, columns = np.indices((SIDE_PX, SIDE_PX))
    squared_distances = (columns[..., None] - points[:, 0]) ** 2 + (
        rows[..., None] - points[:, 1]
    ) ** 2
    weights = np.exp(-squared_distances / (2 * 12**2))
    error = cv2.resize(
        rng.normal(0, 1, (9, 9, 2)), (SIDE_PX, SIDE_PX), interpolation=cv2.INTER_CUBIC
    )
    flow = weights @ (next_points - points) / (weights.sum(-1, keepdims=True) + 0.02) + error
    return flow.astype(np.float32)


def time_pose_step(n_frames: int) -> dict[str, object]:
    """Time one Adam step of the paper's pose optimisation, in flowpose and in the authors' way.

    Args:
        n_frames: The length of the synthetic sequence that is optimised.

    Returns:
        A row of the benchmark table, in milliseconds per step. The baseline is the authors' way,
        which loops over the frames.
    """
    inputs = make_moving_person(n_frames)
    video = VideoInfo((SIDE_PX, SIDE_PX), 10.0, n_frames)
    header = FramesHeader.for_all_frames(video, np.arange(n_frames) / 10)
    pose, keypoints, flows = inputs
    initial, settings = (
        InitialEstimate(header, pose, keypoints),
        PaperSettings(steps=FLOWPOSE_STEPS),
    )
    # The loss must still fall, or the minimisation would stop early.
    assert len(refine_joints_3d(initial, flows, settings).loss) == FLOWPOSE_STEPS
    flowpose_s, authors_s = time_alternately(
        lambda: refine_joints_3d(initial, flows, settings),
        lambda: refine_frame_by_frame(*inputs, AUTHORS_STEPS),
    )
    value, baseline = 1000 * flowpose_s / FLOWPOSE_STEPS, 1000 * authors_s / AUTHORS_STEPS
    return make_row(f"pose step, {n_frames} frames", value, "ms", baseline)


def run_benchmarks(arguments: argparse.Namespace) -> Iterator[dict[str, object]]:
    """Run the speed benchmarks, and yield each row of the table as soon as it is measured.

    The last benchmarks, which time RAFT's inference and training step, use all available cores. The
    others use one thread.

    Args:
        arguments: The command line, with the sequence lengths for the pose optimisation (`frames`),
            and the image sizes (`sides`) and the `device` for RAFT.
    """
    torch.set_num_threads(1)
    yield from network_rows()
    yield from map(time_pose_step, arguments.frames)
    torch.set_num_threads(len(os.sched_getaffinity(0)))
    for side in arguments.sides:
        yield from flow_rows(side, arguments.device)


def main() -> None:
    """Run the speed benchmarks, print their table, and write it to results/bench.csv."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--device", type=torch.device, default="cpu", help="of RAFT: cpu or cuda")
    parser.add_argument("--frames", type=int, nargs="*", default=[50, 1000], help="of the pose")
    parser.add_argument("--sides", type=int, nargs="*", default=[256, 512], help="of the flow, px")
    arguments = parser.parse_args()
    keep_freed_memory()
    rows = []
    for row in run_benchmarks(arguments):
        print(" ".join(f"{v:.4g}" if isinstance(v, float) else str(v) for v in row.values()))
        rows.append(row)
    write_rows(rows)


if __name__ == "__main__":
    main()
