"""Fit the joint regressor, which moves MediaPipe's landmarks to the centres of the joints.

    python -m training.learn_joint_centres FOLDER... [--person FOLDER...]

Each FOLDER has the results of a sequence with ground truth, and with the estimator `mediapipe`.
Several views of the same person follow one `--person`, so that each person counts once.

This writes pose/lifting/joint_regressor.npz in the library. It also prints the errors of the
refined poses in a leave-one-person-out cross-validation, with and without the lifting network.
"""

import argparse
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import NamedTuple
from unittest.mock import patch

import numpy as np
import pandas as pd
from scipy.spatial.transform import Rotation

from flowpose.geometry.joint_angles import joint_angles
from flowpose.geometry.skeletons import HIPS, KNEES, MIRRORED
from flowpose.pose.lifting.joint_regressor import (
    N_LIMB_JOINTS,
    REGRESSOR_FILE,
    JointRegressor,
    compute_features,
    compute_trunk_frame,
    regress_joint_centres,
)
from flowpose.pose.refinement import initialisation
from flowpose.pose.refinement.initialisation import compute_height_scale
from flowpose.settings import PoseSettings
from flowpose.stages.refine_pose import refine_pose
from flowpose.storage.pose_file import read_initial_estimate
from flowpose.storage.truth_file import read_truth

# The weight of the ridge penalty. It is strong, because there are few people to learn from.
_RIDGE_PENALTY = 3.0
# This is added to the standard deviation of each feature, so that a nearly constant one is not
# amplified.
_STD_OFFSET = 0.05


class _PosePair(NamedTuple):
    """The estimated and the true joints of one view, m, each of shape (n, 14, 3)."""

    estimate: np.ndarray
    truth: np.ndarray


def _refine(folder: Path, network: bool, regress: Callable) -> tuple[_PosePair, _PosePair]:
    """Refine a sequence with another regressor; return the regressor's input, and the result."""
    estimates = folder / "estimators/mediapipe"
    initial = read_initial_estimate(estimates / "pose_0.h5", estimates / "keypoints.h5")
    truth = read_truth(folder / "truth.h5").joints_3d
    with patch.object(initialisation, "regress_joint_centres", side_effect=regress) as spy:
        refined = refine_pose(initial, PoseSettings(flow="sparse", network=network))
    valid = np.isfinite(truth[:, :N_LIMB_JOINTS]).all((1, 2)) & initial.pose.estimated
    return (
        _PosePair(spy.call_args.args[0][valid], truth[valid]),
        _PosePair(refined.pose.joints_camera[valid], truth[valid]),
    )


def _align_procrustes(points: np.ndarray, target: np.ndarray) -> np.ndarray:
    """Apply the similarity transform that brings points nearest to others (Umeyama 1991)."""
    centred = points - points.mean(0)
    centred_target = target - target.mean(0)
    rotation, _ = Rotation.align_vectors(centred_target, centred)
    rotated = rotation.apply(centred)
    scale = (rotated * centred_target).sum() / (centred**2).sum()
    return scale * rotated + target.mean(0)


def _compute_target_offsets(estimate: np.ndarray, truth: np.ndarray) -> np.ndarray:
    """Compute the offsets that the regressor should return for an estimate, shape (n, 36)."""
    limbs = slice(N_LIMB_JOINTS)
    aligned = estimate.copy()
    aligned[:, limbs] = list(map(_align_procrustes, truth[:, limbs], estimate[:, limbs]))
    # The alignment shrinks what does not fit, but the regressor must not change a person's size.
    centroid = aligned[:, limbs].mean(1, keepdims=True)
    scale = compute_height_scale(aligned, 1.0) / compute_height_scale(estimate, 1.0)
    offsets = (centroid + scale * (aligned - centroid) - estimate)[:, limbs]
    axes, length = compute_trunk_frame(estimate)
    return (offsets @ axes.swapaxes(1, 2)).reshape(len(estimate), -1) / length


