"""Compare the pose and the images as teachers of the flow network: `make results-images`.

python -m benchmarks.check_images scenes jhmdb tap-vid

Each set of clips gets a file in results/images, with the errors of each clip and method after two
cycles of the fast mode. docs/explanations/images.md explains the methods and has the table.

A study with these rows would start Python and PyTorch for each of its many short jobs. Here, one
process runs all methods of a clip.
"""

import argparse
import logging
import os
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from multiprocessing import get_context
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import pandas as pd
import yaml
from jaxtyping import Float
from tqdm import tqdm

import flowpose
from benchmarks.wild.clips import list_tap_vid
from flowpose import steps
from flowpose._utils.allocator import keep_freed_memory
from flowpose.evaluation.baselines.draw_pose_flow import draw_pose_flow
from flowpose.geometry.sampling import sample_flow
from flowpose.geometry.vectors import is_finite, norm
from flowpose.types.pose import Pose
from tools import ROOT

RESULTS = ROOT / "results/images"
INITIAL, UNTRAINED, DRAWN = "RAFT", "control: no training", "control: the same pose, drawn"
PAPER, BOTH, IMAGES = "the paper's loss", "the pose and the images", "control: the images alone"
# The control is first, so that no trained row pays for the frames' encodings, which all share.
_FINETUNINGS = {
    UNTRAINED: "no-steps",
    PAPER: "fast",
    BOTH: "pose-and-images",
    IMAGES: "images-only",
}
_FLOW = "raft-int8"
# A process needs up to 2 GB of memory.
_MAX_PROCESSES = 4

Flows = Float[np.ndarray, "T-1 H W 2"]
# A clip, and the function that gives the errors of its flows in px, by their names.
Task = tuple[flowpose.Clip, Callable[[Flows], dict[str, float]]]


def read_config(path: str) -> dict:
    """Read one of the repository's configs, whose clips and frames the benchmark uses."""
    return yaml.safe_load((ROOT / path).read_text())


def open_scene(name: str) -> Task:
    """Open a rendered scene, which is scored on the person and on the background."""
    config = read_config("benchmarks/configs/long_scenes.yaml")
    scene = config["sequences"][name]
    keys = {key: config[key] for key in ("focal_length", "frames")}
    clip = flowpose.Clip.from_video(ROOT / scene["video"], fps=scene["fps"], crop=None, **keys)

    def list_files(kind: str) -> list[str]:
        files = sorted(map(str, (ROOT / scene["true_flow"][kind]).iterdir()))
        return [files[frame] for frame in clip.header.index[:-1]]

    true = np.array([cv2.readOpticalFlow(file) for file in list_files("folder")])
    is_person = np.array([cv2.imread(file, 0) for file in list_files("persons")]) > 0

    def score(flows: Flows) -> dict[str, float]:
        errors = norm(flows - true)
        return {"person": errors[is_person].mean(), "background": errors[~is_person].mean()}

    return clip, score


def list_jhmdb() -> pd.DataFrame:
    """List the clips of JHMDB's test half by their names, with the column `video`."""
    config = read_config("config/jhmdb_test.yaml")
    return pd.read_csv(ROOT / config["sequences"], sep="\t", index_col=0).drop(config["exclude"])


def open_jhmdb(name: str) -> Task:
    """Open a clip of JHMDB as config/jhmdb.yaml does. It is scored at the labelled joints."""
    config = read_config("config/jhmdb.yaml")
    keys = {key: config[key] for key in ("fps", "crop", "cuts")}
    frames = config["frames"] | {"max_side": None}
    clip = flowpose.Clip.from_video(ROOT / list_jhmdb().video[name], frames=frames, **keys)
    with np.load(ROOT / config["truth"]["file"].format(sequence=name)) as labels:
        return clip, partial(score_points, clip, labels["joints_2d"])


def open_tap_vid(name: str) -> Task:
    """Open every third frame of a clip of TAP-Vid. It is scored at the labelled points."""
    (labelled,) = (clip for clip in list_tap_vid() if clip.folder.name == name)
    frames = {"first": 0, "step": 3}
    clip = flowpose.Clip.from_video(
        labelled.read_frames(), fps=labelled.fps, frames=frames, cuts=[]
    )
    return clip, partial(score_points, clip, labelled.read_points())


