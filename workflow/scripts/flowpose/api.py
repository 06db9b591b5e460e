"""The public API: the steps of the workflow for one video, in memory.

The pose needs little memory. But the frames and dense flows of a minute take about 2 GB, and a
finetuning 6 GB of temporary files: use the workflow for these. In the examples, `video` is the path
of the demo's clip, and `weights` that of a checkpoint of RAFT.
"""

from collections.abc import Sequence
from copy import deepcopy
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd

from flowpose.arrays import FbErrorMap, File, Flow, Times
from flowpose.config import EnergyConfig, check_height
from flowpose.errors import check
from flowpose.flow import dis
from flowpose.flow.crops import follow_person
from flowpose.flow.dis_adaptation import adapt_dis_flow
from flowpose.flow.guidance import PoseGuide
from flowpose.io.exports.by_suffix import export_pose
from flowpose.io.video.decoding import open_video
from flowpose.kinematics import measures
from flowpose.kinematics.comparison import PoseComparison, compare_poses
from flowpose.kinematics.motion_tables import compute_totals
from flowpose.pose.estimation.from_video import estimate_pose
from flowpose.pose.refinement import refine
from flowpose.types.clip import Clip
from flowpose.types.flow import FlowResult
from flowpose.types.pose import Pose

__all__ = [
    "Result",
    "adapt_flow",
    "bootstrap",
    "estimate_flow",
    "estimate_pose",
    "measure_motion",
    "process_video",
    "refine_pose",
]

# torchvision's RAFT. Naming its class would import PyTorch, which only these models need.
Raft = Any
_ADAPTATIONS = ("fuse", "finetune", "finetune_all")


@dataclass(frozen=True)
class Result:
    """What flowpose has measured of one person.

    Attributes:
        pose: The refined pose. `pose.joints_camera` has the shape (T, 14, 3), in m.
        comparison: The pose before and after the refinement, in px of the video and with feet.
        motion: The angles, walks and repetitions in detail.
    """

    pose: Pose
    comparison: PoseComparison
    motion: measures.Motion

    @property
    def time(self) -> Times:
        """The time of each frame, s after the first one of the video."""
        return self.motion.time

    @property
    def angles(self) -> pd.DataFrame:
        """The joint angles in degrees, with a row for each time; NaN if a joint is hidden."""
        return pd.DataFrame(self.motion.angles, index=pd.Index(self.time, name="time (s)"))

    @property
    def measures(self) -> dict[str, float]:
        """The numbers of steps and repetitions; and cadence, speed and durations, if any."""
        return compute_totals(self.motion)

    def save(self, path: File) -> None:
        """Write the pose in the format that the suffix names (docs/exports.md).

        Args:
            path: Ends with `.npz`, `.csv`, `.trc`, `.c3d`, `.bvh`, `.coco.json` or `.mot`. The
                last needs the package opensim, and also writes the model, with the suffix `.osim`.

        Raises:
            InputError: The suffix is unknown, or its format needs a missing package or joints.
        """
        export_pose(Path(path), self.comparison)


def process_video(
    video: File, *, height: float | None = None, energy: EnergyConfig | None = None, **options: Any
) -> Result:
    """Measure how a person moves in a video, as `snakemake --config video=...` does.

    Args:
        video: A video file.
        height: The person's height, m. Without it, distances may be wrong by a fifth.
        energy: The weights of the refinement. None are the defaults.
        **options: For `estimate_pose`: `person`, `rate`, `start`, `end` and `focal_length`.

    Returns:
        The refined pose, its angles and its measures.

    Raises:
        InputError: An argument is not valid, or the video is missing, damaged or shows nobody.

    Examples:
        >>> result = flowpose.process_video(video, height=1.7, end=0.5)
        >>> result.pose.joints_camera.shape
        (15, 14, 3)
        >>> result.measures["steps"]
        0
        >>> result.save("pose.trc")
    """
    # Before the search for people, which takes long.
    check_height(height)
    clip = estimate_pose(video, **options)
    pose = refine_pose(clip, height=height, energy=energy)
    return measure_motion(clip, pose, has_height=height is not None)


