"""Train the lifting network, which estimates a 3D pose from 2D keypoints, on motion capture.

    python -m training.train_lifter

The program prints its loss and its error on a held-out subject. By default, it trains on the CMU
clips in resources/mocap, and writes results/training/lifter.npz.
docs/explanations/lifter.md describes the network and its accuracy.

Each training example is synthetic. A *window* of a clip, which is 9 moments within 1.6 s, gets a
random body and posture, and is projected by a random camera. Then the typical errors of keypoint
detectors are added. The clips show ordinary motion, so some examples get synthetic limbs that reach
the ends of their ranges of motion.

In the shapes of arrays, n is the number of examples, 9 is the number of moments in a window, and 12
is the number of limb joints.
"""

import argparse
import os
import time
from collections import deque
from collections.abc import Callable, Iterator
from functools import partial
from itertools import pairwise
from pathlib import Path

# More threads are slower for a small network.
os.environ["OPENBLAS_NUM_THREADS"] = "1"

import numpy as np
import torch
from scipy.spatial.transform import Rotation
from torch import Tensor, nn

from flowpose.errors import check
from flowpose.estimates.lifting.lifter import (
    AVERAGE_SIZE_M,
    MIRROR,
    TIME_OFFSETS_S,
    compute_body_size,
    compute_features,
    project_to_virtual_camera,
)
from flowpose.geometry.interpolation import resample_linear
from flowpose.geometry.skeletons import ANKLES, HIPS, METRO_14, SHOULDERS, convert_joints
from flowpose.labels.datasets.h36m_labels import (
    H36M_32,
    infer_coordinate_frame,
    read_subject,
    validate_joints,
)
from training.outputs import add_output_option
from training.soap import Soap

# The clips of this CMU subject are used only for validation and in the tests.
HELD_OUT_SUBJECT = "07"
# The frame rates of cmu.npz and of Human3.6M, which is resampled to the former.
_CLIP_RATE_HZ = 30
_HUMAN36M_RATE_HZ = 50
# Long clips repeat themselves, so they are sampled only as often as a clip of this length.
_MAX_CLIP_WEIGHT_S = 15

# The network is small, so that its weights fit into the repository and it is fast in NumPy.
_HIDDEN_WIDTH = 512
_N_BLOCKS = 2
# Making an example takes longer than learning from it. So a batch consists of several equal chunks
# ("parts"): one is new, and the others are drawn from the most recent chunks.
_PART_SIZE = 256
_PARTS_PER_BATCH = 4
_N_RECENT_PARTS = 600
_LEARNING_RATE = 2e-3
_WARMUP_STEPS = 100
_STEPS_PER_REPORT = 500

_N_OFFSETS = len(TIME_OFFSETS_S)
# The index of the offset 0, which is the frame whose pose is estimated.
_CENTRE = int(np.argmin(np.abs(TIME_OFFSETS_S)))
_R_HIP, _L_HIP = HIPS
_R_SHOULDER, _L_SHOULDER = SHOULDERS
# The joints of the right and the left limb, from the trunk outward.
_LEGS = ((2, 1, 0), (3, 4, 5))
_ARMS = ((8, 7, 6), (9, 10, 11))
# The mean lengths of shank, thigh, hips, trunk, shoulders, upper arm and forearm, in leg lengths.
# They are near those of the true bodies in docs/explanations/lifter.md. The skeletons of the clips
# have short forearms and trunks.
_PROPORTIONS = np.array([0.5, 0.5, 0.24, 0.62, 0.46, 0.345, 0.32], np.float32)
# The leg length of an average adult.
_LEG_M = 0.86


class Clips:
    """A collection of motion capture clips, from which short windows are sampled for the training.

    Args:
        clips: The 12 limb joints of each clip at 30 Hz, in metres with y up, shape (T, 12, 3).
    """

    def __init__(self, clips: list[np.ndarray]) -> None:
        self._joints = np.concatenate(clips)
        self._n_frames = np.array([len(clip) for clip in clips])
        self._first_frames = np.cumsum(self._n_frames) - self._n_frames
        self._segment_lengths = np.stack([_measure_segments(clip) for clip in clips])
        weights = np.minimum(self._n_frames, _MAX_CLIP_WEIGHT_S * _CLIP_RATE_HZ)
        self._probabilities = weights / weights.sum()

    def sample(
        self, rng: np.random.Generator, time_offsets: np.ndarray
    ) -> tuple[np.ndarray, np.ndarray]:
        """Sample windows of motion from random places in the clips, played at random speeds.

        Args:
            rng: The random generator for the clips, the places and the speeds.
            time_offsets: The 9 sample times of each window, in seconds from its centre, shape (n,
                9).

        Returns:
            The joints in metres, shape (n, 9, 12, 3), and the lengths of each body's shank, thigh,
            hips, trunk, shoulders, upper arm and forearm in metres, shape (n, 7).
        """
        n = len(time_offsets)
        clip = rng.choice(len(self._n_frames), n, p=self._probabilities)
        last = self._n_frames[clip] - 1
        frames_per_s = _CLIP_RATE_HZ * rng.uniform(0.7, 1.4, n)
        # Some people move very slowly, or hold a pose.
        frames_per_s *= np.where(rng.random(n) < 0.2, rng.random(n) ** 2, 1)
        margin = np.minimum(TIME_OFFSETS_S[-2] * frames_per_s, last / 2)
        centre = margin + rng.random(n) * (last - 2 * margin)
        frames = centre[:, None] + frames_per_s[:, None] * time_offsets
        frames = np.clip(frames, 0, last[:, None] - 1e-3)
        before = frames.astype(int)
        fraction = (frames - before).astype(np.float32)[..., None, None]
        before += self._first_frames[clip][:, None]
        joints = (1 - fraction) * self._joints[before] + fraction * self._joints[before + 1]
        return joints, self._segment_lengths[clip]


