"""The paper's method for a `Clip`.

`bootstrap` runs the method's cycles in one call. Each cycle consists of `finetune`,
`estimate_finetuned_flow` and `refine_pose_paper`. These functions need PyTorch, which is imported
only when they are called. docs/explanations/paper.md explains the method.
"""

import os
import sys
from collections.abc import Sequence
from typing import NamedTuple

from numpy.typing import ArrayLike

from flowpose._utils.extras import require
from flowpose.api.clip import Clip, make_progress_bar
from flowpose.api.flows import (
    OpticalFlow,
    collect_flows,
    find_initial_flows,
    parse_fields,
    round_flows,
)
from flowpose.api.guided import run_flow
from flowpose.api.networks import check_weights, count_threads, load_network
from flowpose.api.settings import FinetuningLike, FlowLike, Keys, parse_flow, parse_part
from flowpose.api.video_pixels import crop_clip, on_cropped_frames, uncrop
from flowpose.arrays import File, Losses
from flowpose.doubts import add_doubts, collect_doubts, passes_doubts
from flowpose.errors import check
from flowpose.flow.networks.fast_weights import FITS_FRAMES, is_marked, mark_doubts, read_doubts
from flowpose.flow.networks.opening import Device, Module
from flowpose.limits import MAX_CYCLES
from flowpose.paper.cycles import count_refinements
from flowpose.settings import FinetuningSettings, FlowSettings, PaperSettings
from flowpose.settings.parts import PAPER_METHOD
from flowpose.types.bad_frames import choose_starting_pose
from flowpose.types.pose import Pose


class _Unpacked(NamedTuple):
    flows: list[OpticalFlow]
    poses: list[Pose]
    network: Module


class Cycles(_Unpacked):
    """The result of `bootstrap`: the optical flow and the 3D pose after each cycle of the method.

    The flows and the poses begin with the initial estimate, so item n is the result of cycle n. The
    object unpacks as `flows, poses, network`.

    Attributes:
        flows: The initial flow, and the flow of the finetuned network after each cycle.
        poses: The initial pose, and the pose after each cycle. If there are two or more cycles, the
            last one does not optimise the pose, so the last two poses are the same.
        network: The flow network after the last finetuning, as a `torch.nn.Module`.
        losses: For each cycle, the loss before each training step, shape (epochs, T-1), by epoch
            and pair of frames. A pair that an epoch has not trained on is NaN.

    Examples:
        >>> small = {"model": "raft_small", "weights": str(weights), "iterations": 2}
        >>> result = flowpose.bootstrap(
        ...     clip, cycles=2, flow=small, finetuning={"epochs": 1}, refinement={"steps": 20}
        ... )
        >>> len(result.flows), result.poses[0] is clip.pose, result.poses[2] is result.poses[1]
        (3, True, True)
        >>> [loss.shape for loss in result.losses]
        [(1, 4), (1, 4)]
    """

    losses: Sequence[Losses] = ()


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
    """Improve a clip's optical flow and 3D pose in turns, with the method of Arko et al. (2022).

    Each cycle finetunes the flow network so that its flow on the person agrees with the motion of
    the pose, and then optimises the pose against the new flow. If there are two or more cycles, the
    last one skips the pose optimisation, as in the published method. This function needs PyTorch.
    docs/explanations/paper.md explains the method. Each step is announced on the standard error
    stream, unless the environment variable TQDM_DISABLE is set.

    Args:
        clip: The T frames of one person with the initial estimate of the pose, from
            `Clip.from_video` or `Clip.from_arrays`.
        network: Your own flow network, as `video_flow` takes it. A copy is trained, so your module
            does not change.
        cycles: The number of cycles, from 1 to 100.
        flow: The flow network: "raft", "raft-int8" or "raft-exact" as in `video_flow`, or a
            dictionary or `FlowSettings` with keys such as `model`, `weights` and `iterations`.
        finetuning: The training settings. "fast" briefly trains a part of the network, which is
            feasible on a CPU. "exact" trains as the authors did. You can also pass a dictionary or
            `FinetuningSettings` with keys such as `epochs`, `terms`, `target` and `trained`.
        refinement: The settings of the pose optimisation: "paper" (as published),
            "paper-without-flow" (an ablation without the flow term), or a dictionary or
            `PaperSettings` with keys such as `steps` and `weights`.
        device: Where the flow network runs: "cpu", "cuda", or "auto" for a GPU if there is one.

    Returns:
        The flows and the poses before the first cycle and after each cycle, the finetuned network,
        and the losses of its trainings.

    Raises:
        InputError: PyTorch is not installed, a setting is not valid, or the network does not
            return a flow.
        FlowposeError: The training has diverged.

    Examples:
        >>> raft = flowpose.steps.load_raft(weights, "raft_small")
        >>> short = flowpose.settings.FinetuningSettings(epochs=1)
        >>> flows, poses, finetuned = flowpose.bootstrap(clip, raft, cycles=1, finetuning=short)
        >>> len(flows), len(poses), type(finetuned).__name__
        (2, 2, 'RAFT')
    """
    _check_clip("bootstrap", clip)
    # All settings are validated now, so that an error does not appear only after a long training.
    problem = f"expected an integer from 1 to {MAX_CYCLES}, found {cycles}"
    check(1 <= cycles <= MAX_CYCLES, "cycles", problem)
    finetuning = parse_part("finetuning", finetuning, FinetuningSettings)
    refinement = parse_part("refinement", refinement, PaperSettings)
    from flowpose.paper.user_functions import load_functions
    from flowpose.paper.user_terms import POSE_TERM, load_terms

    # A wrong function must fail now, and not after the first flow or finetuning.
    load_terms(refinement.terms, POSE_TERM)
    load_functions(finetuning)
    doubts = check_weights(_parse_network(flow, network), network, clip.settings.trust_inputs)
    _announce("Estimating the initial flow")
    cropped = crop_clip(clip)
    initial = run_flow(cropped, _parse_network(flow, network), network, device, cropped.frames)
    flows, poses = [uncrop(OpticalFlow(add_doubts(initial.source, *doubts)), clip)], [clip.pose]
    losses = []
    for cycle in range(1, cycles + 1):
        pose, earlier = poses[-1], flows[-1]
        _announce(f"Cycle {cycle} of {cycles}: finetuning the network")
        network, loss = _finetune(clip, pose, network, earlier, flow, finetuning, device)
        losses.append(loss)
        _announce(f"Cycle {cycle} of {cycles}: estimating the flow")
        flows.append(
            estimate_finetuned_flow(
                clip, network, earlier, flow=flow, finetuning=finetuning, device=device
            )
        )
        if cycle <= count_refinements(cycles):
            _announce(f"Cycle {cycle} of {cycles}: refining the pose")
            pose = refine_pose_paper(clip, flows[-1], refinement=refinement)
        poses.append(pose)
    assert network is not None
    result = Cycles(flows, poses, network)
    result.losses = losses
    return result


