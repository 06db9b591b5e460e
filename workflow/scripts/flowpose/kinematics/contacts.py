"""When each foot is on the ground, from the pose alone. docs/motion.md describes the rules.

A foot on the ground moves with the ground. This holds however somebody walks. The ground itself may
move: on a treadmill, or if the camera follows the person.
"""

import numpy as np
import scipy  # Its submodules load lazily.
from jaxtyping import Bool, Float

from flowpose.arrays import FrameMask, Points3D, Times, Values, Vectors
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.skeletons import HIPS, WITH_FEET
from flowpose.geometry.vectors import norm, normalize

# For the right and the left foot in each frame: 1 on the ground, 0 in the air. The foot lands or
# lifts off where the linear interpolation is 0.5.
Contact = Float[np.ndarray, "T 2"]
FootPoints = Float[np.ndarray, "T 2 3"]  # a point or a vector of the right and the left foot

# Multiplying by this projects a vector onto the ground.
HORIZONTAL = (1, 0, 1)
# A foot that moves less, or is lifted less, cannot be told from the errors of a pose.
MIN_MOTION_M = 0.06

# The ground's velocity is averaged over about two steps, with this standard deviation.
_GROUND_SIGMA_S = 0.5
# A foot that is this much higher than the other one is e times less likely to be on the ground.
_LIFT_SCALE_M = 0.05
# The typical error of a resting foot's velocity. A slower foot always rests.
_SPEED_ERROR_M_S = 0.15
# Reweighting steps toward the median of the feet's velocities, and as many toward their mode.
_REWEIGHTING_STEPS = 5
# The top speed of the feet is taken from a window of this length, which reaches the nearest swing.
_TOP_SPEED_WINDOW_S = 0.7
# A foot rests below this fraction of its top speed, even if the hips stand still. In ordinary
# walking, they have 0.3 of it.
_MIN_SWING_SPEED_FRACTION = 0.25
# A foot swings above this fraction of the top speed of both, even if the hips fly along in a jump.
_MAX_SWING_SPEED_FRACTION = 0.5
# While the other foot stands, a shorter rest is only a hesitation of the swing.
_MIN_TOUCH_S = 0.2
# The foot of a runner strikes when it moves back at this fraction of its top speed relative to the
# hips.
_STRIKE_SPEED_FRACTION = 0.7
# When a walker's foot lands or lifts off, the other one has less than this fraction of the hips'
# speed. In motion capture, walkers have up to 0.3, and runners 0.5 to 1.4.
_MAX_SUPPORT_SPEED_FRACTION = 0.45
# This is decided by the median of so many consecutive stances.
_STANCES_FOR_RUNNING = 5
# A runner is faster than this, even in slow motion. Somebody who hops on the spot is not.
_MIN_RUNNING_M_S = 0.4


def estimate_contact(joints: Points3D, time: Times) -> Contact:
    """Estimate when each foot is on the ground.

    A foot swings while its heel and its toe are faster over the ground than the hips (Zeni et al.,
    Gait & Posture 2008), and while it is held above the other foot. A runner's contacts are
    shorter than that, and are timed by rules of their own.

    Args:
        joints: METRO_14 or WITH_FEET in m with y up, shape (T, J, 3). The legs must be finite.
            Without feet, the ankles replace the heels and toes.
        time: The time of each frame in s, shape (T,), with at least two frames.

    Returns:
        The contact of the right and the left foot, shape (T, 2): 1 on the ground, 0 in the air.
        It passes 0.5 at each foot strike and toe-off, so these are known between frames, too.
    """
    feet = _Feet(joints, time)
    stances = feet.find_stances()
    events: tuple[list[float], list[float]] = ([], [])
    for (frames, side), running in zip(stances, feet.detect_running(stances), strict=True):
        strike, toe_off = time_run(feet.slowness[:, side], time, frames)
        if running:
            late_strike, early_toe_off = feet.time_running_stance(frames, side)
            strike, toe_off = np.fmax(strike, late_strike), np.fmin(toe_off, early_toe_off)
        events[side].extend((strike, toe_off))
    return np.column_stack([_sample_intervals(np.array(times), time) for times in events])


