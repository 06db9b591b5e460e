"""The video of a sequence with one skeleton, to show to a patient or an athlete."""

from itertools import islice
from pathlib import Path

import cv2
import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import Frame, Progress
from flowpose.errors import check
from flowpose.exports.exported_pose import ExportedPose
from flowpose.pictures.palette import SIDE_COLOURS, rgb
from flowpose.pose.gaps import at_times, smoothly_at_times
from flowpose.pose.skeletons import FLOW_BONES, HIPS, WITH_FEET
from flowpose.video.decoding import open_video
from flowpose.video.encoding import create_video, slowdown
from flowpose.video.frames_file import View

# The longer side, px. Slow motion has many times as many frames, so they are smaller.
_LONGEST, _LONGEST_IF_SLOW = 960, 640
# Frames are left out as long as this many are played per second.
_LEAST_HZ = 24
_FEET = (("ankle", "heel"), ("heel", "toe"), ("toe", "ankle"))
_BONES = (
    HIPS,
    *FLOW_BONES,
    *WITH_FEET.pairs(*(f"{side}_{a} {side}_{b}" for side in "rl" for a, b in _FEET)),
)
_COLOURS = {side[0] + "_": rgb(colour) for side, colour in SIDE_COLOURS.items()}
_WHITE = (255, 255, 255)
# The width of lines, as a part of the person's size.
_WIDTH = 1 / 120
# OpenCV takes coordinates in units of 1 / 2^4 px.
_BITS = 4


def write_overlay(
    path: Path | str,
    video: Path | str,
    pose: ExportedPose,
    *,
    title: str,
    fps: float | None = None,
    threads: int = 1,
    progress: Progress = iter,
) -> None:
    """Write overlay.mp4, from the first to the last frame that is used.

    It shows the joints of the refined pose that were seen.

    Args:
        video: a file, or a folder of images.
        fps: see `open_video`.

    Raises:
        InputError: the video is missing or damaged, or the pose belongs to another one.
    """
    header, info = pose.header, pose.header.video
    slower = slowdown(info.fps)
    longest = _LONGEST if slower == 1 else _LONGEST_IF_SLOW
    width, height = (
        side // 2 * 2 for side in View.of(info.size, None, None, longest, info.aspect).size
    )
    step = max(1, int(info.fps / slower / _LEAST_HZ))
    frames = range(int(header.index[0]), int(header.index[-1]) + 1, step)
    time = np.interp(frames, header.index, header.time)
    joints = smoothly_at_times(pose.after.joints_2d, header.time, time)
    joints = (joints + 0.5) * [width, height] / info.size - 0.5
    seen = at_times(pose.seen.astype(float), header.time, time) >= 0.5
    shown = slower * (np.append(time, time[-1] + step / info.fps) - time[0])
    remedy, t = "is it another video than the pose is of?", -1
    with (
        open_video(video, threads, fps) as source,
        create_video(
            path, (width, height), len(frames) / shown[-1], title=title, threads=threads
        ) as add,
    ):
        check(source.size == info.size, video, f"{source.size} px, expected {info.size}", remedy)
        pictures = islice(source.pictures(frames, (width, height)), len(frames))
        for t, (_, picture) in enumerate(progress(pictures)):
            add(_with_skeleton(picture, joints[t], seen[t]), shown[t], shown[t + 1])
        check(t + 1 == len(frames), video, f"it ends before frame {frames[-1]}", remedy)


def _with_skeleton(
    picture: Frame, joints: Float[np.ndarray, "J 2"], seen: Bool[np.ndarray, "J"]
) -> Frame:
    """The picture with the bones between the joints that were seen, px."""
    picture = np.require(picture, requirements=["C", "W"])
    if not seen.any():
        return picture
    width = max(2, round(_WIDTH * np.ptp(joints[seen], axis=0).max()))
    places = (joints[seen] * 2**_BITS).round().astype(int).tolist()
    points = dict(zip(np.flatnonzero(seen).tolist(), places, strict=True))
    for a, b in _BONES:
        if a in points and b in points:
            side, other = (WITH_FEET.joints[joint][:2] for joint in (a, b))
            colour = _COLOURS[side] if side == other else _WHITE
            # Without an outline, orange is hard to see on skin.
            cv2.line(picture, points[a], points[b], _WHITE, width + 2, cv2.LINE_AA, _BITS)
            cv2.line(picture, points[a], points[b], colour, width, cv2.LINE_AA, _BITS)
    for point in places:
        cv2.circle(picture, point, width * 2**_BITS, _WHITE, cv2.FILLED, cv2.LINE_AA, _BITS)
    return picture
