"""Compare the speed of the working tree with another commit: `make bench BASELINE=<commit>`.

Both versions are unpacked into temporary folders that share the downloads, and run alternately. The
medians of the run time, CPU time, disk space, peak memory and lines of terminal output are printed
and written to results/bench.csv. The working tree includes uncommitted changes, but not untracked
files. The other commit must be 17536ae5 or a later one.
The two versions compute one of the following:

* By default, the table of the demo, as `make table` does, on two cores.
* With VIDEO=my.mp4, the results of `make video`. If VIDEO is a folder of videos, they write the
  poses and the .flo files, but no web pages.
* With STUDY=benchmarks/configs/long_scenes.yaml, the table of that config, on two cores. Each
  version reads its own copy of the file. STUDY may name several config files, and BASELINE_STUDY
  names different ones for the baseline.

PRECISION=float32 makes both versions run the flow preset `raft` in float32, as on a laptop without
bfloat16. The demo uses another flow preset, which this does not change.
"""

import argparse
import compileall
import io
import os
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from statistics import median

from benchmarks.measure import REPEATS, make_row, write_rows
from tools import ROOT

SNAKEMAKE = [sys.executable, "-m", "snakemake", "--cores", "2"]
UNITS = {
    "until pose.csv": "s",
    "whole run": "s",
    "CPU time of all processes": "s",
    "time of the jobs that estimate flows": "s",
    "disk": "MB",
    "peak memory of a process": "MB",
    "terminal": "lines",
}

Measurement = dict[str, float]  # by the names in UNITS
Row = dict[str, object]


def compare_on_video(folders: list[Path], video: Path) -> Iterator[Row]:
    """Measure `make video` in two versions of flowpose, and compare their time and resources.

    Args:
        folders: The unpacked baseline and the unpacked working tree, in this order.
        video: The absolute path of a video, or of a folder of videos.

    Yields:
        A row of the benchmark table for each measured quantity, such as the CPU time.
    """
    command = ["make", "video", f"VIDEO={video}", f"BIN={Path(sys.executable).parent}"]

    def measure(folder: Path) -> Measurement:
        exports = "OPTIONS=--export flo --no-page"
        return measure_run(folder, [*command, "--old-file=.venv/pose", *[exports] * video.is_dir()])

    # A first run downloads the networks, so that the downloads are not measured.
    for folder in folders:
        measure(folder)
    yield from compare_in_turns(folders, measure)


def compare_on_study(folders: list[Path], precision: str, studies: list[str]) -> Iterator[Row]:
    """Measure a Snakemake study in two versions of flowpose, and compare their time and resources.

    After the last row, the table of errors of each version is printed, so that a change of the
    results can be noticed, too.

    Args:
        folders: The unpacked baseline and the unpacked working tree, in this order.
        precision: The number format of the flow preset `raft`, such as "auto" or "float32".
        studies: For each version, its config files, separated by spaces. An empty string selects
            the demo.

    Yields:
        A row of the benchmark table for each measured quantity, such as the CPU time.
    """
    configs = {
        folder: ["--configfile", *study.split()] if study else []
        for folder, study in zip(folders, studies, strict=True)
    }

    def measure(folder: Path) -> Measurement:
        targets = ["results/table.csv"] if any(studies) else ["results/table.csv", "all"]
        keys = f"flows={{raft: {{precision: {precision}}}}}"
        return measure_run(
            folder, [*SNAKEMAKE, *targets, "--max-threads", "1", *configs[folder], "--config", keys]
        )

    for folder in folders:
        (folder / "data").symlink_to(ROOT / "data")
        measure_run(folder, [*SNAKEMAKE, "fetch", *configs[folder]])
    yield from compare_in_turns(folders, measure)
    for folder in folders:
        print(f"\n{folder.name}:\n{(folder / 'results/table.md').read_text()}")


def compare_in_turns(folders: list[Path], measure: Callable[[Path], Measurement]) -> Iterator[Row]:
    """Measure two versions of flowpose alternately, `REPEATS` times each, and compare the medians.

    Args:
        folders: The unpacked baseline and the unpacked working tree, in this order.
        measure: A function that runs the version in a folder once, and returns its measurements.

    Yields:
        A row of the benchmark table for each quantity of `UNITS` that was measured.
    """
    turns = [[measure(folder) for folder in folders] for _ in range(REPEATS)]
    for name in filter(turns[0][0].__contains__, UNITS):
        baseline, value = (median(run[name] for run in runs) for runs in zip(*turns, strict=True))
        yield make_row(name, value, UNITS[name], baseline)


