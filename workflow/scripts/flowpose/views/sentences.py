"""Warnings about views that do not fit, or that add little. See docs/views.md."""

from collections.abc import Sequence

from flowpose.types.views import FittedView

# Cameras that are nearer than this to one line through the person see nearly the same.
_MIN_ANGLE_DEG = 20


def list_warnings(views: Sequence[FittedView], doubts: Sequence[str]) -> list[str]:
    """Warn of each view that may not belong to the first one, or that adds little depth to it.

    `doubts` has the `Match.doubt` of each view after the first.
    """
    first, *others = views
    warnings = [
        f"{first.name} and {view.name} may not show the same motion: {doubt}. Check the videos."
        for view, doubt in zip(others, doubts, strict=True)
        if doubt
    ]
    advice = "so the depth improves little. Put them 60 to 120 degrees apart."
    warnings += [
        f"The cameras of {first.name} and {view.name} are only {view.angle:.0f} degrees apart, "
        + advice
        for view in others
        if view.angle < _MIN_ANGLE_DEG
    ]
    if all(view.angle > 180 - _MIN_ANGLE_DEG for view in others):
        warnings.append(
            f"The cameras of {first.name} and {others[0].name} face each other, {advice}"
        )
    return warnings
