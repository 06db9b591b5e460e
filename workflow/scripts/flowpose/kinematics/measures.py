"""Ranges of motion, repetitions and steps, as tables and sentences. See docs/motion.md."""

from collections import Counter
from dataclasses import dataclass
from itertools import compress

import numpy as np
import pandas as pd
from scipy.ndimage import maximum_filter1d

from flowpose.arrays import Angle, Times, Vectors
from flowpose.geometry.interpolation import find_runs, resample_linear
from flowpose.geometry.skeletons import ANKLES, HIPS, KNEES, LIMBS, METRO_14, NECK, SHOULDERS
from flowpose.geometry.vectors import mask_points, norm
from flowpose.kinematics.comparison import PoseComparison
from flowpose.kinematics.contacts import HORIZONTAL
from flowpose.kinematics.coverage import Coverage, abridge, find_coverage
from flowpose.kinematics.gait import SIDES, Walk, compute_symmetry_index, find_walks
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
# A limb is mentioned if it is invisible in at least this fraction of the frames.
_OFTEN_INVISIBLE_FRACTION = 0.2
# Above this fraction, it counts as always invisible.
_ALWAYS_INVISIBLE_FRACTION = 0.9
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
# The parameters of the steps that are compared between the right and the left side.
_SIDE_COLUMNS = ["step time (s)", "step length (m)", "contact time (s)"]
# With fewer steps, a difference between the sides is chance, and the summary leaves it out.
_MIN_STEPS_PER_SIDE = 3
# The number of decimals for each unit, in tables that people read.
_DECIMALS = {"deg": 0, "s": 2, "m": 2, "m/s": 2, "1/min": 0}
# A focal length that is estimated with this relative error need not be given.
_GOOD_FOCAL_LENGTH_ERROR = 0.05
# Nobody runs with a lower cadence, so the video must be in slow motion.
_MIN_RUNNING_CADENCE_PER_MIN = 110
# An angle takes part in a repetition if it has this fraction of the counted part's largest range.
_MIN_RANGE_FRACTION = 0.5
# For each body part that can be counted: the joints of its angles, and its name for both sides.
_JOINTS_OF_PARTS = {
    "leg": ("hip", "knee"),
    "arm": ("shoulder", "elbow"),
    "foot": ("ankle",),
    "trunk": ("trunk",),
}
_BOTH_SIDES = {"leg": "legs", "arm": "arms", "foot": "feet", "trunk": "trunk"}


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
        visibility_note: A sentence about the limbs that are often invisible, or "".
        camera_notes: Sentences about the motion and the estimated focal length of the camera.
        guessed_settings: Which of the config keys `height` and `focal_length` had to be guessed.
    """

    time: Times
    angles: dict[str, Angle]
    walks: list[Walk]
    exercises: list[Exercise]
    coverage: Coverage
    visibility_note: str
    camera_notes: list[str]
    guessed_settings: list[str]

    @property
    def repetitions(self) -> list[Repetition]:
        """The repetitions that were counted, of both sides."""
        return self.exercises[0].repetitions if self.exercises else []


def measure_motion(pose: PoseComparison, has_height: bool = False) -> Motion:
    """Measure the joint angles, steps and repetitions of a refined pose.

    Args:
        pose: The pose of a sequence. Only its refined version is measured.
        has_height: Whether the pose was scaled to the person's true height.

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
    if not has_height:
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
        visibility_note=_describe_visibility(pose),
        camera_notes=_describe_camera(pose.camera),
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


def _describe_camera(camera: CameraEstimate) -> list[str]:
    """Return sentences about a camera that does not rest, or whose focal length was estimated."""
    sentences = {
        "rests": [],
        "turns": ["The camera turns. The background shows how, and the path is corrected for it."],
        "travels": ["The camera travels or zooms."],
        "unknown": ["The background is blank or hidden, so it does not show a camera's motion."],
    }[camera.motion]
    if camera.position is not None:
        sentences.append("The path is taken from the feet, which is less exact.")
    elif camera.motion == "travels":
        sentences.append("The feet are not seen, so the path is not corrected for that.")
    if camera.focal_length_px is not None and camera.focal_length_error is not None:
        sentences.append(
            f"The focal length is estimated as {camera.focal_length_px:.0f} px, "
            f"give or take {100 * camera.focal_length_error:.0f} %."
        )
    return sentences


