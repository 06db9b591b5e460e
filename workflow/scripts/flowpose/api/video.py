"""The whole method in one call, and its result."""

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any

import pandas as pd

from flowpose.api.clip import Clip, estimate_pose
from flowpose.api.steps import chain_stages
from flowpose.arrays import File, Times
from flowpose.exports.writers import export_pose
from flowpose.flow.opening import Module
from flowpose.geometry.joint_angles import name_angles
from flowpose.pipeline import make_plan
from flowpose.pose.comparison import PoseComparison, compare_poses, to_single_precision
from flowpose.types.flow import FlowResult
from flowpose.types.pose import Pose


@dataclass(frozen=True)
class Result:
    """A pose of a clip, with its joint angles and its exports.

    Attributes:
        clip: The frames and the first estimate; see `estimate_pose`.
        pose: The result of `refine_pose`. `pose.joints_camera` has the shape (T, 14, 3), in m.

    Examples:
        >>> angles = flowpose.Result(clip, pose).angles
        >>> bool(0 < angles["left shoulder elevation"].mean() < 90)
        True
    """

    clip: Clip
    pose: Pose

    @cached_property
    def comparison(self) -> PoseComparison:
        """The first estimate and this pose, in px of the video and with feet."""
        poses = to_single_precision(self.clip.pose), to_single_precision(self.pose)
        return compare_poses(*poses, self.clip.header)

    @property
    def time(self) -> Times:
        """The time of each frame, s after the first one of the video."""
        return self.clip.header.time

    @property
    def angles(self) -> pd.DataFrame:
        """The joint angles in degrees, with a row for each time; NaN for undetected joints."""
        angles = name_angles(self.comparison.angles(self.comparison.after))
        return pd.DataFrame(angles, index=pd.Index(self.time, name="time (s)"), dtype=float)

    @property
    def uncertain(self) -> pd.DataFrame:
        """Which of the `angles` may be far off. `angles.mask(uncertain)` leaves them out."""
        masks = name_angles(self.comparison.uncertain)
        return pd.DataFrame(masks, index=pd.Index(self.time, name="time (s)"))

    def save(self, path: File) -> None:
        """Write the pose in the format that the suffix names (docs/exports.md).

        Args:
            path: Ends with `.npz`, `.csv`, `.trc`, `.c3d`, `.bvh` or `.coco.json`.

        Raises:
            InputError: The suffix is unknown, or its format needs joints that are missing.
        """
        export_pose(Path(path), self.comparison)


@dataclass(frozen=True)
class VideoResult(Result):
    """The `Result` of all cycles. What the pose did not need is computed when it is first read."""

    _compute: Callable[[str], Any] = field(repr=False)

    @property
    def flows(self) -> list[FlowResult]:
        """The T-1 flows of the last cycle, in px of the frames."""
        return list(self._compute(make_plan(self.clip.settings).flows[-1]))

    @property
    def network(self) -> Module | None:
        """The network after the last finetuning. None if the settings have no finetuning."""
        name = f"weights_{self.clip.settings.cycles}"
        return self._compute(name) if name in make_plan(self.clip.settings).steps else None


def process_video(video: File, **settings: Any) -> VideoResult:
    """Run the whole method on a video, as `snakemake --config video=...` does.

    Args:
        video: A video file, or a folder of images.
        **settings: Keys of a config, such as `height`, `crop`, `frames`, `estimates`, `flow`,
            `pose` and `mode`. A section is a dictionary. config/README.md lists them.

    Returns:
        The refined pose with its angles, and the flow.

    Raises:
        InputError: A setting is not valid, or the video is missing, damaged or shows nobody.

    Examples:
        >>> result = flowpose.process_video(video, height=1.7, frames={"end": 0.2})
        >>> result.pose.joints_camera.shape
        (6, 14, 3)
        >>> result.save("pose.trc")
        >>> len(result.flows)
        5
    """
    clip = estimate_pose(video, **settings)
    compute = chain_stages(clip)
    pose = compute(make_plan(clip.settings).poses[-1])
    return VideoResult(clip, pose, compute)
