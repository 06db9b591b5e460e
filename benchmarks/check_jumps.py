"""How exact the flight times and heights of jumps are, in filmed motion capture.

    python benchmarks/check_jumps.py FOLDER [--write]

FOLDER has motion capture like resources/mocap/feet. Each recording is filmed from a random side,
gets the errors of a detector, and is lifted and refined. The first jump of each is filmed again
with each fault: a gap, a cut, and slow motion. docs/motion.md has the results.
"""

import argparse
import sys
import zlib
from concurrent.futures import ProcessPoolExecutor
from dataclasses import replace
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

sys.path.extend(str(Path(__file__).parents[1] / folder) for folder in ("tests/helpers", "docs"))

from detector_errors import wander
from estimate_noise import MEDIAPIPE_LIKE
from pages import ROOT, make_table, replace_part
from true_steps import Recording, read_recordings

from flowpose.arrays import Points2D, Points3D
from flowpose.geometry.camera import PinholeCamera, solve_translation
from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.geometry.interpolation import resample_cubic, resample_linear
from flowpose.geometry.skeletons import ANKLE_OF, ANKLES, HIPS, WITH_FEET
from flowpose.geometry.vectors import norm, normalize
from flowpose.motion.jumps import Jump
from flowpose.motion.measures import Motion, measure_motion
from flowpose.motion.tables import compute_totals
from flowpose.pose.comparison import PoseComparison, compare_poses
from flowpose.pose.refinement.initialisation import compute_height_scale
from flowpose.settings import PoseSettings
from flowpose.stages.refine_pose import refine_pose
from flowpose.types.first_estimate import FirstEstimate
from flowpose.types.flow import TRACK_STEPS, JointFlow
from flowpose.types.pose import Keypoints, Pose

LOWER_LEG = "knee", "ankle", "heel", "toe"
FOCAL_LENGTH_PX = 1000
# The camera is this far from the nearest place of the person, and looks down by up to this angle.
DISTANCE_M = 4
MAX_PITCH_DEG = 20
# The errors of the detector drift like white noise that is smoothed by this much.
DRIFT_SIGMA_S = 0.3
# The flow is off by this fraction of its length, and by so many px. It loses faster joints.
FLOW_ERROR_FRACTION, FLOW_ERROR_PX = 0.1, 0.3
MAX_FLOW_PX = 25
# A detected foot points by only this fraction of its true plantarflexion.
POINTING_FRACTION = 0.25
# A foot is in the air if it is this high. The toes are rigid, and rise while the real ones push.
AIRBORNE_M = 0.02
# Feet within this height are on the same floor. A rigid toe dips into it in a crouch.
SAME_FLOOR_M = 0.04
# A foot that is so much higher than the other one bears no weight.
ONE_FOOT_M = 0.03
# A true jump has at least this flight time, which is a height of 5 cm.
MIN_FLIGHT_S = 0.2
# Its hips fall with at least this acceleration in m/s².
MIN_GRAVITY = 0.7 * g
# Recordings are cut to this length, to save time.
MAX_DURATION_S = 8
# Of the runs, the walks and the exercises, at least so many each are taken.
N_OTHERS = 100
# A true flight has sharp ends if the feet cover the next AIRBORNE_M within this time.
SHARP_S = 0.03
# With a fault, this much is filmed before and after the flight.
MARGIN_S = 1.2
# A gap lasts between these times. A cut leaves at least the first of them of the flight.
GAP_S = 0.1, 1.0
SLOWDOWNS = 2, 3, 4, 6, 8
FAULTS = {
    "gap": "a jump with a gap",
    "cut": "a jump that is cut off",
    "slow": "a slowed jump",
    "slow cut": "a slowed jump that is cut off",
}


def film(
    joints: Points3D,
    rng: np.random.Generator,
    fps: float = FPS,
    *,
    feet: bool = True,
    gap: tuple[float, float] = (0, 0),
) -> PoseComparison:
    """Film WITH_FEET in m at 30 Hz, add the errors of a detector, and refine the pose.

    The detector loses the person between the times of `gap`, in s.
    """
    captured = np.arange(len(joints)) / FPS
    time = np.arange(0, captured[-1], 1 / fps)
    height = 1 / compute_height_scale(joints[:, :14], 1)
    joints = resample_cubic(flatten_feet(joints) - joints[:, HIPS].mean((0, 1)), captured, time)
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
    is_lost = (time > gap[0]) & (time < gap[1])
    errors[is_lost], confidence[is_lost] = np.nan, 0
    detected = np.dstack([pixels + errors, confidence])
    keypoints = Keypoints(
        detected[:, :14, :2], confidence[:, :14], detected[:, 14:] if feet else None
    )
    relative = joints[:, :14] - root[:, None]
    relative += draw_errors(relative.shape, noise.drift_m, noise.jitter_m)
    root = solve_translation(relative, keypoints.joints_2d, keypoints.confidence, camera)
    relative, root = (resample_linear(x[~is_lost], time[~is_lost], time) for x in (relative, root))
    missing = tuple(np.flatnonzero(is_lost).tolist())
    projected = camera.project(relative + root[:, None])
    estimate = Pose(relative, root, projected, missing, needs_lifting=True)
    flow = see_flow(pixels[:, :14], keypoints.joints_2d, rng)
    first = FirstEstimate(header, estimate, keypoints, flow)
    return compare_poses(estimate, refine_pose(first, PoseSettings(), height=height).pose, header)


