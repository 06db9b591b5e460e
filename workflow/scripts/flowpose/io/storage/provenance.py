"""How a result was made. Each HDF5 file has this in its attributes."""

import platform
import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from importlib.metadata import PackageNotFoundError, distribution

# The packages whose versions can change results.
_PACKAGES = (
    "torch",
    "torchvision",
    "openvino",
    "numpy",
    "scipy",
    "av",
    "h5py",
    "opencv-python-headless",
    "pillow",
)


@dataclass(frozen=True)
class Provenance:
    """How a file was made.

    Attributes:
        stage: The name of the rule.
        threads: The number of threads, on which the last digits of results depend.
        code: A digest of the code.
        inputs: The SHA-256 of each input file, by path.
        software: The versions of Python and of the packages.
    """

    stage: str
    parameters: Mapping[str, object]
    threads: int
    code: str
    inputs: Mapping[str, str]
    software: Mapping[str, str] = field(default_factory=dict)


def get_software_versions() -> dict[str, str]:
    """Look up the versions of Python and of the numerical packages that are installed."""
    versions = {"python": platform.python_version()}
    for package in _PACKAGES:
        with suppress(PackageNotFoundError):
            installed = distribution(package)
            # `installed.version` parses the whole description, which every job would wait for.
            line = re.search(r"^Version: (\S+)", installed.read_text("METADATA") or "", re.M)
            versions[package] = line[1] if line else installed.version
    return versions
