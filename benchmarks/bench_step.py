"""Measure one exact training step at the paper's frame size, on one core: `make bench-step`.

flowpose's step, with stored and with recomputed activations, is compared with a plain loop over
torchvision's RAFT. That loop needs 16 GB of memory. The table is printed, written to
results/bench-step.csv, and written into docs/how-to/reproduce.md.
"""

import multiprocessing
import time

import numpy as np
import torch

from benchmarks.bench_finetuning import read_peak_mb
from benchmarks.bench_flow import make_model, moving_frames, train_step, zero_flows
from benchmarks.measure import REPEATS, make_row, write_rows
from benchmarks.reference_flow import finetune_step_by_step
from running.job import keep_freed_memory
from tools.pages import make_table, write_results

SIDE_PX = 1000
BASELINE, STORED, RECOMPUTED = "torchvision's RAFT", "flowpose", "flowpose, recomputing"


def measure_step(way: str) -> tuple[float, float]:
    """Take one training step, and return its CPU time in s and this process's peak memory in GB."""
    keep_freed_memory()
    torch.set_num_threads(1)
    model, frames = make_model("float32", torch.device("cpu")), moving_frames((SIDE_PX,) * 2, 2)
    start = time.process_time()
    if way == BASELINE:
        finetune_step_by_step(model, frames, zero_flows(frames))
    else:
        train_step(model, frames, recompute=way == RECOMPUTED)
    return time.process_time() - start, read_peak_mb() / 1e3


def main() -> None:
    """Run the three ways in turns, and write the medians."""
    ways = [BASELINE, STORED, RECOMPUTED]
    # Each step gets a new process, because the peak memory of a process never falls.
    with multiprocessing.get_context("spawn").Pool(1, maxtasksperchild=1) as pool:
        runs = [pool.map(measure_step, ways, chunksize=1) for _ in range(REPEATS)]
    medians = dict(zip(ways, np.median(runs, axis=0), strict=True))
    baseline_s, baseline_gb = medians[BASELINE]
    rows, lines = [], []
    for way, (seconds, gb) in medians.items():
        rows += [make_row(way, seconds, "CPU s", baseline_s), make_row(way, gb, "GB", baseline_gb)]
        lines.append([way, f"{baseline_s / seconds:.1f}", f"{gb:.1f}"])
    write_rows(rows, "bench-step.csv")
    heading = [f"one step at {SIDE_PX} x {SIDE_PX} px", "relative speed", "peak memory (GB)"]
    write_results("make bench-step", "step", make_table(heading, lines))


if __name__ == "__main__":
    main()
