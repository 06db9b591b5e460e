"""Hashing Python code without its comments, and finding the files that it imports."""

import ast
import hashlib
import re
from pathlib import Path


def digest_tree(tree: ast.AST) -> tuple[str, list[str]]:
    """Remove the docstrings of a syntax tree. Return its digest, and the names that it imports."""
    imports = []
    for node in ast.walk(tree):
        if isinstance(node, ast.Module | ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef):
            if ast.get_docstring(node, clean=False) is not None:
                node.body = node.body[1:]
            node.body = node.body or [ast.Pass()]
        elif isinstance(node, ast.Import):
            imports += [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            package = "." * node.level + (f"{node.module}." if node.module else "")
            imports += [package + alias.name for alias in node.names]
        elif isinstance(node, ast.Constant) and isinstance(node.value, str):
            # A name for `pkgutil.resolve_name`, such as that of an export's writer.
            imports += re.findall(r"^(flowpose\.[\w.]+):\w+$", node.value)
    return hashlib.sha256(_serialize(tree).encode()).hexdigest(), imports


def _serialize(node: object) -> str:
    """Write a syntax tree as text. Unlike `ast.dump`, it is the same in every Python version."""
    if isinstance(node, ast.JoinedStr):
        # Python 3.12 adds an empty part to some f-strings.
        node.values = [part for part in node.values if getattr(part, "value", None) != ""]
    if isinstance(node, ast.AST):
        fields = (
            f"{name}={_serialize(value)}"
            for name, value in ast.iter_fields(node)
            if value is not None and value != []
        )
        return f"{type(node).__name__}({','.join(fields)})"
    if isinstance(node, list):
        return f"[{','.join(map(_serialize, node))}]"
    return repr(node)


def find_module(name: str, root: Path) -> list[Path]:
    """Find a module's file and the `__init__.py` of its packages, if they are in `root`."""
    # Most names are of installed packages.
    package = name.partition(".")[0]
    if not name or not ((root / package).exists() or (root / f"{package}.py").exists()):
        return []
    path = root.joinpath(*name.split("."))
    own = [file for file in (path.with_suffix(".py"), path / "__init__.py") if file.is_file()]
    return find_module(name.rpartition(".")[0], root) + own
