"""The order of the method's stages: which result is made from which.

The rules of the workflow and the Python API both follow this plan, so it is their only wiring.
Results have the names of their files, such as `pose_1`. Two are given: `pose_0` is the first
estimate, and `weights_0` is the network before any finetuning. Stages also
read the frames and the first estimate, which are the same in every cycle. `compile_raft` is no
step: it gives another form of a checkpoint, which a stage may use in place of it.
"""

from dataclasses import dataclass, field
from typing import Any

from flowpose.settings import FlowSettings, Settings


@dataclass(frozen=True)
class Step:
    """One call of a stage.

    Attributes:
        stage: The name of its function in `flowpose.stages`.
        inputs: The results that it reads, by their role.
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
        allows_int8: Whether RAFT may run in int8 on a CPU.
    """

    steps: dict[str, Step]
    poses: list[str] = field(default_factory=lambda: ["pose_0"])
    flows: list[str] = field(default_factory=lambda: ["flow_0"])
    network_flows: list[str] = field(default_factory=list)
    as_paper: bool = False
    allows_int8: bool = True


def make_plan(settings: Settings) -> Plan:
    """Plan the cycles of the method. A step runs only if somebody asks for its result.

    Examples:
        >>> for result, step in make_plan(Settings.parse({})).steps.items():
        ...     print(result, "=", step.stage, list(step.inputs.values()))
        flow_0 = estimate_flow ['weights_0']
        pose_1 = refine_pose ['flow_0']
        flow_1 = adapt_flow ['flow_0', 'pose_1', 'weights_0']
    """
    return _plan_paper(settings) if settings.mode == "paper" else _plan_ours(settings)


def name_method(settings: Settings) -> str:
    """Name the method "paper" or "ours". If it finetunes, "(fast)" or "(exact)" follows."""
    name = "paper" if settings.mode == "paper" else "ours"
    is_finetuned = settings.mode == "paper" or settings.flow.adaptation == "finetune"
    return f"{name} ({settings.finetuning.mode})" if is_finetuned else name


def _plan_ours(settings: Settings) -> Plan:
    """Our method. A cycle begins with the pose, because the refined pose is the better guide."""
    estimator, crop_estimator = map(select_estimator, (settings.flow, settings.flow.for_crops))
    refinement = settings.model_dump(include={"pose", "height"})
    of_paper = {"limb_width", "batch_norm"}
    finetuning = estimator | {"finetuning": settings.finetuning.model_dump(exclude=of_paper)}
    if settings.finetuning.mode == "exact":
        finetuning["flow"] = finetuning["flow"] | {"precision": "exact"}
    weights = {"weights": "weights_0"}
    plan = Plan({"flow_0": _plan_first_flow(settings.flow, "estimate_flow", estimator)})
    if settings.flow.adaptation == "finetune":
        plan.network_flows.append("flow_0")

    for k in range(1, settings.cycles + 1):
        pose, flow, finetuned = f"pose_{k}", plan.flows[-1], f"weights_{k}"
        is_dense = not settings.pose.smooth and (k > 1 or settings.pose.flow == "dense")
        plan.steps[pose] = Step("refine_pose", {"flow": flow} if is_dense else {}, refinement)
        if settings.flow.adaptation != "none":
            inputs = {"flow": flow, "pose": pose}
            inputs |= weights if settings.flow.for_crops.is_network else {}
            flow = f"flow_{k}"
            plan.steps[flow] = Step("adapt_flow", inputs, crop_estimator)
        if settings.flow.adaptation == "finetune":
            plan.steps[finetuned] = Step("finetune", weights | {"flow": flow}, finetuning)
            weights = {"weights": finetuned}
            plan.steps[f"network_flow_{k}"] = Step("estimate_flow", weights, estimator)
            plan.network_flows.append(f"network_flow_{k}")
        plan.poses.append(pose)
        plan.flows.append(flow)
    return plan


def _plan_paper(settings: Settings) -> Plan:
    """The paper's method. A cycle begins with the finetuning."""
    estimator = select_estimator(settings.flow)
    finetuning = estimator | settings.model_dump(include={"finetuning"})
    refinement = settings.model_dump(include={"paper"})
    # In the fast mode, both methods can have the same first flow.
    stage = "paper_estimate_flow" if settings.finetuning.mode == "exact" else "estimate_flow"
    # Only our method reads the backward flow, and it may share no other flow than the first.
    options = {"backward": False} if stage == "estimate_flow" else {}
    first_flow = _plan_first_flow(settings.flow, stage, estimator)
    plan = Plan({"flow_0": first_flow}, as_paper=True, allows_int8=False)

    for k in range(1, settings.cycles + 1):
        pose, flow, finetuned = plan.poses[-1], f"flow_{k}", f"weights_{k}"
        inputs = {"weights": f"weights_{k - 1}", "pose": pose}
        if settings.finetuning.batch_norm == "frozen":
            inputs["flow"] = plan.flows[-1]
        plan.steps[finetuned] = Step("paper_finetune", inputs, finetuning)
        plan.steps[flow] = Step(stage, {"weights": finetuned}, estimator, options)
        # The paper ends with a finetuning, but a single cycle should improve the pose, too.
        if k < settings.cycles or k == 1:
            pose = f"pose_{k}"
            plan.steps[pose] = Step("paper_refine_pose", {"flow": flow}, refinement)
        plan.poses.append(pose)
        plan.flows.append(flow)
    return plan


def _plan_first_flow(flow: FlowSettings, stage: str, settings: dict[str, Any]) -> Step:
    """The step of a method's stage for the flow, unless a folder has the flow already."""
    if flow.folder:
        return Step("import_flow", {}, select_estimator(flow))
    return Step(stage, {"weights": "weights_0"} if flow.is_network else {}, settings)


def select_estimator(flow: FlowSettings) -> dict[str, Any]:
    """Select the keys on which the flow of `flow.model` depends. The others decide the steps."""
    keys = {"model", "weights", "iterations", "precision"} if flow.is_network else {"model"}
    return {"flow": flow.model_dump(include=keys)}
