"""Every format has the keys that its reader takes, and is documented."""

import inspect
from importlib import import_module
from pathlib import Path

from planning.formats import FORMATS

README = Path(__file__).parents[2] / "config" / "README.md"
ENTRIES = [(part, name, found) for part, of in FORMATS.items() for name, found in of.items()]


def test_a_reader_takes_the_keys_of_its_format():
    for _, name, found in ENTRIES:
        read = getattr(import_module(found.module), found.function)
        parameters = inspect.signature(read).parameters
        assert list(parameters) == list(found.keys), name
        optional = [key for key, of in parameters.items() if of.default is not of.empty]
        assert optional == list(found.optional), name


def test_the_documentation_has_every_format_with_its_keys():
    text = README.read_text()
    for part, name, found in ENTRIES:
        keys = (f"`{key}`" + " (optional)" * (key in found.optional) for key in found.keys)
        assert f"| `{part}` | `{name}` | {', '.join(keys)} |" in text
