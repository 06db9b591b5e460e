"""The command `flowpose`, which writes the poses and the optical flow of videos into folders.

This module turns the options into settings, and errors into one-line messages. The work is done by
`extract_video` and `extract_videos` in `flowpose.command`. docs/how-to/own-video.md is the user's
guide. The subcommand `flowpose study` is in the workflow's package `launching`, and
`flowpose gpu-check` in `gpu_check`.
"""

import atexit
import io
import logging
import os
import re
import shlex
import signal
import sys
from functools import reduce
from pathlib import Path
from pkgutil import resolve_name
from typing import Any, get_args

import click
from click import option

import flowpose
from flowpose._utils.allocator import keep_freed_memory
from flowpose._utils.extras import require
from flowpose._utils.shutdown import skip_last_collection
from flowpose.errors import (
    FlowposeError,
    InputError,
    SettingsError,
    check,
    describe_error,
)
from flowpose.home import SCRIPTS
from flowpose.settings import Export, ExtractionSettings, merge
from flowpose.settings.config_file import parse_config
from flowpose.threads import choose_thread_variables

# The values of these options go into the section `frames` of the settings.
_FRAME_KEYS = ("start", "end", "step")
# A config file with one of these keys is meant for Snakemake.
_STUDY_KEYS = {"dataset", "methods", "videos", "sequences", "human36m", "threedpw", "extract"}
# Users guess such options to select the paper's method.
_METHOD_OPTIONS = ("--method", "--algorithm", "--paper")
_OTHER_METHOD = (
    "This command runs only the guided method. For the paper's method, see flowpose study --help"
)


