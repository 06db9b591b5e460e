"""How exact the flexions of knees and elbows are, and how well the wrong ones are marked.

    python -m benchmarks.check_limbs FOLDER [--view any] [--write]

FOLDER has motion capture like resources/mocap/feet. It has few wide stances and held poses, so
these are a doll's. Each motion is filmed, lifted and refined. `--write` puts the table into
docs/exports.md.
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
# Every second frame of so many seconds is filmed, to save time.
FRAME_STEP = 2
DURATION_S = 4
# The camera is in front of the person or anywhere, up to this angle to either side.
VIEWS_DEG = {"front": 20, "any": 180}
# It looks down by an angle in this range, from this far beyond the nearest place of the person.
PITCH_DEG = -5, 15
DISTANCE_M = 2.5, 5
FOCAL_LENGTH_PX = 1000
# The errors of the detector drift like white noise that is smoothed by this much.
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
# The direction of each limb differs from its posture by so much, as a standard deviation.
POSTURE_SIGMA_DEG = 5
# CMU's wrists are too near the elbows. Shorter forearms than this fraction are made so long.
MIN_FOREARM_PER_UPPER_ARM = 0.85


def move_doll(rng: np.random.Generator, posture: str, *, holds: bool) -> Joints3D:
    """Return a doll in one of the `POSTURES`, in m at 30 Hz. It faces +z, and y is up."""
    phase = np.linspace(0, 4 * np.pi, DURATION_S * FPS)[:, None, None]
    progress = np.ones_like(phase) if holds else (1 - np.cos(phase)) / 2
    right_leg, left_leg, arms = POSTURES[posture]
    angles = _DOWN + progress * (np.array([right_leg, left_leg, arms, arms]) - _DOWN)
    angles += rng.normal(0, POSTURE_SIGMA_DEG, (4, 2)).repeat(2, axis=1)
    # Both have the axes frame, bone, leg or arm, and side.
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
    """Return a random piece of a recording, turned so that the person mostly faces +z."""
    start = rng.integers(max(len(recording.joints) - DURATION_S * FPS, 0) + 1)
    joints = recording.joints[start : start + DURATION_S * FPS, :14].copy()
    upper_arm, forearm = np.diff(joints[:, LIMBS[1]], axis=1).swapaxes(0, 1)
    stretch = MIN_FOREARM_PER_UPPER_ARM * norm(upper_arm).mean() / norm(forearm).mean()
    joints[:, LIMBS[1, 2]] += max(stretch - 1, 0) * forearm
    x, _, z = np.diff(joints[:, HIPS], axis=1).mean((0, 1))
    return joints @ Rotation.from_euler("y", np.arctan2(z, x)).as_matrix().T


def list_motions(recordings: list[Recording], n: int, seed: int) -> Iterator[tuple[str, Joints3D]]:
    """Yield up to n pieces of motion capture and n dolls, each with the name of its group."""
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
    """Return the initial estimate of one of the `SOURCES`, and the true joints in the camera."""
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
    """Refine a pose, and return the true and the reported flexion of each knee and elbow."""
    height = 1 / compute_height_scale(truth, 1) if has_height else None
    person = Person(initial, refine_pose(initial, PoseSettings(), height=height))
    true, found = (
        angles["flexion"][:, LIMBS[:, 1]].ravel()
        for angles in (joint_angles(truth), person.compute_angles(person.joints_camera))
    )
    uncertain = person.find_uncertain_angles()["flexion"][:, LIMBS[:, 1]].ravel()
    return pd.DataFrame({"true": true, "found": found, "uncertain": uncertain})


def summarize(angles: pd.DataFrame) -> pd.Series:
    """Compute the share of uncertain angles, and the errors of the certain and uncertain ones."""
    angles = angles.dropna()
    error, uncertain = (angles["found"] - angles["true"]).abs(), angles["uncertain"]
    return pd.Series(
        {
            "uncertain (%)": 100 * uncertain.mean(),
            "certain: error": error[~uncertain].mean(),
            "certain: wrong (%)": 100 * (error[~uncertain] > WRONG_DEG).mean(),
            "uncertain: error": error[uncertain].mean(),
            "uncertain: wrong (%)": 100 * (error[uncertain] > WRONG_DEG).mean(),
        }
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("folder", type=Path)
    parser.add_argument("--people", default="test", choices=["training", "validation", "test"])
    parser.add_argument("--clips", type=int, default=96, help="the most clips in each group")
    parser.add_argument("--view", default="front", choices=VIEWS_DEG)
    parser.add_argument("--write", action="store_true", help="put the table into the docs")
    args = parser.parse_args()
    recordings = list(read_recordings(args.folder, args.people))
    # The dolls differ, too, from those on which the limits were chosen.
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
        write_results("docs/exports.md", "make results-limbs", "errors", text)


if __name__ == "__main__":
    main()
