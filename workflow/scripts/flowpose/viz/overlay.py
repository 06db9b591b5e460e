"""The video of a sequence with its pose before and after, and with an evaluation also its flow."""

from collections.abc import Iterator
from itertools import chain, combinations
from typing import TYPE_CHECKING

import cv2
import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import File, JointMask, Pixels, Points2D, RgbImage
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo, is_in_image
from flowpose.geometry.interpolation import resample_cubic, resample_linear
from flowpose.geometry.skeletons import FLOW_BONES, HIPS, METRO_14, WITH_FEET
from flowpose.geometry.vectors import mask_points
from flowpose.pose.kinematics.comparison import PoseComparison
from flowpose.video.encoding import compute_slowdown, create_video
from flowpose.video.source import VideoSource
from flowpose.viz import palette
from flowpose.viz.palette import COLOURS, WHITE, draw_lines, shade, to_rgb

if TYPE_CHECKING:
    from flowpose.viz.evaluation import Evaluation

# The longer side of the video: about as large as the page shows it. More takes longer to encode.
_MAX_SIDE_PX = 720
# OpenCV's face and scale for labels.
_FONT = cv2.FONT_HERSHEY_SIMPLEX, 0.6
# Frames are skipped as long as the playback keeps this rate, which looks fluid.
_MIN_PLAYBACK_HZ = 24
# The width of the lines, relative to the size of the person.
_LINE_WIDTH_FRACTION = 1 / 120

# Each foot is a triangle.
_FEET = zip(*map(WITH_FEET.sides, ("ankle", "heel", "toe")), strict=True)
_BONES = np.array([HIPS, *FLOW_BONES, *(bone for foot in _FEET for bone in combinations(foot, 2))])
# The joints of each side, by its colour. Their names begin with "r_" or "l_".
_SIDES = {
    shade(COLOURS["after"], side): np.char.startswith(WITH_FEET.joints, f"{side[0]}_")
    for side in ("right", "left")
}


