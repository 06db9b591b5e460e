"""Pages for the browser, each in one file that needs no network."""

import html
import json
import re
from pathlib import Path
from typing import Any

import numpy as np

from flowpose import __version__
from flowpose.arrays import File
from flowpose.io.atomic import write_text


def write_page(path: File, body: Path, title: str, data: Any, **parts: str) -> None:
    """Put a body, with HTML `parts` for its `{{names}}`, into page.html; scripts get the `data`."""
    # `</` in a text would end the script element.
    as_json = json.dumps(data, allow_nan=False, separators=(",", ":")).replace("<", "\\u003c")
    parts |= {"title": html.escape(title), "version": __version__, "data": as_json}
    text = Path(__file__).with_suffix(".html").read_text("utf-8")
    text = text.replace("{{body}}", body.read_text("utf-8"))
    write_text(path, re.sub(r"{{(\w+)}}", lambda name: parts[name[1]], text))


def listed(values: np.ndarray, digits: int) -> list:
    """An array for JSON: rounded, with None for what is not known."""
    return np.ma.masked_invalid(values.astype(float).round(digits)).tolist()
