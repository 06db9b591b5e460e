"""Reading and writing the files in results/.int8. Each has a checkpoint of RAFT in int8."""

import numpy as np

from flowpose.arrays import File
from flowpose.storage import hdf5
from flowpose.storage.provenance import Provenance
from flowpose.types.int8_raft import Int8Raft, OpenVinoModel


def write_int8_raft(path: File, raft: Int8Raft, provenance: Provenance) -> None:
    """Write the result of `compile_raft`."""
    with hdf5.create(path, provenance) as h5:
        hdf5.write_text_attribute(h5, "problem", raft.problem)
        for part, model in raft.parts.items():
            for name, content in model._asdict().items():
                hdf5.add(h5, f"{part}/{name}", np.frombuffer(content, np.uint8), axes="byte")


def read_int8_raft(path: File) -> Int8Raft:
    """Read a compiled RAFT: its networks, or the reason why it has none.

    Raises:
        InputError: The file is missing or damaged.
    """
    with hdf5.open_file(path) as h5:
        parts = {
            part: OpenVinoModel(*(hdf5.read(group, n).tobytes() for n in OpenVinoModel._fields))
            for part, group in h5.items()
        }
        return Int8Raft(parts, hdf5.read_text_attribute(h5, "problem"))
