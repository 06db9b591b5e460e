"""The stage that finetunes a network toward a pose's motion (docs/paper.md, 7 and 8).

An edit here repeats all finetunings, unless it only rewords a message.
"""

import io
import threading
from collections.abc import Iterable
from pathlib import Path
from tempfile import TemporaryFile, gettempdir

import numpy as np

from flowpose._utils.streams import LazyStream
from flowpose.arrays import File, Flow, Flows, Frames, Losses
from flowpose.errors import check
from flowpose.flow.networks.network import Network
from flowpose.geometry.frames import FramesHeader
from flowpose.io.storage.atomic import wrap_disk_full
from flowpose.paper.targets import draw_target
from flowpose.paper.training.checkpoints import TrainingOptions
from flowpose.paper.training.finetuning import plan_steps, train
from flowpose.settings import FinetuningSettings, FlowSettings
from flowpose.types.pose import Pose


def configure_for_training(flow: FlowSettings, settings: FinetuningSettings) -> FlowSettings:
    """Give the settings with which a finetuning opens its network.

    The mode of the finetuning decides what `precision: auto` means, whatever the inference is.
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
) -> Losses:
    """Finetune a network toward its own flow with a skeleton's motion drawn over it.

    Args:
        frames: The T frames of the sequence, RGB.
        network: It has the weights from before the first step, even in a resumed run. It is
            changed.
        flows: Its T-1 flows, px, if they exist already. They are not used if BatchNorm is trained,
            because the network then gives other flows (docs/paper.md, B9).
        header: How the frames were scaled. None means that they have the px of the video.

    Returns:
        The loss before each step, by epoch and pair; see `train`.

    Raises:
        FlowposeError: The pose has nobody, the network cannot be trained or has diverged, or the
            disk is full.
    """
    has_person = np.isfinite(pose.joints_2d[pose.estimated]).any()
    problem = "the pose has nobody, so there is no motion to learn"
    check(has_person, "finetuning", problem, "exclude this sequence, or use another estimator")
    network.model.eval()
    if settings.batch_norm == "train":
        network.train_batch_norm()
        flows = None
    forward, pairs = network.make_exact_pass(frames, options.memory_mb), range(len(frames) - 1)
    with TemporaryFile(dir=options.scratch, buffering=0) as file:
        own_flows: Flows = [] if flows is None else flows
        if flows is None and not options.is_finished:
            estimated = zip(options.progress(pairs), forward.estimate(pairs), strict=True)
            own_flows = _spool((flow for _, flow in estimated), file, options.scratch)
        if settings.mode == "fast":
            forward = network.make_fast_pass(frames, own_flows)

        def load_target(t: int) -> Flow:
            scale = float(header.scales[t].mean()) if header else 1
            return draw_target(own_flows[t], pose, t, settings.limb_width, scale)

        targets = LazyStream(load_target, pairs)
        plan = plan_steps(len(pairs), settings, network.fast_learning_rate)
        return train(forward, plan, targets, settings.loss, options)


def _spool(flows: Iterable[Flow], file: io.RawIOBase, folder: File | None) -> Flows:
    """Write flows to a temporary file in a folder, as they may take gigabytes."""
    starts, lock = [], threading.Lock()
    with wrap_disk_full(Path(folder or gettempdir(), "temporary flows")):
        for flow in flows:
            starts.append(file.tell())
            np.save(file, flow)

    def load(t: int) -> Flow:
        # Several threads load examples.
        with lock:
            file.seek(starts[t])
            return np.load(file)

    return LazyStream(load, range(len(starts)))
