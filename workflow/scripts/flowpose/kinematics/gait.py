"""The steps of somebody who walks or runs forward. docs/motion.md has the definitions.

Steps are found in the motion of the feet relative to the hips. So the person may be on a treadmill,
and the camera may follow them.
"""

from dataclasses import dataclass
from itertools import pairwise

import numpy as np
from jaxtyping import Float

from flowpose.arrays import FrameMask, Indices, Points3D, Times, Values
from flowpose.geometry.interpolation import find_runs, low_pass, resample_linear
from flowpose.geometry.skeletons import HIPS, KNEES, WITH_FEET
from flowpose.geometry.vectors import left_to_right, norm, normalize
from flowpose.kinematics.joint_angles import joint_angles

# A leg leads if it is so far ahead of the other one, m. In a step, it gets at least that far.
_LEADS_M, _STEP_M = 0.02, 0.1
# The longest step, and the longest time for which no leg leads between two steps, s.
_LONGEST_S, _PAUSE_S = 2.0, 0.4
# Width of the filter for the direction in which the person faces, s. The pelvis turns in each step.
_HEADING_S = 0.4
# The person runs if the knee of the leg that passes the other one is bent by more than this, and
# the hips are low at that moment. In walking, they are high.
_RUNS_DEG = 75
# A runner's foot lands when it moves back with this part of its top speed, relative to the hips.
_LANDS = 0.7
# After this part of its contact, a foot is flat on the ground.
_FLAT = 0.42
# So near to the first and the last frame, s, the speed of a foot is not known well enough.
_ENDS_S = 0.06
# The ground moves if feet that stand are faster than this part of the person's speed. A runner's
# feet stand too briefly to tell this as exactly.
_MOVES, _MOVES_IF_RUNNING = 0.15, 0.3
# In each step, a thigh points forward by less than this. On a bicycle, it never does.
_THIGH_DEG = 12


@dataclass(frozen=True)
class Step:
    """The contact of a foot with the ground. What the video does not show is NaN."""

    side: str  # "right" or "left"
    time: float  # when the foot lands, s
    contact: float  # how long it stays on the ground, s
    duration: float  # time since the other foot has landed, s
    length: float  # how far it lands ahead of the place where the other foot has landed, m


@dataclass(frozen=True)
class Walk:
    """Steps without a pause."""

    steps: list[Step]
    frames: slice
    cadence: float  # steps per minute
    speed: float  # of the hips over the ground, m/s
    running: bool  # whether the person runs
    # Whether the ground moves in the image: on a treadmill, or if the camera moves.
    ground_moves: bool


def find_walks(joints: Points3D, time: Times, seen: FrameMask) -> list[Walk]:
    """The parts with two steps or more, of the frames in which the legs are `seen`.

    The joints have y up. If they have no feet, the ankles are used in their place.
    """
    legs = _Legs(joints, time)
    lead = (legs.ahead("ankle") + legs.ahead("knee")) @ [0.5, -0.5]
    leads = [
        _Lead(frames, side)
        for side, sign in enumerate((1, -1))
        for frames in find_runs(seen & (sign * lead > _LEADS_M))
        if np.abs(lead[frames]).max() > _STEP_M and np.ptp(time[frames]) < _LONGEST_S
    ]
    groups: list[list[_Lead]] = []
    for now in sorted(leads, key=lambda of: of.frames.start):
        last = groups[-1][-1] if groups else now
        if now.side == last.side or time[now.frames.start] - time[last.frames.stop - 1] > _PAUSE_S:
            groups.append([])
        groups[-1].append(now)
    return [walk for group in groups if len(group) > 1 and (walk := legs.walk(group))]


@dataclass(frozen=True)
class _Lead:
    """Frames in which a leg is ahead (0: right, 1: left). It lands, and the other one lifts off."""

    frames: slice
    side: int


