"""The record of how a result was made, which every HDF5 result file stores in its attributes."""

import platform
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from importlib.metadata import PackageNotFoundError, distribution

from flowpose.doubts import Doubt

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
    """The record of how a result file was made, stored in the file so that it can be reproduced.

    Attributes:
        stage: The name of the Snakemake rule that wrote the file.
        parameters: The settings that the rule ran with, by name.
        threads: The number of threads, which can affect the last digits of the results.
        code: A hash of the source code that the rule ran.
        inputs: The SHA-256 hash of each input file, by path.
        software: The versions of Python and of the numerical packages, by name.
        doubts: The known reasons why the result may be wrong, including those of its inputs. The
            list may grow while the result is written.
    """

    stage: str
    parameters: Mapping[str, object]
    threads: int
    code: str
    inputs: Mapping[str, str]
    software: Mapping[str, str] = field(default_factory=dict)
    doubts: Sequence[Doubt] = ()


def get_software_versions() -> dict[str, str]:
    """Look up the versions of Python and of the installed packages that can affect the results.

    Returns:
        The version strings by name, such as `{"python": "3.12.3", "numpy": "2.1.0"}`. Packages that
        are not installed are left out.
    """
    versions = {"python": platform.python_version()}
    for package in _PACKAGES:
        with suppress(PackageNotFoundError):
            installed = distribution(package)
            # `installed.version` parses the whole description, which every job would wait for.
            line = re.search(r"^Version: (\S+)", installed.read_text("METADATA") or "", re.M)
            versions[package] = line[1] if line else installed.version
    return versions
