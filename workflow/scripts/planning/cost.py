"""What a run will cost in training steps, disk and time, before it starts.

The constants were measured on a real video with frames of 1000 x 1000 px, on a Xeon of 2 GHz.
tests/workflow/test_cost.py compares them with real files.
"""

import math
import shutil
import sys
from collections import defaultdict
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from importlib.util import find_spec
from pathlib import Path

from flowpose.errors import FlowposeError, InputError
from flowpose.flow.pairs import select_held_out, select_pairs
from flowpose.settings import FinetuningMode, FinetuningSettings, FlowSettings, Settings
from flowpose.video.file_names import is_image_file
from planning.dataset import Dataset
from planning.job import Job
from planning.memory import TYPICAL_ITERATIONS
from planning.options import Capacity
from planning.reruns import count
from planning.sequence import Sequence

# Bytes for each pixel of a frame, or of a pair of frames.
_FRAME_BYTES = 1.3
_JPEG_BYTES = 0.08
_FLOW_BYTES = {"raft": 1.0, "dis": 1.6, "paper": 0.9, "float32": 6.3, "uncompressed": 8.0}
# A finetuning keeps these in a temporary file: RAFT's encoded frames, or the flows of BatchNorm's
# training mode.
_ENCODED_BYTES, _OWN_FLOW_BYTES = 16.0, 8.0
# The finetuned weights, and their last checkpoint.
_WEIGHTS_BYTES = 2 * 21e6
# Seconds of one core for the flow of a pair. RAFT takes the first number for each iteration and
# megapixel, and its encoders count as five iterations. Its correlation takes the second number for
# each megapixel squared.
_RAFT_S = {"paper": (1.0, 10.0), "int8": (0.22, 4.6), "float32": (1.7, 14.0)}
_ENCODER_ITERATIONS = 5
_DIS_S_PER_MEGAPIXEL = 0.35
# The crop around a person has about this part of the video's pixels, but no more than a frame.
_CROP_FRACTION = 1 / 3
# A training step takes as long as this many estimates. RAFT's fast step takes less.
_ESTIMATES_PER_STEP, _ESTIMATES_PER_FAST_STEP = 3.5, 0.3
# A guess, which assumes 0.75 s for an exact step on a megapixel.
_CORES_PER_GPU = 165

_MAX_CPU_S = 24 * 3600
# The threads of the rules with a network.
_THREADS = 4
_IMAGES = ("extract_frames", "extract_crops")


@dataclass(frozen=True)
class Extent:
    """How large a sequence is. The numbers are upper limits if its frames follow the person.

    Attributes:
        n_pairs: Its pairs of frames.
        frame_px: The pixels of a frame.
        video_px: Those of the video.
    """

    n_pairs: int
    frame_px: int
    video_px: int


@dataclass(frozen=True)
class Work:
    """The cost of a result.

    Attributes:
        steps: Its training steps.
        core_s: Its time on one core of a CPU, s.
        output_bytes: The size of its large outputs.
        scratch_bytes: The size of a file that it needs only while it runs.
    """

    steps: int = 0
    core_s: float = 0
    output_bytes: float = 0
    scratch_bytes: float = 0


