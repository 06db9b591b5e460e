"""The steps of both methods, each with all of its inputs.

The Python API follows this plan. A test checks that the workflow's rules have the same inputs.
Results have the names of their files, such as `pose_1`. `pose_0` is the first estimate. Three
names stand for files of the config: `weights_0` for `flow.weights`, `flow_folder` for the folder in
`flow.model`, and `depth_network` for `pose.network`.
"""

from dataclasses import dataclass, field
from typing import Any

from flowpose.settings import FlowSettings, Settings

_FRAMES = {"frames": "frames"}
_FIRST_ESTIMATE = {"estimate": "pose_0", "keypoints": "keypoints"}


@dataclass(frozen=True)
class Step:
    """One call of a stage.

    Attributes:
        stage: The name of its function in `flowpose.stages`.
        inputs: All the results and files that it reads, by their role.
        settings: The values of the keys on which its result depends.
        options: The further arguments of its stage.
    """

    stage: str
    inputs: dict[str, str]
    settings: dict[str, Any]
    options: dict[str, Any] = field(default_factory=dict)


@dataclass(frozen=True)
class Plan:
    """All steps of a method.

    Attributes:
        steps: The step that makes each result.
        poses: The pose of each cycle, from cycle 0.
        flows: The flow of each cycle.
        network_flows: The network's own flow in each cycle, if our method finetunes it.
        as_paper: Whether the first estimate and the scores follow the authors' code.
    """

    steps: dict[str, Step]
    poses: list[str] = field(default_factory=lambda: ["pose_0"])
    flows: list[str] = field(default_factory=lambda: ["flow_0"])
    network_flows: list[str] = field(default_factory=list)
    as_paper: bool = False


def make_plan(settings: Settings, *, shares_first_flow: bool = False) -> Plan:
    """Plan the cycles of the method. A step runs only if somebody asks for its result.

    Args:
        shares_first_flow: Whether both methods run on the same first flow. Then ours does without
            int8, and the paper's also estimates the backward flow, which ours needs.

    Examples:
        >>> for result, step in make_plan(Settings.parse({})).steps.items():
        ...     print(result, "=", step.stage, list(step.inputs.values()))
        flow_0 = estimate_flow ['frames', 'weights_0']
        pose_1 = refine_pose ['pose_0', 'keypoints', 'flow_0']
        flow_1 = adapt_flow ['crops', 'pose_0', 'pose_1', 'flow_0', 'weights_0']
    """
    if settings.mode == "paper":
        return _plan_paper(settings, backward=shares_first_flow)
    return _plan_ours(settings, allows_int8=not shares_first_flow)


def name_method(settings: Settings) -> str:
    """Name the method "paper" or "ours". If it finetunes, "(fast)" or "(exact)" follows."""
    is_finetuned = settings.flow.adaptation == "finetune"
    return f"{settings.mode} ({settings.finetuning.mode})" if is_finetuned else settings.mode


