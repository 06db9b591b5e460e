"""A page for the browser: the overlay, the angles under the same time cursor, and the tables."""

import base64
import html
import json
import re
from collections.abc import Mapping
from itertools import product
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from flowpose import __version__
from flowpose.arrays import Angle, File
from flowpose.geometry.skeletons import METRO_14
from flowpose.motion.gait import SIDES, Walk, list_gait_cycles, resample_gait_cycles
from flowpose.motion.measures import Motion
from flowpose.motion.overlay import write_overlay
from flowpose.motion.summary import describe_motion
from flowpose.motion.tables import build_tables, format_table
from flowpose.pose.comparison import PoseComparison
from flowpose.storage.atomic import write_text
from flowpose.video.encoding import compute_slowdown
from flowpose.video.source import VideoSource
from flowpose.viz.palette import BLACK, ORANGE, SIDE_COLOURS, format_joint

if TYPE_CHECKING:
    from flowpose.motion.evaluation import Evaluation

# A larger video is not copied into the page, and has to stay beside it. This is about two minutes.
_MAX_EMBEDDED_BYTES = 20_000_000
# The angles whose mean gait cycle is drawn.
_CYCLE_ANGLES = ("hip flexion", "knee flexion", "ankle dorsiflexion")


def draw_page(
    page: File,
    overlay: File,
    pose: PoseComparison,
    motion: Motion,
    video: VideoSource,
    *,
    title: str,
    further_targets: Mapping[str, str],
    evaluation: "Evaluation | None" = None,
) -> None:
    """Write overlay.mp4, and then page.html, which needs no network.

    Both must be in the same folder. `further_targets`
    describes the results that the workflow makes on request, by their paths. An evaluation adds the
    first estimate of `pose`, the ground truth, the flows and the errors.

    Raises:
        InputError: A video is missing, or is not the one that the pose was estimated from.
    """
    write_overlay(overlay, video, pose, title=title, evaluation=evaluation)
    data = _collect_data(pose, motion, evaluation)
    description = describe_motion(motion)
    tables = ""
    for name, table in build_tables(motion).items():
        rows = format_table(table).to_html(index=False, border=0)
        tables += f'<h2>{name.capitalize()}</h2><div class="table">{rows}</div>'
    fragments = SIDE_COLOURS | {
        "title": html.escape(title),
        "version": __version__,
        "orange": ORANGE,
        # `</` in a text would end the script element.
        "data": json.dumps(data, allow_nan=False, separators=(",", ":")).replace("<", "\\u003c"),
        "video": _link_video(Path(overlay)),
        "summary": "".join(f"<li>{html.escape(line)}</li>" for line in description.summary),
        "details": "".join(f"<li>{html.escape(line)}</li>" for line in description.details),
        "tables": tables,
        "further": _describe_targets(further_targets) if further_targets else "",
    }
    template = Path(__file__).with_suffix(".html").read_text("utf-8")
    write_text(page, re.sub(r"{{(\w+)}}", lambda match: fragments[match[1]], template))


def _link_video(path: Path) -> str:
    """Return a URL that contains the video, or only its name if it is large."""
    if path.stat().st_size > _MAX_EMBEDDED_BYTES:
        return path.name
    return "data:video/mp4;base64," + base64.b64encode(path.read_bytes()).decode()


def _collect_data(pose: PoseComparison, motion: Motion, evaluation: "Evaluation | None") -> dict:
    """Collect what the script of the page gets as the variable `page`."""
    # A repetition that the video cuts off has no end. Its band ends at its peak.
    bands = [
        [repetition.start, np.fmax(repetition.end, motion.time[repetition.peak_frame])]
        for repetition in motion.repetitions
    ]
    flights = [[jump.take_off, jump.landing] for jump in motion.jumps]
    steps = [step for walk in motion.walks for step in walk.steps]
    compared = evaluation.compute_angles(pose) if evaluation else {}
    return {
        "time": motion.time.round(4).tolist(),
        "slowdown": compute_slowdown(pose.header.video.fps),
        "angles": _group_angles(compared | {"after": motion.angles}),
        "cycles": _average_gait_cycles(motion),
        "bands": bands,
        "flights": flights,
        "contacts": [[step.time, SIDE_COLOURS[step.side]] for step in steps],
        "evaluation": _collect_errors(pose, evaluation) if evaluation else None,
    }


def _collect_errors(pose: PoseComparison, evaluation: "Evaluation") -> dict:
    """Collect the charts and the remarks of the section "Before and after"."""
    charts = [
        {
            "title": metric.heading,
            "summary": metric.definition[0],
            "digits": metric.digits,
            "curves": {series: _to_list(curves[series], metric.digits) for series in curves},
        }
        for metric, curves in evaluation.compute_errors()
    ]
    return {
        "charts": charts,
        "joints": [*map(format_joint, METRO_14.joints), "all joints (mean)"],
        "frames": pose.header.index.tolist(),
        "remarks": evaluation.describe_frames(pose.estimated),
    }


def _to_list(values: np.ndarray, digits: int) -> list:
    """Round an array for JSON, which has None instead of NaN."""
    return np.ma.masked_invalid(values.astype(float).round(digits)).tolist()


def _describe_targets(targets: Mapping[str, str]) -> str:
    """Say in HTML how to ask for further results."""
    lines = (f"<code>{html.escape(path)}</code>: {meaning}" for path, meaning in targets.items())
    return (
        "<h2>More results</h2><p>Add one of these targets to the same Snakemake command, before "
        f"<code>--config</code>:</p><p>{'<br>'.join(lines)}</p>"
    )


def _group_angles(angles: Mapping[str, Mapping[str, Angle]]) -> dict[str, list[dict]]:
    """Group the curves of all series by chart title. Left and right share a chart."""
    charts: dict[str, list[dict]] = {}
    for name, series in product(angles["after"], angles):
        if np.isfinite(angle := angles[series][name]).any():
            side, _, name_without_side = name.partition(" ")
            title = name_without_side if side in SIDE_COLOURS else name
            colour = SIDE_COLOURS.get(side, BLACK)
            line = {"series": series, "colour": colour, "values": _to_list(angle, 1)}
            charts.setdefault(title.capitalize(), []).append(line)
    return charts


def _average_gait_cycles(motion: Motion) -> dict[str, dict[str, dict]]:
    """Return the mean gait cycle and its spread by chart title and colour, where it was seen."""
    panels: dict[str, dict[str, dict]] = {}
    for name, side in product(_CYCLE_ANGLES, SIDES):
        angle = motion.angles[f"{side} {name}"]
        cycles = np.ma.masked_invalid(resample_gait_cycles(angle, motion.time, motion.walks, side))
        if cycles.count():
            panels.setdefault(name.capitalize(), {})[SIDE_COLOURS[side]] = {
                "count": int(cycles.count(1).astype(bool).sum()),
                "mean": _to_list(cycles.mean(0).filled(np.nan), 1),
                "deviation": _to_list(cycles.std(0).filled(np.nan), 1),
                "toeOff": _find_toe_off_percent(motion.walks, side),
            }
    return panels


def _find_toe_off_percent(walks: list[Walk], side: str) -> float:
    """Return after how many percent of its gait cycle a foot typically lifts off."""
    fractions = [a.contact / (b.time - a.time) for a, b in list_gait_cycles(walks, side)]
    return round(100 * float(np.median(fractions)), 1)
