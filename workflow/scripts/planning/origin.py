"""The origin of a result: the given files, the settings and the code of all jobs that led to it.

Unlike the result's content, it is the same on every machine. So it names the checkpoints.
"""

from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any, NamedTuple

from planning.code_digest import digest_value, digest_without_messages

# These modules only deal with hardware, caches and logs.
_IGNORED_MODULES = {
    "flowpose/_utils/devices.py",
    "flowpose/_utils/memory.py",
    "flowpose/flow/networks/disk_cache.py",
    "flowpose/flow/networks/int8/cache.py",
    "flowpose/flow/networks/int8/compiled.py",
    "flowpose/paper/training/checkpoints.py",
    "flowpose/paper/training/loss_log.py",
}


class Origin(NamedTuple):
    """Two digests. They are kept apart, so that a user can accept the trainings of other code.

    Attributes:
        data: That of the given files and the settings.
        code: That of the code.
    """

    data: str
    code: str = ""


def join_origins(inputs: Iterable[tuple[str, Origin]]) -> Origin:
    """Compute the origin of a job's outputs from the name and the origin of each input."""
    inputs = sorted(inputs)
    return Origin(
        data=digest_value([(name, origin.data) for name, origin in inputs]),
        code=digest_value([origin.code for _, origin in inputs]),
    )


def digest_settings(content: Mapping[str, Any]) -> Origin:
    """Hash the content of a settings file. The files that it names are inputs of their own."""
    values = content["values"]
    if content["network"]:
        # A user's model may be moved.
        values = values | {"model": Path(values["model"]).name, "files": []}
    code = [digest_algorithm(content["code"]), list(content["network"].values())]
    return Origin(digest_value(values), digest_value(code))


def digest_algorithm(code: Mapping[str, str]) -> dict[str, str]:
    """Reduce the digests of a job's code to what can change its numbers.

    Messages cannot. The file of the rule has the time limits, so only its choice of inputs counts.
    """
    return {
        name: digest_without_messages(name) if name.endswith(".py") else digest
        for name, digest in code.items()
        if name not in _IGNORED_MODULES and not name.endswith(".smk")
    }
