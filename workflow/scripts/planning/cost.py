"""What a run will cost in flows, training steps and disk space, before it starts.

The sizes were measured on a real video with frames of 1000 x 1000 px. tests/workflow/test_cost.py
compares them with real files.
"""

import math
import shutil
from collections import defaultdict
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from flowpose._utils.memory import MAX_CACHE_BYTES
from flowpose.errors import FlowposeError, InputError
from flowpose.flow.pairs import select_held_out
from flowpose.settings import Settings
from flowpose.video.file_names import is_image_file
from planning.dataset import Dataset
from planning.networks import runs_network
from planning.options import Capacity
from planning.reasons import count
from planning.sequence import Sequence

# A job of Snakemake's plan.
Job = Any
# Bytes for each pixel of a frame, or of a pair of frames.
_FRAME_BYTES = 1.3
_JPEG_BYTES = 0.08
_FLOW_BYTES = {"network": 1.0, "other": 1.6, "paper": 0.9, "float32": 6.3, "uncompressed": 8.0}
# A finetuning has these temporary files: RAFT's encoded frames, and the flows of BatchNorm's
# training mode.
_ENCODED_BYTES, _OWN_FLOW_BYTES = 32.0, 8.0
# The finetuned weights, and their last checkpoint.
_WEIGHTS_BYTES = 2 * 21e6
# The crop around a person has about this part of the video's pixels, but no more than a frame.
_CROP_FRACTION = 1 / 3
# Without a GPU, a run needs `allow_long_run` if its networks process more pixels than this.
_MAX_CPU_PX = 1e10
# A training step also has a backward pass, so its pixels count this many times.
_STEP_WEIGHT = 4
# The threads of the rules with a network.
_THREADS = 4


@dataclass(frozen=True)
class Extent:
    """How large a sequence is. The numbers are upper limits if its frames follow the person.

    Attributes:
        n_pairs: Its pairs of frames.
        frame_px: The pixels of a frame.
        crop_px: Those of a zoomed crop of the person.
    """

    n_pairs: int
    frame_px: int
    crop_px: float


