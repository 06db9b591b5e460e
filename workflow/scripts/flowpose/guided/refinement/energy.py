"""The energy of a 3D pose sequence: its residuals and normal equations. solver.py minimises it.

Unknowns, for frame t and joint j, in m and in the axes of the camera:

    X[t,j]   the joint relative to the root, which is a point near the middle of the hips
    r[t]     the root translation, so that the joint is at P[t,j] = X[t,j] + r[t]
    R        one rotation for the whole sequence, because estimators tilt the whole body

Given:

    X0, r0   the initial estimate, which is both the initial value and the prior
    proj     the projection of the pinhole camera, in px
    s[t]     m per px at the person, r0_z[t] / focal length. It converts px to m.
    dt[t]    the time from frame t to t+1, in units of 0.1 s. D f[t] = (f[t+1] - f[t]) / dt[t] is
             a velocity, and DD f an acceleration. So the sigmas hold for any frame rate.

Keypoints, flow, their weights and the foot contacts are measured in the images (`Observations`).

The energy is the sum of huber(e) over every component e of these residuals:

    term          residual                                                   asks that
    prior         prior_weight * (X - R X0) / sigma_prior                    the pose stays near X0
    keypoints     confidence * s * (proj(P) - keypoints) / sigma_keypoint    it fits the keypoints
    flow          flow_weight * s * (D proj(P) - flow / dt) / sigma_flow     it moves with the flow
    bones         D |X[a] - X[b]| / sigma_bone, for each bone (a, b)         bones keep their length
    contact       foot_contact * D P[ankle] / sigma_contact                  feet do not slide
    acceleration  (DD [X, r] - expected_acceleration) / sigma_acceleration   the motion is smooth
    rotation      rotation_vector(R) / sigma_rotation, in each frame         R is small

The rotation counts in each frame, because the keypoints have the same bias in all of them. A long
video must not make that bias certain.

huber(e) is e² / 2 for |e| <= 1, and |e| - 1/2 beyond, so large errors count only linearly.
The sigmas come from `EnergySettings`. Three of them adapt to the motion: see
`_compute_flow_sigma`, `_compute_contact_sigma` and `_compute_acceleration_sigma`. Weights, sigmas
and the expected acceleration are computed once from what is given, and do not change with the pose.

Every term but the last is a finite difference in time, of order 0, 1 or 2, of a *feature* of single
frames: a variable, a projected joint, the length of a bone, or the position of an ankle. So the
normal equations are banded, and follow from the small Jacobian of each frame's features.
"""

from dataclasses import dataclass
from functools import cached_property
from itertools import combinations_with_replacement
from typing import NamedTuple

import numpy as np
from jaxtyping import Float
from scipy.ndimage import gaussian_filter1d, minimum_filter1d, uniform_filter1d
from scipy.spatial.transform import Rotation

from flowpose.arrays import Joints2D, Joints3D, Times, Vectors, Weights
from flowpose.geometry.camera import MIN_DEPTH_M, PinholeCamera
from flowpose.geometry.frames import frame_interval
from flowpose.geometry.interpolation import low_pass
from flowpose.geometry.skeletons import ANKLES, LENGTH_BONES, METRO_14
from flowpose.geometry.vectors import is_finite, norm
from flowpose.settings import EnergySettings

# The unit of time in all velocities and accelerations: one frame at 10 Hz.
TIME_UNIT_S = 0.1

# A foot contact that lasts this long is a stance.
_STANCE_WINDOW_S = 0.5
# As the mean contact in that window rises from the first value to the second, the sigma goes from
# `sigma_contact_m` to `sigma_stance_m`.
_STANCE_RAMP = (0.8, 0.95)
# An acceleration of the root that survives a Gaussian filter of this sigma is real, as in a jump.
_ROOT_FILTER_S = 0.3
# The estimate's accelerations are expected up to this frequency, the usual cutoff in gait analysis.
_CUTOFF_HZ = 6
# The cutoff is at most this fraction of the frame rate: the band above it has to show the noise.
_MAX_CUTOFF_PER_FPS = 0.4
# The power of the motion is measured from this frequency up to the cutoff.
_MIN_MOTION_HZ = 1
# The power of the estimate's noise from there to the cutoff, as a multiple of its power above the
# cutoff, where there is only noise. It is about 8, and more is taken because local powers scatter.
_NOISE_POWER_RATIO = 12
# Noise in that band which every estimate has, even an interpolated one that shows none above it.
_MIN_NOISE_M = 0.003
# Powers are averaged over time by a Gaussian of this sigma, about a runner's step.
_POWER_FILTER_S = 0.3
# sigma_acceleration grows by this multiple of the RMS of the expected acceleration.
_SIGMA_PER_EXPECTED_RMS = 3.0
# The low-pass filter spreads an error of the estimate this far, forward and backward in time.
_ERROR_SPREAD_S = 0.2
# Added to squares, so that bones without length cause no division by 0.
_EPSILON_M2 = 1e-12

