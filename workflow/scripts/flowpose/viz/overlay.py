"""The video of a sequence with one skeleton, to show to a patient or an athlete."""

from itertools import combinations

import numpy as np
from jaxtyping import Bool

from flowpose.arrays import File, Pixels, RgbImage
from flowpose.geometry.frames import CropTransform
from flowpose.geometry.interpolation import resample_cubic, resample_linear
from flowpose.geometry.skeletons import FLOW_BONES, HIPS, WITH_FEET
from flowpose.io.video.encoding import compute_slowdown, create_video
from flowpose.io.video.source import VideoSource
from flowpose.kinematics.comparison import PoseComparison
from flowpose.viz.palette import SIDE_COLOURS, WHITE, draw_lines

# The longer side of the video: about as large as the page shows it. More takes longer to encode.
_MAX_SIDE_PX = 720
# Frames are skipped as long as the playback keeps this rate, which looks fluid.
_MIN_PLAYBACK_HZ = 24
# The width of the lines, relative to the size of the person.
_LINE_WIDTH_FRACTION = 1 / 120

# Each foot is a triangle.
_FEET = zip(*map(WITH_FEET.sides, ("ankle", "heel", "toe")), strict=True)
_BONES = np.array([HIPS, *FLOW_BONES, *(bone for foot in _FEET for bone in combinations(foot, 2))])
# The joints of each side, by its colour. Their names begin with "r_" or "l_".
_SIDES = {
    colour: np.char.startswith(WITH_FEET.joints, f"{side[0]}_")
    for side, colour in SIDE_COLOURS.items()
}


def write_overlay(path: File, video: VideoSource, pose: PoseComparison, *, title: str) -> None:
    """Write overlay.mp4: the video with the visible joints of the refined pose.

    A video with a high frame rate is played in slow motion.

    Args:
        path: The file to write.
        video: The original video.
        pose: Its pose, which is interpolated between the frames that were used.
        title: The title in the file's metadata.

    Raises:
        InputError: The video is missing, or is not the one that the pose was estimated from.
    """
    header = pose.header
    info = header.video
    slowdown = compute_slowdown(info.fps)
    view = CropTransform.from_video_size(info.size, None, None, _MAX_SIDE_PX, info.aspect)
    width, height = view.size
    # H.264 needs even sides.
    size = width - width % 2, height - height % 2

    step = max(1, int(info.fps / slowdown / _MIN_PLAYBACK_HZ))
    frames = range(int(header.index[0]), int(header.index[-1]) + 1, step)
    time = np.interp(frames, header.index, header.time)
    # When each frame begins, and when the last one ends.
    playback_time = slowdown * (np.append(time, time[-1] + step / info.fps) - time[0])
    rate = len(time) / playback_time[-1]

    joints, visible = pose.after.joints_2d, pose.visible
    if not np.array_equal(frames, header.index):
        joints = resample_cubic(joints, header.time, time)
        visible = resample_linear(visible.astype(float), header.time, time) >= 0.5
    with create_video(path, size, rate, title=title, threads=video.threads, fast=True) as add_frame:
        for t, image in enumerate(video.read_images(info, frames, size)):
            if visible[t].any():
                _draw_skeleton(image, (joints[t] + 0.5) * size / info.size - 0.5, visible[t])
            add_frame(image, playback_time[t], playback_time[t + 1])


def _draw_skeleton(image: RgbImage, joints: Pixels, visible: Bool[np.ndarray, "J"]) -> None:
    """Draw the visible joints, and the bones between them in the colour of their side."""
    width = max(2, round(_LINE_WIDTH_FRACTION * np.ptp(joints[visible], axis=0).max()))
    # Not every pose has feet.
    bones = _BONES[_BONES.max(1) < len(visible)]
    bones = bones[visible[bones].all(1)]
    # Without an outline, orange is hard to see on skin. Bones between the sides stay white.
    draw_lines(image, joints[bones], WHITE, width + 2)
    for colour, is_of_side in _SIDES.items():
        draw_lines(image, joints[bones[is_of_side[bones].all(1)]], colour, width)
    draw_lines(image, joints[visible, None], WHITE, 2 * width)
