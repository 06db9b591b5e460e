"""Write the tables of keys in config/README.md, from each key's `meaning` in the schema."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

ROOT = Path(__file__).parents[1]
SCHEMA = ROOT / "workflow" / "schemas" / "config.schema.yaml"
PAGE = ROOT / "config" / "README.md"
START = "<!-- `make docs` generates this part from the schema. -->"
END = "<!-- End of the generated part. -->"


def rows(group: dict[str, Any], prefix: str = "") -> Iterator[str]:
    """A row for each key that has a `meaning`. Any other key must be a group of such keys."""
    groups_last = sorted(group["properties"].items(), key=lambda item: "meaning" not in item[1])
    for name, key in groups_last:
        if "meaning" in key:
            default = "required" if name in group.get("required", ()) else default_of(key)
            yield f"| `{prefix}{name}` | {default} | {key['meaning']} |"
        elif key.get("properties"):
            yield from rows(key, f"{prefix}{name}.")
        else:
            raise ValueError(f"{SCHEMA}: {prefix}{name} needs a `meaning`")


def default_of(key: dict[str, Any]) -> str:
    """The default as in a config; nothing if it is null or empty."""
    value = key.get("default")
    if value in (None, {}, []):
        return ""
    return f"`{value if isinstance(value, str) else json.dumps(value)}`"


def table(title: str, group: dict[str, Any]) -> str:
    """A section with the keys of a group."""
    return "\n".join([f"## {title}\n", "| key | default | meaning |\n|---|---|---|", *rows(group)])


def current_page() -> str:
    """The text of the page, with the keys that the schema has now."""
    schema = yaml.safe_load(SCHEMA.read_text())
    sequence = schema["properties"]["sequences"]["additionalProperties"]
    # The keys that a sequence shares with the config are explained once.
    sequence["properties"] = {
        name: key
        for name, key in sequence["properties"].items()
        if "meaning" in key or name not in schema["properties"]
    }
    before, rest = PAGE.read_text().split(START)
    _, after = rest.split(END)
    tables = table("Keys", schema), table("Keys of a sequence", sequence)
    return "\n\n".join([before + START, *tables, END + after])


if __name__ == "__main__":
    PAGE.write_text(current_page())
