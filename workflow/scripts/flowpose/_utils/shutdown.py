"""End a process that flowpose owns without Python's last search for garbage."""

import gc
import os
import sys


def skip_last_collection() -> None:
    """Spare the end of the process half a second. Pass this function to `atexit.register`.

    Triton, which torchvision imports, would then list its objects as leaked. So whatever is
    written to standard error afterwards is discarded.
    """
    gc.freeze()
    if "triton" in sys.modules:
        sys.stderr.flush()
        os.dup2(os.open(os.devnull, os.O_WRONLY), 2)
