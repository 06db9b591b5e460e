"""The steps that improve the flow and the pose of a clip, and their order in the plan."""

from collections.abc import Callable, Sequence
from typing import Any

from flowpose.api.clip import Clip, make_progress_bar
from flowpose.api.networks import load_estimator, load_network
from flowpose.arrays import Flow
from flowpose.errors import check
from flowpose.flow.opening import Module
from flowpose.pipeline import make_plan
from flowpose.stages.adapt_flow import adapt_flow as adapt_flow_stage
from flowpose.stages.estimate_flow import estimate_flow as estimate_flow_stage
from flowpose.stages.extract_crops import extract_crops
from flowpose.stages.import_flow import import_flow
from flowpose.stages.refine_pose import refine_pose as refine_pose_stage
from flowpose.types.flow import FlowResult
from flowpose.types.pose import Pose


def estimate_flow(
    clip: Clip, network: Module | None = None, earlier_flows: Sequence[FlowResult] | None = None
) -> list[FlowResult]:
    """Estimate the optical flow from each frame of a clip to the next, with its `flow.model`.

    Args:
        clip: The result of `estimate_pose`.
        network: The result of `load_raft` or `finetune`, in place of `flow.weights`.
        earlier_flows: After the paper's fast finetuning of RAFT, the flows from before it. The
            network continues them, which is faster and more accurate than a start from zero.

    Returns:
        For each of the T-1 pairs, the flow (H, W, 2) and its forward-backward error, in px. With
        `mode: paper`, that error is None.

    Raises:
        InputError: The weights cannot be loaded, or the earlier flows do not fit the clip.

    Examples:
        >>> flows = flowpose.estimate_flow(clip)
        >>> len(flows) == len(clip.frames) - 1
        True
    """
    settings, earlier = clip.settings, None
    if earlier_flows is not None:
        problem = "only the paper's fast finetuning of RAFT continues a flow"
        check(settings.has_short_cycles, "earlier_flows", problem)
        earlier = _list_fields(clip, earlier_flows)
    if folder := settings.flow.folder:
        check(network is None, "flow.model", "it is a folder, but a network was given")
        return [FlowResult(flow) for flow in import_flow(folder, clip.header)]
    if make_plan(settings).steps["flow_0"].stage == "paper_estimate_flow":
        from flowpose.stages.paper_estimate_flow import paper_estimate_flow

        with load_network(settings, "flow_0", network) as loaded:
            return [FlowResult(flow) for flow in paper_estimate_flow(clip.frames, loaded, clip)]
    encodings = clip.temporary_folder if settings.has_short_cycles else None
    with load_estimator(settings, settings.flow, network, encodings) as estimator:
        pairs, backward = range(len(clip.frames) - 1), settings.mode == "ours"
        return list(
            estimate_flow_stage(
                clip.frames, estimator, pairs, backward=backward, earlier_flows=earlier
            )
        )


def refine_pose(clip: Clip, flows: Sequence[FlowResult] | None = None) -> Pose:
    """Repair the pose of a clip, and refine it against the keypoints and the flow.

    The clip's settings `height` and `pose` apply, or `paper` in that mode.

    Args:
        clip: The result of `estimate_pose`.
        flows: The result of `estimate_flow` or `adapt_flow`. None uses the clip's sparse flow,
            which serves the pose as well.

    Returns:
        The refined pose.

    Raises:
        InputError: The flows are of another clip, or are missing in `mode: paper`.

    Examples:
        >>> follow_closely = clip.with_settings(height=1.7, pose={"energy": {"sigma_flow_m": 0.01}})
        >>> flowpose.refine_pose(follow_closely, flows).joints_3d.shape
        (5, 14, 3)
    """
    settings, fields, fb_errors = clip.settings, None, None
    if flows is not None:
        fields = _list_fields(clip, flows)
        errors = [result.fb_error for result in flows if result.fb_error is not None]
        fb_errors = errors if len(errors) == len(flows) else None
    if make_plan(settings).as_paper:
        from flowpose.stages.paper_refine_pose import paper_refine_pose

        check(fields, "flows", "mode: paper needs them", "use the result of estimate_flow")
        return paper_refine_pose(clip, fields or [], settings.paper).pose
    return refine_pose_stage(
        clip, settings.pose, height=settings.height, flows=fields, fb_errors=fb_errors
    ).pose


def adapt_flow(
    clip: Clip, flows: Sequence[FlowResult], pose: Pose, network: Module | None = None
) -> list[FlowResult]:
    """Improve the flow on the person, with the pose as a guide (docs/method.md).

    The estimator is the clip's `flow.crop_model`, or else its `flow.model`.

    Args:
        clip: The result of `estimate_pose`. Its video is read again, for zoomed crops.
        flows: The result of `estimate_flow`, or the flows of any other estimator.
        pose: The result of `refine_pose`.
        network: The result of `load_raft` or `finetune`, in place of `flow.weights`.

    Returns:
        The adapted flow of each pair of frames, and its forward-backward error, in px.

    Raises:
        InputError: The flows or the pose are of another clip.

    Examples:
        >>> adapted = flowpose.adapt_flow(clip, flows, pose)
        >>> adapted[0].flow.shape == flows[0].flow.shape
        True
    """
    _check_flows(clip, flows)
    _check_pose(clip, pose)
    extraction = extract_crops(clip.video, clip.pose, clip.header, fps=clip.settings.fps)
    crops = [crop.copy() for crop in extraction]
    with load_estimator(clip.settings, clip.settings.flow.for_crops, network) as estimator:
        return list(adapt_flow_stage(flows, pose, clip.header, crops, extraction.header, estimator))


