"""What a run will cost in training steps, disk and time, before it starts.

The constants were measured on a real video with frames of 1000 x 1000 px, on a Xeon of 2 GHz.
tests/workflow/test_cost.py compares them with real files.
"""

import csv
import math
import re
import shutil
import sys
from collections import defaultdict
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from flowpose.errors import FlowposeError, InputError
from flowpose.flow.pairs import select_held_out, select_pairs
from flowpose.flow.schedule import choose_schedule
from flowpose.settings import FinetuningMode, FlowSettings, Settings
from flowpose.video.file_names import is_image_file
from planning.dataset import Dataset
from planning.internals import Capacity
from planning.memory import TYPICAL_UPDATES
from planning.sequence import Sequence

# Bytes for each pixel of a frame, or of a pair of frames.
_FRAME_BYTES = 1.3
_JPEG_BYTES = 0.08
_FLOW_BYTES = {"raft": 1.0, "dis": 1.6, "paper": 0.9, "float32": 6.3, "uncompressed": 8.0}
# A finetuning keeps its first flows in a temporary file.
_SCRATCH_BYTES = 8.0
# The finetuned weights, and their last checkpoint.
_WEIGHTS_BYTES = 2 * 21e6
# Seconds of one core for the flow of a pair. RAFT takes the first number for each update and
# megapixel, and its encoders count as five updates. Its correlation takes the second number for
# each megapixel squared.
_RAFT_S = {"paper": (1.0, 10.0), "int8": (0.22, 4.6), "float32": (1.7, 14.0)}
_ENCODER_UPDATES = 5
_DIS_S_PER_MEGAPIXEL = 0.35
# The crop around a person has about this part of the video's pixels, but no more than a frame.
_CROP_FRACTION = 1 / 3
# A training step takes as long as this many estimates.
_ESTIMATES_PER_STEP = {"exact": 3.5, "fast": 1.4}
# A guess, which assumes 0.75 s for an exact step on a megapixel.
_CORES_PER_GPU = 165

