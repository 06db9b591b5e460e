"""Checking that ground truth is a human body, and that it moves with the images.

No estimate is used. So a bad estimator raises no alarm, and a new one does not repeat the check.
The images show a wrong place or time. Only the body shows wrong names of the joints.
"""

import logging
from itertools import compress
from typing import NamedTuple

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.arrays import Frame, Frames, Joints2D, Joints3D
from flowpose.errors import DOES_NOT_FIT
from flowpose.geometry.camera import get_focal_length, get_principal_point
from flowpose.geometry.frames import FramesHeader, is_in_image
from flowpose.geometry.interpolation import resample_linear
from flowpose.geometry.skeletons import FLOW_BONES, HIPS, LIMBS, METRO_14, SHOULDERS
from flowpose.geometry.vectors import (
    bone_lengths,
    is_finite,
    mask_points,
    norm,
    person_height,
    subtract_mean,
)
from flowpose.people.plausibility import ADULT_LIMB_M, is_mirrored, measure_limb_length
from flowpose.types.ground_truth import GroundTruth

# --- The body ---
# In these pairs of neighbouring joints, right and left lie the same way round. Hands and feet may
# stay crossed for a whole video.
_NEIGHBOURS = ("hip", "shoulder"), ("hip", "knee"), ("shoulder", "elbow")
# That shows in frames in which both are this far from their counterparts, in lengths of the trunk.
_MIN_WIDTH = 0.2
# An adult's bones, m. Those of children and of other definitions differ by less than the factor.
_BONES_M = {
    ("hip", "knee"): 0.43,
    ("knee", "ankle"): 0.42,
    ("shoulder", "elbow"): 0.29,
    ("elbow", "wrist"): 0.25,
    ("hip", "shoulder"): 0.5,
}
_MAX_BONE_FACTOR = 1.7
# A bone may be wrong in this fraction of the frames.
_MAX_WRONG_FRACTION = 0.3
# A 2D label is usually nearer than this to its projected 3D label, in heights of the person.
_MAX_DISTANCE = 0.1

# --- The images ---
# This many evenly spaced frames are compared with the frames that are this much later.
_N_PAIRS, _INTERVAL_S = 60, 0.1
# A point counts if it moves this far in that time, in heights of the person.
_MIN_MOTION = 0.045
# Fewer motions show nothing.
_MIN_MOTIONS = 40
# The samples around a point, in heights of the person. They span about the width of a limb.
_PATCH = 0.025 * np.mgrid[-1:1:5j, -1:1:5j].reshape(2, -1).T
_BLUR_SIGMA_PX = 1
# A point moves over a still image if that changes, at both ends of its way, by less than this
# fraction of the change under the point. Up to 0.02 of the points of right labels do so.
_STILL_RATIO, _MAX_STILL_FRACTION = 0.3, 0.2
# Labels are late or early if a shift by one of these multiples of that time raises their gain by
# this much.
_SHIFTS, _MAX_GAIN_OF_SHIFT = (-5, -4, -3, -2, -1, 1, 2, 3, 4, 5), 0.1
# 3D labels alone are projected with each of these multiples of the assumed focal length.
_FOCAL_FACTORS = np.geomspace(0.3, 6, 100)

# The joints of a sequence, in several candidates.
_Candidates = Float[np.ndarray, "candidates T 14 2"]

_log = logging.getLogger(__name__)


class _Fit(NamedTuple):
    """How well the images follow each candidate of the joints.

    Attributes:
        n_motions: The number of points that move and are inside the frames.
        still: The fraction of these that move over a still image.
        gain: From -1 if all do so, to 1 if their motion explains all change of the image.
    """

    n_motions: Float[np.ndarray, "candidates"]
    still: Float[np.ndarray, "candidates"]
    gain: Float[np.ndarray, "candidates"]


