"""A job refuses the files of a user that have no digest, however the network imports them."""

import sys
from pathlib import Path

import pytest

from flowpose.errors import InputError
from planning.network_code import refuse_other_imports

WAYS = [
    "import my_blocks",
    "import importlib; importlib.import_module('my_blocks')",
    "import runpy; runpy.run_path('core/my_blocks.py')",
    "from importlib.util import *; spec = spec_from_file_location('x', 'core/my_blocks.py')\n"
    "spec.loader.exec_module(module_from_spec(spec))",
    "try: import my_blocks\nexcept Exception: pass",
]


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for file in (Path("core/my_blocks.py"), Path("site-packages/my_package.py")):
        file.parent.mkdir()
        file.touch()
        monkeypatch.syspath_prepend(file.parent.resolve())
    yield
    for name in ("my_blocks", "my_package", "colorsys"):
        sys.modules.pop(name, None)


@pytest.mark.parametrize("code", WAYS)
def test_a_file_is_refused_unless_it_has_a_digest(code):
    message = r"^core/my_blocks.py: .* the key files"
    with pytest.raises(InputError, match=message), refuse_other_imports(["net.py"]):
        exec(code, {})
    with refuse_other_imports(["net.py", "core/my_blocks.py"]):
        exec(code, {})


def test_python_and_installed_packages_need_no_digest():
    with refuse_other_imports(["net.py"]):
        exec("import colorsys, my_package", {})
