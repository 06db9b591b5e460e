"""Edits of a copy of flowpose that depend on no line of its source, for the tests of reruns."""

import ast
from pathlib import Path

_SHORTEST_SENTENCE = 4
_IN_EACH_JOB = """
from contextlib import contextmanager

@contextmanager
def job(snakemake, original=job, **options):
    with original(snakemake, **options) as provenance:
        {statement}
        yield provenance
"""


def append_code(path: Path, code: str = "EDITED = True") -> None:
    """Add code at the end of a module. It can give another value to any name of that module."""
    path.write_text(f"{path.read_text()}\n{code}\n")


def reword_sentences(path: Path) -> None:
    """Change the words of all messages and docstrings of a module, and its layout."""
    tree = ast.parse(path.read_text())
    texts = (node for node in ast.walk(tree) if isinstance(node, ast.Constant))
    sentences = [node for node in texts if len(str(node.value).split()) >= _SHORTEST_SENTENCE]
    assert sentences, path
    for node in sentences:
        node.value = f"reworded: {node.value}"
    path.write_text(f"# A new comment.\n{ast.unparse(tree)}\n")


def run_in_each_job(home: Path, statement: str) -> None:
    """Let each job run a statement, which can use `snakemake`, after its inputs were checked."""
    append_code(home / "workflow/scripts/running/job.py", _IN_EACH_JOB.format(statement=statement))
