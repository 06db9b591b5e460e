"""The stage that teaches a network the adapted flow (docs/method.md, "Finetuning")."""

from flowpose.arrays import Flows, Frames, Losses
from flowpose.flow.checkpoints import TrainingOptions
from flowpose.flow.finetuning import train
from flowpose.flow.network import Network
from flowpose.flow.pairs import select_held_out
from flowpose.settings import FinetuningSettings


def finetune(
    frames: Frames,
    teacher: Flows,
    network: Network,
    settings: FinetuningSettings,
    options: TrainingOptions,
) -> Losses:
    """Finetune a network toward the adapted flow, on all pairs but those of `select_held_out`.

    The statistics of BatchNorm stay as they are. The network gets neither the pose nor the zoom, so
    its new weights are an ordinary checkpoint.

    Args:
        frames: The T frames of the sequence, RGB.
        teacher: The T-1 adapted flows, px.
        network: It is changed.

    Returns:
        The loss before each step, by epoch and pair; see `train`.

    Raises:
        FlowposeError: The network cannot be trained or has diverged, or the disk is full.
    """
    held_out = select_held_out(len(teacher))
    pairs = [t for t in range(len(teacher)) if t not in held_out]
    network.model.eval()
    if settings.mode == "fast":
        forward = network.make_fast_pass(frames)
    else:
        forward = network.make_exact_pass(frames, options.memory_mb)
    return train(forward, pairs, lambda t: teacher[t], settings, options)
