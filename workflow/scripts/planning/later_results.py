"""Keeps a result out of date even if the newer input that shows this is deleted.

Users delete flows to free the disk. Snakemake then has no date to compare, and would take the
scores of an earlier flow for current. So a job backdates all that was made from its old outputs.
"""

import json
import os
from collections.abc import Collection, Mapping
from contextlib import suppress
from pathlib import Path

from planning.given_files import digest_file

# A time in 2001, s. Every settings file is newer.
_LONG_AGO = 10**9


def note_inputs(log: Path, inputs: Mapping[str, str], outputs: Collection[str]) -> None:
    """Write the SHA-256 of a job's inputs, and the paths of its outputs, beside its log."""
    # A full disk is reported for the output.
    with suppress(OSError):
        log.with_name(f".{log.stem}.json").write_text(json.dumps([inputs, list(outputs)]))


def backdate_later_results(log: Path, outputs: Collection[str]) -> None:
    """Backdate the results that come from other versions of a job's outputs, directly or not."""
    jobs = []
    for note in log.parent.rglob(".*.json"):
        # A job that is just writing its note does not wait for this one.
        with suppress(OSError, ValueError):
            jobs.append(json.loads(note.read_bytes()))
    used = {path for inputs, _ in jobs for path in outputs if path in inputs}
    digests = {path: digest_file(path) for path in used}
    frontier, outdated = set[str](), set[str]()
    for inputs, made in jobs:
        if any(inputs[path] != digests[path] for path in used & inputs.keys()):
            frontier.update(made)
    while frontier := frontier - outdated:
        outdated |= frontier
        frontier = {path for inputs, made in jobs if frontier & inputs.keys() for path in made}
    for path in outdated:
        with suppress(OSError):
            os.utime(path, (_LONG_AGO, _LONG_AGO))
