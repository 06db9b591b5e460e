"""The summary of a motion: its results, and the doubts that matter most. See docs/motion.md."""

from collections import Counter
from collections.abc import Iterator
from typing import NamedTuple

import numpy as np

from flowpose.motion.details import join_stretches, list_details, list_times, name_exercise
from flowpose.motion.doubts import CHECK_OVERLAY, COUNTS, Count, Doubt
from flowpose.motion.gait import SIDES
from flowpose.motion.jumps import WRONG_GRAVITY
from flowpose.motion.measures import Invisibility, Motion
from flowpose.motion.slow_motion import SLOW_MOTION
from flowpose.motion.tables import build_tables, compute_totals, find_asymmetries, split_column

MAX_WORDS, MAX_CAVEATS = 80, 3

# A range of motion may be off by this much, so a smaller one is not mentioned.
_RANGE_ERROR_DEG = 15
# The summary says so if the person is missing for this fraction of the time.
_OFTEN_MISSING_FRACTION = 0.2
# A limb is mentioned if it or its bend is invisible in at least this fraction of the frames.
_OFTEN_INVISIBLE_FRACTION = 0.2
# Above this fraction, it counts as always invisible.
_ALWAYS_INVISIBLE_FRACTION = 0.9
# A camera's tilt is mentioned from this angle on. The vertical is usually 4 degrees off.
_LARGE_TILT_DEG = 15

_Totals = dict[str, float]


class Description(NamedTuple):
    """A motion in sentences.

    Attributes:
        summary: The results, and then up to `MAX_CAVEATS` caveats, in at most `MAX_WORDS` words.
        details: Everything else.
    """

    summary: list[str]
    details: list[str]


def describe_motion(motion: Motion) -> Description:
    """Describe a motion. The most important caveat comes first, and each says what to do."""
    totals = compute_totals(motion)
    results, caveats = list(_describe_counts(motion, totals)), list(_list_caveats(motion, totals))
    further = list(_describe_further_results(motion))

    def fits(*sentences: str) -> bool:
        return len(" ".join([*results, *sentences]).split()) <= MAX_WORDS

    # The first caveat matters more than further results, and these more than the other caveats.
    while further and fits(further[0], *caveats[:1]):
        results.append(further.pop(0))
    n_shown = max(n for n in range(MAX_CAVEATS + 1) if n <= 1 or fits(*caveats[:n]))
    return Description(
        results + caveats[:n_shown], further + caveats[n_shown:] + list_details(motion)
    )


# --- Results ---


def _describe_counts(motion: Motion, totals: _Totals) -> Iterator[str]:
    """Yield a sentence for each count that is not 0. In slow motion, the times are left out."""

    def describe(count: Count, name: str, lengths: list[str], times: list[str]) -> str:
        means = ", ".join(lengths if motion.slowdown > 1 else lengths + times)
        words = f"{_qualify(count, int(totals[count]), motion.doubts)} {name}"
        return f"{words}: {means}." if means else f"{words}."

    if motion.jumps:
        height = f"{totals['jump height (m)']:.2f} m high"
        flight = [f"{totals['flight time (s)']:.2f} s in the air"]
        if len(motion.jumps) == 1:
            yield describe("jumps", f"jump at {motion.jumps[0].take_off:.1f} s", [height], flight)
        else:
            yield describe("jumps", "jumps", [f"on average {height}"], flight)
    if motion.repetitions:
        period = [f"one every {totals['period (s)']:.2f} s"]
        yield describe("repetitions", name_exercise(motion.exercises[0]), [], period)
    if motion.walks:
        cadence, speed = f"{totals['cadence (1/min)']:.0f} per minute", totals["speed (m/s)"]
        if np.isfinite(speed):
            length = [f"{totals['step length (m)']:.2f} m long"]
            yield describe("steps", "steps", length, [cadence, f"at {speed:.2f} m/s"])
        else:
            yield describe("steps", "steps on the spot", [], [cadence])
    if not any(totals[count] for count in COUNTS):
        yield "No steps, repetitions or jumps were found."


def _qualify(count: Count, number: int, doubts: list[Doubt]) -> str:
    """Return words such as "5" or "Perhaps 5". A number whose error exceeds it is left out."""
    errors = [doubt.error for doubt in doubts if doubt.count == count]
    # An infinite error says that more may have happened, and not that this number is wrong.
    if sum(filter(np.isfinite, errors)) > number > 1:
        return "An unknown number of"
    return f"Perhaps {number}" if errors else str(number)


def _describe_further_results(motion: Motion) -> Iterator[str]:
    """Yield the highest jump, a limp, and what else is known if nothing is counted."""
    if len(motion.jumps) > 1:
        best = max(motion.jumps, key=lambda jump: jump.height)
        yield f"The highest jump is {best.height:.2f} m, at {best.take_off:.1f} s."
    if motion.walks and motion.slowdown == 1:
        differences = [
            f"{quantity} {sides.right:z.2f} and {sides.left:z.2f} {unit}"
            for column, sides in find_asymmetries(motion.walks).items()
            for quantity, unit in [split_column(column)]
            if sides.is_significant
        ]
        if differences:
            yield f"Right and left differ: {', '.join(differences)}."
    if (rhythm := motion.rhythm) and not motion.repetitions and motion.slowdown == 1:
        times = list_times([[rhythm.start, rhythm.end]])
        yield f"The motion from {times} s repeats every {rhythm.period:.2f} s."
    ranges = build_tables(motion)["angles"].set_index("angle")["range (deg)"]
    if not (motion.walks or motion.jumps) and ranges.max() > _RANGE_ERROR_DEG:
        yield f"The largest range of motion is {ranges.max():.0f} degrees ({ranges.idxmax()})."


