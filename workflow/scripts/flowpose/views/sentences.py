"""How well the views of a sequence fit, in sentences. See docs/views.md."""

from collections.abc import Sequence

from flowpose.types.views import FittedView

# Cameras that are nearer than this to one line through the person see nearly the same.
_MIN_ANGLE_DEG = 20
_SOURCES = {
    "postures": "found from the postures",
    "sound": "found from the sound",
    "given": "refined from the given offset",
}


def describe_views(views: Sequence[FittedView]) -> list[str]:
    """Say where the cameras are in time and in space, and how well the pose fits them.

    There is a sentence for each further view and one with the reprojection errors. Warnings follow.
    """
    first, sentences = views[0], []
    for view in views[1:]:
        when = f"{abs(view.offset):.3f} s {'before' if view.offset < 0 else 'after'} {first.name}"
        who = f"person {view.person} of its people.png" if view.person > 1 else "the person"
        sentences.append(
            f"The view {view.name} begins {when} ({_SOURCES[view.offset_source]}). "
            f"It sees {who} from {view.start:.1f} to {view.end:.1f} s, "
            f"at an angle of {view.angle:.0f} degrees to {first.name}."
        )
    errors = (
        f"{view.reprojection_error_px:.1f} px ({1000 * view.reprojection_error_m:.0f} mm) "
        f"in {view.name}"
        for view in views
    )
    return [*sentences, f"The reprojection error is {', '.join(errors)}.", *list_warnings(views)]


def list_warnings(views: Sequence[FittedView]) -> list[str]:
    """Write a sentence for each camera that adds little depth to the first one."""
    first, *others = views
    advice = "so the depth gains little. Put them 60 to 120 degrees apart."
    warnings = [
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