def load_cmu_clips(*, held_out: bool) -> Clips:
    """Load the CMU motion capture clips of resources/mocap/cmu.npz.

    Args:
        held_out: If true, load only the validation subject `HELD_OUT_SUBJECT`. If false, load all
            other subjects.
    """
    with np.load(Path(__file__).parents[1] / "resources" / "mocap" / "cmu.npz") as file:
        names = [name for name in file.files if name.startswith(HELD_OUT_SUBJECT) == held_out]
        return Clips([file[name].astype(np.float32) / 1000 for name in names])


def _load_human36m_clips(path: Path, *, held_out: bool) -> Clips:
    """Load Human3.6M's motion capture from VideoPose3D's data_3d_h36m.npz, resampled to 30 Hz.

    `held_out` selects the test subjects S9 and S11 instead of the five training subjects. The file
    must have world coordinates.
    """
    clips = []
    for subject in ("S9", "S11") if held_out else ("S1", "S5", "S6", "S7", "S8"):
        for action, value in read_subject(path, "positions_3d", subject).items():
            where = f"{path}: {subject} {action}"
            joints = validate_joints(value, (len(H36M_32), 3), where)
            is_world = infer_coordinate_frame(joints, where) == "world"
            remedy = "make the file from human36m.raw"
            check(is_world, where, "world coordinates are needed", remedy)
            x, y, z = np.moveaxis(convert_joints(joints, H36M_32, METRO_14)[:, :12], -1, 0)
            y_up = np.stack([x, z, -y], -1).astype(np.float32)
            times = np.arange(len(joints)) / _HUMAN36M_RATE_HZ
            clips.append(resample_linear(y_up, times, np.arange(0, times[-1], 1 / _CLIP_RATE_HZ)))
    return Clips(clips)


def _measure_segments(joints: np.ndarray) -> np.ndarray:
    """Measure the typical lengths of a person's body segments in a clip of shape (T, 12, 3).

    Returns:
        The lengths of the shank, thigh, hips, trunk, shoulders, upper arm and forearm in metres.
    """

    def mean_length(*bones: tuple[int, int]) -> float:
        return np.mean([np.linalg.norm(joints[:, a] - joints[:, b], axis=-1) for a, b in bones])

    trunk = np.linalg.norm(joints[:, HIPS].mean(1) - joints[:, SHOULDERS].mean(1), axis=-1)
    return np.array(
        [
            mean_length((0, 1), (5, 4)),  # shank
            mean_length((1, 2), (4, 3)),  # thigh
            mean_length((_R_HIP, _L_HIP)),
            np.median(trunk),
            mean_length((_R_SHOULDER, _L_SHOULDER)),
            mean_length((8, 7), (9, 10)),  # upper arm
            mean_length((7, 6), (10, 11)),  # forearm
        ],
        np.float32,
    )


# --- Geometry ---


def _rotvecs_to_matrices(rotvecs: np.ndarray) -> np.ndarray:
    """Convert rotation vectors (..., 3) to matrices (..., 3, 3), in float32."""
    matrices = Rotation.from_rotvec(rotvecs.reshape(-1, 3)).as_matrix()
    return matrices.reshape(*rotvecs.shape, 3).astype(np.float32)


def _sample_rotations(rng: np.random.Generator, n: int, sigma_rad: float) -> np.ndarray:
    """Sample n small rotation matrices, with the standard deviation `sigma_rad` per axis."""
    return _rotvecs_to_matrices(sigma_rad * _randn(rng, n, 3))


def _compute_trunk_axes(joints: np.ndarray) -> np.ndarray:
    """Compute the trunk's left, up and forward unit vectors from joints of shape (..., 12, 3).

    Returns:
        The three vectors as the rows of a rotation matrix, shape (..., 3, 3).
    """
    up = joints[..., SHOULDERS, :].mean(-2) - joints[..., HIPS, :].mean(-2)
    up /= np.linalg.norm(up, axis=-1, keepdims=True) + 1e-6
    across_hips = joints[..., _L_HIP, :] - joints[..., _R_HIP, :]
    left = across_hips + joints[..., _L_SHOULDER, :] - joints[..., _R_SHOULDER, :]
    left -= (left * up).sum(-1, keepdims=True) * up
    left /= np.linalg.norm(left, axis=-1, keepdims=True) + 1e-6
    return np.stack([left, up, np.cross(left, up)], -2)


def _compute_arm_bones(joints: np.ndarray) -> np.ndarray:
    """Compute the bone vectors of both arms from joints of shape (n, 9, 12, 3).

    Returns:
        The right upper arm, right forearm, left upper arm and left forearm, shape (n, 9, 4, 3).
    """
    starts, ends = np.array([bone for arm in _ARMS for bone in pairwise(arm)]).T
    return joints[:, :, ends] - joints[:, :, starts]


# --- Augmenting bodies and postures ---


def _sample_time_offsets(rng: np.random.Generator, n: int) -> np.ndarray:
    """Sample the 9 times of each of n training windows, in seconds from the window's centre.

    Most windows have the standard times `TIME_OFFSETS_S`. In some, the times are clipped on one or
    both sides, as happens near the start and the end of a video.
    """
    before, after = np.where(rng.random((2, n, 1)) < 0.2, rng.uniform(0, 0.8, (2, n, 1)), 1)
    return np.clip(TIME_OFFSETS_S, -before, after).astype(np.float32)


