"""Format Markdown tables, and write them into the generated sections of the docs.

A generated section starts at a comment with its name, such as `<!-- make results-demo: errors -->`,
and ends at the next `<!-- end -->`. The benchmarks and the other tools share these functions.
"""

import subprocess
from collections.abc import Iterable, Sequence
from functools import partial

from tools import ROOT

_END = "<!-- end -->"
# The code, the configs and our networks' weights. The benchmarks themselves edit other files.
_SOURCES = ["*.py", "*.smk", "*Snakefile", "*.yaml", "workflow/*.onnx", "workflow/*.npz"]


def make_table(heading: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Format a table as Markdown.

    Args:
        heading: The title of each column.
        rows: The cells of each row, already formatted as text.

    Returns:
        The lines of the table, without a final newline.
    """
    lines = [f"| {' | '.join(cells)} |" for cells in (heading, *rows)]
    return "\n".join([lines[0], "|---" * len(heading) + "|", *lines[1:]])


def replace_part(page: str, name: str, text: str) -> str:
    """Replace the section of a page between the comments `<!-- name -->` and `<!-- end -->`.

    Args:
        page: The text of a Markdown or HTML page.
        name: The text of the opening comment.
        text: The new content of the section.

    Returns:
        The new text of the page, which still has both comments.

    Raises:
        ValueError: The opening comment does not occur exactly once.
    """
    start = f"<!-- {name} -->"
    before, rest = page.split(start)
    return f"{before}{start}\n\n{text}\n{_END}{rest.split(_END, 1)[1]}"


def write_results(command: str, part: str, table: str) -> None:
    """Write a table into the page that has the section `<!-- command: part -->`.

    Args:
        command: The command that produces the table, such as "make results-demo".
        part: The name that distinguishes the tables of that command, such as "errors".
        table: The new Markdown text of the section. A line with the present commit is added.

    Raises:
        ValueError: No page or several pages have the section.
    """
    name = f"{command}: {part}"
    pages = [ROOT / "README.md", *ROOT.glob("docs/**/*.md")]
    (page,) = (page for page in pages if f"<!-- {name} -->" in page.read_text())
    page.write_text(replace_part(page.read_text(), name, f"{table}\n\n{name_origin(command)}"))


def name_origin(command: str) -> str:
    """Make the line below a table that names its command and the commit of the code."""
    git = partial(subprocess.run, cwd=ROOT, capture_output=True, text=True)
    commit = git(["git", "rev-parse", "--short=8", "HEAD"]).stdout.strip() or "unknown"
    is_edited = git(["git", "diff", "--name-only", "HEAD", "--", *_SOURCES]).stdout
    return f"<sub>`{command}`, commit {commit}{' with edits' if is_edited else ''}</sub>"
