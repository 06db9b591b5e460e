"""Compare the working tree with another commit: `make bench BASELINE=<commit> [VIDEO=my.mp4]`.

Both run alternately on two cores, with the same downloads; the table has the medians. They compute
your video, or else a few frames of the demo. CPU time is that of all processes of a run. The
working tree includes uncommitted changes, but not untracked files.
"""

import io
import os
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pandas as pd
import torch
from measure import REPEATS, make_row

from flowpose._utils.devices import resolve_precision

ROOT = Path(__file__).parents[1]
# Without the instructions for bfloat16, oneDNN computes in float32, as on most laptops.
WITHOUT_BFLOAT16 = {"ONEDNN_MAX_CPU_ISA": "AVX512_CORE"}
UNITS = {"until the pose": "s", "CPU time of all": "s", "refinement": "s", "memory": "MB"}


def baseline_rows(commit: str, video: str) -> Iterator[dict[str, object]]:
    """The rows for each precision of this machine. The baseline always has the first setting."""
    settings = {"demo": ["frames={count: 9}", "exports=[pose.csv]"]}
    if video:
        video_setting = f"video={Path(video).resolve()}"
        settings = {f"{rate} Hz": [video_setting, f"frames={{rate: {rate}}}"] for rate in (10, 30)}
    with tempfile.TemporaryDirectory() as name:
        current, baseline = Path(name, "this"), Path(name, "baseline")
        _unpack(_git("stash", "create").decode().strip() or "HEAD", current)
        _unpack(commit, baseline)
        runs = [(current, config) for config in settings.values()]
        runs.insert(0, (baseline, runs[0][1]))
        for folder, config in runs[:2]:
            # The first run downloads and compiles.
            _measure(folder, config, "auto")
        for precision in sorted({"exact", resolve_precision(torch.device("cpu"), "auto")}):
            repeats = [[_measure(*run, precision) for run in runs] for _ in range(REPEATS)]
            baseline_values, *current_values = np.median(repeats, axis=0)
            for setting, values in zip(settings, current_values, strict=True):
                for quantity, value, baseline_value in zip(
                    UNITS, values, baseline_values, strict=True
                ):
                    yield make_row(
                        f"{setting}, {precision}: {quantity}",
                        value,
                        UNITS[quantity],
                        baseline_value,
                    )


def _measure(folder: Path, config: list[str], precision: str) -> list[float]:
    """Run the whole workflow, and return the quantities in UNITS."""
    results = folder / "results"
    shutil.rmtree(results, ignore_errors=True)
    command = [sys.executable, "-m", "snakemake", "--cores", "2", "--quiet", "all", "--config"]
    command += [*config, f"flow={{precision: {precision}}}"]
    environment = os.environ | (WITHOUT_BFLOAT16 if precision == "exact" else {})
    start, before = time.time(), _cpu_time()
    subprocess.run(command, cwd=folder, env=environment, check=True)
    ready = max(file.stat().st_mtime for file in results.rglob("pose.csv"))
    usage = dict(_read_usage(results))
    peak_mb = max(mb for _, mb in usage.values())
    return [ready - start, _cpu_time() - before, usage["pose_1"][0], peak_mb]


def _read_usage(results: Path) -> Iterator[tuple[str, tuple[float, float]]]:
    """The seconds and MB of each job. Old commits have them in the logs."""
    for file in sorted(results.rglob("*.benchmark.tsv")):
        seconds, mb = pd.read_csv(file, sep="\t").loc[0, ["s", "max_rss"]]
        yield file.name.partition(".")[0], (seconds, mb)
    for log in sorted(results.rglob("*.log")):
        for seconds, mb in re.findall(r"took (\S+) s, (\d+) MB", log.read_text()):
            yield log.stem, (float(seconds), float(mb))


def _cpu_time() -> float:
    """Return the CPU time of all finished child processes, s."""
    return os.times().children_user + os.times().children_system


def _unpack(commit: str, folder: Path) -> None:
    """Unpack a commit, with a link to the downloads of this folder."""
    with tarfile.open(fileobj=io.BytesIO(_git("archive", commit))) as archive:
        archive.extractall(folder, filter="data")
    (ROOT / "resources" / "downloads").mkdir(exist_ok=True)
    (folder / "resources" / "downloads").symlink_to(ROOT / "resources" / "downloads")


def _git(*arguments: str) -> bytes:
    """Run git in the repository, and return its output."""
    return subprocess.run(["git", *arguments], cwd=ROOT, stdout=subprocess.PIPE, check=True).stdout
