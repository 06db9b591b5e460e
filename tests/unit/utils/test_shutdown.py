import subprocess
import sys

import pytest

from flowpose.home import SCRIPTS


@pytest.mark.slow
def test_a_process_with_torchvision_ends_with_its_own_message_alone():
    code = """if True:
        import atexit, sys, torchvision
        from flowpose._utils.shutdown import skip_last_collection
        atexit.register(skip_last_collection)
        sys.exit("the reason")
    """
    done = subprocess.run([sys.executable, "-c", code], cwd=SCRIPTS, capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (1, "the reason\n")
