"""Score flowpose on labelled real videos, and update the tables in the docs: `make results-wild`.

The tables cover the detection of cuts (`cuts`), the optical flow on TAP-Vid (`flow`), the 3D pose
on LAAS Parkour (`parkour`), the tracking of people (`people`), and the 2D joints on JHMDB
(`joints`). Missing data sets are first extracted from the git clones in the folder `--clones`.

All tables are printed. Those that the docs show for the chosen half and detector are also written
into the docs. The underlying scores go to CSV files in results/wild, except that those of TAP-Vid
replace the stored baselines in benchmarks/wild.
"""

import argparse
import logging
import os
import time
from collections import defaultdict
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from functools import cache, partial
from multiprocessing import get_context
from pathlib import Path

import cv2
import numpy as np
import pandas as pd
from tqdm import tqdm

import flowpose
from benchmarks.wild import flows, parkour, people, tap_vid
from benchmarks.wild.clips import (
    NOBODY,
    RESULTS,
    LabelledClip,
    list_clips,
    list_parkour,
    list_tap_vid,
)
from benchmarks.wild.cuts import tabulate_cuts
from benchmarks.wild.joints import estimate_joints, score_joints
from benchmarks.wild.prepare import lay_out
from benchmarks.wild.tables import (
    TABLES,
    summarise_marks,
    summarise_people,
    tabulate_marks,
    tabulate_parkour,
)
from flowpose.api.array_checks import parse_frames
from flowpose.api.clip import find_tracks
from flowpose.api.networks import locate_file
from flowpose.api.settings import parse_video
from flowpose.estimates.tracking.hugging_face import HuggingFaceDetector
from flowpose.geometry.vectors import mask_points
from flowpose.settings import DETECTOR, LANDMARKS
from tools import ROOT
from tools.pages import replace_part, write_results

# A shorter track has too little motion to score.
_MIN_TRACK_FRAMES = 10
# A process needs up to 2.5 GB of memory.
_MAX_PROCESSES = 4
_DETR = "facebook/detr-resnet-50"
_COMMAND, _TEST_COMMAND = "make results-wild", "make results-wild HALF=test"
_TEMPLATE = ROOT / "workflow/scripts/flowpose/viz/page.html"
# The tables that the docs show, by name, half and detector. The value is the command that marks the
# place of the table in the page.
_SHOWN = {
    ("people", "development", "mediapipe"): _COMMAND,
    ("people", "development", _DETR): f"{_COMMAND} DETECTOR={_DETR}",
    ("joints", "test", "mediapipe"): _TEST_COMMAND,
}
# The sets in data/wild that each table needs.
_SETS = {
    "cuts": ["edited", "DAVIS", "nobody", "JHMDB", "close-ups"],
    "flow": ["TAP-Vid"],
    "parkour": ["Parkour"],
} | {name: ["DAVIS", "nobody", "JHMDB", "JHMDB-study", "MOT15"] for name in TABLES}

Rows = dict[str, list[dict]]


@cache
def load_detector(name: str) -> str | HuggingFaceDetector:
    """Load a Hugging Face person detector once per process. "mediapipe" is returned unchanged."""
    return name if name == "mediapipe" else HuggingFaceDetector(name, "cpu")


