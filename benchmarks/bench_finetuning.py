"""The fast finetuning against the exact one: processor time, memory, and waits for a GPU."""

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

# The shape of the demo's frames, and that of Human3.6M, px.
SHAPE, PAPER_SHAPE = (320, 320), (1002, 1000)
N_PAIRS, ITERATIONS = 2, 20
# The pairs of a long and of a short video.
LENGTHS = 200, 10


def finetuning_rows() -> Iterator[dict[str, object]]:
    """Yield the rows. Their baseline is the exact finetuning, which takes minutes and runs once."""
    exact_s = time_cycle("exact", "float32")
    for precision in dict.fromkeys(["float32", resolve_precision(torch.device("cpu"), "auto")]):
        name = f"a cycle of the fast finetuning, {SHAPE[1]}x{SHAPE[0]}, {precision}"
        yield make_row(name, time_cycle("fast", precision), "processor s", exact_s)
    fast, exact = (audit_finetuning(mode, PAPER_SHAPE, ITERATIONS) for mode in ("fast", "exact"))
    yield make_row("its tensors at 1000 px", fast[0].peak_mb / 1e3, "GB", exact[0].peak_mb / 1e3)
    # A new process for each, as the peak never falls.
    with multiprocessing.get_context("spawn").Pool(1, maxtasksperchild=1) as pool:
        long_mb, short_mb = pool.map(measure_peak_mb, LENGTHS, chunksize=1)
    yield make_row("its memory, {} pairs against {}".format(*LENGTHS), long_mb / short_mb, "times")
    yield make_row("waits for a GPU in a fast step", fast[1], "waits")
    yield make_row("waits for a GPU in an exact step", exact[1], "waits")


def time_cycle(mode: str, precision: str) -> float:
    """Measure the processor time of the targets, the training and the new flow, s."""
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
    """Measure the peak memory of this process in an epoch of the fast finetuning, MB."""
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
    # `getrusage` would count the peak of the parent, too. Linux counts in KiB.
    return int(re.findall(r"VmHWM:\s+(\d+)", Path("/proc/self/status").read_text())[0]) * 1024 / 1e6
