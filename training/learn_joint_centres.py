"""Learn how far the centres of joints are from MediaPipe's landmarks.

    python training/learn_joint_centres.py FOLDER... [--person FOLDER...]

Each FOLDER has the results of a sequence with ground truth, whose first estimate is MediaPipe's.
Several views of the same person follow one `--person`, so that each person counts once.

This writes workflow/scripts/flowpose/pose/joint_regressor.npz. It also prints the errors of each
person's refined pose with a map that has learned only from the others, with and without the network
for the depth (docs/lifter.md).
"""

import argparse
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path
from unittest.mock import patch

import numpy as np
import pandas as pd

sys.path.insert(0, str(Path(__file__).parents[1] / "workflow" / "scripts"))

from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.skeletons import HIPS, METRO_14, MIRRORED
from flowpose.io.flow_file import open_flows
from flowpose.io.frames_file import read_header
from flowpose.io.pose_file import read_keypoints, read_pose
from flowpose.io.truth_file import read_truth
from flowpose.kinematics.joint_angles import joint_angles
from flowpose.pose.joint_regressor import (
    FILE,
    JointRegressor,
    N,
    features,
    regress_joint_centres,
    trunk,
)
from flowpose.pose.refinement.refine import compute_height_scale, refine_pose

# The strength of the ridge regression, and what is added to the spread of each feature.
RIDGE, LEAST_SPREAD = 3.0, 0.05
KNEES = [METRO_14.index["r_knee"], METRO_14.index["l_knee"]]
# Estimated and true joints of a view, (n, 14, 3), m.
Pair = tuple[np.ndarray, np.ndarray]


def refined(folder: Path, network: bool, correct: Callable) -> tuple[Pair, Pair]:
    """The pose that a map gets, and the refined pose, in the frames with ground truth."""
    estimate, keypoints = read_pose(folder / "pose_0.h5"), read_keypoints(folder / "keypoints.h5")
    header, truth = read_header(folder / "pose_0.h5"), read_truth(folder / "truth.h5").joints_3d
    with (
        open_flows(folder / "flow_0.h5") as flow,
        patch("flowpose.pose.refinement.refine.joint_centres", side_effect=correct) as used,
    ):
        given = estimate, keypoints, flow, PinholeCamera.from_header(header), header.time
        pose = refine_pose(*given, fb_errors=flow.fb_errors, network=network).pose
    known = np.isfinite(truth[:, :N]).all((1, 2)) & estimate.estimated
    return (used.call_args.args[0][known], truth[known]), (pose.joints_camera[known], truth[known])


def similar(points: np.ndarray, to: np.ndarray) -> np.ndarray:
    """Points after the similarity that brings them nearest to others (Umeyama 1991)."""
    a, b = points - points.mean(0), to - to.mean(0)
    u, sizes, v = np.linalg.svd(a.T @ b)
    signs = np.array([1, 1, np.sign(np.linalg.det(u @ v))])
    return (sizes @ signs) / (a**2).sum() * a @ (u * signs) @ v + to.mean(0)


def learn(people: list[list[Pair]]) -> JointRegressor:
    """The map for the views of some people, and for their mirror images."""
    x, y, weights = [], [], []
    for views in people:
        mirrored = [[of[:, MIRRORED] * [-1, 1, 1] for of in view] for view in views]
        for found, true in [*views, *mirrored]:
            axes, length = trunk(found)
            fitted = found.copy()
            fitted[:, :N] = [*map(similar, true[:, :N], found[:, :N])]
            # A similarity shrinks what does not fit, but the map must not change a person's size.
            middle = fitted[:, :N].mean(1, keepdims=True)
            larger = compute_height_scale(fitted, 1.0) / compute_height_scale(found, 1.0)
            away = (middle + larger * (fitted - middle) - found)[:, :N]
            x.append(features(found))
            y.append((away @ axes.swapaxes(1, 2)).reshape(len(found), -1) / length)
            weights.append(np.full(len(found), 1 / (2 * len(people) * len(views) * len(found))))
    x, y, weights = map(np.concatenate, (x, y, weights))
    mean, offsets = weights @ x, weights @ y
    spread = np.sqrt(weights @ (x - mean) ** 2) + LEAST_SPREAD
    x = (x - mean) / spread
    matrix = weights * x.T @ x + RIDGE * np.eye(x.shape[1])
    return JointRegressor(
        mean, spread, offsets, np.linalg.solve(matrix, weights * x.T @ (y - offsets))
    )


def errors(found: np.ndarray, true: np.ndarray) -> list[float]:
    """MPJPE and PA-MPJPE of the limbs' joints, mm, and the error of the knees' flexion, degrees."""
    knees = (joint_angles(found)["flexion"] - joint_angles(true)["flexion"])[:, KNEES]
    found, true = (of[:, :N] - of[:, HIPS].mean(1, keepdims=True) for of in (found, true))
    both = np.array([found, [*map(similar, found, true)]])
    return [*(1000 * np.linalg.norm(both - true, axis=-1).mean((1, 2))), np.abs(knees).mean()]


def main() -> None:
    """Write the map, and print the errors of people who were left out."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter
    )
    parser.add_argument("folders", type=Path, nargs="*", help="each of another person")
    parser.add_argument("--person", type=Path, nargs="+", action="append", default=[])
    arguments = parser.parse_args()
    people = [[folder] for folder in arguments.folders] + arguments.person
    if len(people) < 2:
        parser.error("at least two people are needed")
    table = {}
    for name, network in (("MediaPipe", False), ("network", True)):
        pairs = [[refined(view, network, np.copy)[0] for view in views] for views in people]
        maps = [learn(pairs[:n] + pairs[n + 1 :]) for n in range(len(people))]
        for column, corrections in (
            (name, [np.copy] * len(people)),
            (f"{name} and map", [partial(regress_joint_centres, learned=of) for of in maps]),
        ):
            rows = [
                np.mean([errors(*refined(view, network, correct)[1]) for view in views], axis=0)
                for views, correct in zip(people, corrections, strict=True)
            ]
            rows.append(np.mean(rows, axis=0))
            table[column] = ["{:.0f} / {:.0f} / {:.1f}".format(*row) for row in rows]
    np.savez(FILE, **vars(learn(pairs)))
    print("MPJPE (mm) / PA-MPJPE (mm) / knee (degrees)")
    print(pd.DataFrame(table, [*(views[0].name for views in people), "mean"]).to_markdown())


if __name__ == "__main__":
    main()
