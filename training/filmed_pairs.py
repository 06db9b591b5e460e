"""Right and wrong pairs of views, made of motion capture with the errors of a detector.

train_pairs.py learns from them, and benchmarks/check_pairs.py is tested on them.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np
from detector_errors import see_legs, wander
from scipy.interpolate import CubicSpline
from scipy.ndimage import gaussian_filter1d
from scipy.spatial.transform import Rotation
from true_steps import Recording

from flowpose.geometry.calibration import Calibration
from flowpose.geometry.skeletons import ANKLES, HIPS, LIMBS
from flowpose.geometry.vectors import norm, root_relative
from flowpose.motion.phases import RATE_HZ
from flowpose.pose.refinement.energy import Observations
from flowpose.views.view_pose import ViewPose, measure_bone_noise

RIGHT = "one take"
WRONG = (
    "different walkers",
    "two walks of one person",
    "different people, same activity",
    "one person, same activity",
    "parts of one take that share no moment",
)
# The shortest and the longest video, and the shortest overlap of a right pair.
_DURATIONS_S = 1.5, 8.0
_MIN_OVERLAP_S = 1.2
_RATES_HZ = (15, 20, 24, 25, 30, 30, 30)
# Standard deviations in m along x, y and z. They were set so that right pairs differ as much as
# MediaPipe's poses do in the real pairs of two takes with four and two cameras.
_BIAS_M = np.array([0.007, 0.007, 0.03])
_DRIFT_M = np.array([0.008, 0.008, 0.03])
_JITTER_M = 0.004
_DISTANCE_DRIFT = 0.015
# The errors of a joint are twice as large at this speed.
_BLUR_M_S = 2.0
# This share of the pairs has more exact estimates than a detector gives, as from markers.
_EXACT_SHARE = 0.2


class Pair(NamedTuple):
    """Two views. `offset` is the true one in s, and NaN for a wrong pair."""

    kind: str
    first: ViewPose
    other: ViewPose
    offset: float


def make_pairs(recordings: Sequence[Recording], seeds: range) -> Iterator[Pair]:
    """Yield a wrong and a right pair for each seed. The kinds of `WRONG` take turns.

    A right pair shows the first motion of the wrong pair before it. So both have the same
    activities. A kind is left out if the recordings do not have it.
    """
    usable = [each for each in recordings if len(each.joints) > _DURATIONS_S[0] * RATE_HZ]
    choices = {kind: found for kind in WRONG if (found := _list_partners(usable, kind))}
    for seed in seeds:
        rng, kind = np.random.default_rng(seed), list(choices)[seed % len(choices)]
        recording, partners = choices[kind][rng.integers(len(choices[kind]))]
        motions = recording.joints, partners[rng.integers(len(partners))].joints
        if kind == WRONG[-1]:
            motions = np.array_split(recording.joints, 2)
        yield Pair(kind, *_film_both(rng, [_cut(rng, each) for each in motions]), np.nan)

        take = _cut(rng, recording.joints)
        shared = round(_draw_log_uniform(rng, _MIN_OVERLAP_S * RATE_HZ, len(take)))
        shared = len(take) if rng.random() < 0.4 else shared
        start = rng.integers(len(take) - shared + 1)
        delay = rng.uniform(0, 1 / RATE_HZ)
        views = _film_both(rng, [take[: start + shared], take[start:]], delay)
        yield Pair(RIGHT, *views, start / RATE_HZ + delay)


def film(
    rng: np.random.Generator, joints: np.ndarray, azimuth_deg: float, noise: float, delay: float = 0
) -> ViewPose:
    """Return a motion as flowpose would find it in a video, with a guessed focal length.

    Args:
        joints: WITH_FEET in m with y up, at 30 Hz, shape (T, 18, 3).
        noise: A factor for the errors. 1 is typical of MediaPipe.
        delay: The time of the video's first frame in the motion, s.
    """
    joints = joints[:, :14] - joints[:, HIPS].mean((0, 1))
    distance = rng.uniform(2.5, 7) + norm(joints[:, HIPS]).max()
    angles = azimuth_deg, rng.uniform(-20, 5), rng.normal(0, 2)
    joints = joints @ Rotation.from_euler("YXZ", angles, degrees=True).as_matrix()
    confidence = np.ones((len(joints), 18))
    if rng.random() < noise - 0.4:
        legs = see_legs(rng, joints[:, LIMBS[0]], noise=0)
        joints[:, LIMBS[0]], confidence[:, ANKLES] = legs.joints, legs.confidence
    joints = joints * [1, -1, -1] + [*rng.normal(0, 0.3, 2), distance]
    errors = _draw_errors(rng, joints)

    own_time, rate = np.arange(len(joints)) / RATE_HZ, rng.choice(_RATES_HZ)
    time = np.arange(0, own_time[-1] - delay, 1 / rate)
    joints, errors, confidence = (
        CubicSpline(own_time, each)(time + delay) for each in (joints, errors, confidence)
    )
    detected = joints + noise * (errors * [1, 1, 0] + rng.normal(0, _JITTER_M, joints.shape))
    keypoints = detected[..., :2] / detected[..., 2:]
    distortion = 1 + min(noise, 1) * rng.normal(0, 0.04) * norm(keypoints)[..., None] ** 2
    zoom = np.exp(rng.normal(0, 0.2) * rng.integers(2))
    keypoints *= distortion * zoom

    # The refinement leaves errors of depth even in exact estimates.
    depth_noise = max(noise, rng.uniform(0.1, 0.5))
    flattening = 1 - min(noise, 1) * rng.uniform(-0.1, 0.25)
    depths = flattening * root_relative(joints)[..., 2] + depth_noise * errors[..., 2]
    drift = noise * _DISTANCE_DRIFT * wander(rng, (len(time), 1), 0.3)
    distances = joints[:, HIPS, 2].mean(1, keepdims=True) * (1 + drift) / zoom
    points = np.dstack([keypoints, np.ones(depths.shape)]) * (distances + depths)[..., None]
    first_depths = joints[..., 2] + noise * np.exp(rng.normal(-1, 0.5)) * errors[..., 2]
    no_flow = np.zeros_like(keypoints[1:])
    return ViewPose(
        np.pad(root_relative(points), ((0, 0), (0, 4), (0, 0)), constant_values=np.nan),
        points[:, HIPS].mean(1),
        confidence.clip(0, 1),
        np.ones(len(time), bool),
        Observations(time, keypoints, confidence[:, :14], no_flow, no_flow[..., 0], no_flow[:, 0]),
        Calibration((1, 1), np.eye(3)),
        measure_bone_noise(keypoints / zoom, first_depths),
    )


def _draw_errors(rng: np.random.Generator, joints: np.ndarray) -> np.ndarray:
    """Draw errors in m for joints in the axes of a camera, shape (T, 14, 3)."""
    shape, postures = joints.shape, root_relative(joints).reshape(len(joints), -1)
    fast, slow = wander(rng, shape, 0.05), wander(rng, shape, rng.uniform(0.15, 0.5))
    # A detector makes the same mistake whenever it sees the same posture.
    phases = postures @ rng.normal(0, 1.5, (postures.shape[1],) * 2)
    repeated = np.sin(phases + rng.uniform(0, 2 * np.pi, postures.shape[1])).reshape(shape)
    speed = gaussian_filter1d(norm(np.gradient(joints, 1 / RATE_HZ, axis=0)), 2, axis=0)
    # Some joints are much worse than others, and at some times, as when they are hidden.
    sizes = np.exp(rng.normal(0, 0.3, shape[1]) + 0.5 * wander(rng, shape[:2], 0.2))
    sizes *= 1 + speed / _BLUR_M_S
    sizes[:, HIPS] *= 0.6
    drift = sizes[..., None] * (0.5 * fast + 0.6 * slow + 0.9 * repeated)
    return _DRIFT_M * drift + rng.normal(0, _BIAS_M, shape[1:])


def _film_both(
    rng: np.random.Generator, motions: Sequence[np.ndarray], delay: float = 0
) -> tuple[ViewPose, ViewPose]:
    """Film two motions with cameras that are 30 to 180 degrees apart, and give them one size."""
    is_exact = rng.random() < _EXACT_SHARE
    noise = _draw_log_uniform(rng, 0.02, 0.5) if is_exact else np.exp(rng.normal(0, 0.25))
    noises = noise * np.exp(rng.normal(0, 0.15, 2))
    azimuth, angle = rng.uniform(0, 360), rng.choice([-1, 1]) * rng.uniform(30, 180)
    first = film(rng, motions[0], azimuth, noises[0])
    return first, film(rng, motions[1], azimuth + angle, noises[1], delay).scale_to(first)


def _list_partners(
    recordings: Sequence[Recording], kind: str
) -> list[tuple[Recording, list[Recording]]]:
    """List each recording that has partners for a kind of wrong pair, with these partners."""
    if kind == WRONG[-1]:
        return [(r, [r]) for r in recordings if len(r.joints) > 2 * _DURATIONS_S[0] * RATE_HZ + 2]
    by_activity = defaultdict(list)
    for each in recordings:
        if each.activity and (each.activity == "walking") == ("walk" in kind):
            by_activity[each.activity.split(", done")[0]].append(each)
    found = [
        (one, [each for each in group if _is_partner(one, each, "one person" in kind)])
        for group in by_activity.values()
        for one in group
    ]
    return [(one, partners) for one, partners in found if partners]


def _is_partner(one: Recording, other: Recording, of_one_person: bool) -> bool:
    """Whether two recordings differ, and are of one person or of two. Names begin with people."""
    is_one_person = one.name.split("_")[0] == other.name.split("_")[0]
    return one is not other and is_one_person == of_one_person


def _cut(rng: np.random.Generator, joints: np.ndarray) -> np.ndarray:
    """Cut a random piece out of a motion."""
    length = min(round(_draw_log_uniform(rng, *_DURATIONS_S) * RATE_HZ), len(joints))
    start = rng.integers(len(joints) - length + 1)
    return joints[start : start + length]


def _draw_log_uniform(rng: np.random.Generator, low: float, high: float) -> float:
    return float(np.exp(rng.uniform(np.log(low), np.log(high))))
