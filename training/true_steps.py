"""The true steps in motion capture. They are the labels for train_phases.py and for benchmarks.

These rules need exact joints above a floor that rests. They are the definitions of docs/motion.md.
Arrays have the right foot first.
"""

import csv
from collections.abc import Iterator
from dataclasses import replace
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

import numpy as np
from scipy.ndimage import maximum_filter1d, median_filter

from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.skeletons import LIMBS, WITH_FEET
from flowpose.geometry.vectors import norm, normalize
from flowpose.motion.gait import find_walks
from flowpose.motion.phases import RATE_HZ, Legs, Phase, Swing

# The joints of the files of motion capture.
_FILE_JOINTS = (*WITH_FEET.joints[:14], "r_heel", "l_heel", "r_toe", "l_toe")
_HORIZONTAL = (1, 0, 1)

# A foot that moves less, or is lifted less, stays where it is.
_MIN_MOTION_M = 0.06
# A slower foot always rests.
_MIN_SWING_SPEED_M_S = 0.15
# The top speed of a foot is taken from so many frames, which reach the nearest swing.
_TOP_SPEED_FRAMES = 21
# A foot rests below the first fraction of its top speed, even if the hips stand still. It swings
# above the second, even if the hips fly along in a jump.
_SWING_SPEED_FRACTIONS = 0.25, 0.5
# While the other foot stands, a shorter rest is only a hesitation of the swing.
_MIN_TOUCH_S = 0.2
# A contact is only a scuff if it is shorter than this fraction of the swings around it.
_MIN_CONTACT_FRACTION = 0.09
# While a runner's foot rests, the other one keeps this fraction of the hips' speed.
_MIN_FLIGHT_SPEED_FRACTION = 0.45
# A runner is faster than this. Somebody who hops on the spot is not.
_MIN_RUNNING_M_S = 0.4
# A runner's foot strikes when it moves back at this fraction of its top speed relative to the hips.
_STRIKE_SPEED_FRACTION = 0.7
# Two swings are one jump if they are less than this fraction of their duration apart.
_MIN_OFFSET_FRACTION = 0.3
# Two feet on the ground for longer than this are standing.
_MAX_PAUSE_S = 2.0
# A foot that is in the air for longer is held there, as in balancing on one leg.
_MAX_SWING_S = 2.5
# If the hips sink further between two swings, the person lunges or sits down.
_MAX_HIP_DROP_M = 0.2
# Somebody who lies, kneels or crawls has the hips lower above the foot than this, in leg lengths.
_MIN_HIP_HEIGHT_FRACTION = 0.65
# A swing that a clip cuts off within this time has hardly moved its foot, and is not found.
_MAX_CUT_SUPPORT_S = 0.4


class Recording(NamedTuple):
    """A clip of motion capture. Its joints are WITH_FEET in m with y up, at 30 Hz."""

    name: str
    activity: str
    joints: np.ndarray


def read_recordings(folder: Path, split: str) -> Iterator[Recording]:
    """Read the motion capture of some people from a folder like resources/mocap/feet.

    `split` is "training", "validation" for the people on whom limits were chosen, or "test".
    """
    with Path(folder / "index.tsv").open() as file:
        rows = list(csv.DictReader(file, delimiter="\t"))
    files = {name: np.load(folder / name) for name in {row["file"] for row in rows}}
    for row in rows:
        if _get_split(row["person"]) == split:
            yield Recording(
                row["clip"], row["activity"], to_joints(files[row["file"]][row["clip"]])
            )


def to_joints(array: np.ndarray) -> np.ndarray:
    """Convert joints (T, 18, 3) in mm, ordered as in resources/mocap, to WITH_FEET in m."""
    order = [_FILE_JOINTS.index(joint) for joint in WITH_FEET.joints]
    return np.ascontiguousarray(array[:, order] / 1000)


def _get_split(person: str) -> str:
    """Return to which part of the data a person belongs."""
    if person.startswith("prmd"):
        return "validation" if int(person[-2:]) % 2 else "test"
    return {"3": "validation", "5": "test", "7": "test"}.get(person[-1], "training")


