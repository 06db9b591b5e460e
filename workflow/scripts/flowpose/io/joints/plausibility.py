"""Test whether pose estimates are physically plausible: in metres, not mirrored, and continuous.

Each test needs only one input, either a 3D pose or 2D keypoints. (The module `agreement` compares
two inputs.) Poses have 14 body joints, and missing joints are NaN.
"""

import logging
from itertools import pairwise, product
from typing import NamedTuple

import numpy as np
import scipy  # Its submodules load lazily.
from jaxtyping import Bool, Float, Int

from flowpose.arrays import FrameMask, Indices, Joints2D, Joints3D, Times, Values
from flowpose.doubts import judge, report_doubt
from flowpose.errors import Message, check
from flowpose.geometry.frames import FramesHeader, frame_rate
from flowpose.geometry.interpolation import Series, find_runs
from flowpose.geometry.skeletons import HIPS, LIMBS
from flowpose.geometry.vectors import (
    is_finite,
    mask_points,
    norm,
    normalize,
    person_height,
    root_relative,
    subtract_mean,
)
from flowpose.types.people import People

# Size is measured as the mean length of forearms, upper arms, shanks and thighs. Unlike the height,
# it does not depend on posture. It is 0.08 m in a newborn, and 0.5 m in the tallest people.
_MIN_LIMB_M = 0.06
_MAX_LIMB_M = 0.55
# The mean limb length of an average adult, and the range that adults have.
ADULT_LIMB_M = 0.35
_MIN_ADULT_LIMB_M = 0.3
_MAX_ADULT_LIMB_M = 0.45
# Common mistakes of units, by the factor that they cause.
_UNIT_MISTAKES: dict[float, Message] = {
    1000: "mm instead of m",
    100: "cm instead of m",
    0.001: "m instead of mm",
}
# The limb length of a child of about six years. Shorter limbs get a warning, because a pose that is
# normalised to a body height of 1 has them, too.
_MIN_USUAL_LIMB_M = 0.24
# A pose that is thinner than this along one axis was probably estimated only in 2D.
_MIN_THICKNESS_M = 0.001
FLAT_POSE_REMEDY: Message = (
    "If this is a 2D estimate, such as Sports2D's, give it as keypoints, with pose: {format: none}"
)

# Knees flex forward: on average, 0.6 to 1 of their offset from the line between hip and ankle
# points forward. If more than this fraction points backward, the pose is mirrored.
_MAX_BACKWARD_FRACTION = 0.4
# A joint that bends the wrong way by more than this angle, in this fraction of the frames, is not
# merely overextended.
_MAX_OVEREXTENSION_RAD, _MIN_BENT_FRACTION = np.radians(22), 0.1

# If 3D joints are really fractions of the image, their scale in px per unit equals the image's size
# in all frames. This is assumed if the median scale is within this relative tolerance of that size,
_MEDIAN_SCALE_TOLERANCE = 0.02
# and if the scale in four of five frames is within this tolerance.
_FRAME_SCALE_TOLERANCE = 0.05
# Common ranges of normalised image coordinates. The key is the length of the range.
_NORMALIZED_RANGES: dict[int, Message] = {1: "0 to 1", 2: "-1 to 1"}

# The hips may deviate from steady motion by this much between two frames, in heights of the person.
# With these limits, sprinters, cyclists, falls and somersaults pass at 10 Hz. To reject them would
# be worse than to overlook an identity switch to somebody nearby.
_MAX_SHIFT_HEIGHTS = 0.3
# The limit grows with the time between the frames.
_MAX_SHIFT_HEIGHTS_PER_S = 3.5
# The corresponding limits for the logarithm of the person's scale in px per m.
_MAX_LOG_SCALE_CHANGE = 0.4
_MAX_LOG_SCALE_CHANGE_PER_S = 1.0
# A segment between two jumps that is shorter than this counts as an outlier of the estimator, and
# not as another person. At 10 Hz, such a segment has one or two frames.
MIN_SEGMENT_S = 0.2
# Longer segments are also dropped as outliers, as long as no more than this fraction of the frames
# is lost. If more would be lost, the sequence does not show just one person.
_MAX_BAD_FRACTION = 0.2
# Spikes are found by comparison with running medians over these windows. The window of the position
# is shorter, because people move faster than their scale changes.
_POSITION_WINDOW_S = 0.5
_SCALE_WINDOW_S = 2.0
_MIN_WINDOW_FRAMES = 5

