"""The motion of a sequence as tables and sentences. docs/motion.md explains them."""

from collections.abc import Mapping
from pathlib import Path

import numpy as np
import pandas as pd

from flowpose.evaluation.paper_table import markdown_table
from flowpose.motion.measures import Motion
from flowpose.pose.gaps import runs
from flowpose.storage.whole_files import damage_named, replacing

# Decimals of each unit in tables for people.
_DIGITS = {"deg": 0, "s": 2, "m": 2, "m/s": 2, "1/min": 0}
# Nobody runs with fewer steps per minute.
_SLOWEST_RUN = 110
# Angles that move by this part of the counted one belong to a repetition, too.
_TAKES_PART = 0.5


def tables(motion: Motion) -> dict[str, pd.DataFrame]:
    """The tables that have rows. Their first column names a row; the others have "name (unit)"."""
    steps = [step for walk in motion.walks for step in walk.steps]
    rows = {
        "angles": [_extremes(name, motion) for name in motion.angles],
        "repetitions": _repetitions(motion),
        "steps": [
            {
                "step": f"{number} {step.side}",
                "foot contact (s)": step.time,
                "contact time (s)": step.contact,
                "step time (s)": step.duration,
                "step length (m)": step.length,
            }
            for number, step in enumerate(steps, 1)
        ],
    }
    return {name: pd.DataFrame(of) for name, of in rows.items() if of}


def totals(motion: Motion) -> dict[str, float]:
    """The numbers of repetitions and steps, and their means if there are any."""
    walks, found = motion.walks, tables(motion)
    counts = [len(walk.steps) for walk in walks]
    total: dict[str, float] = {"repetitions": len(motion.repetitions), "steps": sum(counts)}
    if motion.repetitions:
        total["repetition time (s)"] = found["repetitions"]["duration (s)"].mean()
        periods = found["repetitions"]["turn (s)"].diff()
        # Without the breaks between sets.
        total["period (s)"] = periods[periods < 2 * periods.median()].mean()
        total["repetitions of the other side"] = motion.other_side
    if walks:
        total["cadence (1/min)"] = np.average([of.cadence for of in walks], weights=counts)
        total["speed (m/s)"] = np.average([of.speed for of in walks], weights=counts)
        total |= found["steps"][["step length (m)", "contact time (s)"]].mean().to_dict()
    return total


def sentences(motion: Motion) -> list[str]:
    """The main results, and what the reader has to know about them."""
    total, said = totals(motion), []
    if motion.repetitions:
        said.append(
            f"{total['repetitions']} repetitions, counted by the {motion.repeated}: one every "
            f"{total['period (s)']:.2f} s ({60 / total['period (s)']:.0f} per minute)."
        )
        if motion.other_side:
            said.append(f"The other side makes {motion.other_side} repetitions of its own.")
        during = slice(motion.repetitions[0].turn, motion.repetitions[-1].turn)
        gaps = runs(np.isnan(motion.angles[motion.repeated][during]))
        if any(np.ptp(motion.time[during][gap]) > total["period (s)"] / 2 for gap in gaps):
            said.append("There may be more, because this angle was not seen for a while.")
    if motion.walks:
        said.append(
            f"{total['steps']} steps: {total['cadence (1/min)']:.0f} per minute, "
            f"{total['step length (m)']:.2f} m long, at {total['speed (m/s)']:.2f} m/s."
        )
    said = said or ["No steps and no repetitions were found."]
    largest = tables(motion)["angles"].dropna().nlargest(3, "range (deg)")
    ranges = [f"{row['angle']} {row['range (deg)']:.0f}" for _, row in largest.iterrows()]
    if ranges:
        said.append(f"The largest ranges of motion, in degrees: {', '.join(ranges)}.")
    if any(walk.ground_moves for walk in motion.walks):
        said.append("The ground or the camera moves, so the speed is measured at the feet.")
    if any(walk.running and walk.cadence < _SLOWEST_RUN for walk in motion.walks):
        said.append("This looks like slow motion. If so, set fps to the rate of the recording.")
    if motion.walks and not motion.to_scale:
        said.append("Set height and focal_length, or lengths and speed may be wrong by 10 to 20 %.")
    return said + [motion.unseen] * bool(motion.unseen)


