"""The formats of estimates and ground truth. Each is a function with the decorator `reader`.

Snakemake must know the formats while it plans, where NumPy may not even be installed. So they are
found in the source of the readers, which is not imported. CONTRIBUTING.md says how to add one.
"""

import ast
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from functools import cache
from importlib import import_module
from pathlib import Path
from typing import Any, Literal, TypeVar

Kind = Literal["pose", "keypoints", "truth", "true_flow"]
Function = TypeVar("Function", bound=Callable[..., Any])
# A `format`, and the arguments of its reader, as in the config.
Source = Mapping[str, Any]

# The packages that have readers.
_PACKAGES = ("flowpose.readers", "flowpose.datasets")


@dataclass(frozen=True)
class Format:
    """A file format and its reader.

    Attributes:
        keys: Its parameters, which are keys of the config. Each has the name of its type: `File`,
            `Folder`, `str`, `int` or `Person`.
        optional: The keys that may be left out.
        summary: The first paragraph of its docstring.
        needs_torch: Whether the reader imports PyTorch.
    """

    module: str
    function: str
    keys: Mapping[str, str]
    optional: tuple[str, ...]
    summary: str
    needs_torch: bool = False


def reader(kind: Kind, name: str, *, needs_torch: bool = False) -> Callable[[Function], Function]:
    """Mark a function as the reader of a format. The arguments must be literals.

    Args:
        kind: What it reads. It returns `Joints` for a pose, `Detections` for keypoints, `Labels`
            for the truth, and `FlowFiles` for a true flow.
        name: The value of `format` in the config.
        needs_torch: Whether it needs the conda environment with PyTorch.
    """
    return lambda function: function


@cache
def find_formats() -> dict[str, dict[str, Format]]:
    """Find the formats of each kind of input, by name and in alphabetical order."""
    root = Path(__file__).parents[1]
    found = [
        item
        for package in _PACKAGES
        for path in root.joinpath(*package.split(".")).glob("*.py")
        for item in _find_readers(f"{package}.{path.stem}", path.read_text(encoding="utf-8"))
    ]
    formats: dict[str, dict[str, Format]] = {}
    for kind, name, file_format in sorted(found, key=lambda item: item[:2]):
        formats.setdefault(kind, {})[name] = file_format
    return formats


def read_source(kind: Kind, source: Source) -> Any:
    """Read an input with the reader of its format. No other reader is imported.

    Args:
        source: The `format`, and the arguments of its reader.

    Raises:
        InputError: A file is missing, or is not of this format.
    """
    arguments = dict(source)
    file_format = find_formats()[kind][arguments.pop("format")]
    return getattr(import_module(file_format.module), file_format.function)(**arguments)


def _find_readers(module: str, code: str) -> Iterator[tuple[str, str, Format]]:
    """Yield the kind, the name and the format of each reader in the code of a module."""
    for node in ast.parse(code).body if "@reader(" in code else ():
        if not isinstance(node, ast.FunctionDef):
            continue
        for call in node.decorator_list:
            if isinstance(call, ast.Call) and ast.unparse(call.func) == "reader":
                kind, name = map(ast.literal_eval, call.args)
                options = {str(item.arg): ast.literal_eval(item.value) for item in call.keywords}
                summary = " ".join((ast.get_docstring(node) or "").split("\n\n")[0].split())
                yield (
                    kind,
                    name,
                    Format(module, node.name, *_list_keys(node.args), summary, **options),
                )


def _list_keys(arguments: ast.arguments) -> tuple[dict[str, str], tuple[str, ...]]:
    """Return the type of each parameter, and the parameters that have a default."""
    parameters = [*arguments.args, *arguments.kwonlyargs]
    n_required = len(arguments.args) - len(arguments.defaults)
    defaults = [*[None] * n_required, *arguments.defaults, *arguments.kw_defaults]
    types = {
        item.arg: ast.unparse(item.annotation).removesuffix(" | None") if item.annotation else "str"
        for item in parameters
    }
    return types, tuple(name for name, default in zip(types, defaults, strict=True) if default)
