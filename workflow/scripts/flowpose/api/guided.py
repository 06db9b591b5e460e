"""The steps of the guided method (docs/method.md), and the filter that it is compared with."""

from numpy.typing import ArrayLike

from flowpose.api.clip import Clip
from flowpose.api.flows import OpticalFlow, collect_flows, find_initial_flows, parse_flows
from flowpose.api.networks import load_estimator, load_network
from flowpose.api.settings import FlowLike, Keys, parse_flow, parse_part
from flowpose.arrays import Frames
from flowpose.errors import check
from flowpose.evaluation.baselines.filter_pose import filter_pose as filter_pose_stage
from flowpose.flow.estimate_flow import estimate_flow as estimate_flow_stage
from flowpose.flow.import_flow import import_flow
from flowpose.flow.networks.opening import Device, Module
from flowpose.guided.adapt_flow import GuidedFlow
from flowpose.guided.refine_pose import refine_pose as refine_pose_stage
from flowpose.settings import FilterSettings, FlowSettings, PoseSettings
from flowpose.settings.parts import OWN_VIDEO_METHOD
from flowpose.types.flow import FlowResult
from flowpose.types.pose import Pose


def estimate_flow(
    clip: Clip,
    network: Module | None = None,
    *,
    flow: FlowLike = OWN_VIDEO_METHOD["flow"],
    device: Device = "auto",
) -> OpticalFlow:
    """Estimate the optical flow from each frame of a clip to the next.

    Args:
        clip: The result of `Clip.from_video` or `Clip.from_arrays`.
        network: Any module that takes two images and returns their flow (docs/own-network.md). It
            replaces the `model` and the `weights` of `flow`. It is copied. Only weights from a
            file run in int8.
        flow: "dis" (the default), "raft", "raft-int8", "raft-exact", or `FlowSettings`.
        device: Where a network runs.

    Returns:
        The T-1 flows in px of the frames.

    Raises:
        InputError: A setting is not valid, or the weights cannot be loaded.

    Examples:
        >>> flows = flowpose.steps.estimate_flow(clip)
        >>> flows.shape == (len(clip.frames) - 1, *clip.frames[0].shape[:2], 2)
        True
    """
    problem = f"expected a Clip, found {type(clip).__name__}"
    check(isinstance(clip, Clip), "clip", problem, "for a video or its frames, call video_flow")
    return run_flow(clip, parse_flow("flow", flow, network), network, device)


def run_flow(
    clip: Clip,
    flow: FlowSettings,
    network: Module | None,
    device: Device,
    cached_frames: Frames | None = None,
) -> OpticalFlow:
    """Run `estimate_flow` with validated settings.

    Args:
        cached_frames: The frames whose encodings RAFT should keep for a finetuning.
    """
    if flow.folder:
        given = import_flow(flow.folder, clip.header, clip.frames)
        return collect_flows(clip, (FlowResult(given[t]) for t in range(len(given))))
    if flow.inference == "exact":
        with load_network(flow, network, device, clip.frames) as loaded:
            return collect_flows(clip, map(FlowResult, loaded.estimate_exactly(clip.frames)))
    with load_estimator(flow, network, device, cached_frames) as estimator:
        results = estimate_flow_stage(clip.frames, estimator)
        return collect_flows(clip, results, is_dis=not flow.is_network)


def refine_pose(
    clip: Clip,
    flows: ArrayLike | None = None,
    *,
    refinement: str | PoseSettings | Keys = "guided",
) -> Pose:
    """Repair a clip's pose, scale it to its `height`, and fit it to the keypoints and the flow.

    Args:
        clip: The result of `Clip.from_video` or `Clip.from_arrays`.
        flows: The result of `estimate_flow` or `adapt_flow`. Or any flows in px of the video or of
            the frames, shape (T-1, H, W, 2). None uses the clip's flow at the keypoints, which
            serves the pose as well.
        refinement: "guided", "guided-without-flow", or `PoseSettings`.

    Returns:
        The refined pose.

    Raises:
        InputError: A setting is not valid, or the flows are of another clip.

    Examples:
        >>> follow_closely = flowpose.settings.PoseSettings(sigma_flow_m=0.01)
        >>> flowpose.refine_pose(clip, flows, refinement=follow_closely).joints_3d.shape
        (5, 14, 3)
    """
    settings = parse_part("refinement", refinement, PoseSettings)
    if "flow" in settings.model_fields_set:
        problem = f"{settings.flow} has no effect {'without' if flows is None else 'with'} flows"
        check((settings.flow == "sparse") == (flows is None), "refinement.flow", problem)
    dense = [] if flows is None else parse_flows(clip, flows)
    return refine_pose_stage(
        clip,
        settings,
        height=clip.settings.height,
        error_mm=clip.error_mm,
        flows=[flow for flow, _ in dense] or None,
        fb_errors=[error for _, error in dense if error is not None] or None,
    )


def adapt_flow(
    clip: Clip,
    flows: ArrayLike,
    pose: Pose,
    network: Module | None = None,
    *,
    crop_flow: FlowLike = OWN_VIDEO_METHOD["flow"],
    device: Device = "auto",
) -> OpticalFlow:
    """Estimate the flow again on zoomed crops of the person, with the pose as a guide.

    Args:
        clip: The result of `Clip.from_video`. Its video is read again, for the crops.
        flows: The flows to improve; see `refine_pose`.
        pose: The result of `refine_pose`.
        network: Any flow network for the crops; see `estimate_flow`.
        crop_flow: The estimator for the crops, like `flow` in `estimate_flow`. Its keys
            `crop_area_px` and `use_pose_motion` apply here.
        device: Where a network runs.

    Returns:
        The T-1 adapted flows in px of the frames.

    Raises:
        InputError: A setting is not valid, or the flows or the pose are of another clip.

    Examples:
        >>> flowpose.steps.adapt_flow(clip, flows, pose).shape == flows.shape
        True
    """
    flow = parse_flow("crop_flow", crop_flow, network)
    check(not flow.folder, "crop_flow", "a folder of flows cannot provide the flow of new crops")
    clip.check_owns(pose)
    clip.video.check_unchanged()
    earlier = parse_flows(clip, flows)
    stage = GuidedFlow(
        clip.video.source,
        clip.header,
        [(clip.header, pose)],
        flow,
        fps=clip.video.fps,
        initial=earlier,
        is_dis=isinstance(flows, OpticalFlow) and flows.source.is_dis,
    )
    with load_estimator(flow, network, device) as estimator:
        results = (forward for (forward,) in stage.run(estimator))
        initial = find_initial_flows(clip, flows, [result.flow for result in earlier])
        return collect_flows(clip, results, has_pose=stage.has_pose, initial=initial)


def filter_pose(clip: Clip, *, refinement: str | FilterSettings | Keys = "gaussian") -> Pose:
    """Only smooth a clip's pose over time. A refinement should be better than this.

    Args:
        clip: The result of `Clip.from_video` or `Clip.from_arrays`.
        refinement: "gaussian", "savitzky-golay", or `FilterSettings`.

    Returns:
        The smoothed pose.

    Raises:
        InputError: A setting is not valid.

    Examples:
        >>> flowpose.steps.filter_pose(clip).joints_3d.shape
        (5, 14, 3)
    """
    return filter_pose_stage(clip, parse_part("refinement", refinement, FilterSettings))