def check_truth(
    truth: GroundTruth, header: FramesHeader, frames: Frames | None, where: str
) -> None:
    """Warn if ground truth has wrong names for its joints, or is of other images.

    Args:
        frames: The T RGB frames, each of shape (H, W, 3). If None, only the body is checked.
        where: The file and the field of the truth, for the message.
    """
    joints_3d, joints_2d = truth.joints_3d, header.crop.to_video(truth.metro_joints_2d())
    rays = mask_points(joints_3d, joints_3d[..., 2] > 0)
    rays = rays[..., :2] / rays[..., 2:]
    problem = _find_crossed_sides(joints_3d if is_finite(joints_3d).any() else joints_2d)
    problem = problem or _find_impossible_body(joints_3d) or _compare_labels(rays, joints_2d)
    if not problem and frames is not None:
        candidates = joints_2d[None]
        if not is_finite(joints_2d).any():
            focal = _FOCAL_FACTORS[:, None, None, None] * get_focal_length(header.video)
            candidates = focal * rays + get_principal_point(header.video)
        problem = _compare_with_images(candidates, header, frames)
    if problem:
        _log.warning("%s: the ground truth %s: %s", where, DOES_NOT_FIT, problem)


def _find_crossed_sides(joints: Joints3D | Joints2D) -> str:
    """Describe neighbouring joints whose left and right are opposed in most frames, if any."""
    trunk = norm(joints[:, SHOULDERS].mean(1) - joints[:, HIPS].mean(1))
    for pair in _NEIGHBOURS:
        first, second = (np.diff(joints[:, METRO_14.sides(name)], axis=1)[:, 0] for name in pair)
        is_wide = np.minimum(norm(first), norm(second)) > _MIN_WIDTH * trunk
        # They are more than 120 degrees apart.
        is_crossed = is_wide & (np.vecdot(first, second) < -norm(first) * norm(second) / 2)
        # From the side, swinging limbs are crossed in the image half of the time.
        if is_crossed.sum() > max(2 * (is_wide & ~is_crossed).sum(), np.isfinite(trunk).sum() / 4):
            problem = "its {}s and its {}s face opposite ways".format(*pair)
            return f"{problem} (are left and right exchanged, or the joints in another order?)"
    return ""


def _find_impossible_body(joints: Joints3D) -> str:
    """Describe bones of a wrong length, or knees that bend backward, if there are any."""
    scale = measure_limb_length(joints) / ADULT_LIMB_M
    for ends, usual_m in _BONES_M.items():
        bones = list(zip(*map(METRO_14.sides, ends), strict=True))
        ratios = bone_lengths(joints, bones) / (scale * usual_m)
        is_wrong = (ratios > _MAX_BONE_FACTOR) | (ratios < 1 / _MAX_BONE_FACTOR)
        if (is_wrong.sum(0) > _MAX_WRONG_FRACTION * np.isfinite(ratios).sum(0)).any():
            problem = "the distance from its {} to its {} is impossible".format(*ends)
            return f"{problem} (are the joints in the order of their names?)"
    has_legs = is_finite(joints[:, LIMBS[0]]).all((1, 2))
    if has_legs.any() and is_mirrored(joints[has_legs]):
        return "its knees bend backward (is it mirrored, or are left and right exchanged?)"
    return ""


def _compare_labels(rays: Joints2D, pixels: Joints2D) -> str:
    """Name the joints of the limbs whose 2D labels (px) are not on their rays, if there are any."""
    in_both = is_finite(rays + pixels) & np.isin(range(len(METRO_14)), LIMBS)
    rays, pixels = (subtract_mean(mask_points(points, in_both), 1) for points in (rays, pixels))
    variance = np.nansum(rays**2, axis=(0, 1))
    if not variance.all():
        return ""
    focal = np.sqrt(np.nansum(pixels**2, axis=(0, 1)) / variance)
    is_far = norm(focal * rays - pixels) > _MAX_DISTANCE * person_height(pixels)
    names = ", ".join(compress(METRO_14.joints, is_far.sum(0) > in_both.sum(0) / 2))
    return names and f"its 3D and 2D joints differ at {names} (do they have the same order?)"