def _straighten_knee(
    thigh: np.ndarray, shank: np.ndarray, max_change_rad: np.ndarray
) -> tuple[np.ndarray, np.ndarray]:
    """Reduce the flexion of a knee, most strongly where the knee is nearly straight already.

    This corrects a bias of the motion capture: the knees of people who stand are flexed by about 20
    degrees in the clips, but by about 5 degrees in reality.

    Args:
        thigh: The vectors from the hip to the knee, shape (..., 3).
        shank: The vectors from the knee to the ankle, shape (..., 3).
        max_change_rad: The upper limit of the reduction, broadcastable to the shape (..., 1).

    Returns:
        The new thigh and shank vectors, with the same lengths.
    """
    thigh_length = np.linalg.norm(thigh, axis=-1, keepdims=True)
    shank_length = np.linalg.norm(shank, axis=-1, keepdims=True)
    # The bones point in the directions `along + across` and `along - across`.
    along = (thigh / thigh_length + shank / shank_length) / 2
    across = (thigh / thigh_length - shank / shank_length) / 2
    # These angles are half of the flexion.
    old = np.arcsin(np.clip(np.linalg.norm(across, axis=-1, keepdims=True), 1e-4, 0.999))
    new = np.maximum(old - max_change_rad / 2 * np.maximum(np.cos(2 * old), 0), old / 8)
    along = along * np.cos(new) / np.cos(old)
    across = across * np.sin(new) / np.sin(old)
    return thigh_length * (along + across), shank_length * (along - across)


def _synthesize_exercises(
    rng: np.random.Generator, joints: np.ndarray, time_offsets: np.ndarray
) -> np.ndarray:
    """Replace the motion of legs and trunk by a synthetic squat, sit, lunge, bow or leg lift.

    Few clips show such exercises. The legs and the trunk move between standing and a random
    posture. Relative to the trunk, the arms move as before.

    Returns:
        The joints relative to the midpoint of the ankles, in metres, shape (n, 9, 12, 3).
    """
    n = len(joints)
    phase = rng.uniform(0, 2 * np.pi, (n, 1)) + rng.uniform(0, 4, (n, 1)) * time_offsets

    def compute_progress(phase_shift: np.ndarray | float = 0.0) -> np.ndarray:
        """Compute the progress of the exercise over time: 0 is standing, 1 the full posture."""
        return np.clip(0.55 + 0.7 * np.cos(phase + phase_shift), 0, 1)

    def compute_direction(flexion: np.ndarray, abduction: np.ndarray) -> np.ndarray:
        """Compute the unit vector of a bone that points down if both angles are 0."""
        sagittal = np.cos(abduction)
        down, forward = sagittal * np.cos(flexion), sagittal * np.sin(flexion)
        return np.stack([np.sin(abduction), -down, forward], -1)

    root = joints[:, :, HIPS].mean(2, keepdims=True)
    upright = (joints - root) @ _compute_trunk_axes(joints).mT
    constant_lean = 0.06 * _randn(rng, n, 1)
    max_lean = rng.uniform(-0.15, 1, (n, 1))
    lean = constant_lean + max_lean * compute_progress(0.6 * _randn(rng, n, 1))
    posed = upright @ _rotvecs_to_matrices(lean[..., None] * [1, 0, 0]).mT
    # Four angles, rad: how far thigh and shank point forward, and how far they point outward.
    shared_angles = rng.uniform([0.7, -0.7, -0.05, -0.15], [1.9, 0.2, 0.45, 0.15], (n, 1, 4))
    stance_angle = rng.uniform(-0.03, 0.17, (n, 1))
    is_asymmetric = rng.random((n, 1, 1)) < 0.3
    for (hip, knee, ankle), side in zip(_LEGS, (-1, 1), strict=True):
        own_angles = rng.uniform([-0.4, -1.7, -0.1, -0.2], [1.6, 0.4, 0.5, 0.3], (n, 1, 4))
        own_angles = np.where(rng.random((n, 1, 1)) < 0.7, own_angles, 0)
        angles = np.where(is_asymmetric, own_angles, shared_angles) * compute_progress()[..., None]
        angles += 0.05 * _randn(rng, n, 1, 4)
        thigh, shank, thigh_outward, shank_outward = np.moveaxis(angles, -1, 0)
        # The knee stays within its range of motion.
        shank = np.clip(shank - 0.08, thigh - 2.4, thigh)
        for start, end, direction in (
            (hip, knee, compute_direction(thigh, side * (stance_angle + thigh_outward))),
            (knee, ankle, compute_direction(shank, side * (stance_angle + shank_outward))),
        ):
            bone = upright[:, :, end] - upright[:, :, start]
            length = np.linalg.norm(bone, axis=-1, keepdims=True)
            posed[:, :, end] = posed[:, :, start] + length * direction
    return posed - posed[:, :, ANKLES].mean(2, keepdims=True)


def _sample_angles(
    rng: np.random.Generator, is_usual: np.ndarray, usual: tuple[int, int], whole: tuple[int, int]
) -> np.ndarray:
    """Sample angles uniformly, each from one of two ranges.

    Returns:
        The angles in radians, in the shape of `is_usual`.
    """
    low, high = np.moveaxis(np.where(is_usual[..., None], usual, whole), -1, 0)
    return np.radians(rng.uniform(low, high))