def write_overlay(
    path: File,
    video: VideoSource,
    pose: PoseComparison,
    *,
    title: str,
    evaluation: "Evaluation | None" = None,
) -> None:
    """Write overlay.mp4: the video with the first estimate, and the visible refined joints.

    A video with a high frame rate is played in slow motion. An evaluation adds the ground truth
    and the flows.

    Raises:
        InputError: The video is missing, or is not the one that the pose was estimated from.
    """
    header = pose.header
    info = header.video
    slowdown = compute_slowdown(info.fps)
    step = max(1, int(info.fps / slowdown / _MIN_PLAYBACK_HZ))
    frames = range(int(header.index[0]), int(header.index[-1]) + 1, step)
    time = np.interp(frames, header.index, header.time)
    # When each frame begins, and when the last one ends.
    playback_time = slowdown * (np.append(time, time[-1] + step / info.fps) - time[0])
    rate = len(time) / playback_time[-1]

    joints = _resample_joints(pose.after.joints_2d, header, frames)
    visible = resample_linear(pose.visible.astype(float), header.time, time) >= 0.5
    images = _read_frames(video, info, frames)
    images = _add_refined_pose(images, info, joints, visible & is_in_image(joints, info.size))
    images = _add_compared_poses(images, pose, evaluation, frames)
    if evaluation and evaluation.flows:
        images = _add_flows(images, evaluation, header, frames, _MAX_SIDE_PX // 2)

    first = next(images)
    size = first.shape[1], first.shape[0]
    fast = evaluation is None
    with create_video(path, size, rate, title=title, threads=video.threads, fast=fast) as add_frame:
        for t, image in enumerate(chain([first], images)):
            add_frame(image, playback_time[t], playback_time[t + 1])


def _resample_joints(
    joints: Points2D, header: FramesHeader, frames: range
) -> Float[np.ndarray, "n J 2"]:
    """Return the joints in some frames of the video, interpolated between those that were used."""
    if np.isin(frames, header.index).all():
        return joints[np.searchsorted(header.index, frames)]
    return resample_cubic(joints, header.time, np.interp(frames, header.index, header.time))


def _read_frames(video: VideoSource, info: VideoInfo, frames: range) -> Iterator[RgbImage]:
    """Yield frames of a video in the size of the overlay."""
    scaled = CropTransform.from_video_size(info.size, None, None, _MAX_SIDE_PX, info.aspect)
    width, height = scaled.size
    # H.264 needs even sides.
    yield from video.read_images(info, frames, (width - width % 2, height - height % 2))


def _add_refined_pose(
    images: Iterator[RgbImage], info: VideoInfo, joints: Points2D, visible: JointMask
) -> Iterator[RgbImage]:
    """Draw the visible joints, which are in px of the video."""
    for t, image in enumerate(images):
        scale = np.divide(image.shape[1::-1], info.size)
        if visible[t].any():
            _draw_skeleton(image, (joints[t] + 0.5) * scale - 0.5, visible[t])
        yield image


def _draw_label(image: RgbImage, text: str, colour: str = palette.BLACK, line: int = 0) -> None:
    """Write a text on white into one of the lines at the top left of an image."""
    (width, height), _ = cv2.getTextSize(text, *_FONT, 1)
    top = line * (height + 12)
    image[top : top + height + 12, : width + 12] = 255
    cv2.putText(image, text, (6, top + height + 4), *_FONT, to_rgb(colour))


def _draw_skeleton(image: RgbImage, joints: Pixels, visible: Bool[np.ndarray, "J"]) -> None:
    """Draw the visible joints, and the bones between them in the colour of their side."""
    width = max(2, round(_LINE_WIDTH_FRACTION * np.ptp(joints[visible], axis=0).max()))
    # Not every pose has feet.
    bones = _BONES[_BONES.max(1) < len(visible)]
    bones = bones[visible[bones].all(1)]
    # Without an outline, blue is hard to see on dark clothes. Bones between the sides stay white.
    draw_lines(image, joints[bones], WHITE, width + 2)
    for colour, is_of_side in _SIDES.items():
        draw_lines(image, joints[bones[is_of_side[bones].all(1)]], colour, width)
    draw_lines(image, joints[visible, None], WHITE, 2 * width)


def _add_compared_poses(
    images: Iterator[RgbImage], pose: PoseComparison, evaluation: "Evaluation | None", frames: range
) -> Iterator[RgbImage]:
    """Draw the ground truth and the first estimate as thin lines, with a legend."""
    bones = np.array([HIPS, *FLOW_BONES])
    # Each has a label and a colour.
    poses = {}
    if evaluation:
        true = pose.header.crop.to_video(evaluation.truth.metro_joints_2d())
        poses["ground truth", COLOURS["truth"]] = true
    if pose.is_refined:
        first = mask_points(pose.before.joints_2d, pose.estimated[:, None] & pose.visible.any(0))
        poses["first estimate", COLOURS["before"]] = first[:, : len(METRO_14)]
    poses = {
        style: _resample_joints(joints, pose.header, frames)
        for style, joints in poses.items()
        if np.isfinite(joints).any()
    }
    for t, image in enumerate(images):
        scale = np.divide(image.shape[1::-1], pose.header.video.size)
        for line, ((label, colour), joints) in enumerate(poses.items()):
            points = (joints[t] + 0.5) * scale - 0.5
            draw_lines(image, points[bones], colour, 1)
            draw_lines(image, points[:, None], colour, 4)
            _draw_label(image, label, colour, line)
        yield image


def _add_flows(
    images: Iterator[RgbImage],
    evaluation: "Evaluation",
    header: FramesHeader,
    frames: range,
    side: int,
) -> Iterator[RgbImage]:
    """Put the flows in squares of `side` px below a wide image, or beside a tall one."""
    pairs = np.searchsorted(header.index[1:-1], frames, "right").tolist()
    titles = ["flow before", "flow after"] if len(evaluation.flows) > 1 else ["flow"]
    wheel = palette.render_colour_wheel(side // 6)
    coloured = evaluation.colour_flows(header, pairs, side)
    for image, (flows, magnitude) in zip(images, coloured, strict=False):
        height, width, _ = image.shape
        corners = [(height, n * side) if width > height else (n * side, width) for n in range(2)]
        size = np.maximum((height, width), np.add(corners[-1], side))
        canvas = np.full((*(size + size % 2), 3), 255, np.uint8)
        canvas[:height, :width] = image
        for (top, left), title, flow in zip(corners, titles, flows, strict=False):
            square = canvas[top : top + side, left : left + side]
            square[: flow.shape[0], : flow.shape[1]] = flow
            square[-len(wheel) :, -len(wheel) :] = wheel
            _draw_label(square, f"{title} (wheel: {magnitude:.3g} px)")
        yield canvas
