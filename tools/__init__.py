"""The programs that write parts of the docs. Run one with `python -m tools.generate`."""

import sys
from pathlib import Path

ROOT = Path(__file__).parents[1]
# The library need not be installed.
sys.path.insert(0, str(ROOT / "workflow/scripts"))
