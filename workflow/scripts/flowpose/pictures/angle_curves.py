"""A picture of a sequence's joint angles over time, before and after, with the ground truth."""

from collections.abc import Mapping
from pathlib import Path

import numpy as np
from jaxtyping import Float
from matplotlib import style
from matplotlib.axes import Axes
from matplotlib.figure import Figure

from flowpose.exports.exported_pose import ExportedPose
from flowpose.pictures.drawing import (
    STYLE,
    curve_style,
    draw_title,
    key,
    label_seconds,
    save,
)
from flowpose.pictures.palette import COLOURS, after_cycles
from flowpose.pose.joint_angles import angle_differences, joint_angles, without_jumps
from flowpose.pose.skeletons import METRO_14

# From top to bottom: an angle on the right of the body, and on the left.
_ROWS = (
    (("lean_forward", "neck"), ("lean_right", "neck")),
    *(
        tuple((angle, f"{side}_{part}") for side in "rl")
        for angle, part in (
            ("elevation", "shoulder"),
            ("flexion", "elbow"),
            ("flexion", "hip"),
            ("adduction", "hip"),
            ("flexion", "knee"),
            ("flexion", "ankle"),
        )
    ),
)
_PLACES = {"left": 0.06, "right": 0.98, "bottom": 0.05, "top": 0.94, "hspace": 0.32, "wspace": 0.06}
# Minimum range of a row, degrees, so that small changes do not look large.
_MIN_RANGE = 30


def draw_angle_curves(
    pose: ExportedPose,
    truth: Float[np.ndarray, "T 14 3"],
    *paths: Path | str,
    title: str,
    cycles: int,
) -> None:
    """Draw a panel for each angle, as PNG (1600 x 1500 px) or PDF.

    Args:
        truth: METRO_14 joints, m, camera frame; NaN: unknown.
        title: name of the sequence.
        cycles: how many the method had.
    """
    angles = {"before": pose.angles(pose.before), "after": pose.angles(pose.after)}
    if np.isfinite(truth).any():
        true = {
            name: np.apply_along_axis(without_jumps, 0, of)
            for name, of in joint_angles(truth).items()
        }
        angles = {"truth": true} | angles
    with style.context(STYLE):
        figure = Figure(figsize=(16, 15), dpi=100)
        handles = [key(who, after_cycles(cycles) if who == "after" else who) for who in angles]
        draw_title(figure, f"{title}: joint angles", handles)
        panels = figure.subplots(len(_ROWS), 2, sharex=True, sharey="row", gridspec_kw=_PLACES)
        for row, shown in zip(panels, _ROWS, strict=True):
            for panel, (name, joint) in zip(row, shown, strict=True):
                index = METRO_14.index[joint]
                if np.isnan(angles["after"][name][:, index]).all():
                    panel.text(0.5, 0.5, "not seen", ha="center", transform=panel.transAxes)
                draw_angle(panel, {who: of[name][:, index] for who, of in angles.items()})
                panel.set_title(_title(name, joint), fontsize=13)
            low, high = row[0].get_ylim()
            margin = max(0, _MIN_RANGE - (high - low)) / 2
            row[0].set_ylim(low - margin, high + margin)
        figure.supylabel("angle (degrees)", fontsize=13)
        for panel in panels[-1]:
            label_seconds(panel, pose.header.time, averaged=False)
        save(figure, *paths)


def draw_angle(axes: Axes, curves: Mapping[str, Float[np.ndarray, "T"]]) -> None:
    """Draw the curves of an angle; the title on the right has their mean errors."""
    for who, values in curves.items():
        # Not averaged over frames, which would lower the peaks.
        axes.plot(values, color=COLOURS[who], **curve_style(len(values), bold=True))
    if "truth" in curves:
        errors = [
            angle_differences(values, curves["truth"])
            for who, values in curves.items()
            if who != "truth"
        ]
        if all(np.isfinite(of).any() for of in errors):
            means = " to ".join(f"{np.nanmean(of):.1f}°" for of in errors)
            axes.set_title(f"mean error {means}", loc="right", fontsize=12, color="0.3")


def _title(angle: str, joint: str) -> str:
    """An angle for people, such as "right knee: flexion"."""
    part = joint.replace("l_", "left ").replace("r_", "right ").replace("neck", "trunk")
    angle = "dorsiflexion" if "ankle" in joint else angle
    condition = " (if the camera is level)" if angle.startswith("lean") else ""
    return f"{part}: {angle.replace('_', ' ')}{condition}"
