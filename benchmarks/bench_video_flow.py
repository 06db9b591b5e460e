"""Time `flowpose.video_flow` against torchvision's RAFT on a video: `make bench VIDEO=my.mp4`.

The program makes three measurements. It records the peak memory of `video_flow` on the whole video.
It compares the CPU time per frame pair of `video_flow` and RAFT, which are called as a user would
call them, alternately and in one thread, on the first frames. Finally, it compares the wall time of
the flow on two cores with that on one core.

The results are printed and written to results/bench_video_flow.csv. The program needs Linux.
"""

import argparse
import os
import resource
import time
from collections import deque
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path

import cv2
import numpy as np

import flowpose
from benchmarks.measure import REPEATS, make_row, time_alternately, write_rows
from flowpose.frames.video.decoding import probe_video
from flowpose.frames.video.source import VideoFrames

N_FRAMES = 24
# Larger frames are scaled down to this for the timing, as RAFT would need too much memory.
MAX_SIDE_PX = 854
# The frame rate that is assumed for a folder of images. DAVIS has this rate.
FOLDER_HZ = 24


def time_flows(frames: np.ndarray, fps: float) -> list[float]:
    """Measure the CPU time per frame pair of `flowpose.video_flow` and of torchvision's RAFT.

    Args:
        frames: The RGB frames as uint8, shape (T, H, W, 3). `video_flow` processes all of them,
            which includes finding the poses. RAFT runs only on the first pair.
        fps: The frame rate in Hz.

    Returns:
        The median times of `video_flow` and of RAFT, in seconds per pair.
    """
    # These imports come late, so that they do not add to the measured peak memory.
    import torch
    from torchvision.models.optical_flow import raft_large

    from flowpose.flow.networks.padding import pad

    torch.set_num_threads(1)
    # The speed does not depend on the weights.
    raft, padded = raft_large().eval(), np.array([pad(frame) for frame in frames[:2]])
    images = torch.from_numpy(padded).permute(0, 3, 1, 2).contiguous() / 127.5 - 1
    own_s, raft_s = time_alternately(
        lambda: np.asarray(flowpose.video_flow(frames, fps=fps)),
        torch.no_grad()(lambda: raft(images[:1], images[1:])),
        clock=time.process_time,
    )
    return [own_s / (len(frames) - 1), raft_s]


def time_on_cores(video: Path, fps: float | None, n_cores: int) -> float:
    """Measure the wall time per frame pair of `flowpose.video_flow` on a given number of cores.

    Only the flow of the first 48 pairs is timed, and not the search for the poses. Call this
    function in a new process, because it restricts the whole process to these cores.

    Args:
        video: A video file, or a folder of images.
        fps: The frame rate of a folder in Hz, or None for a video file.
        n_cores: The number of cores that the process may use.

    Returns:
        The time in seconds per pair.
    """
    os.environ.pop("OMP_NUM_THREADS", None)
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:n_cores])
    flows, start = flowpose.video_flow(video, fps=fps)[: 2 * N_FRAMES], time.perf_counter()
    deque(flows, maxlen=0)
    return (time.perf_counter() - start) / len(flows)


def main() -> None:
    """Measure the memory and the speed on the given video, and write the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("video", type=Path, help="a video, or a folder of images")
    video = parser.parse_args().video
    fps = FOLDER_HZ if video.is_dir() else None
    cv2.setNumThreads(1)
    deque(flowpose.video_flow(video, fps=fps), maxlen=0)
    # Linux counts in KiB.
    memory_mb = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * 1024 / 1e6

    header = probe_video(video, fps=fps).scale_to(MAX_SIDE_PX)
    images = VideoFrames(video, header.frame_range[:N_FRAMES], fps)
    own_s, raft_s = time_flows(np.array([*map(header.crop.apply, images)]), header.fps)
    with ProcessPoolExecutor(1, get_context("spawn"), max_tasks_per_child=1) as pool:
        turns = [
            [pool.submit(time_on_cores, video, fps, n).result() for n in (2, 1)]
            for _ in range(REPEATS)
        ]
    two_ms, one_ms = 1e3 * np.median(turns, axis=0)
    rows = [
        make_row("the flow of a pair on two cores, against one", two_ms, "ms", one_ms),
        make_row("video_flow of a pair, against RAFT", 1e3 * own_s, "ms", 1e3 * raft_s),
        make_row("peak memory of video_flow on the whole video", memory_mb, "MB"),
    ]
    write_rows(rows, "bench_video_flow.csv")


if __name__ == "__main__":
    main()