def rounded(table: pd.DataFrame) -> pd.DataFrame:
    """A table as text, with as many decimals as its units deserve; unknown values are empty."""
    table = table.copy()
    for name in table.columns[1:]:
        digits = _DIGITS.get(_split(name)[1], 0)
        table[name] = ["" if pd.isna(value) else f"{value:z.{digits}f}" for value in table[name]]
    return table


def write_motion(csv: Path | str, markdown: Path | str, motion: Motion, title: str) -> None:
    """Write motion.csv, with a row for each number, and motion.md."""
    found = tables(motion)
    rows = [("summary", "all", *_split(name), value) for name, value in totals(motion).items()]
    for part, table in found.items():
        values = table.set_index(table.columns[0]).stack()
        rows += [(part, of, *_split(name), value) for (of, name), value in values.items()]
    table = pd.DataFrame(rows, columns=["part", "of", "quantity", "unit", "value"])
    parts = [f"# {title}", "\n".join(f"- {line}" for line in sentences(motion))]
    for part, of in found.items():
        parts += [f"## {part.capitalize()}", markdown_table(rounded(of), 1)]
    _write(table, csv, parts, markdown)


def write_motions(
    csv: Path | str, markdown: Path | str, files: Mapping[str, Path | str], title: str
) -> None:
    """Write the totals and the ranges of motion of several sequences, with a row for each.

    Args:
        files: the motion.csv of each sequence.

    Raises:
        InputError: a file is damaged.
    """
    sums, ranges = [], []
    for sequence, file in files.items():
        with damage_named(file):
            rows = pd.read_csv(file)
            units = (" (" + rows["unit"] + ")").fillna("")
            total = rows.set_index(rows["quantity"] + units).query("part == 'summary'")
            angles = rows.set_index(rows["of"] + " range" + units).query("quantity == 'range'")
        sums.append({"sequence": sequence, **total["value"]})
        ranges.append({"sequence": sequence, **angles["value"]})
    both = pd.DataFrame(sums), pd.DataFrame(ranges)
    parts = [f"# {title}", *(markdown_table(rounded(table), 1) for table in both)]
    _write(pd.merge(*both), csv, parts, markdown)


def _extremes(name: str, motion: Motion) -> dict[str, object]:
    """The row of an angle."""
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


def _repetitions(motion: Motion) -> list[dict[str, object]]:
    """A row for each repetition, with the ranges of the angles that move most."""
    if not motion.repetitions:
        return []
    angles = pd.DataFrame(motion.angles)
    ranges = pd.DataFrame(
        angles[of.frames].max() - angles[of.frames].min() for of in motion.repetitions
    )
    ranges = ranges.loc[:, ranges.mean() >= _TAKES_PART * ranges[motion.repeated].mean()]
    return [
        {
            "repetition": str(n + 1),
            "start (s)": of.start,
            "turn (s)": motion.time[of.turn],
            "duration (s)": of.end - of.start,
            **ranges.iloc[n].add_suffix(" range (deg)"),
        }
        for n, of in enumerate(motion.repetitions)
    ]


def _split(column: str) -> tuple[str, str]:
    """The name and the unit of a column."""
    name, _, unit = column.removesuffix(")").partition(" (")
    return name, unit


def _write(table: pd.DataFrame, csv: Path | str, parts: list[str], markdown: Path | str) -> None:
    with replacing(csv) as temporary:
        table.round(3).to_csv(temporary, index=False, float_format="%.10g")
    with replacing(markdown) as temporary:
        temporary.write_text("\n\n".join(parts) + "\n", encoding="utf-8")