_MAX_CPU_S = 24 * 3600
# The time of a shorter job is mostly its start, and says little of the other jobs.
_MIN_TIMED_S = 60
_FRAME_RULES = ("extract_frames", "extract_crops")
_FLOW_RULES = ("estimate_flow", "import_flow", "adapt_flow", "join_flow", "paper_estimate_flow")
_TRAINING_RULES = ("finetune_raft", "paper_finetune_raft")
_RULES = (*_FRAME_RULES, *_FLOW_RULES, *_TRAINING_RULES, "export_flow")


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
    """The cost of a job.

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
    """The cost of the jobs of a run. Videos that cannot be opened yet are left out.

    Args:
        dataset: The data set of the run.
        jobs: Snakemake's jobs that have to run.
        capacity: How many of them can run at the same time.

    Attributes:
        pairs: The number of pairs of frames in each sequence that has such jobs.
        work: The cost of each job that has large outputs, or runs RAFT.
        is_unknown: Whether there are such jobs, but Snakemake's environment cannot open videos.
    """

    def __init__(self, dataset: Dataset, jobs: Iterable[Any], capacity: Capacity) -> None:
        self._dataset, self._capacity = dataset, capacity
        self.pairs: dict[str, int] = {}
        self.work: dict[Any, Work] = {}
        # What the finetunings would cost in each mode.
        self._finetunings: dict[FinetuningMode, dict[Any, Work]] = {"exact": {}, "fast": {}}
        self._chosen_modes: set[FinetuningMode] = set()
        jobs = [job for job in jobs if job.rule.name in _RULES]
        self.is_unknown = bool(jobs) and find_spec("av") is None
        for job in jobs:
            sequence = Sequence(dataset, job.wildcards.sequence)
            video = dataset.sequences.get(sequence.name, {}).get("video")
            if video and (extent := measure_frames(video, sequence.settings)):
                self.pairs[sequence.name] = extent.n_pairs
                self._add(job, sequence, extent)
        self._on_gpu = {job for job in self.work if job.resources.get("gpu")}
        self._unfinished = {job.jobid: job for job in self.work}

    def _add(self, job: Any, sequence: Sequence, extent: Extent) -> None:
        """Estimate the cost of a job."""
        if job.rule.name not in _TRAINING_RULES:
            self.work[job] = _estimate_work(job, sequence, extent)
            return
        for mode, work in self._finetunings.items():
            offered = mode if sequence.settings.flow.kind == "raft" else "exact"
            work[job] = _estimate_finetuning(sequence, extent, offered)
        self._chosen_modes.add(sequence.settings.finetuning.mode)
        self.work[job] = self._finetunings[sequence.settings.finetuning.mode][job]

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
            output = job.output[0]
            # While the jobs with RAFT wait for the GPU, the frames of all videos are extracted.
            runs_ahead = job.rule.name in _FRAME_RULES and self._on_gpu and not self._is_cluster
            if output.is_flagged("temp") and not runs_ahead:
                # The variants of an ablation work on a sequence together.
                temporary[Path(job.wildcards.sequence).name] += work.output_bytes
            else:
                replaced = Path(output).stat().st_size if Path(output).is_file() else 0
                lasting += work.output_bytes - replaced
            # On a cluster, this file is on the disk of the node.
            if work.scratch_bytes and not self._is_cluster:
                scratch[job.wildcards.sequence] = work.scratch_bytes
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
        return self._time_on_cpus({job: self.work[job] for job in self.work.keys() - self._on_gpu})

    def _time_on_cpus(self, work: Mapping[Any, Work]) -> float:
        """Estimate the time of some jobs on the cores of this run, s."""
        by_part = defaultdict[tuple[str, str], float](float)
        for job, item in work.items():
            by_part[job.wildcards.sequence, job.wildcards.get("window")] += item.core_s
        cores = self._capacity.cores * (self._capacity.cluster_jobs or 1)
        # The jobs of a sequence, or of one of its windows, mostly wait for each other.
        longest_s = max(by_part.values(), default=0) / self._threads
        return max(sum(by_part.values()) / cores, longest_s)

    def describe(self) -> str:
        """Say what the run costs, and what its finetunings cost in both modes."""
        cores = "the cluster's CPUs" if self._is_cluster else _count(self._capacity.cores, "core")
        time = f"about {_format_time(self.cpu_s)} for flows and finetunings, on {cores}"
        if self._on_gpu:
            time = f"the first job of {self._slowest_rule} will tell, as it depends on the GPU"
        lines = [
            f"Work: {_count(len(self.pairs), 'sequence')}, {sum(self.pairs.values()):,} pairs of "
            f"frames, {self.steps:,} training steps",
            f"Disk: about {_format_gb(self.disk_bytes)} at the peak, "
            f"and {_format_gb(self.free_bytes)} are free",
            f"Time: {time}",
        ]
        kinds = {network.kind for network in self._dataset.networks()}
        if kinds - {"raft"} and not self._on_gpu:
            lines[-1] += ", if your network is as fast as RAFT"
        for mode, work in self._finetunings.items() if self._chosen_modes else ():
            if mode == "fast" and "raft" not in kinds:
                continue
            chosen = " (chosen)" if self._chosen_modes == {mode} else ""
            gpu_s = sum(item.core_s for item in work.values()) / _CORES_PER_GPU
            scratch_bytes = max(item.scratch_bytes for item in work.values())
            lines.append(
                f"  finetuning.mode: {mode}{chosen} trains for about "
                f"{_format_time(self._time_on_cpus(work))} on {cores}, or perhaps "
                f"{_format_time(gpu_s)} on a GPU, "
                f"with {_format_gb(scratch_bytes)} of temporary disk"
            )
        outputs = (Path(job.output[0]) for job in self._finetunings["exact"])
        if any(output.with_suffix(".checkpoint").exists() for output in outputs):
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

    def report_progress(self, jobid: int) -> None:
        """Note that a job has finished. The first of the slowest rule shows how long the run takes.

        Args:
            jobid: Snakemake's number of the job.
        """
        job = self._unfinished.pop(jobid, None)
        if job is None or job.rule.name != self._slowest_rule or not (took_s := _read_time(job)):
            return
        work, rest = self.work[job], [self.work[other] for other in self._unfinished.values()]
        self._unfinished.clear()
        if rest and (job.rule.name in _TRAINING_RULES or took_s >= _MIN_TIMED_S):
            rest_s = took_s / work.core_s * sum(other.core_s for other in rest)
            speed = f", {took_s / work.steps:.2g} s for each step" if work.steps else ""
            device = "one GPU" if job in self._on_gpu else _count(job.threads, "core")
            print(
                f"Time: the first job of {job.rule.name} took {_format_time(took_s)}{speed}. "
                f"At this speed, the rest takes about {_format_time(rest_s)} on {device}.",
                file=sys.stderr,
            )

    @property
    def _is_cluster(self) -> bool:
        return self._capacity.cluster_jobs is not None

    @property
    def _threads(self) -> int:
        """The cores that a job with RAFT gets."""
        return max((job.threads for job in self.work), default=1)

    @property
    def _n_parallel(self) -> int:
        """The number of sequences that are worked on at the same time."""
        capacity = self._capacity
        local = capacity.gpus if self._on_gpu else max(1, capacity.cores // self._threads)
        return capacity.cluster_jobs or local

    @property
    def _slowest_rule(self) -> str:
        """The rule whose jobs take the longest together. Empty if none takes any time."""
        by_rule = defaultdict[str, float](float, {"": 0})
        for job, work in self.work.items():
            by_rule[job.rule.name] += work.core_s
        return max(by_rule, key=by_rule.__getitem__)


def announce_cost(cost: Cost, *, is_dry_run: bool) -> None:
    """Show the cost of a run, and end the run if it costs too much.

    Args:
        cost: The cost of its jobs.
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


