"""RAFT in PyTorch, with its frozen encoders in int8. The fast finetuning uses it."""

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
    """RAFT with `precision: int8`. It shares the encoded frames with the initial flow."""

    _has_used_int8 = False

    @property
    def hardware(self) -> dict[str, str]:
        """The precision is int8 once an estimator or a finetuning has got encoders in int8."""
        return super().hardware | ({"precision": "int8"} if self._has_used_int8 else {})

    def make_encoders(self) -> Encoders:
        """Prepare the encoders: in int8 if they are frozen and on a CPU, and if int8 works."""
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
    """Takes the encoded frames from an estimator in OpenVINO."""

    def __init__(self, raft: RaftNetwork, estimator: OpenVinoEstimator) -> None:
        super().__init__(raft)
        self._estimator = estimator

    def encode(self, kind: str, frame: PaddedFrame) -> FeatureMap:
        (encoded,) = self._estimator.encode_once(kind, frame.numpy())
        return self._convert(torch.from_numpy(encoded))
