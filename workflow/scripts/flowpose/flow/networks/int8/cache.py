"""The disk cache of RAFT's conversions to int8, so that all jobs share one conversion.

The conversion is not a Snakemake rule. Such a rule would have to run for jobs on a GPU too, which
do not need it. Otherwise the inputs of a flow would depend on the device, and a change of device
would make the flow outdated.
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
    """Get RAFT in 8-bit integers from the disk cache, and convert it first if necessary.

    If int8 cannot be used, a warning gives the reason, and the caller should run RAFT in PyTorch. A
    verdict that int8 is too inaccurate or too slow is cached. An exception during the conversion is
    not, because its cause, such as a lack of memory, may be temporary.

    Args:
        weights: A checkpoint file of RAFT, or the PyTorch module.
        model: The architecture, "raft_large" or "raft_small".
        cache: The location of the disk cache.
        encoders: The result of `hash_encoders`, which is required if `weights` is a module. Any
            cached conversion with these encoders is then returned, even if its other sub-networks
            have different weights.

    Returns:
        The converted RAFT. Its field `parts` is empty if int8 cannot be used.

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
    """Read RAFT's int8 conversion from the cache, or convert it and store the result there.

    `digest` is the hash of the checkpoint file or of the encoders, by which the entry is found. A
    new result is also stored under the hash of its encoders, so that finetuned networks with the
    same encoders find it. A lock keeps parallel jobs from converting the same weights.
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
