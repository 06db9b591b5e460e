"""The GPUs, threads, memory and time that the jobs ask for.

`cost` has the estimates. This module applies them to a job's wildcards and inputs.
Each new attempt of a job gets more memory and time.
"""

import importlib.util
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import cache
from importlib.metadata import distributions
from pathlib import Path

from planning.configuration import Config
from planning.cost import (
    Extent,
    Usage,
    estimate_finetuning_job,
    estimate_flow_job,
    estimate_job,
    read_extent,
)
from planning.dataset import Dataset

# A job's wildcards, or its inputs by their names.
Named = Mapping[str, str]

# These jobs run before the frames are extracted, so their memory is a constant.
TRACKER_MB = 600
# Nothing is known about a user's model or detector, so its memory is a guess.
USER_MODEL_MB = 3000
# Some formats hold the labels or the estimates of all sequences, which a reader must load at once.
READER_MB = 1000
_MAX_THREADS = 4
# The least and the most minutes of a job that reads a video or its results once, without a network.
_MIN_SHORT_MINUTES, _MAX_SHORT_MINUTES = 3, 30
# Such a job gets a further minute for this many frames. A video file is not opened to count them.
_FRAMES_PER_MINUTE, _BYTES_PER_FRAME = 1000, 20_000
# For frames whose extent was not noted: the longest video of Human3.6M's test set.
_ASSUMED_EXTENT = Extent(1200, (1002, 1000))
# What the PyTorch of envs/torch.yaml needs. It is built for CUDA 13.
_MIN_DRIVER = 580
_MIN_CAPABILITY = 7.5


def per_attempt(amount: int) -> Callable[[Named, int], int]:
    """Make a resource that is `amount` in a job's first attempt, twice that in the second, etc."""
    # Time limits are not in the profile, which would lose them if a module renames the rules.
    return lambda w, attempt: attempt * amount


