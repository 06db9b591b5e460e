"""The energy of a person's pose in space, in metres. docs/method.md explains its terms."""

from dataclasses import dataclass
from functools import cached_property

import numpy as np
from jaxtyping import Float
from scipy import sparse
from scipy.ndimage import gaussian_filter1d, minimum_filter1d, uniform_filter1d
from scipy.spatial.transform import Rotation
from scipy.special import huber

from flowpose.arrays import Joints2D, Joints3D, Times, Vectors, Weights
from flowpose.geometry.camera import MIN_DEPTH_M, PinholeCamera
from flowpose.geometry.interpolation import low_pass
from flowpose.geometry.skeletons import ANKLES, LENGTH_BONES, METRO_14
from flowpose.geometry.vectors import is_finite, norm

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
# The estimate's own changes of velocity cost nothing up to this frequency, the usual cutoff in gait
# analysis. Otherwise, smoothing would lower the peaks of every step. The cutoff is at most this
# part of the frame rate, because the frequencies above it have to show the noise.
_CUTOFF_HZ, _CUTOFF_PART = 6, 0.4
# How far an error of the estimate reaches through this filter, s.
_DOUBT_S = 0.2
# The power of noise from 1 Hz to the cutoff, relative to that above it.
_NOISE_BELOW = 8
# How far the whole estimate is usually turned away from the truth.
TURN_RAD = np.radians(12)
_TENTH_S = 0.1
_N = len(METRO_14)
# Variables of a frame: the joints relative to an origin near the hips, then this origin.
N_JOINTS, N_VARIABLES = 3 * _N, 3 * _N + 3
Variables = Float[np.ndarray, "T 45"]
Bends = Float[np.ndarray, "T-2 45"]  # their changes of velocity
# (15, 14): 1 where a bone starts, -1 where it ends.
_ENDS = np.subtract(*np.eye(_N)[np.array(LENGTH_BONES).T])
_TRUNK = METRO_14.bones("r_hip r_shoulder", "l_hip l_shoulder")
_STRETCH_M = np.array([TRUNK_M if bone in _TRUNK else BONE_M for bone in LENGTH_BONES])
# Avoids a division by 0 for bones without length, m squared.
_TINY = 1e-12


@dataclass(frozen=True)
class Evidence:
    """What is known of a person in the image."""

    time: Times
    seen: Joints2D  # the detections
    confidence: Weights
    moved: Float[np.ndarray, "T-1 14 2"]  # the flow at the joints, px
    flow_trust: Float[np.ndarray, "T-1 14"]  # 0 to 1; 0 where the flow is not known
    resting: Float[np.ndarray, "T-1 2"]  # how surely each of ANKLES rests, 0 to 1

    def part(self, frames: slice) -> "Evidence":
        """The evidence of some of the frames."""
        pairs = slice(frames.start, frames.stop - 1)
        of_frames = self.time[frames], self.seen[frames], self.confidence[frames]
        return Evidence(*of_frames, self.moved[pairs], self.flow_trust[pairs], self.resting[pairs])


@dataclass(frozen=True)
class State:
    """A pose, and the residuals of each term in units of their usual size."""

    variables: Variables
    turn: Rotation  # of the whole estimate
    residuals: dict[str, Float[np.ndarray, "..."]]

    @cached_property
    def energy(self) -> float:
        """The sum of the smooth L1 loss of all residuals."""
        return float(sum(huber(1, residual).sum() for residual in self.residuals.values()))


