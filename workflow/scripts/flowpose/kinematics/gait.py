"""Gait events and parameters of forward walking and running. docs/motion.md defines them.

Steps are detected in the motion of the feet relative to the hips. So the person may be on a
treadmill, and the camera may follow them.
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

SIDES = ("right", "left")
# A leg leads while it is this far ahead of the other one.
_MIN_LEAD_M = 0.02
# In a step, the lead grows to at least this.
_MIN_PEAK_LEAD_M = 0.1
# A leg that leads for longer is standing, not stepping.
_MAX_STEP_TIME_S = 2.0
# A walking bout ends if no leg leads for longer than this.
_MAX_PAUSE_S = 0.4
# The heading is smoothed by this much, because the pelvis rotates in each step.
_HEADING_SIGMA_S = 0.4
# At least this fraction of the steps must have a flexed swing leg and a stance foot moving back.
_MIN_NORMAL_STEP_FRACTION = 2 / 3
# In gait, the trailing thigh points forward by less than this. On a bicycle, it never does.
_MAX_TRAILING_THIGH_DEG = 12
# In running, the swing knee is flexed by more than this at midstance, and the hips are low then. In
# walking, they are high.
_MIN_RUNNING_KNEE_FLEXION_DEG = 75
# A runner's foot strikes when it moves back at this fraction of its top speed relative to the hips.
_STRIKE_SPEED_FRACTION = 0.7
# The foot is flat on the ground after this fraction of the contact time.
_FOOT_FLAT_FRACTION = 0.42
# This near to the first and the last frame, the velocity of a foot is too uncertain for events.
_EDGE_MARGIN_S = 0.06
# The ground moves if the stance feet are faster than this fraction of the person's speed.
_MIN_GROUND_SPEED_FRACTION_WALKING = 0.15
# A runner's stance is too brief to measure this as precisely.
_MIN_GROUND_SPEED_FRACTION_RUNNING = 0.3
# Multiplying by this projects a vector onto the ground.
_HORIZONTAL = (1, 0, 1)


@dataclass(frozen=True)
class Step:
    """One contact of a foot with the ground. Values that the video does not show are NaN.

    Attributes:
        side: "right" or "left".
        time: The time of the foot strike in s.
        contact: The contact time in s, from the foot strike to the toe-off.
        duration: The step time in s, since the strike of the other foot.
        length: The step length in m, from the heel of the other foot at its strike.
    """

    side: str
    time: float
    contact: float
    duration: float
    length: float


@dataclass(frozen=True)
class Walk:
    """A bout of walking or running: steps without a pause.

    Attributes:
        steps: The steps, in order.
        frames: The frames of the bout.
        cadence: Steps per minute.
        speed: The speed of the hips over the ground in m/s.
        running: Whether the person runs.
        ground_moves: Whether the ground moves in the image, on a treadmill or with a moving camera.
    """

    steps: list[Step]
    frames: slice
    cadence: float
    speed: float
    running: bool
    ground_moves: bool


def find_walks(joints: Points3D, time: Times, visible: FrameMask) -> list[Walk]:
    """Find the bouts of walking or running.

    Args:
        joints: METRO_14 or WITH_FEET in m with y up, shape (T, J, 3). Without feet, the ankles
            replace the heels and toes.
        time: The time of each frame in s, shape (T,).
        visible: The frames in which the legs are visible. The others are ignored.

    Returns:
        The bouts with at least two steps, in order.
    """
    legs = _Legs(joints, time)
    right_lead = (legs.forward_offset("ankle") + legs.forward_offset("knee")) @ [0.5, -0.5]
    phases = [
        _LeadPhase(frames, side)
        for side, sign in enumerate((1, -1))
        for frames in find_runs(visible & (sign * right_lead > _MIN_LEAD_M))
        if np.abs(right_lead[frames]).max() > _MIN_PEAK_LEAD_M
        and np.ptp(time[frames]) < _MAX_STEP_TIME_S
    ]
    phases.sort(key=lambda phase: phase.frames.start)
    walks = [legs.measure_walk(bout) for bout in _split_into_bouts(phases, time) if len(bout) > 1]
    return [walk for walk in walks if walk is not None]


@dataclass(frozen=True)
class _LeadPhase:
    """The frames in which one leg is ahead. Its foot strikes, and the other one lifts off."""

    frames: slice
    side: int  # index into SIDES


def _split_into_bouts(phases: list[_LeadPhase], time: Times) -> list[list[_LeadPhase]]:
    """Return the phases in groups, split at pauses and wherever the sides do not alternate."""
    bouts = [[phases[0]]] if phases else []
    for previous, phase in pairwise(phases):
        pause = time[phase.frames.start] - time[previous.frames.stop - 1]
        if phase.side == previous.side or pause > _MAX_PAUSE_S:
            bouts.append([])
        bouts[-1].append(phase)
    return bouts


class _Legs:
    """The kinematics of both legs. Arrays have the right leg first."""

    def __init__(self, joints: Points3D, time: Times) -> None:
        self.joints = joints
        self.time = time
        self.mid_hips = joints[:, HIPS].mean(1)
        hip_axis = low_pass(left_to_right(joints, HIPS), _HEADING_SIGMA_S, time)
        self.heading = normalize(np.cross([0, 1, 0], hip_axis))
        # Forward velocities relative to the hips, m/s.
        self.heel_velocity = np.gradient(self.forward_offset("heel"), time, axis=0)
        self.toe_velocity = np.gradient(self.forward_offset("toe"), time, axis=0)
        # Angles in degrees. That of the thigh is forward from the vertical.
        self.knee_flexion = joint_angles(joints)["flexion"][:, KNEES]
        knee_drop = self.mid_hips[:, 1:2] - self.positions("knee")[..., 1]
        self.thigh_angle = np.degrees(np.arctan2(self.forward_offset("knee"), knee_drop))

    def positions(self, joint: str) -> Float[np.ndarray, "T 2 3"]:
        """Return a joint of both legs in m, or the ankles if the pose lacks it."""
        indices = WITH_FEET.sides(joint)
        if indices[0] >= self.joints.shape[1]:
            indices = WITH_FEET.sides("ankle")
        return self.joints[:, indices]

    def forward_offset(self, joint: str) -> Float[np.ndarray, "T 2"]:
        """Return how far a joint of both legs is ahead of the hips, in m."""
        return np.einsum("tsi,ti->ts", self.positions(joint) - self.mid_hips[:, None], self.heading)

    def measure_walk(self, phases: list[_LeadPhase]) -> Walk | None:
        """Return the walk that alternating lead phases make, or None if they are not gait."""
        sides = np.array([phase.side for phase in phases])
        # Between two phases, the swing leg passes the stance leg, which moves back with the ground.
        midstances = np.array([(a.frames.stop + b.frames.start) // 2 for a, b in pairwise(phases)])
        stance_sides = sides[:-1]
        stance_flexion = self.knee_flexion[midstances, stance_sides]
        swing_flexion = self.knee_flexion[midstances, sides[1:]]
        stance_velocity = self.heel_velocity[midstances, stance_sides]
        is_normal = (swing_flexion > stance_flexion) & (stance_velocity < 0)
        if is_normal.mean() < _MIN_NORMAL_STEP_FRACTION or self.is_cycling(phases):
            return None
        running = bool(
            self.hips_dip_at_midstance(phases, midstances)
            and np.median(swing_flexion) > _MIN_RUNNING_KNEE_FLEXION_DEG
        )

        # The rows of `events` and `step_times` are for the foot strikes and the toe-offs.
        events = np.array([self.find_events(phase, running) for phase in phases]).T
        start, end = self.time[[0, -1]]
        events[(events < start + _EDGE_MARGIN_S) | (events > end - _EDGE_MARGIN_S)] = np.nan
        strikes, toe_offs = events
        step_times = np.diff(events)
        if np.isnan(step_times[0]).all():
            return None
        contact_times = np.append(toe_offs[1:], np.nan) - strikes

        foot_flat_times = (strikes + _FOOT_FLAT_FRACTION * contact_times)[:-1]
        stance_times = np.where(np.isnan(foot_flat_times), self.time[midstances], foot_flat_times)
        median_step_time = float(np.nanmedian(step_times))
        ground_velocity = self.ground_velocity(stance_times, stance_sides, median_step_time)
        ground_speed = abs(np.median((ground_velocity * self.heading[midstances]).sum(-1)))
        min_fraction = (
            _MIN_GROUND_SPEED_FRACTION_RUNNING if running else _MIN_GROUND_SPEED_FRACTION_WALKING
        )
        ground_moves = bool(ground_speed > min_fraction * np.median(-stance_velocity))

        # A walker is always measured against the stance foot, because a wrong focal length makes
        # that foot slide. A runner is only if the ground moves.
        ground_weight = 1.0 if ground_moves or not running else 0.0
        ground_displacement = ground_weight * ground_velocity * step_times[..., None]
        hips = np.array([resample_linear(self.mid_hips, self.time, times) for times in events])
        hip_displacement = np.diff(hips, axis=1) * _HORIZONTAL - ground_displacement
        both_heels = resample_linear(self.positions("heel"), self.time, strikes)
        heels = both_heels[np.arange(len(phases)), sides]
        heel_displacement = np.diff(heels, axis=0) - ground_displacement[0]
        step_lengths = (heel_displacement * normalize(hip_displacement[0])).sum(-1)

        cadence = 60 / np.nanmean(step_times)
        speed = np.nansum(norm(hip_displacement)) / np.nansum(step_times)
        # The steps of a dancer or a climber do not explain the speed.
        if not abs(np.nanmean(step_lengths) * cadence / 60 - speed) < speed / 3:
            return None

        # The first step has no predecessor, and so neither a step time nor a length.
        rows = np.column_stack(
            [strikes, contact_times, [np.nan, *step_times[0]], [np.nan, *step_lengths]]
        )
        steps = [Step(SIDES[side], *row) for side, row in zip(sides, rows.tolist(), strict=True)]
        steps = [step for step in steps if np.isfinite(step.time)]
        frames = slice(phases[0].frames.start, phases[-1].frames.stop)
        return Walk(steps, frames, cadence, speed, running, ground_moves)

    def is_cycling(self, phases: list[_LeadPhase]) -> bool:
        """Return whether the trailing thigh keeps pointing forward."""
        min_angles = [self.thigh_angle[phase.frames, 1 - phase.side].min() for phase in phases]
        return bool(np.median(min_angles) > _MAX_TRAILING_THIGH_DEG)

    def hips_dip_at_midstance(self, phases: list[_LeadPhase], midstances: Indices) -> bool:
        """Return whether the hips are lower at midstance than in the phases before and after it."""
        heights = np.array([self.mid_hips[phase.frames, 1].mean() for phase in phases])
        return bool(np.median(2 * self.mid_hips[midstances, 1] - heights[1:] - heights[:-1]) < 0)

    def find_events(self, phase: _LeadPhase, running: bool) -> tuple[float, float]:
        """Return the times of the leading foot's strike and the other's toe-off; NaN if unseen."""
        frames = slice(max(phase.frames.start - 1, 0), phase.frames.stop + 1)
        time = self.time[frames]
        heel_velocity = self.heel_velocity[frames, phase.side]
        trailing_side = 1 - phase.side
        if running:
            threshold = _STRIKE_SPEED_FRACTION * min(heel_velocity.min(), 0)
            until_peak = slice(heel_velocity.argmin() + 1)
            strike = _find_zero_crossing(heel_velocity[until_peak] - threshold, time[until_peak])
            # The toe leaves the ground at peak knee extension (Fellin et al. 2010).
            extension_rate = -np.gradient(self.knee_flexion[frames, trailing_side], time)
            toe_off = _find_zero_crossing(extension_rate, time)
        else:
            # The heel is farthest ahead of the hips, the toe farthest behind (Zeni et al. 2008).
            strike = _find_zero_crossing(heel_velocity, time)
            toe_off = _find_zero_crossing(-self.toe_velocity[frames, trailing_side], time)
        return strike, toe_off

    def ground_velocity(
        self, times: Values, sides: Indices, step_time: float
    ) -> Float[np.ndarray, "n 3"]:
        """Return the horizontal velocity of stance feet in m/s, over a third of a step time."""
        half_window = step_time / 6
        toes = self.positions("toe")
        before = resample_linear(toes, self.time, times - half_window)
        after = resample_linear(toes, self.time, times + half_window)
        return (after - before)[np.arange(len(sides)), sides] * _HORIZONTAL / (2 * half_window)


def _find_zero_crossing(values: Values, time: Values) -> float:
    """Return the time at which values change from positive to negative; NaN if they do not.

    Of several crossings, this is the one at which the cumulative sum is largest.
    """
    last = int(np.cumsum(values).argmax())
    if values[last] <= 0 or last == len(values) - 1:
        return float("nan")
    return float(np.interp(0, -values[last : last + 2], time[last : last + 2]))
