"""The video of a sequence with one skeleton, to show to a patient or an athlete."""

from itertools import combinations

import numpy as np
from jaxtyping import Bool

from flowpose.arrays import File, Pixels, RgbImage
from flowpose.geometry.frames import CropTransform
from flowpose.geometry.interpolation import resample_cubic, resample_linear
from flowpose.geometry.skeletons import FLOW_BONES, HIPS, WITH_FEET
from flowpose.io.video.encoding import VideoSource, compute_slowdown, create_video
from flowpose.kinematics.comparison import PoseComparison
from flowpose.viz.palette import SIDE_COLOURS, WHITE, draw_lines

# The longer side, px. Slow motion has many times as many frames, so they are smaller.
_LONGEST, _LONGEST_IF_SLOW = 960, 640
# Frames are left out as long as this many are played per second.
_LEAST_HZ = 24
_FEET = zip(*map(WITH_FEET.sides, ("ankle", "heel", "toe")), strict=True)
_BONES = (HIPS, *FLOW_BONES, *(bone for foot in _FEET for bone in combinations(foot, 2)))
_COLOURS = {side[0] + "_": colour for side, colour in SIDE_COLOURS.items()}
# The width of lines, as a part of the person's size.
_WIDTH = 1 / 120


def write_overlay(path: File, video: VideoSource, pose: PoseComparison, *, title: str) -> None:
    """Write overlay.mp4, with the joints of the refined pose that were seen."""
    header, info = pose.header, pose.header.video
    slower = compute_slowdown(info.fps)
    longest = _LONGEST if slower == 1 else _LONGEST_IF_SLOW
    width, height = CropTransform.from_video_size(info.size, None, None, longest, info.aspect).size
    size = width - width % 2, height - height % 2
    step = max(1, int(info.fps / slower / _LEAST_HZ))
    frames = range(int(header.index[0]), int(header.index[-1]) + 1, step)
    time = np.interp(frames, header.index, header.time)
    joints = resample_cubic(pose.after.joints_2d, header.time, time)
    joints = (joints + 0.5) * size / info.size - 0.5
    seen = resample_linear(pose.visible.astype(float), header.time, time) >= 0.5
    shown = slower * (np.append(time, time[-1] + step / info.fps) - time[0])
    with create_video(path, size, len(time) / shown[-1], title=title, threads=video.threads) as add:
        for t, picture in enumerate(video.read_images(info, frames, size)):
            if seen[t].any():
                _draw_skeleton(picture, joints[t], seen[t])
            add(picture, shown[t], shown[t + 1])


def _draw_skeleton(picture: RgbImage, joints: Pixels, seen: Bool[np.ndarray, "J"]) -> None:
    width = max(2, round(_WIDTH * np.ptp(joints[seen], axis=0).max()))
    for bone in (list(of) for of in _BONES if max(of) < len(seen) and seen[list(of)].all()):
        side, other = (WITH_FEET.joints[joint][:2] for joint in bone)
        # Without an outline, orange is hard to see on skin.
        draw_lines(picture, joints[None, bone], WHITE, width + 2)
        draw_lines(picture, joints[None, bone], _COLOURS[side] if side == other else WHITE, width)
    draw_lines(picture, joints[seen, None], WHITE, 2 * width)
