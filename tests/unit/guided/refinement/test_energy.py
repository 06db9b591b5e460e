"""The terms of the energy of a 3D pose, their derivatives, and its minimum."""

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.skeletons import METRO_14
from flowpose.guided.refinement.energy import Observations, PoseEnergy
from flowpose.guided.refinement.solver import _compute_step
from flowpose.settings import EnergySettings

T = 4
CONFIG = EnergySettings()
TIME = np.array([0, 0.1, 0.14, 0.3])
TERMS = ("prior", "keypoints", "flow", "bones", "acceleration", "rotation")


@pytest.fixture
def energy(rng, body):
    """An energy in which nothing fits, so that some residuals of each term are beyond 1."""
    camera = PinholeCamera(rng.uniform(300, 320, (T, 2)), rng.uniform(90, 110, (T, 2)))
    joints = body + 0.1 * rng.normal(size=(T, 14, 3))
    root = np.array([0.1, 0, 3]) + 0.1 * rng.normal(size=(T, 3))
    keypoints = camera.project(joints + root[:, None]) + rng.normal(0, 4, (T, 14, 2))
    keypoints[1, 4:6] = np.nan
    observations = Observations(
        TIME,
        keypoints,
        rng.uniform(0, 1, (T, 14)),
        rng.normal(0, 4, (T - 1, 14, 2)),
        rng.uniform(0, 1, (T - 1, 14)),
    )
    return PoseEnergy(joints, root, observations, camera, rng.uniform(0.3, 1, (T, 14)), CONFIG)


@pytest.fixture
def perturbed(energy, rng):
    """Variables away from the start, with one joint that is almost in the camera."""
    variables = energy.initial_variables + 0.03 * rng.normal(size=energy.initial_variables.shape)
    variables[2, 6 * 3 + 2] = 0.1 - variables[2, -1]
    return variables


def differentiate(energy, variables, rotation):
    """Differentiate each term by all variables and the rotation, by central differences."""
    step = 1e-6

    def residuals(change):
        further = Rotation.from_rotvec(change[-3:]) * rotation
        state = energy.evaluate(variables + change[:-3].reshape(variables.shape), further)
        return {name: term.ravel() for name, term in state.residuals.items()}

    columns = [
        (residuals(direction), residuals(-direction))
        for direction in step * np.eye(variables.size + len("xyz"))
    ]
    return {
        name: np.stack([(ahead[name] - behind[name]) / (2 * step) for ahead, behind in columns], 1)
        for name in TERMS
    }


def compute_gradient(energy, state):
    equations = energy.linearise(state)
    return np.r_[equations.gradient, equations.rotation_gradient]


def compute_hessian(energy, state):
    """The Hessian by the variables and the rotation, as a full matrix."""
    _, _, bands, coupling, rotation_hessian = energy.linearise(state)
    n = bands.shape[1]
    lower = sum(np.diag(band[: n - k], -k) for k, band in enumerate(bands))
    return np.block([[lower + np.tril(lower, -1).T, coupling.T], [coupling, rotation_hessian]])


def test_gradient_is_the_derivative_of_every_term(energy, perturbed):
    rotation = Rotation.from_rotvec([0.05, -0.1, 0.15])
    state = energy.evaluate(perturbed, rotation)
    derivative = differentiate(energy, perturbed, rotation)
    gradients = {
        name: derivative[name].T @ np.clip(state.residuals[name].ravel(), -1, 1) for name in TERMS
    }
    # An error in any term would show.
    assert min(np.abs(gradient).max() for gradient in gradients.values()) > 0.5
    assert all(
        (np.abs(term) > 1).any() for name, term in state.residuals.items() if name != "rotation"
    )
    # The rotation's own residual is linearised at the identity.
    sigma = np.radians(CONFIG.sigma_rotation_deg)
    derivative["rotation"][:, -3:] = np.tile(np.eye(3), (len(perturbed), 1)) / sigma
    rows = np.concatenate([derivative[name] for name in TERMS])
    sizes = np.abs(np.concatenate([state.residuals[name].ravel() for name in TERMS]))
    expected = rows.T / np.maximum(sizes, 1) @ rows
    np.testing.assert_allclose(compute_hessian(energy, state), expected, atol=1e-3)
    np.testing.assert_allclose(compute_gradient(energy, state), sum(gradients.values()), atol=1e-4)


def test_gradient_is_that_of_the_energy(energy, perturbed, rng):
    state = energy.evaluate(perturbed, Rotation.identity())
    direction = rng.normal(size=perturbed.shape)
    ahead, behind = (
        energy.evaluate(perturbed + step * direction, Rotation.identity()).energy
        for step in (1e-6, -1e-6)
    )
    gradient = compute_gradient(energy, state)[:-3].reshape(perturbed.shape)
    assert (gradient * direction).sum() == pytest.approx((ahead - behind) / 2e-6, rel=1e-5)


