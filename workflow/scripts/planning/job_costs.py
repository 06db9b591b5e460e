"""The typical time and disk space of each kind of job, for `budget`.

`cost` has upper limits for a cluster's requests. The times here are those of one core of an AMD
EPYC with AVX-512, from the jobs' logs in studies of real clips. "mpx" is a million pixels.
"""

from typing import NamedTuple

from flowpose.paper.cycles import continues_flow
from flowpose.paper.training.schedule import count_steps
from flowpose.settings import FinetuningSettings, FlowSettings
from planning.cost import (
    COSTS,
    Extent,
    estimate_finetuning_job,
    estimate_flow_job,
    estimate_job,
    guess_exact_finetuning,
)
from planning.jobs import Job, PendingJobs


class Kind(NamedTuple):
    """The cost of a job apart from its network, and the row of the budget that counts the job.

    Attributes:
        row: The name of the row.
        start_s: The seconds of the job's start, most of which are imports.
        frame_s: The seconds for each frame.
        mpx_s: The seconds for each mpx of each frame.
    """

    row: str
    start_s: float
    frame_s: float = 0
    mpx_s: float = 0


class Usage(NamedTuple):
    """The seconds of a GPU and of one core, the memory in MB, and the bytes left on the disk."""

    gpu_s: float = 0
    cpu_s: float = 0
    mb: float = 0
    n_bytes: float = 0


KINDS = {
    "tracking": Kind("frames, labels, initial poses", 2, 0.08),
    "frames": Kind("frames, labels, initial poses", 1, 0, 0.05),
    "labels": Kind("frames, labels, initial poses", 1),
    "initial pose": Kind("frames, labels, initial poses", 1, 0, 0.03),
    "initial flow": Kind("initial flows", 8, 0, 0.05),
    "finetuning": Kind("finetunings", 7),
    "finetuned flow": Kind("finetuned flows", 6, 0, 0.05),
    "guided flow": Kind("other flows", 5, 0.3),
    "other flow": Kind("other flows", 1, 0, 0.08),
    "paper's pose": Kind("refinements of the pose", 7, 0.01, 0.03),
    "other pose": Kind("refinements of the pose", 1.2, 0.01),
    "score": Kind("scores", 1.2, 0, 0.04),
}
EXPORT = Usage(cpu_s=4, mb=600, n_bytes=1e6)

# The following times are for one pair of frames, or one step, at one mpx.
_DIS_S = 0.3
# One iteration of RAFT in both directions. Its encoders take as long as some further iterations.
_ITERATION_S, _ENCODER_ITERATIONS, _DEFAULT_ITERATIONS = 0.7, 8, 20
_INT8_FRACTION = 0.5
# The fast mode works only in a box around the person.
_FAST_STEP_S, _CONTINUED_FLOW_S = 3.0, 1.5
# A core loads the frames and the target of a GPU's step.
_LOADING_S = 0.02
# The guided method's crops have a limited size.
_CROP_MPX = 0.15
# The memory of a job that no row of `COSTS` describes.
_SMALL_JOB_MB = 600

# Bytes per pixel. The demo's frames take 1.7 to 2.1.
_FRAME_BYTES, _JPEG_BYTES = 1.7, 0.08
# Those of a flow, by its step in px. These are the finetuned RAFT's in a recording of Human3.6M,
# whose background is still (`make bench-scale`).
_FLOW_BYTES = {0: 6.2, 1 / 128: 0.6, 1 / 64: 0.28, 1 / 32: 0.19, 1 / 16: 0.13, 1 / 8: 0.08}
# The large RAFT's weights, which are also those of the finished checkpoint.
_WEIGHTS_BYTES = 21e6


