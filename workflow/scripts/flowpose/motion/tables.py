"""The measures of a motion as tables and totals. See docs/motion.md."""

import numpy as np
import pandas as pd

from flowpose.motion.cycles import list_cycles, tabulate_turning_points
from flowpose.motion.doubts import COUNTS
from flowpose.motion.gait import SIDES, Asymmetry, Walk, compare_sides
from flowpose.motion.jumps import WRONG_GRAVITY, Jump
from flowpose.motion.measures import Motion
from flowpose.motion.repetitions import Exercise

# The parameters of the steps that are compared between the right and the left side. Errors of the
# pose may put the sides this far apart in every step: the far leg is seen worse.
_SIDE_BIAS = {"step time (s)": 0.04, "step length (m)": 0.15, "contact time (s)": 0.04}
# The number of decimals for each unit, in tables that people read.
_DECIMALS = {"deg": 0, "s": 2, "m": 2, "m/s": 2, "m/s²": 1, "1/min": 0}
# An angle takes part in a repetition if it has this fraction of the counted part's largest range.
_MIN_RANGE_FRACTION = 0.5
# For each body part that can be counted: the joints of its angles.
_JOINTS_OF_PARTS = {
    "leg": ("hip", "knee"),
    "arm": ("shoulder", "elbow"),
    "foot": ("ankle",),
    "trunk": ("trunk",),
}


def build_tables(motion: Motion) -> dict[str, pd.DataFrame]:
    """Tabulate a motion.

    Returns:
        The tables "angles", "jumps", "turning points", "repetitions", "sides" and "steps", without
        those that would be empty. The first column names the row. The others have headings of the
        form "quantity (unit)".
    """
    tables = {"angles": pd.DataFrame(_summarize_angle(name, motion) for name in motion.angles)}
    tables["jumps"] = _tabulate_jumps(motion.jumps)
    cycles = list_cycles(motion.repetitions, motion.rhythm, motion.time)
    tables["turning points"] = tabulate_turning_points(motion.angles, cycles)
    if motion.repetitions:
        tables["repetitions"] = _tabulate_repetitions(motion)
    if motion.walks:
        steps = _tabulate_steps(motion.walks)
        tables |= {"sides": _tabulate_sides(steps, motion.walks), "steps": steps}
    return {name: table for name, table in tables.items() if len(table)}


def compute_totals(motion: Motion) -> dict[str, float]:
    """Count the repetitions, steps and jumps, and average their parameters.

    Returns:
        The counts "repetitions", "steps" and "jumps", and for each a flag like "steps uncertain",
        which is 1 or 0. If anything was counted, its means follow, with keys of the form
        "quantity (unit)". An asymmetry is NaN unless it exceeds its uncertainty. Last come the
        seconds that are covered.
    """
    tables = build_tables(motion)
    walks = motion.walks
    n_steps = [len(walk.steps) for walk in walks]
    totals: dict[str, float] = {"repetitions": len(motion.repetitions), "steps": sum(n_steps)}
    totals["jumps"] = len(motion.jumps)
    for count in COUNTS:
        totals[f"{count} uncertain"] = int(any(doubt.count == count for doubt in motion.doubts))
    if any(jump.doubt for jump in motion.jumps):
        totals["jumps uncertain"] = 1
    if motion.jumps:
        # A slowed replay among other jumps would spoil the mean.
        timed = [jump for jump in motion.jumps if jump.doubt != WRONG_GRAVITY] or motion.jumps
        totals["flight time (s)"] = float(np.mean([jump.flight_time for jump in timed]))
        totals["jump height (m)"] = tables["jumps"]["height (m)"].mean()
        totals["highest jump (m)"] = tables["jumps"]["height (m)"].max()
    if motion.repetitions:
        totals["repetition time (s)"] = tables["repetitions"]["duration (s)"].mean()
        periods = tables["repetitions"]["turn (s)"].diff()
        # Longer periods are breaks between sets.
        totals["period (s)"] = periods[periods < 2 * periods.median()].mean()
        sides = [repetition.side for repetition in motion.repetitions]
        totals["repetitions of the other side"] = min(map(sides.count, SIDES))
    elif motion.rhythm:
        totals["period (s)"] = motion.rhythm.period
    if walks:
        totals["cadence (1/min)"] = np.average([walk.cadence for walk in walks], weights=n_steps)
        # Steps on the spot have no speed.
        totals["speed (m/s)"] = pd.Series(np.repeat([walk.speed for walk in walks], n_steps)).mean()
        # Both sides count alike, even if one has made more steps.
        by_side = _group_by_side(tables["steps"], walks)
        totals |= by_side[["step length (m)", "contact time (s)"]].mean().mean().to_dict()
        for column, asymmetry in find_asymmetries(walks).items():
            name = f"{split_column(column)[0]} asymmetry"
            totals[f"{name} (%)"] = asymmetry.index if asymmetry.is_significant else np.nan
            totals[f"{name} uncertainty (%)"] = asymmetry.uncertainty
    return totals | motion.coverage.totals


