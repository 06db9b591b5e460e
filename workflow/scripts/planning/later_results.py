"""Keeps a result out of date even if the newer input that shows this is deleted.

Users delete flows to free the disk. Snakemake then has no date to compare, and would take the
scores of an earlier flow for current. So a job backdates all that was made from its old outputs.
"""

import os
from collections.abc import Collection
from contextlib import suppress

from planning.given_files import digest_file
from planning.records import list_records

# A time in 2001, s. Every settings file is newer.
_LONG_AGO = 10**9


def backdate_later_results(dataset: str, sequence: str, outputs: Collection[str]) -> None:
    """Backdate the results that come from other versions of a job's outputs, directly or not."""
    inputs_of = {path: record.inputs for path, record in list_records(dataset, sequence)}
    used = {path for inputs in inputs_of.values() for path in outputs if path in inputs}
    digests = {path: digest_file(path) for path in used}
    frontier, outdated = set[str](), set[str]()
    for result, inputs in inputs_of.items():
        if any(inputs[path] != digests[path] for path in used & inputs.keys()):
            frontier.add(result)
    while frontier := frontier - outdated:
        outdated |= frontier
        frontier = {result for result, inputs in inputs_of.items() if frontier & inputs.keys()}
    for path in outdated:
        with suppress(OSError):
            os.utime(path, (_LONG_AGO, _LONG_AGO))
