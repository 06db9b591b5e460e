"""The paper's exact inference and training, for comparisons with other implementations."""

from flowpose.flow.networks.raft.network import RaftNetwork
from flowpose.flow.networks.raft.training import ExactPass
from flowpose.paper.training.checkpoints import TrainingOptions
from flowpose.paper.training.finetuning import plan_steps, train
from flowpose.paper.training.objective import Objective
from flowpose.settings import FinetuningSettings


def estimate_flow(model, frames, *, iterations):
    """Yield the flow of each pair, px, with BatchNorm in the mode of the model."""
    return RaftNetwork(model, iterations).estimate_exactly(frames)


def finetune_toward(model, frames, targets, *, epochs, iterations, memory_mb=None):
    """Train toward a flow for each pair. Returns the losses by epoch and pair."""
    forward = ExactPass(RaftNetwork(model.train(), iterations), frames, memory_mb)
    settings = FinetuningSettings(mode="exact", epochs=epochs)
    plan = plan_steps(len(frames) - 1, settings, RaftNetwork.fast_learning_rate)
    return train(forward, plan, targets, Objective(settings), TrainingOptions())
