"""Compensate for a rotating camera while a 3D pose sequence is refined.

The refinement minimises an energy (cost function) that assumes a static camera. To it, a camera pan
would look as if the person accelerated and their feet slid. So the pose, the keypoints and the flow
are converted to a static virtual camera, which has the mean orientation of the real one. A wide pan
is split into overlapping time segments, each with its own virtual camera.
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
from flowpose.types.pose import Rotations

# A segment ends when the camera has turned by this angle. So the person is never farther from the
# virtual camera's axis than the edge of an ordinary image would be.
_MAX_SEGMENT_ANGLE_RAD = np.radians(50)
# A segment overlaps the next one by a third of its frames, but by at most this many.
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
    """Refine a 3D pose sequence by minimising a cost function, compensating for camera rotation.

    The cost function, or energy (`PoseEnergy`), assumes a static camera. If the camera rotates, the
    sequence is split into overlapping time segments. Each segment is refined in a static virtual
    camera with the segment's mean orientation. The results are then rotated back and cross-faded.

    Args:
        joints: The estimated joints relative to the root, in metres and in the axes of each frame's
            camera, shape (T, 14, 3).
        root: The estimated root translation, in the same unit and axes, shape (T, 3).
        prior_weights: How strongly each joint is held to its estimate, shape (T, 14).
        observations: The keypoints and their flow, to which the pose is fitted.
        camera: The intrinsics of each frame.
        rotation: The rotations from the axes of each frame's camera to fixed axes, shape (T, 3, 3),
            or None for a static camera.
        config: The standard deviations that weight the terms of the energy.
        progress: A function such as `tqdm` that wraps the solver's loop to show its progress.

    Returns:
        The refined joints and root translation, with the shapes, unit and axes of the inputs. The
        third value lists the energy at each iteration, for diagnostics. A long sequence is solved
        in several time windows, and this list covers only the first.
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
        # Cross-fade the overlaps: a frame's weight grows with its distance from the segment's ends.
        ramp = np.arange(1, len(segment_root) + 1)[:, None, None]
        weights = np.minimum(ramp, ramp[::-1])
        joints_and_root = np.concatenate([segment_joints, segment_root[:, None]], 1)
        sums[segment] += weights * joints_and_root @ to_virtual
        weight_sums[segment] += weights
        histories.append(history)
    sums /= weight_sums
    return sums[:, :-1], sums[:, -1], histories[0]


def _cut_into_segments(rotation: Rotations) -> Iterator[slice]:
    """Split a video into overlapping frame ranges, each with at most about 50° of camera rotation.

    `rotation` holds the camera's orientation in each frame, shape (T, 3, 3). A range ends when the
    optical axis is more than 50 degrees from its direction in the range's first frame. No range is
    longer than 6000 frames.
    """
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
    """Convert 2D keypoints and their optical flow to the image of a rotated virtual camera.

    The virtual camera has the position and the intrinsics of the real one. `rotation` maps the real
    camera's axes to the virtual camera's in each frame, shape (T, 3, 3). Flow vectors that are
    marked as unusable (`flow_weights` is 0) are set to zero.
    """
    keypoints = camera.rotate_pixels(observations.keypoints, rotation)
    ends = observations.keypoints[:-1] + observations.joint_flow
    ends = camera.select_frames(slice(1, None)).rotate_pixels(ends, rotation[1:])
    flow = np.where(observations.flow_weights[..., None] > 0, ends - keypoints[:-1], 0)
    return replace(observations, keypoints=keypoints, joint_flow=np.nan_to_num(flow))
