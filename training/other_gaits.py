"""Motions of the legs that motion capture lacks, for train_phases.py and for benchmarks.

Legs are hips, knees and ankles in m with y up, at 30 Hz, shape (T, 3, 2, 3).
"""

import numpy as np
from scipy.interpolate import CubicSpline
from scipy.ndimage import gaussian_filter1d
from true_steps import find_true_bouts

from flowpose.geometry.skeletons import LIMBS, WITH_FEET
from flowpose.geometry.vectors import norm, normalize
from flowpose.motion.phases import RATE_HZ, Phase

_UP = np.array([0.0, 1, 0])


def repeat_strides(joints: np.ndarray) -> list[np.ndarray]:
    """Make runs of 10 s that each repeat one stride. Most captured runs last only a second.

    The joints and the runs are WITH_FEET in m with y up, at 30 Hz, shape (T, 18, 3).
    """
    runs = []
    for bout in find_true_bouts(joints):
        for first, second, third in list(zip(bout, bout[1:], bout[2:], strict=False))[:4]:
            ends = np.array([first.strike, third.strike]) * RATE_HZ
            if not (np.isfinite(ends).all() and second.toe_off < first.strike):
                continue
            spline = CubicSpline(np.arange(len(joints)), joints)
            change = np.diff(spline(ends), axis=0)[0]
            travel = change[LIMBS[0, 0]].mean(0) * (1 - _UP)
            if norm(change - travel)[LIMBS[0]].max() < 0.15:
                strides, phase = np.divmod(np.arange(300)[:, None, None] / np.ptp(ends), 1)
                stride = spline(ends[0] + phase.ravel() * np.ptp(ends))
                runs.append(stride - phase * (change - travel) + strides * travel)
    return runs


def _place_knees(legs: np.ndarray, forward: np.ndarray, bone_m: float) -> np.ndarray:
    """Return the legs with knees that bend forward as far as hips and ankles demand."""
    hips, ankles = legs[:, 0], legs[:, 2]
    axis = normalize(ankles - hips)
    outward = normalize(
        forward + 0.3 * _UP - np.vecdot(forward + 0.3 * _UP, axis)[..., None] * axis
    )
    bulge = np.sqrt(np.maximum(bone_m**2 - norm(ankles - hips) ** 2 / 4, 0))[..., None]
    return np.stack([hips, (hips + ankles) / 2 + bulge * outward, ankles], axis=1)


