"""The key `people`: a sequence for each person whom an earlier run has found in a video."""

import csv
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from planning.configuration import TRUTH_KEYS, Config

Entries = dict[str, dict[str, Any]]


def add_people(
    entries: Mapping[str, dict[str, Any]], config: Config
) -> tuple[Entries, dict[str, str]]:
    """Add the other people of each video. If person 1 is the sequence `my`, person 2 is `my+2`.

    A sequence that chooses its `person`, or that has no people.tsv yet, stays alone.

    Returns:
        The keys of all sequences, and the reason for each one that is left out.
    """
    sequences, left_out = Entries(), {}
    for name, entry in entries.items():
        sequences[name] = entry
        table = Path(config.folder, name, "people.tsv")
        if not table.exists() or config.settings_for(entry).person != "largest":
            continue
        with table.open(encoding="utf-8", newline="") as file:
            rows = [row for row in csv.DictReader(file, dialect="excel-tab") if row["person"]]
        numbers = [int(row["person"]) for row in rows]
        performers = [int(row["person"]) for row in rows if row.get("note") != "spectator"]
        shared = {key: value for key, value in entry.items() if key not in TRUTH_KEYS}
        for number in numbers:
            own_name = name if number == 1 else f"{name}+{number}"
            tracks = {"format": "people", "file": str(table.with_suffix(".h5")), "person": number}
            sequences.setdefault(own_name, shared | {"person": number, "tracks": tracks})
            if number <= len(config.heights):
                sequences[own_name] = sequences[own_name] | {"height": config.heights[number - 1]}
            if number not in performers:
                left_out[own_name] = "a spectator"
            elif number not in performers[: config.people]:
                left_out[own_name] = f"beyond the limit people={config.people}"
    return sequences, left_out
