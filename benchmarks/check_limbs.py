"""Measure the error of knee and elbow flexion, and how well wrong angles are marked as uncertain.

    python -m benchmarks.check_limbs FOLDER [--view any] [--write]

FOLDER contains motion capture, laid out like resources/mocap/feet. The recordings have few wide
stances and held poses, so these come from a *doll*: a stick figure with hand-written postures. Each
motion is projected into a random camera and gets simulated detector errors. The guided method then
lifts it to 3D and refines it.

The program prints a table with the errors of the angles that flowpose marks as uncertain, and of
the others. `--write`, which `make results-limbs` passes, also puts the table into
docs/reference/exports.md.
"""

import argparse
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pandas as pd
from estimate_noise import MEDIAPIPE_LIKE
from scipy.spatial.transform import Rotation

from benchmarks.detector_errors import wander
from benchmarks.mocap import Recording, read_recordings
from flowpose.arrays import Joints3D
from flowpose.geometry.camera import PinholeCamera, solve_translation
from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.geometry.joint_angles import joint_angles
from flowpose.geometry.skeletons import HEAD, HIPS, LIMBS, NECK
from flowpose.geometry.vectors import norm, root_relative
from flowpose.guided.refine_pose import refine_pose
from flowpose.guided.refinement.initialisation import compute_height_scale
from flowpose.people.person import Person
from flowpose.settings import PoseSettings
from flowpose.types.flow import TRACK_STEPS, JointFlow
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import EstimateTraits, Keypoints, PaperVariables, Pose
from tools.pages import make_table, write_results

FPS = 30
IMAGE_SIZE = 1920, 1080
# To save time, only every second frame of at most 4 s is used.
FRAME_STEP = 2
DURATION_S = 4
# The camera's largest angle to either side of the person's front, for each value of --view.
VIEWS_DEG = {"front": 20, "any": 180}
# The ranges of the camera's downward pitch, and of its distance beyond the farthest point that the
# hips reach from their mean position.
PITCH_DEG = -5, 15
DISTANCE_M = 2.5, 5
FOCAL_LENGTH_PX = 1000
# The detector's drift is white noise, smoothed over time by a Gaussian with this sigma.
DRIFT_SIGMA_S = 0.3
# What the refinement gets: whether the keypoints have errors, and whether there is a 3D estimate.
SOURCES = {
    "exact keypoints": (False, False),
    "keypoints with errors": (True, False),
    "3D pose with errors": (True, True),
}
# An angle with a larger error is wrong.
WRONG_DEG = 20

# The mean lengths in m: half of the hips, thigh and shank; half of the shoulders, upper arm and
# forearm. Each differs between dolls by `LENGTH_SIGMA`, as does the trunk.
LENGTHS_M = np.array([[0.1, 0.42, 0.42], [0.18, 0.29, 0.26]])
TRUNK_M = 0.51
LENGTH_SIGMA = 0.06
# A limb's posture: the abduction of its upper and its lower bone, then their flexion, in degrees.
_DOWN, _APART, _OUT = (3, 3, 0, 0), (35, 35, 0, 0), (90, 90, 0, 0)
# The postures of the right leg, the left leg and both arms. A doll holds them, or takes them twice.
POSTURES = {
    "wide stance": (_APART, _APART, _OUT),
    "warrior": ((40, 40, 0, 0), (65, 0, 0, 0), _OUT),
    "star": ((22, 22, 0, 0), (22, 22, 0, 0), (140, 140, 0, 0)),
    "arms overhead": (_DOWN, _DOWN, (170, 170, 0, 0)),
    "tree": (_DOWN, (50, -70, 20, -20), (160, 160, 0, 0)),
    "leg to the side": (_DOWN, (50, 50, 0, 0), (60, 60, 0, 0)),
    "squat": ((15, 0, 75, -30), (15, 0, 75, -30), (10, 10, 70, 70)),
    "half squat": ((10, 3, 40, -25), (10, 3, 40, -25), _DOWN),
    "slight bends": ((6, 3, 22, -18), (6, 3, 22, -18), (8, 8, 0, 40)),
    "slight bends, wide": ((25, 20, 22, -18), (25, 20, 22, -18), (85, 85, 0, 40)),
    "curl": (_DOWN, _DOWN, (8, 8, 0, 120)),
    "hands at the shoulders": (_DOWN, _DOWN, (8, 8, 60, 205)),
    "half curl": (_DOWN, _DOWN, (8, 8, 0, 75)),
}
# The standard deviation of each limb's random deviation from its posture.
POSTURE_SIGMA_DEG = 5
# In the CMU data, the wrists are too near the elbows. So forearms are lengthened to at least this
# fraction of the upper arm.
MIN_FOREARM_PER_UPPER_ARM = 0.85


