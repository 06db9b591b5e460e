"""Measuring joint angles, repetitions and steps. See docs/motion.md.

motion_tables.py tabulates the result, and motion_summary.py describes it in words.
"""

from dataclasses import dataclass
from itertools import compress
from typing import NamedTuple

import numpy as np
from scipy.ndimage import maximum_filter1d

from flowpose.arrays import Angle, Times, Vectors
from flowpose.geometry.interpolation import find_runs, resample_linear
from flowpose.geometry.skeletons import ANKLES, HIPS, KNEES, LIMBS, METRO_14, NECK, SHOULDERS
from flowpose.geometry.vectors import mask_points, norm
from flowpose.kinematics.comparison import PoseComparison
from flowpose.kinematics.contacts import HORIZONTAL
from flowpose.kinematics.coverage import Coverage, find_coverage
from flowpose.kinematics.gait import SIDES, Walk, find_walks
from flowpose.kinematics.repetitions import Exercise, Repetition, find_exercises
from flowpose.types.camera import CameraEstimate

# The clinical name of each reported angle, with its angle and joint in `joint_angles`.
_REPORTED_ANGLES = {
    f"{side} {joint} {name}": (angle, f"{side[0]}_{joint}")
    for joint, name, angle in (
        ("knee", "flexion", "flexion"),
        ("hip", "flexion", "flexion"),
        ("ankle", "dorsiflexion", "flexion"),
        ("hip", "adduction", "adduction"),
        ("shoulder", "elevation", "elevation"),
        ("elbow", "flexion", "flexion"),
    )
    for side in SIDES
} | {"trunk lean forward": ("lean_forward", "neck"), "trunk lean right": ("lean_right", "neck")}
# This long before and after a walk, a motion is still a step, and not a repetition.
_WALK_MARGIN_S = 0.5
# Lunges and leg raises with alternating sides are slower than this,
_MAX_EXERCISE_CADENCE_PER_MIN = 80
# and end within this distance of their start.
_MAX_EXERCISE_DISTANCE_M = 0.5
# Whether somebody travels is measured between these times around a frame.
_TRAVEL_WINDOW_S = (-0.75, 0.75)
# So many steps are a walk even if they are slow and end at their start,
_MIN_STEADY_STEPS = 5
# if they have this speed over the ground.
_MIN_STEADY_SPEED_M_S = 0.15
# From the side, the far ankle is occluded in every step, but not for longer than this.
_MAX_OCCLUSION_S = 1.0
# A gap in the estimates of up to this length is too short to hide a step.
_MAX_GAP_S = 0.2
# A focal length that is estimated with this relative error need not be given.
_GOOD_FOCAL_LENGTH_ERROR = 0.05


class Invisibility(NamedTuple):
    """How often a limb is not seen, in the frames that have the person.

    Attributes:
        fraction: The fraction of frames in which one of its two outer joints is not visible.
        outside_fraction: The fraction in which one of them is outside the image.
    """

    fraction: float
    outside_fraction: float


@dataclass(frozen=True)
class Motion:
    """The measured motion of a person in a sequence.

    Attributes:
        time: The time of each frame in s, shape (T,).
        angles: Each reported angle by its name, such as "left knee flexion", in degrees. It is NaN
            where its joints are not visible.
        walks: The bouts of walking or running.
        exercises: The exercise that was counted, followed by a second one that was left out.
        coverage: The seconds of the video that were measured.
        invisibility: For each limb, such as ("left", "leg"), how often it is not seen.
        camera: How the camera moves, and its focal length if that was estimated.
        guessed_settings: Which of the config keys `height` and `focal_length` had to be guessed.
    """

    time: Times
    angles: dict[str, Angle]
    walks: list[Walk]
    exercises: list[Exercise]
    coverage: Coverage
    invisibility: dict[tuple[str, str], Invisibility]
    camera: CameraEstimate
    guessed_settings: list[str]

    @property
    def repetitions(self) -> list[Repetition]:
        """The repetitions that were counted, of both sides."""
        return self.exercises[0].repetitions if self.exercises else []


def measure_motion(pose: PoseComparison) -> Motion:
    """Measure the joint angles, steps and repetitions of a refined pose.

    Args:
        pose: The pose of a sequence. Only its refined version is measured.

    Returns:
        The measurements.
    """
    time = pose.header.time
    all_angles = pose.angles(pose.after)
    angles = {
        name: all_angles[angle][:, METRO_14.index[joint]].astype(float)
        for name, (angle, joint) in _REPORTED_ANGLES.items()
    }
    # For an hour of video, these are 50 MB.
    del all_angles

    walks, exercises = _find_walks_and_exercises(pose)

    video = pose.header.video
    guessed_settings = []
    if pose.height is None:
        guessed_settings.append("height")
    is_estimated_well = (pose.camera.focal_length_error or np.inf) <= _GOOD_FOCAL_LENGTH_ERROR
    if not (video.focal_length or video.intrinsics or is_estimated_well):
        guessed_settings.append("focal_length")

    return Motion(
        time=time,
        angles=angles,
        walks=walks,
        exercises=exercises,
        coverage=find_coverage(pose),
        invisibility=_measure_invisibility(pose),
        camera=pose.camera,
        guessed_settings=guessed_settings,
    )


