"""Notes of the Python files that a user's network has run, however it has loaded them.

A note has the path of a file, and its content when it first ran. So a later plan sees every edit.
"""

import hashlib
import os
import sys
from collections.abc import Collection
from contextlib import suppress
from importlib.util import source_from_cache
from pathlib import Path

# Python's own modules, and flowpose with its scripts.
_OTHERS = (Path(os.__file__).resolve().parent, Path(__file__).resolve().parents[2])


def start_notes(results: str, network: str, known: Collection[str]) -> set[Path]:
    """From now on, note each file of the user's that this process runs.

    Args:
        results: The folder of the data set, in which the notes are written.
        network: The file of `flow.model`. Paths are relative to its folder, so both can be moved.
        known: The files of the network that the plan knows already.

    Returns:
        The other files that have run. The set grows while the process runs.
    """
    noted: set[Path] = set()
    base, skipped = Path(network).resolve().parent, set(map(os.path.realpath, known))

    def note(event: str, arguments: tuple) -> None:
        if event == "exec":
            name = getattr(arguments[0], "co_filename", "")
        else:
            # Such as exec(open("model.py").read()).
            name = str(arguments[0]) if event == "open" else ""
        if name.endswith(".pyc"):
            _refuse_bytecode(name)
        if not name.endswith(".py") or (name := os.path.realpath(name)) in skipped:
            return
        skipped.add(name)
        # PyTorch generates this module in a temporary folder.
        if _is_users(file := Path(name)) and "_remote_module" not in file.name:
            noted.add(file)
            relative = os.fsencode(os.path.relpath(file, base))
            path = _locate(results, network) / hashlib.sha256(relative).hexdigest()[:16]
            if not path.exists():
                path.parent.mkdir(parents=True, exist_ok=True)
                # Other jobs may write the same note at the same time.
                draft = path.with_name(f".{path.name}.{os.getpid()}")
                draft.write_bytes(relative + b"\n" + file.read_bytes())
                draft.replace(path)

    sys.addaudithook(note)
    return noted


def read_notes(results: str, network: str) -> dict[Path, bytes]:
    """Read the content that `start_notes` has noted for each file."""
    base = Path(network).resolve().parent
    notes = (path.read_bytes().partition(b"\n") for path in _locate(results, network).glob("[!.]*"))
    return {(base / os.fsdecode(name)).resolve(): content for name, _, content in notes}


def _locate(results: str, network: str) -> Path:
    return Path(results, ".records", f"files of {Path(network).name}")


def _refuse_bytecode(path: str) -> None:
    """Make Python compile a user's file anew. It would miss an edit that keeps size and date."""
    with suppress(ValueError):
        if _is_users(Path(source_from_cache(path)).resolve()):
            raise FileNotFoundError(path)


def _is_users(file: Path) -> bool:
    """Whether a file exists, and belongs to neither Python, flowpose nor an installed package."""
    is_installed = {"site-packages", "dist-packages", ".snakemake"} & set(file.parts)
    return file.is_file() and not (is_installed or any(map(file.is_relative_to, _OTHERS)))
