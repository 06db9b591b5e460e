"""Test the estimate of the vertical on simulated camera views, and leave out each of its terms.

    python -m benchmarks.check_vertical FOLDER

FOLDER contains motion capture, laid out like resources/mocap/feet. No recording shows a person on
an exercise machine, so these motions come from a *doll*: a stick figure that moves between two
hand-written postures. Each motion is seen by random cameras, and gets the simulated pose errors of
detector_errors.py.

The program prints the error of the estimated direction of gravity in degrees, for each kind of
motion and camera. A second table has the mean errors without each of `vertical.TERMS`.
"""

import argparse
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from unittest.mock import patch

import numpy as np
import pandas as pd
from scipy.spatial.transform import Rotation

from benchmarks.detector_errors import BIAS_M, DRIFT_M, JITTER_M, see_legs, wander
from benchmarks.mocap import Recording, read_recordings
from flowpose.arrays import Points3D
from flowpose.geometry.skeletons import ANKLE_OF, HEAD, HIPS, LIMBS, NECK, WITH_FEET
from flowpose.guided.world.vertical import TERMS, Body, estimate_up

FPS = 30
# The drift of the joints is white noise, smoothed over time by a Gaussian with this sigma.
DRIFT_SIGMA_S = 0.18
# The camera is this far from the hips, unless it would then be lower than a phone on the floor.
DISTANCE_M = 4
LOWEST_CAMERA_M = 0.1
# The ranges of the camera's pitch, which is positive if it looks down, and of its roll; degrees.
CAMERAS = {
    "level": ((-3, 5), (0, 2)),
    "down": ((10, 40), (0, 3)),
    "up": ((-22, -10), (0, 3)),
    "rolled": ((0, 20), (10, 25)),
}
# A recording belongs to the first group that has one of its activities.
GROUPS = {
    "on the floor": ["on the floor", "swimming on land"],
    "sitting": ["sitting", "sit to stand"],
    "stairs and ladders": ["climbing or stairs"],
    "squats and lunges": ["squat", "lunge"],
    "dance and sports": ["dancing", "acrobatics", "fighting", "ball sports", "jumping"],
    "walking and running": ["walking", "running"],
    "other": [""],
}
# For each exercise: the joint that stays in place, its height in metres, and the two postures
# between which the doll moves. A posture lists the directions of the trunk, thighs, shanks, feet
# and arms in degrees, where 0 is down and 90 is forward.
MACHINES = {
    "rowing": ("ankle", 0.25, (160, 130, 10, 135, 85), (210, 78, 70, 140, 40)),
    "cycling": ("hip", 0.95, (135, 70, -40, 75, 45), (135, 30, -5, 70, 45)),
    "recumbent bicycle": ("hip", 0.55, (210, 115, 25, 130, 10), (210, 80, 55, 150, 10)),
    "leg press": ("hip", 0.4, (240, 175, 85, 190, 70), (240, 135, 120, 215, 70)),
    "leg extension": ("hip", 0.65, (195, 95, 0, 85, 5), (195, 95, 80, 160, 5)),
    "incline bench": ("hip", 0.55, (235, 80, 0, 90, 180), (235, 80, 0, 90, 110)),
    "incline push-ups": ("ankle", 0.12, (130, -50, -50, 40, 25), (118, -62, -62, 30, -10)),
    "push-ups": ("ankle", 0.18, (105, -75, -75, 10, 0), (95, -85, -85, 5, -60)),
    "hanging leg raises": ("hip", 1.2, (180, 0, 0, 60, 180), (195, 90, 80, 150, 175)),
}
# The standard deviation of a doll's random deviation from each of these directions.
POSTURE_SIGMA_DEG = 5
SLOPE_DEG = 12


def move_doll(rng: np.random.Generator, machine: str) -> Points3D:
    """Animate a stick figure that does two repetitions of an exercise, such as rowing.

    The figure's two postures are those of `MACHINES`, with random deviations of a few degrees.

    Args:
        rng: The random generator for these deviations.
        machine: The name of the exercise, a key of `MACHINES`.

    Returns:
        The `WITH_FEET` joints of 4 s at 30 Hz, in metres with y up, shape (120, 18, 3).
    """
    anchor, height, *postures = MACHINES[machine]
    first, second = np.radians(postures + rng.normal(0, POSTURE_SIGMA_DEG, 5))
    phase = np.linspace(0, 4 * np.pi, 4 * FPS)[:, None]
    joints = np.zeros((len(phase), len(WITH_FEET), 3))
    for side, z in (("r", 1), ("l", -1)):
        lag = np.pi * (side == "l" and "cycl" in machine)
        angles = (first + (second - first) * (1 - np.cos(phase + lag)) / 2).T
        trunk, thigh, shank, foot, arm = np.stack([np.sin(angles), -np.cos(angles), 0 * angles], -1)
        hip, shoulder = np.array([0, 0, 0.1 * z]), 0.5 * trunk + [0, 0, 0.18 * z]
        ankle = hip + 0.42 * (thigh + shank)
        sole = ankle + 0.06 * np.cross(foot, [0, 0, 1])
        points = {"hip": hip, "knee": hip + 0.42 * thigh, "ankle": ankle, "shoulder": shoulder}
        points |= {"heel": sole - 0.05 * foot, "toe": sole + 0.17 * foot}
        points |= {"elbow": shoulder + 0.28 * arm, "wrist": shoulder + 0.53 * arm}
        for name, point in points.items():
            joints[:, WITH_FEET.index[f"{side}_{name}"]] = point
    joints[:, NECK], joints[:, HEAD] = 0.5 * trunk, 0.7 * trunk
    return joints - joints[:, WITH_FEET.sides(anchor)].mean(1, keepdims=True) + [0, height, 0]


