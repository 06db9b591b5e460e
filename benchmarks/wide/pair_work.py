"""The work around a GPU that each pair of frames needs, on the files of a finished sequence.

    python -m benchmarks.wide.pair_work FUNCTION FOLDER ESTIMATOR FLOW

Each function does what its job does, for example with `results/whole/clip mediapipe dis`.
"""

import sys
from collections import deque
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from flowpose._utils.allocator import keep_freed_memory
from flowpose.arrays import Flow, Flows, Frames
from flowpose.io.storage.flow_file import open_flows, write_flows
from flowpose.io.storage.frames_file import open_frames
from flowpose.io.storage.pose_file import read_initial_estimate
from flowpose.io.storage.provenance import Provenance
from flowpose.types.initial_estimate import InitialEstimate

# As in config/h36m.yaml.
_STEP_PX, _LIMB_WIDTH = 1 / 16, "30 px"


class Files(NamedTuple):
    """The folder of a sequence, and the contents of its open files."""

    folder: str
    initial: InitialEstimate
    frames: Frames
    flows: Flows

    def read_flows(self) -> Iterator[Flow]:
        """Yield each flow once."""
        return (self.flows[t] for t in range(len(self.flows)))


def read(files: Files) -> None:
    """Read each flow once, which is the floor of the other functions."""
    deque(files.read_flows(), maxlen=0)


def score(files: Files) -> None:
    """Score one row."""
    from flowpose.evaluation.score import score
    from flowpose.io.storage.truth_file import read_truth

    folder, initial, frames, flows = files
    score(initial.pose, initial, read_truth(Path(folder, "truth.h5")), flows=flows, frames=frames)


def refine(files: Files) -> None:
    """Refine the pose with the paper's energy."""
    from flowpose.paper.refine_pose_paper import refine_pose_paper
    from flowpose.settings import PaperSettings

    refine_pose_paper(files.initial, files.flows, PaperSettings())


def write(files: Files) -> None:
    """Read each flow, and write it again."""
    with TemporaryDirectory() as folder:
        path, provenance = Path(folder, "flow.h5"), Provenance("benchmark", {}, 1, "", {})
        write_flows(path, files.read_flows(), provenance, step_px=_STEP_PX)


def load(files: Files) -> None:
    """Load the frames and draw the target of each step of one epoch."""
    from flowpose.flow.networks.padding import pad
    from flowpose.paper.targets import draw_target

    for t, flow in enumerate(files.read_flows()):
        for frame in files.frames[t], files.frames[t + 1]:
            pad(frame)
        draw_target(flow, files.initial.pose, t, _LIMB_WIDTH)


def main(function: str, folder: str, estimator: str, flow: str) -> None:
    """Open a sequence's files, and call one function."""
    keep_freed_memory()
    paths = (Path(folder, "estimators", estimator, name) for name in ("pose_0.h5", "keypoints.h5"))
    with (
        open_frames(Path(folder, "frames.h5")) as frames,
        open_flows(Path(folder, "flows", flow, "flow_0.h5")) as flows,
    ):
        globals()[function](Files(folder, read_initial_estimate(*paths), frames, flows))


if __name__ == "__main__":
    main(*sys.argv[1:])