class PoseEnergy:
    """The residuals of a pose sequence, and their derivatives.

    The estimate is `joints` relative to an `origin` near the hips, and the `trust` in them.
    """

    def __init__(
        self,
        joints: Joints3D,
        origin: Vectors,
        evidence: Evidence,
        camera: PinholeCamera,
        trust: Weights,
    ) -> None:
        self.start = np.concatenate([joints.reshape(-1, N_JOINTS), origin], axis=1)
        self._estimate, self._camera, time = joints, camera, evidence.time
        self._seen, self._moved = np.nan_to_num(evidence.seen), evidence.moved
        # Metres at the person for a px.
        metres = (np.maximum(origin[:, 2:], MIN_DEPTH_M) / camera.focal)[:, None]
        pace = _TENTH_S / np.diff(time)[:, None]
        # A flow that has lost a fast limb shows no motion there, so the detections count, too.
        ways = np.array([evidence.moved, np.diff(evidence.seen, axis=0)])
        flow_speed = np.nanmax(norm(ways * metres[:-1]), axis=0) * pace
        of_flow = evidence.flow_trust * pace / (FLOW_M + FLOW_PART * flow_speed)
        detected = np.where(is_finite(evidence.seen), evidence.confidence, 0)
        # The factors of the residuals.
        self._scales = {
            "estimate": trust[..., None] / ESTIMATE_M,
            "detections": detected[..., None] / DETECTION_M * metres,
            "flow": of_flow[..., None] * metres[:-1],
            "bones": pace / _STRETCH_M,
            "resting": (evidence.resting * pace / _usual_slips(evidence))[..., None],
            "smoothness": 1 / _usual_bends(joints, origin, pace),
            "turn": np.array(1 / TURN_RAD),
        }
        # The second derivative over time, in units of 0.1 s; frames need not be equally far apart.
        self._change = _differences(len(time))
        step = 2 / (1 / pace[:-1] + 1 / pace[1:])
        self._bends = (_differences(len(pace)) * step) @ (self._change * pace)
        # Around a doubtful frame, the estimate's motion is probably an error.
        around = 2 * round(_DOUBT_S / float(np.median(np.diff(time)))) + 1
        real = np.repeat(minimum_filter1d(trust, around, axis=0)[1:-1] == 1, 3, axis=1)
        own = _without_noise(self.start, self._bends @ self.start, time)
        self._own_bends = np.pad(real, ((0, 0), (0, 3))) * own

    def state(self, variables: Variables, turn: Rotation) -> State:
        """The residuals of a pose."""
        relative, origin = split(variables)
        joints = relative + origin[:, None]
        pixels = self._camera.project(joints)
        residuals = {
            "estimate": relative - self._estimate @ turn.as_matrix().T,
            "detections": pixels - self._seen,
            "flow": np.diff(pixels, axis=0) - self._moved,
            "bones": np.diff(_lengths(_ENDS @ relative), axis=0),
            "resting": np.diff(joints[:, ANKLES], axis=0),
            "smoothness": self._bends @ variables - self._own_bends,
            "turn": turn.as_rotvec(),
        }
        return State(variables, turn, {of: self._scales[of] * off for of, off in residuals.items()})

    def jacobian(self, state: State) -> sparse.csr_array:
        """The derivatives of all residuals: by the variables, frame by frame, and by the turn."""
        (relative, origin), linear = split(state.variables), self._linear
        joints, bones = relative + origin[:, None], _ENDS @ relative
        # A small further turn moves the estimate by its cross product with it.
        turned = (self._estimate @ state.turn.as_matrix().T).reshape(-1, 1, 3)
        by_turn = sparse.csr_array(np.cross(np.eye(3), turned).reshape(-1, 3))
        pixels = _blocks(self._camera.jacobian(joints)) @ linear["joints"]
        lengths = _blocks((bones / _lengths(bones)[..., None])[:, :, None]) @ linear["bones"]
        rows = linear | {
            "estimate": linear["relative"] + by_turn @ linear["turn"],
            "detections": pixels,
            "flow": pixels[2 * _N :] - pixels[: -2 * _N],
            "bones": lengths[len(_ENDS) :] - lengths[: -len(_ENDS)],
        }
        scales = [np.broadcast_to(self._scales[of], r.shape) for of, r in state.residuals.items()]
        stacked = sparse.vstack([rows[term] for term in state.residuals])
        return sparse.diags_array(np.concatenate(scales, axis=None), format="csr") @ stacked

    @cached_property
    def _linear(self) -> dict[str, sparse.csr_array]:
        """The derivatives of what is linear: a column for each variable, and three for the turn."""
        each, n = sparse.eye_array(len(self.start)), self.start.size
        relative, joints = np.eye(_N, _N + 1), np.c_[np.eye(_N), np.ones(_N)]
        variables = sparse.eye_array(n, n + 3, format="csr")

        def matrix(of_frames: sparse.sparray, of_points: np.ndarray) -> sparse.csr_array:
            return sparse.kron(of_frames, np.kron(of_points, np.eye(3)), "csr") @ variables

        return {
            "relative": matrix(each, relative),
            "joints": matrix(each, joints),
            "bones": matrix(each, _ENDS @ relative),
            "resting": matrix(self._change, joints[ANKLES]),
            "smoothness": matrix(self._bends, np.eye(_N + 1)),
            "turn": sparse.eye_array(3, n + 3, k=n, format="csr"),
        }


