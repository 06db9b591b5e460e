"""A page for the browser: the overlay, the angles under the same time cursor, and the tables."""

import base64
import html
from pathlib import Path

import numpy as np

from flowpose.motion.measures import Motion
from flowpose.motion.tables import rounded, sentences, tables
from flowpose.pictures.page import listed, write_page
from flowpose.pictures.palette import BLACK, SIDE_COLOURS

# A larger video is not copied into the page, and has to stay beside it.
_MOST_BYTES = 50_000_000


def write_motion_page(
    path: Path | str, motion: Motion, overlay: Path, *, title: str, slowdown: float
) -> None:
    """Write page.html, which needs no network.

    Args:
        overlay: overlay.mp4, in the folder of the page.
        slowdown: how many times slower than real time it plays.
    """
    video = overlay.name
    if overlay.stat().st_size <= _MOST_BYTES:
        video = "data:video/mp4;base64," + base64.b64encode(overlay.read_bytes()).decode()
    data = {
        "time": motion.time.round(4).tolist(),
        "slowdown": slowdown,
        "panels": _panels(motion),
        "bands": [[of.start, np.fmax(of.end, motion.time[of.turn])] for of in motion.repetitions],
        "marks": [[of.time, SIDE_COLOURS[of.side]] for walk in motion.walks for of in walk.steps],
    }
    write_page(
        path,
        Path(__file__).with_suffix(".html"),
        title,
        data,
        **SIDE_COLOURS,
        video=video,
        sentences="".join(f"<li>{html.escape(line)}</li>" for line in sentences(motion)),
        tables="".join(
            f'<h2>{name.capitalize()}</h2><div class="table">'
            f"{rounded(table).to_html(index=False, border=0)}</div>"
            for name, table in tables(motion).items()
        ),
    )


def _panels(motion: Motion) -> dict[str, dict[str, list[float | None]]]:
    """The curves of each kind of angle that was seen, by their colours."""
    panels: dict[str, dict[str, list[float | None]]] = {}
    for name, angle in motion.angles.items():
        if np.isfinite(angle).any():
            side, _, rest = name.partition(" ")
            panel = panels.setdefault((rest if side in SIDE_COLOURS else name).capitalize(), {})
            panel[SIDE_COLOURS.get(side, BLACK)] = listed(angle, 1)
    return panels