def _compare_with_images(candidates: _Candidates, header: FramesHeader, frames: Frames) -> str:
    """Say how the images contradict even the best candidate of the joints (px of the video)."""
    step = max(1, round(_INTERVAL_S * header.fps))
    if len(frames) <= step or not is_finite(candidates).any():
        return ""
    question = "is it of another camera, person, resolution or frame rate, or shifted in time?"
    candidates = header.crop.to_frame(candidates.swapaxes(0, 1)).swapaxes(0, 1)
    n_inside = is_in_image(candidates, header.crop.size).sum((1, 2))
    if not n_inside.any():
        return f"it lies outside the frames ({question})"
    # With a wrong focal length, the few joints that are left inside may fit by chance.
    candidates = candidates[n_inside >= n_inside.max() / 2]
    fit = _measure_fit(candidates, header, frames, step)
    if np.median(fit.n_motions) < _MIN_MOTIONS:
        return ""
    best = np.where(fit.n_motions >= _MIN_MOTIONS, fit.still - fit.gain, np.inf).argmin()
    _log.info("the true joints make %.2f of their motions over a still image", fit.still[best])
    if fit.still[best] > _MAX_STILL_FRACTION:
        return f"its joints move, but the pixels under them do not follow ({question})"

    # The crop may move, so the joints are shifted in px of the video.
    joints = header.crop.to_video(candidates[best])
    rows = np.arange(len(frames), dtype=float)
    shifted = [
        header.crop.to_frame(resample_linear(joints, rows, rows + shift * step, np.nan))
        for shift in _SHIFTS
    ]
    shifted_fit = _measure_fit(np.array(shifted), header, frames, step)
    is_comparable = shifted_fit.n_motions >= max(_MIN_MOTIONS, fit.n_motions[best] / 2)
    if (shifted_fit.gain[is_comparable] > fit.gain[best] + _MAX_GAIN_OF_SHIFT).any():
        return "it fits earlier or later frames better (is it shifted in time?)"
    return ""


def _measure_fit(candidates: _Candidates, header: FramesHeader, frames: Frames, step: int) -> _Fit:
    """Compare the pixels under the joints (px of the frames) with those `step` frames later."""
    heights = np.array([person_height(joints) for joints in candidates])
    sums = np.zeros((3, len(candidates)))
    for t in np.unique(np.linspace(0, len(frames) - 1 - step, _N_PAIRS).astype(int)).tolist():
        start, end = _add_midpoints(candidates[:, t]), _add_midpoints(candidates[:, t + step])
        # The same places of the video, in the other one of the two frames.
        crop, later_crop = header.crop.at(t), header.crop.at(t + step)
        start_later = later_crop.to_frame(crop.to_video(start))
        end_before = crop.to_frame(later_crop.to_video(end))
        places = np.array([start, end_before, start_later, end])
        counts = is_in_image(places, header.crop.size).all(0)
        counts &= norm(end - start_later) > _MIN_MOTION * heights[:, None]
        if not counts.any():
            continue
        owner = counts.nonzero()[0]
        samples = places[:, counts, None] + heights[owner, None, None] * _PATCH
        before, later = _sample(frames[t], samples[:2]), _sample(frames[t + step], samples[2:])
        at_start, at_end = np.abs(later - before).mean((2, 3))
        under_point = np.abs(later[1] - before[0]).mean((1, 2))
        is_still = np.maximum(at_start, at_end) < _STILL_RATIO * under_point
        # One grey level is noise.
        gain = (at_start - under_point) / (at_start + under_point + 1)
        sums += [np.bincount(owner, values, len(candidates)) for values in (None, is_still, gain)]
    return _Fit(sums[0], *sums[1:] / np.maximum(sums[0], 1))


def _add_midpoints(joints: Float[np.ndarray, "n 14 2"]) -> Float[np.ndarray, "n points 2"]:
    """Append the middle of each bone."""
    return np.hstack([joints, joints[:, np.array(FLOW_BONES)].mean(2)])


def _sample(image: Frame, points: Float[np.ndarray, "2 n k 2"]) -> Float[np.ndarray, "2 n k 3"]:
    """Blur an image against noise, and interpolate its colours at points in px."""
    blurred = cv2.GaussianBlur(image, (0, 0), _BLUR_SIGMA_PX)
    x, y = np.moveaxis(np.vstack(list(points)).astype(np.float32), -1, 0)
    colours = cv2.remap(blurred, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
    return colours.reshape(*points.shape[:3], 3).astype(np.float32)
