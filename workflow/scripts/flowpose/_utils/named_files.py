"""Find the weights and arrays that a user's code loads by a plain name, without running the code.

For example, `torch.load("gain.pt")` and `np.load(Path(__file__).parent / "mean.npy")` make these
files inputs of the code. A file that the code writes is no input, or it would repeat every run.
A training that only `if __name__ == "__main__"` starts does not count as writing.
"""

import ast
import os
import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import lru_cache, reduce
from itertools import islice, product
from pathlib import Path

# A name with such an end is an input wherever it stands. Any other name must be passed to a loader.
_ARRAYS = re.compile(
    r".\.(pth?|ckpt|safetensors|bin|tar|pkl|pickle|joblib|np[yz]|h5|hdf5|mat|onnx|tflite|task)$"
)
_LOADS = re.compile(r"load|fromfile|genfromtxt|read_csv|from_pretrained")
_WRITES = re.compile(r"save(?!d)|dump|export(?!ed)|write_|imwrite|tofile|to_(csv|hdf|pickle)")
_OPENS, _WRITING_MODE = re.compile(r"open|File$|memmap"), re.compile(r"([wax]|rb?\+)[bt+]*")
# These calls join their arguments, after their object if that is a path.
_JOINS = re.compile(r"Path|str|fspath|join|joinpath|resolve|absolute|abspath|realpath|expanduser")
# A variable with many values must not make the search slow.
_MAX_VALUES = 100

# A file, followed by the functions around a piece of its code.
_Scope = tuple[Path | ast.FunctionDef, ...]


def find_named_files(function: str, files: Sequence[Path]) -> list[Path]:
    """List the existing weights and arrays that some Python files name, and do not write.

    Args:
        function: The name of the function that flowpose calls, such as "build".
        files: The absolute paths of that function's file, and of the local modules that it imports.

    Returns:
        The absolute paths of files, and of the folders that are passed to `from_pretrained`.
    """
    names = _find_names(function, tuple((file, file.read_bytes()) for file in files))
    loaded, folders, written = (
        {
            Path(base, re.sub("^~/", lambda _: f"{Path.home()}/", name)).resolve()
            for file, name in group
            for base in ("", file.parent)
        }
        for group in names
    )
    folders -= {Path.cwd(), *(file.parent for file in files)}
    return sorted({*filter(os.path.isfile, loaded), *filter(os.path.isdir, folders)} - written)


@lru_cache
def _find_names(
    function: str, sources: tuple[tuple[Path, bytes], ...]
) -> tuple[set[tuple[Path, str]], ...]:
    """Collect the names of the loaded files, loaded folders and written files, by their module."""
    trees = {}
    for file, source in sources:
        with suppress(SyntaxError, ValueError):
            trees[file] = ast.parse(source)
    loaded, folders, written = (set[tuple[Path, str]]() for _ in range(3))
    for file, tree in trees.items():
        literals = (node.value for node in ast.walk(tree) if isinstance(node, ast.Constant))
        loaded |= {(file, x) for x in literals if isinstance(x, str) and _ARRAYS.search(x)}
    program = _Program(trees, function)
    for call, scope in program.calls:
        parts = (
            *call.args,
            *(item.value for item in call.keywords),
            getattr(call.func, "value", None),
        )
        name, texts = _name(call.func), {x for part in parts for x in program.evaluate(part, scope)}
        found = {(Path(str(scope[0])), text) for text in texts if "\0" not in text}
        if _WRITES.match(name) or (_OPENS.match(name) and any(map(_WRITING_MODE.fullmatch, texts))):
            written |= found
        else:
            loaded |= {item for item in found if _LOADS.match(name) or _ARRAYS.search(item[1])}
            folders |= found if name == "from_pretrained" else set()
    return loaded, folders, written