def get_both_sides(joints: Points3D, name: str) -> FootPoints:
    """Select a joint of both legs.

    Args:
        joints: METRO_14 or WITH_FEET, shape (T, J, 3).
        name: The joint without its side, such as "heel".

    Returns:
        The right and the left joint, shape (T, 2, 3). The ankles replace missing heels and toes.
    """
    indices = WITH_FEET.sides(name)
    return joints[:, indices if indices[0] < joints.shape[1] else WITH_FEET.sides("ankle")]


def time_run(values: Values, time: Values, run: slice) -> tuple[float, float]:
    """Find when a run of positive values begins and ends, by linear interpolation.

    Args:
        values: One value for each frame, shape (n,).
        time: The time of each frame in s, shape (n,).
        run: Frames whose first and last value are positive, while those next to them are not.

    Returns:
        The two times in s. They are -inf and inf if the run reaches the first or the last frame.

    Example:
        >>> time_run(np.array([-3.0, 1, 2]), np.array([0.0, 1, 2]), slice(1, 3))
        (0.75, inf)
    """
    rising, falling = [run.start - 1, run.start], [run.stop, run.stop - 1]
    start = np.interp(0, values[rising], time[rising]) if run.start > 0 else -np.inf
    end = np.interp(0, values[falling], time[falling]) if run.stop < len(time) else np.inf
    return float(start), float(end)


class _Feet:
    """The motion of both feet over the ground. Arrays have the right foot first."""

    def __init__(self, joints: Points3D, time: Times) -> None:
        self.time = time
        self.joints = joints
        heels, toes = get_both_sides(joints, "heel"), get_both_sides(joints, "toe")
        ground = estimate_ground_velocity((heels + toes) / 2, time)
        ground_path = np.cumsum(ground * np.gradient(time)[:, None], axis=0)
        self.hips = joints[:, HIPS].mean(1) - ground_path
        self.heels = heels - ground_path[:, None]
        self.toes = toes - ground_path[:, None]

        # A foot that rolls over its heel or its toe is still on the ground.
        self.speed = np.minimum(
            *(norm(np.gradient(p, time, axis=0)) for p in (self.heels, self.toes))
        )
        self.hip_speed = norm(np.gradient(self.hips, time, axis=0) * HORIZONTAL)
        window = round(_TOP_SPEED_WINDOW_S / np.median(np.diff(time))) | 1
        top_speed = scipy.ndimage.maximum_filter1d(self.speed, window, axis=0)
        threshold = np.minimum(self.hip_speed, _MAX_SWING_SPEED_FRACTION * top_speed.max(1))
        floor = np.maximum(_MIN_SWING_SPEED_FRACTION * top_speed, _SPEED_ERROR_M_S)
        # Positive while a foot rests, m/s.
        self.slowness = np.maximum(threshold[:, None], floor) - self.speed

    def find_stances(self) -> list[tuple[slice, int]]:
        """Return the frames and the side of each rest of a foot on the ground, in order."""
        resting = self.slowness > 0
        for side in (0, 1):
            for swing in find_runs(~resting[:, side]):
                resting[swing, side] = self.is_jitter(swing, side)
        stances = [
            (rest, side)
            for side in (0, 1)
            for rest in find_runs(resting[:, side])
            if self.bears_weight(rest, side, resting[:, 1 - side])
        ]
        return sorted(stances, key=lambda stance: stance[0].start)

    def is_jitter(self, swing: slice, side: int) -> bool:
        """Return whether a fast foot stays where it is. One that the video cuts off may not."""
        if swing.start == 0 or swing.stop == len(self.time):
            return False
        frames = slice(swing.start - 1, swing.stop + 1)
        paths = self.heels[frames, side], self.toes[frames, side]
        return bool(min(norm(path - path[0]).max() for path in paths) < MIN_MOTION_M)

    def bears_weight(self, rest: slice, side: int, other_rests: FrameMask) -> bool:
        """Return whether a resting foot is on the ground, and not held in the air."""
        is_whole = rest.start > 0 and rest.stop < len(self.time)
        if is_whole and other_rests[rest].all() and np.ptp(self.time[rest]) < _MIN_TOUCH_S:
            return False
        # On stairs, too, each foot is the lower one at some time of its stance.
        height = np.minimum(self.heels[rest, :, 1], self.toes[rest, :, 1])
        return bool((height[:, side] - height[:, 1 - side]).min() < MIN_MOTION_M)

    def detect_running(self, stances: list[tuple[slice, int]]) -> Bool[np.ndarray, "n"]:
        """Return for each stance whether it and its neighbours lack a double support."""
        support_speed = self.speed[:, ::-1] / np.maximum(self.hip_speed, _MIN_RUNNING_M_S)[:, None]
        slowest = np.array([support_speed[frames, side].min() for frames, side in stances])
        slowest = scipy.ndimage.median_filter(slowest, _STANCES_FOR_RUNNING, mode="mirror")
        travels = [self.hip_speed[frames].min() > _MIN_RUNNING_M_S for frames, _ in stances]
        return (slowest > _MAX_SUPPORT_SPEED_FRACTION) & np.array(travels, bool)

    def time_running_stance(self, stance: slice, side: int) -> tuple[float, float]:
        """Return when a runner's foot strikes and lifts off, in s; NaN or infinite if unseen.

        The foot is slower than the hips for longer than that, because it swings back in the air.
        """
        frames = slice(max(stance.start - 1, 0), stance.stop + 1)
        time, hips = self.time[frames], self.hips[frames]
        forward = normalize((hips[-1] - hips[0]) * HORIZONTAL)
        back_speed = np.gradient((hips - self.heels[frames, side]) @ forward, time)
        excess = back_speed - _STRIKE_SPEED_FRACTION * back_speed.max()
        # Of several crossings, take the one that separates slow from fast frames best.
        first = int(np.cumsum([0, *excess[: back_speed.argmax()]]).argmin())
        strike, _ = time_run(excess, time, slice(first, len(time)))

        # The toe leaves the ground at peak knee extension (Fellin et al. 2010).
        hip, knee, ankle = (
            get_both_sides(self.joints[frames], name)[:, side] for name in ("hip", "knee", "ankle")
        )
        extension = -np.arccos(
            (normalize(knee - hip) * normalize(ankle - knee)).sum(-1).clip(-1, 1)
        )
        rate = np.gradient(extension, time)
        extending = [run for run in find_runs(rate > 0) if run.stop > first + 1]
        longest = max(extending, key=lambda run: rate[run].sum(), default=None)
        return strike, time_run(rate, time, longest)[1] if longest else np.nan


