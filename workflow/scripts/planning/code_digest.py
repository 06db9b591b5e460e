"""Digests of the code of a rule, so that the rule runs again when its code changes.

Snakemake itself looks only at a script's date: it misses edits of imported modules, and re-runs
rules whose script was only touched. Most rules hash all that their script imports. Those that can
take days hash only their own mathematics, and a version number stands for the rest.
"""

import ast
import hashlib
import json
import os
from contextlib import suppress
from functools import cache
from pathlib import Path

SCRIPTS = Path(__file__).parents[1]
# Raise this if an edit outside OWN_MATHEMATICS changes the results of those rules. That repeats all
# finetunings. tests/unit/planning/test_version.py fails if the results change and this does not.
VERSION = 2
_TRAINING = ("flow/finetuning.py", "flow/schedule.py", "flow/raft/training.py")
# The modules of the library that count for a script, beside its stage.
OWN_MATHEMATICS = {
    "finetune_raft.py": _TRAINING,
    "paper_finetune_raft.py": (*_TRAINING, "paper/targets.py"),
    "paper_estimate_flow.py": ("flow/raft/training.py", "paper/compact_flow.py"),
    "paper_refine_pose.py": ("paper/energy.py", "paper/refine.py", "paper/sampling.py"),
}
# These files change no result. They only log, check and define types, or their values are among a
# job's parameters. They are ignored, and so is what only they import.
_IGNORED_FILES = (
    "jobs.py",
    "flowpose/errors.py",
    "flowpose/arrays.py",
    "flowpose/__init__.py",
    "flowpose/formats.py",
    "flowpose/settings/*.py",
    "flowpose/storage/provenance.py",
    "flowpose/storage/atomic.py",
    # Only the scripts of OWN_MATHEMATICS run these.
    "flowpose/flow/forward_pass.py",
    "flowpose/flow/raft/training.py",
)
# A module's data files, such as a network's weights, have its name, and are in the same folder.
_DATA_SUFFIXES = (".html", ".js", ".npz")


@cache
def code_digest(script: str, *readers: str, without: tuple[str, ...] = ()) -> str:
    """Hash the files that `list_code` finds for these arguments, as 12 hexadecimal digits.

    Comments, docstrings and formatting do not count.
    """
    digest = hashlib.sha256(b"%d" % VERSION if script in OWN_MATHEMATICS else b"")
    for path in list_code(script, *readers, without=without):
        digest.update(_content(path))
    return digest.hexdigest()[:12]


@cache
def digest_source(file: Path) -> str:
    """Hash the code of a user's file, and of the modules in its folder that it imports.

    The digest has 12 hexadecimal digits. Comments, docstrings and formatting do not count.

    Raises:
        SyntaxError: A file is not valid Python.
    """
    digests, frontier = dict[Path, str](), {file}
    while frontier:
        path = frontier.pop()
        digests[path], imports = _digest_and_imports(path.read_bytes(), str(path))
        for name in imports:
            # A relative import begins with a dot for each level.
            level = len(name) - len(name.lstrip("."))
            root = path.joinpath(*[".."] * level) if level else file.parent
            frontier |= set(_module_files(name[level:], Path(os.path.normpath(root))))
        frontier -= digests.keys()
    text = "\n".join(digests[path] for path in sorted(digests))
    return hashlib.sha256(text.encode()).hexdigest()[:12]


def list_code(script: str, *readers: str, without: tuple[str, ...] = ()) -> list[Path]:
    """List a script and all modules that it imports from workflow/scripts, directly or not.

    Args:
        script: The name of a file in workflow/scripts.
        *readers: The modules of the formats that the job reads, which it imports by name.
        without: Modules that cannot change this job's result, such as those of another estimator.
            They are left out, and so is what only they import.

    Returns:
        The sorted files. For a script of OWN_MATHEMATICS, only its stage and those modules.
    """
    if script in OWN_MATHEMATICS:
        names = f"stages/{script}", *OWN_MATHEMATICS[script]
        return sorted(SCRIPTS / "flowpose" / name for name in names)
    ignored = {file for pattern in _IGNORED_FILES for file in SCRIPTS.glob(pattern)}
    ignored |= {SCRIPTS.joinpath(*module.split(".")).with_suffix(".py") for module in without}
    files = [
        SCRIPTS / script,
        *(file for module in readers for file in _module_files(module, SCRIPTS)),
    ]
    visited, frontier = set[Path](), set(files) - ignored
    while frontier:
        visited |= frontier
        frontier = {file for path in frontier for file in _parse(path)[1]} - visited - ignored
    return sorted(visited)


@cache
def _content(path: Path) -> bytes:
    """What counts of a module: its name, the digest of its code, and its data files."""
    code = f"{path.relative_to(SCRIPTS).as_posix()}\n{_parse(path)[0]}\n".encode()
    data_files = filter(Path.is_file, map(path.with_suffix, _DATA_SUFFIXES))
    return b"".join([code, *map(Path.read_bytes, data_files)])


@cache
def _parse(path: Path) -> tuple[str, set[Path]]:
    """The digest of a file's code, and the files that it imports."""
    source = path.read_bytes()
    # Parsing all files would delay every run by half a second.
    key = hashlib.sha256(source + Path(__file__).read_bytes()).hexdigest()
    cached = SCRIPTS / "__pycache__" / f"{key}.json"
    try:
        digest, imports = json.loads(cached.read_text())
    except (OSError, ValueError):
        digest, imports = _digest_and_imports(source)
        with suppress(OSError):
            cached.parent.mkdir(exist_ok=True)
            cached.write_text(json.dumps([digest, imports]))
    return digest, {file for name in imports for file in _module_files(name, SCRIPTS)}


def _digest_and_imports(source: bytes, file: str = "") -> tuple[str, list[str]]:
    """The digest of code without its comments and docstrings; and what it imports."""
    tree, imports = ast.parse(source, file), []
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


@cache
def _module_files(name: str, root: Path) -> list[Path]:
    """The module's file and the `__init__.py` of its packages, if they are in the folder `root`."""
    if not name:
        return []
    path = root.joinpath(*name.split("."))
    own = [file for file in (path.with_suffix(".py"), path / "__init__.py") if file.is_file()]
    return _module_files(name.rpartition(".")[0], root) + own
