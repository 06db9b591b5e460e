"""Time a finetuning while other programs use its cores: `make bench` or `make bench-busy`.

Snakemake runs the job `finetune` on one view of the demo, for 200 fast steps on two cores. The job
runs with the variables of flowpose/threads.py, and in turns with PyTorch's own defaults. Both are
timed beside two busy processes and on idle cores, and must give the same weights. This needs Linux,
and writes results/bench_busy.csv.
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
# A user's own variable wins, so this brings back what OpenMP does without flowpose.
OPENMP_DEFAULTS = {"GOMP_SPINCOUNT": "300000"}
# This loop also ends if the benchmark is killed.
BUSY_LOOP = "import os\nparent = os.getppid()\nwhile os.getppid() == parent: sum(range(10**5))"
WEIGHTS = "demo/cam01/paper/mediapipe.quick-raft.fast/weights_1.pt"
BENCHMARK_FILE = "demo/cam01/logs/finetune.mediapipe.quick-raft.fast.tsv"


@contextmanager
def busy_processes(count: int) -> Iterator[None]:
    """Run processes that each use a whole core, until the end of the `with`."""
    processes = [subprocess.Popen([sys.executable, "-c", BUSY_LOOP]) for _ in range(count)]
    try:
        yield
    finally:
        for process in processes:
            process.kill()
            process.wait()


def write_config(results: Path) -> None:
    """Write the demo's config with a single view and a longer finetuning."""
    config = yaml.safe_load((ROOT / "config/config.yaml").read_text())
    config["results"], config["device"] = str(results), "cpu"
    config["sequences"] = {"cam01": config["sequences"]["cam01"]}
    config["frames"]["count"] = 17
    config["finetunings"] = {"fast": {"epochs": N_STEPS, "max_steps": N_STEPS}}
    (results / "config.yaml").write_text(yaml.safe_dump(config))


def time_finetuning(results: Path, variables: Mapping[str, str]) -> float:
    """Train from the start, and return the job's time on the clock, s."""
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
        return float(next(csv.DictReader(file, delimiter="\t"))["s"])


def compare(results: Path, n_busy: int) -> dict[str, object]:
    """Time the job with OpenMP's defaults and with flowpose's variables, in turns."""
    with busy_processes(n_busy):
        turns = [
            [time_finetuning(results, variables) for variables in (OPENMP_DEFAULTS, {})]
            for _ in range(REPEATS)
        ]
    baseline_s, flowpose_s = map(median, zip(*turns, strict=True))
    where = f"beside {n_busy} busy processes" if n_busy else "on idle cores"
    return make_row(f"{N_STEPS} fast steps {where}", flowpose_s, "s", baseline_s)


def main() -> None:
    # All child processes inherit these cores, so they compete on a larger machine, too.
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:N_CORES])
    # The variables of this shell would win over those of flowpose.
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
