"""Identify the code of flowpose, because an update outdates the saved results."""

from functools import lru_cache
from importlib.metadata import distributions
from pathlib import Path

import flowpose
from flowpose.io.storage.hashes import (
    State,
    digest_value,
    hash_folder,
    list_files_below,
    read_state,
)

_LIBRARY = Path(flowpose.__file__).parent
_CODE = sorted(list_files_below(_LIBRARY))
# The versions of these packages count as part of flowpose's version. They decode the video, find
# its cuts and its flow, and run MediaPipe.
_PACKAGES = ("av", "scenedetect-headless", "opencv-python-headless", "ai-edge-litert")
# Snakemake adds its own packages to a job's path. Only the first of each name is imported.
_VERSIONS = [next((item.version for item in distributions(name=n)), None) for n in _PACKAGES]


def read_version() -> str:
    """Identify the installed flowpose by its version number and a hash of its files.

    Returns:
        A text such as "0.1.0+1a2b3c4d". The hash covers flowpose's code and bundled weights, and
        the versions of the packages that decode the video, find its cuts and its flow, and run
        MediaPipe.
    """
    return _hash_code(tuple(map(read_state, _CODE)))


@lru_cache(maxsize=1)
def _hash_code(_states: tuple[State, ...]) -> str:
    """Compute the version once for each state of the files, as every step checks it."""
    code = hash_folder(_LIBRARY, _CODE)
    return f"{flowpose.__version__}+{digest_value([code, _VERSIONS])[:8]}"


# The version at the time of the import. A run compares it with the files to notice an update.
VERSION = read_version()
