"""Rendered scenes with the true flow and the true joints; see README.md."""

import sys
from pathlib import Path

# `make scenes` installs the body model there.
sys.path.append(str(Path(sys.prefix, "scenes")))
