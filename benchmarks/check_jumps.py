"""How exact the flight times and heights of jumps are, in filmed motion capture.

    python benchmarks/check_jumps.py FOLDER

FOLDER has motion capture like resources/mocap/feet. Each recording is filmed from a random side,
gets the errors of a detector, and is lifted and refined. docs/motion.md says what to expect.
"""

import argparse
import sys
import zlib
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pandas as pd
from check_counts import FPS, GAITS, IMAGE_SIZE, find_hidden
from scipy.constants import g
from scipy.signal import find_peaks
from scipy.spatial.transform import Rotation

sys.path.append(str(Path(__file__).parents[1] / "tests" / "helpers"))

from detector_errors import wander
from estimate_noise import MEDIAPIPE_LIKE
from true_steps import Recording, read_recordings

from flowpose.arrays import Points2D, Points3D
from flowpose.geometry.camera import PinholeCamera, solve_translation
from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.geometry.interpolation import resample_cubic
from flowpose.geometry.skeletons import ANKLE_OF, ANKLES, HIPS
from flowpose.geometry.vectors import norm
from flowpose.motion.jumps import Jump
from flowpose.motion.measures import measure_motion
from flowpose.pose.comparison import PoseComparison, compare_poses
from flowpose.pose.refinement.initialisation import compute_height_scale
from flowpose.settings import PoseSettings
from flowpose.stages.refine_pose import refine_pose
from flowpose.types.first_estimate import FirstEstimate
from flowpose.types.flow import TRACK_STEPS, JointFlow
from flowpose.types.pose import Keypoints, Pose

FOCAL_LENGTH_PX = 1000
# The camera is this far from the nearest place of the person, and looks down by up to this angle.
DISTANCE_M = 4
MAX_PITCH_DEG = 20
# The errors of the detector drift like white noise that is smoothed by this much.
DRIFT_SIGMA_S = 0.3
# The flow is off by this fraction of its length, and by so many px. It loses faster joints.
FLOW_ERROR_FRACTION, FLOW_ERROR_PX = 0.1, 0.3
MAX_FLOW_PX = 25
# A foot is clearly in the air if it is this high.
AIRBORNE_M = 0.03
# A foot that is so much higher than the other one bears no weight.
ONE_FOOT_M = 0.03
# A true jump has at least this flight time, which is a height of 5 cm.
MIN_FLIGHT_S = 0.2
# Its hips fall with at least this acceleration in m/s², and its feet are at least this fast.
MIN_GRAVITY = 0.7 * g
MIN_FOOT_SPEED_M_S = 0.6
# Recordings are cut to this length, to save time.
MAX_DURATION_S = 8


def film(
    joints: Points3D, rng: np.random.Generator, fps: float = FPS, *, feet: bool = True
) -> PoseComparison:
    """Film WITH_FEET in m at 30 Hz, add the errors of a detector, and refine the pose."""
    captured = np.arange(len(joints)) / FPS
    time = np.arange(0, captured[-1], 1 / fps)
    height = 1 / compute_height_scale(joints[:, :14], 1)
    joints = resample_cubic(joints - joints[:, HIPS].mean((0, 1)), captured, time)
    joints = joints @ Rotation.from_euler("y", rng.uniform(0, 360), degrees=True).as_matrix()
    confidence = np.where(find_hidden(joints), 0.3, 0.95)
    pitch = Rotation.from_euler("x", rng.uniform(0, MAX_PITCH_DEG), degrees=True)
    joints = pitch.apply(joints.reshape(-1, 3)).reshape(joints.shape) * [1, -1, -1]
    joints[..., 2] += DISTANCE_M + norm(joints[:, HIPS]).max()

    video = VideoInfo(IMAGE_SIZE, float(fps), len(time), focal_length=f"{FOCAL_LENGTH_PX} px")
    header = FramesHeader.for_all_frames(video, time)
    camera = PinholeCamera.from_header(header)
    pixels, root = camera.project(joints), joints[:, HIPS].mean(1)

    def draw_errors(shape: tuple[int, ...], drift: object, jitter: object) -> np.ndarray:
        slow = wander(rng, shape, DRIFT_SIGMA_S * fps / FPS) + rng.standard_normal(shape[1:])
        return np.multiply(drift, slow / np.sqrt(2)) + np.multiply(jitter, rng.normal(size=shape))

    noise, height_px = MEDIAPIPE_LIKE, height * FOCAL_LENGTH_PX / root[:, None, 2:]
    errors = height_px * draw_errors(pixels.shape, noise.drift_2d, noise.jitter_2d)
    # Heels and toes share half of the variance of their errors with the ankles.
    errors[:, 14:] = (errors[:, 14:] + errors[:, ANKLE_OF]) / np.sqrt(2)
    detected = np.dstack([pixels + errors, confidence])
    keypoints = Keypoints(
        detected[:, :14, :2], confidence[:, :14], detected[:, 14:] if feet else None
    )
    relative = joints[:, :14] - root[:, None]
    relative += draw_errors(relative.shape, noise.drift_m, noise.jitter_m)
    root = solve_translation(relative, keypoints.joints_2d, keypoints.confidence, camera)
    estimate = Pose(relative, root, camera.project(relative + root[:, None]), needs_lifting=True)
    flow = see_flow(pixels[:, :14], keypoints.joints_2d, rng)
    first = FirstEstimate(header, estimate, keypoints, flow)
    return compare_poses(estimate, refine_pose(first, PoseSettings(), height=height).pose, header)


