"""RAFT with its frozen encoders in int8 and its other layers in floating point.

With the setting `precision: int8`, this version of RAFT is used to finetune the layers after the
encoders, and to estimate the flow with the finetuned weights.
"""

import torch

from flowpose._utils.memory import count_parallel_pairs
from flowpose.flow.networks.int8.cache import get_int8_raft
from flowpose.flow.networks.int8.estimator import OpenVinoEstimator
from flowpose.flow.networks.raft.encoders import (
    Encoders,
    FeatureMap,
    PaddedFrame,
    hash_encoders,
    keeps_encodings,
)
from flowpose.flow.networks.raft.network import RaftNetwork


class Int8Network(RaftNetwork):
    """RAFT with its frozen encoders in 8-bit integers, for `precision: int8`.

    The layers after the encoders stay in floating point, so that they can be finetuned. The encoder
    outputs are cached on disk, so the finetuning can reuse those that were computed for the initial
    flow.
    """

    _has_used_int8 = False

    @property
    def hardware(self) -> dict[str, str]:
        """The device name and the numerical precision of the network, to record in result files.

        The precision is "int8" once the network has switched its encoders to 8-bit integers. If it
        has not, the floating-point type is reported.
        """
        return super().hardware | ({"precision": "int8"} if self._has_used_int8 else {})

    def make_encoders(self) -> Encoders:
        """Create RAFT's frozen image encoders, in int8 if possible and in floating point otherwise.

        int8 is used if all of these conditions hold:

        * The network is on the CPU and in evaluation mode.
        * The network has a disk cache for the encoder outputs of the video's frames.
        * The quantised network has proved accurate and fast enough in an automatic comparison with
          the floating-point network.
        """
        if not keeps_encodings(self):
            return super().make_encoders()
        assert self.cache and self.cache.frames is not None
        int8 = get_int8_raft(self.model, self.name, self.cache, hash_encoders(self.model))
        if not int8.parts:
            return super().make_encoders()
        threads, area_px = torch.get_num_threads(), self.cache.frames[0][..., 0].size
        threads = 1 if count_parallel_pairs(threads, area_px) > 1 else threads
        self._has_used_int8 = True
        return _Int8Encoders(self, OpenVinoEstimator(int8, 1, threads, self.cache))


class _Int8Encoders(Encoders):
    """RAFT's two encoders, run in 8-bit integers by OpenVINO, with PyTorch tensors as outputs."""

    def __init__(self, raft: RaftNetwork, estimator: OpenVinoEstimator) -> None:
        super().__init__(raft)
        self._estimator = estimator

    def encode(self, kind: str, frame: PaddedFrame) -> FeatureMap:
        """Encode a frame with one of RAFT's int8 encoders, or read the result from the disk cache.

        Args:
            kind: The encoder to run, "features" or "context".
            frame: A padded 8-bit RGB frame on the CPU, shape (1, h, w, 3).

        Returns:
            The feature map in the network's precision, shape (1, channels, h / 8, w / 8).
        """
        (encoded,) = self._estimator.encode_once(kind, frame.numpy())
        return self._convert(torch.from_numpy(encoded))
