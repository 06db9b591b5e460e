"""Tolerances and functions for the comparisons with results of the authors' code."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace

import numpy as np
import torch

from flowpose.datasets.h36m_labels import H36M_32
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.skeletons import METRO_14, convert_joints
from flowpose.metrics.flow import PAPER_N_JOINTS, paper_end_point_errors
from flowpose.metrics.pose import mpjpe
from flowpose.paper.adapt import skeleton_target
from flowpose.paper.refine import refine_pose
from flowpose.types.pose import Keypoints, Pose, RefinedPose

# Tolerances. tests/golden/README.md gives the reasons.
EXACT = 1e-9
PROJECTION_PX = 3e-5
RAFT_PX = 1e-5
# The distance between the flow of the authors' code, which is in float32, and the same in float64.
EXACT_RAFT_PX = 2.5e-5
FLOW_PX = {1: 2e-3, 2: 1.5e-2}
EPE_RELATIVE = 3e-5
EARLY_STEPS = 60
LOSS_EARLY, LOSS_LATE = 1e-6, 3e-5
POSE_M, POSE_M_OTHER_STOP, STOP_APART = 1e-5, 3e-4, 12
BONE_M = 1e-6
GREY_LEVELS = 2
LABEL_M, LABEL_PX = 3e-6, 1e-3
GRADIENT_RELATIVE = 1e-3
STATISTICS = 1e-6
# Tolerances of RAFT are this many times larger on devices whose convolutions round differently.
ROUNDING_FACTOR = 10
CPU = torch.device("cpu")
STEP, FIRST = 5, 1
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


def absolute(name: str, ours: np.ndarray, theirs: np.ndarray, tolerance: float) -> Row:
    ours, theirs = np.asarray(ours, np.float64), np.asarray(theirs, np.float64)
    if ours.shape != theirs.shape:
        return Row(f"{name} shape {ours.shape} for {theirs.shape}", np.inf, tolerance)
    difference = np.abs(ours - theirs).max(initial=0.0)
    return Row(name, np.inf if np.isnan(difference) else float(difference), tolerance)


def relative(name: str, ours: np.ndarray, theirs: np.ndarray, tolerance: float) -> Row:
    scale = np.abs(np.asarray(theirs, np.float64))
    scale = np.where(scale == 0, 1, scale)
    return absolute(name, np.asarray(ours) / scale, np.asarray(theirs) / scale, tolerance)


def as_rounded(rows: Iterable[Row], device: torch.device) -> Iterator[Row]:
    """Adapt the tolerances of RAFT to a device, see tests/golden/README.md."""
    plain = device.type == "cpu" and torch.cpu.get_capabilities().get("avx512_f", False)
    for row in rows:
        yield row if plain else replace(row, tolerance=ROUNDING_FACTOR * row.tolerance)


def refined_as_paper(pose: Pose, keypoints: Keypoints, flow: np.ndarray, steps: int) -> RefinedPose:
    """The pose as `mode: paper` refines it."""
    n = len(pose.joints_3d)
    camera = PinholeCamera(np.full((n, 2), 1000.0), np.full((n, 2), 500.0))
    return refine_pose(pose, keypoints, flow, camera, np.arange(n) / 10, weights={}, steps=steps)


def compare_refined(refined, loss, joints, camera, prefix: str = "") -> Iterator[Row]:
    """Compare losses and result of a refinement, which may stop a few steps earlier or later."""
    n = min(len(refined.loss), len(loss))
    apart = abs(len(refined.loss) - len(loss))
    early = slice(0, min(n, EARLY_STEPS))
    yield Row(f"{prefix}steps to the stop, apart", apart, STOP_APART)
    yield relative(
        f"{prefix}loss, first {EARLY_STEPS} steps",
        refined.loss[early],
        loss[early],
        LOSS_EARLY if not prefix else LOSS_LATE,
    )
    yield relative(f"{prefix}loss", refined.loss[:n], loss[:n], LOSS_LATE)
    tolerance = POSE_M if not apart else POSE_M_OTHER_STOP
    yield absolute(f"{prefix}X_optim (m)", refined.pose.joints_3d, joints[:, 0], tolerance)
    yield absolute(
        f"{prefix}camera_optim",
        refined.pose.weak_camera.parameters,
        camera.reshape(-1, 3),
        tolerance,
    )


def targets(flow: np.ndarray, pixels: np.ndarray) -> np.ndarray:
    return np.stack(
        [skeleton_target(field, pixels[t], pixels[t + 1]) for t, field in enumerate(flow)]
    )


def subsampled(labels: np.ndarray, n: int) -> np.ndarray:
    """Labels of the n frames that are used; 0 where they are missing (docs/paper.md, B15)."""
    used = labels[FIRST::STEP][:n].astype(np.float64)
    return np.concatenate([used, np.zeros((n - len(used), *used.shape[1:]))])


def epe_sums(flow: np.ndarray, labels: np.ndarray) -> np.ndarray:
    return PAPER_N_JOINTS * paper_end_point_errors(flow, labels, as_paper=True).values


def mpjpe(joints: np.ndarray, truth: np.ndarray) -> np.ndarray:
    """MPJPE of each frame that has a label and a pose, mm."""
    # Subtract the pelvis first. Otherwise labels in float32, metres from the camera, lose digits.
    truth = truth - truth[:, PELVIS, None]
    labels = convert_joints(truth, H36M_32, METRO_14)[FIRST::STEP][: len(joints)]
    joints = joints[: len(labels)]
    present = labels.any((1, 2)) & joints.any((1, 2))
    return mpjpe(joints, labels)[present].mean(1)
