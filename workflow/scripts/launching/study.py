"""The command line of `flowpose study`, and the config that follows from it."""

import re
import shlex
import signal
import sys
from argparse import SUPPRESS, ArgumentParser, Namespace, RawDescriptionHelpFormatter
from functools import reduce
from pathlib import Path
from typing import Any, NoReturn

import yaml

from flowpose.errors import InputError, check
from flowpose.home import HOME
from flowpose.io.storage.atomic import write_text
from flowpose.io.storage.hashes import digest_value
from flowpose.io.storage.user_files import suggest_path
from flowpose.settings import merge
from flowpose.settings.config_file import decode_config, parse_config, parse_value
from flowpose.settings.merging import get_value
from launching.calm import nest_key, run_snakemake
from launching.config_text import set_keys
from launching.folder import CONFIG, TEMPLATE, is_study, set_up
from launching.truth_format import choose_format
from planning.configuration import Config
from planning.labels import match_truth_files

# The files in config/ that make up each shipped experiment. A later file changes the first.
EXPERIMENTS = {
    "h36m": ["h36m"],
    "h36m_fast": ["h36m_fast"],
    "3dpw": ["3dpw"],
    "sintel": ["sintel"],
    "sintel_paper": ["sintel", "sintel_paper"],
}
_DEMO_FOLDER = Path("flowpose-demo")
_COMPOSED = Path(".snakemake/flowpose/configs")
_CONFIG_SUFFIXES = (".yaml", ".yml", ".json")
_DESCRIPTION = f"""Run the paper's method, two others and two controls on videos, and compare them.

The first call sets up the current folder as a Snakemake project, with the settings in
{CONFIG}. Later calls need no arguments, and repeat only what has changed.
`snakemake --cores 4 results/table.csv` then works in the folder, too.

VIDEOS is a folder of videos, one video, or the name of an experiment:
{", ".join(EXPERIMENTS)}."""
_EPILOG = f"""Further options are Snakemake's, such as --dry-run or --profile profiles/slurm.
The first call writes the keys of --configfile and --config into {CONFIG}.
In later calls, they hold only for that run, and a --configfile that names videos
replaces the study's config. This file describes all keys:
{HOME / "docs/reference/config.md"}"""


def main(arguments: list[str]) -> NoReturn:
    """Set up the study that the command line describes unless it exists, and run it.

    Raises:
        InputError: The command line or a config is wrong, or the folder cannot take this study.
    """
    given, options = _parse(arguments)
    folder = _DEMO_FOLDER if given.demo else Path()
    if given.status:
        _print_status(folder)
    if is_study(folder):
        options += _pass_on_changes(given, folder)
    else:
        config = _compose_config(given)
        _validate(config)
        set_up(folder, config)
        print(f"This study's settings are in {folder / CONFIG}.")
    run_snakemake(options, "study", folder)


def _parse(arguments: list[str]) -> tuple[Namespace, list[str]]:
    """Separate this command's own arguments from the options that are left to Snakemake."""
    parser = ArgumentParser(
        "flowpose study",
        "%(prog)s [VIDEOS | --demo] [--truth FILE] [--status] [OPTION ...]",
        _DESCRIPTION,
        _EPILOG,
        formatter_class=RawDescriptionHelpFormatter,
        allow_abbrev=False,
    )
    labels = "the labelled joints as npz or COCO's JSON, such as 'labels/{sequence}.npz'"
    parser.add_argument("--truth", metavar="FILE", help=labels)
    parser.add_argument("--demo", action="store_true", help=f"run the demo in ./{_DEMO_FOLDER}")
    parser.add_argument("--status", action="store_true", help="show the progress of the last run")
    lists: dict[str, Any] = {"nargs": "+", "action": "extend", "default": [], "help": SUPPRESS}
    parser.add_argument("--configfile", "--configfiles", type=Path, **lists)
    parser.add_argument("--config", "-C", **lists)
    parser.add_argument("--directory", "-d", "--snakefile", "-s", dest="elsewhere", help=SUPPRESS)
    given, options = parser.parse_known_args(arguments)
    remedy = "change to the study's folder instead"
    check(not given.elsewhere, "--directory, --snakefile", "not options of flowpose study", remedy)
    _check_config_options(given)
    # Only the place tells the videos from the value of one of Snakemake's options.
    given.videos = options.pop(0) if options and not options[0].startswith("-") else None
    if options and not options[0].startswith("-"):
        remedy = "put the videos into one folder, and name that folder"
        raise InputError(f"{options[0]}: a study takes one folder or one video ({remedy})")
    problem = "the demo has its own videos and labels"
    check(not (given.demo and (given.videos or given.truth)), "--demo", problem, "leave out --demo")
    return given, options


def _check_config_options(given: Namespace) -> None:
    """Refuse a file as --config, which `flowpose VIDEO` would take, and keys as --configfile."""
    for item in given.config:
        is_key, where = "=" in item, f"--config {item}"
        is_file = item.lower().endswith(_CONFIG_SUFFIXES) and (not is_key or Path(item).is_file())
        remedy = f"type --configfile {shlex.quote(item)}"
        check(not is_file, where, "for a study, this option takes KEY=VALUE, and no file", remedy)
        check(is_key, where, "expected KEY=VALUE", "name the videos before --config")
    for path in given.configfile:
        is_key = bool(re.match(r"[\w.-]+=", str(path))) and not path.exists()
        remedy = f"type --config {shlex.quote(str(path))}"
        check(not is_key, f"--configfile {path}", "this option takes a file", remedy)


