"""Decide when a person's feet rest. The vertical, the floor and the planting all rely on this.

A contact is a *stay*: a heel or a toe remains within a small distance of one place. A low speed is
not enough, because a slow heel raise or a slow glide has that, too.

One camera measures a motion well across the line of sight, but poorly along it. So every distance
and speed is split into these two parts, each with a limit of its own. Both parts count: a foot that
swings toward the camera hardly moves in the image.
"""

from collections.abc import Iterator

import numpy as np
from jaxtyping import Bool, Float
from scipy.ndimage import gaussian_filter1d

from flowpose.arrays import FrameMask, JointMask, Points3D, Times, Vectors
from flowpose.geometry.frames import FramesHeader, frame_interval, is_in_image
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.skeletons import ANKLE_OF, ANKLES, HIPS, METRO_14, NECK, WITH_FEET
from flowpose.geometry.vectors import norm, normalize
from flowpose.guided.expected_errors.visibility import find_visible_joints
from flowpose.types.pose import Pose

# Each limit has a value across the line of sight, and one along it. A resting point stays in a box
# of this size, and is slower than this in every frame.
_MAX_EXTENT_M, _MAX_SPEED_M_S = np.array([0.04, 0.2]), np.array([0.3, 1.0])
# A point that glides through its box does not stay: the first and the second half of a stay are at
# most this fraction of the box apart.
_MAX_DRIFT = 0.3
# All limits grow by this fraction of the hips' motion, as a runner's foot is measured less exactly.
_PER_HIP_MOTION = np.array([0.15, 0.5])
# The sigmas of the Gaussian filters. A person's distance is far noisier than their posture.
_JOINT_FILTER_S, _DISTANCE_FILTER_S = 0.03, 0.3
# A swinging or pedalling foot also stops for a moment. But a support either rests this long, or the
# hips pass over it by this distance.
_MIN_STANCE_S, _MIN_PASSING_M = 0.3, 0.08
# A contact begins and ends where the point is this near to its place in the picture, plus this
# multiple of the median distance, which measures the noise.
_EDGE_M, _EDGE_PER_NOISE = 0.005, 1.5
# Along the line of sight, its velocity there differs from the median by less than this.
_EDGE_M_S = 0.7
# Hands that are slower than this hold on to something,
_MAX_HOLDING_M_S = np.array([0.6, 0.8])
# if they are above the neck in this fraction of that time. In a pull-up, they are not always.
_MIN_RAISED_FRACTION = 0.3

# Velocities in m/s or places in m: x, y and z of the part across the line of sight, and then the
# part along that line.
_Motion = Float[np.ndarray, "pairs 4"]
_Parts = Float[np.ndarray, "pairs 2"]  # the lengths of these two parts
_PairMask = Bool[np.ndarray, "pairs"]


def find_contacts(pose: Pose, header: FramesHeader) -> JointMask:
    """Find the frames in which each heel and toe rests on the ground, or on any other support.

    A foot gets no contact while it is not visible, while the camera travels, or while the person
    hangs from their hands. A foot on a treadmill or on a pedal moves, and so gets none either.

    Args:
        pose: The pose in T frames, in the axes of the first frame's camera.
        header: The times and the crop of these frames.

    Returns:
        The mask for `Pose.contact`, shape (T, 18). For a pose without feet, the ankles take the
        place of heels and toes, and the shape is (T, 14).
    """
    joints, time = pose.joints_and_feet, header.time
    if len(time) < 2:
        return np.zeros(joints.shape[:2], bool)
    hips, is_measured = joints[:, HIPS].mean(1), _find_measured_joints(pose, header)
    rests = np.zeros((len(time) - 1, joints.shape[1]), bool)
    for joint in ANKLES if pose.feet is None else range(len(METRO_14), len(WITH_FEET)):
        rests[:, joint] = _find_rests(joints[:, joint], hips, time, is_measured[:, joint])
    contact = np.vstack([rests, rests[-1:]])
    return contact & ~find_hanging(joints, time, contact)[:, None]


def find_hanging(joints: Points3D, time: Times, contact: JointMask) -> FrameMask:
    """Find the frames in which a person hangs from their hands, as in a pull-up.

    The hands rest above the neck then. They also do if a standing person raises the arms, but then
    the feet rest for the whole of that time.

    Args:
        joints: The 14 body joints, optionally followed by foot joints, in metres in the axes of a
            static camera, shape (T, J, 3).
        time: The time of each frame in seconds, shape (T,).
        contact: Which joints stay in their place, shape (T, J).

    Returns:
        The mask of these frames, shape (T,).
    """
    hangs = np.zeros(len(time), bool)
    if len(time) < 2:
        return hangs
    hips, wrists = joints[:, HIPS].mean(1), joints[:, WITH_FEET.sides("wrist")]
    holds = np.ones(len(time) - 1, bool)
    for wrist in wrists.swapaxes(0, 1):
        holds &= _is_within(_split(_measure_velocities(wrist, hips, time)), _MAX_HOLDING_M_S)
    is_raised: FrameMask = np.all(wrists[..., 1] < joints[:, [NECK], 1], axis=1)
    for run in find_runs(holds):
        time_in_air = np.diff(time)[run] @ ~contact[run].any(1)
        if time_in_air > _MIN_STANCE_S and is_raised[run].mean() > _MIN_RAISED_FRACTION:
            hangs[run.start : run.stop + 1] = True
    return hangs


