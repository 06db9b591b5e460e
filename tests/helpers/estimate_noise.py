"""Synthetic sequences with the errors that real estimates have, and with ground truth.

A doll moves along sinusoids. Its pose and 2D keypoints are the ground truth with noise like that of
MediaPipe or METRO. In some frames they also have faults, for example left and right swapped. The
flow is exact. There are no images. A sequence takes milliseconds:

    for seed in range(1000):
        sequence = noisy_sequence(seed, METRO_LIKE, Rates(swap_all=0.02))

The noise depends on the seed, but not on the rates of faults. So sequences with and without faults
can be compared.
"""

from dataclasses import dataclass
from functools import lru_cache
from itertools import pairwise

import doll_body as body
import numpy as np
from flow_of_strips import StripFlow
from jaxtyping import Bool, Float

from flowpose.geometry.camera import PinholeCamera, solve_translation
from flowpose.geometry.skeletons import HIPS, LIMB_GROUPS, METRO_14, MIRRORED
from flowpose.types.pose import Keypoints, Pose

N_FRAMES = 16
FPS = 10
SIDE = 96  # width and height of the frames, px
_PERSON_PX = 64.0
_STEP = body.FPS // FPS
# The joints of the limbs that may be outliers.
LIMBS = tuple(
    tuple(METRO_14.index[f"{side}_{joint}"] for joint in joints)
    for side in "lr"
    for joints in (("knee", "ankle"), ("elbow", "wrist"))
)


@dataclass(frozen=True)
class Noise:
    """Errors that estimates have in every frame, mostly as standard deviations.

    Attributes:
        drift_m: errors of 3D joints that are constant or change slowly, x, y, z, m.
        jitter_m: errors of 3D joints that are independent in each frame, x, y, z, m.
        bones: errors of the lengths of bones, in their logarithm; the same for left and right.
        legs: mean error of the lengths of the legs, in their logarithm.
        drift_2d, jitter_2d: the same errors of the 2D keypoints, as fractions of the person's
            height.
        one_network: whether one network estimates both the pose and the 2D keypoints, like
            MediaPipe. Then both have the same faults. Otherwise, like METRO and DCPose, their
            faults are independent.
    """

    drift_m: tuple[float, float, float]
    jitter_m: tuple[float, float, float]
    bones: float
    legs: float
    drift_2d: float
    jitter_2d: float
    one_network: bool


MEDIAPIPE_LIKE = Noise((0.03, 0.03, 0.07), (0.006, 0.006, 0.02), 0.06, 0.15, 0.012, 0.006, True)
METRO_LIKE = Noise((0.018, 0.018, 0.05), (0.005, 0.005, 0.012), 0.03, 0.0, 0.003, 0.006, False)


@dataclass(frozen=True)
class Rates:
    """How often faults happen: the probability in each frame that one begins there.

    Attributes:
        swap_all, swap_legs, swap_shins, swap_arms: left and right are swapped for one to four
            frames: everywhere, in hips and legs, only below the hips, or in the arms. This affects
            less than a third of the frames.
        outlier: one forearm or shank is detected at a wrong position for one or two frames. The
            probability is that of each of the four.
        missing: the person is not found in one or two frames, but always in the first and last one.
    """

    swap_all: float = 0.0
    swap_legs: float = 0.0
    swap_shins: float = 0.0
    swap_arms: float = 0.0
    outlier: float = 0.0
    missing: float = 0.0


@dataclass(frozen=True)
class Faults:
    """The faults of a sequence.

    Attributes:
        detections_swapped: frames in which each of `LIMB_GROUPS` of the 2D keypoints has left and
            right swapped.
        pose_swapped: the same for the 3D pose.
        outliers: 2D keypoints at a wrong position. Joints have their indices from before the swap.
        missed: frames in which the person was not found. The pose is interpolated there.
    """

    detections_swapped: Bool[np.ndarray, "T 3"]
    pose_swapped: Bool[np.ndarray, "T 3"]
    outliers: Bool[np.ndarray, "T 14"]
    missed: Bool[np.ndarray, "T"]


@dataclass(frozen=True)
class NoisySequence:
    """Estimates of a sequence, with their faults.

    Attributes:
        pose: the estimated pose.
        keypoints: the estimated 2D keypoints.
        flow: exact flow from each frame to the next, px. Where a limb covers a joint, it is the
            motion of that limb.
        camera: that takes the frames.
        truth: the joints in front of it, m.
        faults: the faults of pose and keypoints.
    """

    pose: Pose
    keypoints: Keypoints
    flow: StripFlow
    camera: PinholeCamera
    truth: Float[np.ndarray, "T 14 3"]
    faults: Faults


