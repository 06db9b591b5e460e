"""Hashes of the source code that a job runs, so that a job reruns only if its code has changed.

A job's code is its script and every module in workflow/scripts that the script imports, directly or
indirectly, and the .smk file of its rule. A rule depends on these hashes by listing `code(...)`
among its inputs. Comments, docstrings, the formatting of Python files and the wording of warnings
and errors do not affect the hashes.
"""

import ast
import hashlib
import io
import json
import os
import re
import tokenize
from collections.abc import Iterable, Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path

from flowpose._utils import syntax
from flowpose._utils.syntax import Code, describe_tree, find_module, follow_imports
from flowpose.errors import check
from flowpose.home import IS_PACKAGED, LIBRARY
from flowpose.io.storage.hashes import digest_value
from planning import message_texts

SCRIPTS = Path(__file__).resolve().parents[1]
# These files cannot change a result: they only log, check or define types, or their values are
# tracked in the settings files. They are not hashed, nor are modules that only they import.
_IGNORED_FILES = (
    "flowpose/errors.py",
    "flowpose/arrays.py",
    "flowpose/__init__.py",
    "flowpose/formats.py",
    "flowpose/home.py",
    "flowpose/limits.py",
    "flowpose/_utils/allocator.py",
    "flowpose/_utils/extras.py",
    "flowpose/settings/*.py",
    "flowpose/io/storage/provenance.py",
    "flowpose/io/storage/atomic.py",
    "flowpose/io/storage/hashes.py",
    "flowpose/io/storage/locks.py",
    "flowpose/io/storage/versions.py",
    "planning/*.py",
    "running/*.py",
    # Restyling people.png should not rerun the tracker and every job after it.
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
_API = ("flowpose.steps", "flowpose.api.evaluation", "flowpose.api.video_poses")

RULES = SCRIPTS.parent / "rules"
# A study's own rules and scripts are in the same folders as flowpose's, below the study's folder.
_OWN_RULES, _OWN_SCRIPTS = Path("workflow/rules"), Path("workflow/scripts")
_RULE_DOCSTRING = re.compile(r'^(rule \w+:\n) +""".*?"""\n', re.MULTILINE | re.DOTALL)
_RULE_MESSAGE = re.compile(r"\n {4}message:(?:\n {8}.*)+")


def digest_rule(name: str) -> dict[str, str]:
    """Hash the code of a rule: its script, the script's imports, and the rule's .smk file.

    Args:
        name: The rule's file and the rule, such as "paper/finetune" for `finetune` in paper.smk.

    Returns:
        The hash of each Python file by its path, and the hash of the .smk file by its name.
        Comments, docstrings and the rules' messages do not affect the hashes.

    Raises:
        InputError: The script does not exist, or the .smk file does not.
    """
    rule_name, script_name = f"{Path(name).parent}.smk", f"stages/{Path(name).name}.py"
    is_own = not ((RULES / rule_name).exists() and (SCRIPTS / script_name).exists())
    rules, scripts = (_OWN_RULES, _OWN_SCRIPTS) if is_own else (RULES, SCRIPTS)
    rule_file, script = rules / rule_name, scripts / script_name
    for path in script, rule_file:
        remedy = '"paper/finetune" stands for paper.smk, and the script stages/finetune.py'
        check(path.is_file(), f'code("{name}")', f"{path}: no such file", remedy)
    digest = digest_value(remove_comments(rule_file.read_text("utf-8")))
    return digest_code(str(script.absolute())) | {rule_file.name: digest}


def remove_comments(source: str) -> str:
    """Remove the comments, blank lines, rule docstrings and messages from a .smk file's text."""
    lines = source.split("\n")
    # Python's tokenizer knows whether a # is within a string.
    for token in tokenize.generate_tokens(io.StringIO(source).readline):
        if token.type == tokenize.COMMENT:
            row, column = token.start
            lines[row - 1] = lines[row - 1][:column].rstrip()
    code = "\n".join(filter(str.strip, lines))
    return _RULE_MESSAGE.sub("", _RULE_DOCSTRING.sub(r"\1", code))


@cache
def digest_code(script: str) -> dict[str, str]:
    """Hash the script of a Snakemake rule, and every module of the project that it imports.

    Comments, docstrings, formatting and the wording of messages do not affect the hashes.

    Args:
        script: The script's path relative to workflow/scripts, such as "stages/finetune.py", or
            its absolute path.

    Returns:
        The hash of each file, by its path relative to workflow/scripts.
    """
    return digest_files(list_code(SCRIPTS / script))


@cache
def digest_modules(*modules: str) -> dict[str, str]:
    """Hash the named modules and every module of the project that they import.

    This covers code that a job loads by name at run time, such as a file reader or a flow network,
    and that is therefore not among the imports of the job's script.

    Args:
        *modules: Dotted module names, such as "flowpose.paper.finetune".

    Returns:
        The hash of each file, by its path relative to workflow/scripts.
    """
    files = (file for module in modules for file in _find_module(module, SCRIPTS))
    return digest_files(list_code(*files))


def digest_files(files: Iterable[Path]) -> dict[str, str]:
    """Hash the code of each given source file, without following its imports.

    Args:
        files: The absolute paths of the files.

    Returns:
        The hash of each file, by a name that stays the same if flowpose or the study is moved. For
        flowpose's own files, that is the path relative to workflow/scripts.
    """
    return {_name_file(path): _digest_module(path) for path in files}


def digest_training(network_code: Mapping[str, str]) -> dict[str, str]:
    """Hash the source files that affect the result of finetuning a flow network.

    A saved training run is reused as long as these hashes stay the same. They cover the finetuning
    script, the training code with its imports, and the network's code. To avoid needless
    retraining, they ignore file readers, and modules that only deal with hardware, caches and logs.

    Args:
        network_code: A hash for the path of each source file of the network. If the network comes
            from an installed package, one more entry holds that package's version.

    Returns:
        The hash of each file, by its path. A package version in `network_code` is included
        unchanged.
    """
    script = digest_files([SCRIPTS / "stages/finetune.py"])
    code = {**script, **digest_modules("flowpose.paper.finetune"), **network_code}
    return {name: digest for name, digest in code.items() if name not in _NOT_PART_OF_TRAINING}


def list_edited(digests: Mapping[str, str]) -> list[str]:
    """List the Python files that have been edited or deleted since they were hashed.

    Args:
        digests: The earlier hash of each file, by its path relative to workflow/scripts.

    Returns:
        The paths of the files whose code now has a different hash.
    """
    _parse.cache_clear()
    _digest_module.cache_clear()
    paths = {name: _locate_file(name) for name in digests if name.endswith(".py")}
    return [
        name
        for name, path in paths.items()
        if not path.is_file() or _digest_module(path) != digests[name]
    ]


def list_code(*files: Path) -> list[Path]:
    """List the given source files and all project modules that they import, even indirectly.

    Modules that cannot affect results, such as those for settings, logging and planning, are left
    out, and their imports are not followed.

    Args:
        *files: The absolute paths of the files to start from.

    Returns:
        The sorted absolute paths.
    """
    ignored = {file for pattern in _IGNORED_FILES for file in _get_root(pattern).glob(pattern)}
    # A script can also import the files beside it.
    folders = [file.parent for file in files if not file.with_name("__init__.py").exists()]
    return follow_imports(files, [SCRIPTS, *folders], ignored, read=_read_code, find=_find_module)


def _get_root(name: str) -> Path:
    """Return the folder that contains the package with which a path or a dotted name begins."""
    is_library = re.match(r"flowpose\b", name)
    return LIBRARY.parent if is_library and IS_PACKAGED else SCRIPTS


# Most scripts import the same modules.
@cache
def _find_module(name: str, root: Path) -> list[Path]:
    """Find the files of an imported name. Of the installed packages, only flowpose is searched."""
    return find_module(name, _get_root(name) if root == SCRIPTS else root)


def _name_file(path: Path) -> str:
    """Name a source file, such as "flowpose/errors.py", or "./workflow/mine.py" in a study."""
    if path.is_relative_to(SCRIPTS):
        return path.relative_to(SCRIPTS).as_posix()
    if path.is_relative_to(LIBRARY):
        return path.relative_to(LIBRARY.parent).as_posix()
    return f"./{os.path.relpath(path)}"


def _locate_file(name: str) -> Path:
    """Return the absolute path of the source file that `_name_file` has named."""
    return Path(name).absolute() if name.startswith("./") else _get_root(name) / name


@cache
def _digest_module(path: Path) -> str:
    """Hash a module's code together with its data files, such as weights, as 12 hex digits."""
    data_files = filter(Path.is_file, map(path.with_suffix, _DATA_SUFFIXES))
    content = b"".join([_parse(path).digest.encode(), *map(Path.read_bytes, data_files)])
    return hashlib.sha256(content).hexdigest()[:12]


@cache
def _parse(path: Path) -> Code:
    """Compute the hash and the imports of a source file, or read them from a cache on disk.

    A file that is not Python is hashed byte by byte, and has no imports.
    """
    source = path.read_bytes()
    if path.suffix != ".py":
        return Code(hashlib.sha256(source).hexdigest(), [], [])
    # Without a cache on disk, parsing all files would delay every run by a second.
    parser = Path(syntax.__file__).read_bytes() + Path(message_texts.__file__).read_bytes()
    # An installed package may be read-only.
    folder = Path(".snakemake/flowpose/code") if IS_PACKAGED else SCRIPTS / "stages/__pycache__"
    cached = folder / f"{hashlib.sha256(source + parser).hexdigest()}.json"
    with suppress(OSError, ValueError):
        return Code(*json.loads(cached.read_text()))
    code = describe_tree(message_texts.remove_messages(ast.parse(source, path)))
    with suppress(OSError):
        cached.parent.mkdir(parents=True, exist_ok=True)
        cached.write_text(json.dumps(code))
    return code


@cache
def _read_code(path: Path) -> Code:
    """Parse a source file of the project, and add the modules that it imports only when it runs."""
    code = _parse(path)
    # `from flowpose import evaluate` imports the whole API.
    public = (name for name in code.imports if re.fullmatch(r"flowpose(\.[^_.]\w*)?", name))
    if any(len(_find_module(name, SCRIPTS)) == 1 for name in public):
        return code._replace(imports=[*code.imports, *_API])
    return code