@pytest.mark.slow
@pytest.mark.parametrize("damping", [0, 0.5])
def test_step_solves_the_equations_of_all_residuals(energy, perturbed, damping):
    state = energy.evaluate(perturbed, Rotation.identity())
    derivative = differentiate(energy, perturbed, Rotation.identity())
    rows = np.concatenate([derivative[name] for name in TERMS])
    residuals = np.concatenate([state.residuals[name].ravel() for name in TERMS])
    weighted = rows.T / np.maximum(np.abs(residuals), 1)
    step, rotation_step = _compute_step(energy, state, damping)
    diagonal = np.diag(weighted @ rows).copy()
    diagonal[:-3] += 1e-6 * diagonal[:-3].max()
    expected = -np.linalg.solve(weighted @ rows + damping * np.diag(diagonal), weighted @ residuals)
    np.testing.assert_allclose(np.concatenate([step.ravel(), rotation_step]), expected, atol=1e-4)


# A person who stands 4 m from a camera in which a metre there is 100 px wide and 50 px high.
CAMERA = PinholeCamera(np.tile([400.0, 200.0], (T, 1)), np.full((T, 2), 100.0))
DISTANCE = 4.0
WRIST = METRO_14.index["r_wrist"]


def standing(body, *, velocity=(0, 0, 0), prior_weight=1.0, **observations):
    """The energy of a person with exact observations.

    Args:
        velocity: Of the wrist, m per 0.1 s.
        prior_weight: Of all joints.
        observations: Replace some of the exact ones.
    """
    joints = np.tile(body, (T, 1, 1))
    joints[:, WRIST] += TIME[:, None] / 0.1 * velocity
    root = np.tile([0, 0, DISTANCE], (T, 1))
    keypoints = CAMERA.project(joints + root[:, None])
    ones = np.ones((T, 14))
    exact = Observations(TIME, keypoints, ones, np.diff(keypoints, axis=0), ones[:-1])
    return PoseEnergy(
        joints,
        root,
        Observations(**vars(exact) | observations),
        CAMERA,
        np.full((T, 14), prior_weight),
        CONFIG,
    )


def residuals(energy, *, joint=WRIST, frame=2, offset=(0, 0, 0), root=(0, 0, 0)):
    """The residuals if a joint or the whole person is elsewhere in one frame, m."""
    variables = energy.initial_variables.copy()
    variables[frame, 3 * joint : 3 * joint + 3] += offset
    variables[frame, -3:] += root
    return energy.evaluate(variables, Rotation.identity()).residuals


def test_a_pose_that_fits_has_no_energy(body):
    energy = standing(body)
    assert energy.evaluate(energy.initial_variables, Rotation.identity()).energy < 1e-20


def test_residuals_of_single_frames(body):
    """They are in sigmas, times the confidence or the weight of the prior."""
    confidence = np.ones((T, 14))
    confidence[2, WRIST] = 0.4
    energy = standing(body, prior_weight=0.5, confidence=confidence)
    # Not in depth, so that the projection depends on the offset alone.
    terms = residuals(energy, offset=(0.02, 0.03, 0))
    expected = np.array([0.02, 0.03, 0])
    np.testing.assert_allclose(terms["prior"][2, WRIST], 0.5 * expected / CONFIG.sigma_prior_m)
    depth = DISTANCE + body[WRIST, 2]
    reprojection = 0.4 * expected[:2] * DISTANCE / depth / CONFIG.sigma_keypoint_m
    np.testing.assert_allclose(terms["keypoints"][2, WRIST], reprojection)
    assert np.count_nonzero(terms["prior"]) == np.count_nonzero(terms["keypoints"]) == 2
    rotated = energy.evaluate(energy.initial_variables, Rotation.from_rotvec([0, 0.1, 0])).residuals
    np.testing.assert_allclose(
        rotated["rotation"][-1], [0, 0.1 / np.radians(CONFIG.sigma_rotation_deg), 0]
    )
    assert np.abs(rotated["prior"]).max() > 0.5


def test_undetected_keypoints_have_no_residual(body):
    keypoints = CAMERA.project(body + np.tile([0, 0, DISTANCE], (T, 1, 1)))
    keypoints[2, WRIST] = np.nan
    terms = residuals(standing(body, keypoints=keypoints), offset=(0.1, 0, 0))
    assert not terms["keypoints"].any()


