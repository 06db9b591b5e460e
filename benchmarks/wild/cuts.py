"""Score the detection of cuts between shots: `make results-wild TABLES=cuts`.

Edited videos with labelled hard cuts and dissolves show how many transitions are found. Clips that
have a single shot show how many false cuts are reported. `run` writes the table into
docs/explanations/benchmarks.md.
"""

from collections import Counter
from collections.abc import Sequence
from pathlib import Path

from benchmarks.wild.clips import DATA
from flowpose.frames.cuts import find_cuts
from flowpose.frames.video.decoding import probe_video
from flowpose.settings import VideoSettings
from tools.pages import make_table

# The labels come with the videos. These are the first frames after the hard cuts.
CUTS = {
    "film18.mp4": [25, 46, 64, 92, 118, 148, 185, 207, 230, 260, 305],
    "film19.mp4": [20, 54, 79, 103, 134, 159, 183, 206, 307],
    "film20.mp4": [23, 45, 68, 89],
    "film22.mp4": [27, 104, 177, 208, 275, 386],
    "filmtest5.mp4": [6, 13, 28, 47, 61, 81, 89],
    "news": [73, 235, 301, 370, 452, 861, 1281],
}
# These are the frames of the dissolves.
DISSOLVES = {"soccer": [range(89, 97), range(378, 386), range(567, 574)]}
# For each row of the table: the patterns of its videos in data/wild, and the frame rate in Hz of
# those that are folders of images.
_GROUPS = {
    "edited videos": (["edited/*"], 30),
    "DAVIS": (["DAVIS/*/frames", "nobody/*/frames"], 24),
    "JHMDB": (["JHMDB/*/*/frames"], 30),
    "Something-Something": (["close-ups/*"], 12),
}


def score_cuts(found: Sequence[int], cuts: Sequence[int], dissolves: Sequence[range]) -> Counter:
    """Compare the cuts that were detected in one video with its labelled cuts and dissolves.

    A hard cut counts only if it is detected at exactly its frame. A dissolve counts if a cut is
    detected within it, and any further cut there is false.

    Args:
        found: The first frame after each detected cut.
        cuts: The first frame after each labelled hard cut.
        dissolves: The frames of each labelled dissolve.

    Returns:
        The numbers of labelled `cuts` and `dissolves`, of detected hard cuts (`hits`) and dissolves
        (`gradual`), and of `false` detections.
    """
    hits = len(set(found) & set(cuts))
    gradual = sum(any(cut in frames for cut in found) for frames in dissolves)
    false = len(found) - hits - gradual
    return Counter(
        hits=hits, cuts=len(cuts), gradual=gradual, dissolves=len(dissolves), false=false
    )


def _score_video(video: Path, fps: int) -> Counter:
    """Detect the cuts in a video, and count its frames and its correct and false detections.

    `fps` is used only if the video is a folder of images. A video without labels has no true cuts.
    """
    settings = VideoSettings(fps=fps if video.is_dir() else None)
    frames = probe_video(video, fps=settings.fps).frame_range
    labels = CUTS.get(video.name, []), DISSOLVES.get(video.name, [])
    return score_cuts(find_cuts(video, frames, settings), *labels) + Counter(frames=len(frames))


def tabulate_cuts() -> str:
    """Run the cut detector on the development and test clips, and return the table in Markdown."""
    lines = []
    for name, (patterns, fps) in _GROUPS.items():
        videos = [video for pattern in patterns for video in DATA.glob(pattern)]
        n = sum((_score_video(video, fps) for video in videos), Counter())
        found = [f"{n['hits']} of {n['cuts']}", f"{n['gradual']} of {n['dissolves']}"]
        title = f"{name} ({len(videos)} clips, {n['frames']:,} frames)"
        lines.append([title, *(found if n["cuts"] else ["", ""]), str(n["false"])])
    return make_table(["", "hard cuts found", "dissolves found", "false cuts"], lines)
