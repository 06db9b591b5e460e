"""The main memory and the typical time of a job: one formula, and one table of its constants.

A dry run prints these estimates. Snakemake uses them to decide how many jobs run at once, and for
the requests on a cluster. They also stop a training that would take hours because no GPU was found.
"""

import math
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from flowpose._utils.memory import estimate_training_mb
from flowpose.errors import FlowposeError, check
from flowpose.paper.cycles import continues_flow
from flowpose.paper.training.schedule import count_steps
from flowpose.settings import FinetuningSettings, FlowSettings, VideoSettings


class Cost(NamedTuple):
    """The constants of one kind of job. "mpx" stands for a million pixels of one frame.

    A step is one frame, the flow of one pair of frames, or one step of the optimiser.

    Attributes:
        mb: The memory of the process, including the Snakemake that starts it on a cluster.
        mb_per_mpx: The memory of the images, or of a network's activations.
        mb_per_mpx2: The memory of RAFT's correlation volume, which grows quadratically.
        thread_mb_per_mpx: The memory of each thread's own buffers.
        frame_mb: The memory for each frame of the video, and for each mpx of a larger frame.
        start_s: The seconds of the job's start, most of which are imports.
        s: The seconds of a step, whatever the size of the frames.
        s_per_mpx: The further seconds of a step.
    """

    mb: float
    mb_per_mpx: float
    mb_per_mpx2: float
    thread_mb_per_mpx: float
    frame_mb: float
    start_s: float
    s: float
    s_per_mpx: float


# * The times are those of one core of an AMD EPYC with AVX-512, from jobs' logs for real clips.
# * Every network is assumed to cost as much as the large RAFT, whose tensors were counted.
#   "training" is for other networks, which lack flowpose's leaner backward pass.
# * The `mb` of a network has room to compile RAFT to int8, or for several small pairs at once.
# * The rows for a GPU are guesses: 10 TFLOP/s (`make results-cost`), and a wait for Python.
# fmt: off
COSTS = {
    #                                memory in MB                        seconds
    #                                mb    mpx    mpx2  thread  frame   start  step  mpx
    "tracking":                 Cost( 600,      0,     0,     0,  0,     2,    0.08,   0),
    "frames":                   Cost( 600,      0,     0,     0,  0,     1,    0,      0.05),
    "labels":                   Cost( 600,      0,     0,     0,  0,     1,    0,      0),
    "initial pose":             Cost( 600,      0,     0,     0,  0,     1,    0,      0.03),
    "DIS":                      Cost( 600,    100,     0,   100,  0,     2,    0,      0.35),
    "DIS and fusion":           Cost( 600,    100,     0,  1000,  0,     2,    0.3,    0.3),
    "network":                  Cost(2000,   1100,  1470,     0,  0,     8,    0,     20),
    "network and fusion":       Cost(2000,   1100,  1470,  1000,  0,     5,    0.3,   20),
    "continued flow":           Cost(2000,   1100,  1470,     0,  0,     6,    0,      1.5),
    "GPU network":              Cost(4000,      0,     0,     0,  0,     7,    0.08,   0.3),
    "GPU network and fusion":   Cost(4000,      0,     0,  1000,  0,     5,    0.4,    0.3),
    "other flow":               Cost( 600,      0,     0,     0,  0,     1,    0,      0.08),
    "fast training":            Cost(2000,   1100,  1470,     0,  0,     7,    0,      3),
    "training":                 Cost(1400,  10500,  4650,     0,  0,     7,    0,    120),
    "RAFT training":            Cost(1400,  10750,  1850,     0,  0,     7,    0,     85),
    "recomputing training":     Cost(1400,   2500,  1470,     0,  0,     7,    0,    110),
    "GPU training":             Cost(4000,      0,     0,     0,  0,     7,    0.2,    0.74),
    "paper's pose":             Cost(1100,     50,     0,     0,  0.6,   7,    0.01,   0.03),
    "other pose":               Cost( 600,     50,     0,     0,  0.5,   1.2,  0.01,   0),
    "score":                    Cost( 600,      0,     0,     0,  0,     1.2,  0,      0),
    "score of a flow":          Cost( 600,      0,     0,     0,  0,     1.2,  0,      0.04),
    "export":                   Cost( 600,      0,     0,     0,  0,     4,    0,      0),
}
# fmt: on
# The table is for a network with this many iterations. Its encoders take as long as some more.
_ITERATIONS, _ENCODER_ITERATIONS = 20, 8
# A core loads the frames of a GPU's step, and stores its flow, in this many seconds for each mpx.
_FEEDING_S = 0.03
# The guided method's crops have a limited size.
_CROP_AREA_PX = 150_000
# A time limit is a multiple of the typical time, plus some minutes for a slow start. An older CPU
# takes several times as long, whereas the guess for a GPU is that of a slow one.
_CPU_MARGIN, _GPU_MARGIN, _START_MINUTES = 4, 2, 10
# If RAFT needs more than this to store the activations of a training step, the job reserves only
# what it needs to recompute them.
_MAX_STORED_MB = 4000
# With `device: auto`, exact finetunings may take this long without a GPU.
_MAX_EXACT_HOURS = 2


