"""Measure one exact training step at the paper's frame size, on one core: `make bench-step`.

flowpose's step, with stored and with recomputed activations, is compared with a plain loop over
torchvision's RAFT. That loop needs 18 GB of memory. The table is printed, written to
results/bench-step.csv, and written into docs/explanations/benchmarks.md.
"""

import multiprocessing
import time
from functools import partial

import torch
from torch.nn.functional import linear

from benchmarks.bench_flow import make_model, moving_frames, train_step, zero_flows
from benchmarks.h36m_cost import count_tflop
from benchmarks.measure import make_row, read_peak_mb, time_alternately, write_rows
from benchmarks.reference_flow import ITERATIONS, finetune_step_by_step
from flowpose._utils.allocator import keep_freed_memory
from tools.pages import make_table, write_results

SIDE_PX, _MATRIX_SIDE = 1000, 3072
BASELINE, STORED, RECOMPUTED = "torchvision's RAFT", "flowpose", "flowpose, recomputing"


def measure_step(variant: str) -> tuple[float, float, float]:
    """Take a few training steps, in turns with matrix products.

    A single step would mislead: the first is the slowest, and later ones need more memory.

    Returns:
        A step's CPU time in s, the peak memory in GB, and the fastest product's speed in TFLOP/s.
    """
    keep_freed_memory()
    torch.set_num_threads(1)
    model, frames = make_model("float32", torch.device("cpu")), moving_frames((SIDE_PX,) * 2, 2)
    baseline = partial(finetune_step_by_step, model, frames, zero_flows(frames))
    own = partial(train_step, model, frames, recompute=variant == RECOMPUTED)
    step = baseline if variant == BASELINE else own
    # On AMD's processors, the default library has under half the speed of oneDNN.
    matrix = torch.rand(_MATRIX_SIDE, _MATRIX_SIDE)
    products = (partial(linear, item, item) for item in (matrix, matrix.to_mkldnn()))
    seconds, *products_s = time_alternately(step, *products, clock=time.process_time)
    return seconds, read_peak_mb() / 1e3, 2 * _MATRIX_SIDE**3 / 1e12 / min(products_s)


def main() -> None:
    """Measure the three variants, and write the table."""
    variants = [BASELINE, STORED, RECOMPUTED]
    # Each variant gets a new process, because the peak memory of a process never falls.
    with multiprocessing.get_context("spawn").Pool(1, maxtasksperchild=1) as pool:
        costs = dict(zip(variants, pool.map(measure_step, variants, chunksize=1), strict=True))
    baseline_s, baseline_gb, _ = costs[BASELINE]
    rows, lines = [], []
    for variant, (seconds, gb, peak) in costs.items():
        rows += [
            make_row(variant, seconds, "CPU s", baseline_s),
            make_row(variant, gb, "GB", baseline_gb),
        ]
        share = ""
        if variant != BASELINE:
            memory_mb = 0 if variant == RECOMPUTED else None
            speed = (
                count_tflop(ITERATIONS, (SIDE_PX,) * 2, trains=True, memory_mb=memory_mb) / seconds
            )
            rows.append(make_row(f"{variant}, against a matrix product", speed, "TFLOP/s", peak))
            share = f"{100 * speed / peak:.0f} %"
        lines.append([variant, f"{baseline_s / seconds:.1f}", f"{gb:.1f}", share])
    write_rows(rows, "bench-step.csv")
    heading = [f"one step at {SIDE_PX} x {SIDE_PX} px", "relative speed", "peak memory (GB)"]
    heading.append("share of a matrix product's FLOP/s")
    write_results("make bench-step", "step", make_table(heading, lines))


if __name__ == "__main__":
    main()
