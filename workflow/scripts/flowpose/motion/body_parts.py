"""The postures of the legs, arms, feet and trunk over time, as the directions of their bones."""

from dataclasses import dataclass, replace

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import FrameMask, Indices, JointMask, Points3D, Times, Values
from flowpose.geometry.interpolation import find_runs, low_pass
from flowpose.geometry.skeletons import HIPS, NECK, SHOULDERS, WITH_FEET
from flowpose.geometry.vectors import body_axes, left_to_right, normalize

# The joints of each limb from the trunk outward, and its share of the body's mass (Winter,
# Biomechanics and Motor Control of Human Movement). A leg has 0.16, but often moves the body, too.
_LIMBS = {
    "leg": (("hip", "knee", "ankle"), 0.25),
    "arm": (("shoulder", "elbow", "wrist"), 0.05),
    "foot": (("heel", "toe"), 0.015),
}
# The trunk is heavier, but it often only accompanies the legs, as in rising from a chair.
_TRUNK_MASS = 0.05
# A part is hidden if it is visible in less than this fraction of the frames.
_MIN_VISIBLE_FRACTION = 0.05
# Postures are smoothed by this much. It halves a motion that repeats four times a second.
_POSTURE_SIGMA_S = 0.06
# The heading is smoothed by this much, because hips and shoulders show it only roughly.
_HEADING_SIGMA_S = 0.5


@dataclass(frozen=True)
class BodyPart:
    """A limb or the trunk, in the n frames that have it.

    Attributes:
        name: "leg", "arm", "foot" or "trunk".
        side: "right" or "left"; "" for the trunk.
        mass: Its weight when body parts are compared, roughly its share of the body's mass.
        frames: The indices of the frames, shape (n,).
        time: Their times in s, shape (n,).
        posture: The unit vectors of its bones, side by side, shape (n, d). They are multiplied by
            180 / pi, so that a short distance between two postures is an angle in degrees.
        trunk: The posture of the trunk, shape (n, 3).
        hip_height: The height of the hips in m, shape (n,).
        visible: Whether the part is observed, and not only inferred, shape (n,).
    """

    name: str
    side: str
    mass: float
    frames: Indices
    time: Values
    posture: Float[np.ndarray, "n d"]
    trunk: Float[np.ndarray, "n 3"]
    hip_height: Values
    visible: Bool[np.ndarray, "n"]

    @property
    def seen_fraction(self) -> float:
        """The fraction of its frames in which the part is visible as a whole."""
        return float(self.visible.sum() / max(len(self.visible), 1))

    @property
    def is_hidden(self) -> bool:
        """Whether the part is hardly ever visible as a whole."""
        return self.seen_fraction <= _MIN_VISIBLE_FRACTION

    @property
    def energy(self) -> float:
        """How much the part moves: its mass times the variance of its posture where it is seen."""
        seen = self.posture[self.visible]
        return self.mass * float(seen.var(0).sum()) * self.seen_fraction if len(seen) else 0.0

    def select(self, rows: Bool[np.ndarray, "n"] | slice) -> "BodyPart":
        """Select some of its n frames."""
        names = "frames", "time", "posture", "trunk", "hip_height", "visible"
        return replace(self, **{name: getattr(self, name)[rows] for name in names})

    def during(self, start: float, end: float) -> "BodyPart":
        """Select the frames between two times in s."""
        return self.select(slice(*np.searchsorted(self.time, [start, end])))


def compute_body_parts(
    joints: Points3D, time: Times, visible: JointMask
) -> list[tuple[BodyPart, BodyPart]]:
    """Compute the postures of all body parts, in axes that turn with the person's heading.

    Args:
        joints: METRO_14 or WITH_FEET in m with y up, shape (T, J, 3); NaN where missing.
        time: The time of each frame in s, shape (T,).
        visible: The joints that were observed, shape (T, J).

    Returns:
        Pairs of a right limb and the mirrored left one, so that the same motion has the same
        postures on both sides. The trunk is paired with its own mirror image.
    """
    hips = joints[:, HIPS].mean(1)
    trunk = (joints[:, NECK] - hips)[:, None]
    heading_axes = _estimate_heading_axes(joints, time)

    def describe(
        name: str, side: int, mass: float, bones: Points3D, seen: Bool[np.ndarray, "T k"]
    ) -> BodyPart:
        directions = normalize(np.concatenate([bones, trunk], axis=1)) @ heading_axes.mT
        postures = np.degrees(directions * [1, 1, (1, -1)[side]]).reshape(len(time), -1)
        known = np.isfinite(postures).all(1)
        # Single precision halves the memory for a long video.
        postures = _smooth_runs(postures.astype(np.float32), known, _POSTURE_SIGMA_S, time)[known]
        return BodyPart(
            name=name,
            side="" if name == "trunk" else ("right", "left")[side],
            mass=mass,
            frames=np.flatnonzero(known),
            time=time[known],
            posture=postures[:, :-3],
            trunk=postures[:, -3:],
            hip_height=hips[known, 1],
            visible=np.all(seen, axis=1)[known],
        )

    trunk_visible = np.column_stack([visible[:, pair].any(1) for pair in (HIPS, SHOULDERS)])
    parts = [describe("trunk", side, _TRUNK_MASS, trunk, trunk_visible) for side in (0, 1)]
    for name, (names, mass) in _LIMBS.items():
        chains = np.transpose([WITH_FEET.sides(joint) for joint in names])
        if chains.max() >= joints.shape[1]:
            continue
        # Thighs or upper arms will do, too, if the ends of the limbs are mostly out of view.
        lacks_ends = visible[:, chains[:, -1]].sum() < visible[:, chains[:, 1]].sum() / 2
        for length in (len(names), 2) if lacks_ends else [len(names)]:
            for side, chain in enumerate(chains[:, :length]):
                bones = np.diff(joints[:, chain], axis=1)
                parts.append(describe(name, side, mass, bones, visible[:, chain[1:]]))
    return list(zip(parts[::2], parts[1::2], strict=True))


def _estimate_heading_axes(joints: Points3D, time: Times) -> Float[np.ndarray, "T 3 3"]:
    """Return axes that point forward, up and right. They turn with the person about the vertical.

    The heading is the twist of the trunk's swing-twist decomposition. A lying person has one, too.
    """
    right = left_to_right(joints, HIPS) + left_to_right(joints, SHOULDERS)
    axes = body_axes(joints[:, NECK] - joints[:, HIPS].mean(1), right)
    cosine, sine = axes[:, 0, 0] + axes[:, 2, 2], axes[:, 2, 0] - axes[:, 0, 2]
    right = np.column_stack([sine, np.zeros(len(time)), cosine])
    right = _smooth_runs(right, np.isfinite(cosine), _HEADING_SIGMA_S, time)
    return body_axes(np.broadcast_to([0.0, 1.0, 0.0], right.shape), right)


def _smooth_runs(
    values: Float[np.ndarray, "T d"], known: FrameMask, sigma_s: float, time: Times
) -> Float[np.ndarray, "T d"]:
    """Smooth each run of known frames by itself."""
    values = values.copy()
    for run in find_runs(known):
        if run.stop - run.start > 1:
            values[run] = low_pass(values[run], sigma_s, time[run])
    return values
