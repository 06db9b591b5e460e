"""Score flowpose on the labelled clips. The rows go to results/wild, and the means to the docs."""

import argparse
import logging
import os
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from functools import cache, partial
from pathlib import Path

import cv2
import numpy as np
import pandas as pd
from tqdm import tqdm

import flowpose
from benchmarks.wild import people
from benchmarks.wild.clips import RESULTS, LabelledClip, list_clips
from benchmarks.wild.flows import RAFT, Video, choose_pairs, estimate_flows
from benchmarks.wild.joints import estimate_joints, score_joints
from benchmarks.wild.outline import Outline
from benchmarks.wild.tables import PAGE, TABLES, summarise
from flowpose.api.networks import locate_file
from flowpose.settings import DETECTOR, LANDMARKS
from flowpose.tracking.hugging_face import HuggingFaceDetector
from tools.pages import write_results

# A shorter track has too little motion to score.
_MIN_TRACK_FRAMES = 10
# A process needs up to 2.5 GB of memory.
_MAX_PROCESSES = 4
# The detectors that have a table in the docs.
_DETR = "facebook/detr-resnet-50"
_COMMANDS = {"mediapipe": "make results-wild", _DETR: f"make results-wild DETECTOR={_DETR}"}

Rows = dict[str, list[dict]]


@cache
def load_detector(name: str) -> str | HuggingFaceDetector:
    return name if name == "mediapipe" else HuggingFaceDetector(name, "cpu")


def find_person_1(
    video: Video, fps: int, detector: str = "mediapipe"
) -> tuple[flowpose.Clip | None, float]:
    """Track everybody. Return person 1, or None for nobody, and the processor time in s."""
    loaded, start = load_detector(detector), time.process_time()
    try:
        clip = flowpose.estimate_pose(video, fps=fps, detector=loaded)
    except flowpose.InputError as error:
        if "nobody" not in str(error):
            tqdm.write(f"A clip counts as missed: {error}")
        clip = None
    return clip, time.process_time() - start


def score_clip(labelled: LabelledClip, tables: list[str], detector: str = "mediapipe") -> Rows:
    """Compute a clip's rows of some tables, by the names of these."""
    video, rows = labelled.read_frames(), {}
    clip, seconds = find_person_1(video, labelled.fps, detector)
    poses = people.list_poses(clip)
    if labelled.dataset == "MOT15":
        found = people.score_pedestrians(poses, labelled.folder, len(video))
    elif labelled.dataset == "JHMDB":
        is_on = people.is_on_joints(poses, labelled.read_joints())
        found = people.score_performer(poses, is_on, len(video))
        if "joints" in tables and is_on.any():
            performer = int(np.bincount(poses.numbers[is_on]).argmax())
            if performer != 1:
                clip = flowpose.estimate_pose(video, fps=labelled.fps, person=performer)
            rows["joints"] = list(_score_joints(labelled, clip))
    else:
        is_on = people.is_on_mask(poses, labelled.read_masks())
        found = people.score_performer(poses, is_on, len(video))
        if "flow" in tables:
            with_pose = set(poses.frames[is_on & (poses.numbers == 1)])
            rows["flow"] = list(_score_flows(labelled, clip, seconds, with_pose))
    found["doubled_tracks"] = people.count_doubled_tracks(poses)
    return rows | {"people": [found | {"seconds": seconds / len(video)}]}


def _score_joints(labelled: LabelledClip, clip: flowpose.Clip) -> Iterator[dict]:
    if len(clip.frames) >= _MIN_TRACK_FRAMES:
        labels = labelled.read_joints()[clip.header.index]
        for method, joints in estimate_joints(clip).items():
            yield {"source": labelled.source, "method": method, **score_joints(joints, labels)}


def _score_flows(
    labelled: LabelledClip, clip: flowpose.Clip | None, tracking_s: float, with_pose: set[int]
) -> Iterator[dict]:
    video, masks = labelled.read_frames(), labelled.read_masks()
    results = estimate_flows(video, labelled.fps, clip, tracking_s)
    for n, t in enumerate(choose_pairs(video)):
        outline = Outline(masks[t : t + 2], results[RAFT].flows[n])
        pair = {"pair": t, "has_pose": {t, t + 1} <= with_pose}
        for method, (flows, seconds) in results.items():
            yield pair | {"method": method, "seconds": seconds, **outline.score(flows[n])}


def map_clips(function: Callable, clips: list[LabelledClip]) -> list:
    """Call a function on each clip, in processes with one thread each."""
    # Otherwise, all processes would download these at the same time.
    for path in (DETECTOR, LANDMARKS, flowpose.FlowSettings().weights):
        locate_file(path)
    n_processes = min(os.cpu_count(), _MAX_PROCESSES)
    with ProcessPoolExecutor(n_processes, initializer=_prepare_process) as pool:
        return list(tqdm(pool.map(function, clips), total=len(clips), unit="clip"))


def _prepare_process() -> None:
    cv2.setNumThreads(1)
    logging.getLogger("flowpose").setLevel(logging.ERROR)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--half", choices=["development", "test"], default="development")
    parser.add_argument("--tables", nargs="+", choices=list(TABLES), default=list(TABLES))
    parser.add_argument("--detector", default="mediapipe", help="a name on Hugging Face")
    options = parser.parse_args()
    suffix = "" if options.detector == "mediapipe" else f"-{Path(options.detector).name}"
    clips, rows = list_clips(options.half), defaultdict(list)
    results = map_clips(
        partial(score_clip, tables=options.tables, detector=options.detector), clips
    )
    for clip, result in zip(clips, results, strict=True):
        for name, own in result.items():
            rows[name] += [{"dataset": clip.dataset, "clip": clip.folder.name} | row for row in own]
    (folder := RESULTS / options.half).mkdir(parents=True, exist_ok=True)
    for name in options.tables:
        pd.DataFrame(rows[name]).to_csv(folder / f"{name}{suffix}.csv", index=False)
    for name in options.tables:
        print(table := TABLES[name](pd.DataFrame(rows[name])), end="\n\n")
        if options.half == "development" and options.detector in _COMMANDS:
            write_results(PAGE, _COMMANDS[options.detector], name, table)
    if options.half == "test" and not suffix and set(options.tables) == TABLES.keys():
        summary = summarise(*(pd.DataFrame(rows[name]) for name in TABLES))
        write_results("README.md", "make results-wild HALF=test", "summary", summary)
    print(f"The rows of each clip are in {folder}.")


if __name__ == "__main__":
    main()
