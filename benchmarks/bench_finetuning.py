"""Compare the cost of the fast and the exact mode of the paper's finetuning of RAFT.

The exact mode is the authors' recipe. The fast mode freezes parts of RAFT and takes fewer optimiser
steps. This module measures their CPU time, their memory, and how often they would wait for a GPU.
It needs no GPU, and is a part of `python -m benchmarks.bench`, which writes its rows to
results/bench.csv.
"""

import multiprocessing
import re
import tempfile
import time
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import numpy as np
import torch
from guided_scene import make_scene
from meta_device import audit_finetuning
from torchvision.models.optical_flow import raft_large

from benchmarks.measure import make_row
from flowpose._utils.devices import resolve_precision
from flowpose._utils.streams import LazyStream
from flowpose.flow.networks.disk_cache import Cache
from flowpose.flow.networks.network import open_network
from flowpose.paper.estimate_finetuned_flow import estimate_finetuned_flow
from flowpose.paper.finetune import finetune
from flowpose.paper.training.checkpoints import TrainingOptions
from flowpose.settings import FinetuningSettings, FlowSettings

# The height and width in pixels of the demo's frames, and of Human3.6M's.
SHAPE, PAPER_SHAPE = (320, 320), (1002, 1000)
N_PAIRS, ITERATIONS = 2, 20
# The numbers of frame pairs in a long and a short video, whose peak memory is compared.
LENGTHS = 200, 10


def finetuning_rows() -> Iterator[dict[str, object]]:
    """Measure the cost of the fast finetuning, and compare it with the exact finetuning.

    The exact finetuning takes minutes, so each quantity is measured only once.

    Yields:
        Rows of the benchmark table: the CPU time of a cycle in float32 and in this CPU's default
        precision, and the peak memory of the tensors at 1000 pixels, all with the exact mode as
        their baseline. Then follow the ratio of the peak memory for a long and a short video, and
        how often an optimiser step of each mode would wait for a GPU.
    """
    exact_s = time_cycle("exact", "float32")
    for precision in dict.fromkeys(["float32", resolve_precision(torch.device("cpu"), "auto")]):
        name = f"a cycle of the fast finetuning, {SHAPE[1]}x{SHAPE[0]}, {precision}"
        yield make_row(name, time_cycle("fast", precision), "processor s", exact_s)
    fast, exact = (audit_finetuning(mode, PAPER_SHAPE, ITERATIONS) for mode in ("fast", "exact"))
    yield make_row("its tensors at 1000 px", fast[0].peak_mb / 1e3, "GB", exact[0].peak_mb / 1e3)
    # Each length gets a new process, because the peak memory of a process never falls.
    with multiprocessing.get_context("spawn").Pool(1, maxtasksperchild=1) as pool:
        long_mb, short_mb = pool.map(measure_peak_mb, LENGTHS, chunksize=1)
    yield make_row("its memory, {} pairs against {}".format(*LENGTHS), long_mb / short_mb, "times")
    yield make_row("waits for a GPU in a fast step", fast[1], "waits")
    yield make_row("waits for a GPU in an exact step", exact[1], "waits")


def time_cycle(mode: str, precision: str) -> float:
    """Measure the CPU time of one finetuning of RAFT, on two pairs of synthetic frames.

    The time includes drawing the targets, the training, and estimating the flow with the new
    weights.

    Args:
        mode: "exact" for the authors' recipe, or "fast".
        precision: The number format of RAFT, such as "float32" or "bfloat16".

    Returns:
        The CPU time in seconds.
    """
    scene = make_scene(N_PAIRS + 1, SHAPE)
    # The speed does not depend on the weights.
    flow = FlowSettings(iterations=ITERATIONS, precision=precision, inference=mode)
    with (
        tempfile.TemporaryDirectory() as folder,
        open_network(flow, raft_large(), "cpu", 1, Cache(Path(folder), "", scene.frames)) as raft,
    ):
        settings, flows = FinetuningSettings(mode=mode), scene.true_flows
        start = time.process_time()
        finetune(scene.frames, scene.pose, raft, settings, TrainingOptions(), flows)
        list(estimate_finetuned_flow(scene.frames, flows, scene.initial, raft, flow, settings))
        return time.process_time() - start


def measure_peak_mb(n_pairs: int) -> float:
    """Run one epoch of the fast finetuning, and return the peak memory of this process in MB.

    Call this function in a new process, because the peak of a process never falls.

    Args:
        n_pairs: The number of frame pairs in the synthetic video, whose frames have 256 x 256
            pixels.
    """
    scene = make_scene(2, (256, 256))
    frames = LazyStream(lambda t: scene.frames[t % 2].copy(), range(n_pairs + 1))
    flows = LazyStream(lambda _: scene.true_flows[0].copy(), range(n_pairs))
    pose = replace(
        scene.pose,
        **{
            name: np.resize(values, (n_pairs + 1, *values.shape[1:]))
            for name, values in vars(scene.pose).items()
            if isinstance(values, np.ndarray)
        },
    )
    with open_network(FlowSettings(iterations=ITERATIONS), raft_large(), "cpu", threads=1) as raft:
        settings = FinetuningSettings(epochs=1)
        finetune(frames, pose, raft, settings, TrainingOptions(), flows)
    return read_peak_mb()


def read_peak_mb() -> float:
    """Return the peak memory of this process in MB. It needs Linux."""
    # `getrusage` would count the peak of the parent, too. Linux counts in KiB.
    return int(re.findall(r"VmHWM:\s+(\d+)", Path("/proc/self/status").read_text())[0]) * 1024 / 1e6
