"""Hash Python code regardless of comments and formatting, and follow its imports.

The hashes decide whether cached results are outdated after flowpose's or a user's code has been
edited. The code is parsed, but never run.
"""

import ast
import hashlib
import os
import re
from collections.abc import Callable, Collection, Iterable
from functools import cache
from itertools import product, starmap
from pathlib import Path
from typing import NamedTuple


class Code(NamedTuple):
    """What parsing a Python file reveals.

    Attributes:
        digest: The SHA-256 hash of the code, without comments, docstrings and formatting.
        imports: The dotted names that the code imports. `from a import b` gives "a.b", and relative
            imports retain their leading dots. A string such as "flowpose.x:function" counts as an
            import of its module.
        folders: The string literals in calls such as `sys.path.append(...)`.
    """

    digest: str
    imports: list[str]
    folders: list[str]


def read_code(file: Path) -> Code:
    """Parse a Python file. After a syntax error, the result has only a hash of the bytes."""
    return _parse(file.read_bytes())


@cache
def _parse(source: bytes) -> Code:
    """Parse source code once, however many files import it."""
    try:
        return describe_tree(ast.parse(source))
    except (SyntaxError, ValueError):
        return Code(hashlib.sha256(source).hexdigest(), [], [])


def describe_tree(tree: ast.AST) -> Code:
    """Hash a syntax tree, and list what it imports. The tree's docstrings are removed in place."""
    imports, folders = [], []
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
        elif isinstance(node, ast.Call) and ast.unparse(node.func).startswith("sys.path."):
            values = (part.value for part in ast.walk(node) if isinstance(part, ast.Constant))
            folders += [value for value in values if isinstance(value, str)]
    return Code(hashlib.sha256(_serialize(tree).encode()).hexdigest(), imports, folders)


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
        name: The imported name, such as "flowpose.geometry.boxes". It may end in the name of a
            function or a class.
        root: The folder that contains the top-level packages and modules.

    Returns:
        The `__init__.py` of each enclosing package, and then the module's own file. The list is
        empty if the name is not under `root`.
    """
    # Each start of the workflow looks up thousands of names, for which pathlib is too slow.
    files, stem = list[str](), str(root)
    for part in name.split(".") if name else []:
        stem += f"/{part}"
        files += filter(os.path.isfile, (f"{stem}.py", f"{stem}/__init__.py"))
        if not os.path.isdir(stem):  # noqa: PTH112
            break
    return list(map(Path, files))


def follow_imports(
    files: Iterable[Path],
    roots: Iterable[Path],
    ignored: Collection[Path] = (),
    *,
    read: Callable[[Path], Code] = read_code,
    find: Callable[[str, Path], list[Path]] = find_module,
) -> list[Path]:
    """List Python files together with all local modules that they import, even indirectly.

    Args:
        files: The absolute paths of the files to start from.
        roots: The folders in which modules are searched. The folders that the code adds to
            `sys.path` are searched, too.
        ignored: Files to leave out, and whose imports are not followed.
        read: The function that parses a file. A caller can pass one with a cache.
        find: The function that finds a module. A caller can pass one with a cache.

    Returns:
        The sorted absolute paths.
    """
    folders, visited, frontier = set(roots), set[Path](), set(files).difference(ignored)
    names, searched = set[str](), set[tuple[str, Path]]()
    while frontier:
        visited |= frontier
        found = set[Path]()
        for path in frontier:
            code = read(path)
            for name in code.folders:
                added = (base / name for base in (Path.cwd(), path.parent, path.resolve().parent))
                folders.update(map(Path.resolve, filter(os.path.isdir, added)))
            for name in code.imports:
                # A relative import begins with a dot for each level.
                if level := len(name) - len(name.lstrip(".")):
                    found.update(find(name[level:], path.joinpath(*[".."] * level).resolve()))
                else:
                    names.add(name)
        # A folder that one file has added also serves the imports of the files before.
        searches = set(product(names, folders)) - searched
        searched |= searches
        found.update(*starmap(find, searches))
        frontier = found.difference(visited, ignored)
    return sorted(visited)
