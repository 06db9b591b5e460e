"""The guided method for a video in one call, and the angles and exports of any pose."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import cache, cached_property, partial
from pathlib import Path
from typing import Literal

import numpy as np
import pandas as pd
from jaxtyping import Float
from numpy.typing import ArrayLike

from flowpose.api.clip import Clip, estimate_pose
from flowpose.api.flows import OpticalFlow
from flowpose.api.guided import adapt_flow, estimate_flow, parse_crop_flow, refine_pose
from flowpose.api.settings import EstimatorPart, FlowPart, Keys, parse_flow, parse_part
from flowpose.arrays import File, Times
from flowpose.errors import check
from flowpose.exports.writers import export_pose
from flowpose.flow.networks.opening import Device
from flowpose.geometry.joint_angles import name_angles
from flowpose.kinematics.comparison import PoseComparison, compare_poses, to_single_precision
from flowpose.settings import FlowSettings, FrameSettings, PoseSettings
from flowpose.settings.parts import NONE, OWN_VIDEO_METHOD
from flowpose.tracking.detectors import Detector
from flowpose.types.pose import Pose

LazyFlows = Callable[[], OpticalFlow]


class Motion:
    """The joint angles and the exports of one person."""

    comparison: PoseComparison

    @property
    def time(self) -> Times:
        """The time of each frame, s after the first one of the video."""
        return self.comparison.header.time

    @property
    def score(self) -> Float[np.ndarray, "T"]:
        """How sure the tracker is of each frame's pose, from 0 to 1 (docs/detectors.md).

        It is 0 in frames without a pose, and NaN if another tool has found the person.
        """
        return self.comparison.scores

    @property
    def sure(self) -> bool:
        """False if the track may be of an animal or an object. A warning then says why."""
        return not self.comparison.track.doubt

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
class Result(Motion):
    """A pose of a clip, with its joint angles and its exports.

    Attributes:
        clip: The frames and the initial estimate; see `estimate_pose`.
        pose: The result of `refine_pose`. `pose.joints_camera` has the shape (T, 14, 3), in m.

    Examples:
        >>> angles = flowpose.Result(clip, pose).angles
        >>> bool(0 < angles["left shoulder elevation"].mean() < 90)
        True
    """

    clip: Clip
    pose: Pose

    @cached_property
    def comparison(self) -> PoseComparison:  # type: ignore[override]
        """The initial estimate and this pose, in px of the video and with feet."""
        poses = to_single_precision(self.clip.pose), to_single_precision(self.pose)
        return compare_poses(*poses, self.clip.header, self.clip.track)


@dataclass(frozen=True)
class VideoResult(Result):
    """The `Result` of `process_video`, with its flow."""

    _get_flows: LazyFlows = field(repr=False)

    @property
    def flows(self) -> OpticalFlow:
        """The flows of the last cycle. They are computed only when they are first read."""
        return self._get_flows()


def process_video(
    video: File | ArrayLike,
    *,
    height: float | None = None,
    person: int | Literal["largest"] = "largest",
    crop: Sequence[int] | Literal["person"] | None = "person",
    frames: FrameSettings | Keys | None = None,
    fps: float | None = None,
    focal_length: str | None = None,
    intrinsics: ArrayLike | None = None,
    detector: str | Detector = "mediapipe",
    estimator: EstimatorPart = "mediapipe",
    flow: FlowPart = OWN_VIDEO_METHOD["flow"],
    crop_flow: FlowPart | None = None,
    refinement: str | PoseSettings | Keys = OWN_VIDEO_METHOD["refinement"],
    cycles: int = 1,
    device: Device = "auto",
) -> VideoResult:
    """Run the guided method on one person, as `snakemake --config video=...` does.

    `video_poses` gives everybody's pose, and `video_flow` the flow of the whole image.
    `estimate_pose` explains the keywords from `height` to `estimator`.

    Args:
        video: A video file, a folder of images, or RGB frames with the shape (T, H, W, 3).
        flow: The initial flow, by default "dis"; see `estimate_flow`.
        crop_flow: The flow on the zoomed crops, if it is not `flow`. "none" keeps the initial flow.
        refinement: By default "guided-sparse", which needs no dense flow; see `refine_pose`.
        cycles: How often the pose is refined and the flow is adapted.
        device: Where a flow network or a pose model runs.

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
    # A wrong setting should not wait for the search for the person.
    check(cycles >= 1, "cycles", f"expected an integer of at least 1, found {cycles}")
    flow, refinement = parse_flow("flow", flow), parse_part("refinement", refinement, PoseSettings)
    if crop_flow is None:
        crop_flow = NONE if flow.folder else flow
    on_crops = None if crop_flow == NONE else parse_crop_flow(crop_flow)
    clip = estimate_pose(
        video,
        height=height,
        person=person,
        crop=crop,
        frames=frames,
        fps=fps,
        focal_length=focal_length,
        intrinsics=intrinsics,
        detector=detector,
        estimator=estimator,
        device=device,
    )
    get_flows: LazyFlows = cache(partial(estimate_flow, clip, flow=flow, device=device))
    for cycle in range(1, cycles + 1):
        is_sparse = cycle == 1 and refinement.flow == "sparse"
        pose = refine_pose(clip, None if is_sparse else get_flows(), refinement=refinement)
        if not on_crops:
            break
        get_flows = _adapt_later(clip, get_flows, pose, on_crops, device)
    return VideoResult(clip, pose, get_flows)


def _adapt_later(
    clip: Clip, get_flows: LazyFlows, pose: Pose, crop_flow: FlowSettings, device: Device
) -> LazyFlows:
    """Put off `adapt_flow` until its result is asked for."""
    return cache(lambda: adapt_flow(clip, get_flows(), pose, crop_flow=crop_flow, device=device))
