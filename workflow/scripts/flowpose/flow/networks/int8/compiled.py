"""A checkpoint of RAFT that was compiled for OpenVINO, and its zip file in the cache."""

import json
from dataclasses import dataclass, field
from typing import NamedTuple
from zipfile import ZipFile

from flowpose.arrays import File
from flowpose.errors import wrap_parse_errors
from flowpose.io.storage.atomic import atomic_write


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


def write_int8_raft(path: File, raft: Int8Raft) -> None:
    """Write the result of `compile_raft`.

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
    """Read a compiled RAFT: its networks, or the reason why it has none.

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