def find_true_bouts(joints: np.ndarray) -> list[list[Swing]]:
    """Find the swings in which the feet take turns.

    A foot swings while its heel and its toe are faster than the hips (Zeni et al., Gait & Posture
    2008), and while it is held above the other foot. A runner's contacts are shorter than that.

    Args:
        joints: WITH_FEET in m with y up, at 30 Hz, shape (T, 18, 3).

    Returns:
        The bouts with at least two swings. Events outside the clip are -inf or inf.
    """
    feet = _Feet(joints)
    bouts: list[list[Swing]] = []
    for swing in feet.find_swings():
        if not bouts or not feet.follows(bouts[-1][-1], swing):
            bouts.append([])
        bouts[-1].append(swing)
    return [bout for bout in bouts if len(bout) > 1]


def count_true_steps(bouts: list[list[Swing]], legs: np.ndarray) -> int:
    """Count the steps that flowpose should find: the strikes in the bouts that are walks.

    `legs` are the exact hips, knees and ankles in m at 30 Hz, shape (T, 3, 2, 3).
    """
    time, unknown = np.arange(len(legs)) / RATE_HZ, np.full((len(legs), 2), np.nan)

    def if_seen(event: float) -> float:
        return event if time[2] < event < time[-3] else np.nan

    bouts = [
        [replace(s, toe_off=if_seen(s.toe_off), strike=if_seen(s.strike)) for s in bout]
        for bout in bouts
    ]
    exact = Legs(time, legs, np.array([0, 1, 1e3]), unknown, unknown)
    return sum(len(walk.steps) for walk in find_walks(bouts, exact, exact.ankles))


def _time_run(values: np.ndarray, time: np.ndarray, run: slice) -> tuple[float, float]:
    """Return when a run of positive values begins and ends; -inf and inf at the clip's ends."""
    rising, falling = [run.start - 1, run.start], [run.stop, run.stop - 1]
    start = np.interp(0, values[rising], time[rising]) if run.start > 0 else -np.inf
    end = np.interp(0, values[falling], time[falling]) if run.stop < len(time) else np.inf
    return float(start), float(end)


