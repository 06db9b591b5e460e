"""Score the guided pose refinement on all actions of Human3.6M: `make results-actions`.

    python -m benchmarks.h36m_actions SA_GCN CAMERAS TABLE

SA_GCN is a clone of github.com/PingYu-iris/SA-GCN, which has the 3D labels and the 2D keypoints of
a Stacked Hourglass network. CAMERAS is a clone of github.com/karfly/human36m-camera-parameters. The
licence of Human3.6M applies to both. Neither has videos, so the refinement runs without optical
flow.

The initial 3D poses come from a multilayer perceptron like that of Martinez et al. (ICCV 2017). The
program trains it on the five training subjects, and does not save it. TABLE is the CSV file to
write. It gets the MPJPE and PA-MPJPE of each method in each recording of the test subjects S9 and
S11.
"""

import io
import json
import logging
import re
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path

import h5py
import numpy as np
import pandas as pd
import torch
from torch import nn
from tqdm import tqdm

import flowpose
from flowpose.arrays import Joints2D, Joints3D
from flowpose.geometry.skeletons import HEAD, NECK
from flowpose.geometry.vectors import root_relative

SA_GCN_COMMIT, CAMERAS_COMMIT = "c71fdca6ccaa", "ca763788470c"
TEST_SUBJECTS, TEST_CAMERA = ("S9", "S11"), "60457274"
# The indices of the METRO_14 joints among Human3.6M's 32 labels, and among MPII's keypoints.
OF_LABELS = [3, 2, 1, 6, 7, 8, 27, 26, 25, 17, 18, 19, 13, 15]
OF_MPII = [0, 1, 2, 3, 4, 5, 10, 11, 12, 13, 14, 15, 8, 9]
STEP, FPS = 5, 10
N_STEPS, BATCH_SIZE, WIDTH = 8000, 192, 384
# The perceptron's output has this unit, so that it is about 1.
UNIT_M = 0.25
# Grey frames stand in for the missing videos of 1000 px, and are smaller by this factor.
SHRINK = 10
# The values of the setting `error_mm` that are tried: the perceptron's typical error, and that
# error divided and multiplied by 1.5.
ERRORS_MM = (80, 53, 120)


@dataclass
class Recording:
    """One camera's view of one action of Human3.6M, at 10 Hz.

    Attributes:
        subject: The name of the subject, such as "S9".
        action: The name of the action, such as "Walking 1".
        truth: The true `METRO_14` joints in camera coordinates, in metres, shape (T, 14, 3).
        keypoints: The detected 2D joints in pixels, shape (T, 14, 2).
        intrinsics: The camera's fx, fy, cx and cy in pixels.
    """

    subject: str
    action: str
    truth: Joints3D
    keypoints: Joints2D
    intrinsics: np.ndarray

    @property
    def features(self) -> torch.Tensor:
        """The input of the perceptron that lifts the keypoints to 3D, shape (T, 30).

        A row has the 14 keypoints in normalised image coordinates relative to their centroid, and
        then that centroid. Both parts are scaled to a magnitude of about 1.
        """
        rays = (self.keypoints - self.intrinsics[2:]) / self.intrinsics[:2]
        centre = rays.mean(1, keepdims=True)
        return torch.tensor(np.hstack([15 * (rays - centre), 5 * centre])).flatten(1).float()


def git(clone: str, *arguments: str) -> bytes:
    """Run git in a clone and return its output, which is empty if git fails.

    Args:
        clone: The folder of the clone.
        *arguments: The git command, such as one that reads a file at a fixed commit.
    """
    return subprocess.run(["git", "-C", clone, *arguments], capture_output=True).stdout


def read_recordings(data: str, cameras: str) -> Iterator[Recording]:
    """Read the labels and keypoints of Human3.6M from two git clones, at fixed commits.

    The program exits if a clone lacks its commit.

    Args:
        data: The folder of the clone of SA-GCN, with the labels and the keypoints.
        cameras: The folder of the clone with the camera parameters.

    Yields:
        Every camera's view of each action of the training subjects, and camera 60457274's view of
        each action of the test subjects. Views whose files are missing are skipped.
    """

    def read(path: str, name: str) -> np.ndarray | None:
        content = git(data, "cat-file", "blob", f"{SA_GCN_COMMIT}:data/h36m/{path}")
        return h5py.File(io.BytesIO(content))[name][()] if content else None

    files = git(data, "ls-tree", "-r", "--name-only", SA_GCN_COMMIT).decode()
    parameters = git(cameras, "show", f"{CAMERAS_COMMIT}:camera-parameters.json")
    if not (files and parameters):
        sys.exit(f"{cameras if files else data}: not the clone of docs/explanations/benchmarks.md")
    calibration = json.loads(parameters)
    for subject, action in re.findall(r"data/h36m/(S\d+)/MyPoses/3D_positions/(.*)\.h5", files):
        labels = read(f"{subject}/MyPoses/3D_positions/{action}.h5", "3D_positions")
        for camera in [TEST_CAMERA] if subject in TEST_SUBJECTS else calibration["intrinsics"]:
            name = f"{action.replace(' ', '_')}.{camera}"
            keypoints = read(f"{subject}/StackedHourglass/{name}.h5", "poses")
            if labels is None or keypoints is None:
                continue
            extrinsics = calibration["extrinsics"][subject][camera]
            (fx, _, cx), (_, fy, cy), _ = calibration["intrinsics"][camera]["calibration_matrix"]
            world_mm = labels.T.reshape(-1, 32, 3)[::STEP, OF_LABELS]
            truth = (world_mm @ np.transpose(extrinsics["R"]) + np.ravel(extrinsics["t"])) / 1000
            intrinsics = np.array([fx, fy, cx, cy])
            yield Recording(subject, action, truth, keypoints[::STEP, OF_MPII], intrinsics)


