"""Every format has the keys that its reader takes, and is documented."""

import inspect
from importlib import import_module
from pathlib import Path

from planning.formats import FORMATS

PAGE = Path(__file__).parents[3] / "docs" / "own-estimates.md"
ENTRIES = [(kind, name, reader) for kind in FORMATS for name, reader in FORMATS[kind].items()]


def test_a_reader_takes_the_keys_of_its_format():
    for _, name, reader in ENTRIES:
        read = getattr(import_module(reader.module), reader.function)
        parameters = inspect.signature(read).parameters
        assert list(parameters) == list(reader.keys), name
        optional = [
            key for key, parameter in parameters.items() if parameter.default is not parameter.empty
        ]
        assert optional == list(reader.optional), name


def test_the_documentation_has_every_format_with_its_keys():
    rows = PAGE.read_text().splitlines()
    for kind, name, reader in ENTRIES:
        keys = (
            f"`{key}` (optional)" if key in reader.optional else f"`{key}`" for key in reader.keys
        )
        cells = f"| `{name}` | {', '.join(keys)} |"
        assert any(f"`{kind}`" in row.partition(cells)[0] for row in rows if cells in row), cells