def _describe_visibility(pose: PoseComparison) -> str:
    """Return a sentence about the limbs that are often invisible, or "" if there are none."""
    clauses = []
    for limb, distal_joints in zip(("leg", "arm"), LIMBS[:, 1:], strict=True):
        right, left = (_explain_invisibility(pose, joints) for joints in distal_joints.T.tolist())
        if right == left:
            reasons = {f"{limb}s are": right}
        else:
            reasons = {f"right {limb} is": right, f"left {limb} is": left}
        clauses += [f"the {subject} {reason}" for subject, reason in reasons.items() if reason]
    if not clauses:
        return ""
    return f"{'; '.join(clauses).capitalize()}. Angles that were not seen are left out."


def _explain_invisibility(pose: PoseComparison, joints: list[int]) -> str:
    """Return why and how often one of these joints is invisible, or "" if that is rare."""
    # The first sentence of the summary says when the whole person is away.
    frames = pose.estimated if pose.estimated.any() else slice(None)
    invisible_fraction = 1 - pose.visible[frames][:, joints].all(1).mean()
    outside_fraction = 1 - pose.in_image[frames][:, joints].all(1).mean()
    if invisible_fraction < _OFTEN_INVISIBLE_FRACTION:
        return ""
    reason = "not in the picture" if outside_fraction > invisible_fraction / 2 else "hidden"
    if invisible_fraction > _ALWAYS_INVISIBLE_FRACTION:
        return reason
    return f"{reason} {10 * round(10 * invisible_fraction)} % of the time"


def build_tables(motion: Motion) -> dict[str, pd.DataFrame]:
    """Tabulate a motion.

    Args:
        motion: The measurements.

    Returns:
        The tables "angles", "repetitions", "sides" and "steps", without those that would be empty.
        The first column names the row. The others have headings of the form "quantity (unit)".
    """
    tables = {"angles": pd.DataFrame(_summarize_angle(name, motion) for name in motion.angles)}
    if motion.repetitions:
        tables["repetitions"] = _tabulate_repetitions(motion)
    if motion.walks:
        steps = _tabulate_steps(motion.walks)
        tables |= {"sides": _tabulate_sides(steps), "steps": steps}
    return {name: table for name, table in tables.items() if len(table)}


def compute_totals(motion: Motion) -> dict[str, float]:
    """Count the repetitions and steps, and average their parameters.

    Args:
        motion: The measurements.

    Returns:
        The counts "repetitions" and "steps". If there are any, also their means, with keys of the
        form "quantity (unit)". Last come the seconds that are covered.
    """
    tables = build_tables(motion)
    walks = motion.walks
    n_steps = [len(walk.steps) for walk in walks]
    totals: dict[str, float] = {"repetitions": len(motion.repetitions), "steps": sum(n_steps)}
    if motion.repetitions:
        totals["repetition time (s)"] = tables["repetitions"]["duration (s)"].mean()
        periods = tables["repetitions"]["turn (s)"].diff()
        # Longer periods are breaks between sets.
        totals["period (s)"] = periods[periods < 2 * periods.median()].mean()
        sides = [repetition.side for repetition in motion.repetitions]
        totals["repetitions of the other side"] = min(map(sides.count, SIDES))
    if walks:
        totals["cadence (1/min)"] = np.average([walk.cadence for walk in walks], weights=n_steps)
        totals["speed (m/s)"] = np.average([walk.speed for walk in walks], weights=n_steps)
        # Both sides count alike, even if one has made more steps.
        means = _group_by_side(tables["steps"])[["step length (m)", "contact time (s)"]].mean()
        totals |= means.mean().to_dict()
        for column in _SIDE_COLUMNS:
            quantity, _ = split_column(column)
            totals[f"{quantity} asymmetry (%)"] = compute_symmetry_index(*tables["sides"][column])
    return totals | motion.coverage.totals


