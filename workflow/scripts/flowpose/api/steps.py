"""The steps that improve the flow and the pose of a clip."""

from collections.abc import Sequence
from typing import Any

import numpy as np

from flowpose.api.arrays import ArrayLike, to_floats
from flowpose.api.clip import Clip, make_progress_bar
from flowpose.api.networks import count_threads, describe_network, load_estimator, load_network
from flowpose.arrays import Flow
from flowpose.errors import check
from flowpose.flow.networks.opening import Module
from flowpose.settings import FilterSettings, FlowSettings, PaperSettings
from flowpose.stages.adapt_flow import adapt_flow as adapt_flow_stage
from flowpose.stages.estimate_flow import estimate_flow as estimate_flow_stage
from flowpose.stages.extract_crops import extract_crops
from flowpose.stages.filter_pose import filter_pose
from flowpose.stages.import_flow import check_flow_size, convert_given_flows, import_flow
from flowpose.stages.refine_pose import refine_pose as refine_pose_stage
from flowpose.types.flow import FlowResult
from flowpose.types.pose import Pose

# The result of `estimate_flow`, or an array or tensor with the shape (T-1, H, W, 2).
FlowsLike = Sequence[FlowResult] | ArrayLike


def estimate_flow(
    clip: Clip, network: Module | None = None, earlier_flows: FlowsLike | None = None
) -> list[FlowResult]:
    """Estimate the optical flow from each frame of a clip to the next, with its part `flow`.

    Args:
        clip: The result of `estimate_pose` or `Clip.from_arrays`.
        network: Any module that takes two images and returns their flow (docs/own-network.md), in
            place of the part's own. It is copied, and never runs in int8.
        earlier_flows: For the result of `finetune`, the flows from before it. After a fast
            finetuning, RAFT continues them near the person. That is faster and more accurate than
            a new start.

    Returns:
        For each of the T-1 pairs, the flow (H, W, 2) and its forward-backward error, in px. That
        error is None with earlier flows, an exact inference, or flows from a folder.

    Raises:
        InputError: The weights cannot be loaded, or the earlier flows do not fit the clip.

    Examples:
        >>> flows = flowpose.estimate_flow(clip)
        >>> len(flows) == len(clip.frames) - 1
        True
    """
    settings, flow = clip.settings, _get_flow(clip, "flow", network)
    if earlier_flows is not None:
        return _estimate_finetuned_flow(clip, flow, network, earlier_flows)
    if flow.folder:
        given = import_flow(flow.folder, clip.header, clip.frames)
        return [FlowResult(given[t]) for t in range(len(given))]
    if flow.inference == "exact":
        with load_network(flow, network, settings.device, clip.frames) as loaded:
            return list(map(FlowResult, loaded.estimate_exactly(clip.frames)))
    kept_frames = clip.frames if settings.finetuning else None
    with load_estimator(flow, network, settings.device, kept_frames) as estimator:
        return list(estimate_flow_stage(clip.frames, estimator))


def refine_pose(clip: Clip, flows: FlowsLike | None = None) -> Pose:
    """Refine the pose of a clip, as its `algorithm` and `refinement` say.

    Ours repairs the pose, scales it to `height`, and fits it to the keypoints and the flow.

    Args:
        clip: The result of `estimate_pose` or `Clip.from_arrays`.
        flows: The result of `estimate_flow` or `adapt_flow`. Or any flows in px of the video or of
            the frames, shape (T-1, H, W, 2). None uses the clip's sparse flow, which serves the
            pose as well.

    Returns:
        The refined pose.

    Raises:
        InputError: The flows are of another clip, or are missing for the algorithm `paper`.

    Examples:
        >>> follow_closely = clip.with_settings(height=1.7, refinement={"sigma_flow_m": 0.01})
        >>> flowpose.refine_pose(follow_closely, flows).joints_3d.shape
        (5, 14, 3)
    """
    settings, fields, fb_errors = clip.settings.refinement, None, None
    if isinstance(settings, FilterSettings):
        return filter_pose(clip, settings).pose
    if flows is not None:
        flows = parse_flows(clip, flows)
        fields = [result.flow for result in flows]
        errors = [result.fb_error for result in flows if result.fb_error is not None]
        fb_errors = errors if len(errors) == len(flows) else None
    if isinstance(settings, PaperSettings):
        from flowpose.stages.refine_pose_paper import refine_pose_paper

        check(
            fields, "flows", "the paper's refinement needs them", "use the result of estimate_flow"
        )
        return refine_pose_paper(clip, fields or [], settings).pose
    return refine_pose_stage(
        clip, settings, height=clip.settings.height, flows=fields, fb_errors=fb_errors
    ).pose