def _announce(step: str) -> None:
    """Print which step begins. Unlike a progress bar, the line also suits a log or a notebook."""
    if not os.environ.get("TQDM_DISABLE"):
        print(step, file=sys.stderr, flush=True)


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
    """Finetune a flow network on a clip, so that its flow on the person follows a given pose.

    This is the first step of each cycle of the paper's method. The training target is the network's
    own flow, in which the pixels on the skeleton's limbs are replaced by the 2D motion of these
    limbs. No ground truth is needed.

    Args:
        clip: The T frames of one person with the initial estimate of the pose, from
            `Clip.from_video` or `Clip.from_arrays`.
        pose: The pose that provides the limbs' motion for the training target: `clip.pose`, or a
            refined pose.
        network: Your own flow network, as `video_flow` takes it. A copy is trained, so your module
            does not change.
        flows: The flow fields that the network estimates for the clip before the training, such as
            the result of `estimate_flow`. If None, they are computed, which takes longer.
        flow: The flow network: "raft", "raft-int8" or "raft-exact" as in `video_flow`, or a
            dictionary or `FlowSettings` with keys such as `model`, `weights` and `iterations`.
        finetuning: The training settings. "fast" briefly trains a part of the network, which is
            feasible on a CPU. "exact" trains as the authors did. You can also pass a dictionary or
            `FinetuningSettings` with keys such as `epochs`, `terms`, `target` and `trained`.
        device: Where the flow network runs: "cpu", "cuda", or "auto" for a GPU if there is one.

    Returns:
        The finetuned network, for `estimate_finetuned_flow`. The fast mode's RAFT is refused
        for a flow from scratch (docs/explanations/paper.md). The network passes the doubts of its
        training, such as "loss", to the flows that it estimates.

    Raises:
        InputError: PyTorch is not installed, `clip` is not a single `Clip`, a setting is not valid,
            or the pose is empty or belongs to another clip.
        FlowposeError: The training has diverged.

    Examples:
        >>> small = {"model": "raft_small", "weights": str(weights), "iterations": 4}
        >>> raft = flowpose.steps.finetune(clip, clip.pose, flow=small, finetuning={"epochs": 1})
        >>> type(raft).__name__
        'RAFT'
    """
    _check_clip("finetune", clip)
    return _finetune(clip, pose, network, flows, flow, finetuning, device)[0]


