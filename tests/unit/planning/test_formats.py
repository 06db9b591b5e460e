"""Every format has the keys that its reader takes, and is documented."""

import inspect
from importlib import import_module
from pathlib import Path

from planning.formats import FORMATS

PAGE = Path(__file__).parents[3] / "docs" / "own-estimates.md"
ENTRIES = [(part, name, found) for part, of in FORMATS.items() for name, found in of.items()]


def test_a_reader_takes_the_keys_of_its_format():
    for _, name, found in ENTRIES:
        read = getattr(import_module(found.module), found.function)
        parameters = inspect.signature(read).parameters
        assert list(parameters) == list(found.keys), name
        optional = [key for key, of in parameters.items() if of.default is not of.empty]
        assert optional == list(found.optional), name


def test_the_documentation_has_every_format_with_its_keys():
    rows = PAGE.read_text().splitlines()
    for part, name, found in ENTRIES:
        keys = (f"`{key}`" + " (optional)" * (key in found.optional) for key in found.keys)
        cells = f"| `{name}` | {', '.join(keys)} |"
        assert any(f"`{part}`" in row.partition(cells)[0] for row in rows if cells in row), cells
