"""The video with the poses, and perhaps with the flows beside it."""

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Mapping
from itertools import combinations, repeat
from typing import TYPE_CHECKING

import cv2
import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import Box, File, Pixels, Points2D, RgbImage, Size
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo, is_in_image
from flowpose.geometry.interpolation import resample_cubic, resample_linear
from flowpose.geometry.skeletons import FLOW_BONES, HIPS, METRO_14, WITH_FEET
from flowpose.geometry.vectors import mask_points
from flowpose.io.video.encoding import compute_slowdown, create_video
from flowpose.io.video.source import VideoSource
from flowpose.people.person import Person
from flowpose.viz import palette
from flowpose.viz.palette import COLOURS, WHITE, draw_lines, get_person_colour, shade, to_rgb

if TYPE_CHECKING:
    from flowpose.viz.evaluation import Evaluation
    from flowpose.viz.flow_panels import FlowPanels

# The longer side of the video: about as large as the page shows it. More takes longer to encode.
_MAX_SIDE_PX = 720
# OpenCV's face and scale for labels.
_FONT = cv2.FONT_HERSHEY_SIMPLEX, 0.5
_LINE_PX = 20
_LEGEND = {"truth": "ground truth", "before": "initial estimate", "after": "refined"}
# Frames are skipped as long as the playback keeps this rate, which looks fluid.
_MIN_PLAYBACK_HZ = 24
# The width of the lines, relative to the size of the person.
_LINE_WIDTH_FRACTION = 1 / 120

# Each foot is a triangle.
_FEET = zip(*map(WITH_FEET.sides, ("ankle", "heel", "toe")), strict=True)
BONES = np.array([HIPS, *FLOW_BONES, *(bone for foot in _FEET for bone in combinations(foot, 2))])
# The joints of each side. Their names begin with "r_" or "l_".
_SIDES = {side: np.char.startswith(WITH_FEET.joints, f"{side[0]}_") for side in ("right", "left")}


def choose_frames(header: FramesHeader) -> range:
    """Choose the frames of the video that are shown. There may be more than have a pose."""
    fps = header.video.fps
    step = max(1, int(fps / compute_slowdown(fps) / _MIN_PLAYBACK_HZ))
    return range(int(header.index[0]), int(header.index[-1]) + 1, step)


def format_label(number: int, person: Person) -> str:
    """Write a person's number, with a question mark if their track is unsure."""
    return str(number) if person.sure else f"{number}?"


def write_overlay(
    path: File,
    video: VideoSource,
    people: Mapping[int, Person],
    header: FramesHeader,
    *,
    title: str,
    flows: "FlowPanels | None" = None,
    evaluation: "Evaluation | None" = None,
    is_plain: bool = False,
) -> list[Box]:
    """Write overlay.mp4: the video with each person's visible refined joints.

    A video with a high frame rate is played in slow motion. An evaluation adds the ground truth,
    and the initial estimate to compare with it.

    Args:
        people: By their numbers. Each has their own frames.
        header: Frames that cover all of these.
        is_plain: Whether to leave out the skeletons and the labels. A page draws these itself.

    Returns:
        Where the video and each of the flows are in the overlay, px.

    Raises:
        InputError: The video is missing, or is not the one that the poses were estimated from.
    """
    info = header.video
    slowdown = compute_slowdown(info.fps)
    frames = choose_frames(header)
    time = np.interp(frames, header.index, header.time)
    # When each frame begins, and when the last one ends.
    playback_time = slowdown * (np.append(time, time[-1] + frames.step / info.fps) - time[0])
    rate = len(time) / playback_time[-1]

    size = _choose_size(info)
    images, boxes = video.read_images(info, frames, size), [(0, 0, *size)]
    panels: Iterator[list[RgbImage]] = repeat([])
    if flows:
        boxes += flows.arrange(size)
        panels = flows.colour(frames, boxes[1][2:])
    drawn = {} if is_plain else people
    titles = flows.titles if flows and not is_plain else []
    skeletons = {n: Skeletons(person, frames, size, evaluation) for n, person in drawn.items()}
    legend = [series for own in skeletons.values() if "truth" in own.thin for series in own.series]
    present: list[list[int]] = [[] for _ in frames]
    for number, own in skeletons.items():
        for t in own.rows:
            present[t].append(number)
    left, top, width, height = boxes[-1]
    total = max(size[0], left + width), max(size[1], top + height)
    total = total[0] + total[0] % 2, total[1] + total[1] % 2
    canvas, fast = np.full((*total[::-1], 3), 255, np.uint8), evaluation is None
    views = [canvas[y : y + height, x : x + width] for x, y, width, height in boxes]
    with create_video(
        path, total, rate, title=title, threads=video.threads, fast=fast
    ) as add_frame:
        for t, (image, coloured) in enumerate(zip(images, panels, strict=False)):
            for view, content in zip(views, [image, *coloured], strict=True):
                view[:] = content
            for number in present[t]:
                has_label = len(people) > 1 or not people[number].sure
                label = format_label(number, people[number]) if has_label else ""
                skeletons[number].draw(views[0], t, get_person_colour(number), label)
            for line, series in enumerate(legend, 1):
                corner = 0, max(0, size[1] - line * _LINE_PX)
                _draw_label(views[0], _LEGEND[series], COLOURS[series], corner)
            for view, name in zip(views[1:], titles, strict=False):
                _draw_label(view, name)
            add_frame(canvas, playback_time[t], playback_time[t + 1])
    return boxes


