"""RAFT's feature and context encoders, run without gradients and with a disk cache.

They are used to estimate optical flow, and to finetune the rest of RAFT while the encoders stay
frozen. Editing this module's code makes the Snakemake workflow repeat all finetunings of RAFT.
"""

import torch
from jaxtyping import Float, UInt8
from torch import Tensor, nn

from flowpose.flow.networks.disk_cache import hash_arrays
from flowpose.flow.networks.network import Network
from flowpose.flow.networks.tensors import as_images

PaddedFrame = UInt8[Tensor, "1 h w 3"]
# A feature map has one position for each cell of 8 x 8 px.
FeatureMap = Float[Tensor, "1 _ rows columns"]
# The name of the submodule of torchvision's RAFT that computes each kind of encoding.
_ENCODERS = {"features": "feature_encoder", "context": "context_encoder"}


class Encoders:
    """RAFT's feature and context encoders, frozen, with their outputs cached on disk.

    The same frames are often encoded several times, for example to estimate the flow before and
    after finetuning the rest of RAFT. The cache avoids this work, and does not change the results.
    It is not used on a GPU, where encoding is faster than reading from disk.

    Args:
        raft: The RAFT network. Its attribute `cache` says where the outputs are stored.
    """

    def __init__(self, raft: Network) -> None:
        self._raft = raft
        self._folder = None
        if raft.cache and keeps_encodings(raft):
            name = f"{hash_encoders(raft.model)} {torch.__version__} {raft.precision}"
            self._folder = raft.cache.open_encodings(name)

    def encode(self, kind: str, frame: PaddedFrame) -> FeatureMap:
        """Encode a frame with one of RAFT's encoders, or read the result from the disk cache.

        Args:
            kind: Which encoder to run. "features" is the feature encoder, whose output is used to
                match two frames. "context" is the context encoder, whose output feeds RAFT's
                recurrent unit and is returned before its tanh and ReLU.
            frame: A padded 8-bit RGB frame on the network's device, shape (1, h, w, 3).

        Returns:
            The feature map without gradients, shape (1, channels, h / 8, w / 8).
        """
        encoder = self._raft.model.get_submodule(_ENCODERS[kind])
        if not self._folder:
            return self._run(encoder, frame).permute(0, 3, 1, 2)
        key = hash_arrays(kind, [frame.numpy()])
        array = self._folder.get(key, lambda: self._run(encoder, frame).float().numpy())
        return self._convert(torch.from_numpy(array).permute(0, 3, 1, 2))

    def _convert(self, encoded: FeatureMap) -> FeatureMap:
        """Convert a cached feature map to the dtype and memory layout of a freshly computed one."""
        dtype = torch.bfloat16 if self._raft.precision == "bfloat16" else torch.float32
        return encoded.to(dtype, memory_format=torch.channels_last)

    @torch.no_grad()
    def _run(self, encoder: nn.Module, frame: PaddedFrame) -> Float[Tensor, "1 rows columns _"]:
        """Run an encoder on a padded RGB frame without gradients.

        The feature map is returned with its channels last, the layout in which convolutions are
        faster.
        """
        with self._raft.autocast():
            return encoder(as_images(frame.permute(0, 3, 1, 2))).permute(0, 2, 3, 1).contiguous()


def keeps_encodings(raft: Network) -> bool:
    """Check whether the outputs of RAFT's feature and context encoders can be cached on disk.

    Three conditions must hold: a cache folder for the current video is set in `raft.cache`, the
    network is on the CPU, and all its layers are in evaluation mode.
    """
    # While BatchNorm is trained, each call also changes the encoders.
    is_frozen = not any(layer.training for layer in raft.model.modules())
    has_folder = raft.cache is not None and raft.cache.frames is not None
    return has_folder and is_frozen and next(raft.model.parameters()).is_cpu


def hash_encoders(model: nn.Module) -> str:
    """Hash the layers and weights of RAFT's encoders, to identify their outputs in the cache.

    If RAFT is finetuned with frozen encoders, the hash stays the same, so the cached outputs can be
    reused.

    Args:
        model: RAFT on the CPU.

    Returns:
        The hash as 32 hexadecimal digits.
    """
    tensors = model.state_dict().items()
    names = tuple(_ENCODERS.values())
    # A user's RAFT may have other layers without weights, such as another activation.
    layers = repr([model.get_submodule(name) for name in names])
    return hash_arrays(layers, (value.numpy() for name, value in tensors if name.startswith(names)))
