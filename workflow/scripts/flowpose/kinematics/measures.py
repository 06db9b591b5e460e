"""What is measured of a person's motion, as tables and sentences: see docs/motion.md."""

from dataclasses import dataclass

import numpy as np
import pandas as pd
from scipy.ndimage import maximum_filter1d

from flowpose.arrays import Angle, Times
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.skeletons import ANKLES, HIPS, KNEES, LIMBS, METRO_14
from flowpose.kinematics.comparison import PoseComparison, align_to_ground
from flowpose.kinematics.gait import Walk, find_walks
from flowpose.kinematics.repetitions import Repetition, find_repetitions

SIDES = ("right", "left")
# The angles that people look for: their names, and their angle and joint in `joint_angles`.
ANGLES = {
    f"{side} {name}": (angle, f"{side[0]}_{name.split()[0]}")
    for name, angle in (
        ("knee flexion", "flexion"),
        ("hip flexion", "flexion"),
        ("ankle dorsiflexion", "flexion"),
        ("hip adduction", "adduction"),
        ("shoulder elevation", "elevation"),
        ("elbow flexion", "flexion"),
    )
    for side in SIDES
} | {"trunk lean forward": ("lean_forward", "neck"), "trunk lean right": ("lean_right", "neck")}
# A limb is mentioned if it is not seen in this part of the frames. That part counts as all.
_OFTEN, _ALWAYS = 0.2, 0.9
# So long before and after a walk, s, a motion is a step, too, and not a repetition.
_AROUND_WALK_S = 0.5
# From the side, the far ankle is hidden in every step, but not for longer than this, s.
_HIDDEN_S = 1.0
# Decimals of each unit in tables for people.
_DIGITS = {"deg": 0, "s": 2, "m": 2, "m/s": 2, "1/min": 0}
# Nobody runs with fewer steps per minute.
_SLOWEST_RUN = 110
# Angles that move by this part of the counted one belong to a repetition, too.
_TAKES_PART = 0.5


@dataclass(frozen=True)
class Motion:
    """What a person does in a sequence."""

    time: Times  # of each frame, s
    angles: dict[str, Angle]  # ANGLES, degrees; NaN where their joints were not seen
    walks: list[Walk]
    counted_angle: str  # the angle by which the repetitions were counted
    repetitions: list[Repetition]
    other_side_count: int  # how many more the other arm or leg makes, in turns or afterwards
    visibility_note: str  # a sentence about the limbs that were not seen; empty if all were
    guessed_settings: list[str]  # which of `height` and `focal_length` were not known


def measure_motion(pose: PoseComparison, has_height: bool = False) -> Motion:
    """Find the angles, steps and repetitions; `has_height`: the pose has the person's true size."""
    time, index, every = pose.header.time, METRO_14.index, pose.angles(pose.after)
    angles = {name: every[angle][:, index[joint]] for name, (angle, joint) in ANGLES.items()}
    joints, walks = pose.after.joints_3d.astype(np.float64), []
    legs, hidden = ANKLES + KNEES + HIPS, round(_HIDDEN_S * pose.header.fps)
    if np.isfinite(joints[:, legs]).all():
        lately = maximum_filter1d(pose.visible[:, ANKLES], hidden + 1, axis=0)
        seen = np.all(lately, axis=1) & np.all(pose.in_image[:, legs], axis=1)
        walks = find_walks(align_to_ground(joints, time), time, seen)
    walking = np.zeros(len(time), bool)
    for walk in walks:
        start, end = time[walk.frames][[0, -1]]
        walking |= (time > start - _AROUND_WALK_S) & (time < end + _AROUND_WALK_S)
    others = {name: np.where(walking, np.nan, angle) for name, angle in angles.items()}
    video = pose.header.video
    known = {"height": has_height, "focal_length": video.focal_length or video.intrinsics}
    guessed = [key for key in known if not known[key]]
    return Motion(time, angles, walks, *_repeated(others, time), _unseen(pose), guessed)


def _repeated(angles: dict[str, Angle], time: Times) -> tuple[str, list[Repetition], int]:
    """`repeated`, `repetitions` and `other_side` of a `Motion`."""
    found = find_repetitions(angles, time)
    if not found:
        return "", [], 0
    name, repetitions = next(iter(found.items()))
    side, _, kind = name.partition(" ")
    other = f"{SIDES[side == 'right']} {kind}"
    if other not in found:
        return name, repetitions, 0
    both = np.array([angles[name], angles[other]])
    both = both[:, np.isfinite(both).all(0)]
    together = both.shape[1] > 1 and np.cov(both)[0, 1] > both.std(1).prod() / 2
    return name, repetitions, 0 if together else len(found[other])


def _unseen(pose: PoseComparison) -> str:
    """A sentence such as "The legs are not in the picture"."""
    said = []
    for limb, joints in zip(("leg", "arm"), LIMBS[:, 1:], strict=True):
        right, left = (_why_unseen(pose, side) for side in joints.T.tolist())
        whose = {f"right {limb} is": right, f"left {limb} is": left}
        whose = {f"{limb}s are": right} if right == left else whose
        said += [f"the {who} {why}" for who, why in whose.items() if why]
    sentence = "; ".join(said).capitalize()
    return sentence and f"{sentence}. Angles that were not seen are left out."


def _why_unseen(pose: PoseComparison, joints: list[int]) -> str:
    """Why, and how often, one of these joints is not seen; empty if this is rare."""
    unseen, outside = (1 - of[:, joints].all(1).mean() for of in (pose.visible, pose.in_image))
    if unseen < _OFTEN:
        return ""
    why = "not in the picture" if outside > unseen / 2 else "hidden"
    return why if unseen > _ALWAYS else f"{why} {10 * round(10 * unseen)} % of the time"