@on_cropped_frames
def _finetune(
    clip: Clip,
    pose: Pose,
    network: Module | None,
    flows: ArrayLike | None,
    flow: FlowLike,
    finetuning: FinetuningLike,
    device: Device,
) -> tuple[Module, Losses]:
    """Do the work of `finetune`, and also return the loss before each step, (epochs, T-1)."""
    settings = parse_part("finetuning", finetuning, FinetuningSettings)
    flow = _parse_network(flow, network)
    clip.check_owns(pose)
    pose = choose_starting_pose(pose, clip.header.time)
    from flowpose.paper.finetune import configure_for_training
    from flowpose.paper.finetune import finetune as finetune_stage
    from flowpose.paper.training.checkpoints import TrainingOptions
    from flowpose.paper.user_functions import load_functions

    functions = load_functions(settings)
    is_new = flows is None and network is None
    of_weights = check_weights(flow, None, clip.settings.trust_inputs) if is_new else []
    if flows is None and settings.batch_norm == "frozen":
        flows = run_flow(clip, flow, network, device, clip.frames)
    options = TrainingOptions(progress=make_progress_bar("finetune", always=True))
    flow = configure_for_training(flow, settings)
    with collect_doubts(pose, flows, *of_weights) as doubts:
        fields = None if flows is None else parse_fields(clip, flows)
        with load_network(flow, network, device, clip.frames, settings.seed) as loaded:
            loss = finetune_stage(
                *(clip.frames, pose, loaded, settings, options, fields, clip.header),
                functions=functions,
                confidence=clip.keypoints.confidence,
                sequence=clip.video.name,
            )
            mark_doubts(loaded.model, doubts)
            return loaded.model, loss


@on_cropped_frames
def estimate_finetuned_flow(
    clip: Clip,
    network: Module,
    flows: ArrayLike,
    *,
    flow: FlowLike = PAPER_METHOD["flow"],
    finetuning: FinetuningLike = PAPER_METHOD["finetuning"],
    device: Device = "auto",
) -> OpticalFlow:
    """Estimate the optical flow of a clip with a network that was finetuned on this clip.

    In the paper's method, this step follows `finetune`. If the network was trained with
    `finetuning="fast"`, RAFT starts from the given `flows` and updates them only near the person.
    That is faster and more accurate than estimating the flow from scratch with `estimate_flow`.

    Args:
        clip: The clip on which the network was finetuned.
        network: The finetuned network, which `finetune` has returned.
        flows: The flow from before the finetuning, in any form that `adapt_flow` takes.
        flow: The value that you have passed to `finetune`.
        finetuning: The value that you have passed to `finetune`.
        device: Where the flow network runs: "cpu", "cuda", or "auto" for a GPU if there is one.

    Returns:
        The T-1 flows between consecutive frames of the clip, in pixels of its cropped and scaled
        frames.

    Raises:
        InputError: A setting is not valid, or the flows belong to another clip.

    Examples:
        >>> from flowpose.steps import estimate_finetuned_flow, estimate_flow, finetune
        >>> small = {"model": "raft_small", "weights": str(weights), "iterations": 2}
        >>> before = estimate_flow(clip, flow=small)
        >>> short = {"epochs": 1}
        >>> raft = finetune(clip, pose, flows=before, flow=small, finetuning=short)
        >>> after = estimate_finetuned_flow(clip, raft, before, flow=small, finetuning=short)
        >>> after.shape == before.shape
        True
    """
    _check_clip("estimate_finetuned_flow", clip)
    settings = parse_part("finetuning", finetuning, FinetuningSettings)
    flow = _parse_network(flow, network)
    with collect_doubts(flows) as of_flows:
        earlier = parse_fields(clip, flows)
    from flowpose.paper.estimate_finetuned_flow import estimate_finetuned_flow as stage

    with load_network(flow, network, device, clip.frames) as loaded:
        pairs = stage(clip.frames, earlier, clip, loaded, flow, settings, threads=count_threads())
        initial = find_initial_flows(clip, flows, earlier, of_flows)
        doubts = *of_flows, *read_doubts(network)
        results, fits_frames = round_flows(pairs, flow), is_marked(network, FITS_FRAMES)
        return collect_flows(clip, results, *doubts, initial=initial, fits_frames=fits_frames)


