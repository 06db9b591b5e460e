"""Tell whether a stored result of a study is current, by content and never by dates.

A result's *stamp* lists every settings file and every result that it was made from, step by step
back to the inputs, each with a digest of its content. So the test also works if a file in between
has been deleted. The stamp is the first line of an HDF5 file, in the format's user block, and the
item "stamp" of table.json.

Snakemake imports this module while it plans its jobs, so the module must not import h5py.
"""

import json
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import Any

from flowpose.io.storage.atomic import wrap_read_errors
from flowpose.io.storage.hashes import digest_value, hash_file
from flowpose.io.storage.provenance import OWN_SEQUENCE, SETTINGS, Stamp
from flowpose.io.storage.versions import check_version, upgrade_inputs

TABLE = "table.json"


class Stamps:
    """The stamps of a study's results at one moment. Each file is read at most once.

    All names are paths in the study's folder, such as "walk/frames.h5".

    Args:
        study: The study's folder.
        counts_code: Whether a result of other code of flowpose is outdated, as it is for a run.
        cache: A folder for the hashes of large files, as `hash_file` takes it.
    """

    def __init__(
        self, study: Path, *, counts_code: bool = False, cache: Path | None = None
    ) -> None:
        self.study, self._counts_code, self._cache = study, counts_code, cache
        self._digests: dict[str, str] = {}

    def find_change(self, name: str) -> Path | None:
        """Find a file that has changed since a result was made, or None if the result is current.

        A missing file is no change, because users delete the flows of a finished study.

        Raises:
            FlowposeError: A file cannot be read, or a newer flowpose has written it.
        """
        stamp, path = self.read(name), self.study / name
        for source, digest in stamp.sources.items():
            if self.identify(source) not in ("", digest):
                return self.study / source
        for sibling, digest in stamp.siblings.items():
            if hash_file(path.with_name(sibling), self._cache) not in ("", digest):
                return path.with_name(sibling)
        return None

    def read(self, name: str) -> Stamp:
        """Read a result's stamp. It is empty for a file that says nothing of its sources."""
        if (stored := self.read_stored(name)) is None:
            return Stamp(self._trace_inputs(name))
        sequence = name.partition("/")[0]
        sources = {
            source.replace(OWN_SEQUENCE, sequence): self._select(digest)
            for source, digest in stored["sources"].items()
        }
        return Stamp(sources, stored["siblings"])

    def read_stored(self, name: str) -> dict[str, Any] | None:
        """Read a stamp as it is stored, or None if the file is missing or has none."""
        path = self.study / name
        if name == TABLE or name.endswith(".h5"):
            with wrap_read_errors(path), suppress(FileNotFoundError), path.open("rb") as file:
                if name == TABLE:
                    return check_version(path, json.load(file)).get("stamp")
                if (line := file.readline()).startswith(b"{"):
                    return check_version(path, json.loads(line))
        return None

    def identify(self, name: str) -> str:
        """Return the digest of a file's present content, or "" if the file is missing."""
        if name not in self._digests:
            digest = ""
            # A run may delete the file at any time.
            with wrap_read_errors(f"{self.study}/{name}"), suppress(FileNotFoundError):
                digest = self._compute_digest(name)
            self._digests[name] = self._select(digest)
        return self._digests[name]

    def _compute_digest(self, name: str) -> str:
        path = self.study / name
        if name.startswith(f"{SETTINGS}/"):
            return _digest_settings(path.read_bytes())
        if name != TABLE and (stored := self.read_stored(name)):
            # The size reveals a file that is cut off, and most edits by another program.
            return f"{stored['digest']}-{path.stat().st_size}"
        return hash_file(path, self._cache)

    def _select(self, digest: str) -> str:
        """Leave out the part of a settings file's digest that is of the code, unless it counts."""
        return digest if self._counts_code else digest.partition(" ")[0]

    def _trace_inputs(self, name: str) -> dict[str, str]:
        """Collect the sources of a file without a stamp, from the hashes that its inputs have."""
        sources, waiting = dict[str, str](), [name]
        for result in waiting:
            for source, sha256 in self.read_inputs(result).items():
                present = hash_file(self.study / source, self._cache)
                if source not in sources:
                    waiting.append(source)
                if not present or present == sha256:
                    sources.setdefault(source, self.identify(source))
                elif self._counts_code or not source.startswith(f"{SETTINGS}/code/"):
                    sources[source] = sha256
        return {source: digest for source, digest in sources.items() if digest}

    def read_inputs(self, name: str) -> dict[str, str]:
        """Read the SHA-256 hash of each input of an HDF5 file's job that is in the study."""
        if not (name.endswith(".h5") and (self.study / name).is_file()):
            return {}
        from flowpose.io.storage.hdf5 import read_record

        return upgrade_inputs(read_record(self.study / name, "inputs"), name.partition("/")[0])


@lru_cache(maxsize=2**10)
def _digest_settings(text: bytes) -> str:
    """Hash a settings file as "<settings and the user's files> <flowpose's code>"."""
    try:
        content = json.loads(text)
    except ValueError:
        return "unfinished"
    # A moved file is still the same input.
    inputs = {key: value for key, value in content.items() if key not in ("code", "paths")}
    return f"{digest_value(inputs)} {digest_value(content.get('code'))}"
