"""A whole method in one call: the loop of each algorithm, and its result."""

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import cache, cached_property, partial
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import pandas as pd
from jaxtyping import Float

from flowpose.api.arrays import ArrayLike
from flowpose.api.clip import Clip, estimate_pose
from flowpose.api.steps import adapt_flow, estimate_flow, finetune, refine_pose
from flowpose.arrays import File, Times
from flowpose.exports.writers import export_pose
from flowpose.flow.networks.opening import Module
from flowpose.geometry.joint_angles import name_angles
from flowpose.pose.kinematics.comparison import PoseComparison, compare_poses, to_single_precision
from flowpose.settings import PoseSettings
from flowpose.types.flow import FlowResult
from flowpose.types.pose import Pose

LazyFlows = Callable[[], list[FlowResult]]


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
        return compare_poses(*poses, self.clip.header, self.clip.track)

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
    """The `Result` of all cycles.

    Attributes:
        network: The network after the last finetuning. None if the method has no finetuning.
    """

    _get_flows: LazyFlows = field(repr=False)
    network: Module | None = field(default=None, repr=False)

    @property
    def flows(self) -> list[FlowResult]:
        """The T-1 flows of the last cycle, in px of the frames. `filter` has none.

        Our algorithm computes them only when they are first read.
        """
        return list(self._get_flows())


class Cycles(NamedTuple):
    """The result of the paper's cycles. The first item of each list is the first estimate.

    Attributes:
        flows: The T-1 flows after each cycle, in px of the frames, shape (T-1, H, W, 2).
        poses: The pose after each cycle. The paper ends with a finetuning, so the last of several
            cycles keeps the pose of the one before.
        network: The network after the last finetuning. None if the method has no finetuning.
    """

    flows: list[Float[np.ndarray, "pairs H W 2"]]
    poses: list[Pose]
    network: Module | None


def bootstrap(clip: Clip, network: Module | None = None, **settings: Any) -> Cycles:
    """Run the paper's cycles: finetune the network toward the pose, and fit the pose to the flow.

    Args:
        clip: The result of `estimate_pose` or `Clip.from_arrays`.
        network: Any `torch.nn.Module` that takes two images and returns their flow
            (docs/own-network.md). It is not changed. None is the part `flow`, by default RAFT.
        **settings: `cycles`, `finetuning`, `refinement`, `flow` or `device`; see `Settings`.

    Returns:
        The flows and the poses of all cycles, and the finetuned network.

    Raises:
        InputError: A setting is not valid, or the network does not return a flow.
        FlowposeError: The training has diverged.

    Examples:
        >>> raft = flowpose.load_raft(weights, "raft_small")
        >>> short = {"flow": {"iterations": 2}, "finetuning": {"epochs": 1}}
        >>> flows, poses, finetuned = flowpose.bootstrap(clip, raft, cycles=1, **short)
        >>> len(flows), len(poses), type(finetuned).__name__
        (2, 2, 'RAFT')
    """
    clip = clip.with_settings(**{**settings, "algorithm": "paper"})
    n_cycles, finetuning = clip.settings.cycles, clip.settings.finetuning
    flows, pose = estimate_flow(clip, network), clip.pose
    all_flows, poses = [_stack(flows)], [pose]
    for cycle in range(1, n_cycles + 1 if finetuning else 2):
        if finetuning:
            network = finetune(clip, pose, network, flows)
            flows = estimate_flow(clip, network, flows)
        # The paper ends with a finetuning, but a single cycle should improve the pose, too.
        if cycle < n_cycles or cycle == 1:
            pose = refine_pose(clip, flows)
        all_flows.append(_stack(flows))
        poses.append(pose)
    return Cycles(all_flows, poses, network if finetuning else None)


def _stack(flows: list[FlowResult]) -> Float[np.ndarray, "pairs H W 2"]:
    """Join flows to one array, without their forward-backward errors."""
    return np.array([result.flow for result in flows])


def process_video(video: File | ArrayLike, **settings: Any) -> VideoResult:
    """Run the whole method on a video, as `snakemake --config video=...` does.

    Args:
        video: A video file, a folder of images, or RGB frames with the shape (T, H, W, 3).
        **settings: The keys of `Settings`, such as `height`, `crop`, `frames`, `algorithm`,
            `estimator`, `flow` and `refinement`.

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
    run = {"guided": _run_guided, "paper": _run_paper, "filter": _run_filter}[
        clip.settings.algorithm
    ]
    return run(clip)


def _run_guided(clip: Clip) -> VideoResult:
    """Refine the pose, and adapt the flow to it. A flow is computed only when it is needed."""
    settings = clip.settings
    assert isinstance(settings.refinement, PoseSettings)
    get_flows: LazyFlows = cache(partial(estimate_flow, clip))
    for cycle in range(1, settings.cycles + 1):
        is_sparse = cycle == 1 and settings.refinement.flow == "sparse"
        pose = refine_pose(clip, None if is_sparse else get_flows())
        if not settings.crop_flow:
            break
        get_flows = _adapt_later(clip, get_flows, pose)
    return VideoResult(clip, pose, get_flows)


def _adapt_later(clip: Clip, get_flows: LazyFlows, pose: Pose) -> LazyFlows:
    """Put off `adapt_flow` until its result is asked for."""
    return cache(lambda: adapt_flow(clip, get_flows(), pose))


def _run_paper(clip: Clip) -> VideoResult:
    """Keep the last of the paper's cycles."""
    flows, poses, network = bootstrap(clip)
    last = list(map(FlowResult, flows[-1]))
    return VideoResult(clip, poses[-1], lambda: last, network)


def _run_filter(clip: Clip) -> VideoResult:
    """Smooth the pose."""
    return VideoResult(clip, refine_pose(clip), list)
