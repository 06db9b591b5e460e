"""Data classes and file I/O for RAFT after its quantisation to int8.

The quantised network runs in OpenVINO. It is cached in a zip file, so that the quantisation need
not be repeated.
"""

import json
from dataclasses import dataclass, field
from typing import NamedTuple
from zipfile import ZipFile

from flowpose.arrays import File
from flowpose.errors import wrap_parse_errors
from flowpose.io.storage.atomic import atomic_write


class OpenVinoModel(NamedTuple):
    """A neural network serialised in OpenVINO's format.

    Attributes:
        graph: The content of the XML file, which describes the operations.
        weights: The content of the binary file, which holds the constants.
    """

    graph: bytes
    weights: bytes


@dataclass(frozen=True)
class Int8Raft:
    """RAFT quantised to int8 for OpenVINO, or the reason why that failed.

    The quantised network is tested before it is used. If it is rejected, this object holds no
    network.

    Attributes:
        parts: RAFT's six quantised sub-networks, by name. Empty if the network was rejected.
        problem: Why the quantised network was rejected, as text for a warning. Empty if no warning
            is needed.
        encoders: A hash of the original weights of RAFT's encoders. It is the key under which the
            encoders' outputs are cached on disk.
    """

    parts: dict[str, OpenVinoModel] = field(default_factory=dict)
    problem: str = ""
    encoders: str = ""


def write_int8_raft(path: File, raft: Int8Raft) -> None:
    """Save the int8-quantised RAFT in a zip file, atomically.

    Args:
        path: The file to create or replace.
        raft: The quantised network. If the quantisation was rejected, it holds only the reason,
            which is saved instead.

    Raises:
        FlowposeError: The disk is full.
    """
    with atomic_write(path) as temporary, ZipFile(temporary, "w") as archive:
        index = {"parts": list(raft.parts), "problem": raft.problem, "encoders": raft.encoders}
        archive.writestr("index.json", json.dumps(index))
        for part, model in raft.parts.items():
            archive.writestr(f"{part}.xml", model.graph)
            archive.writestr(f"{part}.bin", model.weights)


def read_int8_raft(path: File) -> Int8Raft:
    """Load the int8-quantised RAFT from a zip file.

    Args:
        path: A file that `write_int8_raft` has written.

    Returns:
        The quantised network. If the quantisation was rejected, the result holds only the reason.

    Raises:
        InputError: The file is missing or damaged.
    """
    with wrap_parse_errors(path, "a compiled RAFT"), ZipFile(path) as archive:
        index = json.loads(archive.read("index.json"))
        parts = {
            part: OpenVinoModel(archive.read(f"{part}.xml"), archive.read(f"{part}.bin"))
            for part in index["parts"]
        }
        return Int8Raft(parts, index["problem"], index["encoders"])