def _sample_arm_angles(rng: np.random.Generator, *shape: int) -> np.ndarray:
    """Sample arm postures from the whole range of motion, often overhead, hanging or straight.

    Returns:
        Four angles in radians, shape (4, *shape): the arm's elevation, the plane of that elevation
        (0 is to the side, and 90 degrees is forward), the outward rotation of the upper arm, and
        the elbow's flexion.
    """
    kind = rng.random(shape)
    is_overhead, is_down = kind < 0.3, kind > 0.88
    elevation = _sample_angles(rng, is_overhead, (155, 180), (0, 175))
    elevation[is_down] *= 0.12
    # A horizontal arm hardly gets behind the trunk. One that is nearly vertical does.
    plane = np.radians(rng.uniform(-25 - 65 * np.cos(elevation) ** 4, 115))
    rotation = np.radians(rng.uniform(-75, 95, shape))
    is_straight = rng.random(shape) < np.where(is_overhead | is_down, 0.75, 0.4)
    flexion = _sample_angles(rng, is_straight, (-3, 10), (0, 150))
    return np.stack([elevation, plane, rotation, flexion])


def _sample_leg_angles(rng: np.random.Generator, *shape: int) -> np.ndarray:
    """Sample leg postures from the whole range of motion, often straight as in a plank.

    Returns:
        Three angles in radians, shape (3, *shape): the hip's flexion, the hip's abduction, and the
        knee's flexion.
    """
    is_in_line = rng.random(shape) < 0.5
    is_straight = rng.random(shape) < np.where(is_in_line, 0.8, 0.4)
    flexion = _sample_angles(rng, is_in_line, (-10, 12), (-25, 125))
    abduction = _sample_angles(rng, rng.random(shape) < 0.75, (-5, 7), (-5, 45))
    return np.stack([flexion, abduction, _sample_angles(rng, is_straight, (-3, 8), (0, 145))])


def _sweep_angles(
    rng: np.random.Generator, sample: Callable[..., np.ndarray], time_offsets: np.ndarray
) -> np.ndarray:
    """Sample the joint angles of a pair of limbs that swing between two postures, or hold one.

    In 60 % of the windows, the left limb moves almost like the right one.

    Args:
        rng: The random generator for the postures and the speeds.
        sample: The function that samples the k angles of a posture, for an arm or for a leg.
        time_offsets: The times of each window in seconds from its centre, shape (n, 9).

    Returns:
        The k angles of the right and the left limb in radians, shape (2, k, n, 9, 1).
    """
    n = len(time_offsets)
    ends = sample(rng, 2, 2, n, 1)  # The axes are angle, side, end of the motion, example and time.
    nearly_right = ends[:, 0] + 0.04 * _randn(rng, *ends[:, 0].shape)
    ends[:, 1] = np.where(rng.random((n, 1)) < 0.6, nearly_right, ends[:, 1])
    speed = rng.uniform(0, 4, (n, 1)) * (rng.random((n, 1)) < 0.6)
    phase = rng.uniform(0, 2 * np.pi, (n, 1)) + speed * time_offsets
    progress = np.clip(0.5 + 0.8 * np.cos(phase), 0, 1)
    angles = ends[:, :, 0] + progress * (ends[:, :, 1] - ends[:, :, 0])
    return angles.swapaxes(0, 1)[..., None].astype(np.float32)


def _turn(start: np.ndarray, toward: np.ndarray, angle: np.ndarray) -> np.ndarray:
    """Rotate the unit vector `start` toward a perpendicular unit vector, by an angle in radians."""
    return start * np.cos(angle) + toward * np.sin(angle)


def _place_limb(
    joints: np.ndarray, limb: tuple[int, ...], directions: tuple[np.ndarray, np.ndarray]
) -> None:
    """Point the two bones of a limb in new directions, without changing their lengths.

    Args:
        joints: The joints, shape (n, 9, 12, 3), which are modified in place.
        limb: The indices of the limb's three joints, from the trunk outward.
        directions: The unit vectors of the upper and the lower bone, each of shape (n, 9, 3).
    """
    lengths = np.linalg.norm(np.diff(joints[:, :, limb], axis=2), axis=-1, keepdims=True)
    for bone, (start, end) in enumerate(pairwise(limb)):
        joints[:, :, end] = joints[:, :, start] + lengths[:, :, bone] * directions[bone]


def _synthesize_arms(
    rng: np.random.Generator, joints: np.ndarray, time_offsets: np.ndarray
) -> np.ndarray:
    """Replace the motion of the arms by a synthetic one that covers their whole range of motion.

    Few clips show an arm overhead. The result is a copy of `joints`, shape (n, 9, 12, 3), in which
    the arms move over the times `time_offsets`, in seconds.
    """
    joints = joints.copy()
    left, up, forward = np.moveaxis(_compute_trunk_axes(joints), -2, 0)
    # The shoulder blade turns with a raised arm, which moves the shoulder up and toward the neck.
    # That is farthest in a person who hangs.
    max_rise_m = rng.uniform(0.02, 0.1, (len(joints), 1, 1))
    max_inward_m = rng.uniform(0, 0.05, (len(joints), 1, 1))
    angles = _sweep_angles(rng, _sample_arm_angles, time_offsets)
    for arm, outward, arm_angles in zip(_ARMS, (-left, left), angles, strict=True):
        elevation, plane, rotation, flexion = arm_angles
        horizontal = _turn(outward, forward, plane)
        upper_arm = _turn(-up, horizontal, elevation)
        # These two directions are perpendicular to the upper arm. Adding the plane to the rotation
        # makes the elbow of a hanging arm bend forward, whatever the plane is.
        rising, across = _turn(horizontal, up, elevation), _turn(forward, -outward, plane)
        forearm = _turn(upper_arm, _turn(across, rising, plane + rotation), flexion)
        _place_limb(joints, arm, (upper_arm, forearm))
        above_horizontal = np.clip(elevation / np.pi * 2 - 1, 0, 1)
        shift = above_horizontal * (max_rise_m * up - max_inward_m * outward)
        joints[:, :, arm] += shift[:, :, None]
    return joints


