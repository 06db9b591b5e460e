"""Measurements of accuracy and speed. Run one with `python -m benchmarks.bench`."""

import sys
from pathlib import Path

# The library need not be installed. Some benchmarks use the inputs of the tests.
_FOLDERS = ("workflow/scripts", "tests/helpers", "tests/golden")
sys.path[:0] = [str(Path(__file__).parents[1] / folder) for folder in _FOLDERS]
