"""RAFT's frozen encoders, whose results are kept on disk. An edit here repeats all finetunings."""

import hashlib
from collections.abc import Iterable
from pathlib import Path

import torch
from jaxtyping import Float, UInt8
from torch import Tensor, nn

from flowpose.flow.disk_cache import FolderCache
from flowpose.flow.network import Network
from flowpose.flow.tensors import as_images

PaddedFrame = UInt8[Tensor, "1 h w 3"]
# These have a row and a column for each cell of 8 x 8 px.
Features = Float[Tensor, "1 _ rows columns"]


class Encoders:
    """Encodes each frame once for all flows and finetunings of a sequence.

    The results are kept in the folder `raft.encodings`, under a hash of the encoder and the frame.
    They are the same if that folder is missing. A GPU encodes faster than a disk is read, so it
    keeps nothing.
    """

    def __init__(self, raft: Network) -> None:
        self._raft, model = raft, raft.model
        self._feature_encoder = model.get_submodule("feature_encoder")
        self._context_encoder = model.get_submodule("context_encoder")
        self._digests: dict[nn.Module, str] = {}
        if raft.encodings and next(model.parameters()).is_cpu:
            self._cache = FolderCache(Path(raft.encodings))
            for encoder in (self._feature_encoder, self._context_encoder):
                # While BatchNorm is trained, each call also changes the encoder.
                if not any(layer.training for layer in encoder.modules()):
                    self._digests[encoder] = _hash(raft.precision, encoder.state_dict().values())

    def encode_features(self, frame: PaddedFrame) -> Features:
        """Compute what is correlated with another frame."""
        return self._encode(self._feature_encoder, frame)

    def encode_context(self, frame: PaddedFrame) -> Features:
        """Compute the first hidden state and the context, before their activation functions."""
        return self._encode(self._context_encoder, frame)

    def _encode(self, encoder: nn.Module, frame: PaddedFrame) -> Features:
        """Read the result of an encoder from the folder, or compute it."""
        if encoder not in self._digests:
            return self._run(encoder, frame).permute(0, 3, 1, 2)
        key = _hash(self._digests[encoder], [frame])
        array = self._cache.get(key, lambda: self._run(encoder, frame).float().numpy())
        dtype = torch.bfloat16 if self._raft.precision == "fast" else torch.float32
        return torch.from_numpy(array).to(dtype).permute(0, 3, 1, 2)

    @torch.no_grad()
    def _run(self, encoder: nn.Module, frame: PaddedFrame) -> Float[Tensor, "1 rows columns _"]:
        """Run an encoder. The result has channels last, in which convolutions are faster."""
        with self._raft.autocast():
            return encoder(as_images(frame.permute(0, 3, 1, 2))).permute(0, 2, 3, 1).contiguous()


def _hash(text: str, tensors: Iterable[Tensor]) -> str:
    """Hash a text and some tensors on the CPU, with their shapes."""
    digest = hashlib.sha256(text.encode())
    for tensor in tensors:
        digest.update(str(tensor.shape).encode() + tensor.numpy().tobytes())
    return digest.hexdigest()