def _synthesize_legs(
    rng: np.random.Generator, joints: np.ndarray, time_offsets: np.ndarray
) -> np.ndarray:
    """Replace the motion of the legs by a synthetic one that covers their whole range of motion.

    The legs need not support the body. The result is a copy of `joints`, shape (n, 9, 12, 3), in
    which the legs move over the times `time_offsets`, in seconds.
    """
    joints = joints.copy()
    left, up, forward = np.moveaxis(_compute_trunk_axes(joints), -2, 0)
    angles = _sweep_angles(rng, _sample_leg_angles, time_offsets)
    for leg, outward, (hip, abduction, knee) in zip(_LEGS, (-left, left), angles, strict=True):
        thigh, front = _turn(-up, forward, hip), _turn(forward, up, hip)
        thigh = _turn(thigh, outward, abduction)
        _place_limb(joints, leg, (thigh, _turn(thigh, -front, knee)))
    return joints


def _bend_sideways(rng: np.random.Generator, joints: np.ndarray) -> np.ndarray:
    """Bend the upper body of each example sideways about the lower back, by up to 45 degrees."""
    _, up, forward = np.moveaxis(_compute_trunk_axes(joints), -2, 0)
    pivot = (joints[:, :, HIPS].mean(2) + 0.1 * up)[:, :, None]
    rotation = _rotvecs_to_matrices(forward * rng.uniform(-0.8, 0.8, (len(joints), 1, 1)))
    return np.concatenate([joints[:, :, :6], pivot + (joints[:, :, 6:] - pivot) @ rotation.mT], 2)


def _tip_over(rng: np.random.Generator, joints: np.ndarray) -> np.ndarray:
    """Rotate each example's whole body forward, backward or sideways, by a random angle.

    This gives people who lie, hold a plank or stand on their hands.
    """
    n = len(joints)
    left, _, forward = np.moveaxis(_compute_trunk_axes(joints[:, _CENTRE]), -2, 0)
    axis = np.where(rng.random((n, 1)) < 0.7, left, forward)
    angle = _sample_angles(rng, rng.random((n, 1)) < 0.5, (60, 100), (0, 180))
    rotation = _rotvecs_to_matrices(axis * angle * rng.choice([-1, 1], (n, 1)))
    return joints @ rotation.mT[:, None]


def _sample_people(rng: np.random.Generator, clips: Clips, time_offsets: np.ndarray) -> np.ndarray:
    """Sample windows of motion capture, and augment them with random proportions and postures.

    Half of the people get the arm motion of another clip. The trunk and the limbs are rotated a
    little, by the same angles throughout the window. A quarter of the people do a synthetic
    exercise, a third get synthetic arms, and a fifth get synthetic legs. Some bend sideways or lie,
    and half are mirrored.

    Returns:
        The joints in metres with y up, shape (n, 9, 12, 3).
    """
    n = len(time_offsets)
    source, source_lengths = clips.sample(rng, time_offsets)
    lengths = _LEG_M * _PROPORTIONS * np.exp(0.06 * _randn(rng, n, 7))
    scales = (lengths / source_lengths).T[..., None, None]
    shank_scale, thigh_scale, hip_scale, trunk_scale = scales[:4]
    shoulder_scale, upper_arm_scale, forearm_scale = scales[4:]

    arms = _compute_arm_bones(source)
    n_mixed = n // 2
    donor, donor_lengths = clips.sample(rng, time_offsets[:n_mixed])
    donor_to_source = _compute_trunk_axes(source[:n_mixed]).mT @ _compute_trunk_axes(donor)
    donor_scale = (source_lengths[:n_mixed] / donor_lengths)[:, None, [5, 6, 5, 6], None]
    arms[:n_mixed] = _compute_arm_bones(donor) @ donor_to_source.mT * donor_scale

    # The new body is built from the pelvis outward.
    joints = np.empty_like(source)
    trunk_rotation = _sample_rotations(rng, n, 0.1)
    pelvis = source[:, :, HIPS].mean(2)
    to_left_hip = (source[:, :, _L_HIP] - source[:, :, _R_HIP]) / 2 * hip_scale
    joints[:, :, _R_HIP] = pelvis - to_left_hip
    joints[:, :, _L_HIP] = pelvis + to_left_hip
    spine = (source[:, :, SHOULDERS].mean(2) - pelvis) * trunk_scale
    neck = pelvis + spine @ trunk_rotation.mT
    to_left_shoulder = (source[:, :, _L_SHOULDER] - source[:, :, _R_SHOULDER]) / 2 * shoulder_scale
    to_left_shoulder = to_left_shoulder @ trunk_rotation.mT
    joints[:, :, _R_SHOULDER] = neck - to_left_shoulder
    joints[:, :, _L_SHOULDER] = neck + to_left_shoulder
    straightening_rad = rng.uniform(0.05, 0.35, (n, 1, 1)).astype(np.float32)
    for hip, knee, ankle in _LEGS:
        rotation = _sample_rotations(rng, n, 0.08)
        thigh = source[:, :, knee] - source[:, :, hip]
        shank = source[:, :, ankle] - source[:, :, knee]
        thigh, shank = _straighten_knee(thigh, shank, straightening_rad)
        joints[:, :, knee] = joints[:, :, hip] + (thigh * thigh_scale) @ rotation.mT
        joints[:, :, ankle] = joints[:, :, knee] + (shank * shank_scale) @ rotation.mT
    for side, (shoulder, elbow, wrist) in enumerate(_ARMS):
        upper_arm = arms[:, :, 2 * side] * upper_arm_scale
        forearm = arms[:, :, 2 * side + 1] * forearm_scale
        rotation = _sample_rotations(rng, n, 0.22) @ trunk_rotation
        joints[:, :, elbow] = joints[:, :, shoulder] + upper_arm @ rotation.mT
        rotation = _sample_rotations(rng, n, 0.2) @ rotation
        joints[:, :, wrist] = joints[:, :, elbow] + forearm @ rotation.mT

    joints[::4] = _synthesize_exercises(rng, joints[::4], time_offsets[::4])
    # Most people with synthetic legs also get synthetic arms, as in a hang or a plank.
    has_arms = rng.random(n) < 0.33
    has_legs = rng.random(n) < np.where(has_arms, 0.45, 0.07)
    joints[has_arms] = _synthesize_arms(rng, joints[has_arms], time_offsets[has_arms])
    joints[has_legs] = _synthesize_legs(rng, joints[has_legs], time_offsets[has_legs])
    is_bent = rng.random(n) < 0.05
    joints[is_bent] = _bend_sideways(rng, joints[is_bent])
    is_tipped = rng.random(n) < np.where(has_legs, 0.35, 0.03)
    joints[is_tipped] = _tip_over(rng, joints[is_tipped])
    is_mirrored = rng.random(n) < 0.5
    joints[is_mirrored] = joints[is_mirrored][:, :, MIRROR] * np.array([-1, 1, 1], np.float32)
    return joints


