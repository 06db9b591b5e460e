"""The energy (least-squares objective) that fits a 3D pose sequence to keypoints and flow.

This module computes the residuals and the normal equations, and solver.py finds the minimum.

Unknowns, for frame t and joint j, in m and in the axes of the camera:

    X[t,j]   the joint relative to the root, which is a point near the middle of the hips
    r[t]     the root translation, so that the joint is at P[t,j] = X[t,j] + r[t]
    R        one rotation for the whole sequence, because estimators tilt the whole body

Given:

    X0, r0   the initial estimate, which is both the initial value and the prior
    proj     the projection of the pinhole camera, in px
    s[t]     the metres per pixel at the person's depth, r0_z[t] / focal length
    dt[t]    the time from frame t to t+1, in units of 0.1 s. D f[t] = (f[t+1] - f[t]) / dt[t] is
             a velocity, and DD f an acceleration. So the sigmas hold for any frame rate.

Keypoints, flow and their weights are measured in the images (`Observations`).

The energy is the sum of huber(e) over every component e of these residuals:

    term          residual                                                   asks that
    prior         prior_weight * (X - R X0) / sigma_prior                    the pose stays near X0
    keypoints     confidence * s * (proj(P) - keypoints) / sigma_keypoint    it fits the keypoints
    flow          flow_weight * s * (D proj(P) - flow / dt) / sigma_flow     it moves with the flow
    bones         D |X[a] - X[b]| / sigma_bone, for each bone (a, b)         bones keep their length
    acceleration  (DD [X, r] - expected_acceleration) / sigma_acceleration   the motion is smooth
    rotation      rotation_vector(R) / sigma_rotation, in each frame         R is small

The rotation's residual is repeated for each frame. The keypoints have the same bias in all frames,
so with a single residual, that bias would outweigh the prior on R in a long video.

huber(e) is e² / 2 for |e| <= 1, and |e| - 1/2 beyond, so large errors count only linearly.
The sigmas are standard deviations from `EnergySettings`. Two of them adapt to the motion, in
`_compute_flow_sigma` and `_compute_acceleration_sigma`. Weights, sigmas and the expected
acceleration are computed once from what is given, and do not change with the pose.

Every term but the last is a finite difference in time, of order 0, 1 or 2, of a *feature* of single
frames: a variable, a projected joint, or the length of a bone. So the normal equations are banded,
and follow from the small Jacobian of each frame's features.
"""

from dataclasses import dataclass
from functools import cached_property
from itertools import combinations_with_replacement
from typing import NamedTuple

import numpy as np
from jaxtyping import Float
from scipy.ndimage import gaussian_filter1d, minimum_filter1d
from scipy.spatial.transform import Rotation

from flowpose.arrays import Joints2D, Joints3D, Times, Vectors, Weights
from flowpose.geometry.camera import MIN_DEPTH_M, PinholeCamera
from flowpose.geometry.frames import frame_interval
from flowpose.geometry.interpolation import low_pass
from flowpose.geometry.skeletons import LENGTH_BONES, METRO_14
from flowpose.geometry.vectors import is_finite, norm
from flowpose.settings import EnergySettings

# The unit of time in all velocities and accelerations: one frame at 10 Hz.
TIME_UNIT_S = 0.1

# An acceleration of the root that remains after a Gaussian filter with this standard deviation is
# taken to be real, as in a jump.
_ROOT_FILTER_S = 0.3
# The estimate's accelerations count as real motion up to this frequency, which is the usual cutoff
# in gait analysis.
_CUTOFF_HZ = 6
# The cutoff is at most this fraction of the frame rate, so that a frequency band remains above it
# in which the noise can be measured.
_MAX_CUTOFF_PER_FPS = 0.4
# The power of the motion is measured from this frequency up to the cutoff.
_MIN_MOTION_HZ = 1
# The power of the estimate's noise between that frequency and the cutoff, as a multiple of its
# power above the cutoff, where there is only noise. The true ratio is about 8. A larger one is used
# because local estimates of the power scatter.
_NOISE_POWER_RATIO = 12
# The noise that every estimate is assumed to have in the band of the motion, even an interpolated
# estimate that shows no noise above the cutoff.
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
# A value for the acceleration of each variable, in all frames but the first and the last.
_Accelerations = Float[np.ndarray, "T-2 45"]

