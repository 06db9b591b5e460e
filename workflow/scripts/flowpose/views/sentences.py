"""How well the views of a sequence fit, in sentences. See docs/views.md."""

from collections.abc import Sequence

from flowpose.types.views import FittedView

# Cameras that are nearer than this to one line through the person see nearly the same.
_MIN_ANGLE_DEG = 20
_SOURCES = {
    "postures": "estimated from the poses",
    "sound": "estimated from the audio",
    "given": "refined from the given offset",
}


def describe_views(views: Sequence[FittedView]) -> list[str]:
    """Say where the cameras are in time and in space, and how well the pose fits them.

    There is a sentence for each further view and one with the reprojection errors.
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
    return [*sentences, f"The reprojection error is {', '.join(errors)}."]


def list_warnings(views: Sequence[FittedView], doubts: Sequence[str]) -> list[str]:
    """Warn of each view that may not belong to the first one, or that adds little depth to it.

    `doubts` has the `Match.doubt` of each view after the first.
    """
    first, *others = views
    warnings = [
        f"It is not certain that {first.name} and {view.name} show the same motion: {doubt}. "
        "If they do not, this pose is wrong, so check the videos."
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