def _find_visible_walks(pose: PoseComparison) -> list[Walk]:
    """Return the walking bouts in the frames that show both legs, apart from brief occlusions."""
    joints = pose.joints_world
    if pose.camera.position is not None:
        # Each step measures a moving ground more exactly than the path from the feet does.
        joints = joints - (pose.camera.position @ pose.camera_to_world[:3, :3].T)[:, None]
    legs = ANKLES + KNEES + HIPS
    if not np.isfinite(joints[:, legs]).all():
        return []
    window = round(_MAX_OCCLUSION_S * pose.header.fps) + 1
    ankles_visible = maximum_filter1d(pose.visible[:, ANKLES], window, axis=0)
    time = pose.header.time
    in_view = pose.estimated & pose.in_image[:, legs].all(1)
    for gap in find_runs(~in_view):
        if gap.start > 0 and gap.stop < len(time):
            in_view[gap] = time[gap.stop] - time[gap.start] <= _MAX_GAP_S
    return find_walks(joints, time, in_view & np.all(ankles_visible, axis=1))


def _find_walks_and_exercises(pose: PoseComparison) -> tuple[list[Walk], list[Exercise]]:
    """Return the walks and the exercises. Slow steps on the spot may be either, but not both."""
    walks = _find_visible_walks(pose)
    hips = pose.joints_world[:, HIPS].mean(1)
    certain = [_is_certain(walk, hips) for walk in walks]
    exercises = _find_exercises(pose, list(compress(walks, certain)))
    leg_peaks = np.zeros(len(hips), bool)
    leg_peaks[[r.peak_frame for e in exercises if e.part == "leg" for r in e.repetitions]] = True
    return [
        walk
        for walk, is_certain in zip(walks, certain, strict=True)
        if is_certain or not leg_peaks[walk.frames].any()
    ], exercises


def _is_certain(walk: Walk, hips: Vectors) -> bool:
    """Return whether steps are too quick for an exercise, or lead somewhere, as on a treadmill."""
    distance = np.linalg.norm(hips[walk.frames][-1] - hips[walk.frames][0])
    keeps_going = len(walk.steps) >= _MIN_STEADY_STEPS and walk.speed >= _MIN_STEADY_SPEED_M_S
    is_quick = walk.cadence > _MAX_EXERCISE_CADENCE_PER_MIN
    return bool(is_quick or keeps_going or distance > _MAX_EXERCISE_DISTANCE_M)


def _find_exercises(pose: PoseComparison, walks: list[Walk]) -> list[Exercise]:
    """Return the exercises in the frames that have the person, and no walk."""
    time = pose.header.time
    usable = pose.in_image.copy()
    # The limbs need only the rough direction of the trunk, for which inferred joints will do.
    usable[:, [*HIPS, *SHOULDERS, NECK]] = True
    usable[~pose.estimated] = False
    # Steps are not found if the feet are not seen. But then the hips get somewhere.
    hips = pose.joints_world[:, HIPS].mean(1) * HORIZONTAL
    before, after = (resample_linear(hips, time, time + lag) for lag in _TRAVEL_WINDOW_S)
    feet_are_seen = pose.visible[:, ANKLES].any(1)
    usable[~feet_are_seen & (norm(after - before) > _MAX_EXERCISE_DISTANCE_M)] = False
    for walk in walks:
        start, end = time[walk.frames][[0, -1]]
        usable[(time > start - _WALK_MARGIN_S) & (time < end + _WALK_MARGIN_S)] = False
    return find_exercises(mask_points(pose.joints_world, usable), time, pose.visible)


def _measure_invisibility(pose: PoseComparison) -> dict[tuple[str, str], Invisibility]:
    """Measure how often each limb is not seen. `Coverage` says when the whole person is away."""
    frames = pose.estimated if pose.estimated.any() else slice(None)
    return {
        (side, limb): Invisibility(
            1 - pose.visible[frames][:, joints].all(1).mean(),
            1 - pose.in_image[frames][:, joints].all(1).mean(),
        )
        for limb, outer_joints in zip(("leg", "arm"), LIMBS[:, 1:], strict=True)
        for side, joints in zip(SIDES, outer_joints.T, strict=True)
    }
