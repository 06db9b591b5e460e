"""Measure how many left/right swaps the repair finds, and how many correct frames it spoils.

    python -m benchmarks.check_repair FOLDER

FOLDER contains motion capture, laid out like resources/mocap/feet. Each motion is projected into a
camera on a random side, and gets noise like MediaPipe's and one kind of fault. The guided method's
`detect_swaps` then searches for the swaps.

The program prints a table with a row for each kind of fault. docs/explanations/method.md quotes the
results.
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

# Which of the LIMB_GROUPS (hips, legs and arms) a fault affects.
PARTS = {"body": (1, 1, 1), "hips and legs": (1, 1, 0), "arms": (0, 0, 1)}
# A swap exchanges left and right, and begins and ends abruptly. A flip rotates the left-right axis,
# is abrupt at one end, and fades at the other.
FAULTS = ["none", *(f"{kind} of {part}" for kind in ("swap", "flip") for part in PARTS)]
# The ranges of the durations of swaps and flips. The fading takes half of a flip.
SWAP_S, FLIP_S = (0.1, 0.6), (0.4, 1.2)
# The range of the angle by which a flip turns the line from left to right.
FLIP_DEG = 110, 180
# The hips have this fraction of the noise of other joints, as in tests/helpers/estimate_noise.py.
HIP_NOISE = 0.4
# A frame is wrong if a joint is off by more than this. Swapping joints that overlap does no harm.
MAX_SHIFT_M = 0.15
# The motion is filmed at 30, 15 or 10 Hz.
FRAME_STEPS = 1, 2, 3


def draw_strength(rng: np.random.Generator, time: Times, *, drifts: bool) -> Values:
    """Sample when a simulated detector fault happens, and how strong it is in each frame.

    The fault happens once, or twice in half of the clips that are longer than 3 s.

    Args:
        rng: The random generator for the start and the duration.
        time: The time of each frame in seconds from 0, shape (T,).
        drifts: If true, the fault is abrupt at one end and fades linearly at the other. Otherwise,
            it is abrupt at both ends.

    Returns:
        The strength from 0 (no fault) to 1, shape (T,).
    """
    strength = np.zeros(len(time))
    for _ in range(1 + (time[-1] > 3 and rng.random() < 0.5)):
        duration = rng.uniform(*(FLIP_S if drifts else SWAP_S))
        # The fault may begin before the video does.
        phase = (time - rng.uniform(-duration / 2, time[-1] - duration / 2)) / duration
        phase = phase if rng.random() < 0.5 else 1 - phase
        shape = np.interp(phase, [0.5, 1], [1, 0]) if drifts else phase < 1
        strength = np.maximum(strength, np.where(phase >= 0, shape, 0))
    return strength


def turn_sides(joints: Joints3D, angle_deg: Values) -> Joints3D:
    """Rotate each pair of left and right joints about its midpoint, to simulate a flipping pose.

    Args:
        joints: The `METRO_14` joints in camera coordinates, in metres, shape (T, 14, 3).
        angle_deg: The angle about the camera's y axis in each frame, shape (T,). At 180 degrees,
            the two joints of a level pair have changed places.

    Returns:
        The rotated joints, shape (T, 14, 3).
    """
    middle = (joints + joints[:, MIRRORED]) / 2
    rotation = Rotation.from_euler("y", angle_deg[:, None], degrees=True).as_matrix()
    return middle + (joints - middle) @ rotation


def add_faults(
    initial: InitialEstimate, truth: Joints3D, seen: Joints3D
) -> tuple[Joints3D, Joints2D, Tracks]:
    """Combine the noise of a simulated estimate with faults such as left/right swaps.

    Args:
        initial: A simulated estimate of `truth` that has noise, but no faults.
        truth: The true joints in camera coordinates, in metres, shape (T, 14, 3).
        seen: The joints with faults but without noise, in the same form.

    Returns:
        The root-relative 3D joints in metres, shape (T, 14, 3); the keypoints in pixels, shape (T,
        14, 2); and the keypoints tracked into the next three frames, shape (3, T, 14, 2). Each
        keypoint is tracked with the motion of the true joint that is nearest to it, as optical flow
        would do.
    """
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
    """Find the frames in which applying left/right swaps would move a joint by more than 15 cm.

    Distances in the image are converted to metres with the person's apparent height.

    Args:
        joints: The root-relative 3D joints in metres, shape (T, 14, 3).
        keypoints: The 2D joints in pixels, shape (T, 14, 2).
        pose_swaps: Whether the hips, the legs and the arms of the 3D joints are swapped, shape (T,
            3).
        keypoint_swaps: Whether these groups of the keypoints are swapped, shape (T, 3).

    Returns:
        The mask of the frames in which a 3D joint or a keypoint moves that far, shape (T,).
    """
    moved = np.take_along_axis(keypoints, swap_permutations(keypoint_swaps)[..., None], axis=1)
    in_image = norm(moved - keypoints) * HEIGHT_M / person_height(keypoints)
    in_space = norm(undo_pose_swaps(joints, pose_swaps) - joints)
    return np.maximum(in_image, in_space).max(1) > MAX_SHIFT_M


def count_frames(rng: np.random.Generator, joints: Joints3D, fault: str) -> dict[str, int]:
    """Add a fault to a simulated estimate of a motion, and count the frames that the repair fixes.

    Args:
        rng: The random generator for the camera, the frame rate, the noise and the fault.
        joints: The true `METRO_14` joints at 30 Hz, in metres with y up, shape (T, 14, 3).
        fault: An entry of `FAULTS`, such as "swap of arms" or "none".

    Returns:
        Four numbers of frames: those without a fault ("right"), those of them that the repair makes
        wrong ("spoilt"), those with a left/right swap ("swapped"), and those of them that are
        correct after the repair ("found"). Frames within a flip are not counted.
    """
    initial, truth = film(rng, joints, "any", "3D pose with errors", int(rng.choice(FRAME_STEPS)))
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
    """Test the repair of left/right swaps on motion capture, with each kind of simulated fault.

    Args:
        recordings: The motion capture to choose from. Only recordings longer than 3 s are used.
        n: The number of random pieces. Each piece is tested once with each of the `FAULTS`.

    Returns:
        A row for each fault, with the total numbers of frames that are "right" at first, "spoilt"
        by the repair, "swapped" at first, and "found" by the repair.
    """
    rng, rows = np.random.default_rng(0), []
    recordings = [recording for recording in recordings if len(recording.joints) > 3 * FPS]
    for i in rng.integers(len(recordings), size=n):
        joints = cut_recording(rng, recordings[i])
        rows += [{"fault": fault} | count_frames(rng, joints, fault) for fault in FAULTS]
    return pd.DataFrame(rows).groupby("fault", sort=False).sum()


def main() -> None:
    """Read the motion capture, and print the counts and percentages of spoilt and found frames."""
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
