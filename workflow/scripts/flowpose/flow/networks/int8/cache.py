"""Compiling RAFT to int8 once for all jobs.

No rule does that. It would also run for jobs on a GPU, or else another device would outdate flows.
"""

import logging
from contextlib import suppress
from pathlib import Path
from typing import Any

from flowpose.errors import FlowposeError, InputError, wrap_parse_errors
from flowpose.flow.networks.disk_cache import Cache, hash_arrays
from flowpose.flow.networks.int8.compiled import Int8Raft, read_int8_raft, write_int8_raft
from flowpose.io.storage.atomic import sha256
from flowpose.io.storage.locks import exclusive

_log = logging.getLogger(__name__)


def get_int8_raft(weights: Any, model: str, cache: Cache, encoders: str = "") -> Int8Raft:
    """Read the result of `compile_raft` from the cache. Compile it if it is missing or damaged.

    If int8 cannot be used, the result has no networks, and a warning says why. An error is not
    cached. It may pass, as a lack of memory does, so each job tries again.

    Args:
        weights: A checkpoint, or a module.
        encoders: For a module, the result of `hash_encoders`. Any compiled RAFT that has these
            encoders is taken. Its other networks may differ.

    Raises:
        FlowposeError: The weights cannot be loaded, or the disk is full.
    """
    if not (digest := encoders):
        with wrap_parse_errors(weights, "a readable checkpoint"):
            digest = sha256(weights)
    try:
        raft = _read_or_compile(weights, digest, model, cache)
    except FlowposeError:
        raise
    except Exception as error:  # RAFT can run without OpenVINO, whatever is wrong with that
        _log.info("the compilation has failed", exc_info=True)
        remedy = "check the memory and the package openvino, and then compute this flow anew"
        _log.warning("int8 is not used: its compilation has failed: %.200r (%s)", error, remedy)
        return Int8Raft()
    if raft.problem:
        remedy = f"to test it again, delete {cache.folder / 'int8'}"
        _log.warning("int8 is not used: %s (%s)", raft.problem, remedy)
    return raft


def _read_or_compile(weights: Any, digest: str, model: str, cache: Cache) -> Int8Raft:
    """A new result is also stored under the digest of its encoders, for the finetuned networks."""

    def locate(digest: str) -> Path:
        key = hash_arrays(f"{digest} {model} {cache.code}", [])
        return cache.folder / "int8" / f"{key}.zip"

    with exclusive(locate(digest).with_suffix(".lock"), quiet=True):
        with suppress(InputError):
            return read_int8_raft(locate(digest))
        # Only the compilation needs PyTorch.
        from flowpose.flow.networks.int8.compilation import compile_raft

        raft = compile_raft(weights, model)
        # Somebody may delete the cache at this moment.
        with suppress(FileNotFoundError):
            for path in {locate(digest), locate(raft.encoders)}:
                write_int8_raft(path, raft)
        return raft