def make_doll(rng: np.random.Generator) -> np.ndarray:
    """Make somebody who moves from footprint to footprint: a walk, steps on the spot, or lunges.

    Returns:
        WITH_FEET in m with y up, at 30 Hz. Only the legs are set, and they face +x.
    """
    n, kind = 2 * rng.integers(2, 12), rng.choice(["walk", "spot", "lunge"], p=[0.72, 0.13, 0.15])
    sides = np.arange(n) % 2
    limp = rng.uniform(0.6, 1.4, (2, 2)) ** (rng.random() < 0.4)
    durations = np.exp(rng.uniform(np.log(0.33), np.log(1.9))) * limp[0, sides]
    durations *= np.exp(rng.uniform(0, 0.15) * rng.standard_normal(n))
    lengths = rng.uniform(0.07, 0.75) * (limp[1] if rng.random() < 0.85 else np.array([0.7, 0]))
    way = np.array([[1, 0, 0]] * 6 + [[-1, 0, 0], [0, 0, 0.6], [0.5, 0.3, 0], [0.5, -0.3, 0]])
    strides = np.convolve(lengths[sides], [1, 1])[:n, None] * rng.choice(way)
    lift, dip = rng.uniform(0.005, 0.14), 0.0
    if kind == "spot":
        strides, lift = 0 * strides, rng.uniform(0.08, 0.45)
    elif kind == "lunge":
        durations, dip = rng.uniform(1, 2.2, 1).repeat(n), rng.uniform(0.26, 0.45)
        strides = np.tile([rng.uniform(1.2, 1.7), 0, 0], (n, 1))
        if rng.random() < 0.6:
            # Out and back, with one leg or with both in turn.
            sides = np.arange(n) // 2 % rng.integers(1, 3)
            strides = np.outer(np.resize([1, -1], n), rng.choice(way[5:8]) * rng.uniform(0.4, 0.9))
            dip *= rng.integers(2)

    strikes = rng.uniform(0, 1.5) + np.cumsum(durations)
    times = np.arange(round((strikes[-1] + rng.uniform(0.3, 1.5)) * RATE_HZ))[:, None] / RATE_HZ
    swings = durations * rng.uniform(0.4 if durations[0] > 0.9 else 0.62, 0.85 if dip else 0.98)
    phase = np.clip(1 + (times - strikes) / swings, 0, 1)
    progress = phase + rng.choice([0, 0.5, 1, 1]) * (np.sin(np.pi * phase / 2) ** 2 - phase)
    raised = lift * np.sin(np.pi * phase) ** rng.integers(1, 3)
    ahead = rng.uniform(-0.3, 0.8) * (kind == "spot")
    moves = progress[..., None] * strides + raised[..., None] * [ahead, 1, 0]
    ankles = np.stack([moves[:, sides == side].sum(1) for side in (0, 1)], axis=1)

    sigma = durations.mean() * RATE_HZ * rng.uniform(0.15, 0.5)
    root = gaussian_filter1d((progress @ strides) / 2, sigma, axis=0, mode="nearest")
    spread = gaussian_filter1d(norm(np.diff(ankles[..., ::2], axis=1)), 3, axis=0)
    # Upright, crouched, or so low that it is no gait.
    height = rng.uniform(*rng.choice([(0.76, 0.85), (0.6, 0.8), (0.25, 0.5)], p=[0.68, 0.25, 0.07]))
    is_low = gaussian_filter1d(1.0 * (raised.max(1, keepdims=True) < 1e-6), 4, axis=0)
    root += _UP * (height - rng.uniform(0, 0.2) * spread**2 * (dip == 0))
    root -= _UP * dip * is_low * spread / max(spread.max(), 0.1)
    apart = np.outer([1, -1], [0, 0, rng.uniform(0.07, 0.13)])
    legs = np.stack([root[:, None] + apart, ankles, ankles + apart * rng.uniform(0.5, 1.3)], axis=1)
    joints = np.zeros((len(times), len(WITH_FEET), 3))
    joints[:, LIMBS[0]] = _place_knees(legs, np.array([1.0, 0, 0]), 0.43)
    for name in ("heel", "toe"):
        joints[:, WITH_FEET.sides(name)] = legs[:, 2]
    return joints


