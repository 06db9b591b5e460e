"""The record of how a result was made, which every HDF5 result file stores in its attributes."""

import hashlib
import json
import platform
import re
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from importlib.metadata import PackageNotFoundError, distribution
from io import FileIO
from pathlib import Path

from flowpose.doubts import Doubt
from flowpose.io.storage.hashes import digest_value, hash_file
from flowpose.io.storage.versions import VERSION_ITEM

SETTINGS = ".settings"
# A stored stamp has this in place of its sequence's name, so that the folder can be renamed.
OWN_SEQUENCE = "{sequence}"
# HDF5 allows this size for a user block, and any larger power of 2.
_MIN_BLOCK_BYTES = 512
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
class Stamp:
    """What a study's result was made from. The module `stamps` tells whether that has changed.

    Attributes:
        sources: The digest of each such file, by its path in the study's folder.
        siblings: The SHA-256 hash of each further output of the result's job that has no stamp of
            its own, such as the weights beside a training's losses, by the file's name.
    """

    sources: Mapping[str, str] = field(default_factory=dict)
    siblings: Mapping[str, str] = field(default_factory=dict)

    @classmethod
    def from_sources(cls, sources: Mapping[str, str], sequence: str | None) -> "Stamp":
        """Make the stamp to store with a new result of a sequence, or of the whole study."""

        def hide_sequence(name: str) -> str:
            prefix = f"{SETTINGS}/sequences/" if name.startswith(f"{SETTINGS}/") else ""
            is_own = name.startswith(f"{prefix}{sequence}/")
            return (
                prefix + OWN_SEQUENCE + name.removeprefix(f"{prefix}{sequence}") if is_own else name
            )

        return cls({hide_sequence(k) if sequence else k: x for k, x in sorted(sources.items())})

    def with_siblings(self, paths: Iterable[str]) -> "Stamp":
        """Return a copy that also vouches for these finished files in the result's own folder."""
        return replace(self, siblings={Path(path).name: hash_file(path) for path in paths})

    def count_bytes(self) -> int:
        """Return the size of the user block that an HDF5 file needs for this stamp."""
        return max(_MIN_BLOCK_BYTES, 1 << len(self._format(digest_value(""))).bit_length())

    def write(self, stream: FileIO) -> None:
        """Write the stamp and a digest of the content into the user block of a whole HDF5 file."""
        stream.seek(0)
        digest = hashlib.file_digest(stream, "sha256").hexdigest()
        stream.seek(0)
        stream.write(self._format(digest_value(digest)))

    def _format(self, digest: str) -> bytes:
        return f"{json.dumps(VERSION_ITEM | {'digest': digest} | vars(self))}\n".encode()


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
        stamp: In a study, the files from which the result was made, directly or not.
    """

    stage: str
    parameters: Mapping[str, object]
    threads: int
    code: str
    inputs: Mapping[str, str]
    software: Mapping[str, str] = field(default_factory=dict)
    doubts: Sequence[Doubt] = ()
    stamp: Stamp = field(default_factory=Stamp)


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
