"""The subclass of `Network` for torchvision's RAFT, which connects its inference and training."""

from torchvision.models.optical_flow import RAFT

from flowpose.arrays import File, Flows, Frames
from flowpose.flow.networks.forward_pass import ForwardPass
from flowpose.flow.networks.network import Network
from flowpose.flow.networks.raft.encoders import Encoders
from flowpose.flow.networks.raft.torch_estimator import TorchEstimator
from flowpose.flow.networks.raft.training import ExactPass, FastPass
from flowpose.flow.networks.raft.weights import load_raft


class RaftNetwork(Network):
    """The optical flow network RAFT in PyTorch, ready for inference or finetuning.

    Unlike other networks, RAFT can run in bfloat16, and has a fast finetuning that freezes its
    encoders.
    """

    # The fast mode trains only RAFT's last layers for few iterations, which needs a higher rate.
    fast_learning_rate = 2.5e-4

    @classmethod
    def load(cls, name: str, weights: File | None) -> RAFT:
        """Build RAFT and load its weights from a checkpoint.

        Args:
            name: The architecture, "raft_large" or "raft_small".
            weights: The checkpoint file. It must not be None.

        Returns:
            torchvision's RAFT on the CPU, in evaluation mode.

        Raises:
            InputError: The file is missing or damaged, or has the weights of another network.
        """
        assert weights is not None
        return load_raft(weights, name)

    def make_encoders(self) -> Encoders:
        """Create the frozen, cached encoders that RAFT's inference and fast finetuning use."""
        return Encoders(self)

    def make_estimator(self, threads: int = 1) -> TorchEstimator:
        """Create an estimator that computes optical flow with RAFT on `threads` CPU threads."""
        return TorchEstimator(self, threads, self.make_encoders())

    def make_exact_pass(self, frames: Frames, memory_mb: float | None = None) -> ForwardPass:
        """Create a forward pass that trains all of RAFT on a sequence, as the paper's authors do.

        Args:
            frames: The T RGB frames of the sequence, each of shape (H, W, 3).
            memory_mb: The memory that the process may use on a CPU, in MB. If the activations would
                not fit, gradient checkpointing is used. None means no limit.

        Returns:
            An object that loads frame pairs and predicts their flow with gradients.
        """
        return ExactPass(self, frames, memory_mb)

    def make_fast_pass(self, frames: Frames, flows: Flows) -> ForwardPass:
        """Create the forward pass of RAFT's fast finetuning: frozen encoders, few iterations.

        Args:
            frames: The T RGB frames of the sequence, each of shape (H, W, 3).
            flows: The T-1 flow fields that RAFT gave before the training, in pixels. The iterations
                start from them.

        Returns:
            An object that loads frame pairs and predicts their flow with gradients.
        """
        return FastPass(self, frames, flows, self.make_encoders())
