"""Check that imported or ground-truth optical flow matches the video's images.

This catches flows with the wrong direction, scale or frame numbering. The check uses the
photometric error: the difference between a frame and the next frame warped by the flow. Even a
correct flow leaves some error, so there is no fixed threshold. Instead, the flow is compared with
three kinds of alternative: zero motion, scaled copies of itself, and the flows of neighbouring
frame pairs.
"""

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.arrays import Flow, Flows, Frames
from flowpose.doubts import report_doubt
from flowpose.geometry.inverse_search import search_flow
from flowpose.geometry.vectors import is_finite, norm
from flowpose.geometry.warping import photometric_error

# This many evenly spaced pairs of frames are compared.
_N_PAIRS = 8
# Fewer wrong pairs than this are tolerated, because an estimator may fail in a single pair.
_MIN_WRONG_PAIRS = 2
# The images are blurred, because interpolation would otherwise remove noise from some flows only.
_BLUR_SIGMA_PX = 1
# Errors are averaged over patches of this size, px. No error is below the rounding of the colours.
_PATCH_PX, _MIN_ERROR = (5, 5), 0.5
# A pixel counts as moving if its patch changes by this many grey levels, and dense inverse search
# explains half of the change by a motion of at least this length. This excludes noise and flicker.
_MIN_CHANGE, _MIN_FLOW_PX = 4, 1
# With fewer moving pixels, the flow cannot be judged.
_MIN_PIXELS = 1000
# Correct flows leave less than half of the error of zero motion. Wrong directions leave most of it.
_MAX_REMAINING_FRACTION = 0.6
# The factors by which the flow is scaled for the comparison.
_SCALES = 0.8, 1.25
# Correct flows have up to 1.02 times the error of their best variant.
_MAX_ERROR_RATIO = 1.08


def check_flows(flows: Flows, frames: Frames, where: str, crop_motion: Flows | None = None) -> None:
    """Report a doubt if given optical flows do not match the motion in the frames.

    The photometric error of the flow is measured at the moving pixels of up to eight pairs of
    frames. A correct flow has a clearly lower error than zero motion. It is also not clearly beaten
    by a scaled copy of itself, or by the flow of a neighbouring frame pair. The warning is logged
    if either test fails. Nothing is reported if too few pixels move.

    Args:
        flows: The T-1 flows in pixels of the frames, each of shape (H, W, 2); NaN where unknown.
        frames: The T RGB frames, each of shape (H, W, 3).
        where: The folder or the argument that the flows came from, for the warning.
        crop_motion: The T-1 flows that a moving crop alone causes, or None if the crop is static.
            This known motion is subtracted from `flows`, so that only the motion in the scene is
            checked.
    """
    # The first and the last pair lack a neighbour.
    margin = int(len(flows) > 2)
    pairs = np.unique(np.linspace(margin, len(flows) - 1 - margin, _N_PAIRS).astype(int)).tolist()
    shifts = (-1, 1) if margin else ()
    by_pair = [_measure_errors(flows, frames, crop_motion, t, shifts) for t in pairs]
    # If only some pairs are wrong, they are judged alone, because the correct ones would hide them.
    wrong = [errors for errors in by_pair if _is_worse_than_no_motion(errors)]
    errors = np.hstack(wrong if len(wrong) >= _MIN_WRONG_PAIRS else by_pair)
    if errors.shape[1] < _MIN_PIXELS:
        return
    # In a geometric mean, the large errors of occluded pixels do not hide the others.
    given, still, *variants = np.exp(np.log(errors).mean(1, dtype=float))
    if given > _MAX_REMAINING_FRACTION * still or given > _MAX_ERROR_RATIO * min(variants):
        message = (
            "%s: the flow does not fit the video: at moving pixels, its photometric error is %.1f "
            "grey levels, but a correct flow would have %.1f or less (give the motion from each "
            "frame to the next, in pixels of the flow's own image, with x to the right and y down)"
        )
        report_doubt("flow", message, where, given, min(still / 2, *variants))


def _is_worse_than_no_motion(errors: Float[np.ndarray, "flows n"]) -> bool:
    """Tell whether a flow has a higher photometric error than zero motion in one pair of frames.

    Row 0 of `errors` has the flow's error at each moving pixel, and row 1 has that of zero motion.
    The result is false if there are too few pixels to judge.
    """
    given, still = np.log(errors[:2]).sum(1)
    return bool(errors.shape[1] >= _MIN_PIXELS / _MIN_WRONG_PAIRS and given > still)


def _measure_errors(
    flows: Flows, frames: Frames, crop_motion: Flows | None, t: int, shifts: tuple[int, ...]
) -> Float[np.ndarray, "flows n"]:
    """Measure the photometric error of one optical flow and of some alternatives to it.

    The alternatives show whether the flow has the wrong scale or belongs to another frame pair.
    Only pixels that move are measured.

    Args:
        flows: The flows between consecutive frames.
        frames: The RGB frames.
        crop_motion: If the frames were cut out by a moving crop, the flows that this movement alone
            causes. Otherwise None.
        t: The index of the flow under test.
        shifts: The offsets of the neighbouring flows to try as alternatives: -1 means `flows[t -
            1]`.

    Returns:
        The errors in grey levels, with a column for each of the n moving pixels. The rows belong to
        the flow under test, zero motion, several scaled copies of the flow, and the neighbouring
        flows, in this order.
    """

    def get_motion(pair: int) -> Flow:
        return flows[pair] if crop_motion is None else flows[pair] - crop_motion[pair]

    image, later = (cv2.GaussianBlur(frames[n], (0, 0), _BLUR_SIGMA_PX) for n in (t, t + 1))
    motion = get_motion(t)
    still = np.zeros(motion.shape, np.float32) if crop_motion is None else crop_motion[t]
    found = search_flow(image, later, still) - still

    def measure(candidate: Flow) -> Float[np.ndarray, "H W"]:
        # Unknown pixels must not spoil the patches of their neighbours.
        flow = still + np.where(np.isfinite(candidate), candidate, found)
        return cv2.blur(photometric_error(image, later, flow), _PATCH_PX)

    change = measure(np.zeros_like(found))
    moves = (norm(found) > _MIN_FLOW_PX) & (change > _MIN_CHANGE) & (measure(found) < change / 2)
    moves &= is_finite(motion)
    variants = [scale * motion for scale in _SCALES]
    for neighbour in (get_motion(t + shift) for shift in shifts):
        variants.append(np.where(np.isfinite(neighbour), neighbour, motion))
    errors = measure(motion), change, *map(measure, variants)
    return np.maximum([error[moves] for error in errors], _MIN_ERROR)
