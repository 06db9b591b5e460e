"""Order the files of a video's frames by their names, and notice a missing frame.

A name may hold a counter (`f7.png`), a time (`1600000000.05.png`, `2024-03-05_12-30-59.967.png`),
and a hash. One name alone is ambiguous: `1.10` follows `1.9` as a counter, but precedes it as a
time. So all names of a folder are read in the way that spaces them most evenly.

Snakemake imports this module while it plans the jobs, so it must not import third-party packages.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from datetime import date, timedelta
from decimal import Decimal
from itertools import pairwise
from pathlib import Path
from statistics import median_low, mode
from typing import NamedTuple

from flowpose.errors import Message

# A time of day is recognised by a date before it, or by its separators.
_DATE = r"(?P<year>(?:19|20)\d\d)\D?(?P<month>0[1-9]|1[0-2])\D?(?P<day>[0-3]\d)\D{0,4}"
_TIME = r"(?P<hour>[0-2]\d)\D?(?P<minute>[0-5]\d)\D?(?P<second>[0-5]\d)"
_CLOCK = re.compile(rf"(?<!\d)(?:{_DATE}|(?=\d\d\D\d\d\D\d\d(?!\d))){_TIME}(?P<rest>\d*)")
# A UUID, or letters and digits.
_WORD = re.compile(r"([\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|[\da-z]+)")
_MIN_HASH_LENGTH = 6


class _Order(NamedTuple):
    """Files in one possible order, and the pairs of neighbours that are not one frame apart."""

    files: list[Path]
    breaks: list[tuple[Path, Path]]


class _Name(NamedTuple):
    """The numbers in a file's name, and the texts before, between and after them."""

    texts: list[str]
    numbers: list[Decimal]


def sort_frames(files: Iterable[Path]) -> list[Path]:
    """Sort the images, flows or masks of a video by the counter or the time in their names."""
    return _find_order(list(files)).files


def find_break(images: Sequence[Path]) -> Message:
    """Find the first irregularity in the names of a video's images, such as a missing frame.

    Regular names have the same text, apart from a hash, and a counter or a time that grows in about
    equal steps, as in `f5.png`, `f10.png`, `f15.png`. If several numbers in a name change, the
    first one counts.

    Returns:
        A text for a message, such as "its images are not numbered evenly: f7.png follows f5.png".
        It is empty if the names are regular.
    """
    for first, second in _find_order(images).breaks:
        return f"its images are not numbered evenly: {second.name} follows {first.name}"
    return ""


def find_gap(files: Sequence[Path]) -> Message:
    """Find where the numbers in the names of a video's files show a missing or a stray file.

    Returns:
        A text for a message, such as "f7.png follows f5.png". It is empty if the names are regular,
        as `find_break` defines it, or if none of them has a number.
    """
    if any(re.search(r"\d", file.stem) for file in files):
        for first, second in _find_order(files).breaks:
            return f"{second.name} follows {first.name}"
    return ""


def read_counter(files: Sequence[Path]) -> list[int]:
    """Read the counter in the names of sorted files: the first number that is not the same in all.

    Returns:
        The counter of each file. The list is empty if the names differ in their text, or if that
        number does not rise from each file to the next.
    """
    names = [_split(stem, r"\d+") for stem in _drop_hashes([file.stem.lower() for file in files])]
    if any(name.texts != names[0].texts for name in names):
        return []
    columns = zip(*(name.numbers for name in names), strict=True)
    counter = next((column for column in columns if len(set(column)) > 1), ())
    return list(map(int, counter)) if all(a < b for a, b in pairwise(counter)) else []


def natural_sort_key(path: Path) -> tuple[list[int | str], str]:
    """Make a sort key that orders file names by their numbers, so "9.png" precedes "10.png"."""
    # Text and numbers alternate, so Python never compares one with the other.
    tokens = re.split(r"(\d+)", path.name.lower())
    return [int(token) if n % 2 else token for n, token in enumerate(tokens)], path.name