_N_JOINTS = len(METRO_14)
# The variables of a frame: x, y and z of each joint relative to the root, then those of the root.
N_VARIABLES = 3 * _N_JOINTS + 3
Variables = Float[np.ndarray, "T 45"]
# Of the variables, in all but the first and the last frame.
_Accelerations = Float[np.ndarray, "T-2 45"]

# `_BONE_MATRIX @ joints` are the vectors of the 15 bones: each row is 1 and -1 at a bone's ends.
_BONE_MATRIX = np.array([np.eye(_N_JOINTS)[a] - np.eye(_N_JOINTS)[b] for a, b in LENGTH_BONES])
_TRUNK_BONES = METRO_14.bones("r_hip r_shoulder", "l_hip l_shoulder")
_IS_TRUNK = [bone in _TRUNK_BONES for bone in LENGTH_BONES]

# Where the features of a frame are in their vector. The variables come first.
_JOINTS = slice(0, 3 * _N_JOINTS)
_VARIABLES = slice(0, N_VARIABLES)
_LENGTHS = slice(N_VARIABLES, N_VARIABLES + len(LENGTH_BONES))
_ANKLES = slice(_LENGTHS.stop, _LENGTHS.stop + 3 * len(ANKLES))
_PROJECTED = slice(_ANKLES.stop, _ANKLES.stop + 2 * _N_JOINTS)
# The derivatives of X + r, and of the bones' vectors, by a frame's variables: (14 or 15, 3, 45).
_D_POSITIONS = np.kron(np.c_[np.eye(_N_JOINTS), np.ones(_N_JOINTS)], np.eye(3)).reshape(
    _N_JOINTS, 3, N_VARIABLES
)
_D_BONES = np.tensordot(_BONE_MATRIX, _D_POSITIONS, 1)

# A finite difference: for each of n results, the coefficients of consecutive frames.
_Stencil = Float[np.ndarray, "n width"]


@dataclass(frozen=True)
class Observations:
    """What was measured in the images of T frames.

    Attributes:
        time: The time of each frame, s.
        keypoints: The detected joints, px; NaN where a joint was not detected.
        confidence: The confidence in each keypoint, 0 to 1.
        joint_flow: The optical flow at each joint from frame t to t+1, px; 0 where it is unknown.
        flow_weights: The reliability of that flow, 0 to 1; 0 where it is unknown.
        foot_contact: How certain it is that the right and the left foot are on the ground from
            frame t to t+1, 0 to 1.
    """

    time: Times
    keypoints: Joints2D
    confidence: Weights
    joint_flow: Float[np.ndarray, "T-1 14 2"]
    flow_weights: Float[np.ndarray, "T-1 14"]
    foot_contact: Float[np.ndarray, "T-1 2"]

    def select_frames(self, frames: slice) -> "Observations":
        """Select consecutive frames and their pairs. The slice needs a start and a stop."""
        pairs = slice(frames.start, frames.stop - 1)
        return Observations(
            time=self.time[frames],
            keypoints=self.keypoints[frames],
            confidence=self.confidence[frames],
            joint_flow=self.joint_flow[pairs],
            flow_weights=self.flow_weights[pairs],
            foot_contact=self.foot_contact[pairs],
        )


