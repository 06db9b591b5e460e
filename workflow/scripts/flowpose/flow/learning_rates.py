"""The default peak learning rates of a finetuning in the fast mode.

Snakemake imports this module while it plans its jobs, so it must not import NumPy or PyTorch.
"""

from flowpose.settings import FinetuningSettings, FlowSettings

RAFT_LEARNING_RATE = 2.5e-4
OTHER_LEARNING_RATE = 6e-5


def find_learning_rate(flow: FlowSettings, finetuning: FinetuningSettings) -> float:
    """Return the learning rate that is in effect when a finetuning trains a flow network."""
    fast = RAFT_LEARNING_RATE if flow.kind.is_optimised else OTHER_LEARNING_RATE
    default = FinetuningSettings(mode=finetuning.mode).learning_rate or fast
    return finetuning.learning_rate or default
