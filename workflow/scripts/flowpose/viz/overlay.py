"""The overlay video, which shows the estimated skeletons on top of the original video.

`write_overlay` writes it as an MP4, optionally with panels of the optical flow beside it. It also
writes the plain video that the web page plays. `draw_moments` draws a few still frames for
notebooks.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache
from itertools import combinations, product, repeat
from typing import TYPE_CHECKING

import numpy as np
from jaxtyping import Float
from scipy.ndimage import gaussian_filter1d, maximum_filter1d, minimum_filter1d

from flowpose.arrays import Box, File, Pixels, Points2D, RgbImage, Size
from flowpose.frames.video.proxy import PROXY_SIDE_PX
from flowpose.frames.video.source import VideoSource
from flowpose.geometry.frames import (
    CropTransform,
    FramesHeader,
    VideoInfo,
    frame_interval,
    is_in_image,
)
from flowpose.geometry.interpolation import resample_cubic, resample_linear
from flowpose.geometry.skeletons import FLOW_BONES, HEAD, HIPS, METRO_14, NECK, WITH_FEET
from flowpose.geometry.vectors import mask_points, normalize, person_height
from flowpose.people.person import Person
from flowpose.viz.encoding import compute_slowdown, create_video
from flowpose.viz.palette import COLOURS, SIDE_COLOURS, WHITE, draw_label, draw_lines, encode_png
from flowpose.viz.text_labels import Boxes, Label, LabelLayout

if TYPE_CHECKING:
    from flowpose.viz.evaluation import Evaluation
    from flowpose.viz.flow_panels import FlowPanels

# The longer side of the overlay, of the video in a page, and of a frame in a notebook.
_OVERLAY_SIDE_PX, _PAGE_SIDE_PX, _MOMENT_SIDE_PX = 1920, PROXY_SIDE_PX, 480
_N_MOMENTS = 3
# The font size relative to the longer side of the image, and its minimum in pixels.
_TEXT_OF_IMAGE, _MIN_TEXT_PX = 1 / 80, 11
# The font size of an angle's label stays between these fractions of the person's height.
_TEXT_OF_PERSON = 1 / 24, 1 / 16
# The x and y distance from a joint to the centre of its angle's label, in font sizes. x is larger
# because a label is wider than it is high.
_LABEL_DISTANCE = np.array([7, 4])
# A label's path is smoothed with a Gaussian of this width, so that it stays readable in motion.
_LABEL_SIGMA_S = 0.25
# No label covers a place that a foot passes in a window of this length. It spans a stride, so that
# a label need not dodge the foot in every step.
_STRIDE_S = 1
# The radius of an angle's arc in font sizes, and the number of points on the arc.
_ARC_RADIUS, _N_ARC_POINTS = 1.8, 8
_LEGEND = {"truth": "ground truth", "before": "initial estimate"}
# Frames are skipped as long as the playback keeps this rate, which looks fluid.
_MIN_PLAYBACK_HZ = 24
# The width of the lines, relative to the size of the person.
_LINE_WIDTH_FRACTION = 1 / 120

# Each foot is a triangle.
_FEET = zip(*map(WITH_FEET.sides, ("ankle", "heel", "toe")), strict=True)
BONES = np.array([HIPS, *FLOW_BONES, *(bone for foot in _FEET for bone in combinations(foot, 2))])
# The joints whose flexion is shown, each with its proximal and its distal neighbour.
_FLEXIONS = {"hip": ("shoulder", "knee"), "knee": ("hip", "ankle"), "elbow": ("shoulder", "wrist")}


def list_bones(person: Person) -> list[tuple[int, int, str]]:
    """List the bones to draw for a person, with their colours.

    Args:
        person: The person's pose. The bones of the feet are included only if it has foot joints.

    Returns:
        For each bone, the indices of its two joints, and the "#RRGGBB" colour of its body side.
    """
    # The names of the joints begin with "r_" or "l_".
    sides = [{"r_": "right", "l_": "left"}.get(joint[:2], "") for joint in person.joints]
    bones = BONES[BONES.max(1) < len(sides)].tolist()
    return [(a, b, SIDE_COLOURS[sides[a] if sides[a] == sides[b] else ""]) for a, b in bones]


def choose_overlay_frames(header: FramesHeader) -> range:
    """Choose which frames of the original video appear in the output video with the skeletons.

    The range runs from the first processed frame to the last. To save time, it skips frames as long
    as the output still plays at 24 frames per second or more. For example, a video of 60 Hz gets a
    step of 2, and one of 30 Hz a step of 1.

    Args:
        header: The frame numbers of the processed frames, and the video's frame rate.

    Returns:
        The frame numbers in the video.
    """
    fps = header.video.fps
    step = max(1, int(fps / compute_slowdown(fps) / _MIN_PLAYBACK_HZ))
    return range(int(header.index[0]), int(header.index[-1]) + 1, step)


def format_label(number: int, person: Person) -> str:
    """Return the text that labels a person in the video, such as "2" or "2?".

    Args:
        number: The person's number in the video, from 1.
        person: The person's pose. The question mark is added if the track is "unsure", which means
            that it may be an animal or an object.
    """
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
    """Write an MP4 copy of a video with the people's skeletons drawn on top.

    Only visible joints are drawn. In each frame, the person with the lowest ID number is also
    labelled with their joint angles. A video with a high frame rate is written in slow motion.

    Args:
        path: The video file to create or replace.
        video: The reader of the original video.
        people: The people to draw, by their ID numbers. Each may cover a different range of frames.
        header: The frame numbers and timestamps of the part of the video to write. This part must
            include the frames of all people.
        title: The title for the file's metadata.
        flows: Colour-coded flow panels to show beside or below the video, if any.
        evaluation: If given, the ground-truth skeleton and the initial estimate are drawn, too.
        is_plain: Whether to write a low-resolution video without skeletons and labels. flowpose's
            HTML viewer plays such a video, and draws the skeletons itself. It has exactly the
            frames of `header`, so that each picture has its own pose and angles.

    Returns:
        The layout of the output image: a rectangle (left, top, width, height) in pixels for the
        video, followed by one for each flow panel.

    Raises:
        InputError: The video is missing, or is not the one that the poses were estimated from.
    """
    info = header.video
    slowdown = compute_slowdown(header.fps if is_plain else info.fps)
    frames = header.index.tolist() if is_plain else choose_overlay_frames(header)
    time = np.interp(frames, header.index, header.time)
    step = frames[-1] - frames[-2] if len(frames) > 1 else 1
    # When each frame begins, and when the last one ends.
    playback_time = slowdown * (np.append(time, time[-1] + step / info.fps) - time[0])
    rate = len(time) / playback_time[-1]

    size = _choose_size(info, _PAGE_SIDE_PX if is_plain else _OVERLAY_SIDE_PX)
    images, boxes = video.read_images(info, frames, size), [(0, 0, *size)]
    panels: Iterator[list[RgbImage]] = repeat([])
    if flows:
        boxes += flows.arrange(size)
        panels = flows.colour(frames, boxes[1][2:])
    titles = flows.titles if flows and not is_plain else []
    painter = _PeoplePainter({} if is_plain else people, frames, size, evaluation)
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
            painter.draw(views[0], t)
            for view, name in zip(views[1:], titles, strict=False):
                draw_label(view, name, (0, 0), painter.text_px)
            add_frame(canvas, playback_time[t], playback_time[t + 1])
    return boxes


def draw_moments(video: VideoSource, people: Mapping[int, Person], header: FramesHeader) -> bytes:
    """Draw up to three frames of a video with the people's skeletons, side by side in one PNG.

    The frames are spread evenly over the time in which there are people. Notebooks show this image
    as the preview of a result.

    Args:
        video: The reader of the original video.
        people: The people to draw, by their numbers.
        header: The metadata of the processed frames. If `people` is empty, the three frames are
            chosen among all processed frames.

    Returns:
        The content of the PNG file.

    Raises:
        InputError: The video is missing, or is not the one that the poses were estimated from.
    """
    size = _choose_size(header.video, _MOMENT_SIDE_PX)
    images: list[RgbImage] = []
    used = sorted({frame for person in people.values() for frame in person.frames} or header.index)
    for part in np.array_split(used, min(_N_MOMENTS, len(used))):
        frames = range(middle := int(part[len(part) // 2]), middle + 1)
        images += video.read_images(header.video, frames, size)
        _PeoplePainter(people, frames, size).draw(images[-1], 0)
    return encode_png(np.hstack(images))


class Skeletons:
    """One person's 2D joints, prepared for drawing on top of a video.

    The joints are interpolated to the frames of the output video, and scaled to its image size.

    Args:
        person: The person's estimated pose over time.
        frames: The frames that the output video shows, as frame numbers of the original video.
        size: The width and height in pixels at which the video is drawn.
        evaluation: The ground truth to draw beside the pose, or None.

    Attributes:
        rows: The range of indices into `frames` from the person's first appearance to their last.
            Its length is n.
        time: The timestamps of these n frames, s.
        joints: The person's final 2D joints in pixels of the drawn image, shape (n, J, 2).
        visible: The mask of the joints to draw, shape (n, J).
        thin: Further skeletons that are drawn with thin lines, each of shape (n, 14, 2): "truth"
            for the ground truth, and "before" for the initial estimate. Either may be absent.
    """

    def __init__(
        self, person: Person, frames: Sequence[int], size: Size, evaluation: "Evaluation | None"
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
        self.joints = convert(person.joints_2d)
        self.time = np.interp(frames, header.index, header.time)
        visible = resample_linear(person.seen.astype(float), header.time, self.time) >= 0.5
        self.visible = visible & is_in_image(self.joints, size)


class _PeoplePainter:
    """Draws the people's skeletons, ID numbers and joint angles onto the frames of a video."""

    def __init__(
        self,
        people: Mapping[int, Person],
        frames: Sequence[int],
        size: Size,
        evaluation: "Evaluation | None" = None,
    ) -> None:
        self.text_px = max(_MIN_TEXT_PX, round(_TEXT_OF_IMAGE * max(size)))
        self._people, self._layout = people, LabelLayout()
        self._skeletons = {n: Skeletons(people[n], frames, size, evaluation) for n in people}
        self._get_angles = lru_cache(maxsize=1)(
            lambda number: _AnglePainter(people[number], self._skeletons[number], self.text_px)
        )
        self._present: list[list[int]] = [[] for _ in frames]
        for number in sorted(people, reverse=True):
            for t in self._skeletons[number].rows:
                self._present[t].append(number)

    def draw(self, image: RgbImage, t: int) -> None:
        """Draw the skeletons and labels of all people onto one frame of the output video.

        Joint angles are drawn for only one person: the one with the lowest ID number in this frame.
        That person's skeleton is drawn on top of the others.

        Args:
            image: The RGB frame, which is modified in place.
            t: The index of the frame in the output video.
        """
        labels: list[Label] = []
        feet = None
        for number in self._present[t]:
            person, own = self._people[number], self._skeletons[number]
            row = t - own.rows.start
            joints, visible = own.joints[row], own.visible[row]
            if number == self._present[t][-1]:
                labels += self._get_angles(number).draw_arcs(image, row)
                feet = self._get_angles(number).locate_feet(row)
            if visible.any():
                _draw_skeleton(image, mask_points(joints, visible), list_bones(person))
            if visible.any() and (len(self._people) > 1 or not person.sure):
                centre = np.nan_to_num(joints[HEAD]) - (0, 2 * self.text_px)
                labels.append(Label(format_label(number, person), centre, self.text_px))
            for line, series in enumerate(own.thin if "truth" in own.thin else ()):
                thin, colour = own.thin[series][row], COLOURS[series]
                draw_lines(image, thin[[HIPS, *FLOW_BONES]], colour, self.text_px / 11)
                draw_lines(image, thin[:, None], colour, self.text_px / 3)
                centre = np.array([0.0, len(image) - 2 * self.text_px * line])
                labels.insert(0, Label(_LEGEND[series], centre, self.text_px, colour))
        self._layout.draw(image, labels, avoid=feet)


