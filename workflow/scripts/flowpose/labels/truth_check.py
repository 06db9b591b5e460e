"""Plausibility checks of ground-truth joint labels.

There are two kinds of check. Anatomical checks find joints in the wrong order, and swapped left and
right sides. The optical flow reveals labels of another camera, person or time, because such labels
do not move with the image.

No pose estimate is used. So a bad estimator cannot raise a false alarm, and the checks need not run
again when the estimator changes.
"""

from itertools import compress

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Frames, Indices, Joints2D, Joints3D
from flowpose.doubts import judge, report_doubt
from flowpose.errors import Message
from flowpose.flow.image_motion import (
    LABELS,
    Following,
    is_mismatch,
    measure_explained,
    measure_following,
)
from flowpose.flow.sparse.lucas_kanade import build_image_pyramid, track_points
from flowpose.geometry.camera import (
    PinholeCamera,
    get_focal_length,
    get_principal_point,
    solve_translation,
)
from flowpose.geometry.frames import FramesHeader, is_in_image
from flowpose.geometry.interpolation import resample_linear
from flowpose.geometry.skeletons import FLOW_BONES, HIPS, LIMBS, METRO_14, SHOULDERS
from flowpose.geometry.vectors import (
    bone_lengths,
    is_finite,
    is_root_relative,
    mask_points,
    norm,
    person_height,
    subtract_mean,
)
from flowpose.io.joints.plausibility import ADULT_LIMB_M, is_mirrored, measure_limb_length
from flowpose.types.ground_truth import GroundTruth

# --- Anatomical checks ---
# In each of these pairs, the two left-to-right vectors point roughly the same way. Wrists and
# ankles are not tested, because hands and feet may stay crossed for a whole video.
_NEIGHBOURS = ("hip", "shoulder"), ("hip", "knee"), ("shoulder", "elbow")
# A frame is tested only if both vectors are at least this long, relative to the trunk.
_MIN_WIDTH = 0.2
# An adult's bone lengths, m. After scaling to the person's size, the bones of children and of other
# skeleton definitions differ from these by less than `_MAX_BONE_FACTOR`.
_BONES_M = {
    ("hip", "knee"): 0.43,
    ("knee", "ankle"): 0.42,
    ("shoulder", "elbow"): 0.29,
    ("elbow", "wrist"): 0.25,
    ("hip", "shoulder"): 0.5,
}
_MAX_BONE_FACTOR = 1.7
# A bone length is reported if it is implausible in more than this fraction of the frames.
_MAX_WRONG_FRACTION = 0.3
# The tolerated distance of a 2D label from its projected 3D label, relative to the person's height.
_MAX_DISTANCE = 0.1
# Labels relative to the hips may be turned this far from the 2D joints without a warning, and
# without an error. A guessed focal length alone turns a person at the image's edge.
_DOUBTFUL_ROTATION_DEG, _MAX_ROTATION_DEG = 15, 45
# A rotation is fitted only to frames with this many joints.
_MIN_JOINTS = 6

# --- Comparing the labels with the optical flow ---
# The number of evenly spaced frame pairs that are tested.
_N_PAIRS = 60
# Labels are out of sync if a shift by one of these multiples of `LABELS.interval_s` raises the
# fraction of their motion that the flow explains by more than `_MAX_GAIN_OF_SHIFT`.
_SHIFTS, _MAX_GAIN_OF_SHIFT = (-5, -4, -3, -2, -1, 1, 2, 3, 4, 5), 0.08
# Without 2D labels, the 3D ones are projected with these multiples of the assumed focal length.
_FOCAL_FACTORS = np.geomspace(0.3, 6, 100)

# Alternative 2D tracks of the same joints, such as projections with different focal lengths.
_Candidates = Float[np.ndarray, "candidates T 14 2"]