# A 3D pose is steady if its joints accelerate by at most this multiple of what they do in nine of
# ten usable frames, which includes the estimator's jitter. A person at rest may also start to move.
_MAX_ACCELERATION_RATIO, _STARTING_ACCELERATION_M_S2 = 1.33, 5

_Segments = list[Int[np.ndarray, "_"]]  # for each segment, the indices of its frames

_log = logging.getLogger(__name__)


class Jumps(NamedTuple):
    """The frames in which a person's position or size changes faster than a human can move.

    Attributes:
        is_bad: The mask of the outlier frames, shape (T,). Later steps treat them as missing.
        segments: The indices of the valid frames, as one array per continuous section. A new
            section begins where the estimates seem to switch to another person, or at a cut in the
            video. Most videos have a single section.
        source: The name of the file or model that the estimates come from, for messages.
    """

    is_bad: FrameMask
    segments: _Segments
    source: str


class _Bends(NamedTuple):
    """Whether two joints mostly bend the wrong way, and often farther than any real joint does."""

    is_wrong: bool
    is_far: bool


def check_size(joints: Joints3D, where: str) -> None:
    """Check that 3D joints are in metres, by comparing their limb lengths with a human's.

    The mean length of the bones in the arms and legs must be between 0.06 and 0.55 m. The check
    passes if no limb is known.

    Args:
        joints: The 14 body joints, shape (T, 14, 3); NaN where missing.
        where: The name of the file or model that the joints come from, for the message.

    Raises:
        InputError: The limbs are too long or too short. The message suggests the likely unit, such
            as mm.
    """
    limb_m = measure_limb_length(joints)
    if np.isnan(limb_m):
        return
    ratio = limb_m / ADULT_LIMB_M
    mistakes = [text for factor, text in _UNIT_MISTAKES.items() if 0.4 < ratio / factor < 2.5]
    problem = f"the limb bones are {limb_m:.3g} m long, but an adult's are {ADULT_LIMB_M} m"
    remedy = f"are the joints in {mistakes[0] if mistakes else 'm'}?"
    check(_MIN_LIMB_M <= limb_m <= _MAX_LIMB_M, where, problem, remedy)


def warn_of_small_body(joints: Joints3D, where: str) -> None:
    """Warn if a 3D pose is smaller than a six-year-old child, which suggests a wrong unit.

    For example, some pose estimators scale every body to a height of 1. This is only a warning,
    because the person could really be a small child.

    Args:
        joints: The 14 body joints, supposedly in m, shape (T, 14, 3).
        where: The name of the file or model that the joints come from, for the message.
    """
    limb_m = measure_limb_length(joints)
    if limb_m < _MIN_USUAL_LIMB_M:
        message = (
            "%s: the body has only %.0f %% of an adult's size (for a child, set height. If the "
            "joints are in body heights or in HybrIK's unit of 2.2 m, convert them to m)"
        )
        report_doubt("estimate", message, where, 100 * limb_m / ADULT_LIMB_M)


def warn_of_flat_pose(joints: Joints3D, where: str) -> None:
    """Warn if a 3D pose is really 2D: in every frame, all joints have the same x, y or z.

    Args:
        joints: The 14 body joints in m, shape (T, 14, 3).
        where: The name of the file or model that the joints come from, for the message.
    """
    if (np.ptp(joints, axis=1).max(0) < _MIN_THICKNESS_M).any():
        report_doubt("estimate", "%s: all joints have the same depth. %s", where, FLAT_POSE_REMEDY)


