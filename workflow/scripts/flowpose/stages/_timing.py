"""Timing the stages with a network on a few frames of a sequence, for the target `check`."""

import time
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

import numpy as np

from flowpose.arrays import File, Frame, Frames, Indices
from flowpose.flow.dis import DenseInverseSearch
from flowpose.flow.estimator import Estimator
from flowpose.geometry.frames import TrackingCrop
from flowpose.settings import FinetuningSettings, FlowSettings
from flowpose.stages.adapt_flow import adapt_flow
from flowpose.stages.estimate_flow import estimate_flow
from flowpose.stages.extract_crops import extract_crops
from flowpose.storage.flow_file import write_flows
from flowpose.storage.provenance import Provenance
from flowpose.types.first_estimate import FirstEstimate
from flowpose.types.flow import FlowResult
from flowpose.types.pose import PaperVariables

# A sample has two runs of this many frames. Videos often begin and end with little motion.
_RUN_FRAMES = 4
# Of larger frames, two pairs take long enough. In the exact mode, one does, without a warm-up.
_MAX_SMALL_AREA_PX = 400_000


class Sample(NamedTuple):
    """A few frames of a sequence.

    Attributes:
        indices: Their numbers among the frames that are used.
        frames: The images, RGB.
    """

    indices: Indices
    frames: list[Frame]

    @classmethod
    def choose(cls, frames: Frames, is_exact: bool = False) -> "Sample":
        """Take frames from around the middle of a sequence, for a fast stage or an exact one."""
        n_frames = len(frames)
        if frames[0][..., 0].size > _MAX_SMALL_AREA_PX:
            indices = n_frames // 2 + np.arange(-1, 1 if is_exact else 2)
        else:
            starts = np.array([[n_frames // 3], [2 * n_frames // 3]]) - _RUN_FRAMES // 2
            indices = np.unique((starts + np.arange(_RUN_FRAMES)).clip(0, n_frames - 1))
        return cls(indices, [frames[t] for t in indices.tolist()])

    def time_pair(self, run: Callable[[], object], device: str) -> float:
        """Call a function that works on all pairs of the sample. Return its seconds for each.

        On a CPU, that is processor time, which other programs hardly change.
        """
        if len(self.frames) > 2:
            # The first call also generates machine code, and fills caches.
            run()
        clock = time.process_time if device == "cpu" else time.perf_counter
        start = clock()
        run()
        return (clock() - start) / (len(self.frames) - 1)

    def describe(self, device: str) -> dict[str, Any]:
        """List what every timing has: the device, and the area of the frames."""
        return {"device": device, "frame_px": self.frames[0][..., 0].size}

    def select(self, first: FirstEstimate) -> FirstEstimate:
        """Reduce the first estimate of the sequence to these frames."""
        header, crop = first.header, first.header.crop
        if isinstance(crop, TrackingCrop):
            header = replace(header, crop=self._select_rows(crop))
        # An interpolated pose takes as long as an estimated one.
        missing = () if first.pose.estimated.any() else tuple(range(len(self.frames)))
        pose = replace(self._select_rows(first.pose), missing=missing, paper=PaperVariables())
        return FirstEstimate(self._select_rows(header), pose, self._select_rows(first.keypoints))

    def estimate_quickly(self) -> list[FlowResult]:
        """Estimate flows to start from. The time of later stages hardly depends on them."""
        return list(estimate_flow(self.frames, DenseInverseSearch(1)))

    def _select_rows(self, item: Any) -> Any:
        """Copy a dataclass whose arrays have a row for each frame."""
        arrays = {name: value for name, value in vars(item).items() if type(value) is np.ndarray}
        return replace(item, **{name: value[self.indices] for name, value in arrays.items()})


def time_flow(sample: Sample, estimator: Any, provenance: Provenance) -> dict[str, Any]:
    """Time the first flow of an `Estimator`, or the exact inference of a `Network`.

    Returns:
        `pair_s` is the time for each pair, and `pair_bytes` its size in the file.
    """
    frames, is_exact = sample.frames, not isinstance(estimator, Estimator)
    with TemporaryDirectory() as folder:
        path = Path(folder, "flow.h5")

        def estimate() -> None:
            flows = (
                estimator.estimate_exactly(frames) if is_exact else estimate_flow(frames, estimator)
            )
            write_flows(path, flows, provenance, lossless=is_exact)

        pair_s = sample.time_pair(estimate, estimator.device)
        pair_bytes = path.stat().st_size / (len(frames) - 1)
    return sample.describe(estimator.device) | {"pair_s": pair_s, "pair_bytes": pair_bytes}


def time_finetuning(
    sample: Sample,
    first: FirstEstimate,
    network: Any,
    flow: FlowSettings,
    settings: FinetuningSettings,
    memory_mb: float,
) -> dict[str, Any]:
    """Time a cycle of the paper's method. The `Network` is changed.

    Args:
        memory_mb: The memory that the process may use on a CPU.

    Returns:
        `step_s` is the time of a training step, and `pair_s` that of the rest for each pair.
    """
    # These import PyTorch, which the other timings may not need.
    from flowpose.flow.training.checkpoints import TrainingOptions
    from flowpose.stages.estimate_finetuned_flow import estimate_finetuned_flow
    from flowpose.stages.finetune import finetune

    first, frames = sample.select(first), sample.frames
    flows = [result.flow for result in sample.estimate_quickly()]

    def estimate() -> Sequence[FlowResult]:
        return list(estimate_finetuned_flow(frames, flows, first, network, flow, settings))

    def train() -> None:
        keys = {"epochs": 1, "max_steps": None, "batch_norm": "frozen"}
        epoch = settings.model_copy(update=keys)
        options = TrainingOptions(memory_mb=memory_mb)
        finetune(frames, first.pose, network, epoch, options, flows, first.header)

    # A training of BatchNorm begins with a flow of its own.
    n_flows = 2 if settings.batch_norm == "train" else 1
    pair_s = n_flows * sample.time_pair(estimate, network.device)
    step_s = sample.time_pair(train, network.device)
    return sample.describe(network.device) | {"pair_s": pair_s, "step_s": step_s}


def time_adaptation(
    sample: Sample,
    first: FirstEstimate,
    video: File,
    fps: float | None,
    estimator: Estimator,
    flow: FlowSettings,
) -> dict[str, Any]:
    """Time the guided method's flow on the crops.

    Returns:
        `pair_s` is the time for each pair, and `crop_px` the area of a crop.
    """
    # The size of the crops depends on all frames. Only those up to the last of the sample are read.
    extraction = extract_crops(video, first.pose, first.header, area_px=flow.crop_area_px, fps=fps)
    numbered = zip(range(sample.indices[-1] + 1), extraction, strict=False)
    crops = [crop.copy() for t, crop in numbered if t in sample.indices]
    crop_header = sample.select(replace(first, header=extraction.header)).header
    first, flows = sample.select(first), sample.estimate_quickly()

    def adapt() -> Sequence[FlowResult]:
        return list(adapt_flow(flows, first.pose, first.header, crops, crop_header, estimator))

    pair_s, crop_px = sample.time_pair(adapt, estimator.device), crops[0][..., 0].size
    return sample.describe(estimator.device) | {"pair_s": pair_s, "crop_px": crop_px}
