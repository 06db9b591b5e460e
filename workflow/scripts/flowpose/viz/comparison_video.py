"""comparison.mp4: the poses on the video, the flows before and after, and the poses in 3D."""

import math
from collections.abc import Mapping, Sequence
from pathlib import Path

import cv2
import matplotlib
import numpy as np
from jaxtyping import Float
from PIL import Image, ImageDraw, ImageFont

from flowpose.arrays import File, Flow, RgbImage, Size
from flowpose.geometry.frames import CropTransform
from flowpose.geometry.sampling import compensate_crop_motion
from flowpose.geometry.skeletons import FLOW_BONES, LIMBS
from flowpose.geometry.vectors import norm
from flowpose.io.flow_file import open_flows
from flowpose.io.video.encoding import VideoSource, compute_slowdown, create_video
from flowpose.viz import palette
from flowpose.viz.palette import BLACK, COLOURS, ORANGE, WHITE, WIDTHS, draw_lines
from flowpose.viz.scene import Scene

# The range of the video's longer side as it is shown, px, so that text and lines fit.
_SHORTEST, _LONGEST = 640, 1920
# Seconds per turn of the 3D view, and its angle above the ground.
_PERIOD_S, _RAISED = 8.0, np.deg2rad(15)
_FONT = Path(matplotlib.get_data_path(), "fonts", "ttf", "DejaVuSans.ttf")


def write_comparison_video(
    path: File, video: VideoSource, scene: Scene, flows: Sequence, title: str, cycles: int
) -> None:
    """Write all frames from the first to the last that is used, with the flows of two files."""
    index, info, view = scene.header.index, scene.header.video, scene.header.view
    frames = range(int(index[0]), int(index[-1]) + 1)
    time = np.interp(frames, index, scene.header.time)
    places = np.interp(frames, index, np.arange(len(index)))
    slower = compute_slowdown(info.fps)
    played = slower * (np.append(time, time[-1] + 1 / info.fps) - time[0])
    canvas, rate = Canvas(info.size, info.aspect), info.fps / slower
    poses = {who: canvas.view.to_frame(view.to_video(of)) for who, of in scene.joints_2d.items()}
    # How far joints are from the hips, m, but for a few outliers.
    radius = max(1, np.nanpercentile([*map(norm, scene.joints_3d.values())], 99))
    writing = create_video(path, canvas.size, rate, title=title, threads=video.threads)
    with open_flows(flows[0]) as before, open_flows(flows[-1]) as after, writing as add:
        rim = palette.rim_of(
            compensate_crop_motion(of[t], view, t) for of in (before, after) for t in range(len(of))
        )
        canvas.show_legend(scene, cycles, rim)
        pairs = np.minimum(places, len(index) - 2).astype(int).tolist()
        for n, image in enumerate(video.read_images(info, frames, canvas.view.size)):
            if (t := pairs[n]) != pairs[n - 1] or n == 0:
                canvas.show_flows(
                    [compensate_crop_motion(of[t], view, t) for of in (before, after)], rim
                )
            canvas.write(canvas.head, f"{title}: {time[n]:.2f} s, frame {frames[n]}")
            canvas.show_frame(image, between(poses, places[n]), scene, int(places[n] + 0.5))
            canvas.show_space(between(scene.joints_3d, places[n]), radius, time[n] - time[0])
            add(canvas.pixels, played[n], played[n + 1])


def between(poses: Mapping[str, np.ndarray], place: float) -> dict[str, Float[np.ndarray, "14 d"]]:
    """Poses at a place among the frames used: 1.5 is half way between frames 1 and 2."""
    first, second = math.floor(place), math.ceil(place)
    return {who: of[first] + place % 1 * (of[second] - of[first]) for who, of in poses.items()}


