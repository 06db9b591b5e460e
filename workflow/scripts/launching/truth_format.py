"""Tell the format of the labels that the option `--truth` names, before any job reads them."""

import glob
import re
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path
from zipfile import BadZipFile

from flowpose.errors import check
from flowpose.formats import FORMATS

# The array by which an npz file shows its format.
_NPZ_FORMATS = {"joints_world_mm": "multiview", "positions_3d": "human36m", "joints": "npz"}


def choose_format(pattern: str, given: Collection[str]) -> str:
    """Name the format of the labels at a path such as `labels/{sequence}.npz`.

    Args:
        pattern: The path, with any placeholders.
        given: The further keys of `truth` that the command line has.

    Raises:
        InputError: The files have several formats, or their format needs a further key.
    """
    paths = glob.glob(re.sub(r"\{\w+\}", "*", glob.escape(pattern)))  # noqa: PTH207
    found = [item for path in paths if (item := _inspect(Path(path)))]
    names = sorted({name for name, _ in found}) or ["npz"]
    problem = f"the files have several formats: {', '.join(names)}"
    check(len(names) == 1, pattern, problem, "give each sequence its own truth, under `sequences`")
    missing = sorted(f"truth.{key}" for key in {k for _, keys in found for k in keys} - set(given))
    problem = f"these labels have the format {names[0]}, and need {' and '.join(missing)}"
    check(not missing, pattern, problem, f"add --config {'=... '.join(missing)}=...")
    return names[0]


def _inspect(path: Path) -> tuple[str, set[str]] | None:
    """Return a file's format with the keys that it needs. The job reports an unreadable file."""
    # This import is slow, and only the first call with labels needs it.
    import numpy as np

    name, needed = "3dpw", set[str]()
    with suppress(OSError, ValueError, EOFError, BadZipFile, KeyError, StopIteration, TypeError):
        if path.suffix.lower() == ".json":
            name = "opencap" if b'"bodies"' in path.read_bytes() else "coco"
        elif path.suffix.lower() != ".pkl":
            with np.load(path, allow_pickle=False) as arrays:
                name = next(name for array, name in _NPZ_FORMATS.items() if array in arrays)
                needed = {"camera"} if name == "multiview" and arrays["cameras"].size > 1 else set()
        return name, needed | set(FORMATS["truth"][name].required) - {"file"}
    return None
