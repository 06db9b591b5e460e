"""The paper's method (docs/paper.md): its cycles in one call, and their steps. It needs PyTorch."""

from typing import NamedTuple

from numpy.typing import ArrayLike

from flowpose.api.clip import Clip, make_progress_bar
from flowpose.api.flows import OpticalFlow, collect_flows, find_initial_flows, parse_fields
from flowpose.api.guided import run_flow
from flowpose.api.networks import count_threads, load_network
from flowpose.api.settings import FinetuningLike, FlowLike, Keys, parse_flow, parse_part
from flowpose.arrays import File
from flowpose.errors import check
from flowpose.flow.networks.opening import Device, Module
from flowpose.paper.cycles import count_refinements
from flowpose.settings import FinetuningSettings, FlowSettings, PaperSettings
from flowpose.settings.parts import PAPER_METHOD
from flowpose.types.pose import Pose


class Cycles(NamedTuple):
    """The result of the paper's cycles. The first item of each list is the initial estimate.

    Attributes:
        flows: The flows after each cycle.
        poses: The pose after each cycle. The paper ends with a finetuning, so the last of several
            cycles keeps the pose of the one before.
        network: The network after the last finetuning.
    """

    flows: list[OpticalFlow]
    poses: list[Pose]
    network: Module


def bootstrap(
    clip: Clip,
    network: Module | None = None,
    *,
    cycles: int = PAPER_METHOD["cycles"],
    flow: FlowLike = PAPER_METHOD["flow"],
    finetuning: FinetuningLike = PAPER_METHOD["finetuning"],
    refinement: str | PaperSettings | Keys = PAPER_METHOD["refinement"],
    device: Device = "auto",
) -> Cycles:
    """Run the paper's cycles: finetune the network toward the pose, and fit the pose to the flow.

    Args:
        clip: The result of `Clip.from_video` or `Clip.from_arrays`.
        network: Any `torch.nn.Module` that takes two images and returns their flow
            (docs/own-network.md). It replaces the `model` and the `weights` of `flow`, and is not
            changed.
        cycles: Their number, by default 2.
        flow: "raft" (the default), "raft-int8", "raft-exact", or `FlowSettings`.
        finetuning: "fast" (the default), "exact", or `FinetuningSettings`.
        refinement: "paper" (the default), "paper-without-flow", or `PaperSettings`.
        device: Where the network runs.

    Returns:
        The flows and the poses of all cycles, and the finetuned network.

    Raises:
        InputError: A setting is not valid, or the network does not return a flow.
        FlowposeError: The training has diverged.

    Examples:
        >>> raft = flowpose.steps.load_raft(weights, "raft_small")
        >>> short = flowpose.settings.FinetuningSettings(epochs=1)
        >>> flows, poses, finetuned = flowpose.bootstrap(clip, raft, cycles=1, finetuning=short)
        >>> len(flows), len(poses), type(finetuned).__name__
        (2, 2, 'RAFT')
    """
    # A wrong setting should not wait for the first training.
    check(cycles >= 1, "cycles", f"expected an integer of at least 1, found {cycles}")
    finetuning = parse_part("finetuning", finetuning, FinetuningSettings)
    refinement = parse_part("refinement", refinement, PaperSettings)
    flows = [run_flow(clip, _parse_network(flow, network), network, device, clip.frames)]
    poses = [clip.pose]
    for cycle in range(1, cycles + 1):
        pose, earlier = poses[-1], flows[-1]
        network = finetune(
            clip, pose, network, earlier, flow=flow, finetuning=finetuning, device=device
        )
        flows.append(
            estimate_finetuned_flow(
                clip, network, earlier, flow=flow, finetuning=finetuning, device=device
            )
        )
        if cycle <= count_refinements(cycles):
            pose = refine_pose_paper(clip, flows[-1], refinement=refinement)
        poses.append(pose)
    assert network is not None
    return Cycles(flows, poses, network)