def see_flow(pixels: Points2D, keypoints: Points2D, rng: np.random.Generator) -> JointFlow:
    """Return the flow of the true joints in px, with errors, starting at the keypoints."""
    flow = np.diff(pixels, axis=0)
    length = norm(flow)[..., None]
    flow += (FLOW_ERROR_PX + FLOW_ERROR_FRACTION * length) * rng.standard_normal(flow.shape)
    flow = np.where(length < MAX_FLOW_PX, flow, np.nan)
    padded = np.pad(flow, ((0, TRACK_STEPS), (0, 0), (0, 0)), constant_values=np.nan)
    steps = [padded[step : step + len(pixels)] for step in range(TRACK_STEPS)]
    return JointFlow(keypoints + np.cumsum(steps, axis=0), 0 * norm(flow))


class Flight(NamedTuple):
    """A true flight. Times are in s, and the height is the rise of the hips in m."""

    take_off: float
    landing: float
    height: float
    kind: str  # "jump", "step" from one foot to the other, or "unclear" if brief or cut off


def find_true_flights(joints: Points3D) -> list[Flight]:
    """Find when both feet are in the air, in exact WITH_FEET in m at 30 Hz.

    The floor is where the lowest heel or toe is when the hips are lowest, before and after a peak.
    The toes are rigid, and creep up while the real ones still push. So the flight begins and ends
    where the tangent to the clearly lifted foot meets the floor.
    """
    captured = np.arange(len(joints)) / FPS
    time = np.arange(0, captured[-1], 0.001)
    heights = resample_cubic(joints[..., 1], captured, time)
    hips, lowest = heights[:, HIPS].mean(1), heights[:, 14:].min(1)
    speed, left_is_higher = np.gradient(lowest, time), np.diff(heights[:, ANKLES])[:, 0]
    flights = []
    peaks = find_peaks(hips, prominence=0.02)[0]
    valleys = [a + hips[a:b].argmin() for a, b in pairwise([0, *peaks, len(time)])]
    for peak, (first, last) in zip(peaks, pairwise(valleys), strict=True):
        if lowest[peak] < lowest[[first, last]].max() + AIRBORNE_M:
            continue
        rise = peak - np.argmax(lowest[first : peak + 1][::-1] < lowest[first] + AIRBORNE_M)
        fall = peak + np.argmax(lowest[peak : last + 1] < lowest[last] + AIRBORNE_M)
        lags = AIRBORNE_M / np.maximum(np.abs(speed[[rise, fall]]), MIN_FOOT_SPEED_M_S)
        start, end = time[[rise, fall]] + lags * [-1, 1]
        during = (time >= start) & (time <= end)
        gravity = -2 * np.polyfit(time[during] - time[peak], hips[during], 2)[0]
        sides = left_is_higher[[first, last]]
        is_step = sides.prod() < 0 and np.abs(sides).min() > ONE_FOOT_M
        is_cut = first == 0 or last == len(time) - 1
        is_jump = end - start >= MIN_FLIGHT_S and gravity > MIN_GRAVITY and not is_cut
        kind = "step" if is_step else "jump" if is_jump else "unclear"
        flights.append(Flight(start, end, hips[peak] - hips[during][0], kind))
    return flights


