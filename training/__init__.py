"""The training of the networks that ship. Run one with `python -m training.train_lifter`."""

import sys
from pathlib import Path

# The library need not be installed.
sys.path.insert(0, str(Path(__file__).parents[1] / "workflow/scripts"))
