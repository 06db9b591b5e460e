"""Measure what the guided method harms in motions that it gets without any error.

    python -m benchmarks.check_exact FOLDER [--write]

FOLDER contains motion capture, laid out like resources/mocap/feet. Excerpts of each activity are
filmed by a level camera from a random side, as recorded and four times slower. The method gets the
exact 3D pose, the exact keypoints with the feet, and their exact flow. So every error in the table
is the method's own. `--write`, which `make results-exact` passes, also puts the table into
docs/explanations/method.md.
"""

import argparse
import logging
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pandas as pd
from scipy.interpolate import CubicSpline
from scipy.spatial.transform import Rotation

from benchmarks.mocap import SPLITS, read_recordings
from flowpose.arrays import Points3D
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.geometry.skeletons import HIPS, WITH_FEET
from flowpose.geometry.vectors import norm, normalize, root_relative
from flowpose.guided.refine_pose import refine_pose
from flowpose.io.joints.plausibility import is_mirrored
from flowpose.people.person import Person
from flowpose.settings import PoseSettings
from flowpose.types.flow import TRACK_STEPS, JointFlow
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Keypoints, Pose
from tools.pages import make_table, write_results

FPS, DURATION_S = 30, 6
IMAGE_SIZE, FOCAL_LENGTH_PX = (1440, 1080), 1200
# The camera is this high, and this far beyond the farthest point that the person reaches.
CAMERA_HEIGHT_M, MARGIN_M = 1.2, 3.5
SLOWED_BY = {"as recorded": 1, "four times slower": 4}
# The joint in the middle is the vertex of the angle.
ANGLES = {"an ankle": ("knee", "ankle", "toe"), "a knee": ("hip", "knee", "ankle")}


def choose_motions(folder: Path, n: int, slowed_by: int) -> Iterator[Points3D]:
    """Cut random excerpts of at most 6 s from the recordings of each activity.

    Args:
        folder: The motion capture.
        n: The largest number of excerpts for each activity.
        slowed_by: The factor by which a recording is slowed before the excerpt is cut.

    Yields:
        The `WITH_FEET` joints at 30 Hz in metres with y up, shape (T, 18, 3).
    """
    rng, by_activity = np.random.default_rng(1), defaultdict(list)
    for split in SPLITS:
        for recording in read_recordings(folder, split):
            if recording.activity and len(recording.joints) > 2 * FPS:
                by_activity[recording.activity.split(", ")[0]].append(recording.joints)
    for motions in by_activity.values():
        for index in rng.permutation(len(motions))[:n]:
            frames = np.arange(len(motions[index]))
            joints = CubicSpline(frames, motions[index])(np.arange(0, frames[-1], 1 / slowed_by))
            start = rng.integers(max(len(joints) - DURATION_S * FPS, 0) + 1)
            yield joints[start : start + DURATION_S * FPS]


def film(joints: Points3D, azimuth_deg: float) -> tuple[InitialEstimate, Points3D]:
    """Compute the exact pose, keypoints and joint flow that a level camera sees of a motion.

    Args:
        joints: The `WITH_FEET` joints at 30 Hz in metres with y up, shape (T, 18, 3).
        azimuth_deg: The side from which the camera looks. At 0, it looks along -z.

    Returns:
        The input for the pose refinement, and the joints in the camera's axes, shape (T, 18, 3).
    """
    joints = joints - joints[:, HIPS].mean((0, 1)) * [1, 0, 1]
    place = 0, CAMERA_HEIGHT_M, 2 * norm(joints[:, HIPS] * [1, 0, 1]).max() + MARGIN_M
    turn = Rotation.from_euler("y", azimuth_deg, degrees=True).as_matrix()
    joints = (joints @ turn - place) * [1, -1, -1]

    n_frames = len(joints)
    video = VideoInfo(IMAGE_SIZE, FPS, n_frames, focal_length=f"{FOCAL_LENGTH_PX} px")
    header = FramesHeader.for_all_frames(video, np.arange(n_frames) / FPS)
    body, feet = np.split(PinholeCamera.from_header(header).project(joints), [14], axis=1)
    pose = Pose(root_relative(joints[:, :14]), joints[:, HIPS].mean(1), body)
    keypoints = Keypoints(body, np.ones((n_frames, 14)), np.dstack([feet, np.ones((n_frames, 4))]))
    later = np.pad(body, ((0, TRACK_STEPS), (0, 0), (0, 0)), constant_values=np.nan)
    tracks = np.array([later[step + 1 :][:n_frames] for step in range(TRACK_STEPS)])
    flow = JointFlow(tracks, np.zeros((n_frames - 1, 14)))
    return InitialEstimate(header, pose, keypoints, flow), joints


