"""Compare the working tree with another commit: `make bench BASELINE=<commit>`.

Both run in turns on two cores, with the same downloads; results/bench.csv has the medians. The
working tree includes uncommitted changes, but not untracked files. They compute one of these:

* By default, the demo's table, as `make table` does.
* With VIDEO=my.mp4, your video with the default settings. VIDEO may also be a folder of videos.
  Two more rows are for planning a run on 1,000 links to the video, or to the folder's largest file.
* With SCENES="walk run", the flow on the person in these scenes of `make scenes`.
* With CYCLES=config/long_scenes.yaml, both cycles of the paper's method on the sequences of this
  config, on one core.

PRECISION=exact keeps RAFT in float32 in both, as on a laptop without bfloat16.
"""

import argparse
import compileall
import csv
import io
import os
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from statistics import mean, median

import av
import h5py
import numpy as np
import yaml
from measure import REPEATS, ROOT, make_row, write_rows

# The time for a further minute comes from the whole video and this part of it.
PART_FRACTION = 0.25
# The time for a further pair comes from the whole scene and its first frames.
SCENE_FRAMES, PART_FRAMES = 12, 3
N_LINKS = 1000
UNITS = {
    "until pose.csv": "s",
    "whole run": "s",
    "each further minute until pose.csv": "s",
    "CPU time of all processes": "s",
    "CPU time for each further pair": "s",
    "CPU time of the flows and finetunings": "s",
    "jobs of the paper's first cycle": "s",
    "EPE of the first flow": "px",
    "EPE after the paper's method": "px",
    "EPE on the person": "px",
    "EPE off the person": "px",
    "disk": "MB",
    "peak memory of a process": "MB",
    "terminal": "lines",
    "snakemake -n for 1,000 videos": "s",
    "jobs for 1,000 videos": "jobs",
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


def compare_on_folder(folders: list[Path], videos: Path) -> Iterator[Row]:
    """Yield the rows for a folder of videos with the default settings."""
    config = ["--config", f"videos={videos}"]
    for folder in folders:
        measure_run(folder, ["fetch", *config])
    yield from compare_in_turns(folders, lambda folder: measure_run(folder, config))


def compare_dry_runs(folders: list[Path], video: Path) -> Iterator[Row]:
    """Yield the rows for `snakemake -n` on many links to a video."""
    links = folders[0].with_name("links")
    links.mkdir()
    for n in range(N_LINKS):
        (links / f"video{n}{video.suffix}").symlink_to(video)

    def measure(folder: Path) -> Measurement:
        run = measure_run(folder, ["-n", "--config", f"videos={links}"])
        return {
            "snakemake -n for 1,000 videos": run["whole run"],
            "jobs for 1,000 videos": run["jobs"],
        }

    yield from compare_in_turns(folders, measure)


def compare_on_demo(folders: list[Path], precision: str) -> Iterator[Row]:
    """Yield the rows for `make table`, and for the paper's method in it."""
    arguments = ["results/table.csv", "results/demo/figure.png"]
    arguments += ["--config", f"flow={{precision: {precision}}}"]

    def measure(folder: Path) -> Measurement:
        # Earlier commits have other names for this rule and its weights.
        rule = re.search(r"rule (finetune\w*):", (folder / "workflow/rules/paper.smk").read_text())
        threads = ["--set-threads", f"{rule[1]}=1", "estimate_flow=1"]
        run, paper = measure_run(folder, arguments + threads), folder / "results/demo/paper"
        # They finetune the network and estimate the flow, each with one thread.
        jobs = [
            path
            for name in ("*raft?1*", "weights_1*", "*flow_1")
            for path in paper.rglob(f"{name}.*.tsv")
        ]
        cycle_s = sum(float(read_rows(path, "\t")[0]["s"]) for path in jobs)
        rows = read_rows(folder / "results/table.csv", ",")
        rows = [row for row in rows if row["method"] == "paper (fast)"]
        return run | {
            "jobs of the paper's first cycle": cycle_s,
            "EPE of the first flow": average_epe(rows, "0"),
            "EPE after the paper's method": average_epe(rows, rows[-1]["cycle"]),
        }

    def average_epe(rows: list[dict[str, str]], cycle: str) -> float:
        # The tables of earlier commits also have rows of means.
        views = [row for row in rows if row["sequence"].startswith("cam")]
        return mean(float(row["epe_px"]) for row in views if row["cycle"] == cycle)

    for folder in folders:
        measure_run(folder, ["fetch"])
    yield from compare_in_turns(folders, measure)


def compare_on_scenes(folders: list[Path], precision: str, scenes: list[str]) -> Iterator[Row]:
    """Yield the rows for the first flow, the pose and the adapted flow, without a finetuning."""

    def list_files(*names: str) -> list[str]:
        return [f"results/scenes/{scene}/{name}.h5" for scene in scenes for name in names]

    def measure(folder: Path) -> Measurement:
        flow = {"precision": precision, "adaptation": "fuse"}
        # A version that can, runs RAFT only on the person.
        if "crop_model" in (folder / "config" / "README.md").read_text():
            flow |= {"model": "dis", "crop_model": "raft_large"}
        runs = []
        for n_frames in (PART_FRAMES, SCENE_FRAMES):
            config = ["--configfile", "config/scenes.yaml", "--config", f"flow={flow}"]
            config += [f"frames={{count: {n_frames}}}"]
            measure_run(folder, [*list_files("frames", "crops"), *config])
            runs.append(measure_run(folder, [*list_files("flow_1"), *config], keep_results=True))
        measure_run(folder, [*list_files("flow_scores_1"), *config], keep_results=True)
        part_s, whole_s = (run["CPU time of all processes"] for run in runs)
        n_pairs = len(scenes) * (SCENE_FRAMES - PART_FRAMES)
        scores = [folder / name for name in list_files("flow_scores_1")]
        return runs[1] | {
            "CPU time for each further pair": (whole_s - part_s) / n_pairs,
            "EPE on the person": read_mean(scores, "epe_person_px"),
            "EPE off the person": read_mean(scores, "epe_background_px"),
        }

    for folder in folders:
        (folder / "data").symlink_to(ROOT / "data")
    yield from compare_in_turns(folders, measure)


def compare_cycles(folders: list[Path], precision: str, config_file: Path) -> Iterator[Row]:
    """Yield the rows for the flows and the finetunings of the paper's two cycles."""
    config = yaml.safe_load(config_file.read_text())
    sequences = [f"results/{config['dataset']}/{name}" for name in config["sequences"]]
    options = ["--cores", "1", "--configfile", str(config_file)]
    options += ["--config", f"flow={{precision: {precision}}}"]

    def measure(folder: Path) -> Measurement:
        def make(*names: str) -> float:
            targets = [f"{sequence}/{name}.h5" for sequence in sequences for name in names]
            run = measure_run(folder, targets + options, keep_results=True)
            return run["CPU time of all processes"]

        def read_error(cycle: int, metric: str) -> float:
            return read_mean([folder / s / f"flow_scores_{cycle}.h5" for s in sequences], metric)

        shutil.rmtree(folder / "results", ignore_errors=True)
        make("frames", "pose_0")
        seconds = make("flow_2")
        make("flow_scores_0", "flow_scores_2")
        # That run has also refined the poses. This one takes their time, and that of Snakemake.
        for sequence in sequences:
            (folder / sequence / "pose_1.h5").unlink()
        result = {
            "CPU time of the flows and finetunings": seconds - make("pose_1"),
            "EPE of the first flow": read_error(0, "epe_px"),
            "EPE after the paper's method": read_error(2, "epe_px"),
        }
        if all("true_flow" in keys for keys in config["sequences"].values()):
            result["EPE on the person"] = read_error(2, "epe_person_px")
            result["EPE off the person"] = read_error(2, "epe_background_px")
        return result

    for folder in folders:
        (folder / "data").symlink_to(ROOT / "data")
    yield from compare_in_turns(folders, measure)


def read_rows(path: Path, delimiter: str) -> list[dict[str, str]]:
    """Read a table without pandas, whose memory would count as that of the runs."""
    return list(csv.DictReader(path.read_text().splitlines(), delimiter=delimiter))


def read_mean(paths: list[Path], metric: str) -> float:
    """Average a metric over some files of scores."""
    values = []
    for path in paths:
        with h5py.File(path) as h5:
            values.append(float(np.nanmean(h5[metric])))
    return mean(values)


def compare_in_turns(folders: list[Path], measure: Callable[[Path], Measurement]) -> Iterator[Row]:
    """Measure the baseline and the working tree in turns, and yield a row for each quantity."""
    turns = [[measure(folder) for folder in folders] for _ in range(REPEATS)]
    for name in filter(turns[0][0].__contains__, UNITS):
        baseline, value = (median(run[name] for run in runs) for runs in zip(*turns, strict=True))
        yield make_row(name, value, UNITS[name], baseline)


def measure_run(folder: Path, arguments: list[str], *, keep_results: bool = False) -> Measurement:
    """Run Snakemake, by default without earlier results."""
    results = folder / "results"
    if not keep_results:
        shutil.rmtree(results, ignore_errors=True)
    command = [sys.executable, "-m", "snakemake", "--cores", "2", *arguments]
    start = time.time()
    with subprocess.Popen(
        command, cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT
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
    until_pose = {"until pose.csv": max(pose_times) - start} if pose_times else {}
    # The last line of Snakemake's table of jobs.
    total = re.search(rb"^total +(\d+)", terminal, re.MULTILINE)
    return until_pose | {
        "jobs": int(total[1]) if total else float("nan"),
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
    parser.add_argument("--video", default="", help="an own video, or a folder of videos")
    parser.add_argument("--scenes", nargs="*", help="rendered scenes, instead of the demo")
    parser.add_argument("--cycles", default="", help="a config for the paper's method")
    parser.add_argument("--precision", default="auto", help="the flow.precision of both")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        folders = [Path(name, "baseline"), Path(name, "current")]
        unpack(arguments.baseline, folders[0])
        unpack(git("stash", "create").decode().strip() or "HEAD", folders[1])
        if arguments.video:
            path = Path(arguments.video).resolve()
            compare = compare_on_folder if path.is_dir() else compare_on_video
            video = max(path.iterdir(), key=os.path.getsize) if path.is_dir() else path
            write_rows([*compare(folders, path), *compare_dry_runs(folders, video)])
        elif arguments.cycles:
            config_file = Path(arguments.cycles).resolve()
            write_rows(compare_cycles(folders, arguments.precision, config_file))
        elif arguments.scenes:
            write_rows(compare_on_scenes(folders, arguments.precision, arguments.scenes))
        else:
            write_rows(compare_on_demo(folders, arguments.precision))


if __name__ == "__main__":
    main()
