"""Compare the flow of an own video with torchvision's RAFT: `make bench VIDEO=my.mp4`.

The workflow runs on the whole video with its defaults, which gives the memory of its jobs. Then
both flows are computed in turns from the same frames in memory, in one thread. This writes
results/bench_adaptation.csv.
"""

import argparse
import os
import subprocess
import sys
import tempfile
import time
from itertools import islice
from pathlib import Path

from benchmarks.measure import make_row, time_alternately, write_rows
from tools import ROOT

POSE = "guided/mediapipe.dis.guided-sparse/pose_1.h5"
FLOW = "guided/mediapipe.dis.guided-sparse/dis/flow_1.h5"
CROPS = "estimators/mediapipe/crops.default.h5"
# Both take a few seconds for this many pairs.
N_PAIRS, N_RAFT_PAIRS = 60, 3
RAFT_ITERATIONS = 12


def run_workflow(video: Path, results: Path, target: Path) -> float:
    """Make a file with the defaults for own videos. Return the peak memory of any process, MB."""
    command = [sys.executable, "-m", "snakemake", target, "--cores", "1", "--quiet", "all"]
    command += ["--config", f"video={video}", f"results={results}"]
    with subprocess.Popen(command, cwd=ROOT) as process:
        _, status, usage = os.wait4(process.pid, 0)
    if status:
        sys.exit(f"The workflow has failed on {video}.")
    # Linux counts in KiB.
    return usage.ru_maxrss * 1024 / 1e6


def time_flows(sequence: Path) -> tuple[float, float]:
    """Measure the CPU time per pair of the initial flow with its adaptation, and of RAFT, s."""
    # These are imported late, because the peak memory of a child process counts that of its parent.
    import cv2
    import numpy as np
    import torch
    from torchvision.models.optical_flow import raft_large

    from flowpose.flow.dis import DenseInverseSearch
    from flowpose.flow.networks.padding import pad
    from flowpose.stages.adapt_flow import adapt_flow
    from flowpose.stages.estimate_flow import estimate_flow
    from flowpose.storage.frames_file import open_frames, read_header
    from flowpose.storage.pose_file import read_pose
    from jobs import keep_freed_memory

    keep_freed_memory()
    cv2.setNumThreads(1)
    torch.set_num_threads(1)
    files = sequence / "frames.h5", sequence / CROPS
    with open_frames(files[0]) as frames, open_frames(files[1]) as crops:
        frames, crops = (list(islice(images, N_PAIRS + 1)) for images in (frames, crops))
    (header, crop_header), pose = map(read_header, files), read_pose(sequence / POSE)
    # The speed does not depend on the weights.
    raft, dis = raft_large().eval(), DenseInverseSearch()
    padded = np.array([pad(frame) for frame in frames[:2]])
    images = torch.from_numpy(padded).permute(0, 3, 1, 2).contiguous() / 127.5 - 1

    def run_flowpose() -> None:
        initial = list(estimate_flow(frames, dis))
        list(adapt_flow(initial, pose, header, crops, crop_header, dis))

    @torch.no_grad()
    def run_raft() -> None:
        for _ in range(N_RAFT_PAIRS):
            raft(images[:1], images[1:], RAFT_ITERATIONS)

    own_s, raft_s = time_alternately(run_flowpose, run_raft, clock=time.process_time)
    return own_s / (len(frames) - 1), raft_s / N_RAFT_PAIRS


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("video", type=Path)
    video = parser.parse_args().video.absolute()
    with tempfile.TemporaryDirectory() as results:
        sequence = Path(results, "video", video.stem)
        pose_mb, flow_mb = (run_workflow(video, Path(results), sequence / f) for f in (POSE, FLOW))
        own_s, raft_s = time_flows(sequence)
    rows = [
        make_row(
            "initial and adapted flow of a pair, against RAFT", 1e3 * own_s, "ms", 1e3 * raft_s
        ),
        make_row("peak memory of a job for the pose", pose_mb, "MB"),
        make_row("peak memory of a job for the flow", flow_mb, "MB"),
    ]
    write_rows(rows, "bench_adaptation.csv")


if __name__ == "__main__":
    main()
