"""A page for the browser: the overlay, the angles under the same time cursor, and the tables."""

import base64
import html
from pathlib import Path

import numpy as np

from flowpose.arrays import File
from flowpose.kinematics.measures import Motion, build_tables, describe_motion, format_table
from flowpose.viz.page import listed, write_page
from flowpose.viz.palette import BLACK, SIDE_COLOURS

# A larger video is not copied into the page, and has to stay beside it.
_MOST_BYTES = 50_000_000


def write_motion_page(
    path: File, motion: Motion, overlay: Path, *, title: str, slowdown: float
) -> None:
    """Write page.html beside its `overlay`, which plays `slowdown` times slower than real time."""
    video = overlay.name
    if overlay.stat().st_size <= _MOST_BYTES:
        video = "data:video/mp4;base64," + base64.b64encode(overlay.read_bytes()).decode()
    # The curves of each kind of angle that was seen, by their colours.
    panels: dict[str, dict[str, list]] = {}
    for name, angle in motion.angles.items():
        if np.isfinite(angle).any():
            side, _, rest = name.partition(" ")
            panel = panels.setdefault((rest if side in SIDE_COLOURS else name).capitalize(), {})
            panel[SIDE_COLOURS.get(side, BLACK)] = listed(angle, 1)
    data = {
        "time": motion.time.round(4).tolist(),
        "slowdown": slowdown,
        "panels": panels,
        "bands": [[of.start, np.fmax(of.end, motion.time[of.peak_frame])] for of in motion.repetitions],
        "marks": [[of.time, SIDE_COLOURS[of.side]] for walk in motion.walks for of in walk.steps],
    }
    parts = {**SIDE_COLOURS, "video": video, "tables": ""}
    parts["sentences"] = "".join(f"<li>{html.escape(line)}</li>" for line in describe_motion(motion))
    for name, table in build_tables(motion).items():
        rows = format_table(table).to_html(index=False, border=0)
        parts["tables"] += f'<h2>{name.capitalize()}</h2><div class="table">{rows}</div>'
    write_page(path, Path(__file__).with_suffix(".html"), title, data, **parts)