def choose_short_minutes(video: str) -> int:
    """Choose the time limit of a job that the profiles for clusters put into a group.

    Snakemake adds up the limits within a group, so a default of half an hour would become hours.
    """
    try:
        size = (path := Path(video)).stat().st_size
        n_frames = len(list(path.iterdir())) if path.is_dir() else size // _BYTES_PER_FRAME
    except OSError:
        # The video is yet to be downloaded, or its job will say what is wrong with it.
        n_frames = 0
    return min(_MIN_SHORT_MINUTES + n_frames // _FRAMES_PER_MINUTE, _MAX_SHORT_MINUTES)


def share_cores(cores: int, dataset: Dataset) -> int:
    """Divide the cores among the sequences, with 1 to 4 threads for each job."""
    # Processing several videos at a time uses the cores better than more threads per video.
    return min(_MAX_THREADS, max(1, cores // max(1, len(dataset.sequences))))


@cache
def rank_sequences(dataset: Dataset) -> dict[str, int]:
    """Give the first sequence the priority 0, the second -1, and so on."""
    # So results show early, and a sequence's encoded frames are still in the cache.
    return {name: -rank for rank, name in enumerate(dataset.sequences)}


def refinement_mb(kind: str, frames: str) -> Callable[[Named, int], int]:
    """Make the memory function of a pose refinement.

    Args:
        kind: The job's row in `cost.COSTS`.
        frames: The path of frames.h5, with wildcards.
    """

    def memory(w: Named, attempt: int) -> int:
        return attempt * estimate_job(kind, read_extent(frames.format(**w)) or _ASSUMED_EXTENT).mb

    return memory


@dataclass(frozen=True)
class JobResources:
    """The resources of the jobs that run networks.

    Snakemake calls the methods with a parameter `w`. Their jobs have the input `frames`, and run
    the preset in the wildcard `crop_flow`, or else that in `flow`.
    """

    config: Config
    uses_conda: bool

    def gpus_if(self, can_use_gpu: bool) -> int:
        """Request one GPU if the job can use one and the run has one, or else 0."""
        # With `device: auto`, the machine that plans the run decides.
        return int(can_use_gpu and has_gpu(self.config.device, uses_conda=self.uses_conda))

    def flow_gpus(self, w: Named) -> int:
        """Request one GPU for a flow network if the run has one, or else 0."""
        return self.gpus_if(self.config.flows[name_flow(w)].is_network)

    def flow_threads(self, w: Named, share: int, local_cores: int | None = None) -> int:
        """Choose the threads of a job that runs or finetunes a flow preset.

        Args:
            w: The job's wildcards.
            share: The sequence's share of the cores, which most jobs get.
            local_cores: The cores for which all jobs compete, or None on a cluster.
        """
        if self.flow_gpus(w):
            # The threads load frames and compress flows. If they took all cores, the GPU would
            # have to wait for every other job.
            return min(_MAX_THREADS, max(1, local_cores // 2)) if local_cores else _MAX_THREADS
        # An exact inference needs too much memory to run beside other jobs, so it might as well use
        # more cores.
        return _MAX_THREADS if self.config.flows[name_flow(w)].inference == "exact" else share

    def flow_mb(self, w: Named, input: Named, threads: int, attempt: int) -> int:
        """Estimate the memory of a job that computes optical flow."""
        return attempt * self._estimate_flow(w, input, threads).mb

    def flow_minutes(self, w: Named, input: Named, threads: int, attempt: int) -> int:
        """Choose the time limit of a job that computes optical flow."""
        return attempt * self._estimate_flow(w, input, threads).choose_minutes(threads)

    def finetuning_mb(self, w: Named, input: Named, threads: int, attempt: int) -> int:
        """Estimate the memory of a finetuning."""
        return attempt * self._estimate_finetuning(w, input, threads).mb

    def finetuning_minutes(self, w: Named, input: Named, threads: int, attempt: int) -> int:
        """Choose the time limit of a finetuning."""
        return attempt * self._estimate_finetuning(w, input, threads).choose_minutes(threads)

    def _estimate_flow(self, w: Named, input: Named, threads: int) -> Usage:
        flow, extent = self.config.flows[name_flow(w)], _read_input_extent(input)
        finetuning = self.config.finetunings.get(w.get("finetuning", ""))
        options = {"gpu": bool(self.flow_gpus(w)), "fuses": bool(w.get("crop_flow"))}
        return estimate_flow_job(extent, flow, finetuning, threads=threads, **options)

    def _estimate_finetuning(self, w: Named, input: Named, threads: int) -> Usage:
        flow, finetuning = self.config.flows[w["flow"]], self.config.finetunings[w["finetuning"]]
        extent, gpu = _read_input_extent(input), bool(self.flow_gpus(w))
        return estimate_finetuning_job(extent, flow, finetuning, threads=threads, gpu=gpu)


def _read_input_extent(input: Named) -> Extent:
    """Read the extent of a job's input `frames`."""
    # If the frames do not exist yet, the FileNotFoundError makes Snakemake ask again later.
    Path(input["frames"]).stat()
    return read_extent(input["frames"]) or _ASSUMED_EXTENT


def name_flow(w: Named) -> str:
    """Return the flow preset that a job runs: that for the crops, or else that for the frames."""
    return w.get("crop_flow") or w["flow"]


@cache
def has_gpu(device: str, *, uses_conda: bool) -> bool:
    """Decide whether the jobs with neural networks should request a GPU.

    If `device` is "auto" and the machine has a GPU that PyTorch cannot use, the reason is printed
    once.

    Args:
        device: The config key `device`. "cuda" and "cpu" are followed without any test.
        uses_conda: Whether the jobs run in conda environments. PyTorch may then not be installed
            yet, so only the driver and the GPU's compute capability are tested.

    Returns:
        True if the jobs should run on a GPU.
    """
    if device != "auto":
        return device == "cuda"
    has_torch = not uses_conda and importlib.util.find_spec("torch") is not None
    # Asking PyTorch takes seconds, which are spared unless a GPU of NVIDIA or AMD is likely.
    is_for_amd = has_torch and any("rocm" in each.version for each in distributions(name="torch"))
    if not (shutil.which("nvidia-smi") or is_for_amd):
        return False
    if problem := _ask_torch() if has_torch else _ask_driver():
        print(f"device: auto uses the CPU, because {problem}", file=sys.stderr)
    return not problem


def _ask_torch() -> str:
    """Ask PyTorch why it cannot use the GPU; return an empty string if it can.

    The test runs in a subprocess, so that Snakemake's own process does not occupy the GPU.
    """
    code = "from flowpose._utils.devices import find_gpu_problem; print(find_gpu_problem())"
    command = [sys.executable, "-c", code]
    run = subprocess.run(command, cwd=Path(__file__).parents[1], capture_output=True, text=True)
    return "PyTorch cannot be imported" if run.returncode else run.stdout.strip()


def _ask_driver() -> str:
    """Ask nvidia-smi whether the driver and any GPU are recent enough for PyTorch.

    The result is an empty string if they are, and otherwise states the requirements.
    """
    # nvidia-smi ignores this variable. CUDA sees no GPU unless its first entry names one.
    visible = os.environ.get("CUDA_VISIBLE_DEVICES", "0")
    if not re.match(r"\s*(\d|GPU-|MIG-)", visible):
        return f"CUDA_VISIBLE_DEVICES={visible} hides all GPUs"
    command = ["nvidia-smi", "--query-gpu=driver_version,compute_cap", "--format=csv,noheader"]
    lines = subprocess.run(command, capture_output=True, text=True).stdout.splitlines()
    try:
        gpus = [(int(line.split(".")[0]), float(line.split(",")[1])) for line in lines]
    except (ValueError, IndexError):
        gpus = []
    if any(driver >= _MIN_DRIVER and chip >= _MIN_CAPABILITY for driver, chip in gpus):
        return ""
    return f"PyTorch needs at least driver {_MIN_DRIVER} and compute capability {_MIN_CAPABILITY}"
