"""The gait phases of both feet, decoded over a whole clip at once. docs/motion.md describes them.

This is a hidden Markov model. A small convolutional network gives the probability of each `Phase`
in each frame, and the Viterbi algorithm finds the best sequence in which steps can follow each
other. Both are learned from motion capture with simulated errors (training/train_phases.py).

The phases do not say which foot swings. So they stay the same if the legs exchange their names.
"""

from dataclasses import dataclass, replace
from enum import IntEnum
from functools import cache
from pathlib import Path

import numpy as np
from jaxtyping import Float, Int
from scipy.ndimage import gaussian_filter1d
from scipy.special import expit, softmax

from flowpose.arrays import Indices, Times, Values, Vectors
from flowpose.geometry.interpolation import find_runs, resample_cubic, resample_linear
from flowpose.geometry.vectors import norm, normalize

WEIGHTS_FILE = Path(__file__).with_suffix(".npz")
# The frame rate of the model. Every clip is resampled to it.
RATE_HZ = 30
# Each layer of the network looks this many frames back and ahead. Together they span 3.3 s.
DILATIONS = (1, 2, 4, 8, 16, 32, 1, 3, 9, 24)
# This near to the first and the last frame, an event cannot be timed.
_EDGE_S = 0.06
# The network gets so many frames at a time, so that a long video needs little memory.
_BLOCK_FRAMES = 5000
# The heading is smoothed by this much, because the hips show it only roughly.
_HEADING_SIGMA_S = 0.25
# The size of the feet's motion is measured over about two steps, with this standard deviation.
_SCALE_SIGMA_S = 0.7
# Not even exact joints have a smaller size of motion, in leg lengths.
_MIN_SCALE = 0.01
# Velocities are linear up to this many leg lengths per second, and logarithmic above.
_LINEAR_SPEED = 0.3
# The same for the flow, which shows much slower motions.
_LINEAR_FLOW_SPEED = 0.05


class Phase(IntEnum):
    """What the feet do. Each step goes through both halves of a single support."""

    NO_GAIT = 0  # standing, jumping, pedalling, or one foot moves again and again
    EARLY_SWING = 1  # one foot stands, and the other one has left the ground
    LATE_SWING = 2  # one foot stands, and the other one is going to land
    DOUBLE_SUPPORT = 3  # between two steps of a walker
    FLIGHT = 4  # between two steps of a runner


@dataclass(frozen=True)
class Legs:
    """What a video shows of both legs in T frames. Pairs have the right leg first.

    Attributes:
        time: The time of each frame in s, shape (T,).
        joints: The hips, knees and ankles in m with y up, shape (T, 3, 2, 3). They are finite.
        camera: The position of the camera in these axes, shape (3,).
        confidence: How well the ankles are seen, from 0 to 1, shape (T, 2).
        flow_speed: The speed of the optical flow at the ankles in m/s, shape (T, 2). It is NaN
            where it is unknown.
    """

    time: Times
    joints: Float[np.ndarray, "T 3 2 3"]
    camera: Float[np.ndarray, "3"]
    confidence: Float[np.ndarray, "T 2"]
    flow_speed: Float[np.ndarray, "T 2"]

    @property
    def hips(self) -> Vectors:
        """The middle of the hips, shape (T, 3)."""
        return (self.joints[:, 0, 0] + self.joints[:, 0, 1]) / 2

    @property
    def ankles(self) -> Float[np.ndarray, "T 2 3"]:
        """Both ankles, shape (T, 2, 3)."""
        return self.joints[:, 2]

    @property
    def length(self) -> float:
        """The length of a leg from the hip to the ankle in m."""
        return float(np.median(norm(np.diff(self.joints, axis=1)).sum(1)))

    def select_frames(self, frames: slice) -> "Legs":
        """Select consecutive frames."""
        names = "time", "joints", "confidence", "flow_speed"
        return replace(self, **{name: getattr(self, name)[frames] for name in names})

    def resample(self, time: Times) -> "Legs":
        """Interpolate the legs at new times in s."""
        nearest = np.interp(time, self.time, np.arange(len(self.time))).round().astype(int)
        joints = resample_cubic(self.joints, self.time, time)
        confidence = resample_linear(self.confidence, self.time, time)
        return Legs(time, joints, self.camera, confidence, self.flow_speed[nearest])

    def mirror(self) -> "Legs":
        """Mirror the motion, so that left and right are exchanged."""
        flip = np.array([1, 1, -1])
        pairs = self.confidence[:, ::-1], self.flow_speed[:, ::-1]
        return Legs(self.time, self.joints[:, :, ::-1] * flip, self.camera * flip, *pairs)


