"""Pages for the browser, each in one file that needs no network."""

import html
import json
import re
from pathlib import Path
from typing import Any

import numpy as np

from flowpose import __version__
from flowpose.arrays import File
from flowpose.storage.atomic import write_text


def write_page(path: File, body: Path, title: str, data: Any, **fragments: str) -> None:
    """Write a page from the template page.html, which has the style and the code for charts.

    Args:
        path: The file to write.
        body: The template of the page's body.
        title: The title, as plain text.
        data: Anything that JSON can store. The scripts get it as the variable `page`.
        **fragments: The HTML for each `{{name}}` in the body.
    """
    # `</` in a text would end the script element.
    as_json = json.dumps(data, allow_nan=False, separators=(",", ":")).replace("<", "\\u003c")
    fragments |= {"title": html.escape(title), "version": __version__, "data": as_json}
    template = Path(__file__).with_suffix(".html").read_text("utf-8")
    template = template.replace("{{body}}", body.read_text("utf-8"))
    write_text(path, re.sub(r"{{(\w+)}}", lambda match: fragments[match[1]], template))


def to_json_list(values: np.ndarray, digits: int) -> list:
    """Convert an array for JSON, which has no NaN.

    Args:
        values: An array of any shape.
        digits: The number of decimals to keep.

    Returns:
        Nested lists, with None for values that are not finite.
    """
    return np.ma.masked_invalid(values.astype(float).round(digits)).tolist()