class _AnglePainter:
    """Draws one person's hip, knee and elbow flexion angles onto the overlay's frames.

    Each angle gets an arc at its joint, and a label with its value beside the body.
    """

    def __init__(self, person: Person, skeletons: Skeletons, text_px: int) -> None:
        self._time, self._skeletons = person.time, skeletons
        self._flexion = person.compute_angles(person.joints_camera)["flexion"]
        self._uncertain = person.find_uncertain_angles()["flexion"]
        limits = np.nan_to_num(person_height(skeletons.joints)) * np.array(_TEXT_OF_PERSON)
        self._text_px = max(_MIN_TEXT_PX, round(np.clip(text_px, *limits)))

        sigma = _LABEL_SIGMA_S / frame_interval(skeletons.time)
        self._steady = gaussian_filter1d(np.nan_to_num(skeletons.joints), sigma, axis=0)
        # In a view from the side, two joints can be in one place. So the labels of the right and
        # the left joints are on opposite sides of the trunk, and keep them if the person turns.
        trunk = self._steady[:, NECK] - self._steady[:, HIPS].mean(1)
        across = np.nan_to_num(normalize(trunk[:, ::-1] * (1, -1)))
        right, left = self._steady[:, HIPS].swapaxes(0, 1)
        sign = np.copysign(1, np.vdot(right - left, across))
        self._to_right = sign * across * _LABEL_DISTANCE * self._text_px

        # Each side's ankle, heel and toe, shape (T, 2, 3, 2). A pose may have only the ankles.
        feet = [WITH_FEET.sides(part) for part in ("ankle", "heel", "toe")]
        feet = [pair for pair in feet if max(pair) < skeletons.joints.shape[1]]
        points = mask_points(skeletons.joints, skeletons.visible)[:, np.transpose(feet)]
        window = max(1, round(_STRIDE_S / frame_interval(skeletons.time)))
        low = minimum_filter1d(np.nan_to_num(points, nan=np.inf).min(2), window, axis=0)
        high = maximum_filter1d(np.nan_to_num(points, nan=-np.inf).max(2), window, axis=0)
        self._feet = np.dstack([low - self._text_px / 2, high + self._text_px / 2])

    def locate_feet(self, row: int) -> Boxes:
        """Return a box around the places that each visible foot passes in about one stride."""
        return self._feet[row, np.isfinite(self._feet[row]).all(1)].round()

    def draw_arcs(self, image: RgbImage, row: int) -> list[Label]:
        """Draw arcs for a person's hip, knee and elbow flexion in one frame, and return labels.

        Args:
            image: The RGB frame, which is modified in place.
            row: Which frame of the output video to draw, where 0 is the first frame in which this
                person appears.

        Returns:
            Labels such as "knee 45°", which the caller places and draws. An angle with a large
            expected error gets a question mark.
        """
        own, text_px, labels = self._skeletons, self._text_px, []
        t = np.abs(self._time - own.time[row]).argmin()
        joints = mask_points(own.joints[row], own.visible[row])
        for (name, ends), (side, sign) in product(_FLEXIONS.items(), (("right", 1), ("left", -1))):
            start, end, joint = (WITH_FEET.index[f"{side[0]}_{part}"] for part in (*ends, name))
            if own.visible[row, joint] and np.isfinite(angle := self._flexion[t, joint]):
                colour = SIDE_COLOURS[side]
                _draw_arc(image, joints[[start, joint, end]], _ARC_RADIUS * text_px, colour)
                text = f"{name} {round(angle)}°{'?' if self._uncertain[t, joint] else ''}"
                centre = self._steady[row, joint] + sign * self._to_right[row]
                labels.append(Label(text, centre, text_px, colour, joints[joint], f"{name} 100°?"))
        return labels