# --- Simulating cameras and detectors ---


def _sample_camera_rotations(rng: np.random.Generator, n: int) -> np.ndarray:
    """Sample n world-to-camera rotation matrices that view a person from any side.

    Most cameras look slightly down, and a few are rolled by a large angle.
    """
    typical_pitch = 0.12 + 0.15 * _randn(rng, n)
    pitch = np.where(rng.random(n) < 0.7, typical_pitch, rng.uniform(-0.3, 0.6, n))
    yaw = rng.uniform(-np.pi, np.pi, n)
    roll = 0.08 * _randn(rng, n)
    # With a large roll, people look as if they lay or stood on their hands.
    roll = np.where(rng.random(n) < 0.06, rng.uniform(-np.pi, np.pi, n), roll)
    # The half turn about x changes from y up to y down and z forward.
    to_camera_axes = Rotation.from_euler("x", np.pi)
    rotations = to_camera_axes * Rotation.from_euler("yxz", np.column_stack([yaw, pitch, roll]))
    return rotations.as_matrix().astype(np.float32)


def _sample_confidence(rng: np.random.Generator, n: int) -> np.ndarray:
    """Simulate a detector's keypoint confidences for n windows, shape (n, 9, 12).

    Most values are above 0.9. In some windows, joints are occluded for a while and get a random
    confidence, or are never detected and get 0.
    """
    confidence = 1 - 0.1 * rng.random((n, _N_OFFSETS, 12), np.float32)
    is_occluded = (rng.random((n, 1, 12)) < 0.25) & (rng.random((n, 1, 1)) < 0.3)
    start = rng.integers(0, _N_OFFSETS, (n, 1, 12))
    stop = start + rng.integers(1, 2 * _N_OFFSETS, (n, 1, 12))
    start[rng.random(start.shape) < 0.5] = 0
    offset = np.arange(_N_OFFSETS)[:, None]
    is_occluded = is_occluded & (start <= offset) & (offset < stop)
    confidence = np.where(is_occluded, rng.random((n, 1, 12), np.float32), confidence)
    is_undetected = (rng.random((n, 1, 12)) < 0.15) & (rng.random((n, 1, 1)) < 0.1)
    return np.where(is_undetected, 0, confidence).astype(np.float32)


def _sample_keypoint_errors(rng: np.random.Generator, confidence: np.ndarray) -> np.ndarray:
    """Simulate a detector's keypoint errors: jitter, rare outliers, and a bias of occluded joints.

    Args:
        rng: The random generator for the errors.
        confidence: The confidences from 0 to 1, shape (n, 9, 12). Low values give larger errors.

    Returns:
        The errors parallel to the image plane, in metres at the person, shape (n, 9, 12, 2).
    """
    n = len(confidence)
    noise = _randn(rng, n, _N_OFFSETS + 1, 12, 2)
    # The jitter is correlated in time, and up to seven times as large at a low confidence.
    errors = 0.012 * (0.8 * noise[:, 1:] + 0.6 * noise[:, :-1]) * (7 - 6 * confidence[..., None])
    is_outlier = rng.random(confidence.shape) < 0.004
    errors += np.where(is_outlier[..., None], 0.15, 0) * _randn(rng, *errors.shape)
    occlusion = 1 - confidence.min(1, keepdims=True)[..., None]
    return errors + 0.05 * occlusion * _randn(rng, n, 1, 12, 2)