def adapt_flow(
    clip: Clip, flows: FlowsLike, pose: Pose, network: Module | None = None
) -> list[FlowResult]:
    """Improve the flow on the person, with the pose as a guide (docs/method.md).

    The estimator is the clip's part `crop_flow`.

    Args:
        clip: The result of `estimate_pose`. Its video is read again, for zoomed crops.
        flows: The result of `estimate_flow`, or the flows of any other estimator.
        pose: The result of `refine_pose`.
        network: Any flow network in place of the part's own; see `estimate_flow`.

    Returns:
        The adapted flow of each pair of frames, and its forward-backward error, in px.

    Raises:
        InputError: The flows or the pose are of another clip, or its method has no `crop_flow`.

    Examples:
        >>> adapted = flowpose.adapt_flow(clip, flows, pose)
        >>> adapted[0].flow.shape == flows[0].flow.shape
        True
    """
    flow = _get_flow(clip, "crop_flow", network)
    flows = parse_flows(clip, flows)
    clip.check_pose(pose)
    extraction = extract_crops(
        clip.video, clip.pose, clip.header, area_px=flow.crop_area_px, fps=clip.settings.fps
    )
    crops = [crop.copy() for crop in extraction]
    with load_estimator(flow, network, clip.settings.device) as estimator:
        adapted = adapt_flow_stage(
            flows, pose, clip.header, crops, extraction.header, estimator, flow.use_pose_motion
        )
        return list(adapted)


def finetune(
    clip: Clip, pose: Pose, network: Module | None = None, flows: FlowsLike | None = None
) -> Module:
    """Finetune the network of a clip's `flow` toward the motion of a pose (docs/paper.md).

    Args:
        clip: The result of `estimate_pose`, with the algorithm `paper`.
        pose: `clip.pose`, or the result of `refine_pose`.
        network: The network to start from, in place of the part's own. It is not changed.
        flows: The result of `estimate_flow` for this network, if you have it.

    Returns:
        The finetuned network. `torch.save` of its `state_dict()` is a file for `flow.weights`.

    Raises:
        InputError: The method has no finetuning, or the pose has nobody or is of another clip.
        FlowposeError: The training has diverged.

    Examples:
        >>> flow = {"model": "raft_small", "weights": weights, "iterations": 4}
        >>> paper = clip.with_settings(algorithm="paper", flow=flow, finetuning={"epochs": 1})
        >>> type(flowpose.finetune(paper, clip.pose)).__name__
        'RAFT'
    """
    settings = _get_part(clip, "finetuning")
    clip.check_pose(pose)
    import torch

    from flowpose.flow.training.checkpoints import TrainingOptions
    from flowpose.stages.finetune import configure_for_training
    from flowpose.stages.finetune import finetune as finetune_stage

    if flows is None and settings.batch_norm == "frozen":
        flows = estimate_flow(clip, network)
    fields = None if flows is None else _list_fields(clip, flows)
    flow = configure_for_training(_get_flow(clip, "flow", network), settings)
    options = TrainingOptions(progress=make_progress_bar("finetune"))
    # Evaluation code often runs within `torch.no_grad()`.
    with (
        torch.enable_grad(),
        load_network(flow, network, clip.settings.device, clip.frames) as loaded,
    ):
        finetune_stage(clip.frames, pose, loaded, settings, options, fields, clip.header)
        return loaded.model


def _estimate_finetuned_flow(
    clip: Clip, flow: FlowSettings, network: Module | None, earlier_flows: FlowsLike
) -> list[FlowResult]:
    """Estimate the flow after a finetuning."""
    finetuning, earlier = _get_part(clip, "finetuning"), _list_fields(clip, earlier_flows)
    from flowpose.stages.estimate_finetuned_flow import estimate_finetuned_flow

    with load_network(flow, network, clip.settings.device, clip.frames) as loaded:
        flows = estimate_finetuned_flow(
            clip.frames, earlier, clip, loaded, flow, finetuning, threads=count_threads()
        )
        return list(flows)


def _get_part(clip: Clip, name: str) -> Any:
    """Get a part of a clip's method, or raise an InputError if it has none."""
    part = getattr(clip.settings, name)
    remedy = f"choose another algorithm or {name} with clip.with_settings"
    check(part, "clip", f"its settings have no {name}", remedy)
    return part


def _get_flow(clip: Clip, name: str, network: Module | None) -> FlowSettings:
    """Get the part `flow` or `crop_flow`, or the settings for a network that takes its place."""
    flow = _get_part(clip, name)
    return flow if network is None else describe_network(network, flow)


def _list_fields(clip: Clip, flows: FlowsLike) -> list[Flow]:
    """Check that flows are of a clip, and leave out their forward-backward errors."""
    return [result.flow for result in parse_flows(clip, flows)]


def parse_flows(clip: Clip, flows: FlowsLike) -> list[FlowResult]:
    """Check the flows of a clip. An array gets the checks of files, and px of the frames.

    Raises:
        InputError: Their number or size does not fit the frames.
    """
    n_pairs, header = len(clip.frames) - 1, clip.header
    if isinstance(flows, Sequence) and all(isinstance(result, FlowResult) for result in flows):
        expected = [(*header.crop.size[::-1], 2)] * n_pairs
        problem = f"expected {n_pairs} flows of shape {expected[0]}"
        remedy = "use the result of estimate_flow for this clip"
        check([result.flow.shape for result in flows] == expected, "flows", problem, remedy)
        return list(flows)
    fields = to_floats(flows, "flows", n_pairs, "H", "W", 2).astype(np.float32, copy=False)
    check_flow_size(fields[0], header, "flows")
    check(np.isfinite(fields).all(), "flows", "values that are not finite", "give a dense flow")
    converted = convert_given_flows(fields, header, clip.frames, "flows")
    return [FlowResult(converted[t]) for t in range(n_pairs)]
