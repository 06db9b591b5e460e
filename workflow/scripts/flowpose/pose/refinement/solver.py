"""Minimising the energy of a pose by Gauss-Newton steps."""

from contextlib import suppress

import numpy as np
from scipy import sparse
from scipy.linalg import LinAlgError, solveh_banded
from scipy.spatial.transform import Rotation

from flowpose.arrays import Joints3D, Progress, Values, Vectors, Weights
from flowpose.geometry.camera import PinholeCamera
from flowpose.pose.refinement.energy import (
    N_VARIABLES,
    Evidence,
    PoseEnergy,
    State,
    Variables,
    split,
)

_MOST_STEPS = 100
# Stop after a step that lowers the energy by less than this fraction.
_CONVERGED = 1e-5
_FIRST_DAMPING, _LEAST_DAMPING, _MOST_DAMPING, _DAMPING_FACTOR = 1e-3, 1e-9, 1e6, 10.0
# The equations overrate the curvature of the robust loss, so longer steps are often better.
_STEP_LENGTHS = (1, 2, 4)
# Long sequences are refined in windows of this many frames, which overlap and are blended there, so
# that memory does not grow with their length.
WINDOW, OVERLAP = 600, 60
# Damping of variables that no residual depends on, as a fraction of the largest curvature.
_LEAST_CURVATURE = 1e-6


def minimise(
    joints: Joints3D,
    origin: Vectors,
    evidence: Evidence,
    camera: PinholeCamera,
    trust: Weights,
    progress: Progress = iter,
) -> tuple[Joints3D, Vectors, Values]:
    """Joints and origin with the least `PoseEnergy`; and the first window's energy at each step."""
    n = len(joints)
    total, weights, losses = np.zeros((n, N_VARIABLES)), np.zeros((n, 1)), []
    for start in progress(range(0, max(n - OVERLAP, 1), WINDOW - OVERLAP)):
        at = slice(start, min(start + WINDOW, n))
        energy = PoseEnergy(joints[at], origin[at], evidence.part(at), camera.select_frames(at), trust[at])
        variables, loss = _least(energy)
        # From 0 at its ends to 1 after the overlap.
        rising = np.arange(1, len(variables) + 1)[:, None] / OVERLAP
        weight = np.minimum(rising, rising[::-1]).clip(max=1)
        total[at] += weight * variables
        weights[at] += weight
        losses.append(loss)
    return *split(total / weights), losses[0]


def _least(energy: PoseEnergy) -> tuple[Variables, Values]:
    """The pose of least energy, and the energies on the way there. Every step lowers it."""
    state, damping = energy.state(energy.start, Rotation.identity()), _FIRST_DAMPING
    loss = [state.energy]
    while len(loss) <= _MOST_STEPS and damping < _MOST_DAMPING:
        tried = [state]
        # Equations that are singular to rounding need more damping, too.
        with suppress(LinAlgError):
            step, turn = gauss_newton_step(energy, state, damping)
            for k in _STEP_LENGTHS:
                turned = Rotation.from_rotvec(k * turn) * state.turn
                tried.append(energy.state(state.variables + k * step, turned))
        best = min(tried, key=lambda of: of.energy)
        if best is state:
            damping *= _DAMPING_FACTOR
            continue
        state, damping = best, max(damping / _DAMPING_FACTOR, _LEAST_DAMPING)
        loss.append(state.energy)
        if loss[-2] - loss[-1] < _CONVERGED * loss[-2]:
            break
    return state.variables, np.array(loss)


def gauss_newton_step(energy: PoseEnergy, state: State, damping: float) -> tuple[Variables, Values]:
    """The step of the variables and of the turn, which `damping` shortens (Levenberg-Marquardt).

    Residuals beyond 1 get the weight 1 / |residual|: iteratively reweighted least squares. Each
    spans at most three frames, so the matrix is banded once the turn is eliminated (Schur).
    """
    rows, residuals = energy.jacobian(state), np.concatenate([*state.residuals.values()], axis=None)
    weighted = rows.T.tocsr()
    weighted.data /= np.maximum(np.abs(residuals), 1)[weighted.indices]
    matrix, gradient = weighted @ rows, weighted @ residuals
    # The matrix has the blocks [[bands, coupling.T], [coupling, of_turn]].
    lower, (coupling, of_turn) = sparse.tril(matrix[:-3]), np.hsplit(matrix[-3:].toarray(), [-3])
    bands = np.zeros((2 * N_VARIABLES + 1, state.variables.size), order="F")
    bands[lower.row - lower.col, lower.col] = lower.data
    bands[0] += damping * (bands[0] + _LEAST_CURVATURE * bands[0].max())
    solved = solveh_banded(bands, np.c_[gradient[:-3], coupling.T], lower=True, overwrite_ab=True)
    # The step without a turn, and how a turn changes it.
    step, by_turn = solved[:, 0], solved[:, 1:]
    of_turn = of_turn * (1 + damping * np.eye(3))
    turn = np.linalg.solve(of_turn - coupling @ by_turn, gradient[-3:] - coupling @ step)
    return (by_turn @ turn - step).reshape(-1, N_VARIABLES), -turn