def check_shape(joints: Joints3D, joints_2d: Joints2D, header: FramesHeader, where: str) -> None:
    """Check that a 3D pose is not a mirror image, and warn if its unit does not seem to be metres.

    Some pose estimators give x and y as fractions of the image's width and height. To notice this,
    the function compares the size of the 3D pose with the size of the person in the image.

    Args:
        joints: The 14 body joints in the axes of the camera, supposedly in m, shape (T, 14, 3).
        joints_2d: The same joints in px of the frames, shape (T, 14, 2).
        header: The crop of the frames and the size of the video.
        where: The name of the file or model that the pose comes from, for the messages.

    Raises:
        InputError: The knees bend backward, which means that the pose is mirrored.
    """
    problem = "the knees bend backward, so the pose is mirrored"
    remedy = "use right-handed axes, such as x right, y down and z forward, or swap left and right"
    judge(not is_mirrored(joints), where, problem, remedy)
    _warn_of_image_fractions(joints, joints_2d, header, where)


def find_jumps(
    joints_2d: Joints2D, header: FramesHeader, people: People, px_per_m: Values | None = None
) -> Jumps:
    """Find the frames in which a person moves, or changes size, faster than a human can.

    A brief jump is an error of the pose estimator, and its frames are marked as outliers. A lasting
    jump suggests a switch to another person, or a cut in the video, and splits the frames into
    segments. If all but the longest segment hold at most a fifth of the frames, they are treated as
    outliers, too. `report_jumps` turns the result into messages.

    Args:
        joints_2d: The 14 body joints in px of the frames, shape (T, 14, 2). Frames without both
            hips are skipped.
        header: The timestamps of the T frames.
        people: The table of detections that the joints come from. Outliers are marked only if its
            flag `may_have_bad_frames` is set.
        px_per_m: The image scale at the person in each frame, in pixels per metre, shape (T,). NaN
            makes a frame an outlier. If None, only the position is tested.

    Returns:
        A mask of the outlier frames, and the frame indices of each segment.
    """
    has_hips = np.isfinite(joints_2d[:, HIPS]).all((1, 2))
    scale = np.ones(len(joints_2d)) if px_per_m is None else px_per_m
    is_bad = np.zeros_like(has_hips)
    most_segments: _Segments = []
    # A jump at a cut is no fault of the estimates.
    for shot in np.unique(header.shot):
        in_shot = has_hips & (header.shot == shot)
        rows = np.flatnonzero(in_shot & (scale > 0))
        max_bad = _MAX_BAD_FRACTION * len(rows) if people.may_have_bad_frames else 0
        found = _split_at_switches(joints_2d[rows], scale[rows], header.time[rows], max_bad)
        segments = [rows[segment] for segment in found]
        if people.may_have_bad_frames and len(segments) == 1:
            is_bad |= in_shot & ~np.isin(range(len(has_hips)), segments[0])
        most_segments = max(most_segments, segments, key=len)
    return Jumps(is_bad, most_segments, people.source)


def find_steady_poses(
    joints: Joints3D, is_bad: FrameMask, is_missing: FrameMask, time: Times
) -> FrameMask:
    """Find the outlier frames whose 3D pose is sound, so that only their 2D joints are wrong.

    A run of outliers counts if the pose, relative to the hips, passes through it as smoothly as
    through the other frames. The pose of another person, or a pose that has fallen apart, makes a
    kink where the run begins or ends. An interpolated gap beside the run would hide that kink.

    Args:
        joints: The 14 body joints in m, shape (T, 14, 3).
        is_bad: The outlier frames that `find_jumps` has found, shape (T,).
        is_missing: The frames whose joints are interpolated, shape (T,).
        time: The time of each frame in s, shape (T,).

    Returns:
        A subset of `is_bad`, shape (T,).
    """
    kinks_m = norm(np.diff(root_relative(joints), 2, axis=0)).mean(1)
    is_usable = ~(is_bad | is_missing)
    usual_m = kinks_m[is_usable[:-2] & is_usable[1:-1] & is_usable[2:]]
    is_steady = np.zeros_like(is_bad)
    if not len(usual_m):
        return is_steady
    limit_m = _MAX_ACCELERATION_RATIO * np.quantile(usual_m, 0.9)
    limit_m += _STARTING_ACCELERATION_M_S2 / frame_rate(time) ** 2
    for run in find_runs(is_bad):
        # Kink t spans the frames t to t + 2.
        is_smooth = kinks_m[max(run.start - 2, 0) : run.stop].max() <= limit_m
        has_gap = is_missing[max(run.start - 1, 0) : run.stop + 1].any()
        is_steady[run.start : run.stop] = is_smooth and not has_gap
    return is_steady