def measure_ranges(joints: Points3D, names: tuple[str, str, str]) -> np.ndarray:
    """Measure an angle's range on both sides in degrees, from the 2nd to the 98th percentile."""
    first, vertex, last = (joints[:, WITH_FEET.sides(name)] for name in names)
    cosines = np.vecdot(normalize(first - vertex), normalize(last - vertex))
    return np.ptp(np.percentile(np.degrees(np.arccos(cosines.clip(-1, 1))), [2, 98], 0), axis=0)


def score(found: Points3D, truth: Points3D) -> dict[str, float]:
    """Compare a motion in flowpose's world with the true one in the axes of a level camera.

    Args:
        found: The estimated `WITH_FEET` joints in metres with y up, shape (T, 18, 3).
        truth: The true joints in metres with y down, shape (T, 18, 3).

    Returns:
        The errors by the headings of their columns. That of the path is the largest of any frame.
    """
    postures = [root_relative(joints[:, :14]).reshape(-1, 3) for joints in (found, truth)]
    turn = Rotation.align_vectors(*postures)[0]
    paths = found[:, HIPS].mean(1) - turn.apply(truth[:, HIPS].mean(1))
    errors = {
        "MPJPE (mm)": 1000 * norm(postures[0] - turn.apply(postures[1])).mean(),
        "path (cm)": 100 * norm(paths - paths.mean(0)).max(),
        "vertical (degrees)": np.degrees(np.arccos(min(-turn.as_matrix()[1, 1], 1))),
    }
    for joint, names in ANGLES.items():
        lost = measure_ranges(truth, names) - measure_ranges(found, names)
        errors[f"lost range of {joint} (degrees)"] = lost.max()
    return errors


def main() -> None:
    """Score all motions with and without the planting, print the table, and optionally write it."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("folder", type=Path)
    parser.add_argument("--clips", type=int, default=3, help="the most clips of each activity")
    parser.add_argument("--write", action="store_true", help="put the table into the docs")
    args = parser.parse_args()
    logging.disable(logging.WARNING)
    scores, refused = defaultdict(list), []
    for speed, slowed_by in SLOWED_BY.items():
        rng = np.random.default_rng(1)
        for joints in choose_motions(args.folder, args.clips, slowed_by):
            initial, truth = film(joints, rng.uniform(0, 360))
            refused.append(is_mirrored(truth[:, :14]))
            for name, plants in (speed, True), (f"{speed}, `plant_feet: false`", False):
                person = Person(initial, refine_pose(initial, PoseSettings(plant_feet=plants)))
                scores[name].append(score(person.joints_world.astype(float), truth))
    tables = {name: pd.DataFrame(rows).quantile([0.5, 0.9, 1]) for name, rows in scores.items()}
    rows = (
        [name, *("; ".join(f"{value:.1f}" for value in column) for column in table.T.to_numpy())]
        for name, table in tables.items()
    )
    text = make_table(["", *next(iter(tables.values())).columns], rows)
    text += f"\n\nOf these {len(refused)} motions, {sum(refused)} are refused as mirror images."
    print(text)
    if args.write:
        write_results("make results-exact", "exact", text)


if __name__ == "__main__":
    main()
