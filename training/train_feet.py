"""Train the network of flowpose.pose.foot_network on motion capture: see docs/lifter.md.

    python training/train_feet.py FOLDER

FOLDER has motion capture with feet, like resources/mocap/feet. That is a sample of the 12 hours
that the network learned from. This writes the weights where the workflow reads them.

Each example is synthetic. A window of a clip gets another gait or stands on tiptoe, and is seen by
a random camera. Then the typical errors of a refined pose and of MediaPipe's feet are added.

In shapes, n is the number of examples, and k the number of times in a window.
"""

import csv
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import numpy as np
import torch
from common import Perceptron, make_parser, randn, save_weights, set_up_torch, train
from scipy.spatial.transform import Rotation
from torch import Tensor, nn
from train_lifter import Clips

from flowpose.geometry.skeletons import ANKLES, HIPS, KNEES
from flowpose.geometry.vectors import norm
from flowpose.pose.feet import FOOT_TEMPLATE
from flowpose.pose.foot_network import CENTRE, FLIP, WEIGHTS_FILE, compute_features
from flowpose.pose.lifting import MIRROR, TIME_OFFSETS_S

# The share of the examples that each activity gets. A clip belongs to the first that it shows.
_SHARES = {
    "on the floor": 0.06,
    "sit": 0.12,
    "squat": 0.08,
    "climbing": 0.03,
    "running": 0.1,
    "jumping": 0.07,
    "walking": 0.3,
    "": 0.24,
}
# The joints of the clips that METRO_14 does not have, right and left.
_HEELS = [14, 15]
_TOES = [16, 17]
_UP = np.array([0, 1, 0], np.float32)
_HORIZONTAL = 1 - _UP
# The mean slope of the line from MediaPipe's heel down to its toe, on a foot that lies flat. It was
# triangulated in the four views of the demo.
_LANDMARK_SLOPE_RAD = np.radians(9)
# It differs between people, shoes and views, and other detectors have none.
_LANDMARK_SLOPE_SIGMA_RAD = np.radians(5)

_HIDDEN_WIDTH = 192
_BATCH_SIZE = 256
_LEARNING_RATE = 2e-3
# Examples are made in chunks of this size, which fit into the processor's cache.
_CHUNK_SIZE = 1000


class Motion(NamedTuple):
    """The true motion in windows. Pairs have the right foot first."""

    joints: np.ndarray  # of the limbs, m, shape (n, k, 12, 3)
    feet: np.ndarray  # the unit vector from heel to toe, shape (n, k, 2, 3)
    insteps: np.ndarray  # the unit vector from the sole to the ankle, shape (n, k, 2, 3)


class Observed(NamedTuple):
    """The arguments of `compute_features`: what is known of a motion in a video."""

    joints: np.ndarray
    landmarks: np.ndarray
    confidence: np.ndarray


# --- Motion capture ---


def load_clips(folder: Path, *, held_out: bool) -> dict[str, Clips]:
    """Load the clips of each activity from a folder like resources/mocap/feet.

    The people whose number ends in 5 or 7 are held out.
    """
    with Path(folder / "index.tsv").open() as file:
        rows = list(csv.DictReader(file, delimiter="\t"))
    files = {name: np.load(folder / name) for name in {row["file"] for row in rows}}
    clips = {}
    for row in rows:
        if row["person"].endswith(("5", "7")) == held_out:
            joints = files[row["file"]][row["clip"]].astype(np.float32, order="C") / 1000
            activity = next(name for name in _SHARES if name in row["activity"])
            clips.setdefault(activity, []).append(joints)
    return {activity: Clips(joints) for activity, joints in clips.items()}


# --- Augmenting the motion ---


def _sometimes(
    rng: np.random.Generator, share: float, values: np.ndarray, otherwise: float
) -> np.ndarray:
    """Keep the values (n, ...) of a share of the examples, and replace those of the others."""
    is_kept = rng.random((len(values),) + (1,) * (values.ndim - 1)) < share
    return np.where(is_kept, values, otherwise).astype(np.float32)


def _dot(a: np.ndarray, b: np.ndarray) -> np.ndarray:
    """Compute the dot products of vectors (..., 3), shape (..., 1)."""
    return np.einsum("...i,...i", a, b)[..., None]