def flatten_feet(joints: Points3D) -> Points3D:
    """Turn the feet of WITH_FEET back toward a right angle with the shank, as detectors do."""
    joints = joints.copy()
    for knee, ankle, heel, toe in np.transpose([WITH_FEET.sides(name) for name in LOWER_LEG]):
        shank = normalize(joints[:, knee] - joints[:, ankle])
        foot = normalize(joints[:, toe] - joints[:, heel])
        plantarflexion = np.arcsin(np.clip(-np.vecdot(foot, shank), 0, 1))
        angle = (1 - POINTING_FRACTION) * plantarflexion
        rotation = Rotation.from_rotvec(angle[:, None] * normalize(np.cross(foot, shank)))
        for end in (heel, toe):
            joints[:, end] = joints[:, ankle] + rotation.apply(joints[:, end] - joints[:, ankle])
    return joints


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
    is_sharp: bool  # False if a foot creeps up or down, so that the true times are uncertain


def find_true_flights(joints: Points3D) -> list[Flight]:
    """Find when both feet are in the air, in exact WITH_FEET in m at 30 Hz.

    The floor is the usual height of the lowest heel or toe, on the level on which the person is
    when the hips are lowest. That is before and after each peak, since a jump may lead onto a box.
    """
    captured = np.arange(len(joints)) / FPS
    time = np.arange(0, captured[-1], 0.001)
    heights = resample_cubic(joints[..., 1], captured, time)
    hips, lowest = heights[:, HIPS].mean(1), heights[:, 14:].min(1)
    left_is_higher = np.diff(heights[:, ANKLES])[:, 0]
    flights = []
    peaks = find_peaks(hips, prominence=0.02)[0]
    valleys = [a + hips[a:b].argmin() for a, b in pairwise([0, *peaks, len(time)])]
    for peak, (first, last) in zip(peaks, pairwise(valleys), strict=True):
        before, after = (
            np.median(lowest[np.abs(lowest - lowest[valley]) < SAME_FLOOR_M])
            for valley in (first, last)
        )
        if lowest[peak] < max(before, after) + 1.5 * AIRBORNE_M:
            continue
        rise = peak - np.argmax(lowest[: peak + 1][::-1] < before + AIRBORNE_M)
        fall = peak + np.argmax(lowest[peak:] < after + AIRBORNE_M)
        if not rise < peak < fall:
            continue
        start, end = time[[rise, fall]]
        during = (time >= start) & (time <= end)
        gravity = -2 * np.polyfit(time[during] - time[peak], hips[during], 2)[0]
        sides = left_is_higher[[first, last]]
        is_step = sides.prod() < 0 and np.abs(sides).min() > ONE_FOOT_M
        is_cut = first == 0 or last == len(time) - 1
        is_jump = end - start >= MIN_FLIGHT_S and gravity > MIN_GRAVITY and not is_cut
        kind = "step" if is_step else "jump" if is_jump else "unclear"
        lifts = np.interp([start + SHARP_S, end - SHARP_S], time, lowest) - lowest[[rise, fall]]
        height = hips[peak] - hips[during][0]
        flights.append(Flight(start, end, height, kind, bool(lifts.min() > AIRBORNE_M)))
    return flights


def compare(flights: list[Flight], motion: Motion, start: float, slowdown: int) -> list[dict]:
    """Return a row for each true jump and for each false one.

    The video begins at the time `start` of the flights, in s, and is slowed `slowdown` times.
    """
    is_flagged = bool(compute_totals(motion)["jumps uncertain"])
    jumps = [
        replace(j, take_off=start + j.take_off / slowdown, landing=start + j.landing / slowdown)
        for j in motion.jumps
    ]
    rows: list[dict] = []
    for flight in flights:
        matches = [j for j in jumps if j.take_off < flight.landing and j.landing > flight.take_off]
        # Where the truth is unclear, a jump is neither missed nor false.
        if flight.kind != "step":
            jumps = [jump for jump in jumps if jump not in matches]
        if flight.kind == "jump":
            row = {
                "jumps": 1,
                "missed": not matches,
                "missed, not flagged": not (matches or is_flagged),
            }
            rows.append(row | (score(matches[0], flight) if matches else {}))
    return rows + [{"false": 1}] * len(jumps)


