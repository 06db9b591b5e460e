"""RAFT in 8-bit integers, compiled for OpenVINO."""

from dataclasses import dataclass, field
from typing import NamedTuple


class OpenVinoModel(NamedTuple):
    """A network in OpenVINO's format: its operations as XML, and their constants."""

    graph: bytes
    weights: bytes


@dataclass(frozen=True)
class Int8Raft:
    """The result of compiling a checkpoint of RAFT.

    Attributes:
        parts: The networks of `RaftParts`, by name. It is empty if int8 should not be used.
        problem: Why int8 should not be used, in that case.
        encoders: A digest of the weights of its encoders.
    """

    parts: dict[str, OpenVinoModel] = field(default_factory=dict)
    problem: str = ""
    encoders: str = ""