def move_doll(rng: np.random.Generator, posture: str, *, holds: bool) -> Joints3D:
    """Animate a stick figure with random proportions in a posture such as a squat.

    Args:
        rng: The random generator for the bone lengths and for small deviations from the posture.
        posture: A key of `POSTURES`.
        holds: If true, the figure holds the posture. Otherwise, it moves twice from standing into
            the posture and back.

    Returns:
        The `METRO_14` joints of 4 s at 30 Hz in metres, shape (120, 14, 3). The figure faces +z,
        and y is up.
    """
    phase = np.linspace(0, 4 * np.pi, DURATION_S * FPS)[:, None, None]
    progress = np.ones_like(phase) if holds else (1 - np.cos(phase)) / 2
    right_leg, left_leg, arms = POSTURES[posture]
    angles = _DOWN + progress * (np.array([right_leg, left_leg, arms, arms]) - _DOWN)
    angles += rng.normal(0, POSTURE_SIGMA_DEG, (4, 2)).repeat(2, axis=1)
    # Both arrays have four axes: the frame, the bone, leg or arm, and the side.
    abduction, flexion = np.radians(angles).reshape(-1, 2, 2, 2, 2).transpose(3, 0, 4, 1, 2)
    outward = np.array([-1, 1])
    x, y = outward * np.sin(abduction), -np.cos(abduction)
    directions = np.stack([x * np.cos(flexion), y * np.cos(flexion), np.sin(flexion)], -1)

    lengths = LENGTHS_M * np.exp(rng.normal(0, LENGTH_SIGMA, LENGTHS_M.shape))
    neck = np.array([0, TRUNK_M * np.exp(rng.normal(0, LENGTH_SIGMA)), 0])
    joints = np.zeros((len(phase), 14, 3))
    joints[:, LIMBS[:, 0], 0] = lengths[:, :1] * outward
    joints[:, LIMBS[1, 0]] += neck
    for bone in (0, 1):
        vectors = lengths[:, bone + 1, None, None] * directions[:, bone]
        joints[:, LIMBS[:, bone + 1]] = joints[:, LIMBS[:, bone]] + vectors
    joints[:, NECK], joints[:, HEAD] = neck, 1.4 * neck
    # The right foot stays on the floor.
    return joints - joints[:, LIMBS[0, 2, :1]] * [0, 1, 1]


def cut_recording(rng: np.random.Generator, recording: Recording) -> Joints3D:
    """Cut a random piece of at most 4 s from motion capture, and turn the person to face +z.

    The piece is rotated about the vertical as a whole, by the mean direction of the hips. Forearms
    that are too short, as in the CMU data, are lengthened.

    Args:
        rng: The random generator for the start of the piece.
        recording: The motion capture at 30 Hz.

    Returns:
        The `METRO_14` joints in metres with y up, shape (T, 14, 3).
    """
    start = rng.integers(max(len(recording.joints) - DURATION_S * FPS, 0) + 1)
    joints = recording.joints[start : start + DURATION_S * FPS, :14].copy()
    upper_arm, forearm = np.diff(joints[:, LIMBS[1]], axis=1).swapaxes(0, 1)
    stretch = MIN_FOREARM_PER_UPPER_ARM * norm(upper_arm).mean() / norm(forearm).mean()
    joints[:, LIMBS[1, 2]] += max(stretch - 1, 0) * forearm
    x, _, z = np.diff(joints[:, HIPS], axis=1).mean((0, 1))
    return joints @ Rotation.from_euler("y", np.arctan2(z, x)).as_matrix().T