@dataclass(frozen=True)
class State:
    """Values of the unknowns, and the residuals that they give.

    Attributes:
        variables: X and r of each frame, m; see `split_variables`.
        rotation: R, the rotation of the initial estimate.
        residuals: The residuals of each term, already weighted and divided by their sigmas.
    """

    variables: Variables
    rotation: Rotation
    residuals: dict[str, Float[np.ndarray, "..."]]

    @cached_property
    def energy(self) -> float:
        """The sum of the Huber loss over all residuals."""
        return _sum_huber(np.concatenate([*self.residuals.values()], axis=None))

    @property
    def terms(self) -> dict[str, float]:
        """The part of the energy that each term contributes, by the name of the term."""
        return {name: _sum_huber(residual.ravel()) for name, residual in self.residuals.items()}


class NormalEquations(NamedTuple):
    """The gradient of the energy, and the Gauss-Newton approximation of its Hessian.

    The unknowns are the n = 45 T variables, frame by frame, and the vector w of a small further
    rotation, R <- exp(w) R.

    Attributes:
        gradient: By the variables.
        rotation_gradient: By w.
        bands: The Hessian by the variables. Element [k, i] is its element [i + k, i].
        coupling: The Hessian by w and the variables.
        rotation_hessian: The Hessian by w.
    """

    gradient: Float[np.ndarray, "n"]
    rotation_gradient: Float[np.ndarray, "3"]
    bands: Float[np.ndarray, "91 n"]
    coupling: Float[np.ndarray, "3 n"]
    rotation_hessian: Float[np.ndarray, "3 3"]