def make_jumper(rng: np.random.Generator) -> np.ndarray:
    """Make the legs of somebody whose feet move together: jumping jacks, scissor jumps or hops."""
    jumps = (np.arange(300)[:, None, None] / RATE_HZ / rng.uniform(0.33, 0.9) - 1).clip(0)
    # Each jump is followed by a contact, in which the knees give way.
    flight = (jumps % 1 / rng.uniform(0.45, 1)).clip(max=1)
    spread = np.sin(np.pi / 2 * (jumps // 1 + flight)) ** 2
    lift = rng.uniform(0.02, 0.15) * np.sin(np.pi * flight) ** rng.integers(1, 3) * _UP
    sides = np.array([[1], [-1]])
    moves = (
        spread * sides * [0, 0, rng.uniform(0.12, 0.4)],
        (2 * spread - 1) * sides * [rng.uniform(0.1, 0.35), 0, 0],
        np.outer(rng.integers(2) * np.array([0, 1]), [rng.uniform(-0.3, 0.2), 0.25, 0]),
    )
    kind = rng.choice(len(moves), p=[0.5, 0.2, 0.3])
    hips = lift + sides * [0, 0, 0.1] + (kind == 2) * rng.uniform(0, 0.4) * jumps * [1, 0, 0]
    ankles = hips + moves[kind] - rng.uniform(0.74, 0.85) * _UP
    sink = gaussian_filter1d(1.0 * (flight == 1), 2, axis=0) * rng.uniform(0, 0.12)
    hips = hips - (sink + rng.uniform(0, 0.05) * spread * (kind == 0)) * _UP
    return _place_knees(np.stack([hips, hips, ankles], axis=1), np.array([1.0, 0, 0]), 0.43)


def make_cyclist(rng: np.random.Generator) -> np.ndarray:
    """Make the legs of somebody who pedals, upright or lying back, on the spot or on a road."""
    times = np.arange(300)[:, None] / RATE_HZ
    crank = 2 * np.pi * times * rng.uniform(0.4, 1.7) + [0, np.pi]
    radius, slope = rng.uniform(0.1, 0.2), rng.uniform(0.12, 0.5 if rng.random() < 0.7 else 1.6)
    centre = (rng.uniform(0.72, 0.84) - radius) * np.array([np.sin(slope), -np.cos(slope), 0])
    circle = np.stack([np.sin(crank), rng.uniform(0.8, 1.2) * np.cos(crank), 0 * crank], -1)
    hips = times[..., None] * [rng.integers(2) * rng.uniform(0, 5), 0, 0]
    hips = hips + np.outer([1, -1], [0, 0, 0.1])
    legs = np.stack([hips, hips, hips + centre + radius * circle], axis=1)
    return _place_knees(legs, np.array([1.0, 0, 0]), 0.43)


def change_gait(rng: np.random.Generator, legs: np.ndarray, gait: str) -> np.ndarray:
    """Change the legs of a walk or a run on a level floor, so that the feet keep their timing.

    `gait` is "shuffling", "on the spot", "step-to", "crouched" or "stiff knee".
    """
    right = gaussian_filter1d(legs[:, 0, 0] - legs[:, 0, 1], 8, axis=0)
    forward = normalize(np.cross(_UP, right))[:, None]
    bone_m = np.median(norm(np.diff(legs, axis=1)))
    root = legs[:, 0].mean(1, keepdims=True)
    ahead = np.vecdot(legs[:, 2] - root, forward)[..., None]
    legs = legs.copy()
    if gait in ("shuffling", "on the spot"):
        is_shuffling = gait == "shuffling"
        stride = rng.uniform(0.17, 0.6) if is_shuffling else rng.uniform(0, 0.08)
        lift = rng.uniform(0.1, 0.8) if is_shuffling else rng.uniform(0.7, 1.6)
        raised = (legs[:, 2, :, 1:2] - np.quantile(legs[:, 2, :, 1], 0.1)).clip(0)
        legs[:, 2] += (stride - 1) * ahead * forward + (lift - 1) * raised * _UP
        legs[:, 2] += (not is_shuffling) * rng.uniform(-0.3, 0.5) * raised * forward
        legs[:, 0] += (min(lift, 1) - 1) * (root - np.quantile(root, 0.8, axis=0)) * _UP
        path = gaussian_filter1d(root, 3, axis=0, mode="nearest")
        legs += (stride - 1) * (path - path[0])[:, None] * (1 - _UP)
    elif gait == "step-to":
        shift = rng.uniform(-1, 1) * ahead.std() * np.array([[1], [-1]])
        legs[:, 2] += (shift - 0.4 * ahead) * forward
        legs -= 0.4 * (root - root[0])[:, None] * (1 - _UP)
    elif gait == "crouched":
        legs[:, 0] -= rng.uniform(0.05, 0.16) * _UP
    legs = _place_knees(legs, forward, bone_m)
    if gait == "stiff knee":
        hip, _, ankle = legs[:, :, 0].swapaxes(0, 1)
        axis = normalize(ankle - hip + (ankle - legs[:, 2, 1])[:, 1:2].clip(0) * normalize(right))
        legs[:, 1:, 0] = hip[:, None] + bone_m * np.array([[1], [2]]) * axis[:, None]
    return legs


def is_level_gait(legs: np.ndarray, phases: np.ndarray) -> bool:
    """Tell whether `change_gait` suits a clip: mostly gait, with long steps on a level floor."""
    reach = norm(legs[:, 2, 0] - legs[:, 2, 1])
    is_level = np.ptp(legs[:, 0, 0, 1]) < 0.2
    return bool(is_level and np.mean(phases != Phase.NO_GAIT) > 0.6 and reach.std() > 0.1)
