"""Time RAFT's exact step and flow on a GPU, against the authors' way: `make results-gpu`.

    python -m benchmarks.bench_gpu FOLDER

FOLDER is the output of `h36m_sample`. Each variant runs on the same real pair of frames, and its
flow and its gradient are compared with those in float32. The rows go to results/gpu.csv.
"""

import gc
import sys
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import pandas as pd
import torch
from jaxtyping import Float
from torch import Tensor

from flowpose.arrays import Frames
from flowpose.flow.networks.forward_pass import ForwardPass
from flowpose.flow.networks.network import Network, move_model, open_network
from flowpose.flow.networks.padding import locate_image
from flowpose.flow.networks.raft.gpu_pass import MIN_CALLS_TO_RECORD
from flowpose.flow.networks.raft.training import ExactPass
from flowpose.flow.networks.tensors import as_images
from flowpose.gpu_check.trial import STEPS_PER_TRAINING, Outcome, Trial, measure_seconds
from flowpose.io.storage.frames_file import decode_jpeg
from flowpose.settings import FlowSettings
from tools import ROOT

_FIRST_FRAME = 192


class AuthorsPass(ExactPass):
    """torchvision's own forward pass under autocast, with the correlation outside it.

    Args:
        raft: RAFT in float16. Its module is changed.
        frames: The RGB frames.
        is_tuned: Whether to add what a user could switch on: the channels last, cuDNN's tuning,
            and `torch.compile` for the encoders, the update block and the upsampling's weights.
    """

    def __init__(self, raft: Network, frames: Frames, is_tuned: bool = False) -> None:
        super().__init__(raft, frames)
        model = self.model
        move_model(model, self._device, channels_last=is_tuned)
        torch.backends.cudnn.deterministic, torch.backends.cudnn.benchmark = False, is_tuned
        self._layout = torch.channels_last if is_tuned else torch.contiguous_format
        # The authors do not scale their loss.
        self.is_float16 = False
        for name in "build_pyramid", "index_pyramid":
            setattr(model.corr_block, name, partial(_in_float32, getattr(model.corr_block, name)))
        for name in "feature_encoder", "context_encoder", "update_block", "mask_predictor":
            getattr(model, name).compile(dynamic=False, disable=not is_tuned)

    def predict(self, inputs: tuple[Tensor, ...]) -> Float[Tensor, "1 2 H W"]:
        images = as_images(torch.stack(inputs)).contiguous(memory_format=self._layout)
        with torch.autocast("cuda", torch.float16):
            flows = self.model(*images.split(1), num_flow_updates=self._iterations)
        return flows[-1][..., *locate_image(self._shape)]


def _in_float32(function: Callable[..., Any], *inputs: Tensor, **named: Tensor) -> Any:
    with torch.autocast("cuda", enabled=False):
        return function(*(each.float() for each in (*inputs, *named.values())))


class Variant(NamedTuple):
    """One way to run RAFT. By default, that is flowpose's for a training too short to compile."""

    precision: Any
    n_steps: int = MIN_CALLS_TO_RECORD
    make_pass: Callable[..., ForwardPass] = lambda raft, frames: raft.make_exact_pass(frames)


# cuDNN remembers its tuning, so the tuned variants come last.
VARIANTS = {
    "flowpose, float32": Variant("float32"),
    "flowpose, TF32": Variant("tf32"),
    "flowpose, bfloat16": Variant("bfloat16"),
    "flowpose, float16": Variant("float16"),
    "the authors' way": Variant("float16", make_pass=AuthorsPass),
    "flowpose, float16, compiled": Variant("float16", STEPS_PER_TRAINING),
    "the authors' way at its best": Variant(
        "float16", make_pass=partial(AuthorsPass, is_tuned=True)
    ),
}


def measure(variant: Variant, frames: Frames) -> tuple[Outcome, dict[str, Any]]:
    """Run one variant, and return its outcome and its costs."""
    gc.collect()
    torch.cuda.reset_peak_memory_stats()
    settings = FlowSettings(inference="exact", precision=variant.precision)
    with open_network(settings, ROOT / str(settings.weights), "cuda", threads=4) as raft:
        raft.train_batch_norm()
        start = time.perf_counter()
        trial = Trial(variant.make_pass(raft, frames), variant.n_steps)
        return trial.compute_outcome(), {
            "preparation_s": time.perf_counter() - start,
            "step_ms": 1000 * measure_seconds(trial.take_step),
            "flow_ms": 1000 * measure_seconds(trial.estimate_flow),
            "peak_gb": torch.cuda.max_memory_allocated() / 1e9,
            "gpu": raft.device,
        }


def main(folder: Path) -> None:
    """Measure all variants, and write the file again after each."""
    files = sorted(folder.glob("images/*.jpg"))[_FIRST_FRAME : _FIRST_FRAME + 2]
    frames, rows, reference = [decode_jpeg(file.read_bytes()) for file in files], [], None
    for name, variant in VARIANTS.items():
        outcome, costs = measure(variant, frames)
        reference = reference or outcome
        errors = dict(zip(("flow_px", "gradient"), outcome.compare(reference), strict=True))
        rows.append({"variant": name, **costs, **errors, "torch": torch.__version__})
        print(rows[-1], flush=True)
        pd.DataFrame(rows).to_csv(ROOT / "results/gpu.csv", index=False)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