class PoseEnergy:
    """The energy of a pose sequence. The module's docstring has the formulas.

    Args:
        joints: X0, the estimated joints relative to the root, m, shape (T, 14, 3).
        root: r0, the estimated root translation, m, shape (T, 3).
        prior_weights: The reliability of each estimated joint, shape (T, 14). It is below 1
            where the estimate was interpolated or repaired, or is far from its keypoint.

    Attributes:
        initial_variables: X0 and r0 as variables, shape (T, 45).
    """

    def __init__(
        self,
        joints: Joints3D,
        root: Vectors,
        observations: Observations,
        camera: PinholeCamera,
        prior_weights: Weights,
        config: EnergySettings,
    ) -> None:
        self.initial_variables = np.concatenate([joints.reshape(-1, 3 * _N_JOINTS), root], axis=1)
        self._prior_joints = joints
        self._camera = camera
        self._keypoints = np.nan_to_num(observations.keypoints)
        self._joint_flow = observations.joint_flow

        time = observations.time
        inv_dt = TIME_UNIT_S / np.diff(time)[:, None]  # (T-1, 1)
        m_per_px = np.maximum(root[:, None, 2:], MIN_DEPTH_M) / camera.focal[:, None]  # s
        confidence = np.where(is_finite(observations.keypoints), observations.confidence, 0)
        flow_sigma = _compute_flow_sigma(observations, m_per_px, inv_dt, config)
        contact_sigma = _compute_contact_sigma(observations, config)
        bone_sigma = np.where(_IS_TRUNK, config.sigma_trunk_m, config.sigma_bone_m)
        self._second_derivative = _build_second_derivative(inv_dt)
        self._expected_acceleration = _compute_expected_acceleration(
            self.initial_variables,
            _apply_stencil(self._second_derivative, self.initial_variables),
            prior_weights,
            time,
        )
        acceleration_sigma = _compute_acceleration_sigma(joints, root, inv_dt, config)
        # The expected acceleration lacks the sharpest peaks. With a larger sigma there, prior and
        # keypoints restore them. Unlike the speed, this part does not grow with the noise.
        expected_rms = np.sqrt(_measure_power(self._expected_acceleration, time))
        acceleration_sigma += _SIGMA_PER_EXPECTED_RMS * expected_rms
        # The constant factor of each residual: its weight, s and 1 / dt, divided by its sigma.
        self._factors = {
            "prior": prior_weights[..., None] / config.sigma_prior_m,
            "keypoints": confidence[..., None] / config.sigma_keypoint_m * m_per_px,
            "flow": (observations.flow_weights * inv_dt / flow_sigma)[..., None] * m_per_px[:-1],
            "bones": inv_dt / bone_sigma,
            "contact": (observations.foot_contact * inv_dt / contact_sigma)[..., None],
            "acceleration": 1 / acceleration_sigma,
            "rotation": np.full((len(time), 1), 1 / np.radians(config.sigma_rotation_deg)),
        }

    def evaluate(self, variables: Variables, rotation: Rotation) -> State:
        """Compute the residuals for the variables X and r (m, shape (T, 45)) and the rotation R."""
        joints, root = split_variables(variables)
        joints_camera = joints + root[:, None]
        projected = self._camera.project(joints_camera)
        acceleration = _apply_stencil(self._second_derivative, variables)
        errors = {
            "prior": joints - self._prior_joints @ rotation.as_matrix().T,
            "keypoints": projected - self._keypoints,
            "flow": np.diff(projected, axis=0) - self._joint_flow,
            "bones": np.diff(_compute_lengths(_BONE_MATRIX @ joints), axis=0),
            "contact": np.diff(joints_camera[:, ANKLES], axis=0),
            "acceleration": acceleration - self._expected_acceleration,
            "rotation": rotation.as_rotvec(),
        }
        residuals = {term: self._factors[term] * error for term, error in errors.items()}
        return State(variables, rotation, residuals)

    def linearise(self, state: State) -> NormalEquations:
        """Build the normal equations of iteratively reweighted least squares.

        For the residuals e and their Jacobian J, the gradient is J' W e, and the Hessian J' W J.
        The weights W = 1 / max(|e|, 1) give the Huber loss.
        """
        # The first and second derivative of the loss by each error, before it gets its factor.
        slopes, curvatures = {}, {}
        for term, residual in state.residuals.items():
            slopes[term] = self._factors[term] * residual.clip(-1, 1)
            curvatures[term] = self._factors[term] ** 2 / np.maximum(np.abs(residual), 1)

        by_features, couplings = self._differentiate_by_features(slopes, curvatures)
        jacobian = self._differentiate_features(state.variables)
        gradient = (
            by_features[:, _VARIABLES] + (by_features[:, None, N_VARIABLES:] @ jacobian)[:, 0]
        )

        # The further rotation moves a point p by cross(w, p), which the prior's error subtracts.
        rotated_prior = self._prior_joints @ state.rotation.as_matrix().T
        d_prior = np.cross(rotated_prior, np.eye(3)[:, None, None]).reshape(3, -1)
        weighted = d_prior * curvatures["prior"].ravel()
        coupling = np.zeros((3, *gradient.shape))
        coupling[..., _JOINTS] = weighted.reshape(3, len(gradient), -1)
        return NormalEquations(
            gradient=gradient.ravel(),
            rotation_gradient=d_prior @ slopes["prior"].ravel() + slopes["rotation"].sum(0),
            bands=_build_bands(jacobian, couplings),
            coupling=coupling.reshape(3, -1),
            rotation_hessian=weighted @ d_prior.T + np.diag(curvatures["rotation"].sum(0)),
        )

    def _differentiate_by_features(
        self, slopes: dict[str, np.ndarray], curvatures: dict[str, np.ndarray]
    ) -> tuple[Float[np.ndarray, "T features"], Float[np.ndarray, "3 T features"]]:
        """Apply the chain rule to the finite differences of all terms.

        Returns:
            The gradient by the features, and the Hessian. It couples a feature only with itself:
            element [k, t] belongs to the frames t and t + k.
        """
        n_frames = len(self.initial_variables)
        identity = np.ones((n_frames, 1))
        difference = np.tile([-1.0, 1.0], (n_frames - 1, 1))
        terms = {
            "prior": (_JOINTS, identity),
            "keypoints": (_PROJECTED, identity),
            "flow": (_PROJECTED, difference),
            "bones": (_LENGTHS, difference),
            "contact": (_ANKLES, difference),
            "acceleration": (_VARIABLES, self._second_derivative),
        }
        gradient = np.zeros((n_frames, _PROJECTED.stop))
        hessian = np.zeros((3, *gradient.shape))
        for term, (features, stencil) in terms.items():
            n, width = stencil.shape
            shape = gradient[:n, features].shape
            slope, curvature = slopes[term].reshape(shape), curvatures[term].reshape(shape)
            for i in range(width):
                gradient[i : i + n, features] += stencil[:, [i]] * slope
            for i, j in combinations_with_replacement(range(width), 2):
                hessian[j - i, i : i + n, features] += stencil[:, [i]] * stencil[:, [j]] * curvature
        return gradient, hessian

    def _differentiate_features(self, variables: Variables) -> Float[np.ndarray, "T others 45"]:
        """Compute each frame's Jacobian of the features that are not variables themselves."""
        joints, root = split_variables(variables)
        d_projected = self._camera.jacobian(joints + root[:, None]) @ _D_POSITIONS
        # The gradient of a vector's length is its direction.
        bones = _BONE_MATRIX @ joints
        d_lengths = (bones / _compute_lengths(bones)[..., None])[:, :, None] @ _D_BONES
        d_ankles = np.tile(_D_POSITIONS[ANKLES], (len(joints), 1, 1, 1))
        parts = (d_lengths, d_ankles, d_projected)
        return np.hstack([part.reshape(len(joints), -1, N_VARIABLES) for part in parts])