def _find_measured_joints(pose: Pose, header: FramesHeader) -> JointMask:
    """Mark the joints whose motion over the ground is known, shape (T, 18)."""
    confidence = np.ones(pose.joints_3d.shape[:2])
    if pose.confidence is not None:
        confidence = pose.confidence[:, : len(METRO_14)]
    if pose.repairs:
        confidence = np.where(pose.repairs.carried, 1, confidence)
    observable = is_in_image(header.crop.to_video(pose.joints_2d), header.video.size)
    observable &= pose.estimated[:, None]
    seen = find_visible_joints(
        pose.joints_camera, header.time, observable, confidence, pose.residual
    )
    if pose.camera_estimate.travels is not None:
        seen[pose.camera_estimate.travels] = False
    return np.hstack([seen, seen[:, ANKLE_OF]])


def _find_rests(point: Vectors, hips: Vectors, time: Times, is_measured: FrameMask) -> _PairMask:
    """Mark the pairs of consecutive frames between which one point of a foot rests."""
    velocities, hip_velocities = (_measure_velocities(each, hips, time) for each in (point, hips))
    interval, hip_speeds = np.diff(time), _split(hip_velocities)
    is_slow = _is_within(_split(velocities), _MAX_SPEED_M_S + _PER_HIP_MOTION * hip_speeds)
    is_slow &= is_measured[:-1] & is_measured[1:]
    path, hip_path = (np.nancumsum(v * interval[:, None], 0) for v in (velocities, hip_velocities))

    rests = np.zeros_like(is_slow)
    for run in find_runs(is_slow):
        for piece in _cut_into_boxes(path, hip_path, run):
            passes = norm(hip_speeds[piece]) @ interval[piece] > _MIN_PASSING_M
            # A foot that lands in its box and leaves it quickly has not glided.
            is_step = passes and piece == run and run.start > 0 and run.stop < len(path)
            supports = passes or interval[piece].sum() > _MIN_STANCE_S
            if is_step or (supports and not _drifts(path[piece], hip_path[piece])):
                rests[_trim(path, velocities, piece)] = True
    return rests


def _cut_into_boxes(path: _Motion, hip_path: _Motion, run: slice) -> Iterator[slice]:
    """Cut a run of a point's path wherever the point leaves its box, and yield the pieces."""
    start = run.start
    while start < run.stop:
        extent, hip_extent = (_measure_extents(p[start : run.stop]) for p in (path, hip_path))
        is_inside = _is_within(extent, _MAX_EXTENT_M + _PER_HIP_MOTION * hip_extent)
        length = int(np.append(is_inside, False).argmin())
        if length > 1:
            yield slice(start, start + length)
        start += length


def _drifts(path: _Motion, hip_path: _Motion) -> bool:
    """Tell whether a point glides through its box."""
    # Hips that glide along with the point do not pass over it, and neither do hips that rest.
    passing = min(np.linalg.norm(_measure_drift(p)) for p in (hip_path, hip_path - path))
    limits = _MAX_DRIFT * _MAX_EXTENT_M + _PER_HIP_MOTION * passing
    return not _is_within(_measure_drift(path), limits).all()


def _trim(path: _Motion, velocities: _Motion, piece: slice) -> slice:
    """Cut off the ends of a piece of a path, in which the point still arrives or already leaves."""
    offsets = _split(path[piece] - np.median(path[piece], axis=0))[:, 0]
    is_near = offsets <= _EDGE_M + _EDGE_PER_NOISE * np.median(offsets)
    # Along the line of sight, the place is too noisy, and only a change of the speed shows that.
    along = velocities[piece, 3]
    is_near &= np.abs(along - np.median(along)) < _EDGE_M_S
    frames = piece.start + np.flatnonzero(is_near)
    return slice(frames[0], frames[-1] + 1) if len(frames) else slice(0)


def _measure_extents(path: _Motion) -> _Parts:
    """Measure the size of the box around a path, from its start up to each of its points."""
    return _split(np.maximum.accumulate(path) - np.minimum.accumulate(path))


def _measure_drift(path: _Motion) -> Float[np.ndarray, "1 2"]:
    """Measure the distance between the mean places of the first and the second half of a path."""
    before, after = (half.mean(0, keepdims=True) for half in np.array_split(path, 2))
    return _split(after - before)


def _measure_velocities(point: Vectors, hips: Vectors, time: Times) -> _Motion:
    """Measure the smoothed velocity of a point of the body, whose position is in camera axes."""

    def differentiate(values: np.ndarray, sigma_s: float) -> np.ndarray:
        rates = np.diff(values, axis=0) / np.diff(time)[:, None]
        return gaussian_filter1d(rates, sigma_s / frame_interval(time), axis=0)

    distance, hip_distance = norm(point)[:, None], norm(hips)[:, None]
    across = differentiate(normalize(point), _JOINT_FILTER_S) * distance[1:]
    along = differentiate(distance - hip_distance, _JOINT_FILTER_S)
    along += differentiate(hip_distance, _DISTANCE_FILTER_S)
    return np.hstack([across, along])


def _split(motion: _Motion) -> _Parts:
    """Compute the lengths of the parts across the line of sight and along it."""
    return np.column_stack([norm(motion[:, :3]), np.abs(motion[:, 3])])


def _is_within(parts: _Parts, limits: Float[np.ndarray, "*#pairs 2"]) -> _PairMask:
    """Tell which distances or speeds are inside the ellipse whose semi-axes are the two limits."""
    return norm(parts / limits) < 1