def _unit(vectors: np.ndarray) -> np.ndarray:
    """Scale vectors to unit length. Zero vectors stay zero."""
    return vectors / np.sqrt(_dot(vectors, vectors) + 1e-12)


def _pitch_feet(motion: Motion, angle: np.ndarray) -> Motion:
    """Lift the toes by an angle, rad, shape (n, k, 2, 1). The ankles stay."""
    cos, sin = np.cos(angle), np.sin(angle)
    feet, insteps = motion.feet, motion.insteps
    return motion._replace(feet=cos * feet + sin * insteps, insteps=cos * insteps - sin * feet)


def _move_legs(joints: np.ndarray, body_shift: np.ndarray, ankles: np.ndarray) -> np.ndarray:
    """Shift the body, and bend the knees so that the ankles reach new places if they can."""
    thigh = joints[:, :, KNEES] - joints[:, :, HIPS]
    shank = joints[:, :, ANKLES] - joints[:, :, KNEES]
    thigh_squared, shank_squared = _dot(thigh, thigh), _dot(shank, shank)
    moved = joints + body_shift
    hips = moved[:, :, HIPS]
    along = _unit(ankles - hips)
    reach = 0.9995 * (np.sqrt(thigh_squared) + np.sqrt(shank_squared))
    length = np.clip(_dot(ankles - hips, along), 0.05, reach)
    # The knee keeps its axis. That of a straight knee is the axis of the hips.
    hip_axis = hips[:, :, :1] - hips[:, :, 1:]
    forward = _unit(np.cross(np.cross(shank, thigh) + 0.05 * hip_axis, along))
    to_knee = (length**2 + thigh_squared - shank_squared) / (2 * length)
    bend = np.sqrt(np.maximum(thigh_squared - to_knee**2, 0))
    moved[:, :, KNEES] = hips + to_knee * along + bend * forward
    moved[:, :, ANKLES] = hips + length * along
    return moved


def _vary_gait(rng: np.random.Generator, motion: Motion) -> Motion:
    """Make walkers shuffle, march on the spot, take unequal steps, or keep a knee stiff."""
    joints = motion.joints
    n = len(joints)
    pelvis = joints[:, :, HIPS].mean(2, keepdims=True)
    heading = _unit((pelvis[:, -1:] - pelvis[:, :1]) * _HORIZONTAL)
    # The ground itself is shortened, so a foot that stands does not begin to slide.
    stride = _sometimes(rng, 0.45, rng.uniform(-0.1, 1, (n, 1, 1, 1)).clip(0), 1)
    body_shift = (stride - 1) * _dot(pelvis, heading) * heading
    ankles = joints[:, :, ANKLES]
    lead = _sometimes(rng, 0.25, 0.05 * randn(rng, n, 1, 2, 1), 0)
    ankles = ankles + ((stride - 1) * _dot(ankles, heading) + lead) * heading
    # Short steps mostly have a low swing and flat feet. Marching has a high swing.
    lift = _sometimes(rng, 0.75, stride + (1 - stride) * rng.uniform(0.2, 1, (n, 1, 2, 1)), 1.6)
    is_stiff = _sometimes(rng, 0.2, rng.random((n, 1, 2, 1)) < 0.5, 0)
    lift = np.where(stride < 1, lift, 1) * (1 - 0.8 * is_stiff)
    height = ankles[..., 1:2] - ankles[..., 1:2].min(1, keepdims=True)
    outward = _unit(joints[:, :, HIPS] - pelvis)
    # A stiff leg swings around the side.
    ankles += (lift - 1) * height * _UP + is_stiff * height * outward
    # The hips do not dip between short steps.
    body_shift += (1 - stride) * (pelvis[..., 1:2].max(1, keepdims=True) - pelvis[..., 1:2]) * _UP
    pitch = np.arctan2(motion.feet[..., 1:2], motion.insteps[..., 1:2])
    motion = _pitch_feet(motion, (np.minimum(lift, 0.3 + stride).clip(max=1) - 1) * pitch)
    return motion._replace(joints=_move_legs(joints, body_shift, ankles))