def compare(recording: Recording, pose: PoseComparison) -> list[dict]:
    """Return a row for each true jump and for each false one, and one for the recording."""
    flights, jumps = find_true_flights(recording.joints), measure_motion(pose).jumps
    rows: list[dict] = [{"minutes": len(recording.joints) / FPS / 60}]
    for flight in flights:
        matches = [j for j in jumps if j.take_off < flight.landing and j.landing > flight.take_off]
        # Where the truth is unclear, a jump is neither missed nor false.
        if flight.kind != "step":
            jumps = [jump for jump in jumps if jump not in matches]
        if flight.kind == "jump":
            rows.append({"missed": not matches} | (score(matches[0], flight) if matches else {}))
    rows += [{"false": 1}] * len(jumps)
    return [row | {"name": recording.name, "group": get_group(recording)} for row in rows]


def score(jump: Jump, flight: Flight) -> dict[str, float]:
    """Return the errors of a jump, and whether it is marked."""
    return {
        "take-off (ms)": 1000 * (jump.take_off - flight.take_off),
        "flight time (ms)": 1000 * (jump.flight_time - (flight.landing - flight.take_off)),
        "height (cm)": 100 * (jump.height - flight.height),
        "marked": float(bool(jump.doubt)),
    }


def get_group(recording: Recording) -> str:
    """Return the group in which a recording is reported, or "" if it may have unlabelled jumps."""
    activities = set(recording.activity.split(", "))
    if recording.name.startswith("prmd"):
        return "exercises"
    if "jumping" in activities:
        return "jumping"
    if activities <= GAITS:
        return "running" if "running" in activities else "walking and stairs"
    return ""


def check(recording: Recording, fps: float, feet: bool) -> list[dict]:
    """Film a recording, and compare its jumps with the true ones."""
    rng = np.random.default_rng(zlib.crc32(recording.name.encode()))
    recording = recording._replace(joints=recording.joints[: MAX_DURATION_S * FPS])
    return compare(recording, film(recording.joints, rng, fps, feet=feet))


def summarise(rows: list[dict]) -> str:
    """Tabulate the missed and the false jumps of each group, and the errors of the others."""
    errors = ["take-off (ms)", "flight time (ms)", "height (cm)"]
    counts = ["minutes", "missed", "marked", "false"]
    table = pd.DataFrame(rows).reindex(columns=["group", *counts, *errors]).set_index("group")
    groups = table.astype(float).groupby("group")
    totals = groups[counts].sum().assign(jumps=groups["missed"].count())
    found = table[errors].dropna()
    means = {"mean": found.mean(), "mean absolute": found.abs().mean()}
    means["median absolute"] = found.abs().median()
    return f"{totals.round(1)}\n\n{pd.DataFrame(means).round(1)}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("folder", type=Path)
    splits = ["training", "validation", "test"]
    parser.add_argument("--people", nargs="+", default=["training", "test"], choices=splits)
    parser.add_argument("--fps", type=float, default=FPS)
    parser.add_argument("--no-feet", action="store_true", help="detect no heels and toes")
    parser.add_argument("--every", type=int, default=1, help="take every n-th other recording")
    args = parser.parse_args()
    groups: dict[str, list[Recording]] = {}
    for split in args.people:
        for recording in read_recordings(args.folder, split):
            groups.setdefault(get_group(recording), []).append(recording)
    groups.pop("", None)
    recordings = groups.pop("jumping", [])
    recordings += [recording for group in groups.values() for recording in group[:: args.every]]
    with ProcessPoolExecutor() as pool:
        results = pool.map(partial(check, fps=args.fps, feet=not args.no_feet), recordings)
        print(summarise([row for rows in results for row in rows]))


if __name__ == "__main__":
    main()