def describe_motion(motion: Motion) -> list[str]:
    """Describe a motion in words.

    Args:
        motion: The measurements.

    Returns:
        Sentences with the seconds that are covered and the main results, followed by caveats.
    """
    totals = compute_totals(motion)
    sentences = [motion.coverage.describe()]
    if motion.repetitions:
        sentences += _describe_repetitions(motion, totals["period (s)"])
    if motion.walks:
        sentences += _describe_steps(motion, totals)
    if not (motion.repetitions or motion.walks):
        sentences.append("No steps and no repetitions were found.")

    largest = build_tables(motion)["angles"].dropna().nlargest(3, "range (deg)")
    ranges = [f"{row['angle']} {row['range (deg)']:.0f}" for _, row in largest.iterrows()]
    if ranges:
        sentences.append(f"The largest ranges of motion, in degrees: {', '.join(ranges)}.")
        sentences.append(
            "Ranges are usually 5 to 15 degrees off, and more often too small than too large. "
            "In fast or unusual motions, they may be 20 degrees off."
        )

    sentences += motion.camera_notes
    if any(walk.ground_moves for walk in motion.walks):
        sentences.append("The ground or the camera moves, so the speed is measured at the feet.")
    if any(walk.running and walk.cadence < _MIN_RUNNING_CADENCE_PER_MIN for walk in motion.walks):
        sentences.append(
            "This looks like slow motion. If so, set fps to the rate of the recording."
        )
    if motion.walks and motion.guessed_settings:
        keys = " and ".join(motion.guessed_settings)
        sentences.append(f"Set {keys}, or lengths and speed may be wrong by 10 to 20 %.")
    if motion.visibility_note:
        sentences.append(motion.visibility_note)
    return sentences


def _describe_repetitions(motion: Motion, period_s: float) -> list[str]:
    """Return the sentences about the repetitions of a motion that has some."""
    main, *others = motion.exercises
    sentences = [
        f"{_name_exercise(main)}: one every {period_s:.2f} s ({60 / period_s:.0f} per minute)."
    ]
    left_out = [
        f"{len(times)} {kind} motion{'s' * (len(times) > 1)} "
        f"(at {abridge([f'{time:.1f}' for time in times])} s)"
        for kind, times in (("incomplete", main.incomplete), ("different", main.unlike))
        if times
    ]
    for other in others:
        first, last = other.repetitions[0], other.repetitions[-1]
        end = np.fmax(last.end, motion.time[last.peak_frame])
        left_out.append(
            f"another exercise from {first.start:.1f} to {end:.1f} s, with {_name_exercise(other)}"
        )
    if left_out:
        sentences.append(f"Not counted: {'; '.join(left_out)}.")

    span = slice(main.repetitions[0].peak_frame, main.repetitions[-1].peak_frame)
    angles = [motion.angles[name][span] for name in _list_angles(main, motion)]
    unseen = np.all(np.isnan(angles), axis=0)
    if any(np.ptp(motion.time[span][gap]) > period_s / 2 for gap in find_runs(unseen)):
        sentences.append(f"There may be more, because the {main.part} was not seen for a while.")
    return sentences


def _name_exercise(exercise: Exercise) -> str:
    """Return words such as "10 repetitions of the arms (5 right, 5 left)"."""
    counts = Counter(repetition.side for repetition in exercise.repetitions)
    if len(counts) == 1 and "" not in counts:
        return f"{counts.total()} repetitions of the {next(iter(counts))} {exercise.part}"
    words = f"{counts.total()} repetitions of the {_BOTH_SIDES[exercise.part]}"
    if not all(counts[side] for side in SIDES):
        return words
    sides = [f"{counts[side]} {side or 'with both'}" for side in (*SIDES, "") if counts[side]]
    return f"{words} ({', '.join(sides)})"


def _list_angles(exercise: Exercise, motion: Motion) -> list[str]:
    """Return the names of the angles of the body part and the sides that make an exercise."""
    sides = {repetition.side for repetition in exercise.repetitions}
    return [
        name
        for name in motion.angles
        if any(joint in name for joint in _JOINTS_OF_PARTS[exercise.part])
        and name.startswith(tuple(sides))
    ]