class _ConfigFile(click.File):
    """The file of `--config`. For `flowpose study`, as for Snakemake, that option takes keys."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        """Open the file, or say what to type in place of KEY=VALUE."""
        if (match := re.fullmatch(r"([\w.-]+)=(.*)", str(value))) and not Path(value).exists():
            raise InputError(f"--config {value}: {_advise_on_key(*match.groups())}")
        return super().convert(value, param, ctx)


@click.command(
    context_settings={"help_option_names": ["-h", "--help"]},
    epilog=f"{_OTHER_METHOD}. To test a GPU, run flowpose gpu-check.",
)
@click.argument("videos", nargs=-1, required=True, metavar="VIDEO...")
@option("-o", "--out", default="results", metavar="OUT", help="Output folder (default: results).")
@option(
    "--export",
    "exports",
    multiple=True,
    type=click.Choice(get_args(Export)),
    metavar="FORMAT",
    help=f"Also write one of {', '.join(get_args(Export))}. Repeat the option for several formats.",
)
@option("--page/--no-page", default=None, help="Write the web page, or skip it to save much time.")
@option("--start", type=float, metavar="S", help="Skip the video before this time, in seconds.")
@option("--end", type=float, metavar="S", help="Skip the video after this time, in seconds.")
@option("--step", type=int, metavar="N", help="Process only every N-th frame.")
@option("--cuts", help="First frames of shots (120,345), a CSV file, none, or auto (default).")
@option("--fps", type=float, metavar="HZ", help="True frame rate of images, or of a slow motion.")
@option("--rotate", type=int, metavar="DEG", help="Rotate the video clockwise: 90, 180 or 270.")
@option("--height", "heights", multiple=True, type=float, help="Body height in m, once per person.")
@option("--focal-length", help="The camera's focal length: 26mm (35 mm equivalent), or 1500px.")
@option("--people", type=int, metavar="N", help="Allow up to N people with a pose in a frame.")
@option("--person", type=int, metavar="N", help="Take only the person with number N in people.png.")
@option("--detector", metavar="NAME", help="Another person detector, e.g. facebook/detr-resnet-50.")
@option("--landmarks", metavar="FILE", help="MediaPipe's network, e.g. pose_landmark_heavy.tflite.")
@option("--max-side", type=int, metavar="PX", help="Working size of exported flow (default 1024).")
@option("--bound", type=float, metavar="PX", help="Clip flow JPEGs at this value (default 20).")
@option("--jobs", type=int, metavar="N", help="Process N videos, or N frame pairs, in parallel.")
@option("--config", type=_ConfigFile("rb"), metavar="FILE", help="YAML file with further settings.")
@option("--trust-inputs", is_flag=True, default=None, help="Use estimates that look wrong.")
@option("--overwrite", is_flag=True, help="Compute everything again, and reuse no earlier result.")
@click.version_option(flowpose.__version__)
def command(videos: tuple[str, ...], out: str, config: Any, overwrite: bool, **options: Any) -> int:
    """Estimate the 3D poses of the people in videos, and the optical flow.

    VIDEO is a video file, a folder with the images of one video (which needs --fps), or a folder
    with videos at any depth. The results of each video go into OUT/<name>/: each person's joints
    and joint angles, and a web page that shows the poses and the flow. A second run reuses the
    results that are still up to date, and an interrupted run continues where it has stopped.

    People are numbered from 1, and the image people.png shows their numbers. By default, up to five
    people in each frame get a pose, and spectators, who hardly move while others do, are left out.
    With --people, spectators get a pose too. The first --height is the height of person 1, the
    second one that of person 2, and so on.

    Without --step, the poses are estimated in about 30 frames per second, and an exported flow in
    all frames. For an exported flow, a large video is scaled down until its longer side is
    --max-side. The export denseflow stores the flow compactly, as JPEG images.

    A run on several videos also writes the table OUT/videos.csv, with a row for each video. If such
    a run has an --export, it writes the web pages only with --page.

    The exit status is 0 on success, 1 if a video has failed, and 2 for a wrong option, path or
    config.
    """
    given = {name: value for name, value in options.items() if value not in (None, ())}
    if frames := {name: given.pop(name) for name in _FRAME_KEYS if name in given}:
        given["frames"] = frames
    if "cuts" in given:
        given["cuts"] = _parse_cuts(given["cuts"])
    settings = merge(_read_config(config) if config else {}, given)
    for video in videos:
        check(Path(video).exists(), video, "no such video", _advise_on_path(video, options))
    check(not Path(out).is_file(), out, "a file, but --out needs a folder", "choose another name")
    named = flowpose.steps.list_videos(*videos, fps=settings.get("fps"))
    try:
        if len(videos) == 1 and videos[0] in named.values():
            return _extract_one(videos[0], Path(out, *named), settings, overwrite)
        return _extract_many(named, Path(out), settings, overwrite)
    except Exception as error:
        _print_error(_name_options(describe_error(error, videos[0]), options))
        return 2 if isinstance(error, SettingsError) else 1


def _extract_one(video: str, folder: Path, settings: dict[str, Any], overwrite: bool) -> int:
    """Process one video, print the address of its web page, and return the exit status 0."""
    if overwrite or not flowpose.steps.report_finished(video, folder, settings):
        flowpose.steps.extract_video(video, folder, settings, overwrite=overwrite)
    if ExtractionSettings.parse(settings).page:
        click.echo(f"Open in a browser: {(folder / 'page.html').resolve().as_uri()}")
    return 0


def _extract_many(
    videos: dict[str, str], out: Path, settings: dict[str, Any], overwrite: bool
) -> int:
    """Process several videos, and return the exit status: 0 if all have succeeded, and else 1.

    If web pages were written, the address of the first one is printed.
    """
    table = flowpose.steps.extract_videos(videos, out, settings, overwrite=overwrite)
    finished = table["name"][table["error"] == ""].tolist()
    if finished and ExtractionSettings.parse(settings).for_clips().page:
        page = (out / finished[0] / "page.html").resolve()
        click.echo(f"Each video has a page. Open the first in a browser: {page.as_uri()}")
    return 0 if len(finished) == len(table) else 1


def main() -> None:
    """Set up logging, threads and signals for a terminal, run the command, and exit.

    An error is printed as one line, without a traceback. The exit status is 0 on success, 1 if a
    video has failed, 2 if the command line or the config file is wrong or names no video, and 130
    after an interruption.
    """
    os.environ["FLOWPOSE_COMMAND"] = "flowpose"
    # NumPy, OpenCV and PyTorch are imported only later, so they still read these variables.
    os.environ.update(choose_thread_variables(os.environ))
    atexit.register(skip_last_collection)
    keep_freed_memory()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    # On Windows, redirected output has a code page that lacks most letters of file names.
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="backslashreplace")
    logging.basicConfig(format="Warning: %(message)s")
    status = logging.getLogger("flowpose.status")
    status.addHandler(logging.StreamHandler(sys.stdout))
    status.setLevel(logging.INFO)
    status.propagate = False
    try:
        if sys.argv[1:2] == ["study"]:
            _run_study(sys.argv[2:])
        if sys.argv[1:2] == ["gpu-check"]:
            sys.exit(_check_gpu(sys.argv[2:]))
        sys.exit(command.main(prog_name="flowpose", standalone_mode=False))
    except click.Abort:
        but = ", but without --overwrite," if "--overwrite" in sys.argv else ""
        click.echo(f"Interrupted. Run the same command again{but} to continue.", err=True)
        sys.exit(130)
    except click.ClickException as error:
        _print_error(_describe_wrong_option(error))
    except (FlowposeError, OSError) as error:
        _print_error(str(error))
    sys.exit(2)


def _run_study(arguments: list[str]) -> None:
    """Hand the command `flowpose study` to the workflow's launcher, which ends the process."""
    require("snakemake", "workflow", "flowpose study")
    sys.path.insert(0, str(SCRIPTS))
    resolve_name("launching.study:main")(arguments)


