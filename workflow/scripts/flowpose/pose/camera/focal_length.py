"""The focal length of a video, from a prior and from what the video shows (docs/method.md).

Each cue gives a log-likelihood for each of the `ZOOMS`, and their sum gives the posterior.
"""

import math

import numpy as np
from jaxtyping import Float
from scipy.ndimage import gaussian_filter1d

from flowpose.arrays import Joints3D, Times, Values, Vectors
from flowpose.geometry.skeletons import ANKLES

# The candidates, as multiples of the default focal length: from 11 to 140 mm, in steps of 2.5 %.
ZOOMS = np.exp(np.arange(-1.05, 1.55, 0.025))
# The scale of the prior of log(zoom). Most videos come from the main camera of a phone.
_PRIOR_SCALE = 0.22
# The degrees of freedom of Student's t, whose tails allow for other lenses and for a wrong cue.
_STUDENT_DOF = 4
# An estimate of log(zoom) with a larger standard deviation is hardly better than the default.
_MAX_ERROR = 0.2

# The depth of the root comes from the size in the image, so its velocity needs much smoothing.
_ROOT_SIGMA_S = 0.4
# That of an ankle relative to the root needs little, and must not be mixed with the swing.
_ANKLE_SIGMA_S = 0.03
# The next values were fitted to the errors on motion capture of CMU, seen by random cameras.
# The error of log(zoom) in a long, regular walk.
_MIN_FEET_ERROR = 0.1
# Its error per median deviation of the frames from each other.
_ERROR_PER_DEVIATION = 0.5
# Its error per fraction of the contacts in which the foot moves the wrong way.
_ERROR_PER_CONTRADICTION = 0.6
# Its error if there is a contact for only a quarter of the time, as in running.
_ERROR_PER_FLIGHT = 0.25
# A change of posture looks like a change of depth by about this much.
_DEPTH_ERROR_M = 0.1
# The network flattens a pose whose depth it is not sure of, and heels roll forward. So the feet
# give too short a focal length, by this fraction of the error.
_BIAS_PER_ERROR = 0.8
# Frames with a lower weight have no contact or no motion, apart from rounding errors.
_MIN_WEIGHT_M2 = 1e-12


def estimate_zoom(log_likelihood: Values) -> tuple[float, float] | None:
    """Combine the log-likelihood of each of the `ZOOMS` with the prior.

    Returns:
        The focal length as a multiple of the default, and the standard deviation of its logarithm.
        None if the evidence is too weak.
    """
    log_zooms = np.log(ZOOMS)
    log_posterior = log_likelihood + _log_student(log_zooms / _PRIOR_SCALE)
    posterior = np.exp(log_posterior - log_posterior.max())
    mean = np.average(log_zooms, weights=posterior)
    error = np.sqrt(np.average((log_zooms - mean) ** 2, weights=posterior))
    return (float(np.exp(mean)), float(error)) if error < _MAX_ERROR else None


def score_by_feet(
    joints: Joints3D, root: Vectors, contact: Float[np.ndarray, "T-1 2"], time: Times, zoom: float
) -> Values:
    """Compute how well each focal length lets the feet of a walker rest.

    The depth of the root grows in proportion to the focal length, and depths within the body do
    not. With the right one, the root moves in depth as fast as a standing foot moves back from it.

    Args:
        joints: The pose relative to the root, m, shape (T, 14, 3).
        root: The root in camera coordinates, m, shape (T, 3).
        contact: Of the right and the left foot from frame t to t+1, 0 to 1, shape (T-1, 2).
        time: The time of each frame, s, shape (T,).
        zoom: The focal length with which `root` was found, as a multiple of the default.

    Returns:
        The log-likelihood of each of the `ZOOMS`. They are all 0 unless the person walks in depth.
    """
    no_evidence = np.zeros(len(ZOOMS))
    if not contact.any():
        return no_evidence
    root_steps = _smooth_steps(root[:, None, 2], _ROOT_SIGMA_S, time)
    ankle_steps = _smooth_steps(joints[:, ANKLES, 2], _ANKLE_SIGMA_S, time)
    weights = np.nan_to_num(contact * root_steps**2)
    # A foot that swings along the line of sight also rests in the image, but it moves forward.
    moves_back = (ankle_steps * root_steps < 0) & (weights > _MIN_WEIGHT_M2)
    if not moves_back.any():
        return no_evidence
    log_ratios = np.log(-ankle_steps[moves_back] / np.tile(root_steps, 2)[moves_back])
    log_ratio = _weighted_median(log_ratios, weights[moves_back])

    deviation = _weighted_median(np.abs(log_ratios - log_ratio), weights[moves_back])
    contradicting_fraction = np.average(~moves_back, weights=weights)
    depth_range = np.ptp(np.nancumsum(np.append(0, root_steps))) * np.exp(log_ratio)
    support = (weights * moves_back).max(1).sum() / np.nansum(root_steps**2)
    error = math.hypot(
        _MIN_FEET_ERROR,
        _ERROR_PER_DEVIATION * deviation,
        _ERROR_PER_CONTRADICTION * contradicting_fraction,
        _ERROR_PER_FLIGHT * (support**-0.5 - 1),
        _DEPTH_ERROR_M / depth_range,
    )
    if error > _PRIOR_SCALE:
        return no_evidence
    return _log_student((np.log(ZOOMS / zoom) - log_ratio) / error - _BIAS_PER_ERROR)


def _smooth_steps(
    values: Float[np.ndarray, "T k"], sigma_s: float, time: Times
) -> Float[np.ndarray, "T-1 k"]:
    """Compute the changes from frame to frame, and average them with a Gaussian."""
    steps = np.diff(values, axis=0)
    sigma_frames = sigma_s / np.median(np.diff(time))
    sums, weights = gaussian_filter1d(
        [steps, np.ones_like(steps)], sigma_frames, 1, mode="constant"
    )
    return sums / weights


def _weighted_median(values: Values, weights: Values) -> float:
    """Return the value that has half of the weight on each side."""
    return float(np.quantile(values, 0.5, weights=weights, method="inverted_cdf"))


def _log_student(deviations: Values) -> Values:
    """Return the log density of Student's t distribution, up to a constant."""
    return -(_STUDENT_DOF + 1) / 2 * np.log1p(deviations**2 / _STUDENT_DOF)
