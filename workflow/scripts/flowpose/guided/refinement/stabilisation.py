"""Minimising the energy of a pose that a turning camera has filmed.

The energy assumes a camera at rest. So keypoints and flow are warped into a virtual camera that has
the mean orientation of the real one. A wide pan is cut into overlapping segments, each with its own
virtual camera, because the energy treats depth differently from the other two axes.
"""

from collections.abc import Iterator
from dataclasses import replace

import numpy as np
from scipy.spatial.transform import Rotation

from flowpose.arrays import Joints3D, Progress, Vectors, Weights
from flowpose.geometry.camera import PinholeCamera
from flowpose.guided.refinement.energy import Observations
from flowpose.guided.refinement.solver import EnergyHistory, minimise_energy
from flowpose.settings import EnergySettings
from flowpose.types.camera import Rotations

# A segment ends when the camera has turned this far. Then the person is no farther from the virtual
# camera's axis than at the edge of an ordinary image.
_MAX_SEGMENT_ANGLE_RAD = np.radians(50)
# One segment fades into the next in a third of its frames, but in no more than these.
_MAX_OVERLAP_FRAMES = 60
# A segment has at least this many frames, so that it has accelerations and an overlap.
_MIN_SEGMENT_FRAMES = 6
# A segment has at most this many frames, which limits the memory.
_MAX_SEGMENT_FRAMES = 6000


def minimise_stabilised_energy(
    joints: Joints3D,
    root: Vectors,
    prior_weights: Weights,
    observations: Observations,
    camera: PinholeCamera,
    rotation: Rotations | None,
    config: EnergySettings,
    progress: Progress,
) -> tuple[Joints3D, Vectors, EnergyHistory]:
    """Do what `minimise_energy` does, for a camera that may turn.

    Args:
        joints: The estimated joints relative to the root, m, shape (T, 14, 3).
        root: The estimated root translation, m, shape (T, 3).
        rotation: From the axes of each frame to fixed ones, shape (T, 3, 3). None if it rests.
        prior_weights: The reliability of each estimated joint, shape (T, 14).

    Returns:
        The refined joints and root translation, which are in the axes of each frame like the
        estimated ones, and the energy of the first window.
    """
    if rotation is None:
        return minimise_energy(joints, root, prior_weights, observations, camera, config, progress)
    sums = np.zeros((len(joints), joints.shape[1] + 1, 3))
    weight_sums = np.zeros((len(joints), 1, 1))
    histories = []
    for segment in _cut_into_segments(rotation):
        mean_rotation = Rotation.from_matrix(rotation[segment]).mean().as_matrix()
        to_virtual = mean_rotation.T @ rotation[segment]
        segment_camera = camera.select_frames(segment)
        segment_joints, segment_root, history = minimise_energy(
            joints[segment] @ to_virtual.mT,
            np.einsum("tij,tj->ti", to_virtual, root[segment]),
            prior_weights[segment],
            _warp(observations.select_frames(segment), segment_camera, to_virtual),
            segment_camera,
            config,
            progress,
        )
        # In an overlap, a segment counts the less the nearer its end is.
        ramp = np.arange(1, len(segment_root) + 1)[:, None, None]
        weights = np.minimum(ramp, ramp[::-1])
        joints_and_root = np.concatenate([segment_joints, segment_root[:, None]], 1)
        sums[segment] += weights * joints_and_root @ to_virtual
        weight_sums[segment] += weights
        histories.append(history)
    sums /= weight_sums
    return sums[:, :-1], sums[:, -1], histories[0]


def _cut_into_segments(rotation: Rotations) -> Iterator[slice]:
    """Yield overlapping ranges of frames in which the camera looks in about one direction."""
    axes, start = rotation[..., 2], 0
    while True:
        cosines = axes[start + _MIN_SEGMENT_FRAMES : start + _MAX_SEGMENT_FRAMES] @ axes[start]
        has_turned = np.append(cosines < np.cos(_MAX_SEGMENT_ANGLE_RAD), True)
        length = _MIN_SEGMENT_FRAMES + int(has_turned.argmax())
        yield slice(start, min(start + length, len(axes)))
        if start + length >= len(axes):
            return
        start += length - min(length // 3, _MAX_OVERLAP_FRAMES)


def _warp(observations: Observations, camera: PinholeCamera, rotation: Rotations) -> Observations:
    """Convert keypoints and flow to those of a camera with other axes."""
    keypoints = camera.rotate_pixels(observations.keypoints, rotation)
    ends = observations.keypoints[:-1] + observations.joint_flow
    ends = camera.select_frames(slice(1, None)).rotate_pixels(ends, rotation[1:])
    flow = np.where(observations.flow_weights[..., None] > 0, ends - keypoints[:-1], 0)
    return replace(observations, keypoints=keypoints, joint_flow=np.nan_to_num(flow))
