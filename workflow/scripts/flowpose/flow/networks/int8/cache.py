"""A disk cache for RAFT quantised to int8, so that it is converted only once.

The first job that needs the int8 network converts it and stores it here. Only jobs on a CPU need
it. If it were an input file of the Snakemake jobs instead, switching between CPU and GPU would
change their inputs, and Snakemake would recompute all flows.
"""

import logging
from contextlib import suppress
from pathlib import Path
from typing import Any

from flowpose.errors import FlowposeError, InputError, wrap_parse_errors
from flowpose.flow.networks.disk_cache import Cache, hash_arrays
from flowpose.flow.networks.int8.compiled import Int8Raft, read_int8_raft, write_int8_raft
from flowpose.io.storage.hashes import sha256
from flowpose.io.storage.locks import exclusive

_log = logging.getLogger(__name__)


def get_int8_raft(weights: Any, model: str, cache: Cache, encoders: str = "") -> Int8Raft:
    """Get RAFT in 8-bit integers from the disk cache, and convert it first if necessary.

    The conversion may crash, or its result may be too inaccurate or too slow. A warning is then
    logged, and the caller should fall back to RAFT in PyTorch. Only a conversion that has crashed
    is tried again by the next call.

    Args:
        weights: A checkpoint file of RAFT, or the PyTorch module.
        model: The architecture, "raft_large" or "raft_small".
        cache: The location of the disk cache.
        encoders: A hash of the weights of RAFT's encoders, from `hash_encoders`. Pass it if
            `weights` is a PyTorch module. The cache is then searched by this hash alone, so use
            only the encoders of the result: its other layers may come from another network.

    Returns:
        The converted RAFT. If the conversion has failed, its collection of sub-networks, `parts`,
        is empty.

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
        _log.info("the compilation of RAFT to int8 has failed", exc_info=True)
        remedy = "check the free memory and the package openvino; then compute this flow again"
        _log.warning("int8 is not used: its compilation has failed: %.200r (%s)", error, remedy)
        return Int8Raft()
    if raft.problem:
        remedy = f"to test int8 again, delete {cache.folder / 'int8'}"
        _log.warning("int8 is not used: %s (%s)", raft.problem, remedy)
    return raft


def _read_or_compile(weights: Any, digest: str, model: str, cache: Cache) -> Int8Raft:
    """Read the int8 version of RAFT from the disk cache, or create and cache it.

    `digest` is the hash under which the network is looked up. A newly converted network is stored
    under `digest`, and also under a hash of its encoders' weights. The second key lets finetuned
    networks with unchanged encoders reuse it. A file lock stops parallel jobs from converting the
    same weights twice.
    """

    def locate(digest: str) -> Path:
        key = hash_arrays(f"{digest} {model} {cache.code}", [])
        return cache.folder / "int8" / f"{key}.zip"

    with exclusive(locate(digest).with_suffix(".lock"), quiet=True):
        with suppress(InputError):
            return read_int8_raft(locate(digest))
        # Only the compilation needs PyTorch.
        from flowpose.flow.networks.int8.compilation import compile_raft

        raft = compile_raft(weights, model)
        # The user may delete the cache folder at any time, even during this write.
        with suppress(FileNotFoundError):
            for path in {locate(digest), locate(raft.encoders)}:
                write_int8_raft(path, raft)
        return raft
