"""The terms of the energy of a pose in space, their derivatives, and its minimum."""

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.skeletons import METRO_14
from flowpose.pose.refinement.energy import (
    BEND_M,
    BEND_PART,
    BONE_M,
    DETECTION_M,
    ESTIMATE_M,
    FLOW_M,
    FLOW_PART,
    HIPS_BEND_M,
    REST_M,
    TURN_RAD,
    Evidence,
    PoseEnergy,
)
from flowpose.pose.refinement.solver import gauss_newton_step

T = 4
TIME = np.array([0, 0.1, 0.14, 0.3])
TERMS = ("estimate", "detections", "flow", "bones", "resting", "smoothness", "turn")


@pytest.fixture
def energy(rng, body):
    """Of a person about whom nothing fits, so that some residuals of each term are beyond 1."""
    camera = PinholeCamera(rng.uniform(300, 320, (T, 2)), rng.uniform(90, 110, (T, 2)))
    joints = body + 0.1 * rng.normal(size=(T, 14, 3))
    origin = np.array([0.1, 0, 3]) + 0.1 * rng.normal(size=(T, 3))
    seen = camera.project(joints + origin[:, None]) + rng.normal(0, 4, (T, 14, 2))
    seen[1, 4:6] = np.nan
    evidence = Evidence(
        TIME,
        seen,
        rng.uniform(0, 1, (T, 14)),
        rng.normal(0, 4, (T - 1, 14, 2)),
        rng.uniform(0, 1, (T - 1, 14)),
        rng.uniform(0, 1, (T - 1, 2)),
    )
    return PoseEnergy(joints, origin, evidence, camera, rng.uniform(0.3, 1, (T, 14)))


@pytest.fixture
def moved(energy, rng):
    """Variables away from the start, with one joint that is almost in the camera."""
    variables = energy.start + 0.03 * rng.normal(size=energy.start.shape)
    variables[2, 6 * 3 + 2] = 0.1 - variables[2, -1]
    return variables


def jacobians(energy, variables, turn):
    """Of each term by all variables and the turn, by differences."""
    step = 1e-6

    def residuals(change):
        further = Rotation.from_rotvec(change[-3:]) * turn
        state = energy.state(variables + change[:-3].reshape(variables.shape), further)
        return {name: term.ravel() for name, term in state.residuals.items()}

    columns = [
        (residuals(way), residuals(-way)) for way in step * np.eye(variables.size + len("xyz"))
    ]
    return {
        name: np.stack([(ahead[name] - behind[name]) / (2 * step) for ahead, behind in columns], 1)
        for name in TERMS
    }


def gradient_of(energy, state):
    return np.concatenate([*state.residuals.values()], axis=None).clip(-1, 1) @ energy.jacobian(
        state
    )


def test_gradient_is_the_derivative_of_every_term(energy, moved):
    turn = Rotation.from_rotvec([0.05, -0.1, 0.15])
    state = energy.state(moved, turn)
    derivative = jacobians(energy, moved, turn)
    parts = {
        name: derivative[name].T @ np.clip(state.residuals[name].ravel(), -1, 1) for name in TERMS
    }
    # An error in any term would show.
    assert min(np.abs(part).max() for part in parts.values()) > 0.5
    assert all((np.abs(term) > 1).any() for name, term in state.residuals.items() if name != "turn")
    expected = np.concatenate([derivative[name] for name in TERMS[:-1]])
    np.testing.assert_allclose(energy.jacobian(state).toarray()[:-3], expected, atol=1e-4)
    np.testing.assert_allclose(gradient_of(energy, state), sum(parts.values()), atol=1e-4)


def test_gradient_is_that_of_the_energy(energy, moved, rng):
    state = energy.state(moved, Rotation.identity())
    way = rng.normal(size=moved.shape)
    ahead, behind = (
        energy.state(moved + step * way, Rotation.identity()).energy for step in (1e-6, -1e-6)
    )
    gradient = gradient_of(energy, state)[:-3].reshape(moved.shape)
    assert (gradient * way).sum() == pytest.approx((ahead - behind) / 2e-6, rel=1e-5)


