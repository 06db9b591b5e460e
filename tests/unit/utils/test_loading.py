"""A worker keeps its networks open until its process ends."""

import subprocess
import sys

from planning.code_digest import SCRIPTS

# PyTorch imports modules when its settings are restored, which fails once Python shuts down.
WORKER = """
from contextlib import contextmanager
from flowpose._utils.loading import keep_networks, open_once

@contextmanager
def open_network():
    try:
        yield "network"
    finally:
        import colorsys
        print("closed")

keep_networks(version=1)
with open_once("key", open_network()) as network:
    print(network)
print("kept")
"""


def test_kept_networks_are_closed_before_python_shuts_down():
    command = [sys.executable, "-c", WORKER]
    process = subprocess.run(command, cwd=SCRIPTS, capture_output=True, text=True, check=True)
    assert (process.stdout.split(), process.stderr) == (["network", "kept", "closed"], "")