def _draw_arc(image: RgbImage, joints: Pixels, radius: float, colour: str) -> None:
    """Draw an arc that marks the flexion angle at the middle one of three 2D joints.

    As on a goniometer, a line extends the first bone, and the arc runs from that line to the second
    bone. Nothing is drawn if a joint is NaN.
    """
    x, y = np.diff(joints, axis=0).T
    first, last = np.unwrap(np.arctan2(y, x))
    directions = np.linspace(first, last, _N_ARC_POINTS)
    arc = joints[1] + radius * np.column_stack([np.cos(directions), np.sin(directions)])
    lines = np.stack([np.vstack([joints[1], arc[:-1]]), arc], axis=1)
    width = max(1, round(radius / 16))
    draw_lines(image, lines, WHITE, width + 2)
    draw_lines(image, lines, colour, width)


def _resample_joints(
    joints: Points2D, header: FramesHeader, frames: Sequence[int]
) -> Float[np.ndarray, "n J 2"]:
    """Return the 2D joints at the video frame numbers `frames`, by interpolation where necessary.

    `joints` has one pose for each frame that `header` lists, which may be only every n-th frame.
    """
    if np.isin(frames, header.index).all():
        return joints[np.searchsorted(header.index, frames)]
    return resample_cubic(joints, header.time, np.interp(frames, header.index, header.time))


def _choose_size(info: VideoInfo, max_side: int) -> Size:
    """Choose the width and height in pixels at which the overlay shows the video.

    Both are even, and the longer side is at most `max_side`.
    """
    scaled = CropTransform.from_video_size(info.size, None, None, max_side, info.aspect)
    width, height = scaled.size
    # H.264 needs even sides.
    return width - width % 2, height - height % 2


def _draw_skeleton(image: RgbImage, joints: Pixels, bones: list[tuple[int, int, str]]) -> None:
    """Draw a 2D skeleton onto an image in place, skipping joints that are NaN.

    Each entry of `bones` has the indices of two joints, and the colour of the line between them.
    """
    extent = np.nanmax(joints, 0) - np.nanmin(joints, 0)
    width = max(2, round(_LINE_WIDTH_FRACTION * extent.max()))
    # Without an outline, blue is hard to see on dark clothes.
    draw_lines(image, joints[[[a, b] for a, b, _ in bones]], WHITE, width + 2)
    for a, b, colour in bones:
        draw_lines(image, joints[None, [a, b]], colour, width)
    draw_lines(image, joints[:, None], WHITE, 2 * width)