def check_truth(
    truth: GroundTruth, header: FramesHeader, frames: Frames | None, where: str
) -> None:
    """Check that ground-truth joints are anatomically plausible, and match the video.

    The checks look for swapped left and right sides, impossible bone lengths, 3D and 2D joints that
    disagree, and joints that do not move with the image content. Only the first problem is
    reported. If the ground truth is only 3D, it is projected with many focal lengths, and the
    projection that fits the images best is tested.

    Args:
        truth: The ground-truth 3D and 2D joints in the T frames selected for processing.
        header: The frame rate, the crop and the camera of these frames.
        frames: The T RGB images, each of shape (H, W, 3). If None, the comparison with the images
            is skipped.
        where: The file and the field that the ground truth came from, for the messages.

    Raises:
        VerdictError: One of the checks has found a problem.
    """
    joints_3d, joints_2d = truth.joints_3d, header.crop.to_video(truth.metro_joints_2d())
    placed = joints_3d
    if is_root_relative(joints_3d):
        # Without 2D labels, the joints cannot be placed. They become NaN, and are not compared.
        camera, in_frames = PinholeCamera.from_header(header), truth.metro_joints_2d()
        if can_check_axes(joints_3d, in_frames):
            check_relative_axes(joints_3d, in_frames, camera, where)
        is_labelled = is_finite(joints_3d) & is_finite(in_frames)
        placed = joints_3d + solve_translation(joints_3d, in_frames, is_labelled, camera)[:, None]
    rays = mask_points(placed, placed[..., 2] > 0)
    rays = rays[..., :2] / rays[..., 2:]
    problem = _find_crossed_sides(joints_3d if is_finite(joints_3d).any() else joints_2d)
    problem = problem or _find_impossible_body(joints_3d) or _compare_labels(rays, joints_2d)
    if not problem and frames is not None:
        candidates = joints_2d[None]
        if not is_finite(joints_2d).any():
            focal = _FOCAL_FACTORS[:, None, None, None] * get_focal_length(header.video)
            candidates = focal * rays + get_principal_point(header.video)
        problem = _compare_with_images(candidates, header, frames)
    judge(not problem, where, f"the ground truth does not fit the video: {problem}")


def can_check_axes(joints_3d: Joints3D, joints_2d: Joints2D) -> bool:
    """Tell whether some frame has enough joints in both arrays for `check_relative_axes`."""
    return bool(len(_list_full_frames(joints_3d, joints_2d)))


def _list_full_frames(joints_3d: Joints3D, joints_2d: Joints2D) -> Indices:
    """List the frames in which enough joints are known, in both 3D and 2D, to fit a rotation."""
    return np.flatnonzero((is_finite(joints_3d) & is_finite(joints_2d)).sum(1) >= _MIN_JOINTS)


def check_relative_axes(
    joints_3d: Joints3D, joints_2d: Joints2D, camera: PinholeCamera, where: str
) -> None:
    """Check that 3D labels relative to the hips have the camera's axes.

    Such labels cannot be projected without a position. So the rotation is fitted with which they
    best match some 2D joints, and it should be small. More than 15 degrees give a warning.

    Args:
        joints_3d: The labelled joints in m, shape (T, 14, 3); NaN where missing.
        joints_2d: The 2D labels or keypoints in px of the frames, shape (T, 14, 2); NaN where
            missing. If no frame has six joints in both arrays, a warning says so.
        camera: The camera of the T frames.
        where: The file and the field that the labels came from, for the messages.

    Raises:
        VerdictError: The labels need a rotation of 45 degrees or more.
    """
    remedy = "labels relative to the hips need the camera's axes: x right, y down, z forward"
    frames = _list_full_frames(joints_3d, joints_2d)
    if not len(frames):
        message = "%s: the axes cannot be checked, as no frame has %d labelled, visible joints (%s)"
        report_doubt("labels", message, where, _MIN_JOINTS, remedy)
        return
    # This import is slow, and other labels do not need it.
    from flowpose.geometry.orientation import solve_rotation

    rotation = solve_rotation(joints_3d[frames], joints_2d[frames], camera.select_frames(frames))
    angle_deg = np.degrees(rotation.magnitude())
    problem = f"the 3D labels are turned by {angle_deg:.0f} degrees from the person in the image"
    judge(angle_deg < _MAX_ROTATION_DEG, where, problem, remedy)
    if angle_deg > _DOUBTFUL_ROTATION_DEG:
        message = "%s: the ground truth does not fit the video: %s (%s)"
        report_doubt("labels", message, where, problem, remedy)


