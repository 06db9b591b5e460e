"""The paper's stage that finetunes RAFT toward the motion of a pose (docs/paper.md, 7 and 8)."""

from flowpose.arrays import Flow, Frames, Values
from flowpose.flow.checkpoints import TrainingOptions
from flowpose.flow.finetuning import finetune
from flowpose.flow.raft.training import make_forward_pass
from flowpose.flow.raft.weights import LoadedRaft
from flowpose.paper.targets import draw_target
from flowpose.settings import FinetuningSettings
from flowpose.types.pose import Pose


def paper_finetune_raft(
    frames: Frames,
    pose: Pose,
    raft: LoadedRaft,
    settings: FinetuningSettings,
    options: TrainingOptions,
) -> Values:
    """Finetune RAFT toward its own flow with a skeleton's motion drawn over it.

    BatchNorm is in training mode, also while that flow is estimated (docs/paper.md, B9).

    Args:
        frames: The T frames of the sequence, RGB.
        pose: The pose in these frames.
        raft: RAFT before the first step, even if the run is resumed. It is changed in place.
        settings: The exact or the fast finetuning, its schedule, its loss and its limbs.
        options: The checkpoints, the progress and the memory.

    Returns:
        The loss before each step.

    Raises:
        FlowposeError: The training has diverged, or the disk is full.
    """

    def make_target(t: int, own_flow: Flow) -> Flow:
        return draw_target(own_flow, pose, t, settings.limb_width)

    raft.model.train()
    forward = make_forward_pass(raft, frames, settings.mode, options.memory_mb)
    return finetune(forward, range(len(frames) - 1), make_target, settings, options)