@pytest.mark.parametrize("damping", [0, 0.5])
def test_step_solves_the_equations_of_all_residuals(energy, moved, damping):
    state = energy.state(moved, Rotation.identity())
    derivative = jacobians(energy, moved, Rotation.identity())
    rows = np.concatenate([derivative[name] for name in TERMS])
    residuals = np.concatenate([state.residuals[name].ravel() for name in TERMS])
    weighted = rows.T / np.maximum(np.abs(residuals), 1)
    step, turn = gauss_newton_step(energy, state, damping)
    diagonal = np.diag(weighted @ rows).copy()
    diagonal[:-3] += 1e-6 * diagonal[:-3].max()
    expected = -np.linalg.solve(weighted @ rows + damping * np.diag(diagonal), weighted @ residuals)
    np.testing.assert_allclose(np.concatenate([step.ravel(), turn]), expected, atol=1e-4)


# A person who stands 4 m from a camera in which a metre there is 100 px wide and 50 px high.
CAMERA, DISTANCE = PinholeCamera(np.tile([400.0, 200.0], (T, 1)), np.full((T, 2), 100.0)), 4.0
WRIST = METRO_14.index["r_wrist"]


def standing(body, *, move=(0, 0, 0), trust=1.0, **evidence):
    """The energy of a person of whom all is known.

    Args:
        move: of the wrist, in 0.1 s, m.
        evidence: replaces some of what is known.
    """
    joints = np.tile(body, (T, 1, 1))
    joints[:, WRIST] += TIME[:, None] / 0.1 * move
    origin = np.tile([0, 0, DISTANCE], (T, 1))
    seen = CAMERA.project(joints + origin[:, None])
    every = np.ones((T, 14))
    known = Evidence(TIME, seen, every, np.diff(seen, axis=0), every[:-1], np.ones((T - 1, 2)))
    return PoseEnergy(
        joints, origin, Evidence(**vars(known) | evidence), CAMERA, np.full((T, 14), trust)
    )


def residuals(energy, *, joint=WRIST, frame=2, move=(0, 0, 0), hips=(0, 0, 0)):
    """The residuals if a joint or the whole person is elsewhere in one frame, m."""
    variables = energy.start.copy()
    variables[frame, 3 * joint : 3 * joint + 3] += move
    variables[frame, -3:] += hips
    return energy.state(variables, Rotation.identity()).residuals


def test_a_pose_that_fits_has_no_energy(body):
    energy = standing(body)
    assert energy.state(energy.start, Rotation.identity()).energy < 1e-20


def test_residuals_of_single_frames(body):
    """In units of their usual size, times confidence or trust."""
    confidence = np.ones((T, 14))
    confidence[2, WRIST] = 0.4
    energy = standing(body, trust=0.5, confidence=confidence)
    # Not in depth, so that the place in the image depends on the move alone.
    found = residuals(energy, move=(0.02, 0.03, 0))
    expected = np.array([0.02, 0.03, 0])
    np.testing.assert_allclose(found["estimate"][2, WRIST], 0.5 * expected / ESTIMATE_M)
    depth = DISTANCE + body[WRIST, 2]
    seen = 0.4 * expected[:2] * DISTANCE / depth / DETECTION_M
    np.testing.assert_allclose(found["detections"][2, WRIST], seen)
    assert np.count_nonzero(found["estimate"]) == np.count_nonzero(found["detections"]) == 2
    turned = energy.state(energy.start, Rotation.from_rotvec([0, 0.1, 0])).residuals
    np.testing.assert_allclose(turned["turn"], [0, 0.1 / TURN_RAD, 0])
    assert np.abs(turned["estimate"]).max() > 0.5


def test_unknown_detections_have_no_residual(body):
    seen = CAMERA.project(body + np.tile([0, 0, DISTANCE], (T, 1, 1)))
    seen[2, WRIST] = np.nan
    found = residuals(standing(body, seen=seen), move=(0.1, 0, 0))
    assert not found["detections"].any()