def _describe_steps(motion: Motion, totals: dict[str, float]) -> list[str]:
    """Return the sentences about the steps of a motion that has some."""
    sentences = [
        f"{totals['steps']} steps: {totals['cadence (1/min)']:.0f} per minute, "
        f"{totals['step length (m)']:.2f} m long, at {totals['speed (m/s)']:.2f} m/s."
    ]
    sides = _tabulate_sides(_tabulate_steps(motion.walks))
    comparisons = []
    for column in _SIDE_COLUMNS:
        (quantity, unit), (right, left) = split_column(column), sides[column]
        if np.isfinite(asymmetry := totals[f"{quantity} asymmetry (%)"]):
            comparisons.append(
                f"{quantity} {right:z.2f} and {left:z.2f} {unit} ({abs(asymmetry):.0f} % apart)"
            )
    if comparisons and (sides["steps"] >= _MIN_STEPS_PER_SIDE).all():
        sentences.append(f"Right and left: {', '.join(comparisons)}.")
    return sentences


def format_table(table: pd.DataFrame) -> pd.DataFrame:
    """Format the numbers of a table for reading.

    Args:
        table: A table in the form of `build_tables`.

    Returns:
        A table of strings, with the decimals that each unit deserves. Missing values are empty.
    """
    table = table.copy()
    for column in table.columns[1:]:
        _, unit = split_column(column)
        spec = f"z.{_DECIMALS.get(unit, 0)}f"
        table[column] = ["" if pd.isna(value) else format(value, spec) for value in table[column]]
    return table


def split_column(column: str) -> tuple[str, str]:
    """Split a column heading into its quantity and its unit.

    Args:
        column: A heading such as "speed (m/s)".

    Returns:
        The quantity and the unit. The unit is "" if the heading has none.
    """
    quantity, _, unit = column.removesuffix(")").partition(" (")
    return quantity, unit


def _summarize_angle(name: str, motion: Motion) -> dict[str, object]:
    """Return the table row with the range of motion and the extremes of one angle."""
    angle = pd.Series(motion.angles[name], motion.time).dropna()
    return {
        "angle": name,
        "range (deg)": angle.max() - angle.min(),
        "smallest (deg)": angle.min(),
        "smallest at (s)": angle.idxmin() if len(angle) else np.nan,
        "largest (deg)": angle.max(),
        "largest at (s)": angle.idxmax() if len(angle) else np.nan,
        "seen (%)": 100 * len(angle) / len(motion.time),
    }


def _tabulate_repetitions(motion: Motion) -> pd.DataFrame:
    """Return a row for each repetition, with the ranges of the angles that take part in it."""
    angles = pd.DataFrame(motion.angles)
    segments = (angles[repetition.frames] for repetition in motion.repetitions)
    ranges = pd.DataFrame(segment.max() - segment.min() for segment in segments)
    largest = ranges[_list_angles(motion.exercises[0], motion)].mean().max()
    takes_part = ranges.mean() >= _MIN_RANGE_FRACTION * largest
    table = pd.DataFrame(
        {
            "repetition": str(number),
            "start (s)": repetition.start,
            "turn (s)": motion.time[repetition.peak_frame],
            "duration (s)": repetition.end - repetition.start,
        }
        for number, repetition in enumerate(motion.repetitions, 1)
    )
    return table.join(ranges.loc[:, takes_part].add_suffix(" range (deg)"))


def _tabulate_steps(walks: list[Walk]) -> pd.DataFrame:
    """Return a row for each step of all walks."""
    steps = [step for walk in walks for step in walk.steps]
    return pd.DataFrame(
        {
            "step": f"{number} {step.side}",
            "foot contact (s)": step.time,
            "contact time (s)": step.contact,
            "step time (s)": step.duration,
            "step length (m)": step.length,
        }
        for number, step in enumerate(steps, 1)
    )


def _tabulate_sides(steps: pd.DataFrame) -> pd.DataFrame:
    """Return a row for each side. Its medians ignore the odd steps of a start or a turn."""
    groups = _group_by_side(steps)
    table = groups[_SIDE_COLUMNS].median()
    table.insert(0, "steps", groups.size())
    return table.reindex(SIDES).rename_axis("side").reset_index()


def _group_by_side(steps: pd.DataFrame) -> "pd.api.typing.DataFrameGroupBy":
    """Group the rows of `_tabulate_steps` into "right" and "left"."""
    return steps.groupby(steps["step"].str.split().str[1])
