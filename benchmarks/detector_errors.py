"""Simulate the errors that a person's legs still have after pose detection and refinement.

The benchmarks add these errors to motion capture, to test later steps against a known truth. The
camera looks along -z, so x and y lie in the image plane, and z is the depth. In all arrays, the
right leg comes first.
"""

import numpy as np
from scipy.ndimage import gaussian_filter1d
from scipy.signal import find_peaks

from flowpose.geometry.vectors import norm

RATE_HZ = 30
# Standard deviations in metres along x, y and z. The drift was measured between the refined pose
# and the markers in the clip "stool" of configs/evidence.yaml. The bias is a typical value.
BIAS_M = np.array([0.03, 0.03, 0.05])
DRIFT_M = np.array([0.014, 0.022, 0.027])
JITTER_M = 0.003
# The drift of the whole person. It is largest in depth, which is the hardest to estimate.
_PATH_DRIFT_M = np.array([0.006, 0.008, 0.04])
# Errors are relative to the middle of the hips, so the hips have only this fraction of them.
_HIP_ERROR_FRACTION = 0.2
# Joints overlap if they are about this near to each other in the image.
_OVERLAP_M = 0.13
# The legs are behind each other if their hips are nearer than this in the image.
_SIDE_VIEW_M = 0.14

# The fraction of the clips that get each fault. Exchanged names are left/right swaps.
FAULTS = {
    "feet drawn together": 0.5,
    "legs drawn together": 0.15,
    "names exchanged at crossings": 0.35,
    "front leg always has one name": 0.05,
    "names exchanged for a moment": 0.15,
    "hidden leg": 0.25,
    "outliers": 0.2,
}


def wander(rng: np.random.Generator, shape: tuple[int, ...], sigma_s: float) -> np.ndarray:
    """Sample a slow random drift: Gaussian white noise that is smoothed over time.

    Args:
        rng: The random generator for the noise.
        shape: The shape of the result. The first axis is time, at 30 Hz.
        sigma_s: The standard deviation of the Gaussian filter in seconds.

    Returns:
        The drift, scaled to a variance of about 1.
    """
    sigma = sigma_s * RATE_HZ
    noise = gaussian_filter1d(rng.standard_normal(shape), sigma, axis=0, truncate=3, mode="reflect")
    return noise * np.sqrt(2 * np.sqrt(np.pi) * sigma)


def see_legs(rng: np.random.Generator, legs: np.ndarray) -> np.ndarray:
    """Add the typical errors of an estimated 3D pose to exact leg joints.

    Each of the `FAULTS`, such as a left/right swap or a hidden leg, happens by chance. Every clip
    also gets a bias, a slow drift, jitter, a wrong scale in depth, and an error in the person's
    path.

    Args:
        rng: The random generator for all errors.
        legs: The true joints at 30 Hz in metres, shape (T, 3, 2, 3). The axes are the frame; hip,
            knee and ankle; right and left; and x, y and z, where z is the depth.

    Returns:
        The joints with errors, in the same form.
    """
    faults = {name for name, share in FAULTS.items() if rng.random() < share}
    n_frames = len(legs)
    hips = legs[:, 0].mean(1)[:, None, None]
    joints = legs - hips
    # From the right leg to the left one, for knees and ankles.
    gap = (joints[:, 1:, 1] - joints[:, 1:, 0])[:, :, None]
    overlap = np.exp(-((norm(gap[..., :2]) / _OVERLAP_M) ** 2))
    is_far = gaussian_filter1d(np.sign(gap[:, 1, :, 2]) * [1, -1], 3, axis=0) / 2 + 0.5

    toward_other = gap * [[1], [-1]] * [1, 1, rng.uniform(0, 0.5)]
    if "feet drawn together" in faults:
        share = 0.5 + rng.uniform(0, 1) * (is_far - 0.5)
        joints[:, 1:] += (rng.uniform(0.3, 1) * overlap * share[:, None])[..., None] * toward_other
    elif "legs drawn together" in faults:
        joints[:, 1:] += rng.uniform(0.05, 0.28) * toward_other
    if "hidden leg" in faults:
        # The detector puts a hidden leg where it has recently been, or onto the other leg.
        seconds = (0.2, 1.0) if rng.random() < 0.8 else (1.0, 8.0)
        hidden = is_far * _during(rng, n_frames, per_s=0.15, seconds=seconds)[:, None]
        guess = gaussian_filter1d(joints[:, 1:], 12, axis=0) + 0.04 * wander(rng, gap.shape, 0.15)
        guess += rng.uniform(0, 0.8) * (joints[:, 1:, ::-1] - guess) * [1, 1, 0]
        # The detector's guess is often better than its confidence suggests.
        share = min(rng.uniform(0, 1.6), 1)
        joints[:, 1:] += share * hidden[:, None, :, None] * (guess - joints[:, 1:])
    if "outliers" in faults:
        bumps = _during(rng, n_frames, per_s=0.3, seconds=(0.03, 0.13))[:, None]
        joints[:, 2, rng.integers(2)] += bumps * 0.1 * wander(rng, (n_frames, 3), 0.5)

    exchange = _exchange_names(rng, joints, faults)
    axes = [1, 1, rng.integers(2)]
    joints[:, 1:] += exchange[:, None, None, None] * axes * (joints[:, 1:, ::-1] - joints[:, 1:])

    errors = DRIFT_M * wander(rng, joints.shape, rng.uniform(0.08, 0.3))
    errors += rng.normal(0, BIAS_M, joints.shape[1:]) + rng.normal(0, JITTER_M, joints.shape)
    errors[:, 0] *= _HIP_ERROR_FRACTION
    # Lifting flattens a pose in depth, and a wrong focal length stretches the path.
    joints[..., 2] *= 1 - rng.uniform(-0.1, 0.35)
    hips[..., 2] += (hips[..., 2] - hips[0, ..., 2]) * rng.normal(0, 0.12)
    hips += _PATH_DRIFT_M * wander(rng, hips.shape, rng.uniform(0.2, 0.5))
    return hips + joints + errors