def measure_run(folder: Path, command: list[str]) -> Measurement:
    """Run a command in an unpacked version of flowpose, and measure its time and resources.

    The folder's results/ is deleted first, so that nothing is reused. If the command fails, the
    program exits with the command's output.

    Args:
        folder: The root of the unpacked version, which becomes the working directory.
        command: The program and its arguments.

    Returns:
        The measured quantities, with the names and units of `UNITS`. "until pose.csv" is missing if
        no such file was written. The time of the flow jobs is NaN if Snakemake has recorded none.
    """
    results = folder / "results"
    shutil.rmtree(results, ignore_errors=True)
    environment = os.environ | {"PYTHONPATH": str(folder / "workflow/scripts")}
    start = time.time()
    with subprocess.Popen(
        command, cwd=folder, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT
    ) as process:
        terminal = process.stdout.read() if process.stdout else b""
        # Unlike `process.wait`, this tells what the process and its children have used.
        _, status, usage = os.wait4(process.pid, 0)
    seconds = time.time() - start
    if status:
        sys.exit(f"{terminal.decode()}\nThe {folder.name} version has failed.")
    print(f"{folder.name}: {seconds:.1f} s", flush=True)
    files = [(path.name, path.lstat()) for path in results.rglob("*") if path.is_file()]
    pose_times = [info.st_mtime for name, info in files if name == "pose.csv"]
    until_pose = {"until pose.csv": max(pose_times) - start} if pose_times else {}
    # Snakemake's benchmark files begin with the seconds that a job has taken.
    flow_jobs = [path.read_text() for path in results.glob("*/*/logs/*flow[._]*tsv")]
    return until_pose | {
        "time of the jobs that estimate flows": sum(
            float(text.splitlines()[1].split()[0]) for text in flow_jobs
        )
        or float("nan"),
        "whole run": seconds,
        "CPU time of all processes": usage.ru_utime + usage.ru_stime,
        "disk": sum(info.st_size for _, info in files) / 1e6,
        # Linux counts in KiB.
        "peak memory of a process": usage.ru_maxrss * 1024 / 1e6,
        "terminal": terminal.count(b"\n"),
    }


@contextmanager
def unpack_both(baseline: str) -> Iterator[list[Path]]:
    """Unpack a baseline commit and the working tree into temporary folders, for a `with` block.

    Args:
        baseline: A commit, by any name that git accepts.

    Yields:
        The folder of the baseline, and the folder of the working tree. The latter has the
        uncommitted changes, but no untracked files. Both are deleted at the end of the block.
    """
    with tempfile.TemporaryDirectory() as name:
        folders = [Path(name, "baseline"), Path(name, "current")]
        unpack(baseline, folders[0])
        unpack(git("stash", "create").decode().strip() or "HEAD", folders[1])
        yield folders


def unpack(commit: str, folder: Path) -> None:
    """Unpack a commit of this repository into a folder, ready to be timed.

    The Python files of the workflow are compiled in advance, and resources/downloads becomes a link
    to this repository's downloads.

    Args:
        commit: A commit, by any name that git accepts.
        folder: The destination, which is created.
    """
    with tarfile.open(fileobj=io.BytesIO(git("archive", commit))) as archive:
        archive.extractall(folder, filter="data")
    compileall.compile_dir(folder / "workflow" / "scripts", quiet=1)
    (ROOT / "resources" / "downloads").mkdir(exist_ok=True)
    (folder / "resources" / "downloads").symlink_to(ROOT / "resources" / "downloads")


def git(*arguments: str) -> bytes:
    """Run git in the repository, and return its output."""
    return subprocess.check_output(["git", *arguments], cwd=ROOT)


def main() -> None:
    """Compare the two versions that the command line names, and write results/bench.csv."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("baseline", help="the commit to compare with")
    parser.add_argument("--video", default="", help="an own video, or a folder of videos")
    parser.add_argument("--study", default="", help="a config, instead of the demo")
    parser.add_argument("--baseline-study", default="", help="another config for the baseline")
    parser.add_argument("--precision", default="auto", help="the precision of the flow `raft`")
    arguments = parser.parse_args()
    with unpack_both(arguments.baseline) as folders:
        if arguments.video:
            write_rows(compare_on_video(folders, Path(arguments.video).resolve()))
        else:
            studies = [arguments.baseline_study or arguments.study, arguments.study]
            write_rows(compare_on_study(folders, arguments.precision, studies))


if __name__ == "__main__":
    main()
