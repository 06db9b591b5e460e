"""The error of the vertical, and the frames that are lost as flips, in filmed motion capture.

    python -m benchmarks.check_body FOLDER

FOLDER has motion capture like resources/mocap/feet. It has nobody on a machine, so these motions
are a doll's. All get the errors of detector_errors.py.
"""

import argparse
from collections import Counter, defaultdict
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pandas as pd
from scipy.spatial.transform import Rotation

from benchmarks.detector_errors import BIAS_M, DRIFT_M, JITTER_M, see_legs, wander
from benchmarks.mocap import Recording, read_recordings
from flowpose.arrays import Points3D
from flowpose.geometry.skeletons import ANKLE_OF, HEAD, HIPS, LIMBS, MIRRORED, NECK, WITH_FEET
from flowpose.geometry.vectors import norm, root_relative
from flowpose.guided.refinement.flips import find_flipped_frames, undo_depth_flips
from flowpose.guided.world.ground import estimate_camera_to_world

FPS = 30
# The drift is white noise that is smoothed by this much.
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
# The joint that rests, its height in m, and two postures between which the doll moves. These are
# the directions of trunk, thighs, shanks, feet and arms in degrees: 0 is down, and 90 is forward.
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
# Each direction of a doll differs from these by so much, as a standard deviation.
POSTURE_SIGMA_DEG = 5
SLOPE_DEG = 12


def move_doll(rng: np.random.Generator, machine: str) -> Points3D:
    """Return two cycles on one of the `MACHINES`, as WITH_FEET in m with y up."""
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
    """Put a walk on a slope that rises from its start to its end. The body stays upright."""
    way = (joints[-1, HIPS] - joints[0, HIPS]).mean(0) * [1, 0, 1]
    rise = joints[:, HIPS].mean(1) @ way / np.linalg.norm(way) * np.tan(np.radians(SLOPE_DEG))
    return joints + rise[:, None, None] * [0, 1, 0]


def list_motions(recordings: list[Recording], n: int) -> Iterator[tuple[str, Points3D]]:
    """Yield up to n motions of each group, with its name."""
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
    """Return the joints with errors and the true vertical, in the axes of one of the `CAMERAS`."""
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
    """Return the mean error of the vertical in degrees, for each group and camera."""
    rng = np.random.default_rng(0)
    rows = []
    for group, joints in list_motions(recordings, n):
        for camera in CAMERAS:
            seen, up = film(rng, joints, camera)
            cosine = estimate_camera_to_world(seen)[1, :3] @ up
            rows.append((group, camera, np.degrees(np.arccos(min(cosine, 1)))))
    table = pd.DataFrame(rows, columns=["group", "camera", "error"])
    return table.pivot_table("error", "group", "camera", sort=False)


def check_flips(recordings: list[Recording]) -> pd.Series:
    """Count the true frames that pass as flips, and the frames of added flips that are missed."""
    rng = np.random.default_rng(0)
    counts: Counter[str] = Counter()
    for recording in recordings:
        joints = film(rng, recording.joints, "level")[0][:, :14]
        joints = root_relative(joints)
        time, estimated = np.arange(len(joints)) / FPS, np.ones(len(joints), bool)
        is_lost = find_flipped_frames(joints, time, estimated)
        is_changed = (undo_depth_flips(joints, time, estimated) != joints).any((1, 2))
        counts.update({"recordings": 1, "with a loss": int(is_lost.any() or is_changed.any())})
        counts.update({"frames": len(time), "hidden": is_lost.sum(), "mirrored": is_changed.sum()})
        if time[-1] < 3:
            continue
        # The flip takes 0.2 s, and is undone after 0.8 s.
        share = np.interp(time - time.mean(), [-0.5, -0.3, 0.3, 0.5], [0, 1, 1, 0])
        for kind, flipped in {"depth": joints * [1, 1, -1], "sides": joints[:, MIRRORED]}.items():
            seen = joints + share[:, None, None] * (flipped - joints)
            seen = undo_depth_flips(seen, time, estimated)
            is_wrong = (share == 1) & (norm(seen - joints).max(1) > 0.01)
            is_missed = is_wrong & ~find_flipped_frames(seen, time, estimated)
            counts.update({f"flips of the {kind}": 1, f"missed ({kind})": int(is_missed.any())})
    return pd.Series(counts)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("folder", type=Path)
    parser.add_argument("--people", default="test", choices=["training", "validation", "test"])
    parser.add_argument("--clips", type=int, default=20, help="the number in each group")
    args = parser.parse_args()
    recordings = list(read_recordings(args.folder, args.people))
    print(check_vertical(recordings, args.clips).round(1).to_string())
    print(check_flips(recordings).to_string())


if __name__ == "__main__":
    main()
