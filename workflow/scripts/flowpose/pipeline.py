"""The steps of both methods, each with all of its inputs.

The Python API follows this plan. A test checks that the workflow's rules have the same inputs.
Results have the names of their files, such as `pose_1`. `pose_0` is the first estimate, and
`weights_1.int8` is what `compile_raft` makes of `weights_1`. Three names stand for files of the
config: `weights_0` for `flow.weights`, `flow_folder` for the folder in `flow.model`, and
`depth_network` for `pose.network`.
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


def make_plan(settings: Settings, *, allows_int8: bool = True) -> Plan:
    """Plan the cycles of the method. A step runs only if somebody asks for its result.

    Args:
        allows_int8: Whether our method may run RAFT in int8 on a CPU. The paper's never does.

    Examples:
        >>> for result, step in make_plan(Settings.parse({})).steps.items():
        ...     print(result, "=", step.stage, list(step.inputs.values()))
        flow_0 = estimate_flow ['frames', 'weights_0', 'weights_0.int8']
        pose_1 = refine_pose ['pose_0', 'keypoints', 'flow_0']
        flow_1 = adapt_flow ['crops', 'pose_0', 'pose_1', 'flow_0', 'weights_0', 'weights_0.int8']
    """
    return _plan_paper(settings) if settings.mode == "paper" else _plan_ours(settings, allows_int8)


def name_method(settings: Settings) -> str:
    """Name the method "paper" or "ours". If it finetunes, "(fast)" or "(exact)" follows."""
    is_finetuned = settings.flow.adaptation == "finetune"
    return f"{settings.mode} ({settings.finetuning.mode})" if is_finetuned else settings.mode


def _plan_ours(settings: Settings, allows_int8: bool) -> Plan:
    """Our method. A cycle begins with the pose, because the refined pose is the better guide."""
    estimator, crop_estimator = map(select_estimator, (settings.flow, settings.flow.for_crops))
    refinement = settings.model_dump(include={"pose", "height"})
    of_paper = {"limb_width", "batch_norm"}
    finetuning = estimator | {"finetuning": settings.finetuning.model_dump(exclude=of_paper)}
    if settings.finetuning.mode == "exact":
        finetuning["flow"] = finetuning["flow"] | {"precision": "exact"}
    weights = "weights_0"
    inputs = _FRAMES | _list_network(settings.flow, weights, allows_int8)
    plan = Plan({"flow_0": _plan_import(settings.flow) or Step("estimate_flow", inputs, estimator)})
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
            inputs |= _list_network(settings.flow.for_crops, weights, allows_int8)
            flow = f"flow_{k}"
            plan.steps[flow] = Step("adapt_flow", inputs, crop_estimator)
        if settings.flow.adaptation == "finetune":
            inputs = _FRAMES | {"weights": weights, "flow": flow}
            weights = f"weights_{k}"
            plan.steps[weights] = Step("finetune", inputs, finetuning)
            inputs = _FRAMES | _list_network(settings.flow, weights, allows_int8)
            plan.steps[f"network_flow_{k}"] = Step("estimate_flow", inputs, estimator)
            plan.network_flows.append(f"network_flow_{k}")
        plan.poses.append(pose)
        plan.flows.append(flow)
    return plan


def _plan_paper(settings: Settings) -> Plan:
    """The paper's method. A cycle begins with the finetuning, if there is one."""
    estimator = select_estimator(settings.flow)
    finetuning = estimator | settings.model_dump(include={"finetuning"})
    refinement = settings.model_dump(include={"paper"})
    if settings.finetuning.mode == "exact":
        stage, images, options = "paper_estimate_flow", _FRAMES | _FIRST_ESTIMATE, {}
    else:
        # The first flow can be that of our method. The later ones need no backward flow.
        stage, images, options = "estimate_flow", _FRAMES, {"backward": False}
    inputs = images | _list_network(settings.flow, "weights_0", allows_int8=False)
    first_flow = _plan_import(settings.flow) or Step(stage, inputs, estimator)
    plan = Plan({"flow_0": first_flow}, as_paper=True)

    for k in range(1, settings.cycles + 1):
        pose, flow = plan.poses[-1], plan.flows[-1]
        if settings.flow.adaptation == "finetune":
            inputs = _FRAMES | {"weights": f"weights_{k - 1}", "pose": pose, "flow": flow}
            flow, finetuned = f"flow_{k}", f"weights_{k}"
            plan.steps[finetuned] = Step("paper_finetune", inputs, finetuning)
            plan.steps[flow] = Step(stage, images | {"weights": finetuned}, estimator, options)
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


def _list_network(flow: FlowSettings, weights: str, allows_int8: bool) -> dict[str, str]:
    """The inputs from which a step loads its network, if it has one."""
    if not flow.is_network:
        return {}
    if allows_int8 and flow.precision != "exact":
        # A GPU does not use int8. It is an input anyway, so that the key is the same everywhere.
        return {"weights": weights, "int8": f"{weights}.int8"}
    return {"weights": weights}


def select_estimator(flow: FlowSettings) -> dict[str, Any]:
    """Select the keys on which the flow of `flow.model` depends. The others decide the steps."""
    keys = {"model", "weights", "iterations", "precision"} if flow.is_network else {"model"}
    return {"flow": flow.model_dump(include=keys)}
