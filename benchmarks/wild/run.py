"""Score flowpose on the labelled clips. The rows go to results/wild, and the means to the docs."""

import argparse
import logging
import os
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from functools import cache, partial
from multiprocessing import get_context
from pathlib import Path

import cv2
import numpy as np
import pandas as pd
from tqdm import tqdm

import flowpose
from benchmarks.wild import people
from benchmarks.wild.clips import N_FRAMES, NOBODY, RESULTS, LabelledClip, list_clips
from benchmarks.wild.cuts import tabulate_cuts
from benchmarks.wild.flows import RAFT, Video, choose_pairs, estimate_flows
from benchmarks.wild.joints import estimate_joints, score_joints
from benchmarks.wild.outline import Outline
from benchmarks.wild.tables import PAGE, TABLES, summarise
from flowpose.api.arrays import parse_frames
from flowpose.api.clip import find_tracks
from flowpose.api.networks import locate_file
from flowpose.api.settings import parse_video
from flowpose.geometry.vectors import mask_points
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


def find_person_1(video: Video, fps: int) -> tuple[flowpose.Clip | None, float]:
    """Track everybody. Return person 1, or None for nobody, and the processor time in s."""
    start = time.process_time()
    return _estimate_pose(video, fps, 1), time.process_time() - start


def _estimate_pose(video: Video, fps: int, person: int) -> flowpose.Clip | None:
    try:
        return flowpose.Clip.from_video(video, fps=fps, person=person)
    except flowpose.InputError as error:
        if "nobody" not in str(error):
            tqdm.write(f"A clip counts as missed: {error}")
        return None


def score_clip(labelled: LabelledClip, tables: list[str], detector: str = "mediapipe") -> Rows:
    """Compute a clip's rows of some tables, by the names of these."""
    video, rows = labelled.read_frames(), {}
    settings = parse_video(None, fps=labelled.fps, detector=load_detector(detector))
    source, start = parse_frames(video, labelled.fps), time.process_time()
    tracked = find_tracks(source, settings, "cpu", allow_nobody=True).people
    poses = people.list_poses(tracked)
    found = {
        "seconds": (time.process_time() - start) / len(video),
        "tracks": tracked.count,
        "sure_tracks": tracked.count - len(tracked.doubts),
        "doubled_tracks": people.count_doubled_tracks(poses),
    }
    if labelled.dataset == NOBODY:
        found["unmatched_tracks"] = tracked.count
    elif labelled.dataset == "MOT15":
        found |= people.score_pedestrians(poses, labelled.folder, len(video))
    elif labelled.dataset == "JHMDB":
        is_on = people.is_on_joints(poses, labelled.read_joints())
        found |= people.score_performer(poses, is_on, len(video))
        if "joints" in tables:
            rows["joints"] = _score_joints(labelled, poses, is_on)
    else:
        is_on = people.is_on_mask(poses, labelled.read_masks())
        found |= people.score_performer(poses, is_on, len(video))
        if "flow" in tables:
            rows["flow"] = list(_score_flows(labelled))
    return rows | {"people": [found]}


def _score_joints(labelled: LabelledClip, poses: people.Poses, is_on: np.ndarray) -> list[dict]:
    """Score all methods in the frames in which the performer's main track is on the labels.

    A clip with too few of these has one row without a method, so that it counts as missed.
    """
    labels = labelled.read_joints()
    row = {"source": labelled.source, "frames": len(labels), "scored_frames": 0}
    performer = int(np.bincount(poses.numbers[is_on], minlength=1).argmax())
    frames = poses.frames[is_on & (poses.numbers == performer)]
    if len(frames) < _MIN_TRACK_FRAMES:
        return [row]
    if (clip := _estimate_pose(labelled.read_frames(), labelled.fps, performer)) is None:
        return [row]
    index = clip.header.index
    is_scored = np.isin(index, frames) & clip.keypoints.confidence.any(1)
    row["scored_frames"] = is_scored.sum()
    return [
        row
        | {"method": name}
        | score_joints(mask_points(joints, is_scored[:, None]), labels[index])
        for name, joints in estimate_joints(clip).items()
    ]


def _score_flows(labelled: LabelledClip) -> Iterator[dict]:
    video, masks = labelled.read_frames()[:N_FRAMES], labelled.read_masks()
    clip, tracking_s = find_person_1(video, labelled.fps)
    with_pose = set()
    if clip is not None:
        poses = people.list_poses(clip.tracks.people.select_person(1))
        with_pose = set(poses.frames[people.is_on_mask(poses, masks)])
    results = estimate_flows(video, labelled.fps, clip, tracking_s)
    for n, t in enumerate(choose_pairs(video)):
        outline = Outline(masks[t : t + 2], results[RAFT].flows[n])
        pair = {"pair": t, "has_pose": {t, t + 1} <= with_pose}
        for method, (flows, seconds) in results.items():
            yield pair | {"method": method, "seconds": seconds, **outline.score(flows[n])}


def map_clips(function: Callable, clips: list[LabelledClip]) -> list:
    """Call a function on each clip, in processes with one thread each."""
    # Otherwise, all processes would download these at the same time.
    for path in (DETECTOR, LANDMARKS, flowpose.settings.FlowSettings().weights):
        locate_file(path)
    n_processes = min(os.cpu_count(), _MAX_PROCESSES)
    # This process may have threads by now, so it is not forked.
    with ProcessPoolExecutor(
        n_processes, get_context("spawn"), initializer=_prepare_process
    ) as pool:
        return list(tqdm(pool.map(function, clips), total=len(clips), unit="clip"))


def _prepare_process() -> None:
    cv2.setNumThreads(1)
    logging.getLogger("flowpose").setLevel(logging.ERROR)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--half", choices=["development", "test"], default="development")
    parser.add_argument("--tables", nargs="+", choices=["cuts", *TABLES], default=["cuts", *TABLES])
    parser.add_argument("--detector", default="mediapipe", help="another one scores only people")
    options = parser.parse_args()
    if options.detector != "mediapipe":
        options.tables = ["people"]
    if "cuts" in options.tables:
        print(table := tabulate_cuts(), end="\n\n")
        write_results(PAGE, "make results-wild", "cuts", table)
        options.tables.remove("cuts")
    if not options.tables:
        return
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
