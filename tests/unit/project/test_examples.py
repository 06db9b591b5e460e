"""The examples in the library's docstrings."""

import doctest
from importlib import import_module
from operator import attrgetter
from pathlib import Path

import pytest

import flowpose

LIBRARY = Path(flowpose.__path__[0])
MODULES = [
    ".".join(path.relative_to(LIBRARY.parent).with_suffix("").parts)
    for path in sorted(LIBRARY.rglob("*.py"))
    # The examples of the API need a video: tests/workflow/test_api.py runs them.
    if ">>> " in path.read_text()
    and path.parent.name not in ("api", "command", "loading")
    and path.name not in ("person.py", "losses.py")
]
PUBLIC_NAMES = [*flowpose.__all__, *(f"steps.{name}" for name in flowpose.steps.__all__)]


@pytest.mark.parametrize("name", MODULES)
def test_examples_are_true(name):
    module = import_module(name)
    result = doctest.testmod(module)
    assert result.attempted and not result.failed


@pytest.mark.parametrize("name", PUBLIC_NAMES)
def test_each_public_name_has_an_example(name):
    docstring = attrgetter(name)(flowpose).__doc__
    assert doctest.DocTestParser().get_examples(docstring)
