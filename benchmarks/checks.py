"""Types and functions that all parts of gpu_check.py use."""

from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).parents[1]
DOWNLOADS = ROOT / "resources" / "downloads"
# The downloads of the demo that the part `demo` needs.
DEMO_VIDEO = DOWNLOADS / "pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam04.mp4"
DEMO_WEIGHTS = DOWNLOADS / "raft-sintel/raft-sintel.pth"


class Check(NamedTuple):
    """A row of the table of results.

    Attributes:
        what: name of the quantity.
        measured: its value, with the unit.
        expected: the value that it should have.
        ok: whether it has this value; None if there is no expected value.
    """

    what: str
    measured: str
    expected: str = ""
    ok: bool | None = None


class LeftOutError(Exception):
    """A part cannot run on this machine. The message says what is missing."""


def missing_for_demo() -> list[Path]:
    return [path for path in (DEMO_VIDEO, DEMO_WEIGHTS) if not path.is_file()]


def percent(ours: float, theirs: float, unit: str, allowed: float, what: str) -> Check:
    """Check that a value on the GPU differs from that on the CPU by at most `allowed` percent."""
    apart = 100 * (ours / theirs - 1)
    measured = f"{ours:.4f} {unit}, CPU {theirs:.4f} ({apart:+.3f} %)"
    return Check(what, measured, f"within {allowed} %", bool(abs(apart) <= allowed))
