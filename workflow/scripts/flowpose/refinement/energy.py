"""The energy of a person's pose in space, in metres. docs/method.md explains its terms."""

from dataclasses import dataclass
from functools import cached_property

import numpy as np
from jaxtyping import Float
from scipy.ndimage import gaussian_filter1d, minimum_filter1d, uniform_filter1d
from scipy.spatial.transform import Rotation

from flowpose.arrays import Joints2D, Joints3D, Times, Vectors, Weights
from flowpose.pose.camera import NEAREST_M, Camera
from flowpose.pose.gaps import low_pass
from flowpose.pose.skeletons import LENGTH_BONES, METRO_14
from flowpose.refinement.equations import Equations

# How far each residual usually is from 0, in metres at the person; those over time in 0.1 s. Beyond
# this, it counts linearly instead of quadratically (smooth L1 loss).
ESTIMATE_M = 0.05
DETECTION_M = 0.03
BONE_M = 0.01
# The sides of the trunk get shorter and longer when the back bends or the shoulders rise.
TRUNK_M = 0.05
# A foot that rests for half a second certainly stands, and must not drift away.
REST_M, STAND_M, _STAND_S = 0.02, 0.004, 0.5
# The flow's error grows with the motion.
FLOW_M, FLOW_PART = 0.03, 0.2
# Changes of velocity: those of a joint relative to the hips grow with its speed.
BEND_M, BEND_PART = 0.05, 0.3
# The hips along x, y and z. Their distance follows from the person's size in the image, whose
# errors last for many frames and look like motion. A change of their velocity that outlasts this
# filter, s, is real, as in a jump toward the camera: then it is the usual one.
HIPS_BEND_M, _LASTS_S = np.array([0.1, 0.1, 0.004]), 0.3
# The estimate's own changes of velocity cost nothing up to about 4 Hz. This is the width of the
# filter, s. Otherwise, smoothing would lower the peaks of every step.
_OWN_MOTION_S = 0.065
# How far an error of the estimate reaches through this filter, s.
_DOUBT_S = 0.2
# The power of noise from 1 to 4 Hz, relative to that above 4 Hz.
_NOISE_BELOW = 8
# How far the whole estimate is usually turned away from the truth.
TURN_RAD = np.radians(12)
_TENTH_S = 0.1
_N = len(METRO_14)
# Variables of a frame: the joints relative to an origin near the hips, then this origin.
N_JOINTS, N_VARIABLES = 3 * _N, 3 * _N + 3
# The ankles, right and left.
FEET = [METRO_14.index["r_ankle"], METRO_14.index["l_ankle"]]
# (15, 14): 1 where a bone starts, -1 where it ends.
_ENDS = np.subtract(*np.eye(_N)[np.array(LENGTH_BONES).T])
_TRUNK = METRO_14.pairs("r_hip r_shoulder", "l_hip l_shoulder")
_STRETCH_M = np.array([TRUNK_M if bone in _TRUNK else BONE_M for bone in LENGTH_BONES])
# Avoids a division by 0 for bones without length, m squared.
_TINY = 1e-12


@dataclass(frozen=True)
class Evidence:
    """What is known of a person in the image."""

    time: Times  # of each frame, s
    seen: Joints2D  # detected joints, px; NaN where there is none
    confidence: Weights  # of the detections, 0 to 1
    # Motion from each frame to the next according to the flow at the joints, px.
    moved: Float[np.ndarray, "T-1 14 2"]
    flow_trust: Float[np.ndarray, "T-1 14"]  # trust in this motion, 0 to 1; 0 where it is not known
    # How surely each ankle rests from a frame to the next, 0 to 1: right, left.
    resting: Float[np.ndarray, "T-1 2"]


@dataclass(frozen=True)
class State:
    """The variables, and what is computed from them."""

    variables: Float[np.ndarray, "T 45"]  # of each frame
    turn: Rotation  # the rotation of the whole estimate
    estimate: Joints3D  # the turned estimate, m
    joints: Joints3D  # in front of the camera, m
    pixels: Joints2D  # where the camera sees them, px
    bones: Float[np.ndarray, "T 15 3"]  # vectors along LENGTH_BONES, m
    residuals: dict[str, Float[np.ndarray, "..."]]  # of each term, in units of its usual size

    @cached_property
    def energy(self) -> float:
        """The sum of the smooth L1 loss of all residuals."""
        total = 0.0
        for residual in self.residuals.values():
            clipped = np.minimum(np.abs(residual), 1)
            total += float((clipped * (np.abs(residual) - clipped / 2)).sum())
        return total


