"""Start Snakemake with a single progress bar, in place of its job-by-job output.

    python -m launching.calm [TARGET ...] [OPTION ...]

Without targets, the run makes the config's `exports`, and prints the table.
"""

import json
import os
import re
import sys
from argparse import ArgumentParser
from collections.abc import Sequence
from contextlib import chdir
from pathlib import Path
from typing import Literal, NoReturn

import yaml

from flowpose.errors import check
from flowpose.home import SCRIPTS
from flowpose.settings.config_file import parse_value
from planning.given_files import check_config_files, exit_on_input_error

# With one of these, the user or a profile says how many cores there are.
_CORE_OPTIONS = ("-c", "--cores", "-j", "--jobs", "--profile", "--workflow-profile")


def run_snakemake(
    arguments: Sequence[str], command: Literal["make", "study"], folder: Path = Path()
) -> NoReturn:
    """Replace this process by Snakemake, so that signals and the exit status are Snakemake's.

    Args:
        arguments: Snakemake's targets, if any, and then its options. By default, it uses all cores.
        command: What the user has typed. The messages of the run give advice for that command.
        folder: The folder with the Snakefile.
    """
    parser = ArgumentParser(add_help=False, allow_abbrev=False)
    parser.add_argument("-n", "--dry-run", "--dryrun", action="store_true")
    parser.add_argument(*_CORE_OPTIONS, dest="cores", nargs="?", const="all")
    parser.add_argument("--configfile", "--configfiles", nargs="+", action="extend", default=[])
    parser.add_argument("--config", "-C", nargs="+", action="extend", default=[])
    given, _ = parser.parse_known_args(arguments)
    # Snakemake parses these before the workflow can, and would answer with a traceback.
    with chdir(folder), exit_on_input_error():
        check_config_files([*given.configfile, "config/config.yaml"])
        arguments = [nest_key(item) if item in given.config else item for item in arguments]
    if not arguments or arguments[0].startswith("-"):
        # The rule `table` computes nothing. Forcing it prints the table even if it is up to date.
        forced = [] if given.dry_run else ["--forcerun", "table"]
        arguments = ["all", "table", *forced, *arguments]
    cores = [] if given.cores else ["--cores", "all"]
    # Snakemake finds the plugin with the progress bar on Python's path.
    path = os.pathsep.join(filter(None, [str(SCRIPTS), os.getenv("PYTHONPATH")]))
    environment = os.environ | {"PYTHONPATH": path, "FLOWPOSE_COMMAND": command}
    # The run names its results relative to the user's folder. `make -C` leaves PWD outdated.
    environment["PWD"] = str(Path.cwd())
    # With -P, a file in the user's folder cannot replace a module.
    snakemake = [sys.executable, "-P", "-m", "snakemake", *arguments]
    # A dry run has no progress, and Snakemake's own output gives each job's files and reason.
    logger = [] if given.dry_run else ["--logger", "progress"]
    sys.stdout.flush()
    with chdir(folder):
        os.execve(sys.executable, [*snakemake, *cores, *logger], environment)


def nest_key(item: str) -> str:
    """Write an item of --config, such as `frames.count=3`, as Snakemake takes it: with braces.

    Raises:
        InputError: The item is not KEY=VALUE, or YAML would misread its value.
    """
    key, sign, text = item.partition("=")
    first, *others = key.split(".")
    is_key = sign and re.fullmatch(r"[a-zA-Z_][\w-]*\w", first) and all(others)
    check(is_key, f"--config {item}", "expected KEY=VALUE, such as frames.count=5")
    if not others:
        return item
    try:
        (value,) = parse_value(f"{json.dumps(others[-1])}: {text}", f"--config {key}").values()
    except yaml.YAMLError:
        # Snakemake, too, takes such a value as text.
        value = text
    for name in reversed(others):
        value = {name: value}
    return f"{first}={yaml.safe_dump(value, default_flow_style=True, sort_keys=False)}"


if __name__ == "__main__":
    run_snakemake(sys.argv[1:], "make")
