"""Whether the scores of a table come from the present settings, code and files.

Dates decide what runs, but `--touch`, copies and backups can make them wrong. So the records of the
results are followed from each file of scores down to the settings files.
"""

import csv
import json
import shlex
from collections.abc import Collection, Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Any

from flowpose.errors import InputError
from flowpose.io.storage.atomic import sha256
from planning.given_files import digest_file
from planning.records import Record, find_owner, read_provenance, read_record

# The tables of the last run are copied to the top of the results.
COPIED_TABLES = "table.csv", "table.md", "sequences.csv"
# These are in the folder of the dataset: the settings files that the last table has passed with,
# and the results to delete if it has not passed.
_CHECKED, _OUTDATED = ".checked.json", "outdated.txt"
# A larger result is compared by its size, unless a later job has read other content from it.
_MAX_HASHED_BYTES = 10**6
_MAX_NAMED = 10


def check_scores(
    config: Mapping[str, Any], scores: Collection[str], own_settings: Collection[str] = ()
) -> list[str]:
    """Check the files of scores for a table. With `allow_outdated`, any results pass.

    Args:
        own_settings: The settings files of the table itself. It is written again if they change.

    Returns:
        The warnings about the inputs of these scores that do not fit their video.

    Raises:
        InputError: A result is outdated. The message names it, and says how to repeat it.
    """
    dataset = config["folder"]
    checked, listing = Path(dataset, _CHECKED), Path(dataset, _OUTDATED)
    checked.unlink(missing_ok=True)
    listing.unlink(missing_ok=True)
    # No rule can repeat the people.h5 of a sequence that has left the config.
    owners = {find_owner(dataset, path) for path in scores} | {"labels"}
    search = _Search(dataset, owners)
    for path in scores:
        search.visit(path)
    if config["allow_outdated"]:
        return search.list_misfits()
    if outdated := search.list_outdated():
        listing.write_text("".join(f"{shlex.quote(path)}\n" for path in outdated), "utf-8")
        _delete_copy(config)
        raise InputError(_describe(search.causes, len(outdated), listing))
    digests = search.settings | {path: sha256(path) for path in own_settings}
    settings = {path.removeprefix(f"{dataset}/"): sha for path, sha in digests.items()}
    checked.write_text(json.dumps(settings))
    return search.list_misfits()


def _delete_copy(config: Mapping[str, Any]) -> None:
    """Delete the tables at the top of the results, if they are older ones of this dataset."""
    copy = Path(config["folder"]).with_name("table.csv")
    with suppress(OSError), copy.open(encoding="utf-8", newline="") as file:
        is_own = next(csv.DictReader(file), {}).get("dataset") == Path(config["folder"]).name
        for name in COPIED_TABLES if is_own else ():
            copy.with_name(name).unlink(missing_ok=True)


def has_unchecked_settings(dataset: str) -> bool:
    """Tell whether settings have changed since the table was checked. `--touch` hides that."""
    try:
        digests = json.loads(Path(dataset, _CHECKED).read_bytes())
        return any(sha256(Path(dataset, path)) != digest for path, digest in digests.items())
    except (OSError, ValueError):
        return Path(dataset, _CHECKED).exists()


class _Search:
    """A search for outdated results among some files and all that they were made from.

    Args:
        dataset: The folder of the dataset's results.
        owners: The folders in it whose results can be made again.

    Attributes:
        causes: The reason for each file that is outdated by itself, by its path.
        settings: The SHA-256 of each settings file on the way, by its path.
    """

    def __init__(self, dataset: str, owners: Collection[str]) -> None:
        self._dataset, self._owners = dataset, owners
        self.causes: dict[str, str] = {}
        self.settings: dict[str, str] = {}
        self._visited: dict[str, Record] = {}
        self._given = set[str]()
        self._find_record = cache(self._read_record)

    def visit(self, path: str) -> None:
        """Compare a result with its record, and the inputs in that record with the present ones."""
        if path in self._visited or not (record := self._find_record(path)):
            return
        self._visited[path] = record
        self._compare_content(path, record, is_suspect=False)
        # The settings files come first, as they say which other inputs they stand for.
        for name in sorted(record.inputs, key=lambda name: "/.settings/" not in name):
            if not self._is_same(name, record.inputs[name]):
                self.causes.setdefault(path, f"made from another version of {name}")
            self.visit(name)

    def list_outdated(self) -> list[str]:
        """List the existing files that are outdated, or that were made from outdated ones."""
        outdated, frontier = set[str](), set(self.causes)
        while frontier := frontier - outdated:
            outdated |= frontier
            frontier = {
                path
                for path, record in self._visited.items()
                if not frontier.isdisjoint(record.inputs)
            }
        return sorted(path for path in outdated if Path(path).exists())

    def list_misfits(self) -> list[str]:
        """List the warnings in the records on the way, each once."""
        return sorted(
            {
                f"Warning for {find_owner(self._dataset, path)}: {misfit}"
                for path, record in self._visited.items()
                for misfit in record.misfits
            }
        )

    def _read_record(self, path: str) -> Record | None:
        if find_owner(self._dataset, path) not in self._owners:
            return None
        return read_record(self._dataset, path) or read_provenance(self._dataset, path)

    def _is_same(self, path: str, digest: str) -> bool:
        """Tell whether an input that had this SHA-256 is the present one."""
        if path.startswith(f"{self._dataset}/.settings/"):
            return digest == self._digest_settings(path)
        if (record := self._find_record(path)) and record.sha256:
            if digest != record.sha256:
                self._compare_content(path, record, is_suspect=True)
            return digest == record.sha256
        # A file whose digest is in a settings file may have been moved. A download may be deleted.
        return digest in self._given or digest_file(path) in (digest, None)

    def _compare_content(self, path: str, record: Record, *, is_suspect: bool) -> None:
        """Note a result that has been replaced. One that has been deleted is still valid."""
        if not Path(path).is_file():
            return
        is_hashed = is_suspect or record.size <= _MAX_HASHED_BYTES
        is_same = Path(path).stat().st_size == record.size
        if not is_same or (is_hashed and digest_file(path) != record.sha256):
            self.causes[path] = "not the file that its job has written"

    def _digest_settings(self, path: str) -> str | None:
        """Get the SHA-256 of a settings file, or None. Note the user's files that it stands for."""
        if path not in self.settings and Path(path).exists():
            self.settings[path] = sha256(path)
            files = json.loads(Path(path).read_bytes())["files"].values()
            self._given.update(file["sha256"] for file in files if "sha256" in file)
        return self.settings.get(path)


def _describe(causes: Mapping[str, str], n_outdated: int, listing: Path) -> str:
    """Name the first outdated files, and the command that repeats all of them."""
    lines = [f"    {path}: {reason}" for path, reason in sorted(causes.items())[:_MAX_NAMED]]
    if len(causes) > _MAX_NAMED:
        lines.append(f"    and {len(causes) - _MAX_NAMED} more")
    return "\n".join(
        [
            "no table is written, because some scores do not come from the present inputs:",
            *lines,
            "If the changes cannot have affected them, set allow_outdated: true.",
            f"{listing} lists the {n_outdated} files to repeat. Delete them with this command, "
            "and then run your command again:",
            f"    xargs rm -f < {shlex.quote(str(listing))}",
        ]
    )