def find_asymmetries(walks: list[Walk]) -> dict[str, Asymmetry]:
    """Compare the steady steps of the right and the left foot, in at least one walk.

    The result has the step time, the step length and the contact time, by their headings.
    """
    table, steps = _tabulate_steps(walks), [step for walk in walks for step in walk.steps]
    right, left = (table[[s.is_steady and s.side == side for s in steps]] for side in SIDES)
    return {
        column: compare_sides(right[column].to_numpy(), left[column].to_numpy(), bias)
        for column, bias in _SIDE_BIAS.items()
    }


def format_table(table: pd.DataFrame) -> pd.DataFrame:
    """Format a table of `build_tables` with the decimals that suit each unit. NaN becomes ""."""
    table = table.copy()
    for column in table.columns[1:]:
        _, unit = split_column(column)
        spec = f"z.{_DECIMALS.get(unit, 0)}f"
        table[column] = ["" if pd.isna(value) else format(value, spec) for value in table[column]]
    return table


def split_column(column: str) -> tuple[str, str]:
    """Split a heading such as "speed (m/s)" into its quantity and its unit, which may be ""."""
    quantity, _, unit = column.removesuffix(")").partition(" (")
    return quantity, unit


def list_angles(exercise: Exercise, motion: Motion) -> list[str]:
    """List the keys of `motion.angles` for the body part and the sides that make an exercise."""
    sides = {repetition.side for repetition in exercise.repetitions}
    return [
        name
        for name in motion.angles
        if any(joint in name for joint in _JOINTS_OF_PARTS[exercise.part])
        and name.startswith(tuple(sides))
    ]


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
    largest = ranges[list_angles(motion.exercises[0], motion)].mean().max()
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


def _tabulate_jumps(jumps: list[Jump]) -> pd.DataFrame:
    """Return a row for each jump."""
    return pd.DataFrame(
        {
            "jump": str(number),
            "take-off (s)": jump.take_off,
            "flight time (s)": jump.flight_time,
            "height (m)": jump.height,
            "acceleration (m/s²)": jump.acceleration,
            "uncertain": int(bool(jump.doubt)),
        }
        for number, jump in enumerate(jumps, 1)
    )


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


def _tabulate_sides(steps: pd.DataFrame, walks: list[Walk]) -> pd.DataFrame:
    """Return a row for each side: the number of its steps, and the medians of the steady ones."""
    medians = {column: [a.right, a.left] for column, a in find_asymmetries(walks).items()}
    counts = _group_by_side(steps, walks).size().reindex(SIDES, fill_value=0).to_numpy()
    return pd.DataFrame({"side": SIDES, "steps": counts, **medians})


def _group_by_side(steps: pd.DataFrame, walks: list[Walk]) -> "pd.api.typing.DataFrameGroupBy":
    """Group the rows of `_tabulate_steps` into "right" and "left"."""
    return steps.groupby(np.array([step.side for walk in walks for step in walk.steps]))