class PoseEnergy:
    """The energy of a pose sequence, and the equations of a Gauss-Newton step that lowers it."""

    def __init__(
        self, joints: Joints3D, origin: Vectors, evidence: Evidence, camera: Camera, trust: Weights
    ) -> None:
        """Prepare the constants.

        Args:
            joints: the estimate, m, relative to an origin near the hips.
            origin: this origin in front of the camera, m.
            trust: trust in the estimate of each joint, 0 to 1.
        """
        self.start = np.concatenate([joints.reshape(-1, N_JOINTS), origin], axis=1)
        self._estimate, self._camera = joints, camera
        self._seen, self._moved = np.nan_to_num(evidence.seen), evidence.moved
        # Metres at the person for a px.
        metres = np.maximum(origin[:, 2:], NEAREST_M) / camera.focal
        pace = _TENTH_S / np.diff(evidence.time)[:, None]
        flow_speed = np.linalg.norm(evidence.moved * metres[:-1, None], axis=-1) * pace
        known = np.isfinite(evidence.seen).all(-1)
        # The factors of the residuals.
        self._scales = {
            "estimate": (trust / ESTIMATE_M)[..., None],
            "detections": np.where(known, evidence.confidence / DETECTION_M, 0)[..., None]
            * metres[:, None],
            "flow": (evidence.flow_trust * pace / (FLOW_M + FLOW_PART * flow_speed))[..., None]
            * metres[:-1, None],
            "bones": pace / _STRETCH_M,
            "resting": (evidence.resting * pace / _usual_slips(evidence))[..., None],
            "smoothness": 1 / _usual_bends(joints, origin, pace),
        }
        before, after = pace[:-1], pace[1:]
        # The second derivative over time, in units of 0.1 s; frames need not be equally far apart.
        step = 2 / (1 / before + 1 / after)
        self._stencil = step * before, -step * (before + after), step * after
        # Around a doubtful frame, the estimate's motion is probably an error.
        around = 2 * round(_DOUBT_S / float(np.median(np.diff(evidence.time)))) + 1
        real = np.repeat(minimum_filter1d(trust, around, axis=0)[1:-1] == 1, 3, axis=1)
        own = low_pass(self._bends(self.start), _OWN_MOTION_S, evidence.time)
        self._own_bends = np.pad(real, ((0, 0), (0, 3))) * _signal(self.start, evidence.time) * own

    def _bends(self, variables: Float[np.ndarray, "T 45"]) -> Float[np.ndarray, "T-2 45"]:
        """The change of each variable's velocity within 0.1 s, m per 0.1 s."""
        first, middle, last = self._stencil
        return first * variables[:-2] + middle * variables[1:-1] + last * variables[2:]

    def state(self, variables: Float[np.ndarray, "T 45"], turn: Rotation) -> State:
        """The residuals of a pose."""
        relative = variables[:, :N_JOINTS].reshape(-1, _N, 3)
        joints = relative + variables[:, None, N_JOINTS:]
        pixels = self._camera.project(joints)
        bones = _ENDS @ relative
        estimate = turn.apply(self._estimate.reshape(-1, 3)).reshape(relative.shape)
        residuals = {
            "estimate": relative - estimate,
            "detections": pixels - self._seen,
            "flow": np.diff(pixels, axis=0) - self._moved,
            "bones": np.diff(_lengths(bones), axis=0),
            "resting": np.diff(joints[:, FEET], axis=0),
            "smoothness": self._bends(variables) - self._own_bends,
        }
        residuals = {name: self._scales[name] * off for name, off in residuals.items()}
        residuals["turn"] = turn.as_rotvec() / TURN_RAD
        return State(variables, turn, estimate, joints, pixels, bones, residuals)

    def equations(self, state: State) -> Equations:
        """The linear equations of a Gauss-Newton step.

        Residuals beyond 1 get the weight 1 / |residual|: iteratively reweighted least squares.
        """
        n = len(state.variables)
        equations = Equations(n, N_VARIABLES)
        residuals, scales = state.residuals, self._scales
        pixels = self._pixel_rows(state)
        equations.add(_scaled(pixels, scales["detections"]), residuals["detections"])
        if scales["flow"].any():
            before, after = (_scaled(rows, scales["flow"]) for rows in (pixels[:-1], pixels[1:]))
            equations.add_change(before, after, residuals["flow"])

        along = state.bones / _lengths(state.bones)[..., None]
        bones = np.zeros((n, len(_ENDS), N_VARIABLES))
        bones[..., :N_JOINTS] = np.einsum("bj,tbi->tbji", _ENDS, along).reshape(n, len(_ENDS), -1)
        before, after = (scales["bones"][..., None] * rows for rows in (bones[:-1], bones[1:]))
        equations.add_change(before, after, residuals["bones"])

        if scales["resting"].any():
            places = np.concatenate([np.eye(N_JOINTS), np.tile(np.eye(3), (_N, 1))], axis=1)
            feet = places.reshape(_N, 3, -1)[FEET]
            rows = _scaled(np.broadcast_to(feet, (n - 1, *feet.shape)), scales["resting"])
            equations.add_change(rows, rows, residuals["resting"])

        # A small further turn moves the estimate by its cross product with it.
        x, y, z = np.moveaxis(state.estimate, -1, 0)
        zero = np.zeros_like(x)
        cross = np.stack([zero, -z, y, z, zero, -x, -y, x, zero], -1).reshape(n, _N, 3, 3)
        equations.add_own(
            np.repeat(scales["estimate"][..., 0], 3, axis=1),
            residuals["estimate"],
            by_common=scales["estimate"][..., None] * cross,
        )
        equations.add_common(np.full(3, 1 / TURN_RAD), residuals["turn"])
        equations.add_bends(self._stencil, scales["smoothness"], residuals["smoothness"])
        return equations

    def _pixel_rows(self, state: State) -> Float[np.ndarray, "T 14 2 45"]:
        """The derivatives of the projected joints by the variables."""
        depth = np.maximum(state.joints[..., 2:], NEAREST_M)
        per_m = self._camera.focal[:, None] / depth
        by_place = np.zeros((*per_m.shape, 3))
        by_place[..., [0, 1], [0, 1]] = per_m
        by_place[..., 2] = -per_m * state.joints[..., :2] / depth * (depth == state.joints[..., 2:])
        rows = np.zeros((*per_m.shape, N_VARIABLES))
        for joint in range(_N):
            rows[:, joint, :, 3 * joint : 3 * joint + 3] = by_place[:, joint]
        rows[..., N_JOINTS:] = by_place
        return rows


