"""The GPUs, threads, memory and time that the jobs ask for.

`memory` and `cost` have the estimates. This module applies them to a job's wildcards and inputs.
Each new attempt of a job gets more memory and time.
"""

import math
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from planning.configuration import Config
from planning.cost import Extent, limit_finetuning_minutes, limit_flow_minutes
from planning.dataset import Dataset
from planning.gpus import has_gpu
from planning.memory import (
    assume_size,
    finetuning_job_mb,
    flow_job_mb,
    fusion_mb,
    has_compiled_raft,
    read_size,
)

# A job's wildcards, or its inputs by their names.
Named = Mapping[str, str]

# Nothing is known about a user's model or detector, so its memory is a guess.
USER_MODEL_MB = 3000
# Some formats hold the labels or the estimates of all sequences, which a reader must load at once.
READER_MB = 1000
_MAX_THREADS = 4


def per_attempt(amount: int) -> Callable[[Named, int], int]:
    """Make a resource that is `amount` in a job's first attempt, twice that in the second, etc."""
    # Time limits are not in the profile, which would lose them if a module renames the rules.
    return lambda w, attempt: attempt * amount


def share_cores(cores: int, dataset: Dataset) -> int:
    """Divide the cores among the sequences, with 1 to 4 threads for each job."""
    # Processing several videos at a time uses the cores better than more threads per video.
    return min(_MAX_THREADS, max(1, cores // max(1, len(dataset.sequences))))


@cache
def rank_sequences(dataset: Dataset) -> dict[str, int]:
    """Give the first sequence the priority 0, the second -1, and so on."""
    # So results show early, and a sequence's encoded frames are still in the cache.
    return {name: -rank for rank, name in enumerate(dataset.sequences)}


def refinement_mb(process_mb: int, frames: str) -> Callable[[Named, Named, int], int]:
    """Make the memory function of a pose refinement, which keeps a part of its input `flow`.

    Args:
        process_mb: The memory of the job without a flow.
        frames: The path of frames.h5, with wildcards.
    """

    def memory(w: Named, input: Named, attempt: int) -> int:
        if not input["flow"]:
            return attempt * process_mb
        # A coarse step shrinks the file, but not the flow around the joints that the job keeps.
        size = read_size(frames.format(**w))
        flow_mb = max(Path(input["flow"]).stat().st_size // 2**20, size.n_frames if size else 0)
        return attempt * (process_mb + flow_mb // 2)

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

    def flow_threads(self, w: Named, share: int) -> int:
        """Choose the threads of a flow job, which usually gets its sequence's `share` of cores."""
        # A GPU needs threads that load its frames. An exact inference needs too much memory to run
        # beside other jobs, so it might as well use more cores.
        is_exact = self.config.flows[name_flow(w)].inference == "exact"
        return _MAX_THREADS if self.flow_gpus(w) or is_exact else share

    def flow_mb(self, w: Named, input: Named, threads: int, attempt: int) -> int:
        """Estimate the memory of a job that computes optical flow."""
        return attempt * flow_job_mb(
            self._choose_shape(w, input),
            self.config.flows[name_flow(w)],
            self.config.finetunings.get(w.get("finetuning")),
            threads=threads,
            gpu=bool(self.flow_gpus(w)),
            is_compiled=has_compiled_raft(self.config.results),
        )

    def adaptation_mb(self, w: Named, input: Named, threads: int, attempt: int) -> int:
        """Estimate the memory of the guided method's flow on the crops, with its fusion."""
        fusion = attempt * fusion_mb(self._choose_shape(w, input), threads)
        return self.flow_mb(w, input, threads, attempt) + fusion

    def finetuning_mb(self, w: Named, input: Named, attempt: int) -> int:
        """Estimate the memory of a job that finetunes a flow network."""
        presets = self.config.flows[w["flow"]], self.config.finetunings[w["finetuning"]]
        shape = assume_size(input["frames"]).shape
        return attempt * finetuning_job_mb(shape, *presets, gpu=bool(self.flow_gpus(w)))

    def flow_minutes(self, w: Named, input: Named, threads: int, attempt: int) -> int:
        """Choose the time limit of a job that computes optical flow."""
        return attempt * limit_flow_minutes(
            self._measure(w, input),
            self.config.flows[name_flow(w)],
            threads=threads,
            gpu=bool(self.flow_gpus(w)),
            on_crops=bool(w.get("crop_flow")),
        )

    def finetuning_minutes(self, w: Named, input: Named, threads: int, attempt: int) -> int:
        """Choose the time limit of a finetuning."""
        presets = self.config.flows[w["flow"]], self.config.finetunings[w["finetuning"]]
        return attempt * limit_finetuning_minutes(
            self._measure(w, input), *presets, threads=threads, gpu=bool(self.flow_gpus(w))
        )

    def _measure(self, w: Named, input: Named) -> Extent:
        """Count the job's pairs of frames, and the pixels of an image."""
        n_pairs = assume_size(input["frames"]).n_frames - 1
        return Extent(n_pairs, math.prod(self._choose_shape(w, input)))

    def _choose_shape(self, w: Named, input: Named) -> tuple[int, int]:
        """Return the height and width in px of the frames, or of the zoomed crops if larger."""
        crop_area_px = w.get("crop_flow") and self.config.flows[w["crop_flow"]].crop_area_px
        side = math.isqrt(crop_area_px or 0)
        return max(assume_size(input["frames"]).shape, (side, side), key=math.prod)


def name_flow(w: Named) -> str:
    """Return the flow preset that a job runs: that for the crops, or else that for the frames."""
    return w.get("crop_flow") or w["flow"]
