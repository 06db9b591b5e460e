"""The solver of the pose refinement, which minimises `PoseEnergy` by Levenberg-Marquardt.

The energy couples only neighbouring frames, apart from one global rotation. So each iteration
solves a banded linear system, and its time is linear in the number of frames. Long sequences are
solved in overlapping windows.
"""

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
# Neighbouring windows share this many frames, in which their results are cross-faded.
_OVERLAP_FRAMES = 60

# Limits the run time in a window that does not converge.
_MAX_ITERATIONS = 100
# The solver has converged when an iteration lowers the energy by less than this fraction. The
# joints are then about 0.1 mm from the exact minimum, which would take three times as many
# iterations.
_RELATIVE_TOLERANCE = 2e-3
# The damping is relative to the diagonal of the Hessian, which the acceleration term dominates. A
# high initial damping would therefore hold back all corrections that vary slowly over time.
_INITIAL_DAMPING = 1e-6
# A lower limit keeps the equations non-singular after many successful iterations.
_MIN_DAMPING = 1e-9
# If the damping reaches this limit without lowering the energy, the state is taken as a minimum.
_MAX_DAMPING = 1e6
# The damping is divided by this after a successful step, and multiplied after a failed one.
_DAMPING_FACTOR = 10.0
# This fraction of the Hessian's largest diagonal element is added to each one in the damping, so
# that variables on which no residual depends are damped, too.
_MIN_RELATIVE_CURVATURE = 1e-6
# The multiples of each step that are tried. The reweighted equations overestimate the curvature of
# the Huber loss, so a longer step is often better.
_STEP_LENGTHS = (1, 2, 4)


class EnergyHistory(NamedTuple):
    """How the objective (energy) of the pose refinement has decreased during its minimisation.

    Attributes:
        total: The total energy at the start, and after each iteration that lowered it.
        terms: For each term of the energy, by name, its value at the start and at the end.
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
    """Refine a 3D pose sequence, seen by a static camera, by minimising its energy.

    The energy (`PoseEnergy`) rewards a smooth pose that stays near the estimate and fits the
    keypoints and the optical flow. A sequence of more than 600 frames is solved in overlapping
    windows, whose results are cross-faded.

    Args:
        joints: The estimated joints relative to the root, in metres and in the camera's axes, shape
            (T, 14, 3). They are both the starting point and the prior.
        root: The estimated root translation in camera coordinates, in metres, shape (T, 3).
        prior_weights: How strongly each joint is held to its estimate, shape (T, 14).
        observations: The keypoints and their flow, to which the pose is fitted.
        camera: The intrinsics of each frame.
        config: The standard deviations that weight the terms of the energy.
        progress: Wraps the loop over the windows to show progress, like `tqdm`.

    Returns:
        The refined joints and the refined root translation, with the shapes and unit of the inputs,
        and the history of the energy in the first window.
    """
    result, histories = np.zeros((len(joints), N_VARIABLES)), []
    windows = list_windows(len(joints))
    for n in progress(range(len(windows))):
        window, weight = windows[n]
        energy = PoseEnergy(
            joints[window].astype(float),
            root[window],
            observations.select_frames(window),
            camera.select_frames(window),
            prior_weights[window],
            config,
        )
        variables, history = _run_levenberg_marquardt(energy)
        result[window] += weight[:, None] * variables
        histories.append(history)
    joints, root = split_variables(result)
    return joints, root, histories[0]


def list_windows(n_frames: int) -> list[tuple[slice, Values]]:
    """Split a sequence into overlapping windows of at most 600 frames, to be solved one by one.

    Args:
        n_frames: The length of the sequence.

    Returns:
        The frames of each window, and the weight of the window's result in each of these frames. A
        frame's weights add up to 1, and cross-fade the overlaps.
    """
    windows, total = [], np.zeros(n_frames)
    for start in range(0, max(n_frames - _OVERLAP_FRAMES, 1), _WINDOW_FRAMES - _OVERLAP_FRAMES):
        window = slice(start, min(start + _WINDOW_FRAMES, n_frames))
        ramp = np.arange(1, window.stop - start + 1) / _OVERLAP_FRAMES
        windows.append((window, weight := np.minimum(ramp, ramp[::-1]).clip(max=1)))
        total[window] += weight
    return [(window, weight / total[window]) for window, weight in windows]


def _run_levenberg_marquardt(energy: PoseEnergy) -> tuple[Variables, EnergyHistory]:
    """Minimise the objective (energy) of the pose refinement for T frames by Levenberg-Marquardt.

    Each iteration tries the damped step at one, two and four times its length, and takes the best.
    If none lowers the energy, the damping is raised.

    Returns:
        The 14 joints and the root translation at the minimum, in metres, flattened to shape (T,
        45). The second item has the values of the energy during the iterations.
    """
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
    """Compute one Levenberg-Marquardt step for refining a 3D pose sequence.

    The step solves (H + damping * diag(H)) step = -gradient. H is the Gauss-Newton Hessian of the
    objective `energy` at `state`.

    Returns:
        Two updates. The first is for the 14 joints and the root translation in each frame, in
        metres, shape (T, 45). The second is for a single rotation that aligns the initial pose
        estimate with the refined pose. It is a rotation vector in radians, shape (3,).

    Raises:
        LinAlgError: The equations are numerically singular.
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