def finetune(
    clip: Clip,
    pose: Pose,
    network: Module | None = None,
    flows: ArrayLike | None = None,
    *,
    flow: FlowLike = PAPER_METHOD["flow"],
    finetuning: FinetuningLike = PAPER_METHOD["finetuning"],
    device: Device = "auto",
) -> Module:
    """Train a flow network toward its own flow, with the motion of a pose drawn over it.

    Args:
        clip: The result of `Clip.from_video` or `Clip.from_arrays`.
        pose: `clip.pose`, or a refined pose.
        network: The module to start from; see `bootstrap`. It is not changed.
        flows: The result of `estimate_flow` for this network, if you have it.
        flow: How the network runs; see `bootstrap`.
        finetuning: How it is trained; see `bootstrap`.
        device: Where it runs.

    Returns:
        The finetuned network. `torch.save` of its `state_dict()` is a file for `flow.weights`.

    Raises:
        InputError: A setting is not valid, or the pose has nobody or is of another clip.
        FlowposeError: The training has diverged.

    Examples:
        >>> small = {"model": "raft_small", "weights": str(weights), "iterations": 4}
        >>> raft = flowpose.steps.finetune(clip, clip.pose, flow=small, finetuning={"epochs": 1})
        >>> type(raft).__name__
        'RAFT'
    """
    settings = parse_part("finetuning", finetuning, FinetuningSettings)
    flow = _parse_network(flow, network)
    clip.check_owns(pose)
    from flowpose.paper.finetune import configure_for_training
    from flowpose.paper.finetune import finetune as finetune_stage
    from flowpose.paper.training.checkpoints import TrainingOptions

    if flows is None and settings.batch_norm == "frozen":
        flows = run_flow(clip, flow, network, device, clip.frames)
    fields = None if flows is None else parse_fields(clip, flows)
    options = TrainingOptions(progress=make_progress_bar("finetune"))
    flow = configure_for_training(flow, settings)
    with load_network(flow, network, device, clip.frames) as loaded:
        finetune_stage(clip.frames, pose, loaded, settings, options, fields, clip.header)
        return loaded.model


def estimate_finetuned_flow(
    clip: Clip,
    network: Module,
    flows: ArrayLike,
    *,
    flow: FlowLike = PAPER_METHOD["flow"],
    finetuning: FinetuningLike = PAPER_METHOD["finetuning"],
    device: Device = "auto",
) -> OpticalFlow:
    """Estimate the flow with the result of `finetune`.

    After a fast finetuning, RAFT continues the earlier flows near the person. That is faster and
    more accurate than a new start with `estimate_flow`.

    Args:
        clip: The clip on which the network was finetuned.
        network: The result of `finetune`.
        flows: The flows from before the finetuning.
        flow: The same as for `finetune`.
        finetuning: The same as for `finetune`.
        device: Where the network runs.

    Returns:
        The T-1 flows in px of the frames.

    Raises:
        InputError: A setting is not valid, or the flows are of another clip.
    """
    settings = parse_part("finetuning", finetuning, FinetuningSettings)
    flow = _parse_network(flow, network)
    earlier = parse_fields(clip, flows)
    from flowpose.paper.estimate_finetuned_flow import estimate_finetuned_flow as stage

    with load_network(flow, network, device, clip.frames) as loaded:
        pairs = stage(clip.frames, earlier, clip, loaded, flow, settings, threads=count_threads())
        return collect_flows(clip, pairs, initial=find_initial_flows(clip, flows, earlier))


def refine_pose_paper(
    clip: Clip,
    flows: ArrayLike,
    *,
    refinement: str | PaperSettings | Keys = PAPER_METHOD["refinement"],
) -> Pose:
    """Refine a clip's pose against any flow by minimising the paper's energy.

    Args:
        clip: The result of `Clip.from_video` or `Clip.from_arrays`.
        flows: The flows in px of the video or of the frames, shape (T-1, H, W, 2).
        refinement: "paper" (the default), "paper-without-flow", or `PaperSettings`.

    Returns:
        The refined pose.

    Raises:
        InputError: A setting is not valid, the flows are of another clip, or the energy diverges.

    Examples:
        >>> flowpose.steps.refine_pose_paper(clip, flows, refinement={"steps": 20}).joints_3d.shape
        (5, 14, 3)
    """
    settings = parse_part("refinement", refinement, PaperSettings)
    from flowpose.paper.refine_pose_paper import refine_pose_paper as stage

    return stage(clip, parse_fields(clip, flows), settings)


def load_raft(path: File, model: str = "raft_large") -> Module:
    """Load a checkpoint into torchvision's "raft_large" or "raft_small". No code in it is run.

    Raises:
        InputError: The file is no checkpoint of this model.
    """
    from flowpose.flow.networks.raft.weights import load_raft as load

    return load(path, model)


def _parse_network(value: FlowLike, network: Module | None) -> FlowSettings:
    """Validate a flow that is to be finetuned."""
    flow = parse_flow("flow", value, network)
    problem = f"{flow.model} is not a neural network, so it cannot be finetuned"
    check(flow.is_network, "flow", problem, "choose a network, or call refine_pose_paper alone")
    return flow