def _fit_regressor(people: list[list[_PosePair]]) -> JointRegressor:
    """Fit a ridge regression to the views of some people, and to their mirror images."""
    x, y, weights = [], [], []
    for views in people:
        mirrored = [[joints[:, MIRRORED] * [-1, 1, 1] for joints in view] for view in views]
        for estimate, truth in [*views, *mirrored]:
            x.append(compute_features(estimate))
            y.append(_compute_target_offsets(estimate, truth))
            # Each person has the same total weight, and all weights add up to 1.
            n_frames = len(estimate)
            weights.append(np.full(n_frames, 1 / (2 * len(people) * len(views) * n_frames)))
    x, y, weights = map(np.concatenate, (x, y, weights))
    mean = weights @ x
    std = np.sqrt(weights @ (x - mean) ** 2) + _STD_OFFSET
    x = (x - mean) / std
    intercept = weights @ y
    normal_matrix = weights * x.T @ x + _RIDGE_PENALTY * np.eye(x.shape[1])
    slopes = np.linalg.solve(normal_matrix, weights * x.T @ (y - intercept))
    return JointRegressor(mean, std, intercept, slopes)


def _compute_errors(estimate: np.ndarray, truth: np.ndarray) -> list[float]:
    """Compute MPJPE and PA-MPJPE of the limbs (mm), and the error of the knee flexion (degrees)."""
    knee_errors = (joint_angles(estimate)["flexion"] - joint_angles(truth)["flexion"])[:, KNEES]
    estimate, truth = (
        joints[:, :N_LIMB_JOINTS] - joints[:, HIPS].mean(1, keepdims=True)
        for joints in (estimate, truth)
    )
    aligned = np.array(list(map(_align_procrustes, estimate, truth)))
    mpjpe = 1000 * np.linalg.norm(estimate - truth, axis=-1).mean()
    pa_mpjpe = 1000 * np.linalg.norm(aligned - truth, axis=-1).mean()
    return [mpjpe, pa_mpjpe, np.abs(knee_errors).mean()]


def _evaluate(people: list[list[Path]], network: bool, regressors: list[Callable]) -> list[str]:
    """Make a column of the table: each person's errors with their regressor, and the mean."""
    rows = []
    for views, regress in zip(people, regressors, strict=True):
        results = [_refine(view, network, regress)[1] for view in views]
        rows.append(np.mean([_compute_errors(*result) for result in results], axis=0))
    rows.append(np.mean(rows, axis=0))
    return ["{:.0f} / {:.0f} / {:.1f}".format(*row) for row in rows]


def main() -> None:
    """Write the regressor, and print the errors of the cross-validation."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter
    )
    parser.add_argument("folders", type=Path, nargs="*", help="each of another person")
    parser.add_argument("--person", type=Path, nargs="+", action="append", default=[])
    arguments = parser.parse_args()
    people = [[folder] for folder in arguments.folders] + arguments.person
    if len(people) < 2:
        parser.error("at least two people are needed")
    identity = np.copy
    table = {}
    for name, network in (("MediaPipe", False), ("network", True)):
        pairs = [[_refine(view, network, identity)[0] for view in views] for views in people]
        regressors = [
            partial(regress_joint_centres, regressor=_fit_regressor(pairs[:n] + pairs[n + 1 :]))
            for n in range(len(people))
        ]
        table[name] = _evaluate(people, network, [identity] * len(people))
        table[f"{name} and regressor"] = _evaluate(people, network, regressors)
    # The regressor runs after the lifting network by default, so it learns from the last `pairs`.
    np.savez(REGRESSOR_FILE, **vars(_fit_regressor(pairs)))
    print("MPJPE (mm) / PA-MPJPE (mm) / knee (degrees)")
    print(pd.DataFrame(table, [*(views[0].name for views in people), "mean"]).to_markdown())


if __name__ == "__main__":
    main()