class _Feet:
    """The motion of both feet."""

    def __init__(self, joints: np.ndarray) -> None:
        self.time = np.arange(len(joints)) / RATE_HZ
        self.legs = joints[:, LIMBS[0]]
        self.hips, self.ankles = self.legs[:, 0].mean(1), self.legs[:, 2]
        self.heels, self.toes = (joints[:, WITH_FEET.sides(name)] for name in ("heel", "toe"))
        self.leg_length = np.median(norm(np.diff(self.legs, axis=1)).sum(1))

        # A foot that rolls over its heel or its toe is still on the ground.
        speeds = (norm(np.gradient(p, self.time, axis=0)) for p in (self.heels, self.toes))
        self.speed = np.minimum(*speeds)
        self.hip_speed = norm(np.gradient(self.hips, self.time, axis=0) * _HORIZONTAL)
        top_speed = maximum_filter1d(self.speed, _TOP_SPEED_FRAMES, axis=0)
        low, high = _SWING_SPEED_FRACTIONS
        threshold = np.minimum(self.hip_speed, high * top_speed.max(1))[:, None]
        # Positive while a foot rests, m/s.
        self.slowness = np.maximum(threshold, low * top_speed).clip(_MIN_SWING_SPEED_M_S)
        self.slowness -= self.speed

    def find_swings(self) -> list[Swing]:
        """Return the swings that move one foot relative to the other, in order."""
        stances = self.find_stances()
        events: tuple[list[float], list[float]] = ([-np.inf], [-np.inf])
        for (frames, side), running in zip(stances, self.detect_running(stances), strict=True):
            strike, toe_off = _time_run(self.slowness[:, side], self.time, frames)
            if running:
                late_strike, early_toe_off = self.time_running_stance(frames, side)
                strike, toe_off = np.fmax(strike, late_strike), np.fmin(toe_off, early_toe_off)
            events[side].extend((strike, toe_off))
        swings = []
        for side, times in enumerate(events):
            for ends in self.join_scuffs(np.reshape([*times, np.inf], (-1, 2)).tolist()):
                frames = slice(*np.searchsorted(self.time, ends))
                separation = np.diff(self.ankles[frames], axis=1)[:, 0]
                # If both feet move together, the person jumps.
                if len(separation) and norm(np.ptp(separation, axis=0)) >= _MIN_MOTION_M:
                    swings.append(Swing(ends[0], float(self.time[frames].mean()), ends[1], side))
        return sorted(swings, key=lambda swing: swing.middle)

    def find_stances(self) -> list[tuple[slice, int]]:
        """Return the frames and the side of each rest of a foot on the ground, in order."""
        resting = self.slowness > 0
        for side in (0, 1):
            for swing in find_runs(~resting[:, side]):
                resting[swing, side] = self.stays(swing, side)
        stances = [
            (rest, side)
            for side in (0, 1)
            for rest in find_runs(resting[:, side])
            if self.bears_weight(rest, side, resting[:, 1 - side])
        ]
        return sorted(stances, key=lambda stance: stance[0].start)

    def stays(self, swing: slice, side: int) -> bool:
        """Return whether a fast foot stays where it is. One that the clip cuts off may not."""
        if swing.start == 0 or swing.stop == len(self.time):
            return False
        frames = slice(swing.start - 1, swing.stop + 1)
        paths = self.heels[frames, side], self.toes[frames, side]
        return bool(min(norm(path - path[0]).max() for path in paths) < _MIN_MOTION_M)

    def bears_weight(self, rest: slice, side: int, other_rests: np.ndarray) -> bool:
        """Return whether a resting foot is on the ground, and not held in the air."""
        is_whole = rest.start > 0 and rest.stop < len(self.time)
        if is_whole and other_rests[rest].all() and np.ptp(self.time[rest]) < _MIN_TOUCH_S:
            return False
        # On stairs, too, each foot is the lower one at some time of its stance.
        height = np.minimum(self.heels[rest, :, 1], self.toes[rest, :, 1])
        return bool((height[:, side] - height[:, 1 - side]).min() < _MIN_MOTION_M)

    def detect_running(self, stances: list[tuple[slice, int]]) -> np.ndarray:
        """Return for each stance whether it and its neighbours lack a double support."""
        other = self.speed[:, ::-1] / np.maximum(self.hip_speed, _MIN_RUNNING_M_S)[:, None]
        slowest = np.array([other[frames, side].min() for frames, side in stances])
        flies = median_filter(slowest, 5, mode="mirror") > _MIN_FLIGHT_SPEED_FRACTION
        travels = [self.hip_speed[frames].min() > _MIN_RUNNING_M_S for frames, _ in stances]
        return flies & np.array(travels, bool)

    def time_running_stance(self, stance: slice, side: int) -> tuple[float, float]:
        """Return when a runner's foot strikes and lifts off, in s; NaN or infinite if unseen.

        The foot is slower than the hips for longer than that, because it swings back in the air.
        """
        frames = slice(max(stance.start - 1, 0), stance.stop + 1)
        time, hips = self.time[frames], self.hips[frames]
        forward = normalize((hips[-1] - hips[0]) * _HORIZONTAL)
        back_speed = np.gradient((hips - self.heels[frames, side]) @ forward, time)
        excess = back_speed - _STRIKE_SPEED_FRACTION * back_speed.max()
        # Of several crossings, take the one that separates slow from fast frames best.
        first = int(np.cumsum([0, *excess[: back_speed.argmax()]]).argmin())
        strike, _ = _time_run(excess, time, slice(first, len(time)))

        # The toe leaves the ground at peak knee extension (Fellin et al. 2010).
        thigh, shank = normalize(np.diff(self.legs[frames, :, side], axis=1)).swapaxes(0, 1)
        rate = np.gradient(-np.arccos(np.vecdot(thigh, shank).clip(-1, 1)), time)
        extending = [run for run in find_runs(rate > 0) if run.stop > first + 1]
        longest = max(extending, key=lambda run: rate[run].sum(), default=None)
        return strike, _time_run(rate, time, longest)[1] if longest else np.nan

    def join_scuffs(self, swings: list[list[float]]) -> list[list[float]]:
        """Join the swings of one foot, from toe-off to strike, that only a scuff separates."""
        joined = swings[:1]
        for toe_off, strike in swings[1:]:
            times = np.clip([*joined[-1], toe_off, strike], *self.time[[0, -1]])
            before, contact, after = np.diff(times)
            if min(before, after) > 0 and contact < _MIN_CONTACT_FRACTION * (before + after):
                joined[-1][1] = strike
            else:
                joined.append([toe_off, strike])
        return joined

    def follows(self, first: Swing, second: Swing) -> bool:
        """Return whether two swings are consecutive steps, with the body upright on its legs."""
        # In running, the swings overlap, but each begins and ends before the next.
        in_turn = first.toe_off <= second.toe_off and first.strike <= second.strike
        if first.leg == second.leg or not in_turn or second.toe_off - first.strike > _MAX_PAUSE_S:
            return False
        times = [(swing.toe_off, swing.middle, swing.strike) for swing in (first, second)]
        frames = np.searchsorted(self.time, times).clip(max=len(self.time) - 1)
        if np.ptp(frames, axis=1).max() > _MAX_SWING_S * RATE_HZ:
            return False
        if frames[1, 1] - frames[0, 1] < _MIN_OFFSET_FRACTION * np.ptp(frames, axis=1).min():
            return False
        height = self.hips[frames[0, 1] : frames[1, 1] + 1, 1]
        # The first foot lands between the two swings, and then the hips pass over it.
        between = slice(frames[0, 2], frames[1, 2] + 1)
        above_foot = self.hips[between, 1] - self.ankles[between, first.leg, 1]
        is_upright = above_foot.max() > _MIN_HIP_HEIGHT_FRACTION * self.leg_length
        return bool(is_upright and min(height[0], height[-1]) - height.min() < _MAX_HIP_DROP_M)


