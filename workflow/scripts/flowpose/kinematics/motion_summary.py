"""The measures of a motion in sentences, with their caveats. See docs/motion.md."""

from collections import Counter

import numpy as np

from flowpose.geometry.interpolation import find_runs
from flowpose.kinematics.coverage import abridge
from flowpose.kinematics.gait import SIDES
from flowpose.kinematics.measures import Invisibility, Motion
from flowpose.kinematics.motion_tables import (
    SIDE_COLUMNS,
    build_tables,
    compute_totals,
    list_angles,
    split_column,
)
from flowpose.kinematics.repetitions import Exercise
from flowpose.types.camera import CameraEstimate

# A limb is mentioned if it is invisible in at least this fraction of the frames.
_OFTEN_INVISIBLE_FRACTION = 0.2
# Above this fraction, it counts as always invisible.
_ALWAYS_INVISIBLE_FRACTION = 0.9
# With fewer steps, a difference between the sides is chance, and the summary leaves it out.
_MIN_STEPS_PER_SIDE = 3
# Nobody runs with a lower cadence, so the video must be in slow motion.
_MIN_RUNNING_CADENCE_PER_MIN = 110
# The name of a body part for both sides.
_BOTH_SIDES = {"leg": "legs", "arm": "arms", "foot": "feet", "trunk": "trunk"}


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

    sentences += _describe_camera(motion.camera)
    if any(walk.ground_moves for walk in motion.walks):
        sentences.append("The ground or the camera moves, so the speed is measured at the feet.")
    if any(walk.running and walk.cadence < _MIN_RUNNING_CADENCE_PER_MIN for walk in motion.walks):
        sentences.append(
            "This looks like slow motion. If so, set fps to the rate of the recording."
        )
    if motion.walks and motion.guessed_settings:
        keys = " and ".join(motion.guessed_settings)
        sentences.append(f"Lengths and speed may be wrong by 10 to 20 %: flowpose guessed {keys}.")
    return sentences + _describe_visibility(motion)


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
    angles = [motion.angles[name][span] for name in list_angles(main, motion)]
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


def _describe_steps(motion: Motion, totals: dict[str, float]) -> list[str]:
    """Return the sentences about the steps of a motion that has some."""
    sentences = [
        f"{totals['steps']} steps: {totals['cadence (1/min)']:.0f} per minute, "
        f"{totals['step length (m)']:.2f} m long, at {totals['speed (m/s)']:.2f} m/s."
    ]
    sides = build_tables(motion)["sides"]
    comparisons = []
    for column in SIDE_COLUMNS:
        (quantity, unit), (right, left) = split_column(column), sides[column]
        if np.isfinite(asymmetry := totals[f"{quantity} asymmetry (%)"]):
            comparisons.append(
                f"{quantity} {right:z.2f} and {left:z.2f} {unit} ({abs(asymmetry):.0f} % apart)"
            )
    if comparisons and (sides["steps"] >= _MIN_STEPS_PER_SIDE).all():
        sentences.append(f"Right and left: {', '.join(comparisons)}.")
    return sentences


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


def _describe_visibility(motion: Motion) -> list[str]:
    """Return the sentence about the limbs that are often invisible, if there are any."""
    clauses = []
    for limb in ("leg", "arm"):
        right, left = (_explain_invisibility(motion.invisibility[side, limb]) for side in SIDES)
        if right == left:
            reasons = {f"{limb}s are": right}
        else:
            reasons = {f"right {limb} is": right, f"left {limb} is": left}
        clauses += [f"the {subject} {reason}" for subject, reason in reasons.items() if reason]
    if not clauses:
        return []
    return [f"{'; '.join(clauses).capitalize()}. Angles that were not seen are left out."]


def _explain_invisibility(limb: Invisibility) -> str:
    """Return why and how often a limb is invisible, or "" if that is rare."""
    if limb.fraction < _OFTEN_INVISIBLE_FRACTION:
        return ""
    reason = "not in the picture" if limb.outside_fraction > limb.fraction / 2 else "hidden"
    if limb.fraction > _ALWAYS_INVISIBLE_FRACTION:
        return reason
    return f"{reason} {10 * round(10 * limb.fraction)} % of the time"