def _sample_estimated_depths(rng: np.random.Generator, joints: np.ndarray) -> np.ndarray:
    """Simulate the joint depths that another 3D pose estimator would give, with typical errors.

    These depths are an optional input of the lifting network. Each bone has its own error, so the
    errors add up toward the wrists and ankles. Most of an error stays the same for a second.
    Sometimes a whole limb is mirrored in depth.

    Returns:
        The depths relative to the hips in metres, shape (n, 9, 12). A quarter of the examples are
        all NaN, which stands for having no such estimator.
    """
    n = len(joints)
    trend = np.tanh(TIME_OFFSETS_S / 0.4)[:, None]
    errors = _randn(rng, n, 1, 12) + 0.5 * trend * _randn(rng, n, 1, 12)
    errors += 0.25 * _randn(rng, n, _N_OFFSETS, 12)
    errors *= 0.12 * np.exp(0.5 * _randn(rng, n, 1, 1))
    true_depths = joints[..., 2] - joints[..., HIPS, 2].mean(-1, keepdims=True)

    # Three of the errors rotate the hips, lean the trunk, and rotate the shoulders.
    hip_twist = 0.3 * errors[..., _R_HIP]
    lean = 0.6 * errors[..., _L_HIP]
    shoulder_twist = 0.35 * errors[..., _R_SHOULDER]
    depths = np.empty_like(true_depths)
    depths[..., _R_HIP] = true_depths[..., _R_HIP] + hip_twist
    depths[..., _L_HIP] = true_depths[..., _L_HIP] - hip_twist
    depths[..., _R_SHOULDER] = true_depths[..., _R_SHOULDER] + lean + shoulder_twist
    depths[..., _L_SHOULDER] = true_depths[..., _L_SHOULDER] + lean - shoulder_twist
    for limb in _LEGS + _ARMS:
        sign = np.where(rng.random((n, 1)) < 0.04, -1, 1)
        for start, end in pairwise(limb):
            bone = sign * (true_depths[..., end] - true_depths[..., start])
            depths[..., end] = depths[..., start] + bone + 0.6 * errors[..., end]
    # The whole body is tilted, and has a wrong scale in depth.
    depths += 0.1 * _randn(rng, n, 1, 1) * joints[..., 1]
    depths *= np.exp(0.1 * _randn(rng, n, 1, 1))
    return np.where(rng.random((n, 1, 1)) < 0.25, np.nan, depths)


def _randn(rng: np.random.Generator, *shape: int) -> np.ndarray:
    """Sample from the standard normal distribution, in float32."""
    return rng.standard_normal(shape, np.float32)


def _sample_swaps(rng: np.random.Generator, n: int) -> np.ndarray:
    """Sample a mask (n, 9) of the times at which a simulated detector swaps left and right.

    About 6 % of the n windows have one such interval.
    """
    start = rng.integers(0, _N_OFFSETS, (n, 1))
    stop = start + rng.integers(1, _N_OFFSETS, (n, 1))
    offset = np.arange(_N_OFFSETS)
    return (start <= offset) & (offset < stop) & (rng.random((n, 1)) < 0.06)


def make_examples(rng: np.random.Generator, clips: Clips, n: int) -> tuple[Tensor, Tensor]:
    """Make random training examples for the lifting network from motion capture.

    Each example is an augmented window of motion, seen by a random camera and a simulated detector.

    Args:
        rng: The random generator for all choices.
        clips: The motion capture to sample from.
        n: The number of examples.

    Returns:
        The network's input, shape (n, 432), and its target, shape (n, 12, 3). The target is the
        pose at the centre of the window, relative to its centroid, in metres for a body of average
        size. Its axes are those of a virtual camera that looks straight at the person.
    """
    joints = _sample_people(rng, clips, _sample_time_offsets(rng, n))
    # The camera stands still, or it moves with the person.
    camera_follows = (rng.random(n) < 0.25)[:, None, None]
    look_at = np.where(camera_follows, joints.mean(2), joints[:, _CENTRE].mean(1)[:, None])
    joints -= look_at[:, :, None]
    to_camera = _sample_camera_rotations(rng, n).mT[:, None]
    distance_m = np.exp(rng.uniform(np.log(2), np.log(9), n)).astype(np.float32)

    # A detector's landmark is a little beside its joint, always on the same side of the body.
    bias = 0.015 * _randn(rng, n, 1, 12, 3) @ _compute_trunk_axes(joints)
    landmarks = (joints + bias) @ to_camera
    landmarks[..., 2] = np.maximum(landmarks[..., 2] + distance_m[:, None, None], 0.3)
    confidence = _sample_confidence(rng, n)
    landmarks[..., :2] += _sample_keypoint_errors(rng, confidence)
    keypoints, to_virtual = project_to_virtual_camera(landmarks / landmarks[..., 2:], confidence)

    joints = joints @ to_camera @ to_virtual.mT
    depths = _sample_estimated_depths(rng, joints)
    target = joints[:, _CENTRE] - joints[:, _CENTRE].mean(1, keepdims=True)
    target *= (AVERAGE_SIZE_M / compute_body_size(target))[:, None, None]

    is_swapped = _sample_swaps(rng, n)
    for values in (keypoints, confidence, depths):
        values[is_swapped] = values[is_swapped][:, MIRROR]
    # The target has left and right as the detector has them at the centre of the window.
    target[is_swapped[:, _CENTRE]] = target[is_swapped[:, _CENTRE]][:, MIRROR]
    features = compute_features(keypoints, confidence, depths)
    return torch.from_numpy(features), torch.from_numpy(target.astype(np.float32))


# --- The network and its training ---


class Network(nn.Module):
    """The lifting network in PyTorch: a multilayer perceptron with residual blocks.

    The network estimates a 3D pose from a temporal window of 2D keypoints. The library runs the
    same computation in NumPy, in `flowpose.estimates.lifting.lifter`.

    Attributes:
        layers: The linear layers: the input layer, two for each residual block, and the output
            layer.
    """

    def __init__(self) -> None:
        super().__init__()
        hidden = [nn.Linear(_HIDDEN_WIDTH, _HIDDEN_WIDTH) for _ in range(2 * _N_BLOCKS)]
        first = nn.Linear(_N_OFFSETS * 12 * 4, _HIDDEN_WIDTH)
        last = nn.Linear(_HIDDEN_WIDTH, 12 * 4)
        self.layers = nn.ModuleList([first, *hidden, last])
        with torch.no_grad():
            # At first, the residual blocks add only their biases.
            for layer in hidden[1::2]:
                layer.weight.zero_()
            # Joints are some 0.3 m from their centroid, and the first expected error is 0.08 m.
            last.weight *= 0.3
            last.bias[36:] = -2.5

    def forward(self, features: Tensor) -> tuple[Tensor, Tensor]:
        """Estimate the 3D limb joints, and their expected errors, from windows of 2D keypoints.

        Args:
            features: The normalised keypoints, confidences and depths that `compute_features`
                returns, shape (n, 432).

        Returns:
            The joints in metres, shape (n, 12, 3), and the natural logarithm of each joint's
            expected error in metres, shape (n, 12).
        """
        first, *hidden, last = self.layers
        x = _gelu(first(features))
        for linear_1, linear_2 in zip(hidden[::2], hidden[1::2], strict=True):
            x = x + linear_2(_gelu(linear_1(_layer_norm(x))))
        x = last(_layer_norm(x))
        return x[:, :36].unflatten(1, (12, 3)), x[:, 36:]


