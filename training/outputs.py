"""Where the training programs write their weights: among the results, and never in the library."""

import argparse
from pathlib import Path

from flowpose.home import LIBRARY

FOLDER = Path("results/training")


def add_output_option(parser: argparse.ArgumentParser, name: str) -> None:
    """Add the option --output, whose default is the file of this name in `FOLDER`."""
    default = str(FOLDER / name)
    parser.add_argument("--output", type=_prepare, default=default, help=f"by default, {default}")


def _prepare(text: str) -> Path:
    """Create an output's folder before the training, so that a wrong path costs no time."""
    path = Path(text)
    if path.resolve().is_relative_to(LIBRARY.resolve()):
        remedy = "write to another folder, and copy the weights once you have compared them"
        raise argparse.ArgumentTypeError(f"{path}: among flowpose's own files ({remedy})")
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise argparse.ArgumentTypeError(f"{path.parent}: {error.strerror}") from error
    return path
