"""Measuring joint angles, repetitions, steps and jumps. See docs/motion.md.

tables.py tabulates the result, and summary.py and details.py describe it in words.
"""

from dataclasses import dataclass, field
from typing import NamedTuple

import numpy as np
from jaxtyping import Int
from scipy.ndimage import maximum_filter1d

from flowpose.arrays import Angle, FrameMask, JointMask, Points3D, Times
from flowpose.geometry.interpolation import find_runs, resample_linear
from flowpose.geometry.skeletons import ANKLES, HIPS, LIMBS, METRO_14, NECK, SHOULDERS
from flowpose.geometry.vectors import mask_points, norm
from flowpose.motion.arcs import find_arcs
from flowpose.motion.body_parts import compute_body_parts
from flowpose.motion.coverage import Coverage, find_coverage
from flowpose.motion.cycles import count_revolutions
from flowpose.motion.doubts import (
    COUNTS,
    Doubt,
    check_coverage,
    check_repetitions,
    check_steps,
    drop_explained,
)
from flowpose.motion.gait import SIDES, Walk, find_walks
from flowpose.motion.jumps import Jump, accompanies_jumps, find_jumps, includes_jumps, is_jumping
from flowpose.motion.phases import Legs, Swing, estimate_phases
from flowpose.motion.repetitions import Exercise, Repetition, find_exercises, is_during
from flowpose.motion.slow_motion import SLOW_MOTION, estimate_slowdown
from flowpose.motion.uncounted import Uncounted, find_uncounted
from flowpose.pose.comparison import PoseComparison
from flowpose.pose.ground import HORIZONTAL, get_both_sides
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
# The steps are decoded again with this bias for gait and against it, to see whether they change.
_GAIT_BIAS = 1.5
# Whether somebody travels is measured between these times around a frame.
_TRAVEL_WINDOW_S = (-0.75, 0.75)
# In this time, an exercise moves the hips by less than this.
_MAX_EXERCISE_DISTANCE_M = 0.5
# From the side, the far ankle is occluded in every step, but not for longer than this.
_MAX_OCCLUSION_S = 1.0
# The model of the feet gets at most this confidence for an ankle that is not visible.
_UNSEEN_CONFIDENCE = 0.3
# A walk goes on through a gap of up to this length, with the interpolated pose.
_MAX_GAP_S = 0.5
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
            where its joints are not visible, and where this view does not show a bend.
        exercises: The exercise that was counted, followed by a second one that was left out.
        uncounted: The stretches in which the person moves, but nothing is counted.
        doubts: Why the number of steps, repetitions or jumps is uncertain. Empty if all are sure.
        coverage: The seconds of the video that were measured.
        invisibility: For each limb, such as ("left", "leg"), how often it is not seen.
        camera: How the camera moves, and its focal length if that was estimated.
        camera_tilt: The angle between the vertical and the camera's own up, in degrees.
        guessed_settings: Which of the config keys `height` and `focal_length` had to be guessed.
        slowdown: How many times the video seems to be slowed. It is 1 if nothing shows that.
        fps: The frame rate of the video in Hz.
        unknown_flexions: For each knee and elbow, the fraction of the frames in which its angle
            is left out because this view does not show the bend. Angles without any are not listed.
    """

    time: Times
    angles: dict[str, Angle]
    walks: list[Walk]
    jumps: list[Jump]
    exercises: list[Exercise]
    uncounted: list[Uncounted]
    doubts: list[Doubt]
    coverage: Coverage
    invisibility: dict[tuple[str, str], Invisibility]
    camera: CameraEstimate
    guessed_settings: list[str]
    camera_tilt: float = 0.0
    slowdown: int = 1
    fps: float = np.nan
    unknown_flexions: dict[str, float] = field(default_factory=dict)

    @property
    def repetitions(self) -> list[Repetition]:
        """The repetitions that were counted, of both sides."""
        return self.exercises[0].repetitions if self.exercises else []

    @property
    def rhythm(self) -> Uncounted | None:
        """The longest motion that has a period, but is not counted."""
        rhythms = [other for other in self.uncounted if np.isfinite(other.period)]
        return max(rhythms, key=lambda other: other.end - other.start, default=None)


def select_reported_angles(angles: dict[str, np.ndarray]) -> dict[str, Angle]:
    """Pick the angles of `Motion` from the result of `joint_angles`, by their clinical names."""
    return {
        name: angles[angle][:, METRO_14.index[joint]].astype(float)
        for name, (angle, joint) in _REPORTED_ANGLES.items()
    }


def measure_motion(pose: PoseComparison) -> Motion:
    """Measure the joint angles, steps, jumps and repetitions of the refined version of a pose."""
    time = pose.header.time
    angles = select_reported_angles(pose.angles(pose.after))

    coverage = find_coverage(pose)
    readings, bouts, legs, feet_seen = _read_walks(pose)
    joints, shows_foot = _follow_camera(pose, pose.joints_world), feet_seen > 0
    arcs = find_arcs(joints, time, pose.estimated)
    jumps, candidates = find_jumps(arcs, joints, time, shows_foot, pose.estimated, readings[0])
    exercises, uncounted, doubts = _count_beside_jumps(pose, readings[0], jumps, coverage)
    walks, *others = (_drop_exercises(reading, exercises) for reading in readings)
    if exercises and not walks:
        # Lunges have swings, too. But no walk goes on from them in a gap.
        bouts = [b for b in bouts if not is_during(exercises[0], np.array([b[0].middle]))[0]]
    doubts += check_steps(walks, others, bouts, legs, coverage, feet_seen)
    doubts = drop_explained(doubts, jumps)
    found = [count for count, items in zip(COUNTS, (exercises, walks, jumps), strict=True) if items]
    doubts += check_coverage(coverage, found, shows_foot)
    doubts += [Doubt("jumps", *candidate, 1) for candidate in candidates]
    slowdown = estimate_slowdown(arcs, walks, joints, time, len(jumps))
    if slowdown > 1:
        doubts += [Doubt(count, time[0], time[-1], SLOW_MOTION, np.inf) for count in COUNTS]

    return Motion(
        time=time,
        angles=angles,
        walks=walks,
        jumps=jumps,
        exercises=exercises,
        uncounted=uncounted,
        doubts=doubts,
        coverage=coverage,
        invisibility=_measure_invisibility(pose),
        camera=pose.camera,
        guessed_settings=_list_guessed_settings(pose),
        slowdown=slowdown,
        fps=pose.header.video.fps,
        camera_tilt=float(np.degrees(np.arccos(np.clip(-pose.up[1], -1, 1)))),
        unknown_flexions=_measure_unknown_flexions(pose),
    )


def _list_guessed_settings(pose: PoseComparison) -> list[str]:
    """List the config keys on which lengths depend, and which were neither given nor measured."""
    video = pose.header.video
    is_estimated_well = (pose.camera.focal_length_error or np.inf) <= _GOOD_FOCAL_LENGTH_ERROR
    is_known = {
        "height": pose.height is not None,
        "focal_length": video.focal_length or video.intrinsics or is_estimated_well,
    }
    return [name for name in is_known if not is_known[name]]


def _read_walks(
    pose: PoseComparison,
) -> tuple[list[list[Walk]], list[list[Swing]], Legs, Int[np.ndarray, "T"]]:
    """Return the walks without a bias and with each one, the bouts, the legs and the feet seen."""
    joints = pose.joints_world
    legs = _get_legs(pose, joints)
    toes = _follow_camera(pose, get_both_sides(joints, "toe"))
    feet_seen = _count_visible_feet(pose, legs)
    runs = [run for run in find_runs(feet_seen > 0) if run.stop - run.start > 1]
    phases = [estimate_phases(legs.select_frames(run)) for run in runs]
    travels = pose.camera.motion in ("travels", "unknown")
    bouts = [
        [bout for run in phases for bout in run.find_bouts(bias)]
        for bias in (0, _GAIT_BIAS, -_GAIT_BIAS)
    ]
    readings = [find_walks(each, legs, toes, travels) for each in bouts]
    return readings, bouts[0], legs, feet_seen


def _count_beside_jumps(
    pose: PoseComparison, walks: list[Walk], jumps: list[Jump], coverage: Coverage
) -> tuple[list[Exercise], list[Uncounted], list[Doubt]]:
    """Count the repetitions without the jumps, unless these clearly belong to the exercise."""
    time = pose.header.time
    exercises, uncounted, doubts = _count_repetitions(pose, walks, [], coverage)
    if not jumps:
        return exercises, uncounted, doubts
    neck = pose.joints_world[:, NECK, 1]
    if exercises and not doubts and includes_jumps(exercises[0], jumps, neck, time):
        return exercises, uncounted, doubts
    exercises, uncounted, doubts = _count_repetitions(pose, walks, jumps, coverage)
    if exercises and accompanies_jumps(exercises[0], jumps, neck, time):
        return [], [], []
    return exercises, uncounted, doubts


def _count_repetitions(
    pose: PoseComparison, walks: list[Walk], jumps: list[Jump], coverage: Coverage
) -> tuple[list[Exercise], list[Uncounted], list[Doubt]]:
    """Return the exercises outside the walks, the other motions, and the doubts about the count."""
    time, joints = pose.header.time, pose.joints_world
    certain_walks = [walk for walk in walks if not walk.may_be_exercise]
    joints = mask_points(joints, _find_usable_joints(pose, joints, certain_walks))
    joints[is_jumping(jumps, time)] = np.nan
    pairs = compute_body_parts(joints, time, pose.visible)
    parts = [part for pair in pairs for part in pair]
    exercises = count_revolutions(find_exercises(pairs, time), parts, time)
    counted = np.zeros(len(time), bool)
    for exercise in exercises:
        counted |= is_during(exercise, time)
    for walk in walks:
        counted[walk.frames] = True
    uncounted = find_uncounted(parts, time, counted)
    doubts = check_repetitions(exercises, pairs, uncounted, certain_walks, jumps, time, coverage)
    return exercises, uncounted, doubts


def _drop_exercises(walks: list[Walk], exercises: list[Exercise]) -> list[Walk]:
    """Leave out the slow steps on the spot that have been counted as repetitions."""
    peaks = np.array([r.peak_frame for exercise in exercises for r in exercise.repetitions])

    def has_peak(frames: slice) -> bool:
        return bool(((frames.start <= peaks) & (peaks < frames.stop)).any())

    return [walk for walk in walks if not (walk.may_be_exercise and has_peak(walk.frames))]


def _get_legs(pose: PoseComparison, joints: Points3D) -> Legs:
    """Return the legs in the axes of the world, but moving along with a camera that travels."""
    confidence = np.nan_to_num(pose.confidence[:, ANKLES], nan=1)
    unseen = np.minimum(confidence, _UNSEEN_CONFIDENCE)
    return Legs(
        time=pose.header.time,
        joints=_follow_camera(pose, joints[:, LIMBS[0].ravel()]).reshape(-1, 3, 2, 3),
        camera=pose.camera_to_world[:3, 3],
        confidence=np.where(pose.visible[:, ANKLES], confidence, unseen),
        flow_speed=np.full_like(confidence, np.nan) if pose.ankle_flow is None else pose.ankle_flow,
    )


def _follow_camera(pose: PoseComparison, points: Points3D) -> Points3D:
    """Subtract the camera's path. Each step measures a moving ground more exactly than it does."""
    if pose.camera.position is None:
        return points
    return points - (pose.camera.position @ pose.camera_to_world[:3, :3].T)[:, None]