def _print_status(folder: Path) -> NoReturn:
    # This import is slow, and a run does not need it.
    from running import status

    # So that `flowpose study --status | head` ends without a traceback.
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    status.main(str(folder))
    sys.exit()


def _list_shipped(given: Namespace) -> list[Path]:
    """List the configs of the demo or of the experiment that the command line names, if any."""
    names = ["config"] if given.demo else EXPERIMENTS.get(given.videos, [])
    if given.videos in EXPERIMENTS:
        problem = "this is the name of an experiment, but also of a file or folder here"
        remedy = f"write ./{given.videos} for your videos, or run the experiment in another folder"
        check(not Path(given.videos).exists(), given.videos, problem, remedy)
    return [HOME / f"config/{name}.yaml" for name in names]


def _pass_on_changes(given: Namespace, folder: Path) -> list[str]:
    """Return Snakemake's options for the keys that a later call changes for this one run."""
    files = given.configfile
    if not _has_whole_config(given):
        _check_same_study(given, _read(folder / CONFIG))
    elif given.videos or given.truth or given.demo:
        # The study's config is not read, so it cannot supply what these arguments stand for.
        _validate(config := _compose_config(given))
        files = [folder / _COMPOSED / f"{digest_value(config)}.yaml"]
        write_text(files[0], config)
    options = ["--configfile", *(str(path.absolute()) for path in files)] if files else []
    return [*options, "--config", *given.config] if given.config else options


def _has_whole_config(given: Namespace) -> bool:
    return any(Config.is_whole(_read(path)) for path in given.configfile)


def _check_same_study(given: Namespace, values: dict[str, Any]) -> None:
    """Refuse videos or labels that are not those of the folder's config, `values`."""
    remedy = f"edit the key {{}} in {CONFIG}, or run flowpose study in another folder"
    if shipped := _list_shipped(given):
        dataset = reduce(merge, [*map(_read, shipped), *_list_changes(given)])["dataset"]
        problem = f"this folder has the study {values.get('dataset')}"
        is_same = given.demo or values.get("dataset") == dataset
        check(is_same, given.videos, problem, remedy.format("dataset"))
    for key, path in ("videos", not shipped and given.videos), ("truth.file", given.truth):
        own = get_value(values, key)
        is_same = not path or (own and Path(path).resolve() == Path(str(own)).resolve())
        problem = f"this folder's study has {key}: {own or 'null'}"
        check(is_same, path, problem, remedy.format(key.removesuffix(".file")))


def _compose_config(given: Namespace) -> str:
    """Write the config of a new study: a base with comments, and the command line's keys in it."""
    shipped, changes = _list_shipped(given), _list_changes(given)
    if shipped:
        base, changes = shipped[0], [*map(_read, shipped[1:]), *changes]
    elif not given.videos and any(map(Config.names_videos, changes[: len(given.configfile)])):
        # Such a config is a whole study, which should be the same as with Snakemake alone.
        base, changes = given.configfile[0], changes[1:]
    else:
        base, changes = TEMPLATE / "config.yaml", [{"videos": given.videos}, *changes]
    if given.truth:
        keys = get_value(reduce(merge, _list_changes(given), dict[str, Any]()), "truth") or {}
        name = get_value(keys, "format") or choose_format(given.truth, keys)
        changes.insert(0, {"truth": {"format": name, "file": given.truth}})
    return reduce(set_keys, changes, decode_config(base.read_bytes(), base))


def _list_changes(given: Namespace) -> list[dict[str, Any]]:
    """List the keys of each --configfile, and then those of each item of --config."""
    changes = list(map(_read, given.configfile))
    for item in given.config:
        name, _, text = nest_key(item).partition("=")
        try:
            changes.append({name: parse_value(text, f"--config {name}")})
        except yaml.YAMLError:
            # Snakemake, too, takes such a value as text.
            changes.append({name: text})
    return changes


def _validate(config: str) -> None:
    """Check a new config before it is written, so that the user can correct the command line."""
    values = parse_config(config.encode(), CONFIG)
    problem = "no study has been set up in this folder"
    remedy = "name the videos first, as in flowpose study clips, or try flowpose study --demo"
    check(Config.names_videos(values), Path.cwd(), problem, remedy)
    if isinstance(videos := values.get("videos"), str):
        exists = Path(videos).expanduser().exists()
        check(exists, videos, "no such video or folder", suggest_path(videos))
    parsed = Config.read(values)
    if parsed.truth:
        match_truth_files(
            "truth", parsed.truth, parsed.model_dump(exclude_unset=True).get("sequences", {})
        )


def _read(path: Path) -> dict[str, Any]:
    check(path.is_file(), path, "no such file", suggest_path(str(path)))
    return parse_config(path.read_bytes(), path)