def estimate_flow(clip: Clip, raft: Raft | None = None, *, updates: int = 6) -> list[FlowResult]:
    """Estimate the optical flow from each frame of a clip to the next.

    Args:
        clip: The result of `estimate_pose`.
        raft: The result of `load_raft`, on any device. None uses dense inverse search, which is
            much faster and needs no PyTorch.
        updates: RAFT's number of recurrent updates.

    Returns:
        For each of the T-1 pairs, the flow (H, W, 2) and its forward-backward error, in px.

    Raises:
        InputError: `updates` is not a whole number from 1.

    Examples:
        >>> flows = flowpose.estimate_flow(clip)
        >>> len(flows) == len(clip.frames) - 1
        True
    """
    _check_counts(updates=updates)
    if raft is None:
        return [FlowResult(*result) for result in dis.estimate_dis_flow(clip.frames)]
    from flowpose.flow.raft import estimation

    results = estimation.estimate_flow(raft, clip.frames, updates=updates)
    return [FlowResult(*result) for result in results]


def refine_pose(
    clip: Clip,
    flows: Sequence[FlowResult] | None = None,
    *,
    height: float | None = None,
    energy: EnergyConfig | None = None,
) -> Pose:
    """Repair the pose of a clip, and refine it against the keypoints and the flow.

    Args:
        clip: The result of `estimate_pose`.
        flows: The result of `estimate_flow` or `adapt_flow`. None uses the clip's sparse flow,
            which serves the pose as well.
        height: The person's height, m. None keeps the size of the estimate.
        energy: The weights of the refinement. None are the defaults.

    Returns:
        The refined pose.

    Raises:
        InputError: The height is not from 0.4 to 2.6 m, or the flows are of another clip.

    Examples:
        >>> follow_closely = flowpose.EnergyConfig(sigma_flow_m=0.01)
        >>> pose = flowpose.refine_pose(clip, flows, height=1.7, energy=follow_closely)
        >>> flowpose.refine_pose(clip, flows, height=170)
        Traceback (most recent call last):
        flowpose.errors.InputError: height...
    """
    if flows is not None:
        _check_flows(clip, flows)
    refined = refine.refine_pose(
        clip.pose,
        clip.keypoints,
        clip.sparse_flow.joints if flows is None else [result.flow for result in flows],
        clip.camera,
        clip.header.time,
        fb_errors=None if flows is None else _get_fb_errors(flows),
        background=clip.sparse_flow.background,
        header=clip.header,
        height=height,
        energy=energy or EnergyConfig(),
    )
    return refined.pose


def adapt_flow(
    clip: Clip,
    flows: Sequence[FlowResult],
    pose: Pose,
    raft: Raft | None = None,
    *,
    adaptation: str = "fuse",
    epochs: int = 5,
    updates: int = 6,
) -> list[FlowResult]:
    """Improve the flow on the person, with the pose as a guide (docs/method.md).

    Args:
        clip: The result of `estimate_pose`. Its video is read again, for zoomed crops.
        flows: The result of `estimate_flow`.
        pose: The result of `refine_pose`.
        raft: The result of `load_raft`. None uses dense inverse search.
        adaptation: `fuse` trains nothing. `finetune` trains the heads of a copy of RAFT.
            `finetune_all` trains all of `raft` in place.
        epochs: Of the finetuning.
        updates: RAFT's number of recurrent updates.

    Returns:
        The adapted flow of each pair of frames, and its forward-backward error, in px.

    Raises:
        InputError: An argument is not valid, or the flows are of another clip.

    Examples:
        >>> adapted = flowpose.adapt_flow(clip, flows, pose)
        >>> adapted[0].flow.shape == flows[0].flow.shape
        True
    """
    _check_counts(epochs=epochs, updates=updates)
    _check_flows(clip, flows)
    check(len(pose.joints_2d) == len(clip.frames), "pose", "it is not of this clip")
    where = f"adaptation: {adaptation}"
    check(adaptation in _ADAPTATIONS, where, f"must be one of {', '.join(_ADAPTATIONS)}")
    check(raft is not None or adaptation == "fuse", where, "only RAFT can be finetuned")

    guide = _make_guide(clip, flows, pose)
    if raft is None:
        return list(adapt_dis_flow(guide))
    from flowpose.flow.raft.adaptation import adapt, finetune_all, finetune_heads
    from flowpose.flow.raft.finetuning import FinetuneConfig

    if adaptation == "fuse":
        return list(adapt(raft, guide, updates=updates))
    if adaptation == "finetune":
        # The new heads would spoil any other estimate of the network.
        _, results = finetune_heads(deepcopy(raft), guide, FinetuneConfig(epochs), updates=updates)
    else:
        _, results = finetune_all(raft, clip.frames, guide, FinetuneConfig(epochs), updates=updates)
    return list(results)


