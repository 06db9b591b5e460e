"""The paper's stage that finetunes RAFT toward the motion of a pose (docs/paper.md, 7 and 8)."""

from flowpose.arrays import Frames, Values
from flowpose.flow.raft.finetuning import TrainingOptions, cache_on_disk
from flowpose.flow.raft.weights import LoadedRaft
from flowpose.paper.adapt import draw_target, finetune_toward
from flowpose.paper.estimate_flow import estimate_flow
from flowpose.types.pose import Pose


def paper_finetune_raft(
    frames: Frames, pose: Pose, raft: LoadedRaft, epochs: int, options: TrainingOptions
) -> Values:
    """Finetune all of RAFT toward its own flow with a skeleton's motion drawn over it.

    That flow is estimated with BatchNorm in training mode (docs/paper.md, B9).

    Args:
        frames: The T frames of the sequence, RGB.
        pose: The pose in these frames.
        raft: RAFT, which is changed in place. It must have the weights from before the first
            epoch, even if the run is resumed.
        epochs: Number of passes over all pairs of frames.
        options: The checkpoints, the progress and the memory.

    Returns:
        The loss before each step, px.
    """
    model, updates = raft.model, raft.updates
    estimated = estimate_flow(model.train(), frames, updates=updates)
    flows = cache_on_disk(({"flow": flow} for flow in estimated), len(frames) - 1, options)["flow"]
    losses = finetune_toward(
        model,
        frames,
        lambda t: draw_target(flows[t], pose, t),
        options,
        epochs=epochs,
        updates=updates,
    )
    return losses.ravel()