def split_variables(variables: Variables) -> tuple[Joints3D, Vectors]:
    """Split variables (T, 45) into the joints X (T, 14, 3) and the root r (T, 3), all in m."""
    return variables[:, :-3].reshape(-1, _N_JOINTS, 3), variables[:, -3:]


def _sum_huber(residuals: Float[np.ndarray, "n"]) -> float:
    clipped = residuals.clip(-1, 1)
    return float(clipped @ (residuals - clipped / 2))


def _compute_flow_sigma(
    observations: Observations,
    m_per_px: Float[np.ndarray, "T 1 2"],
    inv_dt: Float[np.ndarray, "T-1 1"],
    config: EnergySettings,
) -> Float[np.ndarray, "T-1 14"]:
    """Compute sigma_flow = sigma_flow_m + sigma_flow_per_speed * speed in the image."""
    # A flow that has lost a fast limb shows no motion there. So the speed is the larger one of
    # that of the flow and that of the keypoint.
    displacements = np.array([observations.joint_flow, np.diff(observations.keypoints, axis=0)])
    speed = np.nanmax(norm(displacements * m_per_px[:-1]), axis=0) * inv_dt
    return config.sigma_flow_m + config.sigma_flow_per_speed * speed


def _compute_contact_sigma(
    observations: Observations, config: EnergySettings
) -> Float[np.ndarray, "pairs 2"]:
    """Compute sigma_contact, which falls from sigma_contact_m to sigma_stance_m if a foot stays."""
    radius = round(_STANCE_WINDOW_S / 2 / frame_interval(observations.time))
    mean_contact = uniform_filter1d(observations.foot_contact, 2 * radius + 1, axis=0)
    return np.interp(mean_contact, _STANCE_RAMP, [config.sigma_contact_m, config.sigma_stance_m])


def _compute_acceleration_sigma(
    joints: Joints3D, root: Vectors, inv_dt: Float[np.ndarray, "T-1 1"], config: EnergySettings
) -> _Accelerations:
    """Compute sigma_acceleration for each variable, from the motion of the initial estimate.

    Joints: sigma_acceleration_m + sigma_acceleration_per_speed * speed of the joint.
    Root, x and y: sigma_root_xy_m.
    Root, z: the RMS of its low-pass filtered acceleration, from sigma_root_z_m to sigma_root_xy_m.

    Returns:
        The sigmas, m per (0.1 s)².
    """
    frames_per_time_unit = float(np.median(inv_dt))

    speed = norm(np.diff(joints, axis=0)) * inv_dt  # (T-1, 14)
    speed = gaussian_filter1d(speed, frames_per_time_unit, axis=0, mode="nearest")
    speed_at_frame = (speed[1:] + speed[:-1]) / 2  # (T-2, 14)
    joint_sigma = config.sigma_acceleration_m + config.sigma_acceleration_per_speed * speed_at_frame

    filter_frames = _ROOT_FILTER_S / TIME_UNIT_S * frames_per_time_unit
    velocity = gaussian_filter1d(np.diff(root, axis=0) * inv_dt, filter_frames, axis=0)
    acceleration = np.diff(velocity, axis=0) * inv_dt[1:]  # (T-2, 3)
    rms_acceleration = np.sqrt(gaussian_filter1d(acceleration**2, filter_frames, axis=0))
    min_sigma = np.array([config.sigma_root_xy_m, config.sigma_root_xy_m, config.sigma_root_z_m])
    root_sigma = rms_acceleration.clip(min_sigma, min_sigma.max())

    return np.hstack([np.repeat(joint_sigma, 3, axis=1), root_sigma])