def score_points(
    clip: flowpose.Clip, points: Float[np.ndarray, "F n 2"], flows: Flows
) -> dict[str, float]:
    """Compute the mean endpoint error at those labelled points that lie in the clip's crop.

    Args:
        clip: The frames between which the flows are.
        points: The points in all frames of the video, in its pixels, with NaN for hidden ones.
        flows: The flows in pixels of the clip's frames.

    Returns:
        The error "points", in pixels of the video.
    """
    crop, true = clip.header.crop, points[clip.header.index]
    in_frames = crop.to_frame(true)
    is_inside = ((in_frames >= 0) & (in_frames <= np.array(flows.shape[2:0:-1]) - 1)).all(-1)
    is_scored = is_inside[:-1] & is_finite(true[1:])
    moved = np.full_like(in_frames, np.nan)
    for t, flow in enumerate(flows):
        start = in_frames[t, is_scored[t]]
        moved[t + 1, is_scored[t]] = start + sample_flow(flow, start)
    return {"points": norm(crop.to_video(moved) - true)[1:][is_scored].mean()}


def run_cycles(clip: flowpose.Clip, flows: Flows, finetuning: str) -> tuple[Flows, Pose]:
    """Run the two cycles of `bootstrap` from given flows, and also return the second one's pose."""
    options: dict[str, Any] = {"flow": _FLOW, "finetuning": finetuning, "device": "cpu"}
    network = steps.finetune(clip, clip.pose, None, flows, **options)
    first = steps.estimate_finetuned_flow(clip, network, flows, **options)
    pose = steps.refine_pose_paper(clip, first)
    network = steps.finetune(clip, pose, network, first, **options)
    return np.array(steps.estimate_finetuned_flow(clip, network, first, **options)), pose


def run_methods(clip: flowpose.Clip) -> Iterator[tuple[str, Flows, float]]:
    """Yield each method's name, its flows, and the processor time of its cycles in s."""
    initial = np.array(steps.estimate_flow(clip, flow=_FLOW, device="cpu"))
    yield INITIAL, initial, np.nan
    for method, finetuning in _FINETUNINGS.items():
        start = time.process_time()
        flows, pose = run_cycles(clip, initial, finetuning)
        yield method, flows, time.process_time() - start
        if method == BOTH:
            yield DRAWN, np.array([pair.flow for pair in draw_pose_flow(initial, pose)]), np.nan


def score_clip(open_clip: Callable[[str], Task], name: str) -> list[dict]:
    """Run and score all methods on one clip. A clip in which nobody is found gets no rows."""
    cv2.setNumThreads(1)
    keep_freed_memory()
    logging.getLogger("flowpose").setLevel(logging.ERROR)
    try:
        clip, score = open_clip(name)
    except flowpose.InputError as error:
        tqdm.write(f"{name} is left out: {error}")
        return []
    return [
        {"clip": name, "method": method, **score(flows), "seconds": seconds}
        for method, flows, seconds in run_methods(clip)
    ]


# For each set: the function that lists its clips, and the one that opens a clip.
SETS = {
    "scenes": (lambda: read_config("benchmarks/configs/long_scenes.yaml")["sequences"], open_scene),
    "jhmdb": (lambda: list_jhmdb().index, open_jhmdb),
    "tap-vid": (lambda: [clip.folder.name for clip in list_tap_vid()], open_tap_vid),
}


def score_set(name: str, file: Path) -> None:
    """Score the clips of a set in parallel, and write all finished rows after each clip."""
    list_names, open_clip = SETS[name]
    names, rows = list(list_names()), []
    with ProcessPoolExecutor(
        min(os.cpu_count() or 1, _MAX_PROCESSES), get_context("spawn")
    ) as pool:
        for own in tqdm(pool.map(partial(score_clip, open_clip), names), name, len(names)):
            rows += own
            pd.DataFrame(rows).to_csv(file, index=False)


def main() -> None:
    """Score the sets that the command line names."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("sets", nargs="+", choices=list(SETS))
    RESULTS.mkdir(parents=True, exist_ok=True)
    for name in parser.parse_args().sets:
        score_set(name, RESULTS / f"{name}.csv")


if __name__ == "__main__":
    main()
