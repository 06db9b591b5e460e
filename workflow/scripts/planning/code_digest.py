"""Digests of the code of a job: its script, and all modules that the script imports."""

import ast
import hashlib
import json
import re
from collections.abc import Iterable, Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import NamedTuple

from flowpose._utils import syntax
from flowpose._utils.syntax import digest_tree, find_module

SCRIPTS = Path(__file__).resolve().parents[1]
# These files change no result. They only log, check and define types, or their values are in the
# settings files. They are ignored, and so is what only they import.
_IGNORED_FILES = (
    "jobs.py",
    "flowpose/errors.py",
    "flowpose/arrays.py",
    "flowpose/__init__.py",
    "flowpose/formats.py",
    "flowpose/settings/*.py",
    "flowpose/io/storage/provenance.py",
    "flowpose/io/storage/atomic.py",
    "flowpose/io/storage/locks.py",
    "planning/*.py",
    # A new look of people.png is not worth repeating all that follows.
    "flowpose/viz/__init__.py",
    "flowpose/viz/overview.py",
)
# A module's data files, such as a network's weights, have its name, and are in the same folder.
_DATA_SUFFIXES = (".html", ".js", ".npz", ".onnx")
# A finetuning imports these modules, but they only deal with hardware, caches and logs.
_NOT_PART_OF_TRAINING = {
    "flowpose/_utils/devices.py",
    "flowpose/_utils/memory.py",
    "flowpose/flow/networks/disk_cache.py",
    "flowpose/flow/networks/int8/cache.py",
    "flowpose/flow/networks/int8/compiled.py",
    "flowpose/paper/training/checkpoints.py",
    "flowpose/paper/training/loss_log.py",
}
# The variables for the parts of an error message.
_MESSAGE_NAMES = ("where", "problem", "remedy")


class _Code(NamedTuple):
    """The digest of a file's code, the same without its messages, and the names that it imports."""

    digest: str
    without_messages: str
    imports: list[str]


@cache
def digest_code(script: str) -> dict[str, str]:
    """Hash a script and all that it imports. Comments, docstrings and formatting do not count."""
    return digest_files(list_code(SCRIPTS / script))


@cache
def digest_modules(*modules: str) -> dict[str, str]:
    """Do the same for modules that a job chooses while it runs: its readers, or its network."""
    files = (file for module in modules for file in find_module(module, SCRIPTS))
    return digest_files(list_code(*files))


def digest_files(files: Iterable[Path]) -> dict[str, str]:
    """Hash files without their imports, by their paths. Those in workflow/scripts are relative."""
    folder = f"{SCRIPTS.as_posix()}/"
    return {path.as_posix().removeprefix(folder): _digest_module(path) for path in files}


def digest_training(network_code: Mapping[str, str]) -> dict[str, str]:
    """Hash the files whose edit changes what a finetuning computes from the same inputs.

    These are the job's script, the training with its imports, and the network. The texts of logs
    and errors do not count. Neither do the readers of files, because the fingerprint of a
    finetuning has the arrays that they have read.

    Args:
        network_code: The digests of the network's modules, and the version of its package.

    Returns:
        The digests, by the paths of the files.
    """
    script = digest_files([SCRIPTS / "paper/finetune.py"])
    code = {**script, **digest_modules("flowpose.paper.finetune"), **network_code}
    return {
        name: _digest_without_messages(SCRIPTS / name) if name.endswith(".py") else digest
        for name, digest in code.items()
        if name not in _NOT_PART_OF_TRAINING
    }


def list_edited(digests: Mapping[str, str]) -> list[str]:
    """List the files of an earlier result of `digest_files` that have other code now."""
    _parse.cache_clear()
    _digest_module.cache_clear()
    paths = {name: SCRIPTS / name for name in digests if name.endswith(".py")}
    return [
        name
        for name, path in paths.items()
        if not path.is_file() or _digest_module(path) != digests[name]
    ]


def list_code(*files: Path) -> list[Path]:
    """List some files and all modules that they import from workflow/scripts, directly or not."""
    ignored = {file for pattern in _IGNORED_FILES for file in SCRIPTS.glob(pattern)}
    visited, frontier = set[Path](), set(files) - ignored
    while frontier:
        visited |= frontier
        frontier = {file for path in frontier for file in _find_imports(path)} - visited - ignored
    return sorted(visited)


@cache
def _digest_module(path: Path) -> str:
    """Hash the code of a module and its data files, as 12 hexadecimal digits."""
    return _add_data_files(path, _parse(path).digest)


def _digest_without_messages(path: Path) -> str:
    return _add_data_files(path, _parse(path).without_messages)


def _add_data_files(path: Path, digest: str) -> str:
    data_files = filter(Path.is_file, map(path.with_suffix, _DATA_SUFFIXES))
    content = b"".join([digest.encode(), *map(Path.read_bytes, data_files)])
    return hashlib.sha256(content).hexdigest()[:12]


@cache
def _parse(path: Path) -> _Code:
    source = path.read_bytes()
    if path.suffix != ".py":
        digest = hashlib.sha256(source).hexdigest()
        return _Code(digest, digest, [])
    # Parsing all files would delay every run by a second.
    parser = Path(syntax.__file__).read_bytes() + Path(__file__).read_bytes()
    cached = SCRIPTS / "__pycache__" / f"{hashlib.sha256(source + parser).hexdigest()}.json"
    with suppress(OSError, ValueError):
        return _Code(*json.loads(cached.read_text()))
    tree = ast.parse(source, path)
    digest, imports = digest_tree(tree)
    without_messages, _ = digest_tree(_MessageRemover().visit(tree))
    code = _Code(digest, without_messages, imports)
    with suppress(OSError):
        cached.parent.mkdir(exist_ok=True)
        cached.write_text(json.dumps(code))
    return code


@cache
def _find_imports(path: Path) -> set[Path]:
    """Find the files in workflow/scripts that a file imports."""
    imports = _parse(path).imports
    # `from flowpose import evaluate` imports the whole API, but only when it runs.
    public = (name for name in imports if re.fullmatch(r"flowpose(\.[^_.]\w*)?", name))
    if any(len(find_module(name, SCRIPTS)) == 1 for name in public):
        imports = [
            *imports,
            "flowpose.steps",
            "flowpose.api.evaluation",
            "flowpose.api.video_poses",
        ]
    # A script can also import the files beside it.
    roots = {SCRIPTS} if path.with_name("__init__.py").exists() else {SCRIPTS, path.parent}
    return {file for name in imports for root in roots for file in find_module(name, root)}


class _MessageRemover(ast.NodeTransformer):
    """Removes the texts of logs and errors from a syntax tree. Their conditions stay."""

    def visit_Call(self, node: ast.Call) -> ast.AST:
        function = ast.unparse(node.func)
        if function == "check":
            node.args = node.args[:1]
        elif function.startswith("_log.") or function.endswith("Error"):
            node.args = []
        return self.generic_visit(node)

    def visit_Assign(self, node: ast.Assign) -> ast.AST:
        is_text = isinstance(node.value, ast.Constant | ast.JoinedStr)
        if is_text and ast.unparse(node.targets[0]) in _MESSAGE_NAMES:
            node.value = ast.Constant("")
        return self.generic_visit(node)
