"""comparison.mp4: the poses on the video, the flows before and after, and the poses in 3D."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import islice
from pathlib import Path

import cv2
import matplotlib
import numpy as np
from jaxtyping import Float
from PIL import Image, ImageDraw, ImageFont

from flowpose.arrays import Flow, Frame, Joints2D, Joints3D, Marks, Progress, Size
from flowpose.errors import check
from flowpose.evaluation.metric import root_relative
from flowpose.flow.field_file import open_flows
from flowpose.flow.sampling import steady_flow
from flowpose.pictures.palette import (
    BLACK,
    COLOURS,
    WIDTHS,
    flow_colours,
    label,
    rgb,
    rim_of,
    wheel,
)
from flowpose.pose.pose_file import PARTS, Repairs, read_pose, read_repairs
from flowpose.pose.skeletons import FLOW_BONES, METRO_14
from flowpose.pose.truth_file import read_truth
from flowpose.video.decoding import open_video
from flowpose.video.encoding import create_video, slowdown
from flowpose.video.frames_file import FramesHeader, View, read_header

# The range of the video's longer side as it is shown, px, so that text and lines fit.
_SHORTEST, _LONGEST = 640, 1920
# Seconds per turn of the 3D view, and its angle above the ground.
_PERIOD_S, _RAISED = 8.0, np.deg2rad(15)
_FONT = Path(matplotlib.get_data_path(), "fonts", "ttf", "DejaVuSans.ttf")
_WHITE, _MARKED = (255, 255, 255), (230, 159, 0)
# OpenCV takes coordinates of 32 bits in units of 1 / 2^4 px. Points beyond _FAR px are not drawn.
_BITS, _FAR = 4, 1e6


@dataclass(frozen=True)
class Scene:
    """The poses "truth", "before" and "after", as far as they are known, in the frames used."""

    header: FramesHeader
    joints_2d: Mapping[str, Joints2D]  # px of the video
    joints_3d: Mapping[str, Joints3D]  # m from the middle of the hips
    remarks: tuple[str, ...]


def read_scene(poses: Sequence[Path | str], truth: Path | str) -> Scene:
    """Read pose_0.h5, the last pose_k.h5 if there is one, and truth.h5."""
    header, true = read_header(poses[0]), read_truth(truth)
    check(header.fps > 0, poses[0], "the video has no times, which the comparison needs")
    estimates = dict(zip(("before", "after"), map(read_pose, poses), strict=False))
    joints_2d, joints_3d = {"truth": true.metro_joints_2d()}, {"truth": true.joints_3d}
    for who, pose in estimates.items():
        joints_2d[who], joints_3d[who] = pose.joints_2d.astype(float), pose.joints_3d.astype(float)
    return Scene(
        header,
        {who: header.view.to_video(of) for who, of in joints_2d.items() if np.isfinite(of).any()},
        {who: root_relative(of) for who, of in joints_3d.items() if np.isfinite(of).any()},
        remarks_of(estimates["before"].estimated, read_repairs(poses[-1])),
    )


def remarks_of(estimated: Marks, repairs: Repairs | None) -> tuple[str, ...]:
    """What was interpolated, repaired or ignored in each frame."""
    remarks = [[] if known else ["no estimate: pose interpolated"] for known in estimated]
    if repairs is not None:
        for what, names, marked in (
            ("left and right keypoints repaired", list(PARTS), repairs.detections_exchanged),
            ("left and right of the pose repaired", list(PARTS), repairs.pose_exchanged),
            ("keypoints ignored", METRO_14.joints, repairs.masked),
        ):
            for t in np.flatnonzero(marked.any(1)):
                remarks[t].append(f"{what}: {', '.join(np.array(names)[marked[t]])}")
    return tuple("; ".join(of) for of in remarks)


def write_comparison(
    path: Path | str,
    video: Path | str,
    scene: Scene,
    flows: Sequence[Path | str],
    *,
    title: str,
    cycles: int,
    fps: float | None = None,
    threads: int = 1,
    progress: Progress = iter,
) -> None:
    """Write all frames of the video from the first to the last that is used.

    Raises:
        InputError: a file is missing or damaged, or the poses belong to another video.
    """
    index, info, view = scene.header.index, scene.header.video, scene.header.view
    frames = range(int(index[0]), int(index[-1]) + 1)
    time = np.interp(frames, index, scene.header.time)
    places = np.interp(frames, index, np.arange(len(index)))
    slower = slowdown(info.fps)
    played = slower * (np.append(time, time[-1] + 1 / info.fps) - time[0])
    canvas, remedy = Canvas(info.size, info.aspect), "is it another video than the poses are of?"
    radius = max((_radius(joints) for joints in scene.joints_3d.values()), default=1)
    with (
        open_flows(flows[0]) as before,
        open_flows(flows[-1]) as after,
        open_video(video, threads, fps) as source,
        create_video(path, canvas.size, info.fps / slower, title=title, threads=threads) as add,
    ):
        sizes = "{} x {} px, expected {} x {}".format(*source.size, *info.size)
        check(source.size == info.size, video, sizes, remedy)
        rim = rim_of(steady_flow(of[t], view, t) for of in (before, after) for t in range(len(of)))
        canvas.show_legend(scene, cycles, rim)
        pair = n = -1
        for n, (frame, image) in enumerate(progress(islice(source.pictures(frames), len(frames)))):
            if pair < (now := min(int(places[n]), len(index) - 2)):
                pair = now
                canvas.show_flows(
                    [steady_flow(of[pair], view, pair) for of in (before, after)], rim
                )
            canvas.write(canvas.head, f"{title}: {time[n]:.2f} s, frame {frame}")
            canvas.show_frame(image, scene, places[n])
            canvas.show_space(between(scene.joints_3d, places[n]), radius, time[n] - time[0])
            add(canvas.pixels, played[n], played[n + 1])
        check(n + 1 == len(frames), video, f"it ends before frame {frames[-1]}", remedy)


def _radius(joints: Joints3D) -> float:
    """How far joints are from the hips, m, but for a few outliers; at least 1."""
    return max(1.0, float(np.percentile(np.linalg.norm(np.nan_to_num(joints), axis=-1), 99)))


def between(poses: Mapping[str, np.ndarray], place: float) -> dict[str, Float[np.ndarray, "14 d"]]:
    """Poses at a place among the frames used: 1.5 is half way between frames 1 and 2."""
    first, second = math.floor(place), math.ceil(place)
    return {who: of[first] + place % 1 * (of[second] - of[first]) for who, of in poses.items()}


class Canvas:
    """A frame of the comparison: the video, with four square panels along its longer side.

    `head`, `picture`, `panels` and `foot` are views of `pixels`.
    """

    def __init__(self, video_size: Size, aspect: float = 1.0) -> None:
        self.view = View.of(video_size, None, None, _LONGEST, aspect)
        if (factor := math.ceil(_SHORTEST / max(self.view.size))) > 1:
            self.view = View.of(video_size, None, factor * self.view.size[0], aspect=aspect)
        width, height = self.view.size
        side = max(width, height) // 4
        self._font = ImageFont.truetype(_FONT, max(12, side // 16))
        self._line = line = round(1.5 * self._font.size)
        corners = [(n * side, height) if width > height else (width, n * side) for n in range(4)]
        right, bottom = max(width, corners[-1][0] + side), max(height, corners[-1][1] + side)
        # H.264 needs even sides.
        self.size = right + right % 2, bottom + bottom % 2 + 2 * line
        self.pixels = np.full((self.size[1], self.size[0], 3), 255, np.uint8)
        self.head, body, self.foot = np.split(self.pixels, [line, -line])
        self.picture = body[:height, :width]
        self.panels = [body[y + line : y + side, x + 4 : x + side] for x, y in corners]
        for (x, y), name in zip(
            corners, ("Flow before", "Flow after", "3D, turning"), strict=False
        ):
            self.write(body[y:, x : x + side], name)

    def write(self, part: np.ndarray, text: str, ink: str = BLACK, paper: tuple = _WHITE) -> None:
        """Replace the first line of a part with a text, which is squeezed if it is too long."""
        width, margin = part.shape[1], 4
        needed = max(width, round(self._font.getlength(text)) + 2 * margin)
        image = Image.new("RGB", (needed, self._line), paper)
        ImageDraw.Draw(image).text((margin, self._line / 2), text, ink, self._font, anchor="lm")
        part[: self._line] = image.resize((width, self._line))

    def show_legend(self, scene: Scene, cycles: int, rim: float) -> None:
        """Name the colours of the poses, and draw the colour wheel with the speed at its rim."""
        lines = {f"▬ {label(who, cycles)}": COLOURS[who] for who in scene.joints_2d}
        speed = f"rim: {rim:.3g} px in {np.median(np.diff(scene.header.time)):.2g} s"
        rest = self.panels[3]
        for text, colour in (lines | {"left joints are hollow": BLACK, speed: BLACK}).items():
            self.write(rest, text, colour)
            rest = rest[self._line :]
        rest[:, : len(rest)] = wheel(len(rest))

    def show_flows(self, flows: Sequence[Flow], rim: float) -> None:
        """Draw the flows before and after, which stay until they are replaced."""
        for panel, flow in zip(self.panels, flows, strict=False):
            scale = min(np.divide(panel.shape[:2], flow.shape[:2]))
            height, width = (max(1, int(scale * side)) for side in flow.shape[:2])
            panel[:height, :width] = cv2.resize(flow_colours(flow, rim), (width, height))

    def show_frame(self, image: Frame, scene: Scene, place: float) -> None:
        """Draw a frame with its poses, a box around the part that is used, and the remark."""
        self.picture[...] = self.view.cut(image)
        nearest, scale = int(place + 0.5), self._font.size / 9
        x, y, width, height = scene.header.view.at(nearest).crop
        if (width, height) != scene.header.video.size:
            corners = self.view.to_frame(np.array([[x, y], [x + width, y + height]]) - 0.5)
            first, last = corners.round().astype(int).tolist()
            cv2.rectangle(self.picture, first, last, rgb(BLACK), 3 * int(scale))
            cv2.rectangle(self.picture, first, last, _WHITE, int(scale))
        poses = {who: self.view.to_frame(of) for who, of in between(scene.joints_2d, place).items()}
        draw_skeletons(self.picture, poses, scale)
        remark, step = scene.remarks[nearest], int(np.median(np.diff(scene.header.index)))
        used = f"one frame in {step} is used, poses in between are interpolated" if step > 1 else ""
        self.write(self.foot, remark or used, paper=_MARKED if remark else _WHITE)

    def show_space(self, poses: Mapping[str, np.ndarray], radius: float, time: float) -> None:
        """Draw 3D poses of a radius, m, from a viewpoint that starts at the camera and turns."""
        panel = self.panels[2]
        panel[...] = 255
        if not poses:
            self.write(panel, "not known")
        angle = 2 * np.pi * time / _PERIOD_S
        sin, cos, tilt = np.sin(angle), np.cos(angle), np.sin(_RAISED)
        # The directions in space that point right and down in the panel.
        axes = np.array([[cos, 0, sin], [tilt * sin, np.cos(_RAISED), -tilt * cos]])
        middle, px_per_m = np.array(panel.shape[1::-1]) / 2, 0.48 * len(panel) / radius
        seen = {who: middle + px_per_m * of @ axes.T for who, of in poses.items()}
        draw_skeletons(panel, seen, self._font.size / 18)


def draw_skeletons(picture: np.ndarray, poses: Mapping[str, np.ndarray], scale: float) -> None:
    """Draw METRO_14 joints, px, with lines of `scale` times their WIDTHS; NaN: unknown."""
    # All white outlines first, so that they hide no colours.
    strokes: list[tuple[str, tuple, float]] = [(who, _WHITE, WIDTHS[who] + 1.5) for who in poses]
    strokes += [(who, rgb(COLOURS[who]), WIDTHS[who]) for who in poses]
    for who, colour, relative in strokes:
        width = max(1, round(scale * relative))
        known = np.flatnonzero((np.abs(poses[who]) < _FAR).all(-1)).tolist()
        points = {j: (poses[who][j] * 2**_BITS).round().astype(int).tolist() for j in known}
        for a, b in FLOW_BONES:
            if a in points and b in points:
                cv2.line(picture, points[a], points[b], colour, width, cv2.LINE_AA, _BITS)
        radius = round((width / 2 + 1) * 2**_BITS)
        for joint, point in points.items():
            cv2.circle(picture, point, radius, colour, cv2.FILLED, cv2.LINE_AA, _BITS)
            if METRO_14.joints[joint].startswith("l_"):
                cv2.circle(picture, point, radius // 2, _WHITE, cv2.FILLED, cv2.LINE_AA, _BITS)