def noisy_sequence(seed: int, noise: Noise, rates: Rates) -> NoisySequence:
    """Generate 16 frames of 96 x 96 px, 0.1 s apart, with a person about 64 px high."""
    noise_rng, fault_rng = (np.random.default_rng([seed, kind]) for kind in (1, 2))
    joints, pixels, flow, camera = _moving_doll(seed)
    truth, true_2d = joints[:, body.METRO_14], pixels[:, body.METRO_14]
    faults = _draw_faults(fault_rng, noise, rates)
    points, confidence = _draw_detections(true_2d, noise, faults, noise_rng, fault_rng)
    relative = truth - truth[:, HIPS].mean(1, keepdims=True)
    estimate = _swap_sides(_add_pose_noise(relative, noise, noise_rng), faults.pose_swapped)
    estimate = _interpolate(estimate, faults.missed)
    points[faults.missed], confidence[faults.missed] = np.nan, 0
    root_translation = solve_translation(estimate, points, confidence, camera)
    root_translation = _interpolate(root_translation, faults.missed)
    pose = Pose(
        estimate,
        root_translation,
        camera.project(estimate + root_translation[:, None]),
        tuple(np.flatnonzero(faults.missed).tolist()),
    )
    return NoisySequence(pose, Keypoints(points, confidence), flow, camera, truth, faults)


@lru_cache(maxsize=1)
def _moving_doll(
    seed: int,
) -> tuple[Float[np.ndarray, "T 32 3"], Float[np.ndarray, "T 32 2"], StripFlow, PinholeCamera]:
    """The 32 joints in camera coordinates, m, and in the frames, px, the flow, and the camera.

    The last result is cached, for sequences with the same seed but other noise and faults.
    """
    rng = np.random.default_rng([seed, 0])
    walks = rng.random() < 0.6
    upper, fore = rng.uniform(0, 1.2, 2), rng.uniform(0, 1, 2)
    motion = body.Motion(
        heading=rng.uniform(-np.pi, np.pi),
        speed=rng.uniform(0.3, 1.2) if walks else 0.0,
        cadence=rng.uniform(0.6, 1.1),
        stride=rng.uniform(0.2, 0.45) if walks else rng.uniform(0.02, 0.15),
        sway=rng.uniform(0.15, 0.5),
        arms=(upper[0], upper[0] + fore[0], upper[1], upper[1] + fore[1]),
    )
    camera = body.CAMERAS["S9"]
    joints = camera.to_camera(motion.joints_world(N_FRAMES * _STEP)[::_STEP])
    pixels = camera.to_pixels(joints)
    low, high = pixels.min((0, 1)), pixels.max((0, 1))
    heights = np.ptp(pixels[..., 1], axis=1)
    scale = min(_PERSON_PX / np.median(heights), 0.9 * SIDE / (high - low).max())
    pixels, centre = (
        (points - (low + high) / 2) * scale + SIDE / 2 for points in (pixels, camera.centre_px)
    )
    px_per_m = scale * camera.focal_px.mean() / joints[..., 2]
    flow = StripFlow(pixels, joints[..., 2], px_per_m, SIDE)
    ones = np.ones((N_FRAMES, 1))
    return joints, pixels, flow, PinholeCamera(ones * scale * camera.focal_px, ones * centre)


def _draw_faults(rng: np.random.Generator, noise: Noise, rates: Rates) -> Faults:
    def swapped() -> Bool[np.ndarray, "T 3"]:
        while True:
            swaps = np.zeros((N_FRAMES, len(LIMB_GROUPS)), bool)
            swaps |= _draw_runs(rng, rates.swap_all, 4)[:, None]
            swaps[:, :2] |= _draw_runs(rng, rates.swap_legs, 4)[:, None]
            swaps[:, 2] |= _draw_runs(rng, rates.swap_arms, 4)
            if rates.swap_shins:
                swaps[:, 1] |= _draw_runs(rng, rates.swap_shins, 4)
            if (swaps.sum(0) < N_FRAMES / 3).all():
                return swaps

    detections_swapped = swapped()
    pose_swapped = detections_swapped if noise.one_network else swapped()
    outliers = np.zeros((N_FRAMES, len(METRO_14)), bool)
    for limb in LIMBS:
        outliers[:, limb] = _draw_runs(rng, rates.outlier, 2)[:, None]
    missed = _draw_runs(rng, rates.missing, 2)
    missed[[0, -1]] = False
    return Faults(detections_swapped, pose_swapped.copy(), outliers & ~missed[:, None], missed)