def _signal(variables: Float[np.ndarray, "T 45"], time: Times) -> Float[np.ndarray, "45"]:
    """Which part of each variable's motion from 1 to 4 Hz is not noise, as in a Wiener filter."""
    smooth, slow = (low_pass(variables, width * _OWN_MOTION_S, time) for width in (1, 4))
    noise, motion = (variables - smooth).var(0), (smooth - slow).var(0)
    return np.maximum(1 - _NOISE_BELOW * noise / (motion + _TINY), 0)


def _usual_slips(evidence: Evidence) -> Float[np.ndarray, "pairs 2"]:
    """How far a resting ankle usually moves within 0.1 s, m."""
    half = round(_STAND_S / 2 / float(np.median(np.diff(evidence.time))))
    rests = uniform_filter1d(evidence.resting, 2 * half + 1, axis=0)
    return np.interp(rests, [0.8, 0.95], [REST_M, STAND_M])


def _usual_bends(
    joints: Joints3D, origin: Vectors, pace: Float[np.ndarray, "T-1 1"]
) -> Float[np.ndarray, "T-2 45"]:
    """How much the velocity of each variable usually changes within 0.1 s, m per 0.1 s.

    Fast limbs change their velocity more. The speed is that of the estimate, smoothed over 0.1 s.
    """
    speed = np.linalg.norm(np.diff(joints, axis=0), axis=-1) * pace
    speed = gaussian_filter1d(speed, float(np.median(pace)), axis=0, mode="nearest")
    bends = BEND_M + BEND_PART * (speed[1:] + speed[:-1]) / 2
    frames = _LASTS_S / _TENTH_S * float(np.median(pace))
    velocity = gaussian_filter1d(np.diff(origin, axis=0) * pace, frames, axis=0)
    lasting = np.sqrt(
        gaussian_filter1d((np.diff(velocity, axis=0) * pace[1:]) ** 2, frames, axis=0)
    )
    return np.hstack([np.repeat(bends, 3, axis=1), lasting.clip(HIPS_BEND_M, HIPS_BEND_M.max())])


def _lengths(bones: Float[np.ndarray, "T 15 3"]) -> Float[np.ndarray, "T 15"]:
    return np.sqrt((bones**2).sum(-1) + _TINY)


def _scaled(
    rows: Float[np.ndarray, "n J d 45"], scales: Float[np.ndarray, "n J _"]
) -> Float[np.ndarray, "n J*d 45"]:
    """The rows of equations for points, with the factors of their residuals."""
    return (scales[..., None] * rows).reshape(len(rows), -1, rows.shape[-1])
