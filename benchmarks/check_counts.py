"""How often a count of steps or repetitions is wrong, not flagged, in filmed motion capture.

    python benchmarks/check_counts.py FOLDER [--loss gaps|ends]

FOLDER has motion capture like resources/mocap/feet. Each recording is filmed from several sides,
with the errors of training/detector_errors.py. With --loss, the detector also loses the person for
a while. The true count stays that of the whole recording. docs/motion.md says what to expect.
"""

import argparse
import sys
import zlib
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pandas as pd
from scipy.ndimage import gaussian_filter1d, median_filter

_ROOT = Path(__file__).parents[1]
sys.path[:0] = [str(_ROOT / "training"), str(_ROOT / "workflow" / "scripts")]

from detector_errors import BIAS_M, DRIFT_M, JITTER_M, see_legs, wander  # noqa: E402
from other_gaits import change_gait, is_level_gait  # noqa: E402
from true_steps import (  # noqa: E402
    Recording,
    count_true_steps,
    find_true_bouts,
    label_phases,
    read_recordings,
)

from flowpose.arrays import FrameMask, JointMask, Points3D  # noqa: E402
from flowpose.geometry.camera import PinholeCamera  # noqa: E402
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo  # noqa: E402
from flowpose.geometry.interpolation import resample_linear  # noqa: E402
from flowpose.geometry.skeletons import ANKLE_OF, ANKLES, HEAD, HIPS, LIMBS, NECK  # noqa: E402
from flowpose.motion.measures import measure_motion  # noqa: E402
from flowpose.motion.tables import compute_totals  # noqa: E402
from flowpose.pose.comparison import PoseComparison, compare_poses  # noqa: E402
from flowpose.types.pose import Pose  # noqa: E402

FPS = 30
IMAGE_SIZE = 1920, 1080
# The place of the camera. It is level, and far enough to see a person who walks about.
CAMERA_M = (0, 1, 8)
# The drift is white noise that is smoothed by this much.
DRIFT_SIGMA_S = 0.18
# A hidden joint drifts so many times as much.
HIDDEN_ERROR_FACTOR = 2
# A joint is hidden if it is this near to another one in the image, and this far behind it.
OCCLUSION_M = 0.13
# With gaps, the person is lost so many times, and for so long. Short gaps are more frequent.
N_GAPS = 1, 3
GAP_S = 0.1, 2.0
# With lost ends, the track has this fraction of the frames.
TRACK_FRACTION = 0.2, 0.9
# Steps are checked in the recordings that have only these activities.
GAITS = {"walking", "running", "climbing or stairs", "standing"}
# Most recordings of UI-PRMD come as two nearly equal pieces with ten repetitions each. Shorter
# pieces than this are fragments.
MIN_EXERCISE_S = 15
# These have fewer, as a plot of their exact joints shows.
FEWER_REPETITIONS = {"prmd03_06": 8, "prmd04_05x": 7, "prmd08_08x": 8, "prmd10_03x": 7}


class Count(NamedTuple):
    """The result for one view of a recording."""

    name: str
    kind: str
    true: int
    found: int
    is_marked: bool

    @property
    def is_wrong(self) -> bool:
        """Whether the count is off by more than one, and by more than 10 %."""
        return abs(self.found - self.true) > max(1, 0.1 * self.true)


def film(
    joints: Points3D, view_deg: float, rng: np.random.Generator, noise: float, loss: str
) -> PoseComparison:
    """Return WITH_FEET in m as flowpose would find them. The world frame is estimated as usual."""
    sine, cosine = np.sin(np.radians(view_deg)), np.cos(np.radians(view_deg))
    joints = joints - joints[:, HIPS].mean((0, 1)) * [1, 0, 1]
    joints = joints @ np.array([[cosine, 0, sine], [0, 1, 0], [-sine, 0, cosine]])
    confidence = 1.0 - find_hidden(joints)
    drift = DRIFT_M * wander(rng, joints.shape, DRIFT_SIGMA_S)
    drift *= gaussian_filter1d(np.where(confidence, 1.0, HIDDEN_ERROR_FACTOR), 3, axis=0)[..., None]
    errors = drift + rng.normal(0, BIAS_M, joints.shape[1:]) + rng.normal(0, JITTER_M, joints.shape)

    legs = see_legs(rng, joints[:, LIMBS[0]], noise)
    path_error = (legs.joints[:, 0] - joints[:, HIPS]).mean(1, keepdims=True)
    feet = joints[:, 14:] - joints[:, ANKLE_OF] + noise * errors[:, 14:] / 3
    feet[legs.exchanged] = np.roll(feet[legs.exchanged], 2, axis=1)
    joints = joints[:, :14] + noise * errors[:, :14] + path_error
    joints[:, LIMBS[0]] = legs.joints
    confidence[:, ANKLES] = legs.confidence
    confidence[:, 14:] = confidence[:, ANKLE_OF]

    video = VideoInfo(IMAGE_SIZE, float(FPS), len(joints), focal_length="700 px")
    found = lose_frames(rng, len(joints), loss)
    first, last = np.flatnonzero(found)[[0, -1]].tolist()
    frames = np.arange(first, last + 1)
    view = CropTransform.from_video_size(IMAGE_SIZE, None, None)
    header = FramesHeader(frames, frames / FPS, video, view)
    joints, feet = (
        resample_linear(points[found], np.flatnonzero(found) / FPS, header.time) * [1, -1, -1]
        for points in (joints - CAMERA_M, feet)
    )
    root = joints[:, HIPS].mean(1)
    pose = Pose(
        joints - root[:, None],
        root,
        PinholeCamera.from_header(header).project(joints),
        missing=tuple(np.flatnonzero(~found[frames]).tolist()),
        feet=feet,
        confidence=confidence[frames],
        ankle_flow=np.where(found[:, None], legs.flow_speed, np.nan)[frames],
        trimmed_frames=(first, len(found) - 1 - last),
    )
    return compare_poses(pose, pose, header)