def list_motions(recordings: list[Recording], n: int, seed: int) -> Iterator[tuple[str, Joints3D]]:
    """Select the motions for the test of the joint angles: motion capture and stick figures.

    Args:
        recordings: The motion capture to choose from. Only recordings longer than 2 s are used.
        n: The number of stick figures, and the maximum number of pieces of motion capture.
        seed: The seed of all random choices.

    Yields:
        The name of the group, "motion capture" or "doll", and the `METRO_14` joints at 30 Hz in
        metres with y up, shape (T, 14, 3).
    """
    rng = np.random.default_rng(seed)
    recordings = [recording for recording in recordings if len(recording.joints) > 2 * FPS]
    for i in rng.permutation(len(recordings))[:n]:
        yield "motion capture", cut_recording(rng, recordings[i])
    for i in range(n):
        holds, posture = divmod(i % (2 * len(POSTURES)), len(POSTURES))
        yield "doll", move_doll(rng, list(POSTURES)[posture], holds=bool(holds))


def film(
    rng: np.random.Generator, joints: Joints3D, view: str, source: str, step: int = FRAME_STEP
) -> tuple[InitialEstimate, Joints3D]:
    """Simulate the keypoints, 3D pose and joint flow that a random camera would give for a motion.

    No image is rendered. The errors are like MediaPipe's: a bias, a slow drift and jitter. The flow
    at the joints is exact.

    Args:
        rng: The random generator for the camera and the errors.
        joints: The true `METRO_14` joints at 30 Hz in metres, shape (T, 14, 3). The person faces
            +z, and y is up.
        view: "front" for a camera within 20 degrees of the person's front, or "any".
        source: A key of `SOURCES`, which says whether the keypoints have errors, and whether there
            is a 3D estimate.
        step: Only every `step`-th frame is used.

    Returns:
        The input for the pose refinement, and the true joints of the same frames in camera
        coordinates, in metres.
    """
    joints = joints[::step] - joints[:, HIPS].mean((0, 1))
    angles = rng.uniform(-1, 1) * VIEWS_DEG[view], rng.uniform(*PITCH_DEG)
    joints = joints @ Rotation.from_euler("yx", angles, degrees=True).as_matrix().T * [1, -1, -1]
    joints[..., 2] += rng.uniform(*DISTANCE_M) + norm(joints[:, HIPS]).max()
    fps = FPS / step
    video = VideoInfo(IMAGE_SIZE, fps, len(joints), focal_length=f"{FOCAL_LENGTH_PX} px")
    header = FramesHeader.for_all_frames(video, np.arange(len(joints)) / fps)
    camera = PinholeCamera.from_header(header)

    def draw_errors(shape: tuple[int, ...], drift: object, jitter: object) -> np.ndarray:
        slow = wander(rng, shape, DRIFT_SIGMA_S / step) + rng.standard_normal(shape[1:])
        return np.multiply(drift, slow / np.sqrt(2)) + np.multiply(jitter, rng.normal(size=shape))

    has_errors, has_pose = SOURCES[source]
    noise, pixels = MEDIAPIPE_LIKE, camera.project(joints)
    height_px = FOCAL_LENGTH_PX / compute_height_scale(joints, 1) / joints[:, HIPS[:1], 2:]
    errors = height_px * draw_errors(pixels.shape, noise.drift_2d, noise.jitter_2d)
    keypoints = Keypoints(pixels + has_errors * errors, np.full(pixels.shape[:2], 0.95))
    relative = root_relative(joints) + draw_errors(joints.shape, noise.drift_m, noise.jitter_m)
    root = solve_translation(relative, keypoints.joints_2d, keypoints.confidence, camera)
    # These keypoints only say that there is no 3D estimate. Then the refinement ignores its joints.
    only_2d = None if has_pose else np.zeros((len(joints), 15, 3))
    estimate = Pose(
        relative,
        root,
        camera.project(relative + root[:, None]),
        traits=EstimateTraits(in_crop_camera=not has_pose, needs_lifting=True),
        paper=PaperVariables(keypoints=only_2d),
    )
    later = np.pad(pixels, ((0, TRACK_STEPS), (0, 0), (0, 0)), constant_values=np.nan)
    moves = np.array([later[step + 1 :][: len(pixels)] - pixels for step in range(TRACK_STEPS)])
    flow = JointFlow(keypoints.joints_2d + moves, np.zeros((len(pixels) - 1, 14)))
    return InitialEstimate(header, estimate, keypoints, flow), joints