def report_jumps(jumps: Jumps, header: FramesHeader, effect: str, *, strict: bool) -> None:
    """Tell the user where a person's position or size changes impossibly fast.

    Isolated outlier frames are listed in a warning. A lasting jump suggests that the estimates have
    switched to another person, or that the video has a cut. The message then suggests values of the
    settings `frames.start` and `frames.end` that select a section without such a switch.

    Args:
        jumps: The outlier frames and the segments between switches, from `find_jumps`.
        header: The numbers and the times of the frames that are processed.
        effect: A sentence for the warning that says what happens to the outlier frames.
        strict: Whether a switch is an error. Otherwise, it is a warning.

    Raises:
        InputError: `strict` is set, and the estimates have such a switch.
    """
    if len(jumps.segments) > 1:
        problem = _describe_switches(jumps.segments, header)
        if strict:
            judge(False, jumps.source, problem)
        else:
            report_doubt("person", "%s: %s", jumps.source, problem)
    elif jumps.is_bad.any():
        message = "%s: the person's change of position or size is impossible in frames %s. %s"
        _log.warning(message, jumps.source, format_frames(header.index, jumps.is_bad), effect)


def format_frames(index: Indices, mask: FrameMask) -> str:
    """Format a set of frame numbers for a message, writing consecutive frames as a range.

    Args:
        index: The frame number of each of T frames in the video.
        mask: Which of these frames to list, shape (T,).

    Examples:
        >>> format_frames(np.arange(0, 25, 5), np.array([True, False, True, True, True]))
        '0, 10 to 20'
    """
    ends = (dict.fromkeys(index[[run.start, run.stop - 1]].tolist()) for run in find_runs(mask))
    through: Message = " to "
    return ", ".join(through.join(map(str, numbers)) for numbers in ends)


def compute_max_shift(dt: Float[np.ndarray, "*n"]) -> Float[np.ndarray, "*n"]:
    """Compute the largest plausible displacement of a person in the image within a given time.

    Args:
        dt: The time intervals in s, of any shape.

    Returns:
        The displacement for each interval, as a multiple of the person's height in the image.
    """
    return np.asarray(_MAX_SHIFT_HEIGHTS + _MAX_SHIFT_HEIGHTS_PER_S * dt)


def _describe_switches(segments: _Segments, header: FramesHeader) -> Message:
    """Build a message that says where pose estimates seem to jump to another person or scene.

    `segments` has the frame indices of each continuous section between such jumps. The message
    lists the first three jumps. It then suggests values of the settings `frames.start` and
    `frames.end` that select one of the three longest sections.
    """
    time = header.time
    switches = [
        f"{header.index[before[-1]]} and {header.index[after[0]]} "
        f"({time[before[-1]]:.2f} and {time[after[0]]:.2f} s)"
        for before, after in pairwise(segments)
    ]
    settings = []
    for segment in sorted(segments, key=len, reverse=True)[:3]:
        first, last = segment[0], segment[-1]
        # The limits are halfway between two frames, so that rounding cannot add another frame.
        start: Message = (
            f"frames.start {time[first - 1 : first + 1].mean():.3f}" if first > 0 else ""
        )
        end: Message = (
            f"frames.end {time[last : last + 2].mean():.3f}" if last + 1 < len(time) else ""
        )
        settings.append(", ".join(filter(None, (start, end))))
    return (
        "the person's position or size changes impossibly fast between frames "
        f"{'; '.join(switches[:3])}. The estimates may switch to somebody else or to another shot "
        f"(select a section with one person; the longest ones are: {'; or '.join(settings)})"
    )


