"""Remove the wording of warnings and errors from a syntax tree, before the tree is hashed.

Rewording a message then repeats no job. The condition under which a message appears stays in the
tree, and so does every text that the code cannot be seen to use only for messages. A text belongs
to a message if it is

* passed to a logger, to an exception, or to a function such as `check`,
* in a variable that only messages read, or
* returned or assigned with the type `flowpose.errors.Message`.
"""

import ast
import re
from collections.abc import Collection

# flowpose's functions that report errors, with the number of their arguments before the message.
_REPORTERS = {
    "check": 1,
    "judge": 1,
    "report_doubt": 1,
    "require": 2,
    "wrap_parse_errors": 1,
    "wrap_disk_full": 0,
    "explain_errors": 0,
}
_LOG_CALL = re.compile(r"(_log|logging)\.(debug|info|warning|error)")
# These functions return a piece of a message.
_FORMATTERS = ("format_count", "advise_key")
# This stands for any text but the empty one, because code may test whether there is a message.
_TEXT = ast.Constant("text")


def remove_messages(module: ast.Module) -> ast.Module:
    """Remove the texts of a module's messages in place, and return the module."""
    functions = [
        node
        for item in module.body
        for node in (item.body if isinstance(item, ast.ClassDef) else [item])
        if isinstance(node, ast.FunctionDef)
    ]
    scopes: dict[ast.AST, set[str]] = {node: _list_read(node) for node in functions}
    # Other modules may read a module's public names.
    scopes[module] = {name for name in _list_read(module) if name.startswith("_")}
    _MessageRemover(_list_library_names(module)).visit(module)
    for scope, names in scopes.items():
        names.difference_update(*(n.names for n in ast.walk(scope) if isinstance(n, ast.Global)))
        # A piece of a message may itself be made of pieces.
        while unread := names - _list_read(scope):
            _PieceRemover(unread).visit(scope)
            names -= unread
    return module


def _list_read(scope: ast.AST) -> set[str]:
    """List the variables whose values a function or a module reads."""
    names = (node for node in ast.walk(scope) if isinstance(node, ast.Name))
    return {name.id for name in names if isinstance(name.ctx, ast.Load)}


def _list_library_names(module: ast.Module) -> set[str]:
    """List the names that a module imports from flowpose. A user's own `check` is not ours."""
    imports = (node for node in ast.walk(module) if isinstance(node, ast.ImportFrom))
    ours = (node for node in imports if (node.module or "").startswith("flowpose."))
    return {alias.asname or alias.name for node in ours for alias in node.names}


def _blank(node: ast.expr) -> ast.expr:
    """Replace the texts that make up an expression's value by `_TEXT`, and keep all other code."""
    match node:
        case ast.Constant(str(text)) if text:
            return _TEXT
        case ast.JoinedStr(parts) if any(_blank(part) is _TEXT for part in parts):
            return _TEXT
        case ast.Call(ast.Name(name)) if name in _FORMATTERS:
            return _TEXT
        case ast.Call(ast.Attribute(_, "format")):
            return _TEXT
        case ast.BinOp(left, ast.Add() | ast.Mod(), right):
            node.left, node.right = _blank(left), _blank(right)
            return _TEXT if _TEXT in (node.left, node.right) else node
        case ast.IfExp(_, body, orelse):
            node.body, node.orelse = _blank(body), _blank(orelse)
        case ast.BoolOp() | ast.Dict():
            node.values = list(map(_blank, node.values))
        case ast.Tuple() | ast.List():
            node.elts = list(map(_blank, node.elts))
        case ast.ListComp():
            node.elt = _blank(node.elt)
    return node


def _is_message(annotation: ast.expr | None) -> bool:
    """Tell whether a type is `Message`, or is made of it, as `dict[int, Message]` is."""
    return annotation is not None and "Message" in _list_read(annotation)


class _MessageRemover(ast.NodeTransformer):
    """Delete the messages that calls report, and blank the texts that are marked as messages."""

    def __init__(self, library_names: Collection[str]) -> None:
        self._reporters = {name: n for name, n in _REPORTERS.items() if name in library_names}
        self._returns_message = False

    def visit_ImportFrom(self, node: ast.ImportFrom) -> ast.AST | None:
        """Drop the import of helpers such as `format_count`, which a new wording may need."""
        return None if node.module == "flowpose.errors" else node

    def visit_Call(self, node: ast.Call) -> ast.AST:
        """Turn `check(ok, where, problem)` into `check(ok)`, and likewise for other reporters."""
        function = ast.unparse(node.func)
        if function in self._reporters or _LOG_CALL.fullmatch(function):
            self._drop_arguments(node, self._reporters.get(function, 0))
        return self.generic_visit(node)

    def visit_Raise(self, node: ast.Raise) -> ast.AST:
        """Drop the arguments of an error. Those of other exceptions may carry results."""
        if isinstance(node.exc, ast.Call) and ast.unparse(node.exc.func).endswith("Error"):
            self._drop_arguments(node.exc, 0)
        return self.generic_visit(node)

    def visit_Assert(self, node: ast.Assert) -> ast.AST:
        """Drop the message of an assertion."""
        node.msg = None
        return self.generic_visit(node)

    def visit_AnnAssign(self, node: ast.AnnAssign) -> ast.AST:
        """Blank the value of a variable whose type is `Message`."""
        if node.value and _is_message(node.annotation):
            node.value = _blank(node.value)
        return self.generic_visit(node)

    def visit_FunctionDef(self, node: ast.FunctionDef) -> ast.AST:
        """Note whether the function's `return` statements return messages."""
        outer, self._returns_message = self._returns_message, _is_message(node.returns)
        self.generic_visit(node)
        self._returns_message = outer
        return node

    def visit_Return(self, node: ast.Return) -> ast.AST:
        """Blank the result of a function whose type is `Message`."""
        if node.value and self._returns_message:
            node.value = _blank(node.value)
        return self.generic_visit(node)

    @staticmethod
    def _drop_arguments(call: ast.Call, n_kept: int) -> None:
        """Drop all but the first arguments of a call, except assignments that other code sees."""
        # A condition may be passed by its name.
        keywords = call.keywords if len(call.args) >= n_kept else []
        dropped = (part for item in [*call.args[n_kept:], *keywords] for part in ast.walk(item))
        call.args[n_kept:] = [part for part in dropped if isinstance(part, ast.NamedExpr)]
        keywords.clear()


class _PieceRemover(ast.NodeTransformer):
    """Delete the texts that are assigned to some variables, which only messages have read."""

    def __init__(self, names: Collection[str]) -> None:
        self._names = names

    def visit_Assign(self, node: ast.Assign) -> ast.AST | None:
        """Blank `problem = "..."`, and each part of `where, problem = path, "..."`."""
        match node:
            case ast.Assign([ast.Name(name)], value) if name in self._names:
                node.value = _blank(value)
                # So a message can be moved into a variable, or be split over several lines.
                return None if node.value is _TEXT else node
            case ast.Assign([ast.Tuple(targets)], ast.Tuple(values)) if len(targets) == len(values):
                for n, target in enumerate(targets):
                    if isinstance(target, ast.Name) and target.id in self._names:
                        values[n] = _blank(values[n])
        return node

    def visit_AugAssign(self, node: ast.AugAssign) -> ast.AST | None:
        """Drop `problem += "..."`."""
        if isinstance(node.target, ast.Name) and node.target.id in self._names:
            node.value = _blank(node.value)
        return None if node.value is _TEXT else node