def _draw_runs(rng: np.random.Generator, rate: float, longest: int) -> Bool[np.ndarray, "T"]:
    """Mark runs of frames. One begins in each frame with probability `rate`.

    Their lengths are uniformly distributed from 1 to `longest` frames.
    """
    begins = rng.random(N_FRAMES) < rate
    lengths = rng.integers(1, longest + 1, N_FRAMES)
    mask = np.zeros(N_FRAMES, bool)
    for start in np.flatnonzero(begins):
        mask[start : start + lengths[start]] = True
    return mask


def _draw_detections(
    true_2d: Float[np.ndarray, "T 14 2"],
    noise: Noise,
    faults: Faults,
    noise_rng: np.random.Generator,
    fault_rng: np.random.Generator,
) -> tuple[Float[np.ndarray, "T 14 2"], Float[np.ndarray, "T 14"]]:
    height = float(np.median(np.ptp(true_2d, axis=1).max(-1)))
    drift = _draw_drift(true_2d.shape, noise_rng) * noise.drift_2d * height
    jitter = noise_rng.standard_normal(true_2d.shape) * noise.jitter_2d * height
    confidence = noise_rng.uniform(0.5, 0.95, true_2d.shape[:2])
    points = true_2d + drift + jitter
    for t in range(N_FRAMES):
        for limb in LIMBS:
            angle, distance = fault_rng.uniform(0, 2 * np.pi), fault_rng.uniform(0.25, 0.6) * height
            if faults.outliers[t, limb[0]]:
                points[t, list(limb)] += distance * np.array([np.cos(angle), np.sin(angle)])
    return (
        _swap_sides(points, faults.detections_swapped),
        _swap_sides(confidence, faults.detections_swapped),
    )


def _swap_sides(
    values: Float[np.ndarray, "T 14 *d"], swapped: Bool[np.ndarray, "T 3"]
) -> Float[np.ndarray, "T 14 *d"]:
    """Swap left and right in the frames where `swapped` says so, for each of `LIMB_GROUPS`."""
    out = values.copy()
    for joints, frames in zip(LIMB_GROUPS.values(), swapped.T, strict=True):
        out[np.ix_(frames, joints)] = values[np.ix_(frames, np.array(MIRRORED)[joints])]
    return out


def _add_pose_noise(
    relative: Float[np.ndarray, "T 14 3"], noise: Noise, rng: np.random.Generator
) -> Float[np.ndarray, "T 14 3"]:
    """Add errors of bone lengths, drift and jitter to a pose relative to the hips."""
    lengths = np.exp(rng.normal(0, noise.bones, len(METRO_14)))
    out = relative.copy()
    for chain in _CHAINS:
        for parent, joint in pairwise(chain):
            name = METRO_14.joints[joint].removeprefix("l_").removeprefix("r_")
            factor = lengths[METRO_14.index.get(f"l_{name}", joint)]
            factor *= np.exp(noise.legs) if name in ("knee", "ankle") else 1
            bone = relative[:, joint] - relative[:, parent]
            out[:, joint] = out[:, parent] + factor * bone
    drift = _draw_drift(relative.shape, rng) * noise.drift_m
    drift[:, HIPS] *= 0.4  # estimates of the hips are the most accurate
    return out + drift + rng.standard_normal(relative.shape) * noise.jitter_m


def _draw_drift(shape: tuple[int, ...], rng: np.random.Generator) -> Float[np.ndarray, "T *n"]:
    """Errors with a standard deviation of 1: the sum of a constant and a sinusoid of 2 s."""
    time = np.arange(shape[0]).reshape(-1, *[1] * (len(shape) - 1)) / FPS
    bias, amplitude = rng.standard_normal((2, *shape[1:]))
    phase = rng.uniform(0, 2 * np.pi, shape[1:])
    return (bias + np.sqrt(2) * amplitude * np.sin(np.pi * time + phase)) / np.sqrt(2)


def _interpolate(
    values: Float[np.ndarray, "T *d"], missed: Bool[np.ndarray, "T"]
) -> Float[np.ndarray, "T *d"]:
    valid, frames = np.flatnonzero(~missed), np.arange(len(values))
    flat = values.reshape(len(values), -1).T
    return np.stack([np.interp(frames, valid, row[valid]) for row in flat], -1).reshape(
        values.shape
    )


def _chain(*joints: str) -> tuple[int, ...]:
    return tuple(METRO_14.index[joint] for joint in joints)


# Chains of joints that start at the hips, whose positions do not depend on errors of bone lengths.
_CHAINS = (
    *(_chain(f"{s}_hip", f"{s}_knee", f"{s}_ankle") for s in "lr"),
    *(_chain(f"{s}_hip", f"{s}_shoulder", f"{s}_elbow", f"{s}_wrist") for s in "lr"),
    _chain("neck", "head"),
)