def _gelu(x: Tensor) -> Tensor:
    """Apply GELU in its tanh approximation, because the NumPy version of the network has no erf."""
    return nn.functional.gelu(x, approximate="tanh")


def _layer_norm(x: Tensor) -> Tensor:
    """Normalise the activations of each example to mean 0 and variance 1."""
    return nn.functional.layer_norm(x, x.shape[1:])


def _mirror_examples(features: Tensor, target: Tensor) -> tuple[Tensor, Tensor]:
    """Mirror training examples and their targets, as if their videos were flipped horizontally."""
    features = features.unflatten(1, (_N_OFFSETS, 12, 4))[:, :, MIRROR]
    target = target[:, MIRROR]
    features[..., 0] *= -1
    target[..., 0] *= -1
    return features.flatten(1), target


def _make_batches(rng: np.random.Generator, clips: Clips) -> Iterator[tuple[Tensor, Tensor]]:
    """Yield an endless stream of training batches, as the network's inputs and their targets.

    Making an example is slower than learning from it. So only a quarter of each batch is new, and
    the rest reuses recent examples. Half of each batch is mirrored.
    """
    recent: deque[tuple[Tensor, Tensor]] = deque(maxlen=_N_RECENT_PARTS)
    while True:
        recent.append(make_examples(rng, clips, _PART_SIZE))
        parts = [recent[-1], *(recent[i] for i in rng.choice(len(recent), _PARTS_PER_BATCH - 1))]
        parts[1::2] = [_mirror_examples(*part) for part in parts[1::2]]
        features, targets = zip(*parts, strict=True)
        yield torch.cat(features), torch.cat(targets)


def _compute_errors(network: Network, batch: tuple[Tensor, Tensor]) -> tuple[Tensor, Tensor]:
    """Run the lifting network on a batch, and return its actual and its predicted joint errors.

    Returns:
        The distance of each joint from its target in metres, and the logarithm of the error that
        the network expects for it, both of shape (n, 12).
    """
    features, target = batch
    joints, log_errors = network(features)
    return (joints - target).norm(dim=-1), log_errors


def _compute_loss(network: Network, batch: tuple[Tensor, Tensor]) -> Tensor:
    """Compute the training loss: the MPJPE, plus a term for predicting the size of each error."""
    errors, log_errors = _compute_errors(network, batch)
    # The negative log-likelihood of an exponential distribution. The errors are detached, so that
    # this term trains only the expected errors, and not the joints.
    nll = errors.detach() * torch.exp(-log_errors) + log_errors
    return 10 * errors.mean() + 0.3 * nll.mean()


def _train(
    network: Network,
    batches: Iterator[tuple[Tensor, Tensor]],
    validation: tuple[Tensor, Tensor],
    n_steps: int,
) -> None:
    """Train the lifting network in place with SOAP, and print its progress every 500 steps.

    The learning rate rises linearly during a warm-up, and then decays linearly to 0.
    """
    optimizer = Soap(network.parameters(), _LEARNING_RATE)
    start, losses = time.monotonic(), []
    for step, batch in zip(range(1, n_steps + 1), batches, strict=False):
        schedule = min(step / _WARMUP_STEPS, 1 - (step - 1) / n_steps)
        optimizer.param_groups[0]["lr"] = _LEARNING_RATE * schedule
        loss = _compute_loss(network, batch)
        optimizer.zero_grad()
        loss.backward()
        nn.utils.clip_grad_norm_(network.parameters(), 1)
        optimizer.step()
        losses.append(loss.item())
        if step % _STEPS_PER_REPORT == 0 or step == n_steps:
            with torch.no_grad():
                error_mm = 1000 * _compute_errors(network, validation)[0].mean()
            print(
                f"{step} of {n_steps} steps, {(time.monotonic() - start) / 60:.1f} min: "
                f"loss {np.mean(losses[-_STEPS_PER_REPORT:]):.4f}, held out {error_mm:.0f} mm",
                flush=True,
            )


def main() -> None:
    """Train the lifting network, and write its weights to an npz file in half precision."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--steps", type=int, default=8500)
    parser.add_argument("--seed", type=int, default=0)
    add_output_option(parser, "lifter.npz")
    parser.add_argument("--human36m", type=Path, help="learn from this data_3d_h36m.npz instead")
    options = parser.parse_args()
    torch.set_num_threads(1)
    # GELU's gradients can be so near to 0 that the CPU computes with them very slowly.
    torch.set_flush_denormal(True)
    torch.manual_seed(options.seed)
    load = partial(_load_human36m_clips, options.human36m) if options.human36m else load_cmu_clips
    validation = make_examples(np.random.default_rng(options.seed + 1), load(held_out=True), 2000)
    network = Network()
    batches = _make_batches(np.random.default_rng(options.seed), load(held_out=False))
    _train(network, batches, validation, options.steps)
    weights = {name: value.half().numpy() for name, value in network.state_dict().items()}
    np.savez_compressed(options.output, **weights)


if __name__ == "__main__":
    main()
