"""Measure the disk space of the paper's experiment: `make bench-scale C2F=<folder>`.

The flows of benchmarks/configs/h36m_full_size.yaml are stored with each value of `flow_step_px`,
and their sizes are extrapolated to all videos. The table goes into docs/reference/results.md.
"""

from pathlib import Path
from tempfile import TemporaryDirectory

import cv2

from flowpose.gpu_check.trial import N_PAIRS
from flowpose.io.storage.flow_file import open_flows, write_flows
from flowpose.io.storage.frames_file import open_frames
from flowpose.io.storage.provenance import Provenance
from planning.configuration import FLOW_STEPS_PX
from tools import ROOT
from tools.pages import make_table, write_results

N_VIDEOS = 59
SEQUENCE = ROOT / "results/h36m-full-size/S9 Posing 1"
# Each flow, and how often the experiment has one like it. The flows of the second cycle and of the
# control are taken to be like that of the first cycle.
FLOWS = {
    "pretrained RAFT": (SEQUENCE / "flows/raft-exact/flow_0.h5", 1),
    "finetuned RAFT": (SEQUENCE / "paper/c2f.raft-exact.exact/flow_1.h5", 3),
}
WEIGHTS = SEQUENCE / "paper/c2f.raft-exact.exact/weights_1.pt"
# A video has three files of weights, and two checkpoints of the same size.
N_WEIGHTS = 5


def measure_flow(source: Path, target: Path, step_px: float) -> int:
    """Store a flow with the given step as `target`, and return the size of that file in bytes."""
    with open_flows(source) as reader:
        flows = (reader[t] for t in range(len(reader)))
        write_flows(target, flows, Provenance("", {}, 0, "", {}), step_px=step_px)
    return target.stat().st_size


def tabulate_sizes(target: Path) -> str:
    """Make the Markdown table of the sizes. Each flow is written to the scratch file `target`."""
    with open_frames(SEQUENCE / "frames.h5") as frames:
        n_pairs, frame_px = len(frames) - 1, frames[0][..., 0].size
        jpeg_bytes = len(cv2.imencode(".jpg", frames[0][..., ::-1])[1])

    def extrapolate_gb(sizes: list[int]) -> float:
        flow_bytes = sum(size * n for size, (_, n) in zip(sizes, FLOWS.values(), strict=True))
        weights_bytes = N_VIDEOS * N_WEIGHTS * WEIGHTS.stat().st_size
        return (N_PAIRS * (flow_bytes / n_pairs + jpeg_bytes) + weights_bytes) / 1e9

    rows = []
    for step, step_px in FLOW_STEPS_PX.items():
        sizes = [measure_flow(source, target, step_px) for source, _ in FLOWS.values()]
        per_px = (f"{size / n_pairs / frame_px:.2f}" for size in sizes)
        rows.append([f"`{step}`", *per_px, f"{extrapolate_gb(sizes):.0f}"])
    heading = ["`flow_step_px`", *(f"{name} (bytes per px)" for name in FLOWS), "Human3.6M (GB)"]
    return make_table(heading, rows)


def main() -> None:
    """Print the table, and write it into the docs."""
    with TemporaryDirectory() as folder:
        table = tabulate_sizes(Path(folder, "flow.h5"))
    print(table)
    write_results("make bench-scale", "sizes", table)


if __name__ == "__main__":
    main()
