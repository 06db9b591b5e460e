import os

import pytest

from flowpose._utils.stderr import silence_stderr


def test_a_library_is_silenced_only_inside_the_block(capfd):
    with pytest.raises(KeyError), silence_stderr():
        os.write(2, b"inside")
        raise KeyError
    os.write(2, b"after")
    assert capfd.readouterr().err == "after"
