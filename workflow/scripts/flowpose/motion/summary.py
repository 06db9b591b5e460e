"""The measures of a motion in sentences, with their caveats. See docs/motion.md."""

from collections import Counter

import numpy as np

from flowpose._utils.text import abridge
from flowpose.motion.doubts import COUNTS, Doubt
from flowpose.motion.gait import SIDES, Walk
from flowpose.motion.jumps import Jump
from flowpose.motion.measures import Invisibility, Motion
from flowpose.motion.repetitions import Exercise
from flowpose.motion.tables import (
    build_tables,
    compute_totals,
    find_asymmetries,
    split_column,
)
from flowpose.types.camera import CameraEstimate

# A limb is mentioned if it is invisible in at least this fraction of the frames.
_OFTEN_INVISIBLE_FRACTION = 0.2
# Above this fraction, it counts as always invisible.
_ALWAYS_INVISIBLE_FRACTION = 0.9
# Doubts for the same reason are one stretch if they are no further apart than this.
_MAX_DOUBT_GAP_S = 2.0
# Nobody runs with a lower cadence, so the video must be in slow motion.
_MIN_RUNNING_CADENCE_PER_MIN = 110
# With shorter steps, it may be a drill such as high knees, which can have any cadence.
_MIN_RUNNING_STEP_M = 0.5
# A camera's tilt is mentioned from this angle on. The vertical is usually 4 degrees off.
_LARGE_TILT_DEG = 15
# The summary gives the turning points of so many angles. The table has all.
_MAX_TURNING_ANGLES = 4
# The name of a body part for both sides.
_BOTH_SIDES = {"leg": "legs", "arm": "arms", "foot": "feet", "trunk": "trunk"}


def describe_motion(motion: Motion) -> list[str]:
    """Describe a motion in sentences: the seconds covered, the main results, and then caveats."""
    totals = compute_totals(motion)
    sentences = [motion.coverage.describe()]
    if motion.jumps:
        sentences += _describe_jumps(motion, totals)
    if motion.repetitions:
        sentences.append(_describe_repetitions(motion.exercises[0], totals))
    if motion.walks:
        sentences += _describe_steps(motion, totals)
    if not (motion.repetitions or motion.walks or motion.jumps):
        sentences.append("No steps, repetitions or jumps were found.")
    sentences += _describe_uncertain_counts(motion.doubts)
    if left_out := _list_left_out(motion):
        sentences.append(f"Not counted: {'; '.join(left_out)}.")
    sentences += _describe_cycle(motion)

    largest = build_tables(motion)["angles"].dropna().nlargest(3, "range (deg)")
    ranges = [f"{row['angle']} {row['range (deg)']:.0f}" for _, row in largest.iterrows()]
    if ranges:
        sentences.append(f"The largest ranges of motion, in degrees: {', '.join(ranges)}.")
        sentences.append(
            "Ranges are usually 5 to 15 degrees off, and more often too small than too large. "
            "In fast or unusual motions, they may be 20 degrees off."
        )

    sentences += motion.notes or _describe_camera(motion.camera)
    if motion.camera_tilt >= _LARGE_TILT_DEG:
        sentences.append(
            f"The camera seems to be tilted by {motion.camera_tilt:.0f} degrees. Leans and heights "
            "are corrected for that. If it was level, the heights are wrong, and the leans are "
            "off by up to that angle."
        )
    if any(walk.ground_moves for walk in motion.walks):
        sentences.append("The ground or the camera moves, so the speed is measured at the feet.")
    if not totals["steps uncertain"] and any(map(_is_slow_motion, motion.walks)):
        sentences.append(
            "This looks like slow motion. If so, set fps to the rate of the recording."
        )
    if motion.guessed_settings and np.isfinite(totals.get("speed (m/s)", np.nan)):
        keys = " and ".join(motion.guessed_settings)
        sentences.append(f"Lengths and speed may be wrong by 10 to 20 %: flowpose guessed {keys}.")
    return sentences + _describe_visibility(motion)


def describe_doubts(doubts: list[Doubt], count: str) -> str:
    """Say when and why a count, such as "steps", is uncertain; "" if it is sure.

    Example:
        >>> doubts = [Doubt("steps", 1.0, 2.0, "why", 1.0), Doubt("steps", 7.0, 7.0, "why", 1.0)]
        >>> describe_doubts(doubts, "steps")
        'why (1.0 to 2.0, 7.0 s)'
    """
    stretches: dict[str, list[list[float]]] = {}
    for doubt in (doubt for doubt in doubts if doubt.count == count):
        known = stretches.setdefault(doubt.reason, [])
        if known and doubt.start <= known[-1][1] + _MAX_DOUBT_GAP_S:
            known[-1][1] = max(known[-1][1], doubt.end)
        else:
            known.append([doubt.start, doubt.end])
    return "; ".join(f"{reason} ({_list_times(times)} s)" for reason, times in stretches.items())


def describe_jump_doubts(jumps: list[Jump]) -> str:
    """Say which jumps are uncertain and why, by the times of their take-offs; "" if none is."""
    times: dict[str, list[list[float]]] = {}
    for jump in (jump for jump in jumps if jump.doubt):
        times.setdefault(jump.doubt, []).append([jump.take_off])
    return "; ".join(f"{reason} ({_list_times(times[reason])} s)" for reason in times)