def measure(initial: InitialEstimate, truth: Joints3D, *, has_height: bool) -> pd.DataFrame:
    """Refine a pose with the guided method, and list its knee and elbow angles with the true ones.

    Args:
        initial: The simulated keypoints, 3D pose and joint flow.
        truth: The true joints in camera coordinates, in metres, shape (T, 14, 3).
        has_height: Whether the refinement is told the person's true height.

    Returns:
        A row for each knee and elbow in each frame, with the `true` and the estimated (`found`)
        flexion in degrees, and whether flowpose marks the angle as `uncertain`.
    """
    height = 1 / compute_height_scale(truth, 1) if has_height else None
    person = Person(initial, refine_pose(initial, PoseSettings(), height=height))
    true, found = (
        angles["flexion"][:, LIMBS[:, 1]].ravel()
        for angles in (joint_angles(truth), person.compute_angles(person.joints_camera))
    )
    uncertain = person.find_uncertain_angles()["flexion"][:, LIMBS[:, 1]].ravel()
    return pd.DataFrame({"true": true, "found": found, "uncertain": uncertain})


def summarize(angles: pd.DataFrame) -> pd.Series:
    """Summarise the errors of joint angles, separately for the unmarked and the uncertain ones.

    Args:
        angles: A row for each angle, with the columns `true` and `found` in degrees, and
            `uncertain`. Rows with NaN are ignored.

    Returns:
        The percentage of uncertain angles and, for both kinds, the mean absolute error in degrees
        and the percentage of angles that are wrong by more than 20 degrees.
    """
    angles = angles.dropna()
    error, uncertain = (angles["found"] - angles["true"]).abs(), angles["uncertain"]
    return pd.Series(
        {
            "uncertain (%)": 100 * uncertain.mean(),
            "unmarked: error": error[~uncertain].mean(),
            "unmarked: wrong (%)": 100 * (error[~uncertain] > WRONG_DEG).mean(),
            "uncertain: error": error[uncertain].mean(),
            "uncertain: wrong (%)": 100 * (error[uncertain] > WRONG_DEG).mean(),
        }
    )


def main() -> None:
    """Score all motions with each kind of input, print the table, and optionally write it."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("folder", type=Path)
    parser.add_argument("--people", default="test", choices=["training", "validation", "test"])
    parser.add_argument("--clips", type=int, default=96, help="the most clips in each group")
    parser.add_argument("--view", default="front", choices=VIEWS_DEG)
    parser.add_argument("--write", action="store_true", help="put the table into the docs")
    args = parser.parse_args()
    recordings = list(read_recordings(args.folder, args.people))
    # The test also gets other dolls than those on which the thresholds were chosen.
    seed = int(args.people == "test")
    rng, tables = np.random.default_rng(seed), []
    for group, joints in list_motions(recordings, args.clips, seed):
        for source in SOURCES:
            angles = measure(*film(rng, joints, args.view, source), has_height=rng.random() < 0.5)
            tables.append(angles.assign(case=f"{group}, {source}"))
    table = pd.concat(tables, ignore_index=True).groupby("case", sort=False).apply(summarize)
    rows = ([str(case), *(f"{value:.1f}" for value in row)] for case, row in table.iterrows())
    text = make_table(["", *table.columns], rows)
    print(text)
    if args.write:
        write_results("make results-limbs", "errors", text)


if __name__ == "__main__":
    main()