def _count_visible_feet(pose: PoseComparison, legs: Legs) -> Int[np.ndarray, "T"]:
    """Return how many feet are seen, apart from brief occlusions; 0 if one is outside the image."""
    time = pose.header.time
    in_view: FrameMask = pose.estimated & pose.in_image[:, LIMBS[0].ravel()].all(1)
    for gap in find_runs(~in_view):
        if gap.start > 0 and gap.stop < len(time):
            in_view[gap] = time[gap.stop] - time[gap.start] <= _MAX_GAP_S
    in_view &= np.isfinite(legs.joints).all((1, 2, 3))
    window = round(_MAX_OCCLUSION_S * pose.header.fps) + 1
    return in_view * maximum_filter1d(pose.visible[:, ANKLES], window, axis=0).sum(1)


def _find_usable_joints(pose: PoseComparison, joints: Points3D, walks: list[Walk]) -> JointMask:
    """Return the joints in which to look for exercises: in frames with the person, and no walk."""
    time = pose.header.time
    usable = pose.in_image.copy()
    # The limbs need only the rough direction of the trunk, for which inferred joints will do.
    usable[:, [*HIPS, *SHOULDERS, NECK]] = True
    usable[~pose.estimated] = False
    # Steps are not found if the feet are not seen. But then the hips get somewhere.
    hips = joints[:, HIPS].mean(1) * HORIZONTAL
    before, after = (resample_linear(hips, time, time + lag) for lag in _TRAVEL_WINDOW_S)
    feet_are_seen = pose.visible[:, ANKLES].any(1)
    usable[~feet_are_seen & (norm(after - before) > _MAX_EXERCISE_DISTANCE_M)] = False
    for walk in walks:
        start, end = time[walk.frames][[0, -1]]
        usable[(time > start - _WALK_MARGIN_S) & (time < end + _WALK_MARGIN_S)] = False
    return usable


def _measure_unknown_flexions(pose: PoseComparison) -> dict[str, float]:
    """Measure how often each angle is left out because this view does not show its bend."""
    fractions = pose.unknown_flexions.mean(0)
    return {
        name: fraction
        for name, (_, joint) in _REPORTED_ANGLES.items()
        if (fraction := float(fractions[METRO_14.index[joint]]))
    }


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
