"""Compiling RAFT to int8 once for all jobs.

No rule does that. It would also run for jobs on a GPU, or else another device would outdate flows.
"""

import hashlib
from contextlib import suppress

from flowpose.arrays import File
from flowpose.errors import InputError, wrap_parse_errors
from flowpose.flow.disk_cache import Cache
from flowpose.storage.atomic import sha256
from flowpose.storage.int8_file import read_int8_raft, write_int8_raft
from flowpose.storage.locks import exclusive
from flowpose.types.int8_raft import Int8Raft


def get_int8_raft(weights: File, model: str, cache: Cache) -> Int8Raft:
    """Read the result of `compile_raft` from the cache. Compile it if it is missing or damaged.

    Raises:
        FlowposeError: The weights cannot be loaded, or the disk is full.
    """
    with wrap_parse_errors(weights, "a readable checkpoint"):
        key = hashlib.sha256(f"{sha256(weights)} {model} {cache.code}".encode()).hexdigest()[:32]
    path = cache.folder / "int8" / f"{key}.zip"
    with exclusive(path.with_suffix(".lock")):
        with suppress(InputError):
            return read_int8_raft(path)
        # Only the compilation needs PyTorch.
        from flowpose.flow.raft.compilation import compile_raft

        raft = compile_raft(weights, model)
        # Somebody may delete the cache at this moment.
        with suppress(FileNotFoundError):
            write_int8_raft(path, raft)
        return raft