def score(jump: Jump, flight: Flight) -> dict[str, float]:
    """Return the errors of a jump."""
    return {
        "take-off (ms)": 1000 * (jump.take_off - flight.take_off),
        "flight time (ms)": 1000 * (jump.flight_time - (flight.landing - flight.take_off)),
        "height (cm)": 100 * (jump.height - flight.height),
        "sharp": flight.is_sharp,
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


def check(recording: Recording, fault: str | None, fps: float, feet: bool) -> list[dict]:
    """Film a recording. Return the rows of `compare`, and one for the whole recording."""
    rng = np.random.default_rng(zlib.crc32(recording.name.encode()))
    joints = recording.joints[: MAX_DURATION_S * FPS]
    flights, time = find_true_flights(joints), np.arange(len(joints)) / FPS
    start, end, gap, slowdown = 0, time[-1], (0, 0), 1
    if fault:
        jump = next((flight for flight in flights if flight.kind == "jump"), None)
        if jump is None:
            return []
        start, end, gap, slowdown = draw_fault(fault, jump, time[-1], rng)
        flights = [f if f is jump else f._replace(kind="unclear") for f in flights]
        joints = resample_cubic(joints, time, np.arange(start, end, 1 / FPS / slowdown))
    motion = measure_motion(film(joints, rng, fps, feet=feet, gap=gap))
    whole = {
        "recordings": 1,
        "flagged": compute_totals(motion)["jumps uncertain"],
        "taken for slow motion": motion.slowdown > 1,
    }
    rows = [whole, *compare(flights, motion, start, slowdown)]
    return [row | {"group": FAULTS[fault] if fault else get_group(recording)} for row in rows]


def draw_fault(
    fault: str, jump: Flight, duration: float, rng: np.random.Generator
) -> tuple[float, float, tuple[float, float], int]:
    """Return the start and end of a video in s, a gap in s after its start, and its slowdown."""
    start, end = max(jump.take_off - MARGIN_S, 0), min(jump.landing + MARGIN_S, duration)
    slowdown = int(rng.choice(SLOWDOWNS)) if "slow" in fault else 1
    if fault == "slow":
        return start, end, (0, 0), slowdown
    if fault == "gap":
        length = rng.uniform(*GAP_S)
        lost = rng.uniform(jump.take_off, jump.landing) - rng.uniform(0, length) - start
        return start, end, (max(lost, GAP_S[0]), min(lost + length, end - start - GAP_S[0])), 1
    cut = rng.uniform(0, jump.landing - jump.take_off - GAP_S[0])
    if rng.random() < 0.5:
        return jump.take_off + cut, end, (0, 0), slowdown
    return start, jump.landing - cut, (0, 0), slowdown


def summarise(rows: list[dict]) -> str:
    """Tabulate the counts of each group, and the errors of the jumps without a fault."""
    errors = ["take-off (ms)", "flight time (ms)", "height (cm)"]
    counts = ["recordings", "flagged", "taken for slow motion"]
    counts += ["jumps", "missed", "missed, not flagged", "false"]
    table = pd.DataFrame(rows).reindex(columns=["group", "sharp", *counts, *errors])
    table = table.set_index("group").astype(float)
    totals = table.groupby("group", sort=False)[counts].sum().astype(int)
    found = table.loc[["jumping"]].dropna(subset=errors)
    sharp = found[found["sharp"] == 1]
    statistics = {
        f"mean error of {len(found)} jumps": found[errors].mean(),
        "their RMS error": (found[errors] ** 2).mean() ** 0.5,
        f"RMS error of the {len(sharp)} with a sharp truth": (sharp[errors] ** 2).mean() ** 0.5,
    }
    lines = ([name, *(f"{value:.1f}" for value in row)] for name, row in statistics.items())
    numbers = ([str(group), *map(str, row)] for group, row in totals.iterrows())
    return f"{make_table(['', *errors], lines)}\n\n{make_table(['', *counts], numbers)}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("folder", type=Path)
    parser.add_argument("--fps", type=float, default=FPS)
    parser.add_argument("--no-feet", action="store_true", help="detect no heels and toes")
    parser.add_argument("--write", action="store_true", help="put the tables into the docs")
    args = parser.parse_args()
    groups: dict[str, list[Recording]] = {}
    for split in ("training", "validation", "test"):
        for recording in read_recordings(args.folder, split):
            groups.setdefault(get_group(recording), []).append(recording)
    groups.pop("", None)
    jumping = groups.pop("jumping")
    cases = [(recording, fault) for fault in (None, *FAULTS) for recording in jumping]
    for group in groups.values():
        cases += [(recording, None) for recording in group[:: len(group) // N_OTHERS or 1]]
    check_case = partial(check, fps=args.fps, feet=not args.no_feet)
    with ProcessPoolExecutor() as pool:
        results = pool.map(check_case, *zip(*cases, strict=True))
        text = summarise([row for rows in results for row in rows])
    print(text)
    if args.write:
        page = ROOT / "docs" / "motion.md"
        text += "\n\n`make results-jumps` writes these tables. Add `MOCAP=<folder>`."
        page.write_text(replace_part(page.read_text(), "make results-jumps: errors", text))


if __name__ == "__main__":
    main()
