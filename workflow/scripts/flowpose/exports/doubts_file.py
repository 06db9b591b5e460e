"""Keep a pose's doubts in a text file beside an export whose format has no place for text."""

from collections.abc import Iterable
from pathlib import Path

from flowpose.doubts import Doubt
from flowpose.io.storage.atomic import write_text


def locate_doubts(export: Path | str) -> Path:
    """Return the path of the doubts of an export, such as pose.trc.doubts.txt for pose.trc."""
    return Path(f"{export}.doubts.txt")


def format_doubts(doubts: Iterable[Doubt]) -> list[str]:
    """Write each doubt as one line, "kind: warning"."""
    return [" ".join(f"{doubt.kind}: {doubt.message}".split()) for doubt in doubts]


def write_doubts(export: Path | str, doubts: Iterable[Doubt]) -> None:
    """Write the doubts of an export, or delete those of an earlier export if there are none."""
    if lines := format_doubts(doubts):
        write_text(locate_doubts(export), "".join(f"{line}\n" for line in lines))
    else:
        locate_doubts(export).unlink(missing_ok=True)