def score_clip(labelled: LabelledClip, tables: list[str], detector: str = "mediapipe") -> Rows:
    """Track the people in one labelled clip, and compute the clip's scores for some tables.

    Args:
        labelled: A clip of DAVIS, JHMDB or MOT15.
        tables: The names of the wanted tables. "joints" applies only to JHMDB.
        detector: "mediapipe", or the name of a person detector on Hugging Face.

    Returns:
        The clip's rows of scores, by the name of the table. The row for "people" is always
        included.
    """
    video, rows = labelled.read_frames(), {}
    settings = parse_video(None, fps=labelled.fps, detector=load_detector(detector))
    source, start = parse_frames(video, labelled.fps), time.process_time()
    tracked = find_tracks(source, settings, "cpu", allow_nobody=True)
    poses = people.list_poses(tracked)
    found = {
        "seconds": (time.process_time() - start) / len(video),
        "tracks": tracked.count,
        "sure_tracks": tracked.count - len(tracked.unsure),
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
    return rows | {"people": [found]}


def _score_joints(labelled: LabelledClip, poses: people.Poses, is_on: np.ndarray) -> list[dict]:
    """Score the 2D joints of each pose method in one JHMDB clip.

    The track that matches the labelled person most often is refined, and is scored in the frames in
    which it matches.

    Returns:
        A row for each method. A clip with fewer than ten matching frames, or for which no pose can
        be estimated, gets a single row without a method, so that it counts as missed.
    """
    labels = labelled.read_joints()
    row = {"source": labelled.source, "frames": len(labels), "scored_frames": 0}
    performer = int(np.bincount(poses.numbers[is_on], minlength=1).argmax())
    frames = poses.frames[is_on & (poses.numbers == performer)]
    if len(frames) < _MIN_TRACK_FRAMES:
        return [row]
    if (clip := flows.estimate_pose(labelled.read_frames(), labelled.fps, performer)) is None:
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


def map_clips(function: Callable, clips: list) -> list:
    """Apply a function to each clip in up to four parallel processes, with a progress bar.

    OpenCV gets one thread in each process. The default networks are downloaded beforehand.

    Args:
        function: A picklable function of one clip.
        clips: The clips, in any form that the function accepts.

    Returns:
        The results, in the order of the clips.
    """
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
    """Limit OpenCV to one thread in a worker process, and silence flowpose's warnings."""
    cv2.setNumThreads(1)
    logging.getLogger("flowpose").setLevel(logging.ERROR)


def _write_table(command: str, part: str, table: str) -> None:
    """Print a table, and write it into the docs below the comment `<!-- command: part -->`."""
    print(table, end="\n\n")
    write_results(command, part, table)


def run_tap_vid() -> None:
    """Score all flow methods on TAP-Vid, replace the stored baselines, and update the docs."""
    tap_vid.store_baselines(map_clips(tap_vid.score_baselines, list_tap_vid()))
    rows = pd.read_csv(tap_vid.BASELINES)
    _write_table(_COMMAND, "flow", tap_vid.tabulate_flow(rows))
    _write_table(_COMMAND, "sizes", tap_vid.tabulate_sizes(rows))


def run_parkour(half: str) -> None:
    """Score the 3D poses on LAAS Parkour, write parkour.csv, and print the tables.

    Args:
        half: "development" or "test". "test" scores all clips. It also writes the tables into the
            docs, and the measured errors into the template of a video's web page.
    """
    rows = parkour.score_clips(map_clips(parkour.estimate_clip, list_parkour(half)))
    rows.to_csv(RESULTS / half / "parkour.csv", index=False)
    print(tables := f"{tabulate_parkour(rows)}\n\n{tabulate_marks(rows)}", end="\n\n")
    if half == "test":
        write_results(_TEST_COMMAND, "parkour", tables)
        text = _TEMPLATE.read_text("utf-8")
        _TEMPLATE.write_text(replace_part(text, "measured errors", summarise_marks(rows)), "utf-8")


def run_half(half: str, tables: list[str], detector: str) -> None:
    """Score one half of the DAVIS, JHMDB and MOT15 clips, and print and write the tables.

    The rows of each table go to a CSV file in results/wild. A table is written into the docs only
    if they show it for this half and detector.

    Args:
        half: "development" or "test".
        tables: "people", "joints" or both.
        detector: "mediapipe", or the name of a person detector on Hugging Face.
    """
    clips, rows = list_clips(half), defaultdict(list)
    results = map_clips(partial(score_clip, tables=tables, detector=detector), clips)
    for clip, result in zip(clips, results, strict=True):
        for name, own in result.items():
            rows[name] += [{"dataset": clip.dataset, "clip": clip.folder.name} | row for row in own]
    suffix = "" if detector == "mediapipe" else f"-{Path(detector).name}"
    for name in tables:
        pd.DataFrame(rows[name]).to_csv(RESULTS / half / f"{name}{suffix}.csv", index=False)
    for name in tables:
        print(table := TABLES[name](pd.DataFrame(rows[name])), end="\n\n")
        if command := _SHOWN.get((name, half, detector)):
            write_results(command, name, table)
    if half == "test" and detector == "mediapipe" and "people" in tables:
        sentence = summarise_people(pd.DataFrame(rows["people"]))
        write_results(_TEST_COMMAND, "people", sentence)


def main() -> None:
    """Extract the missing data sets, and compute the tables that the command line asks for."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--half", choices=["development", "test"], default="development")
    parser.add_argument("--tables", nargs="+", choices=list(_SETS), default=list(_SETS))
    parser.add_argument("--clones", type=Path, required=True)
    parser.add_argument("--detector", default="mediapipe", help="another one scores only people")
    options = parser.parse_args()
    if options.detector != "mediapipe":
        options.tables = ["people"]
    lay_out(options.clones, [name for table in options.tables for name in _SETS[table]])
    (RESULTS / options.half).mkdir(parents=True, exist_ok=True)
    if "cuts" in options.tables:
        _write_table(_COMMAND, "cuts", tabulate_cuts())
    if "flow" in options.tables:
        run_tap_vid()
    if "parkour" in options.tables:
        run_parkour(options.half)
    if tables := [name for name in options.tables if name in TABLES]:
        run_half(options.half, tables, options.detector)
    print(f"The rows of each clip are in {RESULTS}.")


if __name__ == "__main__":
    main()