def split(variables: Variables) -> tuple[Joints3D, Vectors]:
    """The joints relative to their origin, and this origin."""
    return variables[:, :N_JOINTS].reshape(-1, _N, 3), variables[:, N_JOINTS:]


def _differences(n: int) -> sparse.csr_array:
    """The matrix that subtracts each of n values from the next one."""
    return sparse.csr_array(np.diff(np.eye(n), axis=0))


def _blocks(blocks: Float[np.ndarray, "T n rows 3"]) -> sparse.csr_array:
    """The matrix with these blocks on its diagonal."""
    blocks = blocks.reshape(-1, *blocks.shape[2:])
    return sparse.bsr_array((blocks, np.arange(len(blocks)), np.arange(len(blocks) + 1))).tocsr()


def _without_noise(variables: Variables, bends: Bends, time: Times) -> Bends:
    """Changes of velocity up to the cutoff; less of them if a variable is noisy (Wiener filter)."""
    cutoff = min(_CUTOFF_HZ, _CUTOFF_PART / float(np.median(np.diff(time))))
    # `low_pass` halves a wave whose period is four widths.
    smooth, slow = (low_pass(variables, 1 / (4 * hz), time) for hz in (cutoff, 1))
    noise, motion = (variables - smooth).var(0), (smooth - slow).var(0)
    signal = np.maximum(1 - _NOISE_BELOW * noise / (motion + _TINY), 0)
    return signal * low_pass(bends, 1 / (4 * cutoff), time)


def _usual_slips(evidence: Evidence) -> Float[np.ndarray, "pairs 2"]:
    """How far a resting ankle usually moves within 0.1 s, m."""
    half = round(_STAND_S / 2 / float(np.median(np.diff(evidence.time))))
    rests = uniform_filter1d(evidence.resting, 2 * half + 1, axis=0)
    return np.interp(rests, [0.8, 0.95], [REST_M, STAND_M])


def _usual_bends(joints: Joints3D, origin: Vectors, pace: Float[np.ndarray, "T-1 1"]) -> Bends:
    """How much the velocity of each variable usually changes within 0.1 s, m per 0.1 s.

    Fast limbs change their velocity more. The speed is that of the estimate, smoothed over 0.1 s.
    """
    speed = norm(np.diff(joints, axis=0)) * pace
    speed = gaussian_filter1d(speed, float(np.median(pace)), axis=0, mode="nearest")
    bends = BEND_M + BEND_PART * (speed[1:] + speed[:-1]) / 2
    frames = _LASTS_S / _TENTH_S * float(np.median(pace))
    velocity = gaussian_filter1d(np.diff(origin, axis=0) * pace, frames, axis=0)
    change = np.diff(velocity, axis=0) * pace[1:]
    lasting = np.sqrt(gaussian_filter1d(change**2, frames, axis=0))
    return np.hstack([np.repeat(bends, 3, axis=1), lasting.clip(HIPS_BEND_M, HIPS_BEND_M.max())])


def _lengths(bones: Float[np.ndarray, "T 15 3"]) -> Float[np.ndarray, "T 15"]:
    return np.sqrt((bones**2).sum(-1) + _TINY)