def build_tables(motion: Motion) -> dict[str, pd.DataFrame]:
    """The tables that have rows. Their first column names a row; the others have "name (unit)"."""
    steps = enumerate((step for walk in motion.walks for step in walk.steps), 1)
    rows = [(f"{n} {of.side}", of.time, of.contact, of.duration, of.length) for n, of in steps]
    columns = "step", "foot contact (s)", "contact time (s)", "step time (s)", "step length (m)"
    found = {
        "angles": pd.DataFrame(_extremes(name, motion) for name in motion.angles),
        "repetitions": _repetitions(motion) if motion.repetitions else [],
        "steps": pd.DataFrame(rows, columns=columns),
    }
    return {name: table for name, table in found.items() if len(table)}


def compute_totals(motion: Motion) -> dict[str, float]:
    """The numbers of repetitions and steps, and their means if there are any."""
    walks, found = motion.walks, build_tables(motion)
    counts = [len(walk.steps) for walk in walks]
    total: dict[str, float] = {"repetitions": len(motion.repetitions), "steps": sum(counts)}
    if motion.repetitions:
        total["repetition time (s)"] = found["repetitions"]["duration (s)"].mean()
        periods = found["repetitions"]["turn (s)"].diff()
        # Without the breaks between sets.
        total["period (s)"] = periods[periods < 2 * periods.median()].mean()
        total["repetitions of the other side"] = motion.other_side_count
    if walks:
        total["cadence (1/min)"] = np.average([of.cadence for of in walks], weights=counts)
        total["speed (m/s)"] = np.average([of.speed for of in walks], weights=counts)
        total |= found["steps"][["step length (m)", "contact time (s)"]].mean().to_dict()
    return total


def describe_motion(motion: Motion) -> list[str]:
    """The main results, and what the reader has to know about them."""
    total, said = compute_totals(motion), []
    if motion.repetitions:
        said.append(
            f"{total['repetitions']} repetitions, counted by the {motion.counted_angle}: one every "
            f"{total['period (s)']:.2f} s ({60 / total['period (s)']:.0f} per minute)."
        )
        if motion.other_side_count:
            said.append(f"The other side makes {motion.other_side_count} repetitions of its own.")
        during = slice(motion.repetitions[0].peak_frame, motion.repetitions[-1].peak_frame)
        gaps = find_runs(np.isnan(motion.angles[motion.counted_angle][during]))
        if any(np.ptp(motion.time[during][gap]) > total["period (s)"] / 2 for gap in gaps):
            said.append("There may be more, because this angle was not seen for a while.")
    if motion.walks:
        said.append(
            f"{total['steps']} steps: {total['cadence (1/min)']:.0f} per minute, "
            f"{total['step length (m)']:.2f} m long, at {total['speed (m/s)']:.2f} m/s."
        )
    said = said or ["No steps and no repetitions were found."]
    largest = build_tables(motion)["angles"].dropna().nlargest(3, "range (deg)")
    ranges = [f"{row['angle']} {row['range (deg)']:.0f}" for _, row in largest.iterrows()]
    if ranges:
        said.append(f"The largest ranges of motion, in degrees: {', '.join(ranges)}.")
        said.append("Ranges are often 5 degrees off, and sometimes 10 to 20.")
    if any(walk.ground_moves for walk in motion.walks):
        said.append("The ground or the camera moves, so the speed is measured at the feet.")
    if any(walk.running and walk.cadence < _SLOWEST_RUN for walk in motion.walks):
        said.append("This looks like slow motion. If so, set fps to the rate of the recording.")
    if motion.walks and (keys := " and ".join(motion.guessed_settings)):
        said.append(f"Set {keys}, or lengths and speed may be wrong by 10 to 20 %.")
    return said + [motion.visibility_note] * bool(motion.visibility_note)


def format_table(table: pd.DataFrame) -> pd.DataFrame:
    """A table as text, with as many decimals as its units deserve; unknown values are empty."""
    table = table.copy()
    for name in table.columns[1:]:
        digits = _DIGITS.get(split_column(name)[1], 0)
        table[name] = ["" if pd.isna(value) else f"{value:z.{digits}f}" for value in table[name]]
    return table


def _extremes(name: str, motion: Motion) -> dict[str, object]:
    """The row of an angle."""
    angle = pd.Series(motion.angles[name], motion.time).dropna()
    return {
        "angle": name,
        "range (deg)": angle.max() - angle.min(),
        "smallest (deg)": angle.min(),
        "smallest at (s)": angle.idxmin() if len(angle) else np.nan,
        "largest (deg)": angle.max(),
        "largest at (s)": angle.idxmax() if len(angle) else np.nan,
        "seen (%)": 100 * len(angle) / len(motion.time),
    }


def _repetitions(motion: Motion) -> pd.DataFrame:
    """A row for each repetition, with the ranges of the angles that move most."""
    angles, found, time = pd.DataFrame(motion.angles), motion.repetitions, motion.time
    ranges = pd.DataFrame(angles[of.frames].max() - angles[of.frames].min() for of in found)
    ranges = ranges.loc[:, ranges.mean() >= _TAKES_PART * ranges[motion.counted_angle].mean()]
    rows = [(str(n), of.start, time[of.peak_frame], of.end - of.start) for n, of in enumerate(found, 1)]
    table = pd.DataFrame(rows, columns=["repetition", "start (s)", "turn (s)", "duration (s)"])
    return table.join(ranges.add_suffix(" range (deg)"))


def split_column(column: str) -> tuple[str, str]:
    """The name and the unit of a column."""
    name, _, unit = column.removesuffix(")").partition(" (")
    return name, unit