class Canvas:
    """A frame of the comparison: the video, with four square panels along its longer side.

    `head`, `picture`, `panels` and `foot` are views of `pixels`.
    """

    def __init__(self, video_size: Size, aspect: float = 1.0) -> None:
        self.view = CropTransform.from_video_size(video_size, None, None, _LONGEST, aspect)
        if (factor := math.ceil(_SHORTEST / max(self.view.size))) > 1:
            self.view = CropTransform.from_video_size(
                video_size, None, factor * self.view.size[0], aspect=aspect
            )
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
        names = "Flow before", "Flow after", "3D, turning", ""
        for (x, y), name in zip(corners, names, strict=True):
            self.write(body[y:, x : x + side], name)

    def write(self, part: np.ndarray, text: str, ink: str = BLACK, paper: str = WHITE) -> None:
        """Replace the first line of a part with a text, which is squeezed if it is too long."""
        width, margin = part.shape[1], 4
        needed = max(width, round(self._font.getlength(text)) + 2 * margin)
        image = Image.new("RGB", (needed, self._line), paper)
        ImageDraw.Draw(image).text((margin, self._line / 2), text, ink, self._font, anchor="lm")
        part[: self._line] = image.resize((width, self._line))

    def show_legend(self, scene: Scene, cycles: int, rim: float) -> None:
        """Name the colours of the poses, and draw the colour wheel with the speed at its rim."""
        lines = {f"▬ {palette.label(who, cycles)}": COLOURS[who] for who in scene.joints_2d}
        speed = f"rim: {rim:.3g} px in {np.median(np.diff(scene.header.time)):.2g} s"
        rest = self.panels[3]
        for text, colour in (lines | {"left joints are hollow": BLACK, speed: BLACK}).items():
            self.write(rest, text, colour)
            rest = rest[self._line :]
        rest[:, : len(rest)] = palette.wheel(len(rest))

    def show_flows(self, flows: Sequence[Flow], rim: float) -> None:
        """Draw the flows before and after, which stay until they are replaced."""
        for panel, flow in zip(self.panels, flows, strict=False):
            scale = min(np.divide(panel.shape[:2], flow.shape[:2]))
            height, width = (max(1, int(scale * side)) for side in flow.shape[:2])
            small = cv2.resize(flow, (width, height)) if scale < 1 else flow
            panel[:height, :width] = cv2.resize(palette.wheel_colours(small / rim), (width, height))

    def show_frame(self, image: RgbImage, poses: Mapping, scene: Scene, nearest: int) -> None:
        """Draw a frame with its poses, a box around the part that is used, and the remark."""
        self.picture[...] = image
        scale = self._font.size / 9
        x, y, width, height = scene.header.view.at(nearest).crop
        if (width, height) != scene.header.video.size:
            corners = self.view.to_frame(np.array([[x, y], [x + width, y + height]]) - 0.5)
            first, last = corners.round().astype(int).tolist()
            cv2.rectangle(self.picture, first, last, palette.rgb(BLACK), 3 * int(scale))
            cv2.rectangle(self.picture, first, last, palette.rgb(WHITE), int(scale))
        draw_skeletons(self.picture, poses, scale)
        remark, step = scene.remarks[nearest], int(np.median(np.diff(scene.header.index)))
        used = f"one frame in {step} is used, poses in between are interpolated" if step > 1 else ""
        self.write(self.foot, remark or used, paper=ORANGE if remark else WHITE)

    def show_space(self, poses: Mapping[str, np.ndarray], radius: float, time: float) -> None:
        """Draw 3D poses of a radius, m, from a viewpoint that starts at the camera and turns."""
        panel = self.panels[2]
        panel[...] = 255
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
    strokes = [(who, WHITE, scale * (WIDTHS[who] + 1.5)) for who in poses]
    for who, colour, width in strokes + [(who, COLOURS[who], scale * WIDTHS[who]) for who in poses]:
        draw_lines(picture, poses[who][np.array(FLOW_BONES)], colour, width)
        draw_lines(picture, poses[who][:, None], colour, width + 2)
        draw_lines(picture, poses[who][LIMBS[..., 1].ravel(), None], WHITE, width / 2)