def test_residuals_of_motion_are_velocities(body):
    """The frames are 0.1, 0.04 and 0.16 s apart."""
    ankle = METRO_14.index["l_ankle"]
    inv_dt = 0.1 / np.diff(TIME)
    flow_weights = np.ones((T - 1, 14))
    flow_weights[1, ankle] = 0.3
    energy = standing(body, flow_weights=flow_weights)
    terms = residuals(energy, joint=ankle, offset=(0.01, 0, 0))
    offset_in_image = 0.01 * DISTANCE / (DISTANCE + body[ankle, 2])
    flow = [0.3, 1] * inv_dt[1:] * [offset_in_image, -offset_in_image] / CONFIG.sigma_flow_m
    np.testing.assert_allclose(terms["flow"][1:, ankle, 0], flow)
    # The shin is 0.42 m long. If the ankle is 1 cm lower, so is the shin.
    terms = residuals(energy, joint=ankle, offset=(0, 0.01, 0))["bones"]
    longest = np.abs(terms).max(1)
    np.testing.assert_allclose(longest, inv_dt * [0, 0.01, 0.01] / CONFIG.sigma_bone_m, rtol=0.02)
    assert np.count_nonzero(terms) == 2


def test_the_error_of_the_flow_grows_with_the_motion(body):
    slow, fast = (
        residuals(standing(body, velocity=(speed, 0, 0)), offset=(0.01, 0, 0))["flow"][1, WRIST, 0]
        for speed in (0, 0.5)
    )
    speed = 0.5 * DISTANCE / (DISTANCE + body[WRIST, 2])
    assert slow / fast == pytest.approx(
        1 + CONFIG.sigma_flow_per_speed * speed / CONFIG.sigma_flow_m
    )


def test_accelerations_are_in_units_of_a_tenth_of_a_second(body):
    """Constant acceleration costs the same at all times, constant velocity nothing."""
    energy = standing(body)
    variables = energy.initial_variables.copy()
    variables[:, 3 * WRIST] += 2 * TIME + 3 * TIME**2 / 2
    variables[:, -1] += -TIME + 5 * TIME**2 / 2
    terms = energy.evaluate(variables, Rotation.identity()).residuals["acceleration"]
    np.testing.assert_allclose(terms[:, 3 * WRIST], 3 * 0.1**2 / CONFIG.sigma_acceleration_m)
    np.testing.assert_allclose(terms[:, -1], 5 * 0.1**2 / CONFIG.sigma_root_z_m)
    assert np.count_nonzero(np.abs(terms) > 1e-9) == 2 * (T - 2)


def test_fast_joints_may_accelerate_more(body):
    slow, fast = (
        residuals(standing(body, velocity=(speed, 0, 0)), offset=(0.01, 0, 0))["acceleration"]
        for speed in (0, 0.5)
    )
    ratio = slow[:, 3 * WRIST] / fast[:, 3 * WRIST]
    np.testing.assert_allclose(
        ratio, 1 + CONFIG.sigma_acceleration_per_speed * 0.5 / CONFIG.sigma_acceleration_m
    )


def test_residuals_beyond_their_sigma_count_linearly(body):
    energy = standing(body, confidence=np.zeros((T, 14)), flow_weights=np.zeros((T - 1, 14)))

    def cost(offset_m):
        """The cost of the prior alone: all joints have this offset in all frames."""
        variables = energy.initial_variables.copy()
        variables[:, :42:3] += offset_m
        return energy.evaluate(variables, Rotation.identity()).energy / (T * 14)

    assert cost(CONFIG.sigma_prior_m / 2) == pytest.approx(1 / 8)
    assert cost(3 * CONFIG.sigma_prior_m) == pytest.approx(2.5)


def test_a_flow_that_has_lost_a_fast_limb_counts_no_more_than_one_that_follows(body):
    lost = standing(body, velocity=(0.5, 0, 0), joint_flow=np.zeros((T - 1, 14, 2)))
    speed = 0.5 * DISTANCE / (DISTANCE + body[WRIST, 2])
    np.testing.assert_allclose(
        residuals(lost)["flow"][:, WRIST, 0],
        speed / (CONFIG.sigma_flow_m + CONFIG.sigma_flow_per_speed * speed),
    )


def test_variables_that_nothing_depends_on_stay(body):
    """In two frames without keypoints, nothing says where the hips are."""
    keypoints = np.full((2, 14, 2), np.nan)
    zeros = np.zeros((2, 14))
    observations = Observations(TIME[:2], keypoints, zeros, np.zeros((1, 14, 2)), zeros[1:])
    root = np.tile([0, 0, DISTANCE], (2, 1))
    energy = PoseEnergy(
        np.array([body, body]),
        root,
        observations,
        CAMERA.select_frames(slice(2)),
        zeros + 1,
        CONFIG,
    )
    step, _ = _compute_step(
        energy, energy.evaluate(energy.initial_variables + 0.01, Rotation.identity()), 1e-6
    )
    np.testing.assert_array_equal(step[:, -3:], 0)
    np.testing.assert_allclose(step[:, :-3].mean(), -0.01, atol=1e-4)