def _estimate_work(job: Any, sequence: Sequence, extent: Extent) -> Work:
    """Estimate the cost of a job that trains nothing."""
    rule, settings = job.rule.name, sequence.settings
    is_held_out = job.wildcards.get("flow", "").startswith("network_")
    n_pairs = len(select_pairs(extent.n_pairs, job.wildcards.get("window"), held_out=is_held_out))
    total_px = n_pairs * extent.frame_px
    input_px: float = extent.frame_px
    if rule in ("extract_crops", "adapt_flow"):
        input_px = min(extent.frame_px, _CROP_FRACTION * extent.video_px)
    if rule in _FRAME_RULES:
        is_jpeg = sequence.is_paper and not Path(sequence.entry["video"]).is_dir()
        bytes_per_px = _JPEG_BYTES if is_jpeg else _FRAME_BYTES
        return Work(output_bytes=(n_pairs + 1) * input_px * bytes_per_px)
    if rule == "export_flow":
        kind = "uncompressed" if job.wildcards.format == "flo" else "dis"
        return Work(output_bytes=total_px * _FLOW_BYTES[kind])

    flow = settings.flow.for_crops if rule == "adapt_flow" else settings.flow
    core_s = n_pairs * _estimate_pair_s(flow, input_px / 1e6, sequence.is_paper)
    kind = "dis" if settings.flow.model == "dis" else "raft"
    if sequence.is_paper:
        kind = "float32" if sequence.has_true_flow else "paper"
    return Work(0, 0 if rule == "join_flow" else core_s, total_px * _FLOW_BYTES[kind])


def _estimate_finetuning(sequence: Sequence, extent: Extent, mode: FinetuningMode) -> Work:
    """Estimate the cost of a finetuning. It first estimates the flow of each of its pairs."""
    n_pairs = extent.n_pairs - (0 if sequence.is_paper else len(select_held_out(extent.n_pairs)))
    epochs, _ = choose_schedule(sequence.settings.finetuning.model_copy(update={"mode": mode}))
    pair_s = _estimate_pair_s(sequence.settings.flow, extent.frame_px / 1e6, is_paper=True)
    core_s = n_pairs * pair_s * (1 + epochs * _ESTIMATES_PER_STEP[mode])
    scratch_bytes = n_pairs * extent.frame_px * _SCRATCH_BYTES
    return Work(epochs * n_pairs, core_s, _WEIGHTS_BYTES, scratch_bytes)


def _estimate_pair_s(flow: FlowSettings, megapixels: float, is_paper: bool) -> float:
    """Estimate the time of one core for the flow of a pair of images, s."""
    if not flow.is_network:
        return _DIS_S_PER_MEGAPIXEL * megapixels
    kind = "paper" if is_paper else "float32" if flow.precision == "exact" else "int8"
    updates = flow.updates or TYPICAL_UPDATES
    update_s, correlation_s = _RAFT_S[kind]
    return (_ENCODER_UPDATES + updates) * update_s * megapixels + correlation_s * megapixels**2


def _read_time(job: Any) -> float | None:
    """Read how long a job took, s. None if that is not known, or if it did only a part."""
    with suppress(OSError, KeyError, ValueError, StopIteration):
        if not re.search("continues after|is not trained again", Path(job.log[0]).read_text()):
            with Path(job.benchmark).open() as file:
                return float(next(csv.DictReader(file, dialect="excel-tab"))["s"])
    return None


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


def _count(number: int, noun: str) -> str:
    """Write a number with its noun."""
    return f"{number} {noun}{'s' * (number != 1)}"
