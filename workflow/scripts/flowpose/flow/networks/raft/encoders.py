"""RAFT's frozen encoders, whose results are kept on disk. An edit here repeats all finetunings."""

import torch
from jaxtyping import Float, UInt8
from torch import Tensor, nn

from flowpose.flow.networks.disk_cache import hash_arrays
from flowpose.flow.networks.network import Network
from flowpose.flow.networks.tensors import as_images

PaddedFrame = UInt8[Tensor, "1 h w 3"]
# These have a row and a column for each cell of 8 x 8 px.
FeatureMap = Float[Tensor, "1 _ rows columns"]
# The name of the submodule of torchvision's RAFT that computes each kind of encoding.
_ENCODERS = {"features": "feature_encoder", "context": "context_encoder"}


class Encoders:
    """Encodes each frame once for all flows and finetunings of a sequence.

    The results are kept in `raft.cache`, and are the same without it. A GPU encodes faster than a
    disk is read, so it keeps nothing.
    """

    def __init__(self, raft: Network) -> None:
        self._raft = raft
        self._folder = None
        if raft.cache and keeps_encodings(raft):
            name = f"{hash_encoders(raft.model)} {torch.__version__} {raft.precision}"
            self._folder = raft.cache.open_encodings(name)

    def encode(self, kind: str, frame: PaddedFrame) -> FeatureMap:
        """Read the result of an encoder from the folder, or compute it.

        Args:
            kind: "features" are what is correlated with another frame. "context" is the first
                hidden state and the context, before their activation functions.
        """
        encoder = self._raft.model.get_submodule(_ENCODERS[kind])
        if not self._folder:
            return self._run(encoder, frame).permute(0, 3, 1, 2)
        key = hash_arrays(kind, [frame.numpy()])
        array = self._folder.get(key, lambda: self._run(encoder, frame).float().numpy())
        return self._convert(torch.from_numpy(array).permute(0, 3, 1, 2))

    def _convert(self, encoded: FeatureMap) -> FeatureMap:
        """Give a stored result the type and the memory layout of a computed one."""
        dtype = torch.bfloat16 if self._raft.precision == "bfloat16" else torch.float32
        return encoded.to(dtype, memory_format=torch.channels_last)

    @torch.no_grad()
    def _run(self, encoder: nn.Module, frame: PaddedFrame) -> Float[Tensor, "1 rows columns _"]:
        """Run an encoder. The result has channels last, in which convolutions are faster."""
        with self._raft.autocast():
            return encoder(as_images(frame.permute(0, 3, 1, 2))).permute(0, 2, 3, 1).contiguous()


def keeps_encodings(raft: Network) -> bool:
    """Say whether RAFT's encoded frames are kept in its cache."""
    # While BatchNorm is trained, each call also changes the encoders.
    is_frozen = not any(layer.training for layer in raft.model.modules())
    has_folder = raft.cache is not None and raft.cache.frames is not None
    return has_folder and is_frozen and next(raft.model.parameters()).is_cpu


def hash_encoders(model: nn.Module) -> str:
    """Hash the weights of RAFT's encoders on a CPU. A fast finetuning does not change them."""
    tensors = model.state_dict().items()
    names = tuple(_ENCODERS.values())
    return hash_arrays("", (value.numpy() for name, value in tensors if name.startswith(names)))
