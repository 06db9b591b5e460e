"""A user's text is neither a formula in a CSV file, nor markup in Markdown."""

import csv

import pandas as pd
import pytest
from markdown_it import MarkdownIt

from flowpose.io.storage.tables import (
    escape_markdown,
    format_csv,
    format_markdown_paragraph,
    format_markdown_table,
)

TEXTS = [
    "<script>alert(1)</script> <!-- &amp; &#65;",
    "![a](b.png) [c][d] <http://e.org>",
    "[a]: b",
    "*a* __b__ _c_ `d` ~~e~~ clip _1_",
    r"a | b \| c\\",
    "# a",
    "- a",
    "1. a",
    "> a",
    "x" * 99 + " ===",
]


def render(markdown):
    """The texts of all blocks, and the kinds of all elements."""
    blocks = MarkdownIt("commonmark").enable(["table", "strikethrough"]).parse(markdown)
    inline = [block.children for block in blocks if block.children]
    texts = ["".join(part.content or " " for part in parts) for parts in inline]
    return texts, {token.type for tokens in (blocks, *inline) for token in tokens}


@pytest.mark.parametrize("text", TEXTS)
def test_markdown_shows_a_text_as_it_was_typed(text):
    texts, kinds = render(format_markdown_paragraph(text))
    assert texts == [text]
    assert kinds <= {"paragraph_open", "paragraph_close", "inline", "text", "softbreak"}
    cells = pd.DataFrame({"name": [text], "mm": ["1.0"]})
    assert render(format_markdown_table(cells, 1))[0] == ["name", "mm", text, "1.0"]


def test_ordinary_text_stays_readable_in_a_terminal():
    text = "walk_01 (a & b): -4.0 [-9.0, +1.0], 3 < 4 %"
    assert escape_markdown(text) == text


def test_no_text_is_a_formula_and_numbers_keep_their_signs():
    names = ["=1+1", "+a", "-a", "@a", "\t=a", "a=b-c", "", None]
    table = pd.DataFrame({"name": names, "mm": -1.5, "mixed": [-2, *names[1:]]})
    _, *rows = csv.reader(format_csv(table).splitlines())
    assert [row[0] for row in rows] == ["'=1+1", "'+a", "'-a", "'@a", "'\t=a", "a=b-c", "", ""]
    assert (rows[0][1:], rows[1][2]) == (["-1.5", "-2"], "'+a")
    assert table["name"][0] == "=1+1"
