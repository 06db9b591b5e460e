"""Hash Python code regardless of comments and formatting, and find the modules that it imports.

The hashes decide whether cached results are outdated after the code has been edited.
"""

import ast
import hashlib
import re
from pathlib import Path


def digest_tree(tree: ast.AST) -> tuple[str, list[str]]:
    """Hash the syntax tree of Python code, ignoring docstrings, and list what the code imports.

    Args:
        tree: The parsed code. Its docstrings are removed in place.

    Returns:
        The SHA-256 hash in hexadecimal, and the dotted names that the code imports. `from a import
        b` gives "a.b", and relative imports retain their leading dots. A string such as
        "flowpose.x:function" counts as an import of its module.
    """
    imports = []
    for node in ast.walk(tree):
        if isinstance(node, ast.Module | ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef):
            if isinstance(node, ast.ClassDef):
                # The fields of a class of settings have docstrings, too.
                node.body = [statement for statement in node.body if not _is_string(statement)]
            elif ast.get_docstring(node, clean=False) is not None:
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


def _is_string(statement: ast.stmt) -> bool:
    """Tell whether a statement consists only of a string literal."""
    value = statement.value if isinstance(statement, ast.Expr) else None
    return isinstance(value, ast.Constant) and isinstance(value.value, str)


def _serialize(node: object) -> str:
    """Convert a syntax tree to text that, unlike `ast.dump`, is the same in all Python versions."""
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
    """Find the source files under a folder that Python runs when it imports a dotted name.

    Args:
        name: The imported name, such as "flowpose.tracking.boxes". It may end in the name of a
            function or a class.
        root: The folder that contains the top-level packages and modules.

    Returns:
        The `__init__.py` of each enclosing package, and then the module's own file. The list is
        empty if the name is not under `root`.
    """
    # Most names are of installed packages.
    package = name.partition(".")[0]
    if not name or not ((root / package).exists() or (root / f"{package}.py").exists()):
        return []
    path = root.joinpath(*name.split("."))
    own = [file for file in (path.with_suffix(".py"), path / "__init__.py") if file.is_file()]
    return find_module(name.rpartition(".")[0], root) + own