def lose_frames(rng: np.random.Generator, n_frames: int, loss: str) -> FrameMask:
    """Return the frames in which the person is found. `loss` is "none", "gaps" or "ends"."""
    found = np.ones(n_frames, bool)
    if loss == "gaps":
        for duration in np.exp(rng.uniform(*np.log(GAP_S), rng.integers(*N_GAPS, endpoint=True))):
            length = min(round(duration * FPS), n_frames // 4)
            found[rng.integers(1, n_frames - length) :][:length] = False
    elif loss == "ends":
        n_lost = round((1 - rng.uniform(*TRACK_FRACTION)) * n_frames)
        # The track ends early, or begins late, or both.
        n_before = rng.choice([0, n_lost, rng.integers(n_lost)])
        found[:n_before] = found[n_frames - n_lost + n_before :] = False
    return found


def find_hidden(joints: Points3D) -> JointMask:
    """Return which joints are behind the trunk, the head or the other side's limbs."""
    spine = np.linspace(joints[:, HIPS].mean(1), joints[:, NECK], 4, axis=1)
    hidden = np.zeros(joints.shape[:2], bool)
    for side in (0, 1):
        limbs, others = (LIMBS[:, 1:, n].ravel() for n in (side, 1 - side))
        occluders = np.concatenate([spine, joints[:, [HEAD, *others]]], axis=1)
        x, y, z = np.moveaxis(occluders[:, None] - joints[:, limbs, None], -1, 0)
        hidden[:, limbs] = ((np.hypot(x, y) < OCCLUSION_M) & (z > OCCLUSION_M)).any(-1)
    hidden[:, 14:] = hidden[:, ANKLE_OF]
    return median_filter(hidden, (13, 1))


def make_views(
    recording: Recording, n_views: int, noise: float, loss: str
) -> Iterator[tuple[str, int, PoseComparison]]:
    """Yield the kind of count, its true value and the pose, for views all around the person."""
    rng = np.random.default_rng(zlib.crc32(recording.name.encode()))
    joints, legs = recording.joints, recording.joints[:, LIMBS[0]]
    variants = {}
    if recording.name.startswith("prmd"):
        if recording.name.endswith(("-1", "-2")) and len(joints) >= MIN_EXERCISE_S * FPS:
            variants["repetitions"] = FEWER_REPETITIONS.get(recording.name[:-2], 10), joints
    elif set(recording.activity.split(", ")) <= GAITS:
        bouts = find_true_bouts(joints)
        variants["steps"] = count_true_steps(bouts, legs), joints
        if is_level_gait(legs, label_phases(bouts, np.arange(len(legs)) / FPS)[0]):
            gait = "on the spot" if recording.activity == "running" else "shuffling"
            new_legs = change_gait(rng, legs, gait)
            new = joints + (new_legs - legs)[:, 0].mean(1, keepdims=True)
            new[:, LIMBS[0]] = new_legs
            new[:, 14:] = new[:, ANKLE_OF] + joints[:, 14:] - joints[:, ANKLE_OF]
            variants[f"steps, {gait}"] = count_true_steps(bouts, new_legs), new
    for kind, (true, joints) in variants.items():
        for view_deg in rng.uniform(0, 360) + np.linspace(0, 360, n_views, endpoint=False):
            yield kind, true, film(joints, view_deg, rng, noise, loss)


def count(
    recording: Recording, n_views: int = 3, noise: float = 1.0, loss: str = "none"
) -> list[Count]:
    """Count the steps or the repetitions of a recording in each view."""
    counts = []
    for kind, true, pose in make_views(recording, n_views, noise, loss):
        totals, key = compute_totals(measure_motion(pose)), kind.split(",")[0]
        is_marked = bool(totals[f"{key} uncertain"])
        counts.append(Count(recording.name, kind, true, int(totals[key]), is_marked))
    return counts


def summarise(counts: list[Count]) -> pd.DataFrame:
    """Return a row for each kind of count, with the percentages of its views."""
    table = pd.DataFrame(counts).assign(is_wrong=[count.is_wrong for count in counts])
    groups = dict(list(table.groupby("kind"))) | {"all steps": table[table.kind != "repetitions"]}
    rows = {
        kind: {
            "views": len(group),
            "wrong (%)": 100 * group.is_wrong.mean(),
            "wrong, not flagged (%)": 100 * (group.is_wrong & ~group.is_marked).mean(),
            "right ones with a mark (%)": 100 * group.is_marked[~group.is_wrong].mean(),
        }
        for kind, group in groups.items()
    }
    return pd.DataFrame.from_dict(rows, orient="index")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("folder", type=Path)
    parser.add_argument("--people", default="test", choices=["training", "validation", "test"])
    parser.add_argument("--views", type=int, default=3, help="the number of cameras")
    parser.add_argument("--noise", type=float, default=1.0, help="a factor for bias and drift")
    parser.add_argument("--loss", default="none", choices=["none", "gaps", "ends"])
    args = parser.parse_args()
    with ProcessPoolExecutor() as pool:
        recordings = read_recordings(args.folder, args.people)
        count_views = partial(count, n_views=args.views, noise=args.noise, loss=args.loss)
        results = pool.map(count_views, recordings)
        print(summarise([count for counts in results for count in counts]).round(1).to_string())


if __name__ == "__main__":
    main()
