"""Tolerances and functions for the comparisons with results of the authors' code."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace

import numpy as np
import torch
from refining import refine_as_authors

from flowpose.evaluation.metrics.flow import PAPER_N_JOINTS, paper_end_point_errors
from flowpose.evaluation.metrics.pose import mpjpe
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.skeletons import METRO_14, convert_joints
from flowpose.labels.datasets.h36m_labels import H36M_32
from flowpose.paper.targets import draw_skeleton_target
from flowpose.types.pose import Keypoints, Pose

# Tolerances. tests/golden/README.md gives the reasons.
EXACT = 1e-9
PROJECTION_PX = 3e-5
RAFT_PX = 1e-5
# The distance between the flow of the authors' code, which is in float32, and the same in float64.
EXACT_RAFT_PX = 2.5e-5
FLOW_PX = {1: 2e-3, 2: 1.5e-2}
EPE_RELATIVE = 3e-5
EARLY_STEPS = 60
LOSS_EARLY = 1e-6
LOSS_LATE = 3e-5
POSE_M = 1e-5
POSE_M_OTHER_STOP = 3e-4
STOP_DIFFERENCE_STEPS = 12
BONE_M = 1e-6
GREY_LEVELS = 2
LABEL_M = 3e-6
LABEL_PX = 1e-3
GRADIENT_RELATIVE = 1e-3
STATISTICS = 1e-6
# Tolerances of RAFT are this many times larger, because flowpose's RAFT rounds differently.
ROUNDING_FACTOR = 10
CPU = torch.device("cpu")
# The authors use every fifth frame, from the second on.
STEP = 5
FIRST = 1
PELVIS = 11


@dataclass(frozen=True)
class Row:
    """A quantity with its largest difference, and the tolerance."""

    name: str
    difference: float
    tolerance: float

    @property
    def ok(self) -> bool:
        return self.difference <= self.tolerance

    def __str__(self) -> str:
        verdict = "ok" if self.ok else "FAIL"
        return f"{self.name:52} {self.difference:9.2e} {self.tolerance:9.2e}  {verdict}"


def absolute(name: str, actual: np.ndarray, expected: np.ndarray, tolerance: float) -> Row:
    """Compare by the largest absolute difference. NaN and different shapes fail."""
    actual, expected = np.asarray(actual, np.float64), np.asarray(expected, np.float64)
    if actual.shape != expected.shape:
        return Row(f"{name} shape {actual.shape} for {expected.shape}", np.inf, tolerance)
    difference = np.abs(actual - expected).max(initial=0.0)
    return Row(name, np.inf if np.isnan(difference) else float(difference), tolerance)


def relative(name: str, actual: np.ndarray, expected: np.ndarray, tolerance: float) -> Row:
    """Compare by the largest difference relative to the expected value."""
    scale = np.abs(np.asarray(expected, np.float64))
    scale = np.where(scale == 0, 1, scale)
    return absolute(name, np.asarray(actual) / scale, np.asarray(expected) / scale, tolerance)


def as_rounded(rows: Iterable[Row]) -> Iterator[Row]:
    """Widen the tolerances of a case with RAFT, see tests/golden/README.md."""
    return (replace(row, tolerance=ROUNDING_FACTOR * row.tolerance) for row in rows)


def refine_as_paper(pose: Pose, keypoints: Keypoints, flow: np.ndarray, steps: int) -> Pose:
    """The pose as the paper's method refines it."""
    n = len(pose.joints_3d)
    camera = PinholeCamera(np.full((n, 2), 1000.0), np.full((n, 2), 500.0))
    return refine_as_authors(
        pose, keypoints, flow, camera, np.arange(n) / 10, weights={}, steps=steps
    )


def compare_refined(refined, loss, joints, camera, prefix: str = "") -> Iterator[Row]:
    """Compare losses and result of a refinement, which may stop a few steps earlier or later."""
    n = min(len(refined.loss), len(loss))
    step_difference = abs(len(refined.loss) - len(loss))
    early = slice(0, min(n, EARLY_STEPS))
    yield Row(f"{prefix}difference in the number of steps", step_difference, STOP_DIFFERENCE_STEPS)
    yield relative(
        f"{prefix}loss, first {EARLY_STEPS} steps",
        refined.loss[early],
        loss[early],
        LOSS_EARLY if not prefix else LOSS_LATE,
    )
    yield relative(f"{prefix}loss", refined.loss[:n], loss[:n], LOSS_LATE)
    tolerance = POSE_M if not step_difference else POSE_M_OTHER_STOP
    yield absolute(f"{prefix}X_optim (m)", refined.joints_3d, joints[:, 0], tolerance)
    yield absolute(
        f"{prefix}camera_optim",
        refined.paper.weak_camera.parameters,
        camera.reshape(-1, 3),
        tolerance,
    )


def draw_targets(flow: np.ndarray, pixels: np.ndarray) -> np.ndarray:
    """Draw the motion of the joints over each flow."""
    return np.stack(
        [draw_skeleton_target(field, pixels[t], pixels[t + 1], 15) for t, field in enumerate(flow)]
    )


def subsample(labels: np.ndarray, n: int) -> np.ndarray:
    """Labels of the n frames that are used; 0 where they are missing
    (docs/reference/authors-code.md, B15)."""
    used = labels[FIRST::STEP][:n].astype(np.float64)
    return np.concatenate([used, np.zeros((n - len(used), *used.shape[1:]))])


def epe_sums(flow: np.ndarray, labels: np.ndarray) -> np.ndarray:
    """Sum the end-point errors of each pair over the joints, as the authors' code does."""
    return PAPER_N_JOINTS * paper_end_point_errors(flow, labels).values


def mpjpe_per_frame(joints: np.ndarray, truth: np.ndarray) -> np.ndarray:
    """MPJPE of each frame that has a label and a pose, mm."""
    # Subtract the pelvis first. Otherwise labels in float32, metres from the camera, lose digits.
    truth = truth - truth[:, PELVIS, None]
    labels = convert_joints(truth, H36M_32, METRO_14)[FIRST::STEP][: len(joints)]
    joints = joints[: len(labels)]
    present = labels.any((1, 2)) & joints.any((1, 2))
    return mpjpe(joints, labels)[present].mean(1)
