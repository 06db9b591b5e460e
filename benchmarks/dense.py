"""Score `flowpose.video_flow` against dense true flow and occlusions: `make results-dense`.

The program needs the rendered scenes of `make scenes`, and two scenes of MPI-Sintel in data/sintel.
It compares the guided method with OpenCV's dense inverse search (DIS), with RAFT, and with two
controls that lack the pose's motion or the whole pose. The table of endpoint errors (EPE) and of
the F1 score of the occlusions is printed and written into docs/benchmarks.md.
"""

import sys
from collections.abc import Iterator

import cv2
import numpy as np
import pandas as pd

import flowpose
from benchmarks.scenes.catalog import SCENES
from benchmarks.wild.clips import LabelledClip
from benchmarks.wild.flows import GUIDED, RAFT, WITHOUT_POSE, choose_pairs, run_raft
from benchmarks.wild.run import map_clips
from flowpose.api.flows import FlowPair
from flowpose.flow.dis import search_flow
from flowpose.geometry.vectors import norm
from tools import ROOT
from tools.pages import make_table, write_results

SINTEL, SINTEL_SCENES = ROOT / "data/sintel/training", ["alley_2", "cave_4"]
# RAFT is slow, so only this pair of each rendered scene is scored.
_PAIR = 2
# The keyword arguments of `video_flow` for each of flowpose's rows in the table.
OWN_ROWS = {
    GUIDED: {},
    "control: the guided without the pose's motion": {
        "flow": {"model": "dis", "use_pose_motion": False}
    },
    WITHOUT_POSE: {"people": 0},
}


def score_sintel(name: str) -> dict[str, float]:
    """Compute the endpoint error of DIS and of the guided method's variants on one Sintel scene.

    Every sixth frame pair of the final pass is scored. RAFT is left out, because it was trained on
    these scenes.

    Args:
        name: The name of the scene, such as "alley_2".

    Returns:
        The mean endpoint error over all pixels, in pixels, by the name of the method.
    """
    files = sorted((SINTEL / "final" / name).iterdir())
    video = np.array([cv2.imread(file, cv2.IMREAD_COLOR_RGB) for file in files])
    pairs = choose_pairs(video)
    truth = {
        t: cv2.readOpticalFlow(str(SINTEL / f"flow/{name}/{files[t].stem}.flo")) for t in pairs
    }
    flows = {"DIS": {t: search_flow(video[t], video[t + 1]) for t in pairs}}
    flows |= {row: flowpose.video_flow(video, fps=24, **keys) for row, keys in OWN_ROWS.items()}
    return {row: np.mean([norm(own[t] - truth[t]) for t in pairs]) for row, own in flows.items()}


def estimate_pairs(scene: LabelledClip) -> Iterator[tuple[str, FlowPair]]:
    """Estimate the forward and backward flow of one frame pair of a scene with each method.

    Args:
        scene: A rendered scene, of which only the pair `_PAIR` is returned.

    Yields:
        The name of the method, and its two flows in pixels.
    """
    video = scene.read_frames()
    there_and_back = video[[_PAIR, _PAIR + 1, _PAIR]]
    yield "DIS", FlowPair(*map(search_flow, there_and_back, there_and_back[1:]))
    yield RAFT, FlowPair(*run_raft(there_and_back, range(2)).flows)
    for row, keys in OWN_ROWS.items():
        pairs = flowpose.video_flow(video, fps=scene.fps, **keys).with_backward()
        yield row, next(pair for t, pair in enumerate(pairs) if t == _PAIR)


def score_scene(scene: LabelledClip) -> pd.DataFrame:
    """Score the flow and the occlusions of each method on one frame pair of a rendered scene.

    Returns:
        A row for each method, with the mean endpoint error in pixels over the whole image and over
        the person, and the F1 score of the occlusion mask.
    """
    truth = cv2.readOpticalFlow(str(scene.folder / f"flow/{_PAIR:04}.flo"))
    occluded = cv2.imread(scene.folder / f"occlusions/{_PAIR:04}.png", cv2.IMREAD_GRAYSCALE) > 0
    person, rows = scene.read_masks()[_PAIR], {}
    for row, pair in estimate_pairs(scene):
        error, found = norm(pair.forward - truth), pair.occluded
        rows[row] = {
            "rendered scenes": error.mean(),
            "their people": error[person].mean(),
            "F1 of their occlusions": 2 * (found & occluded).sum() / (found.sum() + occluded.sum()),
        }
    return pd.DataFrame(rows).T


def main() -> None:
    """Score all methods on all scenes, print the table, and write it into docs/benchmarks.md."""
    if not all((SINTEL / "flow" / name).is_dir() for name in SINTEL_SCENES):
        sys.exit("MPI-Sintel is missing: unzip it in data/sintel (docs/benchmarks.md).")
    scenes = [LabelledClip("scenes", ROOT / "data/scenes" / item.name, item.fps) for item in SCENES]
    sintel = pd.DataFrame(map_clips(score_sintel, SINTEL_SCENES), SINTEL_SCENES).T
    means = sintel.join(sum(map_clips(score_scene, scenes)) / len(scenes), how="right")
    rows = [
        [row, *("" if np.isnan(x) else f"{x:.2f}" for x in own)] for row, own in means.iterrows()
    ]
    print(table := make_table(["EPE (px)", *means.columns], rows))
    write_results("docs/benchmarks.md", "make results-dense", "errors", table)


if __name__ == "__main__":
    main()
