"""What the page says of a motion beyond its summary. See docs/motion.md."""

from collections import Counter
from collections.abc import Sequence

import numpy as np

from flowpose._utils.text import abridge
from flowpose.motion.doubts import COUNTS, Doubt
from flowpose.motion.gait import SIDES
from flowpose.motion.jumps import Jump
from flowpose.motion.measures import Motion
from flowpose.motion.repetitions import Exercise
from flowpose.motion.tables import build_tables, find_asymmetries, split_column
from flowpose.types.camera import CameraEstimate

# Doubts for the same reason are one stretch if they are no further apart than this.
_MAX_DOUBT_GAP_S = 2.0
# The details give the turning points of so many angles. The table has all.
_MAX_TURNING_ANGLES = 4
# The name of a body part for both sides.
_BOTH_SIDES = {"leg": "legs", "arm": "arms", "foot": "feet", "trunk": "trunk"}


def list_details(motion: Motion) -> list[str]:
    """Describe the seconds covered, all reasons for doubt, what is left out, and the cameras."""
    sentences = [motion.coverage.describe(), *_describe_uncertain_counts(motion.doubts)]
    if reasons := describe_jump_doubts(motion.jumps):
        sentences.append(f"Uncertain jumps: {reasons}.")
    if left_out := _list_left_out(motion):
        sentences.append(f"Not counted: {'; '.join(left_out)}.")
    if (table := build_tables(motion).get("turning points")) is not None:
        rows = table.head(_MAX_TURNING_ANGLES).itertuples(index=False)
        angles = ", ".join(f"{name} {low:z.0f} to {high:z.0f}" for name, low, high in rows)
        sentences.append(f"The mean angles at the turning points, in degrees: {angles}.")
    if motion.walks:
        sentences += _describe_symmetry(motion)
    if any(walk.ground_moves for walk in motion.walks):
        sentences.append("The ground or the camera moves, so the speed is measured at the feet.")
    if motion.unknown_flexions:
        parts = ", ".join(
            f"{name} {100 * part:.0f} %" for name, part in motion.unknown_flexions.items()
        )
        sentences.append(
            f"Frames left out, as a slight bend toward the camera is not seen: {parts}."
        )
    sentences.append(
        "Ranges of motion are usually 5 to 15 degrees off, and more often too small than too "
        "large. In fast or unusual motions, they may be 20 degrees off."
    )
    return sentences + _describe_camera(motion.camera)


def describe_doubts(doubts: list[Doubt], count: str) -> str:
    """Say when and why a count, such as "steps", is uncertain; "" if it is sure.

    Example:
        >>> doubts = [Doubt("steps", 1.0, 2.0, "why", 1.0), Doubt("steps", 7.0, 7.0, "why", 1.0)]
        >>> describe_doubts(doubts, "steps")
        'why (1.0 to 2.0, 7.0 s)'
    """
    by_reason: dict[str, list[Doubt]] = {}
    for doubt in (doubt for doubt in doubts if doubt.count == count):
        by_reason.setdefault(doubt.reason, []).append(doubt)
    return "; ".join(
        f"{reason} ({list_times(join_stretches(alike))} s)" for reason, alike in by_reason.items()
    )


def join_stretches(doubts: list[Doubt]) -> list[list[float]]:
    """Return the starts and the ends of doubts in s, in order. Near ones are joined."""
    stretches: list[list[float]] = []
    for doubt in sorted(doubts, key=lambda doubt: doubt.start):
        if stretches and doubt.start <= stretches[-1][1] + _MAX_DOUBT_GAP_S:
            stretches[-1][1] = max(stretches[-1][1], doubt.end)
        else:
            stretches.append([doubt.start, doubt.end])
    return stretches


def describe_jump_doubts(jumps: list[Jump]) -> str:
    """Say which jumps are uncertain and why, by the times of their take-offs; "" if none is."""
    times: dict[str, list[list[float]]] = {}
    for jump in (jump for jump in jumps if jump.doubt):
        times.setdefault(jump.doubt, []).append([jump.take_off])
    return "; ".join(f"{reason} ({list_times(times[reason])} s)" for reason in times)


def list_times(stretches: Sequence[Sequence[float]]) -> str:
    """Return words such as "1.0 to 2.5, 7.0"."""
    return abridge([" to ".join(dict.fromkeys(f"{t:.1f}" for t in ends)) for ends in stretches])


def name_exercise(exercise: Exercise) -> str:
    """Return words such as "repetitions of the arms (5 right, 5 left)"."""
    counts = Counter(repetition.side for repetition in exercise.repetitions)
    if len(counts) == 1 and "" not in counts:
        return f"repetitions of the {next(iter(counts))} {exercise.part}"
    words = f"repetitions of the {_BOTH_SIDES[exercise.part]}"
    if not all(counts[side] for side in SIDES):
        return words
    sides = [f"{counts[side]} {side or 'with both'}" for side in (*SIDES, "") if counts[side]]
    return f"{words} ({', '.join(sides)})"


def _describe_uncertain_counts(doubts: list[Doubt]) -> list[str]:
    """Return a sentence for each uncertain count, or one for all if they have the same reasons."""
    reasons = {count: describe_doubts(doubts, count) for count in COUNTS}
    if reasons["steps"] and len(set(reasons.values())) == 1:
        return [f"All three counts are uncertain: {reasons['steps']}."]
    return [f"The number of {count} is uncertain: {why}." for count, why in reasons.items() if why]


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
        name = f"{len(other.repetitions)} {name_exercise(other)}"
        left_out.append(f"another exercise from {first.start:.1f} to {end:.1f} s, with {name}")
    for part, name in (_BOTH_SIDES | {"body": "whole body"}).items():
        if times := [[other.start, other.end] for other in motion.uncounted if other.part == part]:
            left_out.append(f"motion of the {name} from {list_times(times)} s")
    return left_out


def _describe_symmetry(motion: Motion) -> list[str]:
    """Say in which parameters of the steps the sides cannot be told apart."""
    alike = [
        split_column(column)[0]
        for column, sides in find_asymmetries(motion.walks).items()
        if np.isfinite(sides.uncertainty) and not sides.is_significant
    ]
    sentence = f"Right and left differ by less than the uncertainty in {', '.join(alike)}."
    return [sentence] if alike else []


def _describe_camera(camera: CameraEstimate) -> list[str]:
    """Return sentences about a camera that does not rest, or whose focal length was estimated."""
    sentences = {
        "rests": [],
        "turns": ["The camera turns. The background shows how, and the path is corrected for it."],
        "travels": ["The camera moves or zooms."],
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
