"""Compare the working tree with another commit: `make bench BASELINE=<commit> [VIDEO=my.mp4]`.

Both run in turns on two cores, with the same downloads; results/bench.csv has the medians. They
compute your video with the default settings, or else a few frames of the demo. The working tree
includes uncommitted changes, but not untracked files.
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
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from pathlib import Path
from statistics import median

import av
from measure import REPEATS, ROOT, make_row, write_rows

# Without the instructions for bfloat16, oneDNN computes in float32, as on most laptops.
WITHOUT_BFLOAT16 = {"ONEDNN_MAX_CPU_ISA": "AVX512_CORE"}
# The time for a further minute comes from the whole video and this part of it.
PART_FRACTION = 0.25
UNITS = {
    "until pose.csv": "s",
    "whole run": "s",
    "each further minute until pose.csv": "s",
    "CPU time of all processes": "s",
    "disk": "MB",
    "peak memory of a process": "MB",
    "terminal": "lines",
}

Measurement = dict[str, float]  # by the names in UNITS
Row = dict[str, object]


def compare_on_video(folders: list[Path], video: Path) -> Iterator[Row]:
    """Yield the rows for a video with the default settings."""
    part = folders[0].with_name(f"part{video.suffix}")
    further_s = cut_video(video, part)

    def measure(folder: Path) -> Measurement:
        whole = measure_run(folder, ["--config", f"video={video}"])
        short = measure_run(folder, ["results/video/part/pose.csv", "--config", f"video={part}"])
        per_second = (whole["until pose.csv"] - short["until pose.csv"]) / further_s
        return whole | {"each further minute until pose.csv": 60 * per_second}

    for folder in folders:
        measure_run(folder, ["fetch", "--config", f"video={video}"])
    yield from compare_in_turns(folders, measure)


def compare_on_demo(folders: list[Path]) -> Iterator[Row]:
    """Yield the rows for the demo, in each precision of RAFT that this machine has."""
    # Only here: a video needs no PyTorch. In a process of its own, because the peak memory of a
    # child process counts that of its parent.
    code = (
        "import torch; from flowpose._utils.devices import resolve_precision; "
        "print(resolve_precision(torch.device('cpu'), 'auto'))"
    )
    fastest = subprocess.check_output(
        [sys.executable, "-c", code], cwd=ROOT / "workflow" / "scripts", text=True
    )
    for folder in folders:
        measure_run(folder, ["fetch"])
    for precision in sorted({"exact", fastest.strip()}):
        config = ["frames={count: 9}", "exports=[pose.csv]", f"flow={{precision: {precision}}}"]
        variables = WITHOUT_BFLOAT16 if precision == "exact" else {}
        measure = partial(measure_run, arguments=["--config", *config], variables=variables)
        yield from compare_in_turns(folders, measure, f"{precision}: ")


def compare_in_turns(
    folders: list[Path], measure: Callable[[Path], Measurement], prefix: str = ""
) -> Iterator[Row]:
    """Measure the baseline and the working tree in turns, and yield a row for each quantity."""
    turns = [[measure(folder) for folder in folders] for _ in range(REPEATS)]
    for name in filter(turns[0][0].__contains__, UNITS):
        baseline, value = (median(run[name] for run in runs) for runs in zip(*turns, strict=True))
        yield make_row(prefix + name, value, UNITS[name], baseline)


def measure_run(
    folder: Path, arguments: list[str], variables: Mapping[str, str] | None = None
) -> Measurement:
    """Run Snakemake without earlier results, and with these environment variables."""
    results = folder / "results"
    shutil.rmtree(results, ignore_errors=True)
    command = [sys.executable, "-m", "snakemake", "--cores", "2", *arguments]
    environment = {**os.environ, **(variables or {})}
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
    print(f"{folder.name}: {' '.join(arguments)}: {seconds:.1f} s", flush=True)
    files = [(path.name, path.lstat()) for path in results.rglob("*") if path.is_file()]
    pose_times = [info.st_mtime for name, info in files if name == "pose.csv"]
    return {
        "until pose.csv": max(pose_times, default=float("nan")) - start,
        "whole run": seconds,
        "CPU time of all processes": usage.ru_utime + usage.ru_stime,
        "disk": sum(info.st_size for _, info in files) / 1e6,
        # Linux counts in KiB.
        "peak memory of a process": usage.ru_maxrss * 1024 / 1e6,
        "terminal": terminal.count(b"\n"),
    }


def cut_video(video: Path, part: Path) -> float:
    """Copy the first part of a video without encoding it again. Return the rest's length, s.

    With `frames.end` instead, the whole video would still be decoded.
    """
    with av.open(str(video)) as source:
        shown = (packet.pts for packet in source.demux(video=0) if not packet.is_discard)
        times = sorted(pts for pts in shown if pts is not None)
    end = times[round(PART_FRACTION * len(times))]
    with av.open(str(video)) as source, av.open(str(part), "w") as target:
        stream = source.streams.video[0]
        copy, last = target.add_stream_from_template(stream), times[0]
        for packet in source.demux(stream):
            # The packets that follow may need this one.
            if packet.pts is None or packet.pts >= end:
                break
            last = max(last, packet.pts)
            packet.stream = copy
            target.mux(packet)
        return float((times[-1] - last) * (stream.time_base or 0))


def unpack(commit: str, folder: Path) -> None:
    """Unpack and compile a commit, with a link to the downloads of this folder."""
    with tarfile.open(fileobj=io.BytesIO(git("archive", commit))) as archive:
        archive.extractall(folder, filter="data")
    compileall.compile_dir(folder / "workflow" / "scripts", quiet=1)
    (ROOT / "resources" / "downloads").mkdir(exist_ok=True)
    (folder / "resources" / "downloads").symlink_to(ROOT / "resources" / "downloads")


def git(*arguments: str) -> bytes:
    """Run git in the repository, and return its output."""
    return subprocess.check_output(["git", *arguments], cwd=ROOT)


def main() -> None:
    """Run the comparison, and print and write its table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("baseline", help="the commit to compare with")
    parser.add_argument("--video", default="", help="an own video, instead of the demo")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        folders = [Path(name, "baseline"), Path(name, "current")]
        unpack(arguments.baseline, folders[0])
        unpack(git("stash", "create").decode().strip() or "HEAD", folders[1])
        if arguments.video:
            write_rows(compare_on_video(folders, Path(arguments.video).resolve()))
        else:
            write_rows(compare_on_demo(folders))


if __name__ == "__main__":
    main()
