"""The public API for several videos of one person. Only this module uses `flowpose.motion`."""

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from flowpose.api.clip import FIXED_KEYS, Clip, estimate_pose
from flowpose.api.steps import chain_stages, refine_with_repairs
from flowpose.arrays import File
from flowpose.errors import check
from flowpose.motion.api import VideoResult, compare_and_measure
from flowpose.pipeline import make_plan
from flowpose.settings import (
    Settings,
    merge,
)
from flowpose.views.calibration_formats import read_calibration
from flowpose.views.fuse_views import View, fuse_views
from flowpose.views.output_files import export_calibration
from flowpose.views.settings import (
    ViewSettings,
    check_for_views,
    name_views,
    reset_for_further_view,
)


def process_views(
    videos: Sequence[File | Clip],
    *,
    offset: float | Sequence[float | None] | None = None,
    calibration: File | None = None,
    **settings: Any,
) -> VideoResult:
    """Make one pose from several videos of a person, as `snakemake --config views=...` does.

    The cameras have to rest. They need neither a calibration nor a common start (docs/views.md).

    Args:
        videos: Two or more videos. For settings of its own, give a view as the result of
            `estimate_pose`. That also keeps its work if the views do not fit.
        offset: The time in the first video at which the second one begins, s; for more views, a
            list. It must be accurate to within 0.2 s. None finds it.
        calibration: A `.toml` of Pose2Sim or Anipose. None estimates the cameras.
        **settings: Keys of a config, as for `process_video`. `person`, `intrinsics`, `estimates`,
            a fixed `crop` and the part that `frames` selects are for the first view only.

    Returns:
        The result of `process_video`, in the frames and the axes of the first view. The flow is
        that view's own. `views` has the offset, the camera and the errors of each view.

    Raises:
        InputError: A setting or a video is not valid, a camera moves, or the videos do not show the
            same motion at exactly one offset.

    Examples:
        >>> result = flowpose.process_views([video, other_video], frames={"rate": 10})
        >>> side = result.views[1]
        >>> print(f"{abs(side.offset):.1f} s, {round(side.angle, -1):.0f} degrees")
        0.0 s, 110 degrees
        >>> result.save("calibration.toml")
    """
    # All checks come before the search for people, which takes long.
    names = _name_videos(videos)
    known = ViewSettings.parse({"offset": offset, "calibration": calibration})
    offsets = known.list_offsets(len(videos))
    config = Settings.parse({"preset": "video"} | settings)
    check_for_views(config)
    if known.calibration:
        read_calibration(known.calibration, names)

    further = merge(settings, reset_for_further_view(config.crop))
    later = {key: value for key, value in settings.items() if key not in FIXED_KEYS}
    clips = [
        item.with_settings(**later)
        if isinstance(item, Clip)
        else estimate_pose(item, **(further if n else settings))
        for n, item in enumerate(videos)
    ]
    first, chains = clips[0], [chain_stages(clip) for clip in clips]
    fused = fuse_views(
        list(map(_make_view, names, clips, chains)),
        first.settings.pose,
        height=first.settings.height,
        offsets=offsets,
        calibration=known.calibration,
    )
    pose = fused.refined.pose
    return _FusedResult(pose, *compare_and_measure(first, pose, fused.views), first, chains[0])


class _FusedResult(VideoResult):
    """A result that can also save its cameras."""

    def save(self, path: File) -> None:
        if Path(path).suffix == ".toml":
            export_calibration(path, self.views, self.comparison.camera_to_world)
        else:
            super().save(path)


def _name_videos(videos: Any) -> list[str]:
    """Check the argument of `process_views`, and name its views."""
    is_list = isinstance(videos, list | tuple) and len(videos) > 1
    check(is_list, "videos", "expected a list of two or more videos", "for one, use process_video")
    files = [item.video if isinstance(item, Clip) else item for item in videos]
    for file in files:
        problem = f"expected a path or the result of estimate_pose, found {type(file).__name__}"
        check(isinstance(file, str | Path), "videos", problem)
        check(Path(file).exists(), file, "no such file or folder")
    return name_views(files)


def _make_view(name: str, clip: Clip, compute: Callable[[str], Any]) -> View:
    """Run the stages of a view up to its last pose."""
    check_for_views(clip.settings)
    plan = make_plan(clip.settings)
    flow = plan.steps[plan.poses[-1]].inputs.get("flow")
    refined = refine_with_repairs(clip, compute(flow) if flow else None)
    return View(name, clip.video, clip.settings, clip, refined, clip.tracks)