def walk_uphill(joints: Points3D) -> Points3D:
    """Turn a walk on level ground into a walk up a slope of 12 degrees, with the body upright.

    Args:
        joints: The joints in metres with y up, shape (T, J, 3).

    Returns:
        The joints, raised in each frame according to how far the hips have come on the line from
        the start of the walk to its end.
    """
    way = (joints[-1, HIPS] - joints[0, HIPS]).mean(0) * [1, 0, 1]
    rise = joints[:, HIPS].mean(1) @ way / np.linalg.norm(way) * np.tan(np.radians(SLOPE_DEG))
    return joints + rise[:, None, None] * [0, 1, 0]


def list_motions(recordings: list[Recording], n: int) -> Iterator[tuple[str, Points3D]]:
    """Select the motions on which the estimate of the vertical is tested, grouped by activity.

    The groups are those of `GROUPS`, walks that are put on a slope, and a stick figure on each
    exercise machine. Recordings are cut to 15 s.

    Args:
        recordings: The motion capture to choose from.
        n: The number of motions per group. A group with fewer recordings repeats them. Each machine
            gets n // 2 motions.

    Yields:
        The name of the group, and the `WITH_FEET` joints in metres with y up, shape (T, 18, 3).
    """
    rng = np.random.default_rng(0)
    groups = defaultdict(list)
    for _, activity, joints in recordings:
        group = next(name for name, words in GROUPS.items() if any(w in activity for w in words))
        groups[group].append(joints[: 15 * FPS])
        if activity == "walking" and np.linalg.norm(joints[-1, HIPS] - joints[0, HIPS]) > 3:
            groups["slope"].append(walk_uphill(joints[: 15 * FPS]))
    for name, motions in groups.items():
        yield from (
            (name, motions[i % len(motions)]) for i in rng.permutation(max(len(motions), n))[:n]
        )
    for machine in MACHINES:
        yield from ((f"doll: {machine}", move_doll(rng, machine)) for _ in range(n // 2))


def film(rng: np.random.Generator, joints: Points3D, camera: str) -> tuple[Points3D, np.ndarray]:
    """Simulate the 3D pose that would be estimated from a random camera's view of a motion.

    All joints get a bias, a slow drift and jitter. The legs also get the typical faults of a
    detector, such as left/right swaps. No image is rendered.

    Args:
        rng: The random generator for the camera and the errors.
        joints: The true `WITH_FEET` joints at 30 Hz, in metres with y up, shape (T, 18, 3).
        camera: A key of `CAMERAS`, which gives the ranges of the camera's pitch and roll.

    Returns:
        The joints with errors in metres, shape (T, 18, 3), and the true upward unit vector, shape
        (3,). Both are in camera coordinates: x right, y down and z forward.
    """
    pitch, roll = (rng.uniform(*limits) for limits in CAMERAS[camera])
    angles = rng.uniform(0, 360), pitch, roll * rng.choice([-1, 1])
    turn = Rotation.from_euler("yxz", angles, degrees=True).as_matrix()
    middle = joints[:, HIPS].mean((0, 1))
    distance = min(
        DISTANCE_M, max(middle[1] - LOWEST_CAMERA_M, 0.1) / np.sin(np.radians(max(-pitch, 1)))
    )
    joints = (joints - middle) @ turn.T
    errors = DRIFT_M * wander(rng, joints.shape, DRIFT_SIGMA_S)
    errors += rng.normal(0, BIAS_M, joints.shape[1:]) + rng.normal(0, JITTER_M, joints.shape)
    legs = see_legs(rng, joints[:, LIMBS[0]])
    seen = joints + errors + (legs[:, 0] - joints[:, HIPS]).mean(1, keepdims=True)
    seen[:, LIMBS[0]] = legs
    seen[:, 14:] = seen[:, ANKLE_OF] + joints[:, 14:] - joints[:, ANKLE_OF] + errors[:, 14:] / 3
    return (seen - [0, 0, distance]) * [1, -1, -1], turn[:, 1] * [1, -1, -1]


def check_vertical(recordings: list[Recording], n: int) -> pd.DataFrame:
    """Measure the error of the direction of gravity that flowpose estimates from a person's poses.

    Args:
        recordings: The motion capture, which is seen by simulated cameras.
        n: The number of motions in each group of activities.

    Returns:
        The mean angle between the estimated and the true vertical in degrees, with a row for each
        group of activities and a column for each kind of camera.
    """
    rng = np.random.default_rng(0)
    rows = []
    for group, joints in list_motions(recordings, n):
        for camera in CAMERAS:
            seen, up = film(rng, joints, camera)
            cosine = estimate_up(Body(seen)) @ up
            rows.append((group, camera, np.degrees(np.arccos(min(cosine, 1)))))
    table = pd.DataFrame(rows, columns=["group", "camera", "error"])
    return table.pivot_table("error", "group", "camera", sort=False)


def main() -> None:
    """Read the motion capture, and print the errors of the vertical."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("folder", type=Path)
    parser.add_argument("--people", default="test", choices=["training", "validation", "test"])
    parser.add_argument("--clips", type=int, default=20, help="the number in each group")
    args = parser.parse_args()
    recordings = list(read_recordings(args.folder, args.people))
    errors = check_vertical(recordings, args.clips)
    print(errors.round(1).to_string())
    means = {"all terms": errors.mean()}
    for term in list(TERMS):
        with patch.dict(TERMS, {term: 0}):
            means[f"without {term.__name__}"] = check_vertical(recordings, args.clips).mean()
    print(pd.DataFrame(means).T.round(1).to_string())


if __name__ == "__main__":
    main()
