"""Minimising the energy of a pose sequence by the Levenberg-Marquardt method."""

from contextlib import suppress
from typing import NamedTuple

import numpy as np
from scipy.linalg import LinAlgError, solveh_banded
from scipy.spatial.transform import Rotation

from flowpose.arrays import Joints3D, Progress, Values, Vectors, Weights
from flowpose.geometry.camera import PinholeCamera
from flowpose.guided.refinement.energy import (
    N_VARIABLES,
    Observations,
    PoseEnergy,
    State,
    Variables,
    split_variables,
)
from flowpose.settings import EnergySettings
from flowpose.types.pose import TermValues

# Long sequences are solved in windows, so that memory does not grow with their length.
_WINDOW_FRAMES = 600
# Neighbouring windows share this many frames, in which one fades into the other.
_OVERLAP_FRAMES = 60

# Limits the run time in a window that does not converge.
_MAX_ITERATIONS = 100
# The solver has converged when a step lowers the energy by less than this fraction. The joints
# are then about 0.1 mm from the minimum, which takes three times as many steps to reach.
_RELATIVE_TOLERANCE = 2e-3
# The damping is relative to the diagonal of the Hessian, which the acceleration term dominates.
# It starts low, or it would hold back all slow changes.
_INITIAL_DAMPING = 1e-6
# Keeps the equations regular after many successful steps.
_MIN_DAMPING = 1e-9
# If no step with less damping lowers the energy, the state is a minimum.
_MAX_DAMPING = 1e6
# The damping is divided by this after a successful step, and multiplied after a failed one.
_DAMPING_FACTOR = 10.0
# Damps variables that no residual depends on. It is a fraction of the largest diagonal element.
_MIN_RELATIVE_CURVATURE = 1e-6
# The reweighted equations overrate the curvature of the Huber loss, so longer steps often win.
_STEP_LENGTHS = (1, 2, 4)


class EnergyHistory(NamedTuple):
    """How the energy has fallen in one window of frames.

    Attributes:
        total: The energy at the start, and after each iteration.
        terms: The part of each term, at the start and after the last iteration.
    """

    total: Values
    terms: TermValues


def minimise_energy(
    joints: Joints3D,
    root: Vectors,
    prior_weights: Weights,
    observations: Observations,
    camera: PinholeCamera,
    config: EnergySettings,
    progress: Progress,
) -> tuple[Joints3D, Vectors, EnergyHistory]:
    """Find the pose sequence with the lowest `PoseEnergy`, in overlapping windows if it is long.

    Args:
        joints: The estimated joints relative to the root, m, shape (T, 14, 3).
        root: The estimated root translation, m, shape (T, 3).
        prior_weights: The reliability of each estimated joint, shape (T, 14).

    Returns:
        The refined joints, the refined root translation, and the energy of the first window.
    """
    n_frames = len(joints)
    weighted_sum = np.zeros((n_frames, N_VARIABLES))
    weight_sum = np.zeros((n_frames, 1))
    histories = []
    starts = range(0, max(n_frames - _OVERLAP_FRAMES, 1), _WINDOW_FRAMES - _OVERLAP_FRAMES)
    for start in progress(starts):
        window = slice(start, min(start + _WINDOW_FRAMES, n_frames))
        energy = PoseEnergy(
            joints[window].astype(float),
            root[window],
            observations.select_frames(window),
            camera.select_frames(window),
            prior_weights[window],
            config,
        )
        variables, history = _run_levenberg_marquardt(energy)
        # The weight rises from almost 0 at both ends of the window to 1 after the overlap.
        ramp = np.arange(1, len(variables) + 1)[:, None] / _OVERLAP_FRAMES
        weight = np.minimum(ramp, ramp[::-1]).clip(max=1)
        weighted_sum[window] += weight * variables
        weight_sum[window] += weight
        histories.append(history)
    weighted_sum /= weight_sum
    joints, root = split_variables(weighted_sum)
    return joints, root, histories[0]


def _run_levenberg_marquardt(energy: PoseEnergy) -> tuple[Variables, EnergyHistory]:
    """Return the variables at the minimum, and how the energy has fallen on the way."""
    state = start = energy.evaluate(energy.initial_variables, Rotation.identity())
    damping = _INITIAL_DAMPING
    history = [state.energy]
    while len(history) <= _MAX_ITERATIONS and damping < _MAX_DAMPING:
        candidates = [state]
        # Equations that are numerically singular count as a failed step.
        with suppress(LinAlgError):
            step, rotation_step = _compute_step(energy, state, damping)
            for length in _STEP_LENGTHS:
                rotation = Rotation.from_rotvec(length * rotation_step) * state.rotation
                candidates.append(energy.evaluate(state.variables + length * step, rotation))
        best = min(candidates, key=lambda candidate: candidate.energy)
        if best is state:
            damping *= _DAMPING_FACTOR
            continue
        state = best
        damping = max(damping / _DAMPING_FACTOR, _MIN_DAMPING)
        history.append(state.energy)
        if history[-2] - history[-1] < _RELATIVE_TOLERANCE * history[-2]:
            break
    first, last = start.terms, state.terms
    terms = {name: (first[name], last[name]) for name in first}
    return state.variables, EnergyHistory(np.array(history), terms)


def _compute_step(energy: PoseEnergy, state: State, damping: float) -> tuple[Variables, Values]:
    """Compute the damped Gauss-Newton step: solve (H + damping * diag(H)) step = -gradient.

    Returns:
        The step of the variables, m, and that of the rotation as a rotation vector, rad.
    """
    gradient, rotation_gradient, bands, coupling, rotation_hessian = energy.linearise(state)
    bands[0] += damping * (bands[0] + _MIN_RELATIVE_CURVATURE * bands[0].max())
    rotation_hessian *= 1 + damping * np.eye(3)

    # Eliminate the variables, solve for the rotation (Schur complement), and substitute back.
    solved = solveh_banded(bands, np.c_[gradient, coupling.T], lower=True, overwrite_ab=True)
    solved_gradient, solved_coupling = solved[:, 0], solved[:, 1:]
    schur_complement = rotation_hessian - coupling @ solved_coupling
    rotation_step = -np.linalg.solve(
        schur_complement, rotation_gradient - coupling @ solved_gradient
    )
    step = -(solved_coupling @ rotation_step) - solved_gradient
    return step.reshape(-1, N_VARIABLES), rotation_step