def estimate_ground_velocity(feet: FootPoints, time: Times) -> Vectors:
    """Estimate the velocity of the ground: the most common one of the lower foot.

    Iteratively reweighted means find the geometric median, and go on from there to the mode.

    Args:
        feet: The middle of the right and the left foot in m with y up, shape (T, 2, 3).
        time: The time of each frame in s, shape (T,).

    Returns:
        The velocity around each frame in m/s, shape (T, 3).
    """
    velocity = np.gradient(feet, time, axis=0)
    height = feet[..., 1]
    is_low = np.exp((height.min(1, keepdims=True) - height) / _LIFT_SCALE_M)
    sigma_frames = _GROUND_SIGMA_S / np.median(np.diff(time))
    ground = np.zeros((len(time), 3))
    for power in np.repeat([1, 3], _REWEIGHTING_STEPS):
        distance = np.hypot(norm(velocity - ground[:, None]), _SPEED_ERROR_M_S)
        weights = (is_low / distance**power)[..., None]
        sums = np.hstack([(weights * velocity).sum(1), weights.sum(1)])
        sums = scipy.ndimage.gaussian_filter1d(sums, sigma_frames, axis=0)
        ground = sums[:, :3] / sums[:, 3:]
    return ground


def _sample_intervals(events: Values, time: Times) -> Float[np.ndarray, "T"]:
    """Return 1 from each even event to the next and 0 elsewhere, with ramps of two frames."""
    n_passed = np.searchsorted(events, time)
    padded = np.concatenate([[-np.inf], events, [np.inf]])
    distance = np.minimum(time - padded[n_passed], padded[n_passed + 1] - time)
    signed_distance = np.where(n_passed % 2, distance, -distance)
    return np.clip(0.5 + signed_distance / (2 * np.median(np.diff(time))), 0, 1)