class _Legs:
    """The motion of the legs. Arrays have the right one first."""

    def __init__(self, joints: Points3D, time: Times) -> None:
        self.joints, self.time = joints, time
        self.hips = joints[:, HIPS].mean(1)
        right = low_pass(left_to_right(joints, HIPS), _HEADING_S, time)
        self.forward = normalize(np.cross([0, 1, 0], right))
        # Forward velocities relative to the hips, m/s.
        self.heel, self.toe = (np.gradient(self.ahead(of), time, axis=0) for of in ("heel", "toe"))
        self.knee = joint_angles(joints)["flexion"][:, KNEES]
        below = self.hips[:, 1:2] - self.pair("knee")[..., 1]
        self.thigh = np.degrees(np.arctan2(self.ahead("knee"), below))

    def pair(self, joint: str) -> Float[np.ndarray, "T 2 3"]:
        """A joint of both legs, m."""
        both = WITH_FEET.sides(joint)
        return self.joints[:, both] if both[0] < self.joints.shape[1] else self.pair("ankle")

    def ahead(self, joint: str) -> Float[np.ndarray, "T 2"]:
        """How far a joint of both legs is ahead of the hips, m."""
        return np.einsum("tsi,ti->ts", self.pair(joint) - self.hips[:, None], self.forward)

    def walk(self, leads: list[_Lead]) -> Walk | None:
        """The steps of legs that lead in turns; None if the person does something else."""
        sides = np.array([of.side for of in leads])
        # Where a bent leg passes the other one, that one stands, and moves back as the ground does.
        passes = np.array([(a.frames.stop + b.frames.start) // 2 for a, b in pairwise(leads)])
        stands, swings = (passes, sides[:-1]), (passes, sides[1:])
        usual = (self.knee[swings] > self.knee[stands]) & (self.heel[stands] < 0)
        behind = [self.thigh[of.frames, 1 - of.side].min() for of in leads]
        if usual.mean() < 2 / 3 or np.median(behind) > _THIGH_DEG:
            return None
        between = np.array([self.hips[of.frames, 1].mean() for of in leads])
        low = np.median(2 * self.hips[passes, 1] - between[1:] - between[:-1]) < 0
        running = bool(low and np.median(self.knee[swings]) > _RUNS_DEG)
        events = np.array([self.events(lead, running) for lead in leads]).T
        events[(events < self.time[0] + _ENDS_S) | (events > self.time[-1] - _ENDS_S)] = np.nan
        (lands, lifts), durations = events, np.diff(events)
        if np.isnan(durations[0]).all():
            return None
        contacts = np.append(lifts[1:], np.nan) - lands
        flat = (lands + _FLAT * contacts)[:-1]
        middles = np.where(np.isnan(flat), self.time[passes], flat)
        ground = self.ground(middles, sides[:-1], float(np.nanmedian(durations)))
        along = np.median((ground * self.forward[passes]).sum(-1))
        least = _MOVES_IF_RUNNING if running else _MOVES
        moves = bool(abs(along) > least * np.median(-self.heel[stands]))
        # From each landing to the next, and from each lift-off: how far ground and hips move, m.
        # A walker's standing foot always counts, because a wrong focal length makes it slide.
        slid = (moves or not running) * ground * durations[..., None]
        hips = np.array([resample_linear(self.hips, self.time, times) for times in events])
        ways = np.diff(hips, axis=1) * [1, 0, 1] - slid
        heels = resample_linear(self.pair("heel"), self.time, lands)[np.arange(len(leads)), sides]
        lengths = ((np.diff(heels, axis=0) - slid[0]) * normalize(ways[0])).sum(-1)
        rows = np.array([lands, contacts, [np.nan, *durations[0]], [np.nan, *lengths]]).T.tolist()
        steps = [Step(("right", "left")[side], *row) for side, row in zip(sides, rows, strict=True)]
        cadence, speed = 60 / np.nanmean(durations), np.nansum(norm(ways)) / np.nansum(durations)
        # The steps of a dancer or a climber do not explain the speed.
        if not abs(np.nanmean(lengths) * cadence / 60 - speed) < speed / 3:
            return None
        span = slice(leads[0].frames.start, leads[-1].frames.stop)
        landed = [step for step in steps if np.isfinite(step.time)]
        return Walk(landed, span, cadence, speed, running, moves)

    def events(self, lead: _Lead, running: bool) -> tuple[float, float]:
        """When the leading foot lands, and when the other one lifts off, s; NaN: not seen."""
        frames = slice(max(lead.frames.start - 1, 0), lead.frames.stop + 1)
        time, heel, other = self.time[frames], self.heel[frames, lead.side], 1 - lead.side
        if running:
            # The toe leaves the ground when the knee is straightest (Fellin et al. 2010).
            straightens = -np.gradient(self.knee[frames, other], time)
            slower = heel[: heel.argmin() + 1] - _LANDS * min(heel.min(), 0)
            return _falls(slower, time[: len(slower)]), _falls(straightens, time)
        # The heel is farthest ahead of the hips, and the toe farthest behind (Zeni et al. 2008).
        return _falls(heel, time), _falls(-self.toe[frames, other], time)

    def ground(self, times: Values, sides: Indices, step: float) -> Float[np.ndarray, "n 3"]:
        """The horizontal velocity of feet around these times, m/s, if a `step` takes so long, s."""
        half = step / 6
        before, after = (
            resample_linear(self.pair("toe"), self.time, times + by) for by in (-half, half)
        )
        return (after - before)[np.arange(len(sides)), sides] * [1, 0, 1] / (2 * half)


def _falls(values: Values, time: Values) -> float:
    """The time at which values turn from positive to negative; NaN if they do not.

    If they do so several times, this is where their sum up to then is largest.
    """
    last = int(np.cumsum(values).argmax())
    if values[last] <= 0 or last == len(values) - 1:
        return float("nan")
    return float(np.interp(0, -values[last : last + 2], time[last : last + 2]))