@dataclass(frozen=True)
class Work:
    """The cost of a result.

    Attributes:
        steps: Its training steps.
        flows: The flows that a network estimates for it.
        network_px: The pixels that a network processes in these steps and flows.
        output_bytes: The size of its large outputs.
        scratch_bytes: The size of a file that it needs only while it runs.
        encoded_bytes: The size of the encoded frames, which a CPU keeps until the last cycle.
        is_extraction: Whether it only decodes the video, and so waits for no network.
    """

    steps: int = 0
    flows: int = 0
    network_px: float = 0
    output_bytes: float = 0
    scratch_bytes: float = 0
    encoded_bytes: float = 0
    is_extraction: bool = False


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
        self._dataset, self._capacity = dataset, capacity
        self.pairs: dict[str, int] = {}
        self.work: dict[Job, Work] = {}
        large = [job for job in jobs if job.rule.name in _ESTIMATES]
        self.is_unknown = bool(large) and find_spec("av") is None
        for job in large:
            sequence = dataset.sequence(job.wildcards.sequence)
            if extent := measure_frames(sequence.entry["video"], sequence.settings):
                self.pairs[sequence.name] = extent.n_pairs
                self.work[job] = _ESTIMATES[job.rule.name](job, sequence, extent)
        self._on_gpu = has_gpu and any(work.network_px for work in self.work.values())

    @property
    def disk_bytes(self) -> float:
        """How much the results grow until their peak."""
        lasting = 0.0
        # Both by sequence: only some sequences have such files at the same time.
        temporary, scratch = defaultdict[str, float](float), defaultdict[str, float](float)
        for job, work in self.work.items():
            sequence, output = self._dataset.sequence(job.wildcards.sequence), Path(job.output[0])
            # While the networks wait for the GPU, the frames of all videos are extracted.
            runs_ahead = work.is_extraction and self._on_gpu and not self._is_cluster
            if not self._dataset.keeps(output.stem) and not runs_ahead:
                # The variants of an ablation work on a sequence together.
                temporary[sequence.name] += work.output_bytes
            else:
                lasting += work.output_bytes - (output.stat().st_size if output.is_file() else 0)
            # On a cluster, the scratch file is on the disk of the node.
            scratch_bytes = 0 if self._is_cluster else work.scratch_bytes
            scratch_bytes += 0 if self._on_gpu else work.encoded_bytes
            scratch[sequence.folder] = max(scratch[sequence.folder], scratch_bytes)
        at_once = (sorted(sizes.values())[-self._n_parallel :] for sizes in (temporary, scratch))
        return max(0, lasting + sum(map(sum, at_once)))

    @property
    def free_bytes(self) -> int:
        """The free space on the disk of the results."""
        folder = Path(self._dataset.folder).resolve()
        return shutil.disk_usage(next(filter(Path.exists, [folder, *folder.parents]))).free

    def describe(self) -> str:
        """Say what the run costs, in whole lines. The text is empty if it costs nothing."""
        if self.is_unknown:
            return "The cost of this run is unknown (docs/cluster.md, With conda).\n"
        if not self.work:
            return ""
        steps = sum(work.steps for work in self.work.values())
        flows = sum(work.flows for work in self.work.values())
        lines = [
            f"Work: {count(len(self.pairs), 'sequence')}, {sum(self.pairs.values()):,} pairs of "
            f"frames, {flows:,} network flows, {steps:,} training steps",
            f"Disk: about {_format_gb(self.disk_bytes)} at the peak, "
            f"and {_format_gb(self.free_bytes)} are free",
        ]
        if steps and Path(self._dataset.config["results"], "checkpoints").exists():
            lines.append("A finetuning that has been trained before takes no steps.")
        return "".join(f"{line}\n" for line in lines)

    def find_obstacles(self) -> list[str]:
        """Say why the run should not start, and what allows it."""
        config, obstacles = self._dataset.config, []
        is_long = sum(work.network_px for work in self.work.values()) > _MAX_CPU_PX
        if is_long and not (self._on_gpu or config["allow_long_run"]):
            obstacles.append(
                "This run has no GPU, so it may take days (docs/cluster.md, The cost of a run). "
                "Use a GPU, or try a part with frames.count. "
                "To start it anyway, add allow_long_run=true to --config."
            )
        if self.disk_bytes > self.free_bytes and not config["allow_full_disk"]:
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
        if obstacles and any(Path(job.output[0]).exists() for job in self.work):
            obstacles.append(
                "If the results were copied without their dates, copy them again with rsync -a, "
                "or run the same command once with --touch."
            )
        return obstacles

    @property
    def _is_cluster(self) -> bool:
        return self._capacity.cluster_jobs is not None

    @property
    def _n_parallel(self) -> int:
        """The number of sequences that are worked on at the same time."""
        capacity = self._capacity
        local = capacity.gpus if self._on_gpu else max(1, capacity.cores // _THREADS)
        return capacity.cluster_jobs or local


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
            frame_px = math.prod(view.size)
            return Extent(len(used) - 1, frame_px, min(frame_px, _CROP_FRACTION * math.prod(size)))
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


def _estimate_frames(_: Job, sequence: Sequence, extent: Extent) -> Work:
    is_jpeg = sequence.settings.frames.jpeg and not Path(sequence.entry["video"]).is_dir()
    frame_bytes = extent.frame_px * (_JPEG_BYTES if is_jpeg else _FRAME_BYTES)
    return Work(output_bytes=(extent.n_pairs + 1) * frame_bytes, is_extraction=True)


def _estimate_crops(_: Job, __: Sequence, extent: Extent) -> Work:
    crop_bytes = extent.crop_px * _FRAME_BYTES
    return Work(output_bytes=(extent.n_pairs + 1) * crop_bytes, is_extraction=True)


def _estimate_flow(job: Job, sequence: Sequence, extent: Extent) -> Work:
    held_out = Path(job.output[0]).name.startswith("network_")
    n_pairs = len(select_held_out(extent.n_pairs)) if held_out else extent.n_pairs
    if job.params.get("is_exact"):
        kind = "paper" if job.params.rounds_background else "float32"
    else:
        kind = "network" if sequence.settings.flow.is_network else "other"
    flows = n_pairs if runs_network(job.input) else 0
    input_px = extent.crop_px if job.input.get("crops") else extent.frame_px
    return Work(0, flows, flows * input_px, n_pairs * extent.frame_px * _FLOW_BYTES[kind])


def _estimate_export(job: Job, _: Sequence, extent: Extent) -> Work:
    kind = "uncompressed" if job.wildcards.format == "flo" else "other"
    return Work(output_bytes=extent.n_pairs * extent.frame_px * _FLOW_BYTES[kind])


def _estimate_finetuning(_: Job, sequence: Sequence, extent: Extent) -> Work:
    settings, n_pairs = sequence.settings.finetuning, extent.n_pairs
    if not sequence.is_paper:
        n_pairs -= len(select_held_out(n_pairs))
    is_encoded = settings.mode == "fast" and sequence.settings.flow.kind.is_optimised
    # While BatchNorm is trained, the network gives other flows, which the job estimates itself.
    flows = n_pairs if sequence.is_paper and settings.batch_norm == "train" else 0
    encoded_bytes = _ENCODED_BYTES * (extent.n_pairs + 1) * extent.frame_px
    steps = settings.count_steps(n_pairs)
    return Work(
        steps,
        flows,
        network_px=(_STEP_WEIGHT * steps + flows) * extent.frame_px,
        output_bytes=_WEIGHTS_BYTES,
        scratch_bytes=_OWN_FLOW_BYTES * flows * extent.frame_px,
        encoded_bytes=min(MAX_CACHE_BYTES, encoded_bytes) if is_encoded else 0,
    )


# The rules whose results are large or take long, and what each of them costs.
_ESTIMATES = {
    "extract_frames": _estimate_frames,
    "extract_crops": _estimate_crops,
    "estimate_flow": _estimate_flow,
    "import_flow": _estimate_flow,
    "adapt_flow": _estimate_flow,
    "finetune": _estimate_finetuning,
    "export_flow": _estimate_export,
}


def _format_gb(n_bytes: float) -> str:
    """Write a size in MB or GB."""
    return f"{n_bytes / 1e6:.0f} MB" if n_bytes < 1e9 else f"{n_bytes / 1e9:,.1f} GB"