@dataclass(frozen=True)
class Swing:
    """One foot leaves the ground, and lands again. Times are in s.

    Attributes:
        toe_off: When it leaves the ground. NaN if the video does not show that.
        middle: The middle of the single support of the other foot.
        strike: When it lands. NaN if the video does not show that.
        leg: The leg of the pose that lands: 0 for the right one, 1 for the left one.
        probability: How sure the model is of this swing, from 0 to 1.
    """

    toe_off: float
    middle: float
    strike: float
    leg: int
    probability: float = 1.0


@dataclass(frozen=True)
class Phases:
    """The probable phases of a clip, in n frames at `RATE_HZ`.

    Attributes:
        time: The time of each frame in s, shape (n,).
        probability: The network's probability of each phase, shape (n, 5).
        is_left: The probability that the foot in the air is the pose's left one, shape (n,).
    """

    time: Values
    probability: Float[np.ndarray, "n 5"]
    is_left: Values

    def find_bouts(self, bias: float = 0.0) -> list[list[Swing]]:
        """Decode the most probable phases, and turn them into swings.

        Args:
            bias: This is added to the log probability of gait in each frame. It shows how much the
                result depends on close decisions.

        Returns:
            The swings of each stretch of gait, in order. The feet take turns in it.
        """
        log_probability = np.log(self.probability + 1e-9)
        log_probability[:, Phase.NO_GAIT] -= bias
        with np.errstate(divide="ignore"):
            path = _run_viterbi(log_probability, np.log(_load_weights()["transitions"]))
        is_single = np.isin(path, [Phase.EARLY_SWING, Phase.LATE_SWING])
        # If one foot lands just as the other one lifts off, no frame lies between two swings.
        follows = (path[:-1] == Phase.LATE_SWING) & (path[1:] == Phase.EARLY_SWING)
        bouts = []
        for bout in find_runs(path != Phase.NO_GAIT):
            frames = bout.start + np.flatnonzero(is_single[bout])
            cuts = 1 + np.flatnonzero((np.diff(frames) > 1) | follows[frames[:-1]])
            if len(frames):
                bouts.append(self._time_swings(np.split(frames, cuts), path))
        return bouts

    def _time_swings(self, supports: list[Int[np.ndarray, "_"]], path: Indices) -> list[Swing]:
        """Return the swings of a bout, from the frames of its single supports."""
        # Each change of feet is searched from the last quarter of one support to the first quarter
        # of the next. The bout's ends have standing in place of one of them.
        margins = [max(len(frames) // 4, 1) for frames in supports]
        firsts, lasts = np.array([frames[[0, -1]] for frames in supports]).T
        starts = np.append(firsts[0] - margins[0], lasts - margins).clip(0).tolist()
        stops = (1 + np.append(firsts + margins, lasts[-1] + margins[-1])).tolist()
        strikes, toe_offs = np.transpose(list(map(self._time_change, starts, stops)))
        # The video may begin or end in a swing, or in the flight next to it.
        is_down = Phase.NO_GAIT, Phase.DOUBLE_SUPPORT
        if path[max(firsts[0] - 1, 0)] not in is_down:
            toe_offs[0] = np.nan
        if path[min(lasts[-1] + 1, len(path) - 1)] not in is_down:
            strikes[-1] = np.nan
        for times in (strikes, toe_offs):
            times[np.minimum(times - self.time[0], self.time[-1] - times) < _EDGE_S] = np.nan
        return [
            Swing(
                toe_off=float(toe_offs[n]),
                middle=float(self.time[frames].mean()),
                strike=float(strikes[n + 1]),
                leg=int(self.is_left[frames[-margins[n] :]].mean() > 0.5),
                probability=float(self.probability[frames].max(0)[path[frames]].min()),
            )
            for n, frames in enumerate(supports)
        ]

    def _time_change(self, start: int, stop: int) -> tuple[float, float]:
        """Return when one foot lands in these frames, and when the other one lifts off.

        The probabilities of a phase add up to its expected duration, which is finer than a frame.
        """
        standing, _, late, double, flight = self.probability[start:stop].sum(0) / RATE_HZ
        change = self.time[start] - 0.5 / RATE_HZ + late
        return float(change + flight), float(change + double + standing)


def estimate_phases(legs: Legs) -> Phases:
    """Estimate the probabilities of the gait phases at `RATE_HZ`, from the first frame to the last.

    `legs` must have at least two consecutive frames, at any rate.
    """
    n_frames = max(round(np.ptp(legs.time) * RATE_HZ), 1) + 1
    legs = legs.resample(legs.time[0] + np.arange(n_frames) / RATE_HZ)
    # With the mean of both, the network cannot favour a side.
    direct, mirrored = (run_network(compute_features(view)) for view in (legs, legs.mirror()))
    probability = softmax((direct[:, :-1] + mirrored[:, :-1]) / 2, axis=1)
    is_left = expit((direct[:, -1] - mirrored[:, -1]) / 2)
    return Phases(legs.time, probability, is_left)


def compute_features(legs: Legs) -> Float[np.ndarray, "T features"]:
    """Compute the input of the network from legs at `RATE_HZ`, in axes that turn with the person.

    Lengths are in leg lengths. The motion of one foot against the other is also given relative to
    its own size nearby, which is the clip's noise if the feet rest. So small steps in a good video
    look like long steps in a bad one.
    """

    def smooth(values: np.ndarray, sigma_s: float) -> np.ndarray:
        return gaussian_filter1d(values, sigma_s * RATE_HZ, axis=0)

    def differentiate(points: np.ndarray) -> np.ndarray:
        return np.gradient(points, 1 / RATE_HZ, axis=0)

    right = smooth(legs.joints[:, 0, 0] - legs.joints[:, 0, 1], _HEADING_SIGMA_S)
    x, z = np.nan_to_num(normalize(right[:, ::2])).T
    zero, one = np.zeros_like(x), np.ones_like(x)
    # The columns point forward, up and right.
    axes = np.stack([z, zero, x, zero, one, zero, -x, zero, z], 1).reshape(-1, 3, 3)

    hips, length = legs.hips[:, None], legs.length
    offsets = (legs.joints[:, 1:].reshape(-1, 4, 3) - hips) @ axes / length
    velocities = differentiate(np.hstack([hips, legs.ankles])) @ axes / length
    relative = velocities[:, 1:] - velocities[:, :1]
    separation = offsets[:, 2] - offsets[:, 3]
    separation = separation - smooth(separation, _SCALE_SIGMA_S)
    scale = np.sqrt(smooth(norm(separation) ** 2, _SCALE_SIGMA_S) + _MIN_SCALE**2)[:, None]
    features = [
        4 * (offsets + np.outer([0.5, 0.5, 0.9, 0.9], [0, 1, 0])),
        np.arcsinh(np.hstack([velocities, relative]) / _LINEAR_SPEED) / 2,
        np.arcsinh(norm(velocities[:, 1:]) / _LINEAR_SPEED) - 1,
        separation / scale,
        np.arcsinh(differentiate(separation) / scale / 5),
        np.log(scale) + 2.5,
        # Depth has the largest errors, and legs overlap if they are seen from the side.
        normalize(hips - legs.camera) @ axes,
        2 * (legs.confidence - 1),
        np.nan_to_num(np.arcsinh(legs.flow_speed / length / _LINEAR_FLOW_SPEED) / 2 - 1),
        np.isnan(legs.flow_speed),
    ]
    return np.hstack([part.reshape(len(hips), -1) for part in features], dtype=np.float32)


def run_network(features: Float[np.ndarray, "T features"]) -> Float[np.ndarray, "T 6"]:
    """Run the network in NumPy, like `Network` in training/train_phases.py.

    Returns:
        For each frame, the logits of the phases, and then that of the left foot being in the air.
    """
    weights, reach = _load_weights(), sum(DILATIONS)

    def linear(name: str, x: np.ndarray) -> np.ndarray:
        return x @ weights[f"{name}.weight"].T + weights[f"{name}.bias"]

    outputs = []
    for start in range(0, len(features), _BLOCK_FRAMES):
        before = min(start, reach)
        x = linear("first", features[start - before : start + _BLOCK_FRAMES + reach])
        for n, dilation in enumerate(DILATIONS):
            padded = np.pad(x, ((dilation, dilation), (0, 0)))
            window = np.hstack([padded[: len(x)], x, padded[-len(x) :]])
            x = x + linear(f"mix.{n}", np.maximum(linear(f"look.{n}", window), 0))
        outputs.append(linear("last", x)[before:][:_BLOCK_FRAMES])
    return np.concatenate(outputs)


@cache
def _load_weights() -> dict[str, np.ndarray]:
    """Load the layers of the network, and the probabilities of the transitions."""
    with np.load(WEIGHTS_FILE, allow_pickle=False) as file:
        return {name: file[name].astype(np.float32) for name in file}


def _run_viterbi(
    log_probability: Float[np.ndarray, "n 5"], log_transitions: Float[np.ndarray, "5 5"]
) -> Int[np.ndarray, "n"]:
    """Find the most probable states (Viterbi 1967). Transitions lead from a row to a column."""
    scores = log_probability[0].astype(float)
    predecessors = np.zeros(log_probability.shape, np.uint8)
    for t in range(1, len(log_probability)):
        candidates = scores[:, None] + log_transitions
        predecessors[t] = candidates.argmax(0)
        scores = candidates.max(0) + log_probability[t]
    path = [int(scores.argmax())]
    for predecessor in predecessors[:0:-1]:
        path.append(int(predecessor[path[-1]]))
    return np.array(path[::-1])
