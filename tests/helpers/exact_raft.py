"""The paper's exact inference and training, for comparisons with other implementations."""

from flowpose.flow.checkpoints import TrainingOptions
from flowpose.flow.finetuning import train
from flowpose.flow.raft.network import RaftNetwork
from flowpose.flow.raft.training import ExactPass
from flowpose.settings import FinetuningSettings


def estimate_flow(model, frames, *, iterations):
    """Yield the flow of each pair, px, with BatchNorm in the mode of the model."""
    return ExactPass(RaftNetwork(model, iterations), frames).estimate(range(len(frames) - 1))


def finetune_toward(model, frames, targets, *, epochs, iterations, memory_mb=None):
    """Train toward a flow for each pair. Returns the losses by epoch and pair."""
    forward = ExactPass(RaftNetwork(model.train(), iterations), frames, memory_mb)
    pairs, settings = range(len(frames) - 1), FinetuningSettings(mode="exact", epochs=epochs)
    return train(forward, pairs, lambda t: targets[t], settings, TrainingOptions())