def test_residuals_of_motion_are_velocities(body):
    """The frames are 0.1, 0.04 and 0.16 s apart."""
    ankle, pace = METRO_14.index["l_ankle"], 0.1 / np.diff(TIME)
    trust, resting = np.ones((T - 1, 14)), np.tile([0.0, 0.7], (T - 1, 1))
    trust[1, ankle] = 0.3
    energy = standing(body, flow_trust=trust, resting=resting)
    found = residuals(energy, joint=ankle, move=(0.01, 0, 0))
    np.testing.assert_allclose(found["resting"][1:, 1, 0], 0.7 * pace[1:] * [0.01, -0.01] / REST_M)
    assert not found["resting"][:, 0].any() and not found["resting"][0].any()
    across = 0.01 * DISTANCE / (DISTANCE + body[ankle, 2])
    flow = [0.3, 1] * pace[1:] * [across, -across] / FLOW_M
    np.testing.assert_allclose(found["flow"][1:, ankle, 0], flow)
    # The shin is 0.42 m long. If the ankle is 1 cm lower, so is the shin.
    found = residuals(energy, joint=ankle, move=(0, 0.01, 0))["bones"]
    longest = np.abs(found).max(1)
    np.testing.assert_allclose(longest, pace * [0, 0.01, 0.01] / BONE_M, rtol=0.02)
    assert np.count_nonzero(found) == 2


def test_the_error_of_the_flow_grows_with_the_motion(body):
    slow, fast = (
        residuals(standing(body, move=(speed, 0, 0)), move=(0.01, 0, 0))["flow"][1, WRIST, 0]
        for speed in (0, 0.5)
    )
    moved = 0.5 * DISTANCE / (DISTANCE + body[WRIST, 2])
    assert slow / fast == pytest.approx(1 + FLOW_PART * moved / FLOW_M)


def test_changes_of_velocity_are_those_of_a_tenth_of_a_second(body):
    """Constant acceleration costs the same at all times, constant velocity nothing."""
    energy = standing(body)
    variables = energy.start.copy()
    variables[:, 3 * WRIST] += 2 * TIME + 3 * TIME**2 / 2
    variables[:, -1] += -TIME + 5 * TIME**2 / 2
    found = energy.state(variables, Rotation.identity()).residuals["smoothness"]
    np.testing.assert_allclose(found[:, 3 * WRIST], 3 * 0.1**2 / BEND_M)
    np.testing.assert_allclose(found[:, -1], 5 * 0.1**2 / HIPS_BEND_M[2])
    assert np.count_nonzero(np.abs(found) > 1e-9) == 2 * (T - 2)


def test_fast_joints_may_change_their_velocity_more(body):
    slow, fast = (
        residuals(standing(body, move=(speed, 0, 0)), move=(0.01, 0, 0))["smoothness"]
        for speed in (0, 0.5)
    )
    ratio = slow[:, 3 * WRIST] / fast[:, 3 * WRIST]
    np.testing.assert_allclose(ratio, 1 + BEND_PART * 0.5 / BEND_M)


def test_residuals_beyond_their_usual_size_count_linearly(body):
    energy = standing(body, confidence=np.zeros((T, 14)), flow_trust=np.zeros((T - 1, 14)))

    def cost(metres):
        """Of the estimate alone: everybody is elsewhere all the time."""
        variables = energy.start.copy()
        variables[:, :42:3] += metres
        return energy.state(variables, Rotation.identity()).energy / (T * 14)

    assert cost(ESTIMATE_M / 2) == pytest.approx(1 / 8)
    assert cost(3 * ESTIMATE_M) == pytest.approx(2.5)


def test_a_flow_that_has_lost_a_fast_limb_counts_no_more_than_one_that_follows(body):
    lost = standing(body, move=(0.5, 0, 0), moved=np.zeros((T - 1, 14, 2)))
    way = 0.5 * DISTANCE / (DISTANCE + body[WRIST, 2])
    np.testing.assert_allclose(
        residuals(lost)["flow"][:, WRIST, 0], way / (FLOW_M + FLOW_PART * way)
    )


def test_variables_that_nothing_depends_on_stay(body):
    """In two frames without detections, nothing says where the hips are."""
    seen, nothing = np.full((2, 14, 2), np.nan), np.zeros((2, 14))
    evidence = Evidence(
        TIME[:2], seen, nothing, np.zeros((1, 14, 2)), nothing[1:], np.zeros((1, 2))
    )
    origin = np.tile([0, 0, DISTANCE], (2, 1))
    energy = PoseEnergy(
        np.array([body, body]), origin, evidence, CAMERA.select_frames(slice(2)), nothing + 1
    )
    step, _ = gauss_newton_step(
        energy, energy.state(energy.start + 0.01, Rotation.identity()), 1e-6
    )
    np.testing.assert_array_equal(step[:, -3:], 0)
    np.testing.assert_allclose(step[:, :-3].mean(), -0.01, atol=1e-4)