# `_BONE_MATRIX @ joints` are the vectors of the 15 bones: each row is 1 and -1 at a bone's ends.
_BONE_MATRIX = np.array([np.eye(_N_JOINTS)[a] - np.eye(_N_JOINTS)[b] for a, b in LENGTH_BONES])
_TRUNK_BONES = METRO_14.bones("r_hip r_shoulder", "l_hip l_shoulder")
_IS_TRUNK = [bone in _TRUNK_BONES for bone in LENGTH_BONES]

# The positions of the features in a frame's feature vector. The variables come first.
_JOINTS = slice(0, 3 * _N_JOINTS)
_VARIABLES = slice(0, N_VARIABLES)
_LENGTHS = slice(N_VARIABLES, N_VARIABLES + len(LENGTH_BONES))
_PROJECTED = slice(_LENGTHS.stop, _LENGTHS.stop + 2 * _N_JOINTS)
# The derivatives of the joint positions X + r, and of the bone vectors, with respect to a frame's
# variables. Their shapes are (14, 3, 45) and (15, 3, 45).
_D_POSITIONS = np.kron(np.c_[np.eye(_N_JOINTS), np.ones(_N_JOINTS)], np.eye(3)).reshape(
    _N_JOINTS, 3, N_VARIABLES
)
_D_BONES = np.tensordot(_BONE_MATRIX, _D_POSITIONS, 1)

# A finite difference: for each of n results, the coefficients of consecutive frames.
_Stencil = Float[np.ndarray, "n width"]


@dataclass(frozen=True)
class Observations:
    """The image measurements to which a 3D pose is fitted: keypoints and their flow.

    Pixels are those of the cropped and scaled frames, and T is the number of frames.

    Attributes:
        time: The time of each frame in seconds, shape (T,).
        keypoints: The detected 2D joints in pixels, shape (T, 14, 2); NaN where undetected.
        confidence: The confidence of each keypoint from 0 to 1, shape (T, 14).
        joint_flow: The optical flow at each keypoint from frame t to t+1 in pixels, shape (T-1, 14,
            2); 0 where unknown.
        flow_weights: The reliability of that flow from 0 to 1, shape (T-1, 14); 0 where unknown.
    """

    time: Times
    keypoints: Joints2D
    confidence: Weights
    joint_flow: Float[np.ndarray, "T-1 14 2"]
    flow_weights: Float[np.ndarray, "T-1 14"]

    def select_frames(self, frames: slice) -> "Observations":
        """Select the measurements of a range of consecutive frames.

        Args:
            frames: The range of frames, with an explicit start and stop and without a step.

        Returns:
            The keypoints of these n frames, with the flow of the n-1 pairs between them.
        """
        pairs = slice(frames.start, frames.stop - 1)
        return Observations(
            time=self.time[frames],
            keypoints=self.keypoints[frames],
            confidence=self.confidence[frames],
            joint_flow=self.joint_flow[pairs],
            flow_weights=self.flow_weights[pairs],
        )


@dataclass(frozen=True)
class State:
    """A 3D pose sequence at one iteration of the least-squares solver, with its residuals.

    Attributes:
        variables: The unknowns of each frame in metres, shape (T, 45): x, y and z of the 14 joints
            relative to the root, followed by the root translation.
        rotation: One rotation for all frames, which is optimised, too. It corrects the tilt of the
            initial pose estimate, near which the joints should stay.
        residuals: The residuals of each term of the objective, by names such as "keypoints". They
            are already weighted and divided by their standard deviations.
    """

    variables: Variables
    rotation: Rotation
    residuals: dict[str, Float[np.ndarray, "..."]]

    @cached_property
    def energy(self) -> float:
        """The total energy of this solution: the Huber loss, summed over all residuals."""
        return _sum_huber(np.concatenate([*self.residuals.values()], axis=None))

    @property
    def terms(self) -> dict[str, float]:
        """The contribution of each term, such as "prior" or "flow", to the total energy."""
        return {name: _sum_huber(residual.ravel()) for name, residual in self.residuals.items()}


class NormalEquations(NamedTuple):
    """The gradient and the Gauss-Newton Hessian of the objective that refines a 3D pose sequence.

    There are two groups of unknowns. The n = 45 T "variables" are x, y and z of the 14 joints and
    of the root translation in T frames. The rotation vector w is a small update, R <- exp(w) R, of
    the one rotation R that corrects the tilt of the initial pose in all frames.

    Attributes:
        gradient: The gradient with respect to the variables.
        rotation_gradient: The gradient with respect to w.
        bands: The Hessian with respect to the variables, in lower band storage: element [k, i] is
            the Hessian's element [i + k, i].
        coupling: The mixed second derivatives with respect to w and the variables.
        rotation_hessian: The Hessian with respect to w.
    """

    gradient: Float[np.ndarray, "n"]
    rotation_gradient: Float[np.ndarray, "3"]
    bands: Float[np.ndarray, "91 n"]
    coupling: Float[np.ndarray, "3 n"]
    rotation_hessian: Float[np.ndarray, "3 3"]


