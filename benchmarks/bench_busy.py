"""Time a finetuning while other programs use its cores: `make bench-busy`.

The benchmark shows what the environment variables of flowpose/threads.py gain, which keep PyTorch's
waiting threads from blocking a core. Snakemake runs the job `finetune` on one camera view of the
demo, for 200 optimiser steps of the fast mode on two cores. The job runs alternately with
flowpose's variables and with OpenMP's defaults, first beside two busy processes and then on idle
cores. All runs must give the same weights.

The median times are printed and written to results/bench_busy.csv. The program needs Linux.
"""

import csv
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from statistics import median

import yaml

from benchmarks.measure import REPEATS, make_row, write_rows
from tools import ROOT

N_STEPS, N_CORES = 200, 2
# flowpose does not override a variable that is already set, so this restores OpenMP's default.
OPENMP_DEFAULTS = {"GOMP_SPINCOUNT": "300000"}
# This loop also ends if the benchmark is killed.
BUSY_LOOP = "import os\nparent = os.getppid()\nwhile os.getppid() == parent: sum(range(10**5))"
WEIGHTS = "demo/cam01/paper/mediapipe.quick-raft.fast/weights_1.pt"
BENCHMARK_FILE = "demo/cam01/logs/finetune.mediapipe.quick-raft.fast.tsv"


@contextmanager
def busy_processes(count: int) -> Iterator[None]:
    """Run `count` processes that each keep one core busy, for the duration of a `with` block."""
    processes = [subprocess.Popen([sys.executable, "-c", BUSY_LOOP]) for _ in range(count)]
    try:
        yield
    finally:
        for process in processes:
            process.kill()
            process.wait()


def write_config(results: Path) -> None:
    """Write the config for the timed finetuning: the demo with one camera and 200 optimiser steps.

    Args:
        results: The folder that gets config.yaml. The config also makes it the results folder.
    """
    config = yaml.safe_load((ROOT / "config/config.yaml").read_text())
    config["results"], config["device"] = str(results), "cpu"
    config["sequences"] = {"cam01": config["sequences"]["cam01"]}
    config["frames"]["count"] = 17
    config["finetunings"] = {"fast": {"epochs": N_STEPS, "max_steps": N_STEPS}}
    (results / "config.yaml").write_text(yaml.safe_dump(config))


def time_finetuning(results: Path, variables: Mapping[str, str]) -> float:
    """Run the finetuning job from the start with Snakemake, and measure its wall time.

    The weights and checkpoints of an earlier run are deleted first. The program exits if the job
    fails, or if its weights differ from those of the earlier run.

    Args:
        results: The results folder, which contains the config.yaml of `write_config`.
        variables: Additional environment variables for the run.

    Returns:
        The time in seconds that Snakemake has recorded for the finetuning job alone.
    """
    weights = results / WEIGHTS
    earlier = weights.read_bytes() if weights.exists() else None
    if earlier:
        weights.unlink()
        shutil.rmtree(results / "checkpoints")
    command = [sys.executable, "-m", "snakemake", str(weights), "--cores", str(N_CORES)]
    command += ["--configfile", str(results / "config.yaml")]
    done = subprocess.run(
        command, cwd=ROOT, env={**os.environ, **variables}, capture_output=True, text=True
    )
    if done.returncode:
        sys.exit(f"{done.stderr}\nThe finetuning has failed.")
    if earlier and weights.read_bytes() != earlier:
        sys.exit(f"With the variables {variables}, the finetuning has given other weights.")
    with (results / BENCHMARK_FILE).open() as file:
        seconds = float(next(csv.DictReader(file, delimiter="\t"))["s"])
    print(f"{'OpenMP' if variables else 'flowpose'}: {seconds:.1f} s", flush=True)
    return seconds


def compare(results: Path, n_busy: int) -> dict[str, object]:
    """Time the finetuning alternately with OpenMP's defaults and with flowpose's thread settings.

    Args:
        results: The results folder, which contains the config.yaml of `write_config`.
        n_busy: The number of busy processes that compete for the cores meanwhile.

    Returns:
        A row of the benchmark table with the median times in seconds. The baseline is the time with
        OpenMP's defaults.
    """
    with busy_processes(n_busy):
        turns = [
            [time_finetuning(results, variables) for variables in (OPENMP_DEFAULTS, {})]
            for _ in range(REPEATS)
        ]
    baseline_s, flowpose_s = map(median, zip(*turns, strict=True))
    where = f"beside {n_busy} busy processes" if n_busy else "on idle cores"
    return make_row(f"{N_STEPS} fast steps {where}", flowpose_s, "s", baseline_s)


def main() -> None:
    """Time the finetuning on two busy and two idle cores, and write results/bench_busy.csv."""
    # All child processes inherit these cores, so they compete on a larger machine, too.
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:N_CORES])
    # Variables inherited from the shell would override those that flowpose sets.
    for name in ("GOMP_SPINCOUNT", "OMP_WAIT_POLICY", "KMP_LIBRARY"):
        os.environ.pop(name, None)
    with tempfile.TemporaryDirectory() as folder:
        results = Path(folder)
        write_config(results)
        # The first run also makes the frames and the initial flow, and fills RAFT's cache.
        time_finetuning(results, {})
        write_rows([compare(results, n_busy) for n_busy in (N_CORES, 0)], "bench_busy.csv")


if __name__ == "__main__":
    main()
