"""RAFT in 8-bit integers, compiled for OpenVINO."""

from dataclasses import dataclass, field
from typing import NamedTuple


class OpenVinoModel(NamedTuple):
    """A network in OpenVINO's format.

    Attributes:
        graph: Its operations, as XML.
        weights: Their constants.
    """

    graph: bytes
    weights: bytes


@dataclass(frozen=True)
class Int8Raft:
    """The result of compiling a checkpoint of RAFT.

    Attributes:
        parts: The networks of `RaftParts`, by name. It is empty if int8 should not be used.
        problem: Then this says why.
    """

    parts: dict[str, OpenVinoModel] = field(default_factory=dict)
    problem: str = ""