class _Program:
    """The part of some modules that can run when a function is called, and its variables.

    A function can run if running code mentions its name. All modules share their global variables
    and their attributes, which is exact enough to follow a path from its definition to its use.

    Attributes:
        calls: Each call in that code, with its scope.
    """

    def __init__(self, trees: dict[Path, ast.Module], function: str) -> None:
        self.calls = list[tuple[ast.Call, _Scope]]()
        self._modules, self._mentioned = {file.stem for file in trees}, {function, ".forward"}
        self._functions = defaultdict[str, list[tuple[ast.FunctionDef, _Scope]]](list)
        self._variables = defaultdict[tuple[object, str], list[tuple[ast.AST, _Scope]]](list)
        self._values = dict[ast.AST, set[str]]()
        for file, tree in trees.items():
            self._visit(tree, (file,))
        visited = set[ast.FunctionDef]()
        while new := [item for item in self._list_running() if item[0] not in visited]:
            for definition, scope in dict(new).items():
                visited.add(definition)
                self._visit_function(definition, (*scope, definition))
        for call, scope in self.calls:
            self._pass_arguments(call, scope)

    def evaluate(self, node: ast.AST | None, scope: _Scope) -> set[str]:
        """List the paths that an expression may give, as far as they are made of literals."""
        if node is None:
            return set()
        if node not in self._values:
            # A variable may be defined by itself.
            self._values[node] = set()
            self._values[node] = set(islice(sorted(self._evaluate(node, scope)), _MAX_VALUES))
        return self._values[node]

    def _evaluate(self, node: ast.AST, scope: _Scope) -> Iterable[str]:
        def join(add: Callable[[str, str], str], parts: Iterable[set[str]]) -> Iterable[str]:
            return (reduce(add, x, "") for x in islice(product(*map(sorted, parts)), _MAX_VALUES))

        def each(*parts: ast.AST) -> list[set[str]]:
            return [self.evaluate(part, scope) for part in parts]

        match node:
            case ast.Constant(str(text)):
                return [text]
            case ast.Name("__file__"):
                return [str(scope[0])]
            case ast.Attribute(path, "parent") | ast.Call(ast.Attribute(attr="dirname"), [path]):
                return map(os.path.dirname, self.evaluate(path, scope))
            case ast.Name() | ast.Attribute():
                values = self._variables.get(self._find_variable(node, scope), [])
                return (text for value in values for text in self.evaluate(*value))
            case ast.BinOp(left, ast.Div() | ast.Add() as operator, right):
                is_sum = isinstance(operator, ast.Add)
                return join(str.__add__ if is_sum else os.path.join, each(left, right))
            case ast.JoinedStr(parts):
                return join(str.__add__, each(*parts))
            case ast.FormattedValue(value):
                return self.evaluate(value, scope)
            case ast.Call(ast.Attribute(path, "with_name"), [name]):
                folders = set(map(os.path.dirname, self.evaluate(path, scope)))
                return join(os.path.join, [folders, *each(name)])
            case ast.Call(function, arguments) if _JOINS.fullmatch(_name(function)):
                own = self.evaluate(getattr(function, "value", None), scope)
                return join(os.path.join, [own or {""}, *each(*arguments)])
        return []

    def _list_running(self) -> Iterator[tuple[ast.FunctionDef, _Scope]]:
        for name, definitions in self._functions.items():
            if name in self._mentioned or name.startswith(".__"):
                yield from definitions

    def _visit(self, node: ast.AST, scope: _Scope, owner: str = "") -> None:
        """Note the definitions, the calls and the assignments in some code that runs."""
        children: Iterable[ast.AST] = ast.iter_child_nodes(node)
        match node:
            case ast.FunctionDef(name=name):
                self._functions[f".{name}" if owner else name].append((node, scope))
                if name == "__init__":
                    self._functions[owner].append((node, scope))
                return
            case ast.If(test) if ast.unparse(test) == "__name__ == '__main__'":
                children = node.orelse
            case ast.Name() | ast.Attribute():
                self._mentioned.add(self._name_function(node))
            case ast.Call():
                self.calls.append((node, scope))
            case ast.Assign(value=value) | ast.AnnAssign(value=ast.expr() as value):
                for target in getattr(node, "targets", None) or [getattr(node, "target")]:  # noqa: B009
                    is_local = isinstance(target, ast.Name) and scope[1:]
                    self._variables[scope[-1] if is_local else None, _name(target)] += [
                        (value, scope)
                    ]
        for child in children:
            self._visit(child, scope, node.name if isinstance(node, ast.ClassDef) else owner)

    def _visit_function(self, definition: ast.FunctionDef, scope: _Scope) -> None:
        signature = definition.args
        defaults = dict(zip(signature.args[::-1], signature.defaults[::-1], strict=False))
        defaults |= dict(zip(signature.kwonlyargs, signature.kw_defaults, strict=True))  # type: ignore[arg-type]
        for parameter in *signature.args, *signature.kwonlyargs:
            default = defaults.get(parameter)
            self._variables[definition, parameter.arg] += [(default, scope[:-1])] if default else []
        for statement in definition.body:
            self._visit(statement, scope)

    def _pass_arguments(self, call: ast.Call, scope: _Scope) -> None:
        """Add the arguments of a call to the values of the called function's parameters."""
        for definition, _ in self._functions.get(self._name_function(call.func), []):
            names = [item.arg for item in definition.args.args if item.arg not in ("self", "cls")]
            keywords = ((str(item.arg), item.value) for item in call.keywords)
            for name, value in *zip(names, call.args, strict=False), *keywords:
                self._variables[definition, name].append((value, scope))

    def _name_function(self, node: ast.AST) -> str:
        """Name the function that an expression would be. A method's name begins with a dot."""
        is_method = isinstance(node, ast.Attribute) and _name(node.value) not in self._modules
        return "." * is_method + _name(node)

    def _find_variable(self, node: ast.AST, scope: _Scope) -> tuple[object, str]:
        """Find the innermost function that has a variable of this name, or else None."""
        keys = ((owner, _name(node)) for owner in scope[:0:-1] if isinstance(node, ast.Name))
        return next((key for key in keys if key in self._variables), (None, _name(node)))


def _name(node: ast.AST) -> str:
    """Return the last name of an expression such as `torch.load`, or "" for any other."""
    return str(getattr(node, "id", None) or getattr(node, "attr", ""))