def train_perceptron(recordings: list[Recording]) -> nn.Module:
    """Train a multilayer perceptron that lifts the 2D keypoints of a single frame to a 3D pose.

    Args:
        recordings: The training data, with keypoints and true joints.

    Returns:
        The network in evaluation mode. It maps `Recording.features` to the root-relative joints,
        shape (T, 14, 3), in units of `UNIT_M`.
    """
    torch.manual_seed(0)
    features = torch.cat([item.features for item in recordings])
    targets = torch.cat([torch.tensor(root_relative(item.truth)).float() for item in recordings])
    network = nn.Sequential()
    for n_inputs in (features.shape[1], WIDTH, WIDTH, WIDTH):
        network.extend([nn.Linear(n_inputs, WIDTH), nn.BatchNorm1d(WIDTH), nn.ReLU()])
    network.extend([nn.Linear(WIDTH, 14 * 3), nn.Unflatten(1, (14, 3))])
    optimiser = torch.optim.AdamW(network.parameters(), weight_decay=0.1, fused=True)
    schedule = torch.optim.lr_scheduler.OneCycleLR(optimiser, 3e-3, N_STEPS, pct_start=0.05)
    for rows in tqdm(torch.randint(len(features), (N_STEPS, BATCH_SIZE)), "training", disable=None):
        noisy = features[rows] + 0.03 * torch.randn_like(features[rows])
        optimiser.zero_grad()
        (UNIT_M * network(noisy) - targets[rows]).norm(dim=-1).mean().backward()
        optimiser.step()
        schedule.step()
    return network.eval()


def score(recording: Recording, network: nn.Module) -> Iterator[dict[str, object]]:
    """Lift a recording's keypoints to 3D, refine the pose with each method, and score the results.

    Args:
        recording: A view of one action, with keypoints and true joints.
        network: The trained perceptron that gives the initial 3D pose.

    Yields:
        A row for each method, with the subject, the action, and the MPJPE and PA-MPJPE of the 12
        limb joints in mm.
    """
    side = 1000 // SHRINK
    clip = flowpose.Clip.from_arrays(
        np.full((len(recording.truth), side, side, 3), 128, np.uint8),
        FPS,
        UNIT_M * network(recording.features),
        recording.keypoints / SHRINK,
        intrinsics=recording.intrinsics / SHRINK,
    )
    poses = {"initial estimate": clip.pose, "Gaussian filter": flowpose.steps.filter_pose(clip)}
    for error_mm in ERRORS_MM:
        name = f"the guided method, `error_mm: {error_mm}`"
        poses[name] = flowpose.refine_pose(replace(clip, error_mm=error_mm))
    poses[f"the guided method, `error_mm: {ERRORS_MM[0]}`, without the lifting network"] = (
        flowpose.refine_pose(replace(clip, error_mm=ERRORS_MM[0]), refinement={"network": False})
    )
    limbs = recording.truth.copy()
    limbs[:, [NECK, HEAD]] = np.nan
    for method, pose in poses.items():
        yield {
            "subject": recording.subject,
            "action": recording.action,
            "method": method,
            "mpjpe_mm": np.nanmean(flowpose.steps.mpjpe(pose.joints_3d, limbs)),
            "pa_mpjpe_mm": np.nanmean(flowpose.steps.pa_mpjpe(pose.joints_3d, limbs)),
        }


def main(data: str, cameras: str, table: str) -> None:
    """Train the perceptron, and write the errors of all methods on the test subjects.

    Args:
        data: The folder of the clone of SA-GCN, with the labels and the keypoints.
        cameras: The folder of the clone with the camera parameters.
        table: The path of the CSV file to write.
    """
    # Many recordings have a few bad frames. They are scored like all others.
    logging.getLogger("flowpose").setLevel(logging.ERROR)
    recordings = list(read_recordings(data, cameras))
    network = train_perceptron([item for item in recordings if item.subject not in TEST_SUBJECTS])
    tests = [item for item in recordings if item.subject in TEST_SUBJECTS]
    rows = [row for item in tqdm(tests, "refining", disable=None) for row in score(item, network)]
    Path(table).parent.mkdir(parents=True, exist_ok=True)
    pd.DataFrame(rows).to_csv(table, index=False)


if __name__ == "__main__":
    main(*sys.argv[1:])