def label_phases(bouts: list[list[Swing]], time: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Give the `Phase` and the leg in the air at increasing times in s. All have the shape (n,).

    The leg is 0 for the right one, 1 for the left one, and -1 outside of single support.
    """
    phases, legs = np.zeros(len(time), int), np.full(len(time), -1)
    for bout in bouts:
        changes = [sorted((a.strike, b.toe_off)) for a, b in pairwise(bout)]
        for (a, b), change in zip(pairwise(bout), changes, strict=True):
            is_flight = b.toe_off < a.strike
            phases[slice(*np.searchsorted(time, change))] = (
                Phase.FLIGHT if is_flight else Phase.DOUBLE_SUPPORT
            )
        # A clip that begins or ends just beside a bout has cut a double support.
        if bout[0].toe_off < time[0] + _MAX_CUT_SUPPORT_S:
            phases[time < bout[0].toe_off] = Phase.DOUBLE_SUPPORT
        if bout[-1].strike > time[-1] - _MAX_CUT_SUPPORT_S:
            phases[time >= bout[-1].strike] = Phase.DOUBLE_SUPPORT
        supports = np.reshape([bout[0].toe_off, *np.ravel(changes), bout[-1].strike], (-1, 2))
        whole = np.diff(supports[np.isfinite(supports).all(1)], axis=1)
        half = np.median(whole) / 2 if len(whole) else 0.2
        for swing, (start, end) in zip(bout, supports.tolist(), strict=True):
            # A swing that the clip cuts is taken to last as long as the others.
            middle = (start + end) / 2 if np.isfinite(end - start) else swing.middle
            middle = end - half if np.isinf(start) and np.isfinite(end) else middle
            middle = start + half if np.isinf(end) and np.isfinite(start) else middle
            first, second, stop = np.searchsorted(time, [start, middle, end])
            phases[first:second], phases[second:stop] = Phase.EARLY_SWING, Phase.LATE_SWING
            legs[first:stop] = swing.leg
    return phases, legs