class Cost:
    """The cost of the large results that a run still has to make.

    Videos that cannot be opened yet are left out.

    Args:
        dataset: The data set of the run.
        jobs: The jobs that it has to run.
        capacity: How many jobs can run at the same time.
        has_gpu: Whether the networks run on a GPU.

    Attributes:
        pairs: The number of pairs of frames in each sequence that has such results.
        work: The cost of each result.
        is_unknown: Whether there are such results, but Snakemake's environment cannot open videos.
    """

    def __init__(
        self, dataset: Dataset, jobs: Iterable[Job], capacity: Capacity, has_gpu: bool
    ) -> None:
        self._dataset, self._capacity, self._has_gpu = dataset, capacity, has_gpu
        self.pairs: dict[str, int] = {}
        self.work: dict[Job, Work] = {}
        # What the finetunings would cost in each mode.
        self._finetunings: dict[FinetuningMode, dict[Job, Work]] = {"exact": {}, "fast": {}}
        self._chosen_modes: set[FinetuningMode] = set()
        self._on_gpu: set[Job] = set()
        # The job that joins windows stands for them.
        jobs = (job.same_as if job.script == "join_flow" else job for job in jobs)
        large = [job for job in jobs if _is_large(job) and "window" not in job.options]
        self.is_unknown = bool(large) and find_spec("av") is None
        for job in large:
            if extent := measure_frames(job.sequence.entry["video"], job.sequence.settings):
                self.pairs[job.sequence.name] = extent.n_pairs
                self._add(job, extent)

    def _add(self, job: Job, extent: Extent) -> None:
        """Estimate the cost of a job."""
        if self._has_gpu and job.runs_network:
            self._on_gpu.add(job)
        if not job.is_finetuning:
            self.work[job] = _estimate_work(job, extent)
            return
        for mode, work in self._finetunings.items():
            work[job] = _estimate_finetuning(job.sequence, extent, mode)
        self._chosen_modes.add(job.sequence.settings.finetuning.mode)
        self.work[job] = self._finetunings[job.sequence.settings.finetuning.mode][job]

    @property
    def steps(self) -> int:
        """The training steps of all finetunings."""
        return sum(work.steps for work in self.work.values())

    @property
    def disk_bytes(self) -> float:
        """How much the results grow until their peak."""
        lasting = 0.0
        # Both by sequence: only some sequences have such files at the same time.
        temporary, scratch = defaultdict[str, float](float), defaultdict[str, float](float)
        for job, work in self.work.items():
            sequence, output = job.sequence, Path(job.outputs[0])
            # While the networks wait for the GPU, the frames of all videos are extracted.
            runs_ahead = job.script in _IMAGES and self._on_gpu and not self._is_cluster
            if not self._dataset.keeps(output.stem) and not runs_ahead:
                # The variants of an ablation work on a sequence together.
                temporary[sequence.name] += work.output_bytes
            else:
                lasting += work.output_bytes - (output.stat().st_size if output.is_file() else 0)
            # On a cluster, this file is on the disk of the node.
            if work.scratch_bytes and not self._is_cluster:
                scratch[sequence.folder] = work.scratch_bytes
        at_once = (sorted(sizes.values())[-self._n_parallel :] for sizes in (temporary, scratch))
        return max(0, lasting + sum(map(sum, at_once)))

    @property
    def free_bytes(self) -> int:
        """The free space on the disk of the results."""
        folder = Path(self._dataset.folder).resolve()
        return shutil.disk_usage(next(filter(Path.exists, [folder, *folder.parents]))).free

    @property
    def cpu_s(self) -> float:
        """The time until the jobs that have no GPU are finished, s."""
        return self._time_on_cpus(
            {item: self.work[item] for item in self.work.keys() - self._on_gpu}
        )

    def _time_on_cpus(self, work: Mapping[Job, Work]) -> float:
        """Estimate the time for some results on the cores of this run, s."""
        by_sequence = defaultdict[str, float](float)
        for job, item in work.items():
            windows = 1 if job.is_finetuning else self._dataset.config["windows"]
            by_sequence[job.sequence.folder] += item.core_s / windows
        cores = self._capacity.cores * (self._capacity.cluster_jobs or 1)
        # The jobs of a sequence mostly wait for each other. Only its windows do not.
        longest_s = max(by_sequence.values(), default=0) / self._threads
        return max(sum(item.core_s for item in work.values()) / cores, longest_s)

    def describe(self) -> str:
        """Say what the run costs, and what its finetunings cost in both modes."""
        cores = "the cluster's CPUs" if self._is_cluster else count(self._capacity.cores, "core")
        time = f"about {_format_time(self.cpu_s)} for flows and finetunings, on {cores}"
        if self._on_gpu:
            time = "it depends on the GPU, and the progress bar of the first job will tell"
        lines = [
            f"Work: {count(len(self.pairs), 'sequence')}, {sum(self.pairs.values()):,} pairs of "
            f"frames, {self.steps:,} training steps",
            f"Disk: about {_format_gb(self.disk_bytes)} at the peak, "
            f"and {_format_gb(self.free_bytes)} are free",
            f"Time: {time}",
        ]
        kinds = {network.kind for network in self._dataset.networks()}
        if kinds - {"raft"} and not self._on_gpu:
            lines[-1] += ", if your network is as fast as RAFT"
        for mode, work in self._finetunings.items() if self._chosen_modes else ():
            chosen = " (chosen)" if self._chosen_modes == {mode} else ""
            gpu_s = sum(item.core_s for item in work.values()) / _CORES_PER_GPU
            scratch_bytes = max(item.scratch_bytes for item in work.values())
            lines.append(
                f"  finetuning.mode: {mode}{chosen} trains for about "
                f"{_format_time(self._time_on_cpus(work))} on {cores}, or perhaps "
                f"{_format_time(gpu_s)} on a GPU, "
                f"with {_format_gb(scratch_bytes)} of temporary disk"
            )
        if any(map(has_checkpoint, self._finetunings["exact"])):
            lines.append("  Steps of earlier runs are not repeated if their inputs are the same.")
        return "\n".join(lines)

    def find_obstacles(self) -> list[str]:
        """Say why the run should not start, and what allows it."""
        config, obstacles = self._dataset.config, []
        if self.cpu_s > _MAX_CPU_S and not config["allow_long_run"]:
            obstacles.append(
                f"This run would take about {_format_time(self.cpu_s)}, as it has no GPU. "
                "Use a GPU or more cores, or try a part with frames.count. "
                "To start it anyway, add allow_long_run=true to --config."
            )
        is_limited = not (config["allow_full_disk"] or self._dataset.has_storage)
        if is_limited and self.disk_bytes > self.free_bytes:
            remedy = "Use fewer or smaller frames"
            # Files are deleted only when their sequence is finished.
            if any(config["keep"].values()) and len(self.pairs) > self._n_parallel:
                remedy = 'Add "keep={frames: false, flows: false}" to --config'
            obstacles.append(
                f"This run needs about {_format_gb(self.disk_bytes)} in {self._dataset.folder}, "
                f"but only {_format_gb(self.free_bytes)} are free. "
                f"{remedy}, or set results to a larger disk. "
                "To start it anyway, add allow_full_disk=true to --config."
            )
        return obstacles

    @property
    def _is_cluster(self) -> bool:
        return self._capacity.cluster_jobs is not None

    @property
    def _threads(self) -> int:
        """The cores that a job with a network gets."""
        return min(_THREADS, self._capacity.cores)

    @property
    def _n_parallel(self) -> int:
        """The number of sequences that are worked on at the same time."""
        capacity = self._capacity
        local = capacity.gpus if self._on_gpu else max(1, capacity.cores // self._threads)
        return capacity.cluster_jobs or local


def announce_cost(cost: Cost, *, is_dry_run: bool) -> None:
    """Show the cost of a run, and end the run if it costs too much.

    Args:
        is_dry_run: Whether only to say that a real run would not start.
    """
    if cost.is_unknown:
        print("The cost of this run is unknown (docs/cluster.md, With conda).", file=sys.stderr)
    if not cost.work:
        return
    print(cost.describe(), file=sys.stderr)
    obstacles = "\n".join(cost.find_obstacles())
    if obstacles and not is_dry_run:
        sys.exit(obstacles)
    if obstacles:
        print(obstacles, file=sys.stderr)


def measure_frames(video: str, settings: Settings) -> Extent | None:
    """Find out how many frames a sequence has, and how large they are. Nothing is decoded.

    Args:
        video: A video, or a folder of images.
        settings: Which frames are used, and their size.

    Returns:
        None if the video cannot be opened, or if Snakemake's own environment lacks the packages for
        that.
    """
    with suppress(ModuleNotFoundError, FlowposeError):
        import numpy as np

        from flowpose.geometry.frames import CropTransform
        from flowpose.video.frame_selection import select_indices

        n_frames, fps, size = _read_header(video)
        frames, crop = settings.frames, None if settings.crop == "person" else settings.crop
        used = select_indices(frames, np.arange(n_frames) / (settings.fps or fps))
        view = CropTransform.from_video_size(size, crop, frames.width, frames.max_side)
        if len(used) > 2:
            return Extent(len(used) - 1, math.prod(view.size), math.prod(size))
    return None


@cache
def _read_header(video: str) -> tuple[int, float, tuple[int, int]]:
    """Read the number of frames that a video declares, their rate in Hz, and their size in px."""
    import av
    from PIL import Image

    try:
        if Path(video).is_dir():
            images = [path for path in Path(video).glob("[!.]*") if is_image_file(path)]
            with Image.open(images[0]) as image:
                return len(images), 1, image.size
        with av.open(f"file:{video}", metadata_errors="replace") as container:
            stream = container.streams.video[0]
            fps = float(stream.average_rate or stream.guessed_rate or 1)
            # Matroska and WebM declare only their duration.
            n_frames = stream.frames or round((container.duration or 0) / av.time_base * fps)
            size = stream.codec_context.width, stream.codec_context.height
            # Phones store upright videos on their side.
            is_turned = next(container.decode(stream)).rotation % 180 == 90
            return n_frames, fps, (size[1], size[0]) if is_turned else size
    except (av.error.FFmpegError, OSError, IndexError, StopIteration, AttributeError) as error:
        # The job that reads the video will say what is wrong with it.
        raise InputError(video) from error


def has_checkpoint(job: Job) -> bool:
    """Tell whether a job is a finetuning that has left the checkpoint of its last epoch."""
    return job.is_finetuning and Path(job.outputs[0].replace(".new.pt", ".checkpoint")).exists()


def _is_large(job: Job) -> bool:
    """Whether a job makes frames, crops, a flow, an export of it, or weights."""
    is_export = job.script in ("export_flow", "export_whole_flow")
    return job.script in _IMAGES or is_export or bool(job.flow and job.script != "compile_raft")


def _estimate_work(job: Job, extent: Extent) -> Work:
    """Estimate the cost of frames, crops, a flow or its export."""
    sequence, name = job.sequence, Path(job.outputs[0]).name
    n_pairs = len(select_pairs(extent.n_pairs, held_out=name.startswith("network_")))
    total_px = n_pairs * extent.frame_px
    input_px: float = extent.frame_px
    if job.script in ("extract_crops", "adapt_flow"):
        input_px = min(extent.frame_px, _CROP_FRACTION * extent.video_px)
    if job.script in _IMAGES:
        is_jpeg = sequence.settings.frames.jpeg and not Path(sequence.entry["video"]).is_dir()
        bytes_per_px = _JPEG_BYTES if is_jpeg and job.script == "extract_frames" else _FRAME_BYTES
        return Work(output_bytes=(n_pairs + 1) * input_px * bytes_per_px)
    if job.flow is None:
        kind = "uncompressed" if name == "flo" else "dis"
        return Work(output_bytes=total_px * _FLOW_BYTES[kind])

    is_paper = sequence.is_paper or sequence.dataset.config["with_paper"]
    core_s = n_pairs * _estimate_pair_s(job.flow, input_px / 1e6, is_paper)
    kind = "dis" if sequence.settings.flow.model == "dis" else "raft"
    if job.script == "paper_estimate_flow":
        kind = "float32" if sequence.has_true_flow else "paper"
    return Work(0, core_s, total_px * _FLOW_BYTES[kind])


def _estimate_finetuning(sequence: Sequence, extent: Extent, mode: FinetuningMode) -> Work:
    """Estimate the cost of a finetuning. A mode that is not the chosen one has its defaults."""
    flow, settings = sequence.settings.flow, sequence.settings.finetuning
    settings = settings if settings.mode == mode else FinetuningSettings(mode=mode)
    n_pairs = extent.n_pairs - (0 if sequence.is_paper else len(select_held_out(extent.n_pairs)))
    is_encoded = mode == "fast" and flow.kind == "raft"
    has_own_flows = sequence.is_paper and settings.batch_norm == "train"
    per_step = _ESTIMATES_PER_FAST_STEP if is_encoded else _ESTIMATES_PER_STEP
    pair_s = _estimate_pair_s(flow, extent.frame_px / 1e6, is_paper=True)
    core_s = n_pairs * pair_s * (has_own_flows + settings.epochs * per_step)
    bytes_per_px = _ENCODED_BYTES * is_encoded + _OWN_FLOW_BYTES * has_own_flows
    scratch_bytes = n_pairs * extent.frame_px * bytes_per_px
    return Work(settings.epochs * n_pairs, core_s, _WEIGHTS_BYTES, scratch_bytes)


def _estimate_pair_s(flow: FlowSettings, megapixels: float, is_paper: bool) -> float:
    """Estimate the time of one core for the flow of a pair of images, s."""
    if not flow.is_network:
        return _DIS_S_PER_MEGAPIXEL * megapixels
    kind = "paper" if is_paper else "float32" if flow.precision == "exact" else "int8"
    iterations = flow.iterations or TYPICAL_ITERATIONS
    update_s, correlation_s = _RAFT_S[kind]
    return (
        _ENCODER_ITERATIONS + iterations
    ) * update_s * megapixels + correlation_s * megapixels**2


def _format_time(seconds: float) -> str:
    """Write a time in minutes, hours or days."""
    if seconds < 120:
        return f"{math.ceil(seconds)} s"
    if seconds < 2 * 3600:
        return f"{seconds / 60:.0f} minutes"
    hours = f"{seconds / 3600:,.0f} hours"
    return hours if seconds < 3 * _MAX_CPU_S else f"{hours} ({seconds / _MAX_CPU_S:.0f} days)"


def _format_gb(n_bytes: float) -> str:
    """Write a size in MB or GB."""
    return f"{n_bytes / 1e6:.0f} MB" if n_bytes < 1e9 else f"{n_bytes / 1e9:,.1f} GB"
