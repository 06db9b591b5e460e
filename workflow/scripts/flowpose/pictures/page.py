"""Pages for the browser, each in one file that needs no network."""

import html
import json
import re
from pathlib import Path
from typing import Any

import numpy as np

from flowpose import __version__
from flowpose.storage.whole_files import replacing


def write_page(path: Path | str, body: Path, title: str, data: Any, **parts: str) -> None:
    """Put a body into page.html, which has the style and the charts of all pages.

    Args:
        data: what the scripts get as `page`.
        parts: the HTML for each `{{name}}` in the body.
    """
    # `</` in a text would end the script element.
    as_json = json.dumps(data, allow_nan=False, separators=(",", ":")).replace("<", "\\u003c")
    parts |= {"title": html.escape(title), "version": __version__, "data": as_json}
    text = Path(__file__).with_suffix(".html").read_text("utf-8")
    text = text.replace("{{body}}", body.read_text("utf-8"))
    with replacing(path) as temporary:
        temporary.write_text(re.sub(r"{{(\w+)}}", lambda name: parts[name[1]], text), "utf-8")


def listed(values: np.ndarray, digits: int) -> list:
    """An array for JSON: rounded, with None for what is not known."""
    return np.ma.masked_invalid(values.astype(float).round(digits)).tolist()