class Extent(NamedTuple):
    """The number and the size of a video's processed frames.

    Attributes:
        n_frames: The number of frames.
        shape: The height and the width of a frame in px, after cropping and scaling.
        is_jpeg: Whether the frames are stored with JPEG compression.
    """

    n_frames: int
    shape: tuple[int, int]
    is_jpeg: bool = False

    @property
    def n_pairs(self) -> int:
        """The number of pairs of consecutive frames, which is the number of flow fields."""
        return self.n_frames - 1

    @property
    def frame_px(self) -> int:
        """The number of pixels in one frame."""
        return math.prod(self.shape)


class Usage(NamedTuple):
    """The seconds of a GPU and of one core, the memory in MB, and the bytes left on the disk."""

    gpu_s: float = 0
    cpu_s: float = 0
    mb: int = 0
    n_bytes: float = 0

    def choose_minutes(self, threads: int) -> int:
        """Choose the time limit for the first attempt of a job with this many threads."""
        seconds = max(_GPU_MARGIN * self.gpu_s, _CPU_MARGIN * self.cpu_s / threads)
        return _START_MINUTES + math.ceil(seconds / 60)


def estimate_job(
    kind: str,
    extent: Extent,
    *,
    n_steps: int = 0,
    threads: int = 1,
    iterations: int | None = None,
    share: float = 1,
) -> Usage:
    """Estimate the memory and the typical time of a job.

    Args:
        kind: The job's row in `COSTS`.
        extent: The number and the size of the frames.
        n_steps: The number of frames, flows or optimiser steps that the job computes.
        threads: The job's number of threads.
        iterations: The number of the network's iterations, if it is known.
        share: The part of the table's work on the pixels that a step does.
    """
    cost, mpx = COSTS[kind], extent.frame_px / 1e6
    depth = max(1, (iterations or 0) / _ITERATIONS)
    mb = math.ceil(
        cost.mb
        + (cost.mb_per_mpx * depth + cost.thread_mb_per_mpx * threads) * mpx
        + cost.mb_per_mpx2 * mpx**2
        + cost.frame_mb * extent.n_frames * max(1, mpx)
    )
    seconds = cost.start_s + n_steps * depth * (cost.s + cost.s_per_mpx * mpx * share)
    if kind.startswith("GPU"):
        # A job holds its GPU while it starts.
        return Usage(seconds, cost.start_s + n_steps * _FEEDING_S * mpx, mb)
    return Usage(0, seconds, mb)


def estimate_flow_job(
    extent: Extent,
    flow: FlowSettings,
    finetuning: FinetuningSettings | None = None,
    *,
    threads: int = 1,
    gpu: bool = False,
    fuses: bool = False,
) -> Usage:
    """Estimate what a job takes that computes the optical flow of a video.

    Args:
        extent: The number and the size of the frames.
        flow: The settings of the flow estimator.
        finetuning: The settings of the training that has changed the network, if any.
        threads: The job's number of threads.
        gpu: Whether a network runs on a GPU.
        fuses: Whether the job is the guided method's, which fuses several flows of crops.
    """
    kind, share = "DIS", 1.0
    if flow.is_network and gpu:
        kind = "GPU network"
    elif finetuning and continues_flow(flow, finetuning):
        kind = "continued flow"
    elif flow.is_network:
        iterations = min(flow.iterations or _ITERATIONS, _ITERATIONS)
        kind = "network"
        share = (_ENCODER_ITERATIONS + iterations) / (_ENCODER_ITERATIONS + _ITERATIONS)
        # Only the exact inference has no backward flow.
        share /= 2 if flow.precision == "int8" or flow.inference == "exact" else 1
    if fuses:
        kind += " and fusion"
        if (flow.crop_area_px or 0) > extent.frame_px:
            side = math.isqrt(flow.crop_area_px)
            extent = Extent(extent.n_frames, (side, side))
        share *= (flow.crop_area_px or _CROP_AREA_PX) / extent.frame_px
    options = {"threads": threads, "iterations": flow.iterations, "share": share}
    return estimate_job(kind, extent, n_steps=extent.n_pairs, **options)