class Skeletons:
    """One person's joints in some frames of the video, in px of an image with this size.

    Attributes:
        rows: The indices of the n frames among these from the person's first one to their last.
        series: Those of "truth", "before" and "after" that need a legend.
        joints: The refined ones, shape (n, J, 2).
        visible: Which of these are drawn, shape (n, J).
        thin: The joints of "truth" and "before", if there are any, shape (n, 14, 2).
    """

    def __init__(
        self, person: Person, frames: range, size: Size, evaluation: "Evaluation | None"
    ) -> None:
        header = person.header
        self.rows = range(
            bisect_left(frames, header.index[0]), bisect_right(frames, header.index[-1])
        )
        frames = frames[self.rows.start : self.rows.stop]

        def convert(joints: Points2D) -> np.ndarray:
            resampled = _resample_joints(joints, header, frames)
            return np.asarray((resampled + 0.5) * np.divide(size, header.video.size) - 0.5)

        thin = {}
        if evaluation:
            thin["truth"] = header.crop.to_video(evaluation.truth.metro_joints_2d())
        if person.is_refined:
            is_shown = person.estimated[:, None] & person.seen.any(0)
            thin["before"] = mask_points(person.initial_joints_2d, is_shown)[:, : len(METRO_14)]
        self.thin = {name: convert(item) for name, item in thin.items() if np.isfinite(item).any()}
        self.series = [*self.thin, "after"] if person.is_refined else list(self.thin)
        self.joints = convert(person.joints_2d)
        time = np.interp(frames, header.index, header.time)
        visible = resample_linear(person.seen.astype(float), header.time, time) >= 0.5
        self.visible = visible & is_in_image(self.joints, size)

    def draw(self, image: RgbImage, t: int, colour: str, label: str) -> None:
        """Draw one of the `rows`, with any label. With a ground truth, add the `thin` poses."""
        t -= self.rows.start
        joints, visible = self.joints[t], self.visible[t]
        if visible.any():
            _draw_skeleton(image, joints, visible, colour)
        for series, points in self.thin.items() if "truth" in self.thin else ():
            draw_lines(image, points[t, [HIPS, *FLOW_BONES]], COLOURS[series], 1)
            draw_lines(image, points[t, :, None], COLOURS[series], 4)
        if label and visible.any():
            x, y = joints[visible][joints[visible, 1].argmin()].astype(int).tolist()
            _draw_label(image, label, colour, (x, max(0, y - 2 * _LINE_PX)))


def _resample_joints(
    joints: Points2D, header: FramesHeader, frames: range
) -> Float[np.ndarray, "n J 2"]:
    """Return the joints in some frames of the video, interpolated between those that were used."""
    if np.isin(frames, header.index).all():
        return joints[np.searchsorted(header.index, frames)]
    return resample_cubic(joints, header.time, np.interp(frames, header.index, header.time))


def _choose_size(info: VideoInfo) -> Size:
    """Choose the width and the height of the video in the overlay, px."""
    scaled = CropTransform.from_video_size(info.size, None, None, _MAX_SIDE_PX, info.aspect)
    width, height = scaled.size
    # H.264 needs even sides.
    return width - width % 2, height - height % 2


def _draw_label(
    image: RgbImage, text: str, colour: str = palette.BLACK, corner: tuple[int, int] = (0, 0)
) -> None:
    """Write a text on white, with this upper left corner in px."""
    (x, y), ((width, _), _) = corner, cv2.getTextSize(text, *_FONT, 1)
    image[y : y + _LINE_PX, x : x + width + 10] = 255
    cv2.putText(image, text, (x + 5, y + _LINE_PX - 6), *_FONT, to_rgb(colour))


def _draw_skeleton(
    image: RgbImage, joints: Pixels, visible: Bool[np.ndarray, "J"], colour: str
) -> None:
    """Draw the visible joints, and the bones between them in the colour of their side."""
    width = max(2, round(_LINE_WIDTH_FRACTION * np.ptp(joints[visible], axis=0).max()))
    # Not every pose has feet.
    bones = BONES[BONES.max(1) < len(visible)]
    bones = bones[visible[bones].all(1)]
    # Without an outline, blue is hard to see on dark clothes. Bones between the sides stay white.
    draw_lines(image, joints[bones], WHITE, width + 2)
    for side, is_of_side in _SIDES.items():
        draw_lines(image, joints[bones[is_of_side[bones].all(1)]], shade(colour, side), width)
    draw_lines(image, joints[visible, None], WHITE, 2 * width)
