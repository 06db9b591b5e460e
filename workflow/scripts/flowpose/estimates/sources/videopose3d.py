"""Readers of VideoPose3D's 3D poses and of its 2D input keypoints.

VideoPose3D's script fills the frames without a detection with made-up keypoints, and does not mark
them. The reader of the keypoints recognises these frames and leaves them out.
"""

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File, FrameMask, Points2D
from flowpose.doubts import report_doubt
from flowpose.errors import check, wrap_parse_errors
from flowpose.estimates.sources.conversion import make_people
from flowpose.estimates.sources.poses import convert_arrays
from flowpose.formats import PoseAxes
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.skeletons import COCO_17, HUMAN36M_17
from flowpose.io.joints.timeline import Timeline
from flowpose.io.npz import as_float_array
from flowpose.io.pickles import read_pickled
from flowpose.types.people import People

# The file stores float32, so an interpolated keypoint deviates from a straight line by at most this
# fraction of the largest coordinate. That is below 0.001 px, and no real detector is so steady.
_ROUNDING = 4 * float(np.finfo(np.float32).eps)
# From rest, the second step of a smooth motion is at least 3 times as long as the first. This
# factor leaves a margin.
_MIN_STEP_GROWTH = 2
# Both steps of a smooth motion also have about the same direction, unlike a detector's jitter.
_MIN_STEP_COSINE = 0.9


def read_videopose3d_poses(file: File, timeline: Timeline, axes: PoseAxes | None = None) -> People:
    """Read 3D poses from the `.npy` file that VideoPose3D's `run.py` writes with `--viz-export`.

    Args:
        file: An array with the 17 joints of Human3.6M in every frame, in m, shape (F, 17, 3).
        timeline: A description of the video being processed. It says which frame of the video each
            frame of the file corresponds to.
        axes: The coordinate system that the joints are in: "camera", "crop" (a virtual camera that
            points at the person) or "world".

    Returns:
        The 3D joints of one person, without 2D keypoints.

    Raises:
        InputError: The file is malformed, has another shape, or does not fit the video.
    """
    with wrap_parse_errors(file, "an npy file of plain numbers"):
        content = np.load(file, allow_pickle=False)
    points = as_float_array(content, str(file), "frames", len(HUMAN36M_17), 3)
    return convert_arrays(file, timeline, HUMAN36M_17, {"joints_3d": points}, axes)


def read_videopose3d_keypoints(file: File, timeline: Timeline, video: str | None = None) -> People:
    """Read 2D keypoints from VideoPose3D's input file `data_2d_custom_<name>.npz`.

    VideoPose3D's script `prepare_data_2d_custom.py` stores the most confident person of each frame.
    It fills frames without a detection by linear interpolation, and with copies at both ends of the
    video. These filled frames are recognised and left out.

    Args:
        file: An npz file whose pickled entries `positions_2d` and `metadata` describe one or more
            videos.
        timeline: A description of the video being processed. It says which frame of the video each
            frame of the file corresponds to.
        video: The name of the video to read from the file, such as `walk.mp4`. It may be None if
            the file has only one.

    Returns:
        The 17 COCO keypoints of one person in px of the original video, all with the confidence 1.

    Raises:
        InputError: The file is malformed, has no entry for `video`, or does not match the video
            being processed.
    """
    where = f"{file}: positions_2d"
    with wrap_parse_errors(file, "a file from VideoPose3D's prepare_data_2d_custom.py"):
        videos = {name: item["custom"] for name, item in read_pickled(file, "positions_2d").items()}
        name = next(iter(videos)) if video is None and len(videos) == 1 else video
        remedy = f"set the key `video` to one of {', '.join(videos)}"
        problem = f"there is no video {video}" if video else f"the file has {len(videos)} videos"
        check(name in videos, where, problem, remedy)
        points = as_float_array(videos[name][0], f"{where}: {name}", "frames", len(COCO_17), 2)
        size = read_pickled(file, "metadata")["video_metadata"][name]
        image_size = int(size["w"]), int(size["h"])
    points = points.astype(np.float64)
    if (points == points[:1]).all():
        remedy = "check whether the person was detected in more than one frame"
        report_doubt("estimate", "%s: all frames have equal keypoints (%s)", where, remedy)
    is_filled = _find_interpolated(points)
    is_filled[: _count_copies(points)] = True
    is_filled[len(points) - _count_copies(points[::-1]) :] = True
    frames = timeline.locate(where, np.arange(len(points)), is_array=True)[~is_filled]
    return make_people(
        where, timeline.header, frames, COCO_17, joints_2d=points[~is_filled], image_size=image_size
    )


def _find_interpolated(points: Points2D) -> FrameMask:
    """Find the frames whose keypoints were linearly interpolated between two other frames.

    In such a frame, all keypoints (px, shape (T, 17, 2)) lie on straight lines up to rounding
    errors, which real detections never do. The result is a mask of shape (T,).
    """
    tolerance = _ROUNDING * np.nanmax(np.abs(points), initial=0)
    is_straight = np.abs(np.diff(points, 2, axis=0)).max((1, 2)) <= tolerance
    is_interpolated = np.zeros(len(points), bool)
    for run in find_runs(is_straight):
        first, last = run.start, run.stop + 1
        line = np.linspace(points[first], points[last], last - first + 1)
        is_on_line = np.abs(points[first : last + 1] - line).max() <= tolerance
        # Detections in two different images never have exactly the same shape. So this is a frame
        # that the video repeats, or an exact figure that rests or glides.
        keeps_shape = np.ptp(points[last] - points[first], axis=0).max() <= tolerance
        is_interpolated[first + 1 : last] = is_on_line and not keeps_shape
    return is_interpolated


def _count_copies(points: Points2D) -> int:
    """Count the frames at the start of a video whose keypoints are only padding.

    VideoPose3D fills the frames before the first detection with copies of that detection. These
    copies are counted in `points`, the keypoints in px, shape (T, 17, 2).

    A person who stands still could give identical frames, too. To keep such frames, the result is 0
    if the keypoints never move, or if they start to move gradually instead of abruptly.
    """
    steps = np.diff(points, axis=0).reshape(-1, 2 * len(COCO_17))
    moving = np.flatnonzero(steps.any(1))
    if not len(moving) or _starts_from_rest(steps[moving[0] :]):
        return 0
    return int(moving[0])


def _starts_from_rest(steps: Float[np.ndarray, "n coordinates"]) -> bool:
    """Tell whether keypoints accelerate smoothly from rest, given their first two displacements.

    Each row of `steps` has the displacements of all keypoints from one frame to the next. The
    result is true if the second row points in about the same direction as the first, and has more
    than twice its norm.
    """
    if len(steps) < 2:
        return False
    first, second = np.linalg.norm(steps[:2], axis=1)
    is_aligned = steps[0] @ steps[1] > _MIN_STEP_COSINE * first * second
    return bool(is_aligned and second > _MIN_STEP_GROWTH * first)