def estimate_usage(job: Job, extent: Extent, plan: PendingJobs) -> Usage:
    """Estimate what one job of a plan takes, given the number and the size of its frames."""
    kind, mpx = KINDS[job.kind], extent.frame_px / 1e6
    own = Usage(mb=_SMALL_JOB_MB)
    if job.kind == "finetuning":
        assert job.flow and job.finetuning
        own = _estimate_finetuning(job.flow, job.finetuning, extent, plan.has_gpu)
    elif job.kind.endswith("flow"):
        own = _estimate_flow(job, extent, plan.has_gpu) if job.flow else own
        own = own._replace(n_bytes=extent.n_pairs * extent.frame_px * _FLOW_BYTES[plan.step_px])
    elif job.kind == "frames":
        per_px = _JPEG_BYTES if extent.is_jpeg else _FRAME_BYTES
        own = own._replace(n_bytes=extent.n_frames * extent.frame_px * per_px)
    elif job.kind == "paper's pose":
        own = Usage(mb=estimate_job("paper refinement", extent).mb)
    elif job.kind == "score" and not job.flow:
        mpx = 0
    cpu_s = kind.start_s + extent.n_frames * (kind.frame_s + kind.mpx_s * mpx)
    # A job holds its GPU while it starts.
    gpu_s = own.gpu_s and own.gpu_s + kind.start_s
    return own._replace(gpu_s=gpu_s, cpu_s=own.cpu_s + cpu_s)


def _estimate_flow(job: Job, extent: Extent, has_gpu: bool) -> Usage:
    """Estimate the network's or DIS's part of a job that computes flows."""
    assert job.flow
    flow, fuses = job.flow, job.kind == "guided flow"
    mpx, on_gpu = _CROP_MPX if fuses else extent.frame_px / 1e6, has_gpu and flow.is_network
    mb = estimate_flow_job(extent, flow, gpu=on_gpu, fuses=fuses).mb
    if on_gpu:
        return Usage(gpu_s=extent.n_pairs * _time_on_gpu("GPU network", mpx), mb=mb)
    if job.finetuning and continues_flow(flow, job.finetuning):
        return Usage(cpu_s=extent.n_pairs * _CONTINUED_FLOW_S * mpx, mb=mb)
    return Usage(cpu_s=extent.n_pairs * _time_pair(flow) * mpx, mb=mb)


def _estimate_finetuning(
    flow: FlowSettings, finetuning: FinetuningSettings, extent: Extent, has_gpu: bool
) -> Usage:
    """Estimate the network's part of a finetuning."""
    mpx, n_steps = extent.frame_px / 1e6, count_steps(finetuning, extent.n_pairs)
    n_flows = extent.n_pairs if finetuning.batch_norm == "train" else 0
    is_light = flow.kind.is_optimised and finetuning.mode == "fast"
    gpu_s = 0.0
    if has_gpu:
        step_s = _time_on_gpu("GPU network" if is_light else "GPU training", mpx)
        gpu_s = n_steps * step_s + n_flows * _time_on_gpu("GPU network", mpx)
        cpu_s = (n_steps + n_flows) * _LOADING_S * mpx
    else:
        cpu_s = n_flows * _time_pair(flow) * mpx
        cpu_s += (
            n_steps * _FAST_STEP_S * mpx if is_light else guess_exact_finetuning(finetuning, extent)
        )
    mb = estimate_finetuning_job(extent, flow, finetuning, gpu=has_gpu).mb
    return Usage(gpu_s, cpu_s, mb, _WEIGHTS_BYTES)


def _time_pair(flow: FlowSettings) -> float:
    """Estimate the seconds of one core for the flow of one pair of frames, at one mpx."""
    if not flow.is_network:
        return 0 if flow.folder else _DIS_S
    iterations = _ENCODER_ITERATIONS + (flow.iterations or _DEFAULT_ITERATIONS)
    # Only the exact inference has no backward flow.
    is_half = flow.precision == "int8" or flow.inference == "exact"
    return iterations * _ITERATION_S * (_INT8_FRACTION if is_half else 1)


def _time_on_gpu(kind: str, mpx: float) -> float:
    return COSTS[kind].s + COSTS[kind].s_per_mpx * mpx