def _describe_uncertain_counts(doubts: list[Doubt]) -> list[str]:
    """Return a sentence for each uncertain count, or one for all if they have the same reasons."""
    reasons = {count: describe_doubts(doubts, count) for count in COUNTS}
    if reasons["steps"] and len(set(reasons.values())) == 1:
        return [f"All three counts are uncertain: {reasons['steps']}."]
    return [f"The number of {count} is uncertain: {why}." for count, why in reasons.items() if why]


def _list_times(stretches: list[list[float]]) -> str:
    """Return words such as "1.0 to 2.5, 7.0"."""
    return abridge([" to ".join(dict.fromkeys(f"{t:.1f}" for t in ends)) for ends in stretches])


def _mark(totals: dict[str, float], count: str) -> str:
    """Return the word that precedes an uncertain count."""
    return "Perhaps " if totals[f"{count} uncertain"] else ""


def _describe_repetitions(exercise: Exercise, totals: dict[str, float]) -> str:
    """Return the sentence about the repetitions that were counted."""
    name, period = _mark(totals, "repetitions") + _name_exercise(exercise), totals["period (s)"]
    return f"{name}: one every {period:.2f} s ({60 / period:.0f} per minute)."


def _describe_jumps(motion: Motion, totals: dict[str, float]) -> list[str]:
    """Return the sentences about the jumps of a motion that has some."""
    jumps = motion.jumps
    # The flag in the totals is also set if only a height is in doubt.
    mark = "Perhaps " if describe_doubts(motion.doubts, "jumps") else ""
    means = f"{totals['jump height (m)']:.2f} m high, {totals['flight time (s)']:.2f} s in the air"
    best = max(jumps, key=lambda jump: jump.height)
    if len(jumps) == 1:
        sentences = [f"{mark}1 jump at {best.take_off:.1f} s: {means}."]
    else:
        highest = f"The highest is {best.height:.2f} m, at {best.take_off:.1f} s."
        sentences = [f"{mark}{len(jumps)} jumps: on average {means}. {highest}"]
    if reasons := describe_jump_doubts(jumps):
        sentences.append(f"Uncertain jumps: {reasons}.")
    return sentences


def _describe_cycle(motion: Motion) -> list[str]:
    """Return the sentences about the period and the turning points of a motion that repeats."""
    sentences = []
    if (rhythm := motion.rhythm) and not motion.repetitions:
        times = _list_times([[rhythm.start, rhythm.end]])
        sentences.append(f"The motion from {times} s repeats every {rhythm.period:.2f} s.")
    if (table := build_tables(motion).get("turning points")) is not None:
        rows = table.head(_MAX_TURNING_ANGLES).itertuples(index=False)
        angles = ", ".join(f"{name} {low:z.0f} to {high:z.0f}" for name, low, high in rows)
        sentences.append(f"The mean angles at the turning points, in degrees: {angles}.")
    return sentences


def _list_left_out(motion: Motion) -> list[str]:
    """Return the motions that are counted as nothing, in words."""
    left_out = []
    for main in motion.exercises[:1]:
        kinds = {"incomplete": main.incomplete, "different": main.unlike, "hidden": main.guessed}
        left_out += [
            f"{len(times)} {kind} motion{'s' * (len(times) > 1)} "
            f"(at {abridge([f'{time:.1f}' for time in times])} s)"
            for kind, times in kinds.items()
            if times
        ]
    for other in motion.exercises[1:]:
        first, last = other.repetitions[0], other.repetitions[-1]
        end = np.fmax(last.end, motion.time[last.peak_frame])
        left_out.append(
            f"another exercise from {first.start:.1f} to {end:.1f} s, with {_name_exercise(other)}"
        )
    for part, name in (_BOTH_SIDES | {"body": "whole body"}).items():
        if times := [[other.start, other.end] for other in motion.uncounted if other.part == part]:
            left_out.append(f"motion of the {name} from {_list_times(times)} s")
    return left_out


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
    steps, cadence = f"{totals['steps']} steps", f"{totals['cadence (1/min)']:.0f} per minute"
    length, speed, mark = totals["step length (m)"], totals["speed (m/s)"], _mark(totals, "steps")
    if np.isfinite(speed):
        sentences = [f"{mark}{steps}: {cadence}, {length:.2f} m long, at {speed:.2f} m/s."]
    else:
        sentences = [f"{mark}{steps} on the spot: {cadence}."]
    differences, limits = [], []
    for column, sides in find_asymmetries(motion.walks).items():
        quantity, unit = split_column(column)
        if sides.is_significant:
            differences.append(
                f"{quantity} {sides.right:z.2f} and {sides.left:z.2f} {unit} "
                f"({abs(sides.index):.0f} % apart, give or take {sides.uncertainty:.0f})"
            )
        elif np.isfinite(sides.uncertainty):
            limits.append(f"{sides.uncertainty:.0f} % in {quantity}")
    if differences:
        sentences.append(f"Right and left: {', '.join(differences)}.")
    elif limits:
        sentences.append(
            f"Right and left differ by less than the uncertainty, which is {', '.join(limits)}."
        )
    return sentences


def _is_slow_motion(walk: Walk) -> bool:
    """Return whether somebody runs along with a cadence that gravity does not allow."""
    travels = walk.speed * 60 / walk.cadence > _MIN_RUNNING_STEP_M
    return bool(walk.running and travels and walk.cadence < _MIN_RUNNING_CADENCE_PER_MIN)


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