def _during(
    rng: np.random.Generator, n_frames: int, per_s: float, seconds: tuple[float, float]
) -> np.ndarray:
    """Sample a mask over time that is 1 during random intervals and 0 elsewhere, with soft edges.

    Args:
        rng: The random generator for the intervals.
        n_frames: The length of the mask, at 30 Hz.
        per_s: The rate of the intervals. There is always one, and on average `per_s / 2` more per
            second.
        seconds: The shortest and the longest duration of an interval.
    """
    mask = np.zeros(n_frames)
    for start in rng.integers(n_frames, size=1 + rng.poisson(per_s * n_frames / RATE_HZ / 2)):
        mask[start : start + max(round(rng.uniform(*seconds) * RATE_HZ), 1)] = 1
    return gaussian_filter1d(mask, 1.0)


def _exchange_names(rng: np.random.Generator, joints: np.ndarray, faults: set[str]) -> np.ndarray:
    """Sample when a simulated detector swaps the left and the right leg.

    Args:
        rng: The random generator for the times of the swaps.
        joints: The hips, knees and ankles of both legs in metres, shape (T, 3, 2, 3).
        faults: The keys of `FAULTS` that happen in this clip.

    Returns:
        How far each leg has moved to the place of the other one, from 0 to 1, shape (T,).
    """
    lead = joints[:, :, 0, 0] - joints[:, :, 1, 0]
    exchange = np.zeros(len(joints))
    if "names exchanged at crossings" in faults:
        distance = np.abs(lead[:, 1:].mean(1))
        crossings, _ = find_peaks(-distance, height=-_OVERLAP_M / 2, prominence=0.03)
        is_exchanged, chance = False, rng.uniform(0.05, 0.3)
        for frame in crossings[np.abs(lead[crossings, 0]) < _SIDE_VIEW_M]:
            # The change comes a little before or after the legs meet, and seldom lasts long.
            is_exchanged = rng.random() < (0.4 if is_exchanged else chance)
            exchange[max(frame + rng.integers(-2, 5), 0) :] = is_exchanged
    elif "front leg always has one name" in faults:
        is_ahead = rng.choice([-1, 1]) * lead[:, 1:].mean(1) > 0
        stretch = _during(rng, len(joints), per_s=0, seconds=(1, 5))
        exchange = stretch * is_ahead * (np.abs(lead[:, 0]) < _SIDE_VIEW_M)
    if "names exchanged for a moment" in faults:
        exchange = np.abs(exchange - _during(rng, len(joints), per_s=0.2, seconds=(0.05, 0.25)))
    return gaussian_filter1d(exchange, rng.uniform(0.3, 2))