def finetune(
    clip: Clip,
    teacher: Pose | Sequence[FlowResult],
    network: Module | None = None,
    flows: Sequence[FlowResult] | None = None,
) -> Module:
    """Finetune the network `flow.model` on a clip, as its settings `mode` and `finetuning` say.

    Args:
        clip: The result of `estimate_pose`, with `mode: paper` or `flow.adaptation: finetune`.
        teacher: With `mode: paper`, the pose whose motion it learns (docs/paper.md), such as
            `clip.pose`. Otherwise, the result of `adapt_flow` (docs/method.md).
        network: The network to start from, in place of `flow.weights`. It is not changed.
        flows: With `mode: paper`, the result of `estimate_flow` for this network, if you have it.

    Returns:
        The finetuned network. `torch.save` of its `state_dict()` is a file for `flow.weights`.

    Raises:
        InputError: The settings have no finetuning, or the teacher does not fit the mode or the
            clip.
        FlowposeError: The training has diverged.

    Examples:
        >>> flow = {"model": "raft_small", "weights": weights, "adaptation": "finetune"}
        >>> with_network = clip.with_settings(flow=flow, finetuning={"epochs": 1})
        >>> network = flowpose.finetune(with_network, flowpose.adapt_flow(clip, flows, pose))
        >>> type(network).__name__
        'RAFT'
    """
    settings, step = clip.settings, make_plan(clip.settings).steps.get("weights_1")
    remedy = "use mode: paper, or flow.model: raft_large with flow.adaptation: finetune"
    check(step, "clip", "its settings have no finetuning", remedy)
    assert step is not None
    expected = "a pose" if "pose" in step.inputs else "the result of adapt_flow"
    is_expected = isinstance(teacher, Pose) == ("pose" in step.inputs)
    check(is_expected, "teacher", f"expected {expected} with mode: {settings.mode}")
    from flowpose.flow.checkpoints import TrainingOptions
    from flowpose.stages.finetune import finetune as finetune_stage
    from flowpose.stages.paper_finetune import paper_finetune

    if flows is None and isinstance(teacher, Pose) and settings.finetuning.batch_norm == "frozen":
        flows = estimate_flow(clip, network)
    options = TrainingOptions(progress=make_progress_bar("finetune"))
    with load_network(settings, "weights_1", network, clip.temporary_folder) as loaded:
        if isinstance(teacher, Pose):
            _check_pose(clip, teacher)
            own = None if flows is None else _list_fields(clip, flows)
            paper_finetune(clip.frames, teacher, loaded, settings.finetuning, options, own)
        else:
            targets = _list_fields(clip, teacher)
            finetune_stage(clip.frames, targets, loaded, settings.finetuning, options)
        return loaded.model


def chain_stages(clip: Clip) -> Callable[[str], Any]:
    """Make a function that computes a result of the plan by its name, and each only once."""
    plan = make_plan(clip.settings)
    steps: dict[str, Callable[..., Any]] = {
        "estimate_flow": lambda weights=None, flow=None: estimate_flow(clip, weights, flow),
        "import_flow": lambda: estimate_flow(clip),
        "refine_pose": lambda flow=None: refine_pose(clip, flow),
        "adapt_flow": lambda flow, pose, weights=None: adapt_flow(clip, flow, pose, weights),
        "finetune": lambda weights, flow: finetune(clip, flow, weights),
        "paper_estimate_flow": lambda weights: estimate_flow(clip, weights),
        "paper_refine_pose": lambda flow: refine_pose(clip, flow),
        "paper_finetune": lambda weights, pose, flow=None: finetune(clip, pose, weights, flow),
    }
    # None stands for the weights of the settings.
    results: dict[str, Any] = {"pose_0": clip.pose, "weights_0": None}

    def compute(name: str) -> Any:
        if name not in results:
            step = plan.steps[name]
            # The clip has the other inputs.
            roles = [role for role in step.inputs if role in ("weights", "pose", "flow")]
            inputs = {role: compute(step.inputs[role]) for role in roles}
            results[name] = steps[step.stage](**inputs)
        return results[name]

    return compute


def _list_fields(clip: Clip, flows: Sequence[FlowResult]) -> list[Flow]:
    """Check that flows are of a clip, and leave out their forward-backward errors."""
    _check_flows(clip, flows)
    return [result.flow for result in flows]


def _check_pose(clip: Clip, pose: Pose) -> None:
    """Raise an InputError unless a pose has as many frames as the clip."""
    check(len(pose.joints_2d) == len(clip.frames), "pose", "it does not belong to this clip")


def _check_flows(clip: Clip, flows: Sequence[FlowResult]) -> None:
    """Raise an InputError unless there is a flow of the frames' size for each pair of frames."""
    expected = [(*clip.header.crop.size[::-1], 2)] * (len(clip.frames) - 1)
    problem = f"expected {len(expected)} flows of shape {expected[0]}"
    remedy = "use the result of estimate_flow for this clip"
    check([result.flow.shape for result in flows] == expected, "flows", problem, remedy)
