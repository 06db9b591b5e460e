"""A page for the browser: the overlay, the angles under the same time cursor, and the tables."""

import base64
import html
import json
from pathlib import Path
from string import Template

import numpy as np

from flowpose.motion.measures import Motion
from flowpose.motion.tables import rounded, sentences, tables
from flowpose.pictures.palette import BLACK, SIDE_COLOURS
from flowpose.storage.whole_files import replacing
from flowpose.version import __version__

# The template and the script of the page have the name of this module.
_HERE = Path(__file__)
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
        "repetitions": [
            [of.start, np.fmax(of.end, motion.time[of.turn])] for of in motion.repetitions
        ],
        "steps": [[of.time, SIDE_COLOURS[of.side]] for walk in motion.walks for of in walk.steps],
    }
    text = Template(_HERE.with_suffix(".html").read_text(encoding="utf-8")).substitute(
        SIDE_COLOURS,
        title=html.escape(title),
        version=__version__,
        video=video,
        sentences="".join(f"<li>{html.escape(line)}</li>" for line in sentences(motion)),
        tables="".join(
            f'<h2>{name.capitalize()}</h2><div class="table">'
            f"{rounded(table).to_html(index=False, border=0)}</div>"
            for name, table in tables(motion).items()
        ),
        data=json.dumps(data, allow_nan=False, separators=(",", ":")),
        script=_HERE.with_suffix(".js").read_text(encoding="utf-8"),
    )
    with replacing(path) as temporary:
        temporary.write_text(text, encoding="utf-8")


def _panels(motion: Motion) -> dict[str, dict[str, list[float | None]]]:
    """The curves of each kind of angle that was seen, by their colours."""
    panels: dict[str, dict[str, list[float | None]]] = {}
    for name, angle in motion.angles.items():
        if np.isfinite(angle).any():
            side, _, rest = name.partition(" ")
            panel = panels.setdefault((rest if side in SIDE_COLOURS else name).capitalize(), {})
            values = [None if np.isnan(value) else value for value in angle.round(1).tolist()]
            panel[SIDE_COLOURS.get(side, BLACK)] = values
    return panels
