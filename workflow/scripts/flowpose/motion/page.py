"""A page for the browser: the overlay, the angles under the same time cursor, and the tables."""

import base64
import html
from collections.abc import Mapping
from itertools import pairwise, product
from pathlib import Path

import numpy as np

from flowpose.arrays import File
from flowpose.motion.gait import SIDES, Walk, resample_gait_cycles
from flowpose.motion.measures import Motion
from flowpose.motion.page_frame import to_json_list, write_page
from flowpose.motion.summary import describe_motion
from flowpose.motion.tables import build_tables, format_table
from flowpose.viz.palette import BLACK, SIDE_COLOURS

# A larger video is not copied into the page, and has to stay beside it. This is about two minutes.
_MAX_EMBEDDED_BYTES = 20_000_000
# The angles whose mean gait cycle is drawn.
_CYCLE_ANGLES = ("hip flexion", "knee flexion", "ankle dorsiflexion")


def write_motion_page(
    path: File,
    motion: Motion,
    overlay: Path,
    *,
    title: str,
    slowdown: float,
    further_targets: Mapping[str, str] | None = None,
) -> None:
    """Write page.html.

    Args:
        path: The file to write.
        motion: The angles, repetitions and steps to show.
        overlay: overlay.mp4, in the same folder as the page.
        title: The title of the page.
        slowdown: How many times slower than real time the overlay plays.
        further_targets: The results that the workflow makes on request: what each is, by its path.
    """
    video = overlay.name
    if overlay.stat().st_size <= _MAX_EMBEDDED_BYTES:
        video = "data:video/mp4;base64," + base64.b64encode(overlay.read_bytes()).decode()
    # A repetition that the video cuts off has no end. Its band ends at its peak.
    bands = [
        [repetition.start, np.fmax(repetition.end, motion.time[repetition.peak_frame])]
        for repetition in motion.repetitions
    ]
    steps = [step for walk in motion.walks for step in walk.steps]
    data = {
        "time": motion.time.round(4).tolist(),
        "slowdown": slowdown,
        "panels": _group_angles(motion),
        "cycles": _average_gait_cycles(motion),
        "bands": bands,
        "events": [[step.time, SIDE_COLOURS[step.side]] for step in steps],
    }
    sentences = "".join(f"<li>{html.escape(line)}</li>" for line in describe_motion(motion))
    tables = ""
    for name, table in build_tables(motion).items():
        rows = format_table(table).to_html(index=False, border=0)
        tables += f'<h2>{name.capitalize()}</h2><div class="table">{rows}</div>'
    fragments = {**SIDE_COLOURS, "video": video, "sentences": sentences, "tables": tables}
    fragments["further"] = _describe_targets(further_targets) if further_targets else ""
    write_page(path, Path(__file__).with_suffix(".html"), title, data, **fragments)


def _describe_targets(targets: Mapping[str, str]) -> str:
    """Say in HTML how to ask for further results."""
    lines = (f"<code>{html.escape(path)}</code>: {meaning}" for path, meaning in targets.items())
    return (
        "<h2>More results</h2><p>Put one of these into the same command of Snakemake, before "
        f"<code>--config</code>:</p><p>{'<br>'.join(lines)}</p>"
    )


def _group_angles(motion: Motion) -> dict[str, dict[str, list]]:
    """Group the curves by chart title and colour. Left and right share a chart."""
    panels: dict[str, dict[str, list]] = {}
    for name, angle in motion.angles.items():
        if np.isfinite(angle).any():
            side, _, name_without_side = name.partition(" ")
            title = name_without_side if side in SIDE_COLOURS else name
            curves = panels.setdefault(title.capitalize(), {})
            curves[SIDE_COLOURS.get(side, BLACK)] = to_json_list(angle, 1)
    return panels


def _average_gait_cycles(motion: Motion) -> dict[str, dict[str, dict]]:
    """Return the mean gait cycle and its spread by chart title and colour, where it was seen."""
    panels: dict[str, dict[str, dict]] = {}
    for name, side in product(_CYCLE_ANGLES, SIDES):
        angle = motion.angles[f"{side} {name}"]
        cycles = np.ma.masked_invalid(resample_gait_cycles(angle, motion.time, motion.walks, side))
        if cycles.count():
            panels.setdefault(name.capitalize(), {})[SIDE_COLOURS[side]] = {
                "count": int(cycles.count(1).astype(bool).sum()),
                "mean": to_json_list(cycles.mean(0).filled(np.nan), 1),
                "deviation": to_json_list(cycles.std(0).filled(np.nan), 1),
                "toeOff": _find_toe_off_percent(motion.walks, side),
            }
    return panels


def _find_toe_off_percent(walks: list[Walk], side: str) -> float:
    """Return after how many percent of its gait cycle a foot typically lifts off."""
    by_walk = ([step for step in walk.steps if step.side == side] for walk in walks)
    fractions = [a.contact / (b.time - a.time) for steps in by_walk for a, b in pairwise(steps)]
    return round(100 * float(np.median(fractions)), 1)
