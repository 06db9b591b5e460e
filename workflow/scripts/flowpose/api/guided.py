"""The Python functions of flowpose's default method, "guided", for a clip of one person.

The method improves the 3D pose and the optical flow without training a network
(docs/explanations/method.md). `estimate_flow` computes an initial flow, `refine_pose` fits the pose
to the 2D keypoints and the flow, and `adapt_flow` uses that pose to improve the flow on the person.
`filter_pose` only smooths the pose over time, for comparison.
"""

from numpy.typing import ArrayLike

from flowpose.api.clip import Clip
from flowpose.api.flows import (
    OpticalFlow,
    collect_flows,
    find_initial_flows,
    parse_flows,
    round_flows,
)
from flowpose.api.networks import check_weights, load_estimator, load_network
from flowpose.api.settings import FlowLike, Keys, parse_flow, parse_part
from flowpose.api.video_pixels import on_cropped_frames
from flowpose.arrays import Frames
from flowpose.doubts import add_doubts, collect_doubts, passes_doubts
from flowpose.errors import check
from flowpose.evaluation.baselines.filter_pose import filter_pose as filter_pose_stage
from flowpose.flow.estimate_flow import estimate_flow as estimate_flow_stage
from flowpose.flow.import_flow import import_flow
from flowpose.flow.networks.fast_weights import read_doubts
from flowpose.flow.networks.opening import Device, Module
from flowpose.guided.adapt_flow import GuidedFlow
from flowpose.guided.refine_pose import refine_pose as refine_pose_stage
from flowpose.settings import FilterSettings, FlowSettings, PoseSettings
from flowpose.settings.parts import OWN_VIDEO_METHOD
from flowpose.types.flow import FlowResult
from flowpose.types.pose import Pose


@on_cropped_frames
def estimate_flow(
    clip: Clip,
    network: Module | None = None,
    *,
    flow: FlowLike = OWN_VIDEO_METHOD["flow"],
    device: Device = "auto",
) -> OpticalFlow:
    """Estimate the dense optical flow from each frame of a clip to the next, without using a pose.

    The result can then be improved on the person with `adapt_flow`. For the flow of a whole video
    instead of a clip, call `video_flow`.

    Args:
        clip: The T frames of one person with the initial estimate of the pose, from
            `Clip.from_video` or `Clip.from_arrays`.
        network: Your own flow network, as a `torch.nn.Module` that takes two images and returns
            their flow (docs/how-to/own-network.md). It replaces the model and the weights of the
            flow's settings, and is not quantised.
        flow: The flow estimator, as `video_flow` takes it.
        device: Where the flow network runs: "cpu", "cuda", or "auto" for a GPU if there is one.

    Returns:
        The T-1 flows between consecutive frames of the clip, in pixels of its cropped and scaled
        frames.

    Raises:
        InputError: A setting is not valid, or the network's weights cannot be loaded.

    Examples:
        >>> flows = flowpose.steps.estimate_flow(clip)
        >>> flows.shape == (len(clip.frames) - 1, *clip.frames[0].shape[:2], 2)
        True
    """
    problem = f"expected a Clip, found {type(clip).__name__}"
    check(isinstance(clip, Clip), "clip", problem, "for a video or its frames, call video_flow")
    flow = parse_flow("flow", flow, network)
    doubts = check_weights(flow, network, clip.settings.trust_inputs)
    return OpticalFlow(add_doubts(run_flow(clip, flow, network, device).source, *doubts))


def run_flow(
    clip: Clip,
    flow: FlowSettings,
    network: Module | None,
    device: Device,
    cached_frames: Frames | None = None,
) -> OpticalFlow:
    """Estimate the optical flow between a clip's consecutive frames, or read it from files.

    This does the work of `estimate_flow`, once the user's arguments have been validated.

    Args:
        clip: The T frames of one person.
        flow: The flow estimator, or the folder of flow files that another program has written.
        network: The user's flow network, which replaces the weights that `flow` names, or None.
        device: Where the flow network runs: "cpu", "cuda", or "auto" for a GPU if there is one.
        cached_frames: Pass the clip's frames here to have RAFT's feature maps of them cached on
            disk, so that a later finetuning can reuse them. Nothing is cached with None, or if
            `flow.inference` is "exact".

    Returns:
        The T-1 flows between consecutive frames of the clip, in pixels of its cropped and scaled
        frames.

    Raises:
        InputError: The network cannot be loaded, or the flow files do not fit the clip.
    """
    if flow.folder:
        with collect_doubts() as of_files:
            given = import_flow(flow.folder, clip.header, clip.frames)
        return collect_flows(clip, (FlowResult(given[t]) for t in range(len(given))), *of_files)
    doubts = read_doubts(network)
    if flow.inference == "exact":
        with load_network(flow, network, device, clip.frames) as loaded:
            return collect_flows(
                clip, map(FlowResult, loaded.estimate_exactly(clip.frames)), *doubts
            )
    with load_estimator(flow, network, device, cached_frames) as estimator:
        results = round_flows(estimate_flow_stage(clip.frames, estimator), flow)
        return collect_flows(clip, results, *doubts, is_dis=not flow.is_network)