class PoseEnergy:
    """The robust least-squares objective (energy) that is minimised to refine a 3D pose sequence.

    The energy is low if the pose stays near the initial estimate (up to one global rotation),
    projects onto the 2D keypoints, moves with the optical flow, keeps its bone lengths, and
    accelerates smoothly. The camera is assumed to be static. The module's docstring has the
    formulas.

    Args:
        joints: The estimated joints relative to the root, in metres and in the camera's axes, shape
            (T, 14, 3).
        root: The estimated root translation in camera coordinates, in metres, shape (T, 3).
        observations: The keypoints and their flow, to which the pose is fitted.
        camera: The intrinsics of each frame.
        prior_weights: How strongly each joint is held to its estimate, shape (T, 14). A weight
            below 1 marks a joint that was interpolated or repaired, or that is far from its
            keypoint.
        config: The standard deviation (sigma) by which each kind of residual is divided.

    Attributes:
        initial_variables: The estimated joints and root translation, flattened to shape (T, 45).
            The solver starts from them.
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
        bone_sigma = np.where(_IS_TRUNK, config.sigma_trunk_m, config.sigma_bone_m)
        self._second_derivative = _build_second_derivative(inv_dt)
        self._expected_acceleration = _compute_expected_acceleration(
            self.initial_variables,
            _apply_stencil(self._second_derivative, self.initial_variables),
            prior_weights,
            time,
        )
        acceleration_sigma = _compute_acceleration_sigma(joints, root, inv_dt, config)
        # The expected acceleration lacks the sharpest peaks. A larger sigma around them lets the
        # prior and the keypoints restore them. Unlike the speed, this addition does not grow with
        # the noise.
        expected_rms = np.sqrt(_measure_power(self._expected_acceleration, time))
        acceleration_sigma += _SIGMA_PER_EXPECTED_RMS * expected_rms
        # The constant factor of each residual: its weight, s and 1 / dt, divided by its sigma.
        self._factors = {
            "prior": prior_weights[..., None] / config.sigma_prior_m,
            "keypoints": confidence[..., None] / config.sigma_keypoint_m * m_per_px,
            "flow": (observations.flow_weights * inv_dt / flow_sigma)[..., None] * m_per_px[:-1],
            "bones": inv_dt / bone_sigma,
            "acceleration": 1 / acceleration_sigma,
            "rotation": np.full((len(time), 1), 1 / np.radians(config.sigma_rotation_deg)),
        }

    def evaluate(self, variables: Variables, rotation: Rotation) -> State:
        """Compute the weighted residuals of all terms of the objective for a 3D pose sequence.

        Args:
            variables: The 14 joints relative to the root, followed by the root translation, in
                metres, shape (T, 45).
            rotation: One rotation for all frames, which corrects the tilt of the initial pose
                estimate. The prior term compares the joints with this rotated estimate.

        Returns:
            The two arguments, together with the residuals of each term.
        """
        joints, root = split_variables(variables)
        projected = self._camera.project(joints + root[:, None])
        acceleration = _apply_stencil(self._second_derivative, variables)
        errors = {
            "prior": joints - self._prior_joints @ rotation.as_matrix().T,
            "keypoints": projected - self._keypoints,
            "flow": np.diff(projected, axis=0) - self._joint_flow,
            "bones": np.diff(_compute_lengths(_BONE_MATRIX @ joints), axis=0),
            "acceleration": acceleration - self._expected_acceleration,
            "rotation": rotation.as_rotvec(),
        }
        residuals = {term: self._factors[term] * error for term, error in errors.items()}
        return State(variables, rotation, residuals)

    def linearise(self, state: State) -> NormalEquations:
        """Build the Gauss-Newton normal equations of the energy at a candidate solution.

        For the residuals e and their Jacobian J, the gradient is J' W e, and the approximate
        Hessian is J' W J. The weights W = 1 / max(|e|, 1) implement the Huber loss by iteratively
        reweighted least squares.

        Args:
            state: The candidate solution with its residuals, as `evaluate` returns it.

        Returns:
            The gradient and the banded Hessian with respect to the joints, the root translation and
            the global rotation.
        """
        # The first and second derivatives of the loss with respect to each unweighted error.
        slopes, curvatures = {}, {}
        for term, residual in state.residuals.items():
            slopes[term] = self._factors[term] * residual.clip(-1, 1)
            curvatures[term] = self._factors[term] ** 2 / np.maximum(np.abs(residual), 1)

        by_features, couplings = self._differentiate_by_features(slopes, curvatures)
        jacobian = self._differentiate_features(state.variables)
        gradient = (
            by_features[:, _VARIABLES] + (by_features[:, None, N_VARIABLES:] @ jacobian)[:, 0]
        )

        # The rotation's update w moves a point p by cross(w, p), and the prior's error subtracts
        # that.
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
        """Compute the gradient and the Hessian of the pose objective with respect to its features.

        The "features" of a frame are the quantities that the objective's terms depend on: the 45
        coordinates of the joints and the root, the bone lengths and the projected joints. Each term
        compares a feature, its velocity or its acceleration with a target value.

        Args:
            slopes: For each term of the objective, such as "keypoints", the first derivative of its
                loss with respect to each of its errors.
            curvatures: The corresponding approximate second derivatives.

        Returns:
            The gradient and the Hessian. The Hessian couples a feature only with the same feature
            in nearby frames: element [k, t] is the coupling of the frames t and t + k.
        """
        n_frames = len(self.initial_variables)
        identity = np.ones((n_frames, 1))
        difference = np.tile([-1.0, 1.0], (n_frames - 1, 1))
        terms = {
            "prior": (_JOINTS, identity),
            "keypoints": (_PROJECTED, identity),
            "flow": (_PROJECTED, difference),
            "bones": (_LENGTHS, difference),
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
        """Compute each frame's Jacobian of its bone lengths and projected joints.

        The rows are the 15 bone lengths, and the 28 image coordinates of the 14 joints. The columns
        are the frame's 45 variables: the joints relative to the root, and the root translation.
        """
        joints, root = split_variables(variables)
        d_projected = self._camera.jacobian(joints + root[:, None]) @ _D_POSITIONS
        # The gradient of a vector's length is its direction.
        bones = _BONE_MATRIX @ joints
        d_lengths = (bones / _compute_lengths(bones)[..., None])[:, :, None] @ _D_BONES
        parts = (d_lengths, d_projected)
        return np.hstack([part.reshape(len(joints), -1, N_VARIABLES) for part in parts])


def split_variables(variables: Variables) -> tuple[Joints3D, Vectors]:
    """Split the solver's flat array of unknowns into the joints and the root translation.

    Args:
        variables: The unknowns of each frame in metres, shape (T, 45).

    Returns:
        The joints relative to the root, shape (T, 14, 3), and the root translation, shape (T, 3).
    """
    return variables[:, :-3].reshape(-1, _N_JOINTS, 3), variables[:, -3:]


def _sum_huber(residuals: Float[np.ndarray, "n"]) -> float:
    """Sum the Huber loss over the residuals: e² / 2 for |e| <= 1, and |e| - 1/2 beyond."""
    clipped = residuals.clip(-1, 1)
    return float(clipped @ (residuals - clipped / 2))


def _compute_flow_sigma(
    observations: Observations,
    m_per_px: Float[np.ndarray, "T 1 2"],
    inv_dt: Float[np.ndarray, "T-1 1"],
    config: EnergySettings,
) -> Float[np.ndarray, "T-1 14"]:
    """Compute the expected error of the optical flow at each joint, which grows with its speed.

    The standard deviation is sigma_flow_m + sigma_flow_per_speed * the joint's speed in the image.

    Returns:
        The standard deviation of the flow term in metres per 0.1 s.
    """
    # If the flow has lost a fast limb, it shows no motion there. So the speed is measured both from
    # the flow and from the keypoints, and the larger value is used.
    displacements = np.array([observations.joint_flow, np.diff(observations.keypoints, axis=0)])
    speed = np.nanmax(norm(displacements * m_per_px[:-1]), axis=0) * inv_dt
    return config.sigma_flow_m + config.sigma_flow_per_speed * speed


def _compute_acceleration_sigma(
    joints: Joints3D, root: Vectors, inv_dt: Float[np.ndarray, "T-1 1"], config: EnergySettings
) -> _Accelerations:
    """Compute the standard deviations by which the smoothness term divides the accelerations.

    This term of the pose refinement penalises jitter. A larger standard deviation (sigma) tolerates
    more acceleration, so sigma grows where the initial pose estimate moves fast:

    * For a joint, it is `sigma_acceleration_m + sigma_acceleration_per_speed * speed`.
    * For the root's x and y, it is the constant `sigma_root_xy_m`.
    * For the root's depth z, it is the local RMS of the smoothed acceleration in depth. It is
      clipped to the range from `sigma_root_z_m` to `sigma_root_xy_m`.

    Returns:
        The standard deviations in metres per (0.1 s)², for the 45 coordinates of the joints and the
        root in all frames but the first and the last, shape (T-2, 45).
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
    """Estimate the true acceleration of the joints, by denoising that of the initial pose estimate.

    The pose refinement removes jitter by penalising acceleration. Penalising all of it would also
    flatten real motion, so only the deviation from this expected acceleration is penalised. The
    denoising is a low-pass filter, followed by a Wiener gain (1 - noise power / measured power).
    The gain is computed in a sliding time window.

    Args:
        variables: The estimated joints and root translation in metres, shape (T, 45).
        acceleration: The second derivative of these variables, shape (T-2, 45).
        prior_weights: The reliability of each estimated joint, shape (T, 14). A joint with a weight
            below 1 is unreliable.
        time: The time of each frame in seconds, shape (T,).

    Returns:
        The expected acceleration in metres per (0.1 s)², shape (T-2, 45). It is 0 for the root, and
        for joints within 0.2 s of a frame in which they are unreliable.
    """
    interval = frame_interval(time)
    cutoff_hz = min(_CUTOFF_HZ, _MAX_CUTOFF_PER_FPS / interval)

    def keep_below(values: np.ndarray, frequency_hz: float) -> np.ndarray:
        # `low_pass` halves the amplitude of a wave whose period is four times the filter's sigma.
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
    """Compute the local mean square of a time series, with a Gaussian window of sigma 0.3 s."""
    return gaussian_filter1d(values**2, _POWER_FILTER_S / frame_interval(time), axis=0)