def _plan_ours(settings: Settings, allows_int8: bool) -> Plan:
    """Our method. A cycle begins with the pose, because the refined pose is the better guide."""
    estimator, crop_estimator = map(select_estimator, (settings.flow, settings.flow.for_crops))
    refinement = settings.model_dump(include={"pose", "height"})
    of_paper = {"limb_width", "batch_norm"}
    finetuning = select_estimator(settings.trained_flow)
    finetuning["finetuning"] = settings.finetuning.model_dump(exclude=of_paper)
    options, crop_options = (
        {"int8": True} if allows_int8 and flow.allows_int8 else {}
        for flow in (settings.flow, settings.flow.for_crops)
    )
    weights = "weights_0"
    inputs = _FRAMES | _list_network(settings.flow, weights)
    first_flow = _plan_import(settings.flow) or Step("estimate_flow", inputs, estimator, options)
    plan = Plan({"flow_0": first_flow})
    if settings.flow.adaptation == "finetune":
        plan.network_flows.append("flow_0")

    for k in range(1, settings.cycles + 1):
        pose, flow = f"pose_{k}", plan.flows[-1]
        inputs = dict(_FIRST_ESTIMATE)
        if not settings.pose.smooth and (k > 1 or settings.pose.flow == "dense"):
            inputs["flow"] = flow
        if isinstance(settings.pose.network, str):
            inputs["network"] = "depth_network"
        plan.steps[pose] = Step("refine_pose", inputs, refinement)
        if settings.flow.adaptation != "none":
            inputs = {"crops": "crops", "estimate": "pose_0", "pose": pose, "flow": flow}
            inputs |= _list_network(settings.flow.for_crops, weights)
            flow = f"flow_{k}"
            plan.steps[flow] = Step("adapt_flow", inputs, crop_estimator, crop_options)
        if settings.flow.adaptation == "finetune":
            inputs = _FRAMES | {"weights": weights, "flow": flow}
            weights = f"weights_{k}"
            plan.steps[weights] = Step("finetune", inputs, finetuning)
            inputs = _FRAMES | _list_network(settings.flow, weights)
            plan.steps[f"network_flow_{k}"] = Step("estimate_flow", inputs, estimator, options)
            plan.network_flows.append(f"network_flow_{k}")
        plan.poses.append(pose)
        plan.flows.append(flow)
    return plan


def _plan_paper(settings: Settings, backward: bool) -> Plan:
    """The paper's method. A cycle begins with the finetuning, if there is one."""
    estimator = select_estimator(settings.flow)
    finetuning = estimator | settings.model_dump(include={"finetuning"})
    refinement = settings.model_dump(include={"paper"})
    if settings.finetuning.mode == "exact":
        stage, images, options = "paper_estimate_flow", _FRAMES | _FIRST_ESTIMATE, {}
    else:
        stage, images, options = "estimate_flow", _FRAMES, {"backward": False}
    inputs = images | _list_network(settings.flow, "weights_0")
    first_flow = _plan_import(settings.flow) or Step(
        stage, inputs, estimator, {} if backward else options
    )
    plan = Plan({"flow_0": first_flow}, as_paper=True)

    for k in range(1, settings.cycles + 1):
        pose, flow = plan.poses[-1], plan.flows[-1]
        if settings.flow.adaptation == "finetune":
            inputs = _FRAMES | {"weights": f"weights_{k - 1}", "pose": pose, "flow": flow}
            plan.steps[f"weights_{k}"] = Step("paper_finetune", inputs, finetuning)
            inputs = images | {"weights": f"weights_{k}"}
            if settings.has_short_cycles:
                inputs["flow"] = flow
            flow = f"flow_{k}"
            plan.steps[flow] = Step(stage, inputs, estimator, options)
        # The paper ends with a finetuning, but a single cycle should improve the pose, too.
        if k < settings.cycles or k == 1:
            pose, inputs = f"pose_{k}", _FIRST_ESTIMATE | {"flow": flow}
            plan.steps[pose] = Step("paper_refine_pose", inputs, refinement)
        plan.poses.append(pose)
        plan.flows.append(flow)
    return plan


def _plan_import(flow: FlowSettings) -> Step | None:
    """The step of the first flow, if a folder has it already."""
    inputs = {"estimate": "pose_0", "folder": "flow_folder"}
    return Step("import_flow", inputs, select_estimator(flow)) if flow.folder else None


def _list_network(flow: FlowSettings, weights: str) -> dict[str, str]:
    """The input from which a step loads its network, if it has one."""
    return {"weights": weights} if flow.is_network else {}


def select_estimator(flow: FlowSettings) -> dict[str, Any]:
    """Select the keys on which the flow of `flow.model` depends. The others decide the steps."""
    keys = {"model", "weights", "iterations", "precision"} if flow.is_network else {"model"}
    return {"flow": flow.model_dump(include=keys)}
