"""Test by content whether the results that a run finds are current.

Snakemake goes by dates, which a restored backup or `--touch` makes wrong.
"""

import shlex
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from flowpose.errors import FlowposeError, check
from flowpose.io.storage.provenance import Stamp
from flowpose.io.storage.stamps import Stamps
from planning.given_files import HASH_CACHE


class RunStamps(Stamps):
    """The stamps of a study as a run sees them: a result of other code is outdated, too."""

    def __init__(self, study: str) -> None:
        super().__init__(Path(study), counts_code=True, cache=HASH_CACHE)
        self._prefix = f"{study}/"

    def find_first_change(self, outputs: Iterable[str]) -> Path | None:
        """Find a file that has changed since a job has made its existing outputs."""
        # The job that reads a damaged file explains that. It also has h5py, which a result without
        # a stamp needs, and which Snakemake's own environment may lack.
        with suppress(FlowposeError, ImportError):
            return next(filter(None, map(self.find_change, self._select_own(outputs))), None)
        return None

    def stamp_outputs(self, inputs: Iterable[str], sequence: str | None) -> Stamp:
        """Check that a job's inputs are current, and make the stamp of the job's outputs.

        Raises:
            InputError: An input is outdated.
        """
        names = [self._choose_stamped(name) for name in self._select_own(inputs)]
        # A config may name a result of another sequence, which no rule need be able to renew.
        traced = [name for name in names if not sequence or name.startswith(f"{sequence}/")]
        sources = {name: self.identify(name) for name in names}
        for name in traced:
            changed, path = self.find_change(name), self.study / name
            problem = f"outdated in spite of its date, because {changed} has changed"
            check(not changed, path, problem, f"run again with --forcerun {shlex.quote(str(path))}")
            sources |= self.read(name).sources
        return Stamp.from_sources(sources, sequence)

    def _select_own(self, paths: Iterable[str]) -> list[str]:
        """Name those files that are in the study's folder by their paths there."""
        return [path.removeprefix(self._prefix) for path in paths if path.startswith(self._prefix)]

    def _choose_stamped(self, name: str) -> str:
        """Replace a training's weights by its losses, whose stamp vouches for them."""
        losses = f"{name.removesuffix('.pt')}.h5"
        return losses if name.endswith(".pt") and (self.study / losses).exists() else name