@on_cropped_frames
@passes_doubts("flows")
def refine_pose(
    clip: Clip,
    flows: ArrayLike | None = None,
    *,
    refinement: str | PoseSettings | Keys = "guided",
) -> Pose:
    """Refine a clip's 3D pose by fitting it to the 2D keypoints and the optical flow.

    The function first repairs gross errors: left/right swaps, limbs that the keypoint detector has
    lost, and outliers. It then minimises an energy that keeps the joints close to the initial
    estimate, to the keypoints and to the flow, with smooth motion and constant bone lengths
    (docs/explanations/method.md). If the clip has a `height`, the pose is scaled to that height.

    Args:
        clip: The T frames of one person with the initial estimate of the pose, from
            `Clip.from_video` or `Clip.from_arrays`.
        flows: The dense flow to fit the pose to, in any form that `evaluate` takes. With None, the
            sparse flow that the clip already stores for its keypoints is used. The resulting pose
            is just as accurate.
        refinement: The settings of the refinement: a dictionary, `PoseSettings`, or the name of
            built-in settings. "guided" (the default) is the full refinement. "guided-without-flow"
            skips the repairs and ignores the flow, for comparison.

    Returns:
        The refined pose in the T frames. `Person(clip, pose)` provides its joint angles and
        exports.

    Raises:
        InputError: A setting is not valid, or the flows belong to another clip.

    Examples:
        >>> follow_closely = flowpose.settings.PoseSettings(sigma_flow_m=0.01)
        >>> flowpose.refine_pose(clip, flows, refinement=follow_closely).joints_3d.shape
        (5, 14, 3)
    """
    settings = parse_part("refinement", refinement, PoseSettings)
    if "flow" in settings.model_fields_set:
        problem = f"{settings.flow} has no effect {'without' if flows is None else 'with'} flows"
        check((settings.flow == "sparse") == (flows is None), "refinement.flow", problem, "omit it")
    dense = [] if flows is None else parse_flows(clip, flows)
    return refine_pose_stage(
        clip,
        settings,
        height=clip.settings.height,
        error_mm=clip.error_mm,
        flows=[flow for flow, _ in dense] or None,
        fb_errors=[error for _, error in dense if error is not None] or None,
    )


@on_cropped_frames
def adapt_flow(
    clip: Clip,
    flows: ArrayLike,
    pose: Pose,
    network: Module | None = None,
    *,
    crop_flow: FlowLike = OWN_VIDEO_METHOD["flow"],
    device: Device = "auto",
) -> OpticalFlow:
    """Improve the optical flow on a person, with the person's pose as a guide.

    The flow is estimated again on enlarged crops of the person, and is then fused with the given
    flow and with the motion of the pose's limbs (docs/explanations/method.md). The crops are cut
    from the original video, which is therefore read again.

    Args:
        clip: The T frames of one person with the initial estimate of the pose, from
            `Clip.from_video` or `Clip.from_arrays`.
        flows: The dense flow from any estimator, such as the result of `estimate_flow`: an
            `OpticalFlow`, or an array of shape (T-1, H, W, 2) in pixels of either the original
            video or the clip's frames.
        pose: The pose that guides the flow, such as the result of `refine_pose`.
        network: Your own flow network, as a `torch.nn.Module` that takes two images and returns
            their flow (docs/how-to/own-network.md). It replaces the model and the weights of the
            flow's settings, and is not quantised.
        crop_flow: The flow estimator for the crops, as `video_flow` takes its `flow`. In a
            dictionary, `crop_area_px` sets the number of pixels of each crop, and `use_pose_motion:
            False` leaves the limbs' motion out of the fusion.
        device: Where the flow network runs: "cpu", "cuda", or "auto" for a GPU if there is one.

    Returns:
        The T-1 improved flows, in pixels of the clip's cropped and scaled frames.

    Raises:
        InputError: A setting is not valid, the flows or the pose belong to another clip, or the
            video file has changed since the clip was created.

    Examples:
        >>> flowpose.steps.adapt_flow(clip, flows, pose).shape == flows.shape
        True
    """
    flow = parse_flow("crop_flow", crop_flow, network)
    problem = "a folder of flows cannot provide the flow of new crops"
    check(not flow.folder, "crop_flow", problem, "use a flow estimator, such as dis or raft")
    clip.check_owns(pose)
    clip.video.check_unchanged()
    with collect_doubts(flows) as of_flows:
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
    of_weights = check_weights(flow, network, clip.settings.trust_inputs)
    with load_estimator(flow, network, device) as estimator:
        results = round_flows((forward for (forward,) in stage.run(estimator)), flow)
        initial = find_initial_flows(clip, flows, [result.flow for result in earlier], of_flows)
        inputs = pose, *of_flows, *of_weights
        return collect_flows(clip, results, *inputs, has_pose=stage.has_pose, initial=initial)


@on_cropped_frames
def filter_pose(clip: Clip, *, refinement: str | FilterSettings | Keys = "gaussian") -> Pose:
    """Smooth a clip's initial 3D pose over time, as a baseline for the refinement methods.

    The filter does not fit the pose to keypoints or to optical flow, so a useful refinement should
    beat it.

    Args:
        clip: The T frames of one person with the initial estimate of the pose, from
            `Clip.from_video` or `Clip.from_arrays`.
        refinement: The temporal filter: "gaussian", "savitzky-golay", or a dictionary or
            `FilterSettings`.

    Returns:
        The smoothed pose in the T frames.

    Raises:
        InputError: A setting is not valid.

    Examples:
        >>> flowpose.steps.filter_pose(clip).joints_3d.shape
        (5, 14, 3)
    """
    return filter_pose_stage(clip, parse_part("refinement", refinement, FilterSettings))
