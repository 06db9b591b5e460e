"""Stand-ins for the paths that Snakemake cannot use as they are: a user's files, and its Python."""

import multiprocessing
import os
import re
import shlex
import sys
import time
from contextlib import suppress
from pathlib import Path

from flowpose.io.storage.hashes import digest_value

_LINKS = Path(".snakemake/flowpose/links")
# Snakemake reads {word} as a wildcard, and <word> as a variable, and has no escape for the latter.
# It also passes a cluster job's inputs through a shell, in double quotes.
_SYNTAX = re.compile(r'[{}<>$`"\\\n]')


def link_if_needed(path: str) -> str:
    """Return a symbolic link to a user's file if Snakemake would stumble over it, or else `path`.

    Snakemake expands parts of a name, and fails a job whose output is older than an input, such as
    a video from a camera whose clock is ahead. A link has a name and a date of its own.
    """
    if not os.path.lexists(path):
        return path
    if not _SYNTAX.search(path) and os.lstat(path).st_mtime <= time.time():
        return path
    target = Path(path).absolute()
    link = _LINKS / digest_value(str(target)) / _SYNTAX.sub("_", target.name)
    link.parent.mkdir(parents=True, exist_ok=True)
    with suppress(FileExistsError):
        link.symlink_to(target)
    return str(link)


def follow_link(path: str) -> str:
    """Undo `link_if_needed`, so that a job knows a file by its own name."""
    if not Path(path).is_relative_to(_LINKS):
        return path
    return str(Path(path).readlink()).removeprefix(f"{Path.cwd()}/")


def name_python_for_shell() -> None:
    """Let Snakemake find this Python by its bare name, if its path has spaces or the like.

    Snakemake writes `sys.executable` into its shell commands without quotes. Quotes in that
    variable would break a rule that passes it to `subprocess`, whereas a name suits both.
    """
    if shlex.quote(sys.executable) != sys.executable:
        # multiprocessing would not search the PATH.
        multiprocessing.set_executable(sys.executable)
        folder, sys.executable = os.path.split(sys.executable)
        os.environ["PATH"] = os.pathsep.join([folder, os.getenv("PATH", os.defpath)])