def _check_gpu(arguments: list[str]) -> int:
    """Run the command `flowpose gpu-check`, and return its exit status."""
    require("torch", "torch", "flowpose gpu-check")
    # This imports PyTorch, which is slow and optional.
    from flowpose.gpu_check.report import command as check_gpu

    return check_gpu.main(arguments, "flowpose gpu-check", standalone_mode=False)


def _describe_wrong_option(error: click.ClickException) -> str:
    """Word an error in the command line, with a remedy."""
    if isinstance(error, click.NoSuchOption) and error.option_name.startswith(_METHOD_OPTIONS):
        return f"{error.option_name}: no such option. {_OTHER_METHOD}"
    if isinstance(error, click.NoSuchOption) and error.option_name.startswith("--configfile"):
        return f"{error.option_name}: only flowpose study has this option (type --config FILE)"
    if isinstance(error, click.BadParameter) and error.param and error.param.name == "exports":
        return f"{error.format_message()} (name one at a time: --export bvh --export trc)"
    return f"{error.format_message()} (see flowpose --help)"


def _advise_on_key(key: str, value: str) -> str:
    """Word the error for `--config KEY=VALUE`, with the key's own option if it has one."""
    flag = "--" + key.removeprefix("frames.").replace("_", "-")
    if any(flag in item.opts and not getattr(item, "is_flag", False) for item in command.params):
        remedy = f"type {flag} {shlex.quote(value)}"
    else:
        entry = reduce(lambda text, part: f"{{{part}: {text}}}", reversed(key.split(".")), value)
        remedy = f"write `{entry[1:-1]}` into a file my.yaml, and type --config my.yaml"
    return f"only flowpose study takes KEY=VALUE, and this command takes a file ({remedy})"


def _advise_on_path(video: str, options: dict[str, Any]) -> str:
    """Word the remedy for a missing video, which may be meant as the second value of an option."""
    if options["exports"] and video in get_args(Export):
        return f"repeat the option: --export {options['exports'][0]} --export {video}"
    if options["heights"] and re.fullmatch(r"[\d.]+", video):
        return f"repeat the option: --height {options['heights'][0]} --height {video}"
    return "check the path"


def _parse_cuts(text: str) -> list[int] | str:
    """Convert the text of the option `--cuts` into the value of the setting `cuts`.

    The result is "auto", or the list of the frames at which shots begin. These are read from a text
    such as "120,345" or from a CSV file, and "none" gives an empty list.
    """
    if text.lower().endswith((".csv", ".tsv", ".txt")):
        return flowpose.steps.read_first_frames(text)
    problem = f"expected frame numbers such as 120,345, a CSV file, auto or none, found {text!r}"
    check(re.fullmatch(r"auto|none|\d+(, ?\d+)*", text), "--cuts", problem)
    return text if text == "auto" else [int(number) for number in re.findall(r"\d+", text)]


def _read_config(file: Any) -> dict[str, Any]:
    """Read and validate the settings in the open YAML file of the option `--config`."""
    values = parse_config(file.read(), file.name)
    problem = "this is the config of a study"
    remedy = f"run flowpose study --configfile {file.name}"
    check(_STUDY_KEYS.isdisjoint(values), file.name, problem, remedy)
    ExtractionSettings.parse(values, prefix=f"{file.name}: ")
    return dict(values)


def _name_options(message: str, options: dict[str, Any]) -> str:
    """Rewrite an error message so that it names command-line options instead of config keys.

    For example, "frames.step: ..." becomes "--step: ...". `options` maps the name of each
    command-line option to its value. A key is replaced only if the user has given the corresponding
    option.
    """
    for parameter in command.params:
        if options.get(str(parameter.name)) not in (None, ()):
            key = rf"(?m)^(frames\.)?{parameter.name}(\.\d+)?:"
            message = re.sub(key, f"{parameter.opts[0]}:", message)
    return message


def _print_error(message: str) -> None:
    """Print a message to the standard error stream, as one line that begins with "Error:"."""
    click.echo(f"Error: {'; '.join(map(str.strip, message.splitlines()))}", err=True)


if __name__ == "__main__":
    main()