# --- Caveats ---


def _list_caveats(motion: Motion, totals: _Totals) -> Iterator[str]:
    """Yield the caveats: first those of all numbers, then of the counts, and then of the others."""
    if motion.slowdown > 1:
        yield (
            f"This looks like slow motion, by a factor of about {motion.slowdown}. If so, set fps "
            f"to the rate of the recording, probably {motion.slowdown * motion.fps:.0f}."
        )
    yield from _list_doubts(motion, totals)

    coverage = motion.coverage
    if stretches := coverage.implausible:
        yield (
            f"The pose flips or is implausible from {list_times(stretches)} s, and has no angles "
            "there. Film nearer, or with more light."
        )
    missing = sum(end - start for start, end in coverage.find_gaps(coverage.estimated))
    if missing > _OFTEN_MISSING_FRACTION * np.ptp(coverage.edges):
        yield (
            f"The person is missing for {missing:.1f} s of the video's {coverage.duration:.1f} s. "
            "If they are there, look for them in people.png, or set crop."
        )
    if coverage.n_other_people:
        yield "The video has several people. To measure another, see people.png and set person."
    if motion.exercises[1:]:
        start = motion.exercises[1].repetitions[0].start
        yield (
            f"A second exercise, from {start:.1f} s on, is not counted. "
            "Select it with frames.start and frames.end."
        )
    yield from _list_caveats_of_lengths(motion, totals)
    flexions = [
        name for name, part in motion.unknown_flexions.items() if part >= _OFTEN_INVISIBLE_FRACTION
    ]
    if flexions:
        yield (
            f"This view does not show the bend of {_name_joints(flexions)}, "
            "so angles are left out. Film from the side."
        )
    yield from _describe_visibility(motion)


def _list_doubts(motion: Motion, totals: _Totals) -> Iterator[str]:
    """Yield the main reason for each uncertain count, and why a height of a jump is uncertain."""
    doubts = [doubt for doubt in motion.doubts if doubt.reason != SLOW_MOTION]
    counts_by_reason: dict[str, list[Count]] = {}
    for count in sorted(COUNTS, key=lambda count: not totals[count]):
        errors: dict[str, float] = {}
        for doubt in (doubt for doubt in doubts if doubt.count == count):
            errors[doubt.reason] = errors.get(doubt.reason, 0) + doubt.error
        if errors:
            counts_by_reason.setdefault(max(errors, key=errors.__getitem__), []).append(count)
    for reason, counts in counts_by_reason.items():
        main = [d for d in doubts if (d.reason, d.count) == (reason, counts[0])]
        first, *others = join_stretches(main)
        times = f"{list_times([first])} s{', and later' if others else ''}"
        subject = f"The number of {counts[0]} is" if len(counts) == 1 else "The counts are"
        yield f"{subject} uncertain: {reason} ({times}). {main[0].advice}"
    reasons = Counter(jump.doubt for jump in motion.jumps if jump.doubt and motion.slowdown == 1)
    for reason, n in reasons.most_common(1):
        advice = "Check the settings height and fps." if reason == WRONG_GRAVITY else CHECK_OVERLAY
        subject = "The height of a jump is" if n == 1 else f"The heights of {n} jumps are"
        yield f"{subject} uncertain: {reason}. {advice}"


def _list_caveats_of_lengths(motion: Motion, totals: _Totals) -> Iterator[str]:
    """Yield why the scale, the vertical or the path may be wrong."""
    has_speed = np.isfinite(totals.get("speed (m/s)", np.nan))
    if has_speed and motion.guessed_settings:
        keys = " and ".join(motion.guessed_settings)
        yield f"Lengths and speed may be 10 to 20 % off. Set {keys}."
    if (has_speed or motion.jumps) and motion.camera.motion == "travels":
        yield "The camera moves or zooms, so lengths are less exact. Film from one place."
    if motion.camera_tilt >= _LARGE_TILT_DEG:
        yield (
            f"The camera seems tilted by {motion.camera_tilt:.0f} degrees. If it was level, "
            "heights and leans are wrong: film the person standing upright, too."
        )


def _name_joints(angles: list[str]) -> str:
    """Return words such as "the knees and the left elbow" for the names of their flexions."""
    sides: dict[str, list[str]] = {}
    for side, joint, _ in map(str.split, angles):
        sides.setdefault(joint, []).append(side)
    return " and ".join(
        f"the {joint}s" if len(of_joint) > 1 else f"the {of_joint[0]} {joint}"
        for joint, of_joint in sides.items()
    )


def _describe_visibility(motion: Motion) -> Iterator[str]:
    """Yield a caveat for the legs and one for the arms, if they are often invisible."""
    for limb in ("leg", "arm"):
        right, left = (_explain_invisibility(motion.invisibility[side, limb]) for side in SIDES)
        if right == left:
            reasons = {f"{limb}s are": right}
        else:
            reasons = {f"right {limb} is": right, f"left {limb} is": left}
        if clauses := [f"the {subject} {reason}" for subject, reason in reasons.items() if reason]:
            yield f"{'; '.join(clauses).capitalize()}. For all angles, film from another place."


def _explain_invisibility(limb: Invisibility) -> str:
    """Return why and how often a limb is invisible, or "" if that is rare."""
    if limb.fraction < _OFTEN_INVISIBLE_FRACTION:
        return ""
    reason = "not in the picture" if limb.outside_fraction > limb.fraction / 2 else "hidden"
    if limb.fraction > _ALWAYS_INVISIBLE_FRACTION:
        return reason
    return f"{reason} {10 * round(10 * limb.fraction)} % of the time"
