"""Wrap torchvision's RAFT in flowpose's interface `Network`.

The wrapper creates the objects that run RAFT for inference and for finetuning.
"""

from torchvision.models.optical_flow import RAFT

from flowpose.arrays import File, Flows, Frames
from flowpose.flow.learning_rates import RAFT_LEARNING_RATE
from flowpose.flow.networks.forward_pass import ForwardPass
from flowpose.flow.networks.network import Network
from flowpose.flow.networks.raft.encoders import Encoders
from flowpose.flow.networks.raft.torch_estimator import TorchEstimator
from flowpose.flow.networks.raft.training import ExactPass, FastPass
from flowpose.flow.networks.raft.weights import load_raft
from flowpose.settings.flow import Mode

_ENCODERS = "feature_encoder.", "context_encoder.", "update_block.motion_encoder."


class RaftNetwork(Network):
    """RAFT in PyTorch, ready for inference or finetuning.

    RAFT has two speed-ups that flowpose's other flow networks lack: it can run in 16 bits, and it
    can be finetuned with its encoders frozen.
    """

    # The fast mode trains only RAFT's last layers for few iterations, which needs a higher rate.
    fast_learning_rate = RAFT_LEARNING_RATE
    has_fast_pass = True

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

    def list_trainable(self, mode: Mode) -> list[str]:
        """List the names of the parameters that a mode trains. The fast mode trains no encoder."""
        names = super().list_trainable(mode)
        return [name for name in names if mode == "exact" or not name.startswith(_ENCODERS)]

    def make_encoders(self) -> Encoders:
        """Create a frozen version of RAFT's feature and context encoders that caches its outputs.

        Inference and finetuning with frozen encoders can then reuse the features of each frame.
        """
        return Encoders(self)

    def make_estimator(self, threads: int = 1) -> TorchEstimator:
        """Create an estimator that computes optical flow with RAFT on `threads` CPU threads."""
        return TorchEstimator(self, threads, self.make_encoders())

    def make_exact_pass(self, frames: Frames, memory_mb: float | None = None) -> ForwardPass:
        """Create a forward pass for finetuning all layers of RAFT, as the authors do.

        Args:
            frames: The T RGB frames of the video to finetune on, each of shape (H, W, 3).
            memory_mb: The memory that the process may use on a CPU, in MB. If the activations would
                not fit, gradient checkpointing is used. None means no limit.

        Returns:
            An object that loads frame pairs and predicts their flow with gradients.
        """
        return ExactPass(self, frames, memory_mb)

    def make_fast_pass(self, frames: Frames, flows: Flows) -> ForwardPass:
        """Create a forward pass for finetuning RAFT quickly on one video.

        It saves time in two ways: RAFT's encoders are frozen, and only a few update iterations run.

        Args:
            frames: The T RGB frames of the video, each of shape (H, W, 3).
            flows: The T-1 flow fields that RAFT gave before the training, in pixels. They
                initialise the update iterations.

        Returns:
            An object that loads frame pairs and predicts their flow with gradients.
        """
        return FastPass(self, frames, flows, self.make_encoders())