def measure_limb_length(joints: Joints3D) -> float:
    """Measure a person's size as the mean length of their thighs, shanks, upper arms and forearms.

    Each bone's length is its median over the frames. Unlike the height, this measure does not
    depend on the posture. It is about 0.35 m for an adult.

    Args:
        joints: The 14 body joints, shape (T, 14, 3); NaN where missing.

    Returns:
        The length in the unit of the joints, or NaN if no bone is ever known.
    """
    lengths = norm(np.diff(joints[:, LIMBS], axis=2)).reshape(len(joints), -1).T
    medians = [np.median(bone[np.isfinite(bone)]) for bone in lengths if np.isfinite(bone).any()]
    return float(np.mean(medians)) if medians else float("nan")


def is_mirrored(joints: Joints3D) -> bool:
    """Tell whether a 3D pose is a mirror image, which shows in knees that bend backward.

    "Forward" is derived from each limb and the body's left and right side, so it flips if the axes
    are left-handed or if left and right are swapped.

    Args:
        joints: The 14 body joints in m, shape (T, 14, 3).

    Returns:
        True if the knees mostly point backward. Real knees may be overextended, so either they must
        bend backward far, or the elbows must bend the wrong way, too.
    """
    knees, elbows = (_test_bends(joints[:, LIMBS[limb]], way) for limb, way in ((0, 1), (1, -1)))
    return knees.is_wrong and (knees.is_far or (elbows.is_wrong and elbows.is_far))


def _test_bends(limbs: Float[np.ndarray, "T 3 2 3"], way: int) -> _Bends:
    """Test whether both knees or both elbows point the right `way`: 1 is forward, -1 backward."""
    start, middle, end = limbs.swapaxes(0, 1)
    axes, bones = normalize(end - start), normalize(middle - start)
    forward = normalize(np.cross(start[:, :1] - start[:, 1:], axes))
    # The offsets from the limbs' axes are the sines of half the flexion.
    offsets = np.nan_to_num(bones - np.vecdot(bones, axes)[..., None] * axes)
    wrong = -way * np.vecdot(offsets, np.nan_to_num(forward))
    return _Bends(
        is_wrong=bool(wrong.mean() > _MAX_BACKWARD_FRACTION * norm(offsets).mean()),
        is_far=bool((wrong > np.sin(_MAX_OVEREXTENSION_RAD / 2)).mean() >= _MIN_BENT_FRACTION),
    )


def _warn_of_image_fractions(
    joints: Joints3D, joints_2d: Joints2D, header: FramesHeader, where: str
) -> None:
    """Warn if 3D joints seem to be in normalised image coordinates instead of metres.

    The test compares the 3D joints with `joints_2d`, the same joints in pixels, to find how many
    pixels one 3D unit covers. If one unit covers the image's width or height, the coordinates
    probably run from 0 to 1. If it covers half of that, they probably run from -1 to 1. There is no
    warning if the limbs, read as metres, have an adult's length.

    `header` gives the image size and the crop, and `where` is the input's name for the warning.
    """
    # The scale of each frame is the least-squares slope of y in the video against y in 3D.
    y_px = header.crop.to_video(joints_2d)[..., 1]
    y = subtract_mean(mask_points(joints, is_finite(joints_2d))[..., 1], 1)
    sum_of_squares = np.nansum(y**2, axis=1)
    valid = sum_of_squares > 0
    px_per_unit = np.nansum(y * y_px, axis=1)[valid] / sum_of_squares[valid]
    # Joints in m may have the image's scale by chance, so limbs of an adult's length always pass.
    is_adult = _MIN_ADULT_LIMB_M <= measure_limb_length(joints) <= _MAX_ADULT_LIMB_M
    if is_adult or not len(px_per_unit):
        return
    for side, (length, text) in product(header.video.size, _NORMALIZED_RANGES.items()):
        errors = px_per_unit / (side / length) - 1
        is_near = np.quantile(np.abs(errors), 0.8) < _FRAME_SCALE_TOLERANCE
        if is_near and abs(np.median(errors)) < _MEDIAN_SCALE_TOLERANCE:
            message = (
                "%s: the joints seem to be fractions of the image, from %s, but they are used as "
                "metres (convert them to m if necessary)"
            )
            report_doubt("estimate", message, where, text)
            return


