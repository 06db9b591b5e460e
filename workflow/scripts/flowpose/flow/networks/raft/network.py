"""torchvision's RAFT as a `Network`."""

from torchvision.models.optical_flow import RAFT

from flowpose.arrays import File, Flows, Frames
from flowpose.flow.networks.forward_pass import ForwardPass
from flowpose.flow.networks.network import Network
from flowpose.flow.networks.raft.encoders import Encoders
from flowpose.flow.networks.raft.torch_estimator import TorchEstimator
from flowpose.flow.networks.raft.training import ExactPass, FastPass
from flowpose.flow.networks.raft.weights import load_raft


class RaftNetwork(Network):
    """RAFT, which offers bfloat16, an initial flow and a fast training step."""

    # Only a part of it is trained, for few iterations. That takes a higher rate.
    fast_learning_rate = 2.5e-4

    @classmethod
    def load(cls, name: str, weights: File | None) -> RAFT:
        """Load `raft_large` or `raft_small` from a checkpoint."""
        assert weights is not None
        return load_raft(weights, name)

    def make_encoders(self) -> Encoders:
        """Prepare the encoders for the estimator and the fast finetuning, which freezes them."""
        return Encoders(self)

    def make_estimator(self, threads: int = 1) -> TorchEstimator:
        """Prepare RAFT for estimating flows, with this number of CPU threads."""
        return TorchEstimator(self, threads, self.make_encoders())

    def make_exact_pass(self, frames: Frames, memory_mb: float | None = None) -> ForwardPass:
        """Prepare all of RAFT for a finetuning on these frames."""
        return ExactPass(self, frames, memory_mb)

    def make_fast_pass(self, frames: Frames, flows: Flows) -> ForwardPass:
        """Prepare RAFT for a finetuning with frozen encoders."""
        return FastPass(self, frames, flows, self.make_encoders())