def _raise_heels(rng: np.random.Generator, motion: Motion, times: np.ndarray) -> Motion:
    """Let some people stay on tiptoe, or rise and sink. Straighten the knees a little."""
    n = len(times)
    phase = rng.uniform(0, 2 * np.pi, (n, 1)) + rng.uniform(0.5, 5, (n, 1)) * times
    progress = _sometimes(rng, 0.6, np.clip(0.5 + 0.6 * np.cos(phase), 0, 1), 1)
    angle = _sometimes(rng, 0.25, rng.uniform(0.3, 0.75, (n, 1)) * progress, 0)[..., None, None]
    # A foot that already points down does so only a little more.
    raised = _pitch_feet(motion, -angle * motion.insteps[..., 1:2].clip(0) ** 4)
    # The foot rolls over its ball, which is 0.15 m ahead of the ankle and 0.07 m below it.
    shift = 0.15 * (motion.feet - raised.feet) + 0.07 * (raised.insteps - motion.insteps)
    # The knees of the CMU skeletons are flexed too much in standing.
    stretch = rng.uniform(0, 0.02, (n, 1, 1, 1)).astype(np.float32) * _UP
    body_shift = shift.mean(2, keepdims=True) + stretch
    joints = _move_legs(motion.joints, body_shift, motion.joints[:, :, ANKLES] + shift)
    return raised._replace(joints=joints)


def sample_motion(
    rng: np.random.Generator, clips: Clips, activity: str, times: np.ndarray
) -> Motion:
    """Sample windows from the clips of an activity, and vary them. The result has y up.

    `times` are the times of each window, s from its centre, shape (n, k).
    """
    n = len(times)
    # A limp: time runs faster in the step of one leg than in that of the other.
    stride_rad_s = rng.uniform(3, 7, (n, 1))
    wave = np.sin(stride_rad_s * times + rng.uniform(0, 2 * np.pi, (n, 1))) / stride_rad_s
    rows, _ = clips.sample(rng, times + _sometimes(rng, 0.2, 0.5 * rng.random((n, 1)) * wave, 0))
    heels = rows[:, :, _HEELS]
    feet = _unit(rows[:, :, _TOES] - heels)
    to_ankle = rows[:, :, ANKLES] - heels
    insteps = _unit(to_ankle - _dot(to_ankle, feet) * feet)
    motion = Motion(rows[:, :, :12], feet, insteps)
    if activity == "walking":
        motion = _vary_gait(rng, motion)
    if activity != "on the floor":
        motion = _raise_heels(rng, motion, times)
    # On a treadmill, or if the camera travels along, the person stays in place.
    travel = (motion.joints[:, -1, HIPS] - motion.joints[:, 0, HIPS]).mean(1) * _HORIZONTAL
    belt = travel / np.maximum(np.ptp(times, axis=1), 0.1)[:, None]
    belt = _sometimes(rng, 0.25 if activity in ("walking", "running") else 0.05, belt, 0)
    return motion._replace(joints=motion.joints - times[..., None, None] * belt[:, None, None])


# --- Simulating cameras, the refined pose and the detector ---


