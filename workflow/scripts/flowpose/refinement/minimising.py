"""Minimising the energy of a pose by Gauss-Newton steps."""

from dataclasses import dataclass, fields

import numpy as np
from jaxtyping import Float
from scipy.linalg import LinAlgError
from scipy.spatial.transform import Rotation

from flowpose.arrays import Joints3D, Progress, Vectors, Weights
from flowpose.pose.camera import Camera
from flowpose.refinement.energy import N_JOINTS, Evidence, PoseEnergy, State

_MOST_STEPS = 100
# Stop after a step that lowers the energy by less than this fraction.
_CONVERGED = 1e-5
_FIRST_DAMPING, _LEAST_DAMPING, _MOST_DAMPING, _DAMPING_FACTOR = 1e-3, 1e-9, 1e6, 10.0
# The equations overrate the curvature of the robust loss, so longer steps are often better.
_STEP_LENGTHS = (1, 2, 4)
# Long sequences are refined in windows of this many frames, which overlap and are blended there, so
# that memory does not grow with their length.
WINDOW, OVERLAP = 600, 60


@dataclass(frozen=True)
class Minimum:
    """The result of a minimisation."""

    joints: Joints3D  # m, relative to an origin near the hips
    origin: Vectors  # this origin in front of the camera, m
    # The energy at the start and after each step, of the first window.
    loss: Float[np.ndarray, "steps"]


def minimise(
    joints: Joints3D,
    origin: Vectors,
    evidence: Evidence,
    camera: Camera,
    trust: Weights,
    progress: Progress = iter,
) -> Minimum:
    """The pose with the least energy near an estimate. `PoseEnergy` explains the arguments.

    Args:
        progress: wraps the windows."""
    n = len(joints)
    total, weights = np.zeros((n, N_JOINTS + 3)), np.zeros((n, 1))
    energies = []
    for frames in progress(_windows(n)):
        pairs = slice(frames.start, frames.stop - 1)
        own = {
            field.name: getattr(evidence, field.name)[
                frames if len(getattr(evidence, field.name)) == n else pairs
            ]
            for field in fields(Evidence)
        }
        state, energy = _least(
            PoseEnergy(
                joints[frames], origin[frames], Evidence(**own), camera.part(frames), trust[frames]
            )
        )
        # From 0 at its ends to 1 after the overlap.
        from_end = np.minimum(np.arange(len(own["time"])), np.arange(len(own["time"]))[::-1])
        weight = np.clip((from_end[:, None] + 1) / OVERLAP, 0, 1)
        total[frames] += weight * state.variables
        weights[frames] += weight
        energies.append(energy)
    variables = total / weights
    return Minimum(
        variables[:, :N_JOINTS].reshape(joints.shape), variables[:, N_JOINTS:], energies[0]
    )


def _windows(n: int) -> list[slice]:
    starts = range(0, max(n - OVERLAP, 1), WINDOW - OVERLAP)
    return [slice(start, min(start + WINDOW, n)) for start in starts]


def _least(energy: PoseEnergy) -> tuple[State, Float[np.ndarray, "steps"]]:
    """The state of least energy, and the energies on the way there. Every step lowers it."""
    state, damping = energy.state(energy.start, Rotation.identity()), _FIRST_DAMPING
    energies = [state.energy]
    for _ in range(_MOST_STEPS):
        lower, damping = _lower_state(energy, state, damping)
        if lower is None:
            break
        state = lower
        energies.append(state.energy)
        if energies[-2] - energies[-1] < _CONVERGED * energies[-2]:
            break
    return state, np.array(energies)


def _lower_state(energy: PoseEnergy, state: State, damping: float) -> tuple[State | None, float]:
    """The state after a step that lowers the energy, or None; and the damping for the next step."""
    equations = energy.equations(state)
    while damping < _MOST_DAMPING:
        try:
            step, turn = equations.solve(damping)
            candidates = (
                energy.state(
                    state.variables + k * step, Rotation.from_rotvec(k * turn) * state.turn
                )
                for k in _STEP_LENGTHS
            )
            best = min(candidates, key=lambda candidate: candidate.energy)
            if best.energy < state.energy:
                return best, max(damping / _DAMPING_FACTOR, _LEAST_DAMPING)
        except LinAlgError:  # singular to rounding: damp more
            pass
        damping *= _DAMPING_FACTOR
    return None, damping