def _find_crossed_sides(joints: Joints3D | Joints2D) -> Message:
    """Detect a left/right swap between neighbouring joint pairs, such as hips and shoulders.

    A swap shows as left-right vectors that point in opposite directions in most frames.

    Returns:
        A description of the problem, or "" if there is none.
    """
    trunk = norm(joints[:, SHOULDERS].mean(1) - joints[:, HIPS].mean(1))
    for pair in _NEIGHBOURS:
        first, second = (np.diff(joints[:, METRO_14.sides(name)], axis=1)[:, 0] for name in pair)
        is_wide = np.minimum(norm(first), norm(second)) > _MIN_WIDTH * trunk
        # The two left-to-right vectors are more than 120 degrees apart.
        is_crossed = is_wide & (np.vecdot(first, second) < -norm(first) * norm(second) / 2)
        # From the side, swinging limbs are crossed in the image half of the time.
        if is_crossed.sum() > max(2 * (is_wide & ~is_crossed).sum(), np.isfinite(trunk).sum() / 4):
            problem = "the labelled {}s and {}s face opposite ways".format(*pair)
            return f"{problem} (are left and right exchanged, or the joints in another order?)"
    return ""


def _find_impossible_body(joints: Joints3D) -> Message:
    """Detect implausible bone lengths, or knees that bend backward, in 3D joint labels (m).

    Returns:
        A description of the problem, or "" if there is none.
    """
    scale = measure_limb_length(joints) / ADULT_LIMB_M
    for ends, usual_m in _BONES_M.items():
        bones = list(zip(*map(METRO_14.sides, ends), strict=True))
        ratios = bone_lengths(joints, bones) / (scale * usual_m)
        is_wrong = (ratios > _MAX_BONE_FACTOR) | (ratios < 1 / _MAX_BONE_FACTOR)
        if (is_wrong.sum(0) > _MAX_WRONG_FRACTION * np.isfinite(ratios).sum(0)).any():
            problem = "the distance from the {} to the {} is implausible".format(*ends)
            return f"{problem} (are the joints in the order of their names?)"
    has_legs = is_finite(joints[:, LIMBS[0]]).all((1, 2))
    if has_legs.any() and is_mirrored(joints[has_legs]):
        return (
            "the knees bend backward (are the labels mirrored, or left and right exchanged? The "
            "axes must be x right, y down, z forward)"
        )
    return ""


def _compare_labels(rays: Joints2D, pixels: Joints2D) -> Message:
    """Detect limb joints whose 2D labels disagree with the projection of their 3D labels.

    The camera need not be known: both sets of points are centred in each frame, and the focal
    length is estimated from the ratio of their spreads.

    Args:
        rays: The 3D labels in normalised image coordinates (x / z, y / z), shape (T, 14, 2).
        pixels: The 2D labels in pixels, shape (T, 14, 2).

    Returns:
        A description that names the joints that disagree in most frames, or "" if none does.
    """
    in_both = is_finite(rays + pixels) & np.isin(range(len(METRO_14)), LIMBS)
    rays, pixels = (subtract_mean(mask_points(points, in_both), 1) for points in (rays, pixels))
    variance = np.nansum(rays**2, axis=(0, 1))
    if not variance.all():
        return ""
    focal = np.sqrt(np.nansum(pixels**2, axis=(0, 1)) / variance)
    is_far = norm(focal * rays - pixels) > _MAX_DISTANCE * person_height(pixels)
    names = ", ".join(compress(METRO_14.joints, is_far.sum(0) > in_both.sum(0) / 2))
    return names and f"the 3D and 2D labels disagree at {names} (is their joint order the same?)"