def measure_motion(clip: Clip, pose: Pose, *, has_height: bool = False) -> Result:
    """Compute the joint angles of a pose, and find its steps and repetitions (docs/motion.md).

    Args:
        clip: The result of `estimate_pose`.
        pose: The result of `refine_pose` or `bootstrap`.
        has_height: Whether the pose was scaled to the person's true height.

    Returns:
        The pose with its angles and measures.

    Examples:
        >>> angles = flowpose.measure_motion(clip, pose).angles
        >>> bool(0 < angles["left knee flexion"].mean() < 90)
        True
    """
    comparison = compare_poses(clip.pose, pose, clip.header)
    return Result(pose, comparison, measures.measure_motion(comparison, has_height))


def bootstrap(
    clip: Clip, raft: Raft, *, cycles: int = 2, epochs: int = 8, updates: int = 20
) -> tuple[Pose, list[FlowResult]]:
    """Run the method of "Bootstrapping Human Optical Flow and Pose" (BMVC 2022) on a clip.

    Each cycle finetunes all of RAFT toward the motion of the pose. Between two cycles, the pose is
    refined against the new flow. The defaults are the paper's, and need a GPU (docs/paper.md).

    Args:
        clip: The result of `estimate_pose`.
        raft: The result of `load_raft`, on any device. It is changed in place.
        cycles: The number of finetunings.
        epochs: Of each finetuning.
        updates: RAFT's number of recurrent updates.

    Returns:
        The last pose, and the finetuned network's flow for each of the T-1 pairs of frames, px.

    Raises:
        InputError: A count is not a whole number from 1.

    Examples:
        >>> raft = flowpose.load_raft(weights, "raft_small")
        >>> short = flowpose.estimate_pose(video, rate=10, end=0.3)
        >>> paper_pose, paper_flows = flowpose.bootstrap(short, raft, epochs=1, updates=1)
        >>> len(paper_flows)
        2
    """
    _check_counts(cycles=cycles, epochs=epochs, updates=updates)
    from flowpose.flow.raft.finetuning import FinetuneConfig
    from flowpose.paper import adapt as paper_flow
    from flowpose.paper import refine as paper_pose

    def finetune(pose: Pose) -> list[Flow]:
        config = FinetuneConfig(epochs)
        return list(paper_flow.adapt(raft, clip.frames, pose, config, updates=updates)[1])

    pose, flows = clip.pose, finetune(clip.pose)
    for _ in range(cycles - 1):
        observations = clip.keypoints, flows, clip.camera, clip.header.time
        pose = paper_pose.refine_pose(clip.pose, *observations, weights={}).pose
        flows = finetune(pose)
    return pose, [FlowResult(flow) for flow in flows]


def _make_guide(clip: Clip, flows: Sequence[FlowResult], pose: Pose) -> PoseGuide:
    """Cut the crops of the person from the video."""
    view = follow_person(clip.pose, clip.header)
    with open_video(clip.video) as video:
        images = video.read_images(clip.header.frame_range)
        crops = [view.at(t).apply(image) for t, (_, image) in enumerate(images)]
    flows_with_errors = list(
        zip((result.flow for result in flows), _get_fb_errors(flows), strict=True)
    )
    return PoseGuide(flows_with_errors, pose, clip.header.view, crops, view)


def _get_fb_errors(flows: Sequence[FlowResult]) -> list[FbErrorMap]:
    """Get the forward-backward errors. A flow without them counts as consistent everywhere."""
    no_error = np.zeros((1, 1), np.float32)
    return [no_error if result.fb_error is None else result.fb_error for result in flows]


def _check_counts(**counts: object) -> None:
    """Raise an InputError unless each argument is a whole number from 1."""
    for name, count in counts.items():
        is_valid = type(count) is int and count >= 1
        check(is_valid, f"{name}: {count}", "must be a whole number from 1")


def _check_flows(clip: Clip, flows: Sequence[FlowResult]) -> None:
    """Raise an InputError unless there is a flow of the frames' size for each pair of frames."""
    expected = [(*clip.frames[0].shape[:2], 2)] * (len(clip.frames) - 1)
    problem = f"expected {len(expected)} flows of the shape {expected[0]}"
    remedy = "use the result of estimate_flow for this clip"
    check([result.flow.shape for result in flows] == expected, "flows", problem, remedy)
