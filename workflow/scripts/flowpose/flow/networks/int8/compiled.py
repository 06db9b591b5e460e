"""The result of converting RAFT to int8 for OpenVINO, and the zip file in which it is cached."""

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
    """RAFT converted to 8-bit integers for OpenVINO, or the reason why that version is unusable.

    Attributes:
        parts: The six sub-networks, by their field names in `RaftParts`. The dictionary is empty if
            int8 should not be used.
        problem: The reason why the test has rejected int8, for a warning. Otherwise it is empty.
        encoders: The hash of the weights of RAFT's encoders before the conversion.
    """

    parts: dict[str, OpenVinoModel] = field(default_factory=dict)
    problem: str = ""
    encoders: str = ""


def write_int8_raft(path: File, raft: Int8Raft) -> None:
    """Write RAFT's int8 conversion to a zip file, atomically.

    Args:
        path: The file to create or replace.
        raft: The converted sub-networks, or the reason why there are none.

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
    """Read RAFT's int8 conversion from a zip file.

    Args:
        path: A file that `write_int8_raft` has written.

    Returns:
        The converted sub-networks, or the reason why there are none.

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
