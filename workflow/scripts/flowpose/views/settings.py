"""The keys of several views, and what they mean for the settings of each view."""

from collections.abc import Sequence
from pathlib import Path
from typing import Annotated, Any

from flowpose._utils.validation import Model, expects
from flowpose.errors import check
from flowpose.settings import File, Settings, key, raise_problems

Offset = Annotated[float | list[float | None], expects("a time in seconds, or a list of times")]


class ViewSettings(Model):
    """What is known of several views of one person (docs/views.md)."""

    offset: Offset | None = key(
        None,
        "with `views`: the time in the first video at which the second one begins, in seconds. "
        "It must be accurate to within 0.2 s. For more views, a list. `null` estimates it",
    )
    calibration: File | None = key(
        None, "with `views`: a Pose2Sim or Anipose `.toml` file. `null` estimates the cameras"
    )

    def list_offsets(self, n_views: int, where: str = "offset") -> list[float | None]:
        """List the offset of each view after the first; None where it is unknown.

        A single number holds for all of them.

        Raises:
            InputError: A list has another length.
        """
        if not isinstance(self.offset, list):
            return [self.offset] * (n_views - 1)
        problem = (
            f"expected a time for each view after the first ({n_views - 1}), found {self.offset}"
        )
        check(len(self.offset) == n_views - 1, where, problem)
        return self.offset


def check_for_views(settings: Settings) -> None:
    """Raise an InputError unless the method refines a pose, which several views then improve."""
    conflicts = {
        "mode": settings.mode == "paper" and "the paper's method has only one view",
        "cycles": settings.cycles == 0 and "must be at least 1 with views",
        "pose.smooth": settings.pose.smooth and "not possible with views",
    }
    raise_problems({name: problem for name, problem in conflicts.items() if problem})


def reset_for_further_view(crop: Any) -> dict[str, Any]:
    """Reset the keys that are meant for the first view: its person, its time and its intrinsics.

    `crop` is that of the first view. The other views use the result in place of its keys.
    """
    frames = {"first": 0, "start": None, "end": None, "count": None}
    changes = {"person": "largest", "intrinsics": None, "estimates": {}, "frames": frames}
    return changes | ({} if crop in (None, "person") else {"crop": "person"})


def name_views(videos: Sequence[Path | str]) -> list[str]:
    """Name the views of a sequence after their files or folders of images, without the suffix.

    If two names are the same, all begin with the name of their folder.

    Raises:
        InputError: Even then, two are the same.

    Example:
        >>> name_views(["left/IMG_1.MOV", "right/IMG_1.MOV"])
        ['left IMG_1', 'right IMG_1']
    """
    paths = [Path(video) for video in videos]
    names = [path.name if path.is_dir() else path.stem for path in paths]
    if len(set(names)) < len(names):
        names = [f"{p.parent.name} {name}".strip() for p, name in zip(paths, names, strict=True)]
    for path, name in zip(paths, names, strict=True):
        remedy = "give each video only once, and give it a unique name"
        check(names.count(name) == 1, f"views: {path}", "another view has this name", remedy)
    return names