def _split_at_switches(
    joints_2d: Joints2D, scale: Values, time: Times, max_dropped: float
) -> _Segments:
    """Split a person's frames into continuous segments, at sudden changes of position or size.

    Single outlier frames and segments shorter than 0.2 s are discarded. Then the shortest remaining
    segment is discarded, again and again. This stops when one segment is left, or before the total
    number of discarded frames would exceed `max_dropped`.

    Args:
        joints_2d: The 14 body joints in px, shape (T, 14, 2). Both hips must be finite.
        scale: The image scale at the person in each frame, in px per m and above 0, shape (T,).
        time: The time of each frame in s, shape (T,).
        max_dropped: The number of discarded frames up to which segments of 0.2 s or more may be
            discarded.

    Returns:
        The indices of the frames in each remaining segment. The list is empty if fewer than two
        frames remain.
    """
    if len(time) < 2:
        return []
    heights = (np.nanmax(joints_2d, axis=1) - np.nanmin(joints_2d, axis=1)).max(-1)
    # People who crouch can move as far as when they stand.
    heights = np.maximum(heights, person_height(joints_2d))
    # An estimate may fail at once and recover slowly. That is a spike, not a switch.
    root = joints_2d[:, HIPS].mean(1)
    log_scale = _filter_median(np.log(scale), time, _SCALE_WINDOW_S)
    shift = norm(root - _filter_median(root, time, _POSITION_WINDOW_S))
    # During real motion, the running median may lag or lead by about a quarter of its window.
    dt = np.maximum(np.gradient(time), _POSITION_WINDOW_S / 4)
    max_shift = heights * compute_max_shift(dt)
    is_spike = (shift > max_shift) | (np.abs(np.log(scale) - log_scale) > _MAX_LOG_SCALE_CHANGE)
    rows = np.flatnonzero(~is_spike)
    while len(rows) > 1:
        is_switch = _find_switches(root[rows], log_scale[rows], heights[rows], time[rows])
        segments = np.split(rows, np.flatnonzero(is_switch) + 1)
        if len(segments) == 1:
            return segments
        kept = [segment for segment in segments if np.ptp(time[segment]) >= MIN_SEGMENT_S - 1e-6]
        if len(kept) == len(segments):
            shortest = min(segments, key=len)
            if len(time) - len(rows) + len(shortest) > max_dropped:
                return segments
            kept = [segment for segment in segments if segment is not shortest]
        # Compare the frames before and after the outliers again.
        rows = np.concatenate([rows[:0], *kept])
    return []


def _filter_median(values: Series, time: Times, window_s: float) -> Series:
    """Smooth a time series with a running median over `window_s` seconds, or at least five frames.

    The median removes spikes that last up to half of the window, but preserves lasting jumps.
    """
    width = max(_MIN_WINDOW_FRAMES, round(window_s * frame_rate(time)) | 1)
    return scipy.ndimage.median_filter(values, width, mode="nearest", axes=0)


def _find_switches(
    root: Float[np.ndarray, "T 2"], log_scale: Values, heights: Values, time: Times
) -> Bool[np.ndarray, "pairs"]:
    """Find the frame pairs between which a person's position or size changes impossibly fast.

    Fast but steady motion, such as a cyclist's, is not flagged: its velocity is similar to that in
    the neighbouring frames.

    Returns:
        A mask of shape (T-1,) that is True if there is a jump from frame t to frame t+1.
    """
    dt = np.diff(time)
    velocity = np.diff(root, axis=0) / dt[:, None]
    # A velocity is plausible if it is small, or similar to those before and after it.
    padded = np.pad(velocity, ((1, 1), (0, 0)), "edge")
    neighbour_velocity = (padded[:-2] + padded[2:]) / 2
    excess_speed = np.minimum(norm(velocity), norm(velocity - neighbour_velocity))
    max_shift = np.maximum(heights[:-1], heights[1:]) * compute_max_shift(dt)
    max_scale_change = _MAX_LOG_SCALE_CHANGE + _MAX_LOG_SCALE_CHANGE_PER_S * dt
    return (excess_speed * dt > max_shift) | (np.abs(np.diff(log_scale)) > max_scale_change)