def _compare_with_images(candidates: _Candidates, header: FramesHeader, frames: Frames) -> Message:
    """Check whether ground-truth 2D joints move together with the image content.

    A problem is reported if the joints lie outside the images, do not move with the optical flow,
    or fit clearly better when shifted in time.

    Args:
        candidates: One or more versions of the ground-truth joints in pixels of the original video,
            shape (versions, T, 14, 2). If the focal length is unknown, each version is a projection
            with another focal length. Only the version that fits the images best is checked.
        header: The frame rate and the crop of the frames.
        frames: The T cropped and scaled RGB images.

    Returns:
        A description of the problem, or "" if none was found. The result is also "" if the person
        moves too little for this test.
    """
    step = max(1, round(LABELS.interval_s * header.fps))
    if len(frames) <= step or not is_finite(candidates).any():
        return ""
    question = "are they of another camera, person, resolution or frame rate, or shifted in time?"
    in_frames = header.crop.to_frame(candidates.swapaxes(0, 1))
    n_inside = is_in_image(in_frames, header.crop.size).sum((0, 2))
    if not n_inside.any():
        return f"the labels lie outside the frames ({question})"
    # With a wrong focal length, the few joints that are left inside may fit by chance.
    candidates = candidates[n_inside >= n_inside.max() / 2]
    # A single joint has no height, by which to judge its motion.
    if np.isnan(person_height(candidates[0])):
        return ""
    fits = _follow(candidates, header, frames, step)
    if np.median([len(fit.fractions) for fit in fits]) < LABELS.min_count:
        return ""
    best = np.argmax([measure_explained(fit, LABELS) for fit in fits])

    rows = np.arange(len(frames), dtype=float)
    versions = [
        resample_linear(candidates[best], rows, rows + shift * step, np.nan)
        for shift in (0, *_SHIFTS)
    ]
    fit, *shifted = _follow(np.array(versions), header, frames, step)
    if is_mismatch(fit, LABELS):
        return f"the labels move, but the pixels under them do not follow ({question})"
    explained, *if_shifted = (measure_explained(item, LABELS) for item in (fit, *shifted))
    gain = max(if_shifted) - explained
    if len(fit.fractions) >= LABELS.min_count and gain > _MAX_GAIN_OF_SHIFT:
        return "the labels match earlier or later frames better (are they shifted in time?)"
    return ""


def _follow(
    candidates: _Candidates, header: FramesHeader, frames: Frames, step: int
) -> list[Following]:
    """Compare each version of the labels with the optical flow, between frames `step` apart."""
    heights = np.array([person_height(joints) for joints in candidates])[:, None, None]
    # The midpoints of the bones give more points on the body.
    points = np.concatenate([candidates, candidates[:, :, np.array(FLOW_BONES)].mean(3)], axis=2)
    motions = []
    for t in np.unique(np.linspace(0, len(frames) - 1 - step, _N_PAIRS).astype(int)).tolist():
        crop, later_crop = header.crop.at(t), header.crop.at(t + step)
        image, later_image = build_image_pyramid(frames[t]), build_image_pyramid(frames[t + step])
        starts, height_px = points[:, t], np.nanmedian(heights) * header.scales[t, 0]
        ends = track_points(image, later_image, crop.to_frame(starts), height_px)
        returned = track_points(later_image, image, ends, height_px)
        positions = [points[:, t + step], later_crop.to_video(ends), crop.to_video(returned)]
        motions.append((np.array(positions) - starts) / heights)
    # Each motion is a single step.
    return [
        measure_following(steps, flow, norm(error), LABELS)
        for steps, flow, error in np.array(motions).swapaxes(0, 2)[..., None, :]
    ]
