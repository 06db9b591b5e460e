"""The direction of each foot, by a small network that has learned from motion capture.

Keypoints alone give a foot the wrong slope: MediaPipe's heel is higher than its toe, by an amount
that depends on the shoe and on the view. The network also sees the whole body for 1.6 s, and knows
for example that a foot that bears weight mostly lies flat. docs/lifter.md compares it with the fit
of feet.py.
"""

from pathlib import Path

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File, Joints3D, Times
from flowpose.geometry.interpolation import resample_linear
from flowpose.geometry.skeletons import ANKLES, HIPS, KNEES, LIMBS, SHOULDERS
from flowpose.geometry.vectors import body_axes, norm, normalize
from flowpose.pose.lifting import MIRROR, TIME_OFFSETS_S
from flowpose.pose.perceptron import run_perceptron

WEIGHTS_FILE = Path(__file__).with_suffix(".npz")
# The index of the time offset 0, which is the frame that the outputs are for.
CENTRE = len(TIME_OFFSETS_S) // 2
# The network gets this many frames at a time, which limits the memory.
_BATCH_FRAMES = 500
# Up in the image, in camera coordinates.
_IMAGE_UP = np.array([0, -1, 0], np.float32)
# The time in which an ankle moves to each time offset, s. At the offset 0, it does not move.
_DURATIONS_S = np.where(TIME_OFFSETS_S == 0, 1, TIME_OFFSETS_S)[:, None, None]
# Multiplying by this mirrors a vector in camera coordinates.
FLIP = np.array([-1, 1, 1], np.float32)

_Joints = Float[np.ndarray, "n offsets 12 3"]
_Landmarks = Float[np.ndarray, "n offsets 2 2 3"]  # right and left; heel and toe; xyz
_Confidence = Float[np.ndarray, "n offsets 2"]


def estimate_foot_directions(
    joints: Joints3D,
    landmarks: Float[np.ndarray, "T 2 2 3"],
    confidence: Float[np.ndarray, "T 2"],
    time: Times,
    network: File = WEIGHTS_FILE,
) -> Float[np.ndarray, "T 2 3"]:
    """Estimate where the feet point. The right foot comes first in all arrays.

    Args:
        joints: The pose in camera coordinates, m, shape (T, 14, 3).
        landmarks: Heel and toe of each foot as the camera sees them: from the ankle, at right
            angles to the line of sight, m, shape (T, 2, 2, 3).
        confidence: Of the landmarks of each foot, 0 to 1, shape (T, 2). It is 0 where they are NaN.
        time: The time of each frame, s, shape (T,).
        network: The file with the weights.

    Returns:
        The unit vector from heel to toe along each sole, in camera coordinates, shape (T, 2, 3).

    Raises:
        InputError: The file does not have the weights of this network.
    """
    # With these weights, an undetected foot does not spoil the interpolation next to it.
    weighted = np.nan_to_num(confidence[..., None, None] * landmarks)
    directions = np.empty((len(time), 2, 3))
    for start in range(0, len(time), _BATCH_FRAMES):
        batch = slice(start, start + _BATCH_FRAMES)
        body, feet, weights = (
            _sample_windows(values, time, batch)
            for values in (joints[:, : len(MIRROR)], weighted, confidence)
        )
        feet /= np.maximum(weights, 1e-6)[..., None, None]
        # The mean with the mirror image treats left and right alike, and is more accurate.
        mirrored = body[:, :, MIRROR] * FLIP, feet[:, :, ::-1] * FLIP, weights[:, :, ::-1]
        directions[batch] = _run_network(body, feet, weights, network)
        directions[batch] += _run_network(*mirrored, network)[:, ::-1] * FLIP
    return normalize(directions)


def compute_features(
    joints: _Joints, landmarks: _Landmarks, confidence: _Confidence
) -> tuple[Float[np.ndarray, "n features"], Float[np.ndarray, "n 3 3"]]:
    """Turn windows into the network's input, which does not depend on the size of the person.

    Its vectors are in axes that are fixed to the legs, so the network need not learn each posture
    from every side. The line of sight and the image's up are two of these vectors.

    Args:
        joints: The joints of the limbs at the `TIME_OFFSETS_S`, in camera coordinates, m, shape
            (n, 9, 12, 3).
        landmarks: As for `estimate_foot_directions`, m, shape (n, 9, 2, 2, 3).
        confidence: Of the keypoints of each foot, 0 to 1, shape (n, 9, 2).

    Returns:
        The features, and the axes that their vectors are in, as rows, shape (n, 3, 3).
    """
    n = len(joints)
    hips, knees, ankles = joints[:, :, HIPS], joints[:, :, KNEES], joints[:, :, ANKLES]
    shoulders, wrists = joints[:, :, SHOULDERS], joints[:, :, LIMBS[1, 2]]
    pairs = np.stack([hips, shoulders], 2)
    bones = [
        knees - ankles,
        hips - knees,
        shoulders - hips,
        shoulders - wrists,
        pairs[..., 0, :] - pairs[..., 1, :],
    ]
    shank_length = norm(bones[0]).mean((1, 2))[:, None, None, None]
    velocity = (ankles - ankles[:, [CENTRE]]) / (_DURATIONS_S * shank_length)
    # The square root shows both a foot that creeps and one that sprints.
    velocity /= np.sqrt(1 + norm(velocity))[..., None]
    landmarks = np.where(confidence[..., None, None] > 0, landmarks, 0).reshape(n, -1, 4, 3)
    # A keypoint that is far from its ankle is wrong, and must not outweigh the other features.
    landmarks = landmarks / np.maximum(shank_length, norm(landmarks)[..., None])
    # The factors 3 and 1 / 2 make these features about as large as the unit vectors.
    parts = [
        normalize(np.concatenate(bones, 2)),
        velocity / 2,
        3 * landmarks,
        normalize(ankles[:, CENTRE]),
        np.broadcast_to(_IMAGE_UP, (n, 3)),
    ]
    axes = body_axes((hips - ankles)[:, CENTRE].sum(1), bones[-1][:, CENTRE].sum(1))
    vectors = np.concatenate([part.reshape(n, -1, 3) for part in parts], 1) @ axes.mT
    features = np.hstack([vectors.reshape(n, -1), confidence.reshape(n, -1)])
    return np.nan_to_num(features).astype(np.float32), axes


def _sample_windows(
    values: Float[np.ndarray, "T *shape"], time: Times, frames: slice
) -> Float[np.ndarray, "n offsets *shape"]:
    """Interpolate values at the time offsets around some frames."""
    times = time[frames, None] + TIME_OFFSETS_S
    first, last = np.searchsorted(time, [times.min(), times.max()])
    near = slice(max(first - 1, 0), last + 1)
    windows = resample_linear(values[near].astype(np.float32), time[near], times.ravel())
    return windows.reshape(*times.shape, *values.shape[1:])


def _run_network(
    joints: _Joints, landmarks: _Landmarks, confidence: _Confidence, file: File
) -> Float[np.ndarray, "n 2 3"]:
    """Compute the direction of each foot at the centre of each window, in camera coordinates."""
    features, axes = compute_features(joints, landmarks, confidence)
    outputs = run_perceptron(features, file, "training/train_feet.py")
    return normalize(outputs.reshape(-1, 2, 3)) @ axes