def place_camera(rng: np.random.Generator, motion: Motion) -> Motion:
    """Convert a motion with y up to the coordinates of random cameras.

    Most cameras are nearly level, and some are steep or rolled.
    """
    n, k = motion.joints.shape[:2]
    is_level = rng.random(n) < 0.6
    pitch = np.where(is_level, rng.normal(0.1, 0.15, n), rng.uniform(-0.6, 0.9, n))
    roll = np.where(is_level, 0.03, 0.25) * rng.normal(size=n)
    roll = np.where(rng.random(n) < 0.02, rng.uniform(-np.pi, np.pi, n), roll)
    angles = np.column_stack([rng.uniform(-np.pi, np.pi, n), pitch, roll])
    # The half turn about x changes from y up to y down and z forward.
    look_at = Rotation.from_euler("x", np.pi) * Rotation.from_euler("yxz", angles)
    rotation = look_at.as_matrix().astype(np.float32).mT

    def rotate(vectors: np.ndarray) -> np.ndarray:
        return (vectors.reshape(n, -1, 3) @ rotation).reshape(vectors.shape)

    joints = rotate(motion.joints - motion.joints[:, k // 2].mean(1)[:, None, None])
    distance_m = np.exp(rng.uniform(np.log(1.5), np.log(8), n)) - joints[..., 2].min((1, 2))
    position = np.column_stack([rng.normal(0, 0.1, (n, 2)), np.ones(n)]) * distance_m[:, None]
    joints += position[:, None, None].astype(np.float32)
    return Motion(joints, rotate(motion.feet), rotate(motion.insteps))


def _sample_drift(
    rng: np.random.Generator, times: np.ndarray, max_hz: float, *shape: int
) -> np.ndarray:
    """Sample smooth noise (n, k, *shape) with a variance of 1: a sum of three waves."""
    n, k = times.shape
    rad_s, phase = 2 * np.pi * rng.random((2, n, 1, 3), np.float32)
    waves = np.sin(max_hz * rad_s * times[..., None] + phase)
    return (waves @ randn(rng, n, 3, np.prod(shape)) / 1.5**0.5).reshape(n, k, *shape)


def _sample_stretches(rng: np.random.Generator, times: np.ndarray, max_s: float) -> np.ndarray:
    """Sample a stretch of time in each window, as a mask (n, k)."""
    middle = rng.uniform(times[:, :1], times[:, -1:])
    return np.abs(times - middle) < max_s / 2 * rng.random(middle.shape)


def _disturb_joints(
    rng: np.random.Generator, joints: np.ndarray, times: np.ndarray, level: np.ndarray
) -> np.ndarray:
    """Add the errors of a refined pose, times `level` (n, 1, 1, 1). Most are in depth."""
    n = len(joints)
    sigma_m = np.array([0.013, 0.013, 0.03], np.float32)
    errors = sigma_m * (randn(rng, n, 1, 12, 3) + 0.8 * _sample_drift(rng, times, 2, 12, 3))
    pelvis = joints[:, :, HIPS].mean(2, keepdims=True)
    # The body leans toward the camera or away from it, and its distance drifts.
    depth = 0.06 * randn(rng, n, 1, 1) * (joints - pelvis)[..., 1]
    depth += 0.03 * _sample_drift(rng, times, 1, 1)
    # A wrong focal length stretches the path in depth.
    depth += 0.12 * randn(rng, n, 1, 1) * (pelvis - pelvis.mean(1, keepdims=True))[..., 2]
    return joints + level * (errors + depth[..., None] * joints / joints[..., 2:])


def _detect_feet(
    rng: np.random.Generator, motion: Motion, times: np.ndarray, level: np.ndarray
) -> tuple[np.ndarray, np.ndarray]:
    """Simulate the keypoints of heels and toes, and their confidence."""
    n = len(times)
    shank_length = norm(motion.joints[:, :1, KNEES] - motion.joints[:, :1, ANKLES])[..., None, None]
    # Most of the slope is the same for both feet.
    deviation = 0.9 * randn(rng, n, 1, 1, 1) + 0.45 * randn(rng, n, 1, 2, 1)
    slope = _LANDMARK_SLOPE_RAD + _LANDMARK_SLOPE_SIGMA_RAD * deviation
    sloped = _pitch_feet(motion, -slope.astype(np.float32))
    template = FOOT_TEMPLATE[1:].astype(np.float32) + 0.015 * randn(rng, n, 1, 1, 2, 2)
    template = template * shank_length * np.exp(0.07 * randn(rng, n, 1, 1, 1, 1))
    landmarks = template[..., :1] * sloped.feet[..., None, :]
    landmarks += template[..., 1:] * sloped.insteps[..., None, :]

    confidence = 1 - 0.1 * rng.random((n, 1, 2), np.float32)
    is_hidden = _sample_stretches(rng, times, 4)[..., None] & (rng.random((n, 1, 2)) < 0.2)
    confidence = np.where(is_hidden, rng.uniform(-0.2, 0.9, (n, 1, 2)).clip(0), confidence)
    # Some detectors have no feet.
    confidence = _sometimes(rng, 0.92, confidence, 0)
    noise = randn(rng, n, 1, 2, 2, 3) + _sample_drift(rng, times, 6, 2, 2, 3)
    sigma_m = 0.0065 * level[..., 0] + 0.025 * (1 - confidence)
    landmarks += sigma_m[..., None, None] * noise
    sight = _unit(motion.joints[:, :, ANKLES])[..., None, :]
    return landmarks - _dot(landmarks, sight) * sight, confidence


def observe(rng: np.random.Generator, motion: Motion, times: np.ndarray) -> Observed:
    """Simulate what the refinement and the detector make of a motion in camera coordinates.

    `times` are the times of each window, s, shape (n, k). In a few windows, the legs are swapped
    for a moment, but not at the time 0.
    """
    n = len(times)
    level = np.exp(0.5 * randn(rng, n, 1, 1, 1) - 0.1)
    joints = _disturb_joints(rng, motion.joints, times, level)
    landmarks, confidence = _detect_feet(rng, motion, times, level)
    is_swapped = _sample_stretches(rng, times, 0.5) & (rng.random((n, 1)) < 0.06)
    is_swapped &= ~(is_swapped & (times == 0)).any(1, keepdims=True)
    joints[is_swapped] = joints[is_swapped][:, [5, 4, 2, 3, 1, 0, *range(6, 12)]]
    for values in (landmarks, confidence):
        values[is_swapped] = values[is_swapped][:, ::-1]
    return Observed(joints, landmarks, confidence)


def _mirror(motion: Motion) -> Motion:
    """Swap left and right."""
    joints, feet, insteps = (FLIP * vectors for vectors in motion)
    return Motion(joints[:, :, MIRROR], feet[:, :, ::-1], insteps[:, :, ::-1])


def make_examples(rng: np.random.Generator, clips: dict[str, Clips], n: int) -> list[Tensor]:
    """Make n random examples. n is rounded up to whole chunks.

    Returns:
        The features in half precision, and the directions of the feet in the features' axes, shape
        (n, 2, 3).
    """
    shares = np.array([_SHARES[activity] for activity in clips])
    quantiles = (np.arange(0, n, _CHUNK_SIZE) + _CHUNK_SIZE / 2) / (n + _CHUNK_SIZE / 2)
    chunks = []
    for number, index in enumerate(np.searchsorted(shares.cumsum() / shares.sum(), quantiles)):
        activity = list(clips)[index]
        # Some windows are cut, as at the ends of a video.
        before, after = (_sometimes(rng, 0.15, rng.random((_CHUNK_SIZE, 1)), 1) for _ in range(2))
        times = np.clip(TIME_OFFSETS_S, -0.8 * before, 0.8 * after)
        motion = sample_motion(rng, clips[activity], activity, times)
        motion = place_camera(rng, _mirror(motion) if number % 2 else motion)
        features, axes = compute_features(*observe(rng, motion, times))
        chunks.append((features.astype(np.float16), motion.feet[:, CENTRE] @ axes.mT))
    return [torch.from_numpy(np.concatenate(part)) for part in zip(*chunks, strict=True)]


# --- Training ---


def _make_network(n_features: int) -> Perceptron:
    """Make a network whose feet point forward at first."""
    network = Perceptron(n_features, _HIDDEN_WIDTH, 6)
    with torch.no_grad():
        network.layers[-1].weight *= 0.2
        network.layers[-1].bias[:] = torch.tensor([1, 0, 0, 1, 0, 0])
    return network


def _sample_batches(examples: list[Tensor]) -> Iterator[list[Tensor]]:
    while True:
        indices = torch.randint(len(examples[0]), (_BATCH_SIZE,))
        yield [part[indices] for part in examples]


def _compute_error(network: Perceptron, batch: list[Tensor]) -> Tensor:
    """Compute the mean distance between estimated and true unit vectors, which is about in rad."""
    features, directions = batch
    outputs = network.run_layers(features.float()).unflatten(1, (2, 3))
    return (nn.functional.normalize(outputs, dim=2) - directions).norm(dim=2).mean()


def main() -> None:
    """Train the network, and write its weights."""
    parser = make_parser(__doc__, n_steps=18_000, output=WEIGHTS_FILE)
    parser.add_argument("folder", type=Path, help="with index.tsv and the npz files that it lists")
    parser.add_argument("--examples", type=int, default=800_000)
    options = parser.parse_args()
    set_up_torch(options.seed)
    rng = np.random.default_rng(options.seed)
    validation = make_examples(rng, load_clips(options.folder, held_out=True), 20_000)
    examples = make_examples(rng, load_clips(options.folder, held_out=False), options.examples)
    network = _make_network(examples[0].shape[1])
    train(
        network,
        _sample_batches(examples),
        _compute_error,
        lambda: f"{_compute_error(network, validation).rad2deg():.1f} degrees",
        n_steps=options.steps,
        learning_rate=_LEARNING_RATE,
        weight_decay=0.05,
        clip_gradients=False,
    )
    save_weights(options.output, network)


if __name__ == "__main__":
    main()
