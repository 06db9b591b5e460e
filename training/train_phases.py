"""Train the model of flowpose.motion.phases on motion capture: see docs/motion.md.

    python training/train_phases.py FOLDER

FOLDER has motion capture with feet, like resources/mocap/feet. That is a sample of the 12 hours
that the model learned from. This writes the weights where the workflow reads them.

Each example is synthetic. A window of a clip gets another gait, and is seen by a random camera with
the errors of detector_errors.py. Dolls add pauses, lunges, jumps and pedalling.
"""

from concurrent.futures import ProcessPoolExecutor
from functools import partial
from itertools import cycle, islice
from pathlib import Path
from typing import NamedTuple

import numpy as np
import torch
from common import make_parser, save_weights, set_up_torch, train
from detector_errors import see_legs
from other_gaits import (
    change_gait,
    is_level_gait,
    make_cyclist,
    make_doll,
    make_jumper,
    repeat_strides,
)
from scipy.interpolate import CubicSpline
from scipy.ndimage import gaussian_filter1d
from scipy.spatial.transform import Rotation
from torch import Tensor, nn
from true_steps import find_true_bouts, label_phases, read_recordings

from flowpose.geometry.skeletons import LIMBS
from flowpose.geometry.vectors import norm
from flowpose.motion.phases import (
    DILATIONS,
    RATE_HZ,
    WEIGHTS_FILE,
    Legs,
    Phase,
    compute_features,
)

# The share of the examples that each activity gets. A clip belongs to the first that it shows.
_SHARES = {
    "doll": 0.21,
    "climbing": 0.04,
    "jumping": 0.04,
    "running": 0.14,
    "squat": 0.02,
    "exercise": 0.03,
    "sitting": 0.02,
    "walking": 0.38,
    "": 0.12,
}
# The examples of a batch have one of these lengths, so that short videos are learned, too.
_WINDOW_FRAMES = (32, 64, 128, 128, 224, 224, 224, 256)
_BATCH_FRAMES = 1792
# Labels have so many samples in each frame, so that the network learns times between frames.
_SAMPLES_PER_FRAME = 6
# The phases that can follow each phase. The data give the probabilities.
_SUCCESSORS = {
    Phase.NO_GAIT: [Phase.EARLY_SWING],
    Phase.EARLY_SWING: [Phase.LATE_SWING],
    Phase.LATE_SWING: [Phase.EARLY_SWING, Phase.DOUBLE_SUPPORT, Phase.FLIGHT, Phase.NO_GAIT],
    Phase.DOUBLE_SUPPORT: [Phase.EARLY_SWING],
    Phase.FLIGHT: [Phase.EARLY_SWING],
}
_WIDTH = 64
_LEARNING_RATE = 3e-3
_UP = np.array([0.0, 1, 0])


class Clip(NamedTuple):
    """Exact legs with their labels, which have `_SAMPLES_PER_FRAME` samples for each frame."""

    legs: np.ndarray  # hips, knees and ankles, m, shape (T, 3, 2, 3)
    phases: np.ndarray
    swinging: np.ndarray  # the leg in the air: 0, 1, or -1 outside of single support


class Batch(NamedTuple):
    """Examples of the same length."""

    features: np.ndarray  # shape (n, T, features)
    phases: np.ndarray  # the share of each phase in a frame, shape (n, T, 5)
    swinging: np.ndarray  # as in `Clip`, but with the names that the detector gives, shape (n, T)


def label(joints: np.ndarray) -> Clip:
    """Label exact WITH_FEET joints in m with y up, at 30 Hz, shape (T, 18, 3)."""
    times = np.arange(len(joints) * _SAMPLES_PER_FRAME) / _SAMPLES_PER_FRAME / RATE_HZ
    return Clip(joints[:, LIMBS[0]], *label_phases(find_true_bouts(joints), times))


