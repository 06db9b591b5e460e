"""Ruff checks the sections that a docstring has. This checks that `Args` is among them."""

import ast
from pathlib import Path

import flowpose


def find_public_functions(tree):
    for node in tree.body:
        if isinstance(node, ast.FunctionDef | ast.ClassDef) and not node.name.startswith("_"):
            yield from find_public_functions(node) if isinstance(node, ast.ClassDef) else [node]


def test_every_public_function_describes_its_parameters():
    lacking = []
    for path in Path(flowpose.__path__[0]).rglob("*.py"):
        for function in find_public_functions(ast.parse(path.read_text())):
            names = {node.arg for node in ast.walk(function.args) if isinstance(node, ast.arg)}
            docstring = ast.get_docstring(function) or ""
            # One line may say all, as ruff allows it for the other sections.
            if names - {"self", "cls"} and "\n" in docstring and "Args:" not in docstring:
                lacking.append(f"{path.name}: {function.name}")
    assert not lacking