def _compute_lengths(bones: Float[np.ndarray, "T 15 3"]) -> Float[np.ndarray, "T 15"]:
    """Compute the lengths of bone vectors, with an epsilon that makes them differentiable."""
    return np.sqrt((bones**2).sum(-1) + _EPSILON_M2)


def _build_second_derivative(
    inv_dt: Float[np.ndarray, "pairs 1"],
) -> Float[np.ndarray, "pairs-1 3"]:
    """Build the finite-difference coefficients of the acceleration, for unevenly spaced frames.

    `inv_dt` is the inverse of the time between consecutive frames. Each row of the result belongs
    to one frame, except the first and the last, and holds the coefficients of the previous frame,
    the frame itself and the next frame.
    """
    before, after = inv_dt[:-1], inv_dt[1:]
    # A velocity belongs to the middle of its pair of frames.
    inv_dt_between_pairs = 2 / (1 / before + 1 / after)
    return inv_dt_between_pairs * np.hstack([before, -before - after, after])


def _apply_stencil(stencil: _Stencil, variables: Variables) -> Float[np.ndarray, "n 45"]:
    """Compute a finite difference in time, such as the acceleration, of per-frame variables.

    Row t of the result is the sum over i of stencil[t, i] * variables[t + i].
    """
    n, width = stencil.shape
    return np.sum([stencil[:, [i]] * variables[i : i + n] for i in range(width)], axis=0)


def _build_bands(
    jacobian: Float[np.ndarray, "T others 45"], couplings: Float[np.ndarray, "3 T features"]
) -> Float[np.ndarray, "91 45*T"]:
    """Assemble the banded Hessian of the pose objective with respect to the joints and the root.

    Each frame has 45 variables: the coordinates of the 14 joints and of the root. The objective
    depends on "features" of each frame: the variables themselves, and the bone lengths and
    projected joints that are derived from them. This function converts the Hessian H with respect
    to the features into the Hessian with respect to the variables, as J' H J.

    Args:
        jacobian: The derivatives J of the derived features with respect to the 45 variables, for
            each frame.
        couplings: The Hessian with respect to the features. Element [k, t] couples each feature of
            frame t with the same feature of frame t + k.

    Returns:
        The Hessian in LAPACK's lower band storage, as `scipy.linalg.solveh_banded` takes it.
    """
    n_frames = len(jacobian)
    # Axes: the frame, a variable of that frame, and the offset to the variable it is coupled with.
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
