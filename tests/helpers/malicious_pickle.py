"""An object with which tests verify that readers run no code from pickles."""

import os
from pathlib import Path


class Command:
    """Runs a command when it is unpickled."""

    def __init__(self, path: Path) -> None:
        self.path = path

    def __reduce__(self):
        return os.system, (f"touch {self.path}",)