def estimate_finetuning_job(
    extent: Extent,
    flow: FlowSettings,
    finetuning: FinetuningSettings,
    *,
    threads: int = 1,
    gpu: bool = False,
) -> Usage:
    """Estimate what a job takes that finetunes a flow network on a video.

    Args:
        extent: The number and the size of the frames.
        flow: The settings of the network.
        finetuning: The settings of the training.
        threads: The job's number of threads.
        gpu: Whether the job has a GPU.
    """
    is_raft, iterations = flow.kind.is_optimised, flow.iterations
    if is_raft and finetuning.mode == "fast":
        # A step of the fast mode costs at most as much as a flow.
        kind = "GPU network" if gpu else "fast training"
    elif gpu:
        kind = "GPU training"
    elif is_raft:
        stored_mb = estimate_training_mb(*extent.shape, iterations=iterations)
        kind = "recomputing training" if stored_mb > _MAX_STORED_MB else "RAFT training"
    else:
        kind = "training"
    n_steps = count_steps(finetuning, extent.n_pairs)
    own = estimate_job(kind, extent, n_steps=n_steps, threads=threads, iterations=iterations)
    # With BatchNorm in training, the job first estimates its own flows.
    flows = (
        estimate_flow_job(extent, flow, gpu=gpu) if finetuning.batch_norm == "train" else Usage()
    )
    return Usage(own.gpu_s + flows.gpu_s, own.cpu_s + flows.cpu_s, own.mb)


def guess_exact_finetuning(finetuning: FinetuningSettings, extent: Extent) -> float:
    """Roughly estimate the CPU time for finetuning all layers of a flow network on one video.

    Args:
        finetuning: The training settings, which determine the number of optimiser steps.
        extent: The number and the size of the video's processed frames.

    Returns:
        The processor time in seconds, summed over all cores.
    """
    step_s = COSTS["RAFT training"].s_per_mpx * extent.frame_px / 1e6
    return count_steps(finetuning, extent.n_pairs) * step_s


def check_time_without_gpu(seconds: float) -> None:
    """Raise an error if finetuning a whole flow network on the CPU takes over two core hours.

    This keeps `device: auto` from silently starting a very slow run when no GPU is found. If the
    user has set `device: cpu`, the check is not called.

    Args:
        seconds: The estimated processor time of the finetuning, summed over all cores.

    Raises:
        InputError: The time is over the limit.
    """
    hours = seconds / 3600
    check(
        hours <= _MAX_EXACT_HOURS,
        "device: auto",
        f"no GPU was found, and the exact finetuning would take about {hours:,.0f} core hours",
        "use a GPU, or finetuning: fast; to start it anyway, add device=cpu to --config",
    )


def locate_extent(frames: str) -> str:
    """Return the path of the text file that stores the width, height and number of the frames.

    For example, the frames `a/frames.h5` give `a/.frames.size`.
    """
    return str(Path(frames).with_name(f".{Path(frames).stem}.size"))


def read_extent(frames: str) -> Extent | None:
    """Read the extent of the frames in frames.h5, or return None if it has not been noted.

    The HDF5 file itself is not opened, because Snakemake's environment may lack h5py.
    """
    try:
        width, height, n_frames = map(int, Path(locate_extent(frames)).read_text().split())
    except (OSError, ValueError):
        return None
    return Extent(n_frames, (height, width))


def measure_frames(video: str, settings: VideoSettings) -> Extent | None:
    """Determine how many frames of a video will be processed, and their size, from its metadata.

    Args:
        video: The path of a video, or of a folder of images.
        settings: The settings that select, crop and scale the frames. If they ask for a crop around
            the person, the whole image is counted, because the person has not been tracked yet.

    Returns:
        The number and the size of the frames. None if the video cannot be opened, or if Snakemake's
        own environment lacks the packages to open it.
    """
    with suppress(ModuleNotFoundError, FlowposeError):
        from flowpose.frames.frame_selection import select_frames
        from flowpose.frames.video.decoding import probe_video
        from flowpose.frames.video.rotation import rotate_video

        whole = probe_video(rotate_video(video, settings.rotate), fps=settings.fps)
        crop = None if settings.crop == "person" else settings.crop
        used = select_frames(video, whole, settings.frames, crop)
        is_jpeg = settings.frames.jpeg and not whole.video.filenames
        width, height = used.crop.size
        return Extent(len(used.time), (height, width), is_jpeg)
    # The job that reads the video will say what is wrong with it.
    return None