def load_clips(folder: Path, split: str, n_dolls: int) -> dict[str, list[Clip]]:
    """Label the clips of `read_recordings`, add dolls, and group all by activity."""
    rng = np.random.default_rng(n_dolls)
    clips = {"doll": [label(make_doll(rng)) for _ in range(n_dolls)]}
    for legs in (make(rng) for make in [make_cyclist, make_jumper] * (n_dolls // 10)):
        no_gait = np.zeros(len(legs) * _SAMPLES_PER_FRAME, int)
        clips["doll"].append(Clip(legs, no_gait, no_gait - 1))
    for recording in read_recordings(folder, split):
        activity = next(name for name in _SHARES if name in recording.activity)
        clips.setdefault(activity, []).append(label(recording.joints))
        if activity == "running":
            clips[activity] += map(label, repeat_strides(recording.joints))
    return clips


# --- Examples ---


def _make_example(
    rng: np.random.Generator, clip: Clip, n_frames: int
) -> tuple[np.ndarray, np.ndarray, np.ndarray] | None:
    """Return the fields of `Batch` for a window of a clip, or None if that is too short."""
    speed = np.exp(rng.normal(0, 0.15) if rng.random() < 0.85 else rng.uniform(-1.3, 0))
    n_source = int((n_frames + 2) * speed) + 2
    if n_source > len(clip.legs):
        return None
    first = rng.integers(len(clip.legs) - n_source + 1)
    legs = clip.legs[first : first + n_source]
    samples = slice(first * _SAMPLES_PER_FRAME, (first + n_source) * _SAMPLES_PER_FRAME)
    phases, swinging = clip.phases[samples], clip.swinging[samples]
    gaits = {"": 0.5, "shuffling": 0.24, "on the spot": 0.1, "step-to": 0.07, "crouched": 0.05}
    gait = rng.choice([*gaits, "stiff knee"], p=[*gaits.values(), 0.04])
    if gait and is_level_gait(legs, phases):
        legs = change_gait(rng, legs, gait)

    # Somebody who limps hurries over one leg. Somebody who staggers keeps no rhythm.
    slowdown = (
        (swinging[::_SAMPLES_PER_FRAME] == 0) * rng.uniform(-0.6, 0.6) * (rng.random() < 0.25)
    )
    slowdown = slowdown + rng.normal(0, 1.2, n_source) * (rng.random() < 0.15)
    new_times = np.cumsum(np.exp(gaussian_filter1d(slowdown, 4.0)))
    new_times = (new_times - new_times[0]) * (n_source - 1) / np.ptp(new_times) / speed
    offsets = (np.arange(_SAMPLES_PER_FRAME) + 0.5) / _SAMPLES_PER_FRAME - 0.5
    frames = np.arange(n_frames)
    positions = np.interp(frames[:, None] + 1 + offsets, new_times, np.arange(n_source))
    sample = (positions * _SAMPLES_PER_FRAME).round().astype(int)
    legs = CubicSpline(np.arange(n_source), legs)(positions.mean(1))
    phases, swinging = np.eye(len(Phase))[phases[sample]].mean(1), swinging[sample[:, 2]]
    observed, swinging = _film(rng, legs, swinging)
    return compute_features(observed).astype(np.float16), phases.astype(np.float16), swinging


def _film(
    rng: np.random.Generator, legs: np.ndarray, swinging: np.ndarray
) -> tuple[Legs, np.ndarray]:
    """Return exact legs as a random camera shows them, and the name of the leg in the air."""
    frames = np.arange(len(legs))
    root = legs[:, 0].mean(1) * (1 - _UP)
    if rng.random() < 0.25:
        # A treadmill, or a camera that follows.
        velocity = gaussian_filter1d(np.diff(root, axis=0, prepend=2 * root[:1] - root[1:2]), 30, 0)
        legs = legs - rng.choice([1, rng.uniform(0.3, 1.1)]) * velocity.cumsum(0)[:, None, None]
    legs = legs - legs[:, 0].mean((0, 1))
    heading = Rotation.from_rotvec(_UP * rng.uniform(0, 2 * np.pi))
    if rng.random() < 0.3:
        # Most walks are filmed from the side.
        x, _, z = np.mean(legs[:, 0, 0] - legs[:, 0, 1], axis=0)
        yaw = -np.arctan2(x, z) + np.pi * rng.integers(2) + rng.normal(0, 0.2)
        heading = Rotation.from_rotvec(_UP * yaw)
    legs = legs @ heading.as_matrix().T * 0.85 / np.median(norm(np.diff(legs, axis=1)).sum(1))
    noise = rng.uniform(0, 0.15) if rng.random() < 0.2 else rng.uniform(0.15, 1.3)
    joints, confidence, flow_speed, exchanged = see_legs(rng, legs, noise)
    joints = joints @ Rotation.from_rotvec(rng.normal(0, 0.05 * noise, 3)).as_matrix()
    swinging = np.where(exchanged & (swinging >= 0), 1 - swinging, swinging)

    if rng.random() < 0.3:
        confidence = np.ones_like(confidence)
    joints = gaussian_filter1d(joints, rng.uniform(0.1, 1.2), axis=0, mode="nearest")
    step = rng.choice([1, 2, 3, 5], p=[0.65, 0.18, 0.14, 0.03])
    if step > 1:
        joints = CubicSpline(frames[::step], joints[::step], bc_type="natural")(frames)
        flow_speed = flow_speed[frames // step * step]
    camera = np.array([0, rng.uniform(-0.8, 2.5), rng.uniform(3, 8) + joints[..., 2].max()])
    seen = Legs(frames / RATE_HZ, joints, camera, confidence, flow_speed)
    if rng.integers(2):
        seen, swinging = seen.mirror(), np.where(swinging >= 0, 1 - swinging, swinging)
    return seen, swinging


def make_batches(clips: dict[str, list[Clip]], n_batches: int, seed: int) -> list[Batch]:
    """Make batches of random examples from the result of `load_clips`."""
    rng = np.random.default_rng(seed)
    flat = [clip for group in clips.values() for clip in group]
    # A long recording counts more than a short one, but not in proportion.
    sizes = [np.sqrt([len(clip.legs) for clip in group]) for group in clips.values()]
    shares = [_SHARES[name] * size / size.sum() for name, size in zip(clips, sizes, strict=True)]
    cumulative = np.concatenate(shares).cumsum()
    batches = []
    for n_frames in rng.choice(_WINDOW_FRAMES, n_batches):
        examples = []
        while len(examples) < _BATCH_FRAMES // n_frames:
            clip = flat[np.searchsorted(cumulative, rng.random() * cumulative[-1])]
            if example := _make_example(rng, clip, n_frames):
                examples.append(example)
        features, phases, swinging = map(np.array, zip(*examples, strict=True))
        batches.append(Batch(features, phases, swinging.astype(np.int8)))
    return batches


# --- Training ---


class Network(nn.Module):
    """Residual blocks of dilated convolutions in time. `run_network` is the same in NumPy."""

    def __init__(self, n_features: int) -> None:
        super().__init__()
        self.first = nn.Linear(n_features, _WIDTH)
        self.look = nn.ModuleList(nn.Linear(3 * _WIDTH, _WIDTH) for _ in DILATIONS)
        self.mix = nn.ModuleList(nn.Linear(_WIDTH, _WIDTH) for _ in DILATIONS)
        self.last = nn.Linear(_WIDTH, len(Phase) + 1)

    def forward(self, features: Tensor) -> Tensor:
        """Compute logits (n, T, 6) from features (n, T, features).

        Five logits are for the phases. The last is for the left foot being in the air.
        """
        x = self.first(features)
        for dilation, look, mix in zip(DILATIONS, self.look, self.mix, strict=True):
            padded = nn.functional.pad(x, (0, 0, dilation, dilation))
            window = torch.cat([padded[:, : x.shape[1]], x, padded[:, -x.shape[1] :]], dim=-1)
            x = x + mix(look(window).relu())
        return self.last(x)


def compute_loss(network: Network, batch: Batch) -> Tensor:
    """Compute the cross entropy of the phases and of the swinging leg, as the mean over frames."""
    features, phases, swinging = (torch.from_numpy(array).float() for array in batch)
    logits = network(features)
    loss = -(phases * logits[..., :-1].log_softmax(-1)).sum(-1)
    side_loss = nn.functional.binary_cross_entropy_with_logits(
        logits[..., -1], swinging.clip(0), reduction="none"
    )
    return (loss + 0.3 * side_loss * (swinging >= 0)).mean()


def count_transitions(batches: list[Batch]) -> np.ndarray:
    """Estimate the probability (5, 5) to go from the phase of a row to that of a column."""
    counts = np.ones((len(Phase), len(Phase)))
    for batch in batches:
        path = batch.phases.argmax(-1)
        np.add.at(counts, (path[:, :-1], path[:, 1:]), 1)
    counts *= [[b == a or b in _SUCCESSORS[a] for b in Phase] for a in Phase]
    return counts / counts.sum(1, keepdims=True)


def main() -> None:
    """Train the model, and write its weights."""
    parser = make_parser(__doc__, n_steps=45_000, output=WEIGHTS_FILE)
    parser.add_argument("folder", type=Path, help="with index.tsv and the npz files that it lists")
    parser.add_argument("--batches", type=int, default=9000)
    parser.add_argument("--dolls", type=int, default=3000)
    options = parser.parse_args()
    set_up_torch(options.seed)
    clips = load_clips(options.folder, "training", options.dolls)
    seeds = options.seed + 1, options.seed + 2
    with ProcessPoolExecutor(2) as pool:
        first, second = pool.map(partial(make_batches, clips, options.batches // 2), seeds)
    clips = load_clips(options.folder, "validation", options.dolls // 10 + 1)
    validation = make_batches(clips, options.batches // 60 + 1, options.seed)
    network = Network(first[0].features.shape[-1])
    train(
        network,
        # The training of the weights in the repository began with the second batch.
        islice(cycle(first + second), 1, None),
        compute_loss,
        lambda: f"{np.mean([compute_loss(network, batch).item() for batch in validation]):.4f}",
        n_steps=options.steps,
        learning_rate=_LEARNING_RATE,
    )
    save_weights(options.output, network, transitions=count_transitions(first))


if __name__ == "__main__":
    main()
