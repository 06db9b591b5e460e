"""The paper's stage that finetunes a network toward a pose's motion (docs/paper.md, 7 and 8)."""

from flowpose.arrays import Flow, Frames, Losses
from flowpose.flow.checkpoints import TrainingOptions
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

    def make_target(t: int, own_flow: Flow) -> Flow:
        return draw_target(own_flow, pose, t, settings.limb_width)

    network.train_batch_norm()
    forward = network.make_forward_pass(frames, settings.mode, options.memory_mb)
    return finetune(forward, range(len(frames) - 1), make_target, settings, options)
