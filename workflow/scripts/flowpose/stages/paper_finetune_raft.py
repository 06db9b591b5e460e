"""The paper's stage that finetunes a network toward a pose's motion (docs/paper.md, 7 and 8)."""

from flowpose.arrays import Flow, Frames, Losses
from flowpose.flow.checkpoints import TrainingOptions
from flowpose.flow.disk_cache import DiskCache
from flowpose.flow.finetuning import finetune
from flowpose.flow.network import Network
from flowpose.paper.targets import draw_target
from flowpose.settings import FinetuningSettings
from flowpose.types.pose import Pose


def paper_finetune_raft(
    frames: Frames,
    pose: Pose,
    network: Network,
    settings: FinetuningSettings,
    options: TrainingOptions,
) -> Losses:
    """Finetune a network toward its own flow with a skeleton's motion drawn over it.

    BatchNorm is in training mode, also while that flow is estimated (docs/paper.md, B9).

    Args:
        frames: The T frames of the sequence, RGB.
        network: It has the weights from before the first step, even in a resumed run. It is
            changed.

    Returns:
        The loss before each step, by epoch and pair.

    Raises:
        FlowposeError: The network cannot be trained or has diverged, or the disk is full.
    """
    network.train_batch_norm()
    forward = network.make_forward_pass(frames, settings.mode, options.memory_mb)
    pairs = range(len(frames) - 1)
    with DiskCache(options.output) as own_flows:
        if not options.is_finished:
            for t, flow in zip(options.progress(pairs), forward.prepare(pairs), strict=True):
                own_flows[t] = flow

        def make_target(t: int) -> Flow:
            return draw_target(own_flows[t], pose, t, settings.limb_width)

        return finetune(forward, pairs, make_target, settings, options)