@on_cropped_frames
@passes_doubts("flows")
def refine_pose_paper(
    clip: Clip,
    flows: ArrayLike,
    *,
    refinement: str | PaperSettings | Keys = PAPER_METHOD["refinement"],
) -> Pose:
    """Optimise a clip's 3D pose so that the motion of its joints agrees with an optical flow.

    This is the last step of each cycle of the paper's method. Starting from the clip's initial
    pose, Adam minimises `losses.PaperEnergy`.

    Args:
        clip: The T frames of one person with the initial estimate of the pose, from
            `Clip.from_video` or `Clip.from_arrays`.
        flows: The dense flow from any estimator, such as the result of `estimate_flow`: an
            `OpticalFlow`, or an array of shape (T-1, H, W, 2) in pixels of either the original
            video or the clip's frames.
        refinement: The settings of the pose optimisation: "paper" (as published),
            "paper-without-flow" (an ablation without the flow term), or a dictionary or
            `PaperSettings` with keys such as `steps` and `weights`.

    Returns:
        The optimised pose in the T frames.

    Raises:
        InputError: A setting is not valid, the flows belong to another clip, or the optimisation
            diverges.

    Examples:
        >>> flowpose.steps.refine_pose_paper(clip, flows, refinement={"steps": 20}).joints_3d.shape
        (5, 14, 3)
    """
    _check_clip("refine_pose_paper", clip)
    settings = parse_part("refinement", refinement, PaperSettings)
    from flowpose.paper.refine_pose_paper import refine_pose_paper as stage

    return stage(clip, parse_fields(clip, flows), settings)


def load_raft(path: File, model: str = "raft_large") -> Module:
    """Load RAFT from a checkpoint, as a torchvision module.

    Args:
        path: A checkpoint from RAFT's authors, from torchvision or from flowpose. Only weights are
            read, and no code in the file is run.
        model: The architecture to which the weights belong: "raft_large" or "raft_small".

    Returns:
        The network on the CPU, in evaluation mode. The functions with an argument `network` accept
        it.

    Raises:
        InputError: The file is missing or damaged, or holds the weights of another architecture.

    Examples:
        >>> raft = flowpose.steps.load_raft(weights, "raft_small")
        >>> type(raft).__name__, raft.training
        ('RAFT', False)
    """
    require("torch", "torch", "load_raft")
    from flowpose.flow.networks.raft.weights import load_raft as load

    return load(path, model)


def save_raft(network: Module, path: File) -> None:
    """Save RAFT's weights with the keys of the original RAFT's checkpoints (princeton-vl).

    Code that loads `raft-sintel.pth` or `raft-small.pth` can load the file, and so can `load_raft`.
    Weights from the fast mode get a warning, because they are unfit for a flow from scratch.

    Args:
        network: RAFT as a torchvision module, from `bootstrap`, `finetune`, `load_raft` or `load`.
        path: The file to create or replace.

    Raises:
        InputError: The network is not RAFT.

    Examples:
        >>> import torch
        >>> flowpose.steps.save_raft(flowpose.steps.load_raft(weights, "raft_small"), "mine.pth")
        >>> next(iter(torch.load("mine.pth")))
        'module.fnet.conv1.weight'
    """
    require("torch", "torch", "save_raft")
    from flowpose.flow.networks.raft.original_checkpoint import save_raft as save

    save(network, path)


def _check_clip(function: str, clip: object) -> None:
    """Check what each step of the paper's method needs: PyTorch, and a single clip."""
    require("torch", "torch", function)
    problem = f"expected one Clip, found {type(clip).__name__}"
    remedy = f"the paper's method works on one video at a time, so call {function} for each clip"
    check(isinstance(clip, Clip), "clip", problem, remedy)


def _parse_network(value: FlowLike, network: Module | None) -> FlowSettings:
    """Parse the optical flow settings, and check that they select a network that can be finetuned.

    `value` is the caller's argument `flow`, such as "raft", and `network` is the user's own PyTorch
    module, if any. An estimator that is not a neural network, such as "dis", raises an InputError.
    """
    flow = parse_flow("flow", value, network)
    problem = f"{flow.model} is not a neural network, so it cannot be finetuned"
    check(flow.is_network, "flow", problem, "choose a network, or call refine_pose_paper alone")
    return flow
