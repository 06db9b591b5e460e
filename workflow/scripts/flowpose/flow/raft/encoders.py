"""RAFT's frozen encoders, whose results are kept on disk. An edit here repeats all finetunings."""

import hashlib
from collections.abc import Iterable

import numpy as np
import torch
from jaxtyping import Float, UInt8
from torch import Tensor, nn

from flowpose.flow.disk_cache import Cache, FolderCache
from flowpose.flow.network import Network
from flowpose.flow.tensors import as_images

PaddedFrame = UInt8[Tensor, "1 h w 3"]
# These have a row and a column for each cell of 8 x 8 px.
Features = Float[Tensor, "1 _ rows columns"]


class Encoders:
    """Encodes each frame once for all flows and finetunings of a sequence.

    The results are kept in `raft.cache`, and are the same without it. A GPU encodes faster than a
    disk is read, so it keeps nothing.
    """

    def __init__(self, raft: Network) -> None:
        self._raft, model = raft, raft.model
        self._feature_encoder = model.get_submodule("feature_encoder")
        self._context_encoder = model.get_submodule("context_encoder")
        is_on_cpu = next(model.parameters()).is_cpu
        self._folder = self._open_folder(raft.cache) if raft.cache and is_on_cpu else None

    def encode_features(self, frame: PaddedFrame) -> Features:
        """Compute what is correlated with another frame."""
        return self._encode(self._feature_encoder, frame)

    def encode_context(self, frame: PaddedFrame) -> Features:
        """Compute the first hidden state and the context, before their activation functions."""
        return self._encode(self._context_encoder, frame)

    def _open_folder(self, cache: Cache) -> FolderCache | None:
        """Open the group of results that these encoders have made for this sequence."""
        if cache.frames is None:
            return None
        encoders = self._feature_encoder, self._context_encoder
        weights = [value.numpy() for item in encoders for value in item.state_dict().values()]
        # Two frames tell sequences apart well enough, as each key has the hash of its own frame.
        samples = [cache.frames[t] for t in (0, len(cache.frames) // 2)]
        group = _hash(f"{cache.code} {torch.__version__} {self._raft.precision}", weights + samples)
        return FolderCache(cache.folder / "encodings", group)

    def _encode(self, encoder: nn.Module, frame: PaddedFrame) -> Features:
        """Read the result of an encoder from the folder, or compute it."""
        # While BatchNorm is trained, each call also changes the encoder.
        if self._folder is None or any(layer.training for layer in encoder.modules()):
            return self._run(encoder, frame).permute(0, 3, 1, 2)
        key = _hash("features" if encoder is self._feature_encoder else "context", [frame.numpy()])
        array = self._folder.get(key, lambda: self._run(encoder, frame).float().numpy())
        dtype = torch.bfloat16 if self._raft.precision == "fast" else torch.float32
        return torch.from_numpy(array).to(dtype).permute(0, 3, 1, 2)

    @torch.no_grad()
    def _run(self, encoder: nn.Module, frame: PaddedFrame) -> Float[Tensor, "1 rows columns _"]:
        """Run an encoder. The result has channels last, in which convolutions are faster."""
        with self._raft.autocast():
            return encoder(as_images(frame.permute(0, 3, 1, 2))).permute(0, 2, 3, 1).contiguous()


def _hash(text: str, arrays: Iterable[np.ndarray]) -> str:
    """Hash a text and some arrays with their shapes, as 32 hexadecimal digits."""
    digest = hashlib.sha256(text.encode())
    for array in arrays:
        digest.update(str(array.shape).encode() + array.tobytes())
    return digest.hexdigest()[:32]
