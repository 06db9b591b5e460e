"""Finetune an optical flow network on the motion of a person's pose.

The authors alternate between finetuning the flow network and refining the pose. This module does
the finetuning. It builds the target flows with the module `targets`, and runs the training loop of
the package `training` (docs/reference/authors-code.md, sections 7 and 8).

Changing the code of this module makes the Snakemake workflow repeat all finetunings. Editing only
docstrings, comments or messages does not.
"""

import threading
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from tempfile import TemporaryFile, gettempdir

import numpy as np

from flowpose._utils.streams import LazyStream
from flowpose.arrays import File, Flow, Flows, Frames, Losses, Weights
from flowpose.errors import check
from flowpose.flow.networks.fast_weights import FAST_MODE, FITS_FRAMES, mark
from flowpose.flow.networks.network import Network
from flowpose.geometry.frames import FramesHeader
from flowpose.io.storage.atomic import wrap_disk_full
from flowpose.paper.supervision import Supervision
from flowpose.paper.training.checkpoints import TrainingOptions
from flowpose.paper.training.finetuning import plan_steps, train
from flowpose.paper.training.objective import Objective
from flowpose.paper.training.trained_weights import train_only_chosen
from flowpose.paper.user_functions import UserFunctions, load_functions
from flowpose.settings import FinetuningSettings, FlowSettings
from flowpose.types.pose import Pose
from flowpose.types.spans import find_usable_spans


def configure_for_training(flow: FlowSettings, settings: FinetuningSettings) -> FlowSettings:
    """Adapt a flow network's settings to the mode in which it will be finetuned.

    `settings.mode` is "exact" (train all layers) or "fast" (train only the last layers). It is
    copied to the field `inference` of the network's settings. With `precision: auto`, the network
    then runs in float32 for "exact", and in bfloat16 for "fast" if the hardware supports it.

    Args:
        flow: The settings with which the network estimates flows.
        settings: The settings of the finetuning.

    Returns:
        A modified copy of `flow`, with which `open_network` loads the network.
    """
    return flow.model_copy(update={"inference": settings.mode})


def finetune(
    frames: Frames,
    pose: Pose,
    network: Network,
    settings: FinetuningSettings,
    options: TrainingOptions,
    flows: Flows | None = None,
    header: FramesHeader | None = None,
    *,
    functions: UserFunctions | None = None,
    confidence: Weights | None = None,
    sequence: str = "",
) -> Losses:
    """Finetune a flow network on one video, so that its flow follows the motion of a pose.

    The training target of each frame pair is the network's own flow, with the motion of the pose's
    bones drawn over it. No ground truth is needed.

    Args:
        frames: The T RGB frames of the video, each of shape (H, W, 3).
        pose: The person's pose in these frames. Its 2D joints define the bones.
        network: The network, which is trained in place. To resume an interrupted training, pass the
            original network again, and put the checkpoint in `options`. The fast mode marks RAFT's
            weights as unfit for a flow from scratch (`flow.networks.fast_weights`).
        settings: The training settings, such as the number of epochs, the learning rate and the
            width of the drawn bones. The `mode` "exact" trains all layers, and "fast" only the last
            ones.
        options: Checkpoints, progress display, temporary folder and memory limit.
        flows: The T-1 flow fields that the network estimates before the training, in pixels, each
            (H, W, 2). They are computed here if this is None, or if `settings.batch_norm` is
            "train".
        header: Holds the scale from the original video to `frames`, for converting a bone width
            that is given in pixels of the video. None means a scale of 1.
        functions: The user's terms and target, from `load_functions`. None loads them here.
        confidence: The detector's confidence in each joint for these functions, shape (T, 14).
        sequence: The video's name for the user's target.

    Returns:
        The loss before each training step, shape (epochs, T-1), indexed by epoch and frame pair. If
        the training stops in the middle of an epoch, the remaining entries are NaN.

    Raises:
        FlowposeError: No frame has a pose, the network cannot be trained, a user's function is
            wrong, the training has diverged, or the disk is full.
    """
    has_person = np.isfinite(pose.joints_2d[pose.estimated]).any()
    problem = "no frame has a pose, so there is no motion for the network to learn"
    check(has_person, "finetuning", problem, "exclude this video, or use another pose estimator")
    usable = np.flatnonzero(find_usable_spans(pose, header, 2)[: len(frames) - 1])
    check(len(usable), "finetuning", "no two consecutive frames are in one shot", "check `cuts`")
    functions, is_fast = functions or load_functions(settings), settings.mode == "fast"
    plan = plan_steps(len(usable), settings, network.fast_learning_rate)
    plan = plan._replace(order=usable[plan.order].tolist())
    network.model.eval()
    if settings.batch_norm == "train":
        network.train_batch_norm()
        flows = None
    # The fast mode runs this pass only without gradients, so that its memory needs no limit.
    forward = network.make_exact_pass(frames, None if is_fast else options.memory_mb)
    pairs = range(len(frames) - 1)
    with ExitStack() as stack:

        def spool(fields: Iterable[Flow]) -> Flows:
            return stack.enter_context(_spool(fields, options.scratch))

        if plan.order:
            stack.enter_context(train_only_chosen(network, settings))
        own_flows: Flows = [] if flows is None else flows
        if flows is None and not options.is_finished:
            estimated = zip(options.progress(pairs), forward.estimate(pairs), strict=True)
            own_flows = spool(flow for _, flow in estimated)
        if is_fast:
            forward = network.make_fast_pass(frames, own_flows)

        supervision = Supervision(frames, pose, own_flows, settings, header, confidence, sequence)
        targets = LazyStream(supervision.get_built_in_target, pairs)
        if (target := functions.target) and not options.is_finished:
            # A user's function may be slow, or unsafe in the threads that load the steps.
            rows = {t: row for row, t in enumerate(sorted(set(plan.order)))}
            made = spool(target.compute(supervision, t).astype(forward.dtype) for t in rows)
            targets = LazyStream(lambda t: made[rows[t]], pairs)
        objective = Objective(settings, functions.terms, supervision)
        losses = train(forward, plan, targets, objective, options, settings.seed)
    if plan.order and is_fast and network.has_fast_pass:
        mark(network.model, FAST_MODE)
    if plan.order and objective.compares_frames:
        mark(network.model, FITS_FRAMES)
    return losses


@contextmanager
def _spool(flows: Iterable[Flow], folder: File | None) -> Iterator[Flows]:
    """Write flow fields to a temporary file in a folder, and yield a sequence that reads them.

    The flows of a long video may take gigabytes, too much to hold in memory.
    """
    starts, lock = [], threading.Lock()
    with TemporaryFile(dir=folder, buffering=0) as file:
        with wrap_disk_full(Path(folder or gettempdir(), "temporary flows")):
            for flow in flows:
                starts.append(file.tell())
                np.save(file, flow)

        def load(t: int) -> Flow:
            # Several threads load training examples at once, and share the position in the file.
            with lock:
                file.seek(starts[t])
                return np.load(file)

        yield LazyStream(load, range(len(starts)))