def _find_order(files: Sequence[Path]) -> _Order:
    """Sort files by the first reading of their names that leaves the fewest breaks."""
    files, orders = sorted(files, key=natural_sort_key), []
    for names in _read_names(_drop_hashes([file.stem.lower() for file in files])):
        # Names that differ in their text keep their natural order.
        is_one_series = all(name.texts == names[0].texts for name in names)
        rows = list(zip(names, files, strict=True))
        if is_one_series:
            rows.sort(key=lambda row: row[0].numbers)
        breaks = _find_breaks([name for name, _ in rows])
        ordered = [file for _, file in rows]
        orders.append(_Order(ordered, [(ordered[n], ordered[n + 1]) for n in breaks]))
        if not breaks:
            break
    return min(orders, key=lambda order: len(order.breaks))


def _read_names(stems: Sequence[str]) -> Iterator[list[_Name]]:
    """Yield the possible readings of the names of a folder's files."""
    timed = [_CLOCK.sub(_convert_to_seconds, stem) for stem in stems]
    # Decimal numbers: 1.05 precedes 1.1.
    yield [_split(stem, r"\d+(?:[.,]\d+)?") for stem in timed]
    # Whole numbers: 1.9 precedes 1.10.
    yield [_split(stem, r"\d+") for stem in stems]
    # Seconds, and a count of their parts: 1_33 is 1.033 if another name has 1_967.
    pair = re.compile(r"(\d+)[-_.:](\d+)(?=\D*$)")
    width = max((len(match[2]) for match in map(pair.search, timed) if match), default=0)
    padded = (pair.sub(lambda match: f"{match[1]}.{match[2].zfill(width)}", s) for s in timed)
    yield [_split(stem, r"\d+(?:\.\d+)?") for stem in padded]
    # A counter after a time that is too coarse to tell the frames apart.
    yield [_split(_CLOCK.sub("", stem), r"\d+") for stem in stems]


def _split(stem: str, number: str) -> _Name:
    """Split a name at the matches of the regular expression `number`."""
    parts = re.split(f"({number})", stem)
    return _Name(parts[::2], [Decimal(part.replace(",", ".")) for part in parts[1::2]])


def _convert_to_seconds(clock: re.Match[str]) -> str:
    """Rewrite a match of `_CLOCK` as a number of seconds."""
    year, month, day, hour, minute, second = (int(part or 1) for part in clock.groups()[:6])
    # Unlike a date, a sum is defined for digits that only look like one, such as 30 February.
    days = (date(year, month, 1) + timedelta(day)).toordinal()
    seconds = ((days * 24 + hour) * 60 + minute) * 60 + second
    return f"{seconds}.{clock['rest']}".rstrip(".")


def _drop_hashes(stems: Sequence[str]) -> list[str]:
    """Remove each word of the names whose letters and digits are mixed anew in most of them."""
    names = [_WORD.split(stem) for stem in stems]
    for n, words in enumerate(zip(*names, strict=False)):
        if len(words[0]) < _MIN_HASH_LENGTH or len(set(map(len, words))) > 1:
            continue
        shapes = {re.sub(r"\d", "0", word) for word in words}
        if len(shapes) > max(1, len(words) / 2) and any("0" in shape for shape in shapes):
            for name in names:
                name[n] = ""
    return ["".join(name) for name in names]


def _find_breaks(names: Sequence[_Name]) -> list[int]:
    """List each n for which the names n and n + 1 are not one frame apart."""
    steps = [_find_step(*pair) for pair in pairwise(names)]
    if not any(steps):
        return list(range(len(steps)))
    position = mode(step[0] for step in steps if step)
    usual = median_low(step[1] for step in steps if step and step[0] == position)
    # The times of a real camera jitter, so a step may be off by less than half a frame.
    errors = [float(s[1] / usual) - 1 if s and s[0] == position else float("inf") for s in steps]
    # After a late frame, the next one is on time again. After a missing frame, all are shifted.
    around = zip([0.0, *errors], errors, [*errors[1:], 0.0], strict=False)
    return [
        n
        for n, (before, error, after) in enumerate(around)
        if min(abs(error), abs(before + error), abs(error + after)) >= 0.5
    ]


def _find_step(first: _Name, second: _Name) -> tuple[int, Decimal] | None:
    """Find which number differs first between two names, and by how much.

    Returns:
        The position of that number among the numbers in the name, and its increase. For "cam1_10"
        and "cam1_15", this is (1, 5). None if the names differ in their text, or in no number.
    """
    if first.texts != second.texts:
        return None
    changes = (b - a for a, b in zip(first.numbers, second.numbers, strict=True))
    return next(((n, change) for n, change in enumerate(changes) if change), None)