def _compute_expected_acceleration(
    variables: Variables, acceleration: _Accelerations, prior_weights: Weights, time: Times
) -> _Accelerations:
    """Compute the part of the initial estimate's acceleration that is real motion, and not noise.

    A penalty on all acceleration would flatten the peaks of every step. So the energy penalises
    only the difference from gain * low_pass(acceleration). The gain is that of a Wiener filter,
    1 - noise power / measured power. It is local in time, because one jump among slow motions, or
    one second of jitter, says nothing about the rest.

    Returns:
        The expected acceleration, m per (0.1 s)². It is 0 for the root, and for joints near a frame
        in which their estimate is unreliable.
    """
    interval = frame_interval(time)
    cutoff_hz = min(_CUTOFF_HZ, _MAX_CUTOFF_PER_FPS / interval)

    def keep_below(values: np.ndarray, frequency_hz: float) -> np.ndarray:
        # `low_pass` halves a wave whose period is four times its second argument.
        return low_pass(values, 1 / (4 * frequency_hz), time)

    below_cutoff = keep_below(variables, cutoff_hz)
    noise_power = _NOISE_POWER_RATIO * _measure_power(variables - below_cutoff, time)
    noise_power += _MIN_NOISE_M**2
    measured_power = _measure_power(below_cutoff - keep_below(variables, _MIN_MOTION_HZ), time)
    gain = 1 - noise_power / np.maximum(measured_power, noise_power)

    window = 2 * round(_ERROR_SPREAD_S / interval) + 1
    joint_is_reliable = minimum_filter1d(prior_weights, window, axis=0)[1:-1] >= 1  # (T-2, 14)
    is_reliable = np.zeros(acceleration.shape, bool)
    is_reliable[:, :-3] = np.repeat(joint_is_reliable, 3, axis=1)
    return np.where(is_reliable, gain[1:-1] * keep_below(acceleration, cutoff_hz), 0)


def _measure_power(values: Float[np.ndarray, "n 45"], time: Times) -> Float[np.ndarray, "n 45"]:
    """Compute the mean square around each frame."""
    return gaussian_filter1d(values**2, _POWER_FILTER_S / frame_interval(time), axis=0)


def _compute_lengths(bones: Float[np.ndarray, "T 15 3"]) -> Float[np.ndarray, "T 15"]:
    """Compute the lengths of bone vectors. They are never 0, so that they have a gradient."""
    return np.sqrt((bones**2).sum(-1) + _EPSILON_M2)


def _build_second_derivative(
    inv_dt: Float[np.ndarray, "pairs 1"],
) -> Float[np.ndarray, "pairs-1 3"]:
    """Build the stencil of DD. The frames need not be evenly spaced."""
    before, after = inv_dt[:-1], inv_dt[1:]
    # A velocity belongs to the middle of its pair of frames.
    inv_dt_between_pairs = 2 / (1 / before + 1 / after)
    return inv_dt_between_pairs * np.hstack([before, -before - after, after])


def _apply_stencil(stencil: _Stencil, variables: Variables) -> Float[np.ndarray, "n 45"]:
    """Compute a finite difference of the variables in time."""
    n, width = stencil.shape
    return np.sum([stencil[:, [i]] * variables[i : i + n] for i in range(width)], axis=0)


def _build_bands(
    jacobian: Float[np.ndarray, "T others 45"], couplings: Float[np.ndarray, "3 T features"]
) -> Float[np.ndarray, "91 45*T"]:
    """Turn the Hessian by the features into that by the variables, in LAPACK's band storage."""
    n_frames = len(jacobian)
    # Axes: frame, its variable, and how many places later the other variable comes.
    bands = np.zeros((n_frames, N_VARIABLES, 2 * N_VARIABLES + 1))
    of_variables, of_others = np.split(couplings, [N_VARIABLES], axis=-1)
    within = jacobian.mT @ (of_others[0, ..., None] * jacobian)
    to_next = jacobian[:-1].mT @ (of_others[1, :-1, :, None] * jacobian[1:])
    for i in range(N_VARIABLES):
        n_within = N_VARIABLES - i
        bands[:, i, :n_within] = within[:, i, i:]
        bands[:-1, i, n_within : n_within + N_VARIABLES] = to_next[:, i]
    bands[..., ::N_VARIABLES] += np.moveaxis(of_variables, 0, -1)
    return bands.reshape(n_frames * N_VARIABLES, -1).T
