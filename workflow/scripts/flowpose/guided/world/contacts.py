"""Decide when a person's feet rest. The refinement, the ground and the planting all rely on this.

One camera measures a velocity well across the line of sight, but poorly along it. So every speed is
split into these two parts, each with a limit of its own. Both parts count: a foot that swings
toward the camera hardly moves in the image.
"""

import numpy as np
from jaxtyping import Bool, Float
from scipy.ndimage import gaussian_filter1d

from flowpose.arrays import JointMask, Points3D, Times, Vectors
from flowpose.geometry.frames import FramesHeader, frame_interval, is_in_image
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.skeletons import ANKLE_OF, ANKLES, HIPS, METRO_14, NECK, WITH_FEET
from flowpose.geometry.vectors import norm, normalize
from flowpose.guided.expected_errors.visibility import find_visible_joints
from flowpose.types.pose import Pose

# Each limit has a value across the line of sight, and one along it. A resting foot is slower than
# this in every frame,
_MAX_SPEED_M_S = np.array([0.3, 0.6])
# and slower than this once the noise is filtered out. So a slow slide is no contact.
_MAX_DRIFT_M_S = np.array([0.08, 0.35])
# Both limits grow by this fraction of the hips' speed, as a runner's foot is measured less exactly.
_PER_HIP_SPEED = np.array([0.15, 0.5])
# The sigmas of the Gaussian filters. A person's distance is far noisier than their posture.
_JOINT_FILTER_S, _DISTANCE_FILTER_S, _DRIFT_FILTER_S = 0.03, 0.3, 0.25
# A swinging or pedalling foot also stops for a moment. But a supporting foot either rests this
# long, or the hips pass over it by this distance.
_MIN_STANCE_S, _MIN_PASSING_M = 0.3, 0.08
# A contact begins and ends where the velocity differs from its median by less than this speed plus
# this multiple of the median difference, which measures the noise.
_MAX_EDGE_M_S, _EDGE_PER_NOISE = 0.05, 1.5
# Hands that stay slower than this for this time hold on to something,
_MAX_HOLDING_M_S, _MIN_HOLDING_S = np.array([0.6, 0.8]), 0.3
# if they are above the neck in this fraction of that time. In a pull-up, they are not always.
_MIN_RAISED_FRACTION = 0.3

# Velocities in m/s: x, y and z of the part across the line of sight, and then the part along it.
_Velocities = Float[np.ndarray, "pairs 4"]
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

    # A hanging person's feet stop at every turning point. A person who stands with raised arms
    # differs in that a foot rests all the time, and also before or after the arms are raised.
    margin = round(_MIN_HOLDING_S / frame_interval(time))
    for hold in _find_holds(joints, time):
        around = rests[max(hold.start - margin, 0) : hold.stop + margin]
        rests[hold] &= around.all(0).any() and len(around) > hold.stop - hold.start
    return np.vstack([rests, rests[-1:]])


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


def _find_rests(
    point: Vectors, hips: Vectors, time: Times, is_measured: Bool[np.ndarray, "T"]
) -> _PairMask:
    """Mark the pairs of consecutive frames between which one point of a foot rests."""
    velocities, interval = _measure_velocities(point, hips, time), np.diff(time)
    hip_speeds = _split_speeds(_measure_velocities(hips, hips, time))
    margin = _PER_HIP_SPEED * hip_speeds

    rests = _is_slow(velocities, _MAX_SPEED_M_S + margin)
    rests &= is_measured[:-1] & is_measured[1:]
    for run in find_runs(rests):
        drift = gaussian_filter1d(velocities[run], _DRIFT_FILTER_S / frame_interval(time), axis=0)
        rests[run] = _is_slow(drift, _MAX_DRIFT_M_S + margin[run])

    contacts = np.zeros_like(rests)
    for run in find_runs(rests):
        passing = norm(hip_speeds[run]) @ interval[run]
        if interval[run].sum() > _MIN_STANCE_S or passing > _MIN_PASSING_M:
            # The limits are wide enough to include the landing and the lift-off. These must not be
            # held, or every step would get shorter.
            deviation = norm(velocities[run] - np.median(velocities[run], axis=0))
            is_steady = deviation <= _MAX_EDGE_M_S + _EDGE_PER_NOISE * np.median(deviation)
            first, last = run.start + np.flatnonzero(is_steady)[[0, -1]]
            contacts[first : last + 1] = True
    return contacts


def _find_holds(joints: Points3D, time: Times) -> list[slice]:
    """List the runs of frame pairs in which both hands rest, partly above the neck."""
    hips, neck = joints[:, HIPS].mean(1), joints[:, NECK]
    holds, is_raised = np.ones((2, len(time) - 1), bool)
    for wrist in joints[:, WITH_FEET.sides("wrist")].swapaxes(0, 1):
        holds &= _is_slow(_measure_velocities(wrist, hips, time), _MAX_HOLDING_M_S)
        is_raised &= np.vecdot(wrist - neck, neck - hips)[1:] > 0
    return [
        run
        for run in find_runs(holds)
        if time[run.stop] - time[run.start] > _MIN_HOLDING_S
        and is_raised[run].mean() > _MIN_RAISED_FRACTION
    ]


def _measure_velocities(point: Vectors, hips: Vectors, time: Times) -> _Velocities:
    """Measure the smoothed velocity of a point of the body, whose position is in camera axes."""

    def differentiate(values: np.ndarray, sigma_s: float) -> np.ndarray:
        rates = np.diff(values, axis=0) / np.diff(time)[:, None]
        return gaussian_filter1d(rates, sigma_s / frame_interval(time), axis=0)

    distance, hip_distance = norm(point)[:, None], norm(hips)[:, None]
    across = differentiate(normalize(point), _JOINT_FILTER_S) * distance[1:]
    along = differentiate(distance - hip_distance, _JOINT_FILTER_S)
    along += differentiate(hip_distance, _DISTANCE_FILTER_S)
    return np.hstack([across, along])


def _split_speeds(velocities: _Velocities) -> Float[np.ndarray, "pairs 2"]:
    """Compute the speeds across the line of sight and along it."""
    return np.column_stack([norm(velocities[:, :3]), np.abs(velocities[:, 3])])


def _is_slow(velocities: _Velocities, limits: Float[np.ndarray, "*#pairs 2"]) -> _PairMask:
    """Tell which velocities are inside the ellipse whose semi-axes are the two limits."""
    return norm(_split_speeds(velocities) / limits) < 1
