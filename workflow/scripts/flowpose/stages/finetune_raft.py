"""The stage that teaches RAFT the adapted flow (docs/method.md, "Finetuning")."""

from flowpose.arrays import Flows, Frames, Values
from flowpose.flow.checkpoints import TrainingOptions
from flowpose.flow.finetuning import finetune
from flowpose.flow.pairs import select_held_out
from flowpose.flow.raft.training import make_forward_pass
from flowpose.flow.raft.weights import LoadedRaft
from flowpose.settings import FinetuningSettings


def finetune_raft(
    frames: Frames,
    teacher: Flows,
    raft: LoadedRaft,
    settings: FinetuningSettings,
    options: TrainingOptions,
) -> Values:
    """Finetune RAFT toward the adapted flow, on all pairs but those of `select_held_out`.

    The statistics of BatchNorm stay as they are. RAFT gets neither the pose nor the zoom, so its
    new weights are an ordinary checkpoint.

    Args:
        frames: The T frames of the sequence, RGB.
        teacher: The T-1 adapted flows, px.
        raft: RAFT before the first step, even if the run is resumed. It is changed in place.
        settings: The exact or the fast finetuning, its schedule and its loss.
        options: The checkpoints, the progress and the memory.

    Returns:
        The loss before each step.

    Raises:
        FlowposeError: The training has diverged, or the disk is full.
    """
    held_out = select_held_out(len(teacher))
    pairs = [t for t in range(len(teacher)) if t not in held_out]
    raft.model.eval()
    forward = make_forward_pass(raft, frames, settings.mode, options.memory_mb)
    return finetune(forward, pairs, lambda t, _: teacher[t], settings, options)
