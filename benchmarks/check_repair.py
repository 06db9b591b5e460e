"""How many swaps of left and right the repair finds, and how many right frames it spoils.

    python -m benchmarks.check_repair FOLDER

FOLDER has motion capture like resources/mocap/feet. Each motion is filmed from a random side, with
the noise of MediaPipe and one kind of fault. The results are in docs/method.md.
"""

import argparse
from pathlib import Path

import numpy as np
import pandas as pd
from scipy.spatial.transform import Rotation

from benchmarks.check_limbs import FPS, cut_recording, film
from benchmarks.mocap import Recording, read_recordings
from flowpose.arrays import FrameMask, Joints2D, Joints3D, Times, Values
from flowpose.geometry.skeletons import HEIGHT_M, HIPS, LIMB_GROUPS, MIRRORED, swap_permutations
from flowpose.geometry.vectors import norm, person_height, root_relative
from flowpose.guided.refinement.repair import detect_swaps, undo_pose_swaps
from flowpose.types.flow import Tracks
from flowpose.types.initial_estimate import InitialEstimate

# Which of the LIMB_GROUPS a swap affects.
PARTS = {"body": (1, 1, 1), "hips and legs": (1, 1, 0), "arms": (0, 0, 1)}
# A swap begins and ends at once. A flip does so at one end, and drifts at the other.
FAULTS = ["none", *(f"{kind} of {part}" for kind in ("swap", "flip") for part in PARTS)]
# The ranges of their lengths. A flip drifts for the second half of its time.
SWAP_S, FLIP_S = (0.1, 0.6), (0.4, 1.2)
# The range of the angle by which a flip turns the line from left to right.
FLIP_DEG = 110, 180
# The hips have this fraction of the noise of other joints, as in tests/helpers/estimate_noise.py.
HIP_NOISE = 0.4
# A frame is wrong if a joint is off by more. To swap joints that overlap does no harm.
MAX_SHIFT_M = 0.15
# The motion is filmed at 30, 15 or 10 Hz.
FRAME_STEPS = 1, 2, 3


def draw_strength(rng: np.random.Generator, time: Times, *, drifts: bool) -> Values:
    """Draw how strong a fault is in each frame, from 0 to 1. It happens once or twice."""
    strength = np.zeros(len(time))
    for _ in range(1 + (time[-1] > 3 and rng.random() < 0.5)):
        duration = rng.uniform(*(FLIP_S if drifts else SWAP_S))
        # It may begin before the video does.
        phase = (time - rng.uniform(-duration / 2, time[-1] - duration / 2)) / duration
        phase = phase if rng.random() < 0.5 else 1 - phase
        shape = np.interp(phase, [0.5, 1], [1, 0]) if drifts else phase < 1
        strength = np.maximum(strength, np.where(phase >= 0, shape, 0))
    return strength


def turn_sides(joints: Joints3D, angle_deg: Values) -> Joints3D:
    """Turn the line between each pair of joints about the vertical of the image."""
    middle = (joints + joints[:, MIRRORED]) / 2
    rotation = Rotation.from_euler("y", angle_deg[:, None], degrees=True).as_matrix()
    return middle + (joints - middle) @ rotation


def add_faults(
    initial: InitialEstimate, truth: Joints3D, seen: Joints3D
) -> tuple[Joints3D, Joints2D, Tracks]:
    """Make joints, keypoints and tracks with the noise of `initial` and the faults of `seen`."""
    true_px, seen_px = initial.camera.project(truth), initial.camera.project(seen)
    keypoints = initial.keypoints.joints_2d + seen_px - true_px
    # A keypoint has the flow of the true joint that is nearest to it.
    nearest = norm(seen_px[:, :, None] - true_px[:, None]).argmin(2)
    assert initial.joint_flow is not None
    moves = initial.joint_flow.tracks - initial.keypoints.joints_2d
    tracks = keypoints + np.take_along_axis(moves, nearest[None, ..., None], axis=2)
    errors = initial.pose.joints_3d - root_relative(truth)
    errors[:, HIPS] *= HIP_NOISE
    return root_relative(seen) + errors, keypoints, tracks


def is_changed(
    joints: Joints3D, keypoints: Joints2D, pose_swaps: np.ndarray, keypoint_swaps: np.ndarray
) -> FrameMask:
    """Tell in which frames some swaps move a joint by more than `MAX_SHIFT_M`."""
    moved = np.take_along_axis(keypoints, swap_permutations(keypoint_swaps)[..., None], axis=1)
    in_image = norm(moved - keypoints) * HEIGHT_M / person_height(keypoints)
    in_space = norm(undo_pose_swaps(joints, pose_swaps) - joints)
    return np.maximum(in_image, in_space).max(1) > MAX_SHIFT_M


def count_frames(rng: np.random.Generator, joints: Joints3D, fault: str) -> dict[str, int]:
    """Film a motion with one of the `FAULTS`, and count the frames by what the repair does."""
    initial, truth = film(rng, joints, "any", "3D pose with errors", rng.choice(FRAME_STEPS))
    kind, _, part = fault.partition(" of ")
    strength = draw_strength(rng, initial.header.time, drifts=kind == "flip") * bool(part)
    groups = np.array(PARTS.get(part, (0, 0, 0)), bool)
    if kind == "flip":
        wrong = turn_sides(truth, strength * rng.uniform(*FLIP_DEG) * rng.choice([-1, 1]))
    else:
        wrong = np.where(strength[:, None, None] > 0, truth[:, MIRRORED], truth)
    seen = truth.copy()
    for members, is_affected in zip(LIMB_GROUPS.values(), groups, strict=True):
        if is_affected:
            seen[:, members] = wrong[:, members]

    joints, keypoints, tracks = add_faults(initial, truth, seen)
    in_keypoints, in_pose = detect_swaps(
        joints, keypoints, tracks, initial.camera, initial.header.time
    )
    is_right, is_swapped = strength == 0, (strength > 0) & (kind == "swap")
    swaps = is_swapped[:, None] & groups
    left_over = in_pose ^ swaps, in_keypoints ^ swaps
    is_wrong = is_changed(joints, keypoints, *left_over)
    return {
        "right": is_right.sum(),
        "spoilt": (is_right & is_wrong).sum(),
        "swapped": is_swapped.sum(),
        "found": (is_swapped & ~is_wrong).sum(),
    }


def check_repair(recordings: list[Recording], n: int) -> pd.DataFrame:
    """Count the frames of n pieces of the recordings, with a row for each of the `FAULTS`."""
    rng, rows = np.random.default_rng(0), []
    recordings = [recording for recording in recordings if len(recording.joints) > 3 * FPS]
    for i in rng.integers(len(recordings), size=n):
        joints = cut_recording(rng, recordings[i])
        rows += [{"fault": fault} | count_frames(rng, joints, fault) for fault in FAULTS]
    return pd.DataFrame(rows).groupby("fault", sort=False).sum()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("folder", type=Path)
    parser.add_argument("--people", default="test", choices=["training", "validation", "test"])
    parser.add_argument("--clips", type=int, default=500, help="the number for each fault")
    args = parser.parse_args()
    table = check_repair(list(read_recordings(args.folder, args.people)), args.clips)
    table.loc["all"] = table.sum()
    table["spoilt (%)"] = 100 * table["spoilt"] / table["right"]
    table["found (%)"] = 100 * table["found"] / table["swapped"]
    print(table.round(2).to_string())


if __name__ == "__main__":
    main()
