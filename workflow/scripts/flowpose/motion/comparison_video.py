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
from flowpose.storage.flow_file import open_flows
from flowpose.video.encoding import compute_slowdown, create_video
from flowpose.video.source import VideoSource
from flowpose.viz import palette
from flowpose.viz.palette import BLACK, COLOURS, LINE_WIDTHS, ORANGE, WHITE, draw_lines
from flowpose.viz.scene import Scene

# The video is scaled so that its longer side is in this range, where text and lines fit.
_MIN_SIDE_PX = 640
_MAX_SIDE_PX = 1920
# The camera of the 3D view orbits the person once in this time.
_ORBIT_PERIOD_S = 8.0
# It looks down a little, which makes depth easier to see.
_ORBIT_ELEVATION_RAD = np.deg2rad(15)
# Matplotlib ships this font, so it is the same on every machine.
_FONT = Path(matplotlib.get_data_path(), "fonts", "ttf", "DejaVuSans.ttf")


def write_comparison_video(
    path: File, video: VideoSource, scene: Scene, flows: Sequence, title: str, cycles: int
) -> None:
    """Write comparison.mp4, with all frames of the video from the first to the last one used.

    Args:
        path: The file to write.
        video: The original video.
        scene: The poses, which are interpolated between the frames that were used.
        flows: The flow_k.h5 of the cycles. The first and the last are shown.
        title: The text above the video.
        cycles: The number of cycles that the method has run, for the legend.

    Raises:
        InputError: The video is missing, or is not the one that the poses were estimated from.
    """
    header = scene.header
    info = header.video
    frames = range(int(header.index[0]), int(header.index[-1]) + 1)
    time = np.interp(frames, header.index, header.time)
    # Where each frame of the video lies among the frames that were used, and in which pair.
    positions = np.interp(frames, header.index, np.arange(len(header.index)))
    pairs = np.minimum(positions, len(header.index) - 2).astype(int).tolist()
    slowdown = compute_slowdown(info.fps)
    # When each frame begins, and when the last one ends.
    playback_time = slowdown * (np.append(time, time[-1] + 1 / info.fps) - time[0])
    rate = info.fps / slowdown

    canvas = _Canvas(info.size, info.aspect)
    poses_2d = {
        series: canvas.view.to_frame(header.crop.to_video(joints))
        for series, joints in scene.joints_2d.items()
    }
    # The 3D view has room for all joints except a few outliers.
    radius_m = max(1, np.nanpercentile([*map(norm, scene.joints_3d.values())], 99))
    with (
        open_flows(flows[0]) as before,
        open_flows(flows[-1]) as after,
        create_video(path, canvas.size, rate, title=title, threads=video.threads) as add_frame,
    ):
        max_magnitude = palette.estimate_max_magnitude(
            compensate_crop_motion(stream[t], header.crop, t)
            for stream in (before, after)
            for t in range(len(stream))
        )
        canvas.draw_legend(scene, cycles, max_magnitude)
        for n, image in enumerate(video.read_images(info, frames, canvas.view.size)):
            t = pairs[n]
            if n == 0 or t != pairs[n - 1]:
                canvas.draw_flows(
                    [
                        compensate_crop_motion(stream[t], header.crop, t)
                        for stream in (before, after)
                    ],
                    max_magnitude,
                )
            canvas.draw_text(canvas.header, f"{title}: {time[n]:.2f} s, frame {frames[n]}")
            nearest_frame = int(positions[n] + 0.5)
            joints_2d = _interpolate_poses(poses_2d, positions[n])
            canvas.draw_frame(image, joints_2d, scene, nearest_frame)
            joints_3d = _interpolate_poses(scene.joints_3d, positions[n])
            canvas.draw_3d_view(joints_3d, radius_m, time[n] - time[0])
            add_frame(canvas.pixels, playback_time[n], playback_time[n + 1])


def _interpolate_poses(
    poses: Mapping[str, np.ndarray], position: float
) -> dict[str, Float[np.ndarray, "14 d"]]:
    """Interpolate each series linearly: the position 1.5 is halfway between frames 1 and 2."""
    first, second = math.floor(position), math.ceil(position)
    fraction = position % 1
    return {
        series: joints[first] + fraction * (joints[second] - joints[first])
        for series, joints in poses.items()
    }


class _Canvas:
    """A frame of the comparison: the video, with four square panels along its longer side.

    Args:
        video_size: The width and height of the video, px.
        aspect: The ratio of the width of its pixels to their height.

    Attributes:
        view: The transform from the video to `image`.
        size: The width and height of the whole frame, px.
        pixels: The whole frame. The following attributes are NumPy views of it.
        header: The line of text at the top.
        image: The area of the video.
        panels: The areas of the flow before, the flow after, the 3D view and the legend.
        footer: The line of text at the bottom.
    """

    def __init__(self, video_size: Size, aspect: float = 1.0) -> None:
        self.view = CropTransform.from_video_size(video_size, None, None, _MAX_SIDE_PX, aspect)
        zoom = math.ceil(_MIN_SIDE_PX / max(self.view.size))
        if zoom > 1:
            zoomed_width = zoom * self.view.size[0]
            self.view = CropTransform.from_video_size(video_size, None, zoomed_width, aspect=aspect)
        width, height = self.view.size
        side = max(width, height) // 4
        self._font = ImageFont.truetype(_FONT, max(12, side // 16))
        self._line_height = line_height = round(1.5 * self._font.size)

        # The panels are below a wide video, and to the right of a tall one.
        corners = [(n * side, height) if width > height else (width, n * side) for n in range(4)]
        right = max(width, corners[-1][0] + side)
        bottom = max(height, corners[-1][1] + side)
        # H.264 needs even sides.
        self.size = right + right % 2, bottom + bottom % 2 + 2 * line_height
        self.pixels = np.full((self.size[1], self.size[0], 3), 255, np.uint8)
        self.header, body, self.footer = np.split(self.pixels, [line_height, -line_height])
        self.image = body[:height, :width]
        self.panels = [body[y + line_height : y + side, x + 4 : x + side] for x, y in corners]
        titles = "Flow before", "Flow after", "3D, turning", ""
        for (x, y), title in zip(corners, titles, strict=True):
            self.draw_text(body[y:, x : x + side], title)

    def draw_text(
        self, area: np.ndarray, text: str, colour: str = BLACK, background: str = WHITE
    ) -> None:
        """Replace the first line of an area with a text, which is squeezed if it is too long."""
        margin = 4
        width = area.shape[1]
        text_width = max(width, round(self._font.getlength(text)) + 2 * margin)
        line = Image.new("RGB", (text_width, self._line_height), background)
        start = margin, self._line_height / 2
        ImageDraw.Draw(line).text(start, text, colour, self._font, anchor="lm")
        area[: self._line_height] = line.resize((width, self._line_height))

    def draw_legend(self, scene: Scene, cycles: int, max_magnitude: float) -> None:
        """Name the colours of the poses, and draw the colour wheel with its scale."""
        lines = {
            f"▬ {palette.format_series(series, cycles)}": COLOURS[series]
            for series in scene.joints_2d
        }
        lines["left joints are hollow"] = BLACK
        time_step = np.median(np.diff(scene.header.time))
        lines[f"rim: {max_magnitude:.3g} px in {time_step:.2g} s"] = BLACK
        free_area = self.panels[3]
        for text, colour in lines.items():
            self.draw_text(free_area, text, colour)
            free_area = free_area[self._line_height :]
        side = len(free_area)
        free_area[:, :side] = palette.render_colour_wheel(side)

    def draw_flows(self, flows: Sequence[Flow], max_magnitude: float) -> None:
        """Draw the flows before and after, which stay until they are replaced."""
        for panel, flow in zip(self.panels, flows, strict=False):
            scale = min(np.divide(panel.shape[:2], flow.shape[:2]))
            height, width = (max(1, int(scale * side)) for side in flow.shape[:2])
            # Colouring is slow, so it is done at the smaller of the two sizes.
            small_flow = cv2.resize(flow, (width, height)) if scale < 1 else flow
            colours = palette.flow_to_rgb(small_flow / max_magnitude)
            panel[:height, :width] = cv2.resize(colours, (width, height))

    def draw_frame(self, image: RgbImage, poses: Mapping, scene: Scene, nearest_frame: int) -> None:
        """Draw an image with its poses, and the crop and the remark of the nearest frame used."""
        self.image[...] = image
        line_scale = self._font.size / 9
        x, y, width, height = scene.header.crop.at(nearest_frame).box
        if (width, height) != scene.header.video.size:
            corners = self.view.to_frame(np.array([[x, y], [x + width, y + height]]) - 0.5)
            top_left, bottom_right = corners.round().astype(int).tolist()
            for colour, thickness in ((BLACK, 3 * int(line_scale)), (WHITE, int(line_scale))):
                cv2.rectangle(self.image, top_left, bottom_right, palette.to_rgb(colour), thickness)
        _draw_skeletons(self.image, poses, line_scale)

        if remark := scene.remarks[nearest_frame]:
            self.draw_text(self.footer, remark, background=ORANGE)
        else:
            step = int(np.median(np.diff(scene.header.index)))
            note = f"one frame in {step} is used, poses in between are interpolated"
            self.draw_text(self.footer, note if step > 1 else "")

    def draw_3d_view(self, poses: Mapping[str, np.ndarray], radius_m: float, time: float) -> None:
        """Draw 3D poses orthographically, from a viewpoint that starts at the camera and orbits."""
        panel = self.panels[2]
        panel[...] = 255
        azimuth = 2 * np.pi * time / _ORBIT_PERIOD_S
        sin, cos = np.sin(azimuth), np.cos(azimuth)
        tilt = np.sin(_ORBIT_ELEVATION_RAD)
        # The 3D directions that point right and down in the panel.
        axes = np.array([[cos, 0, sin], [tilt * sin, np.cos(_ORBIT_ELEVATION_RAD), -tilt * cos]])
        centre = np.array(panel.shape[1::-1]) / 2
        px_per_m = 0.48 * len(panel) / radius_m
        projected = {
            series: centre + px_per_m * joints @ axes.T for series, joints in poses.items()
        }
        _draw_skeletons(panel, projected, self._font.size / 18)


def _draw_skeletons(image: np.ndarray, poses: Mapping[str, np.ndarray], line_scale: float) -> None:
    """Draw the METRO_14 joints of each series, px. Left joints are hollow, and NaN is skipped."""
    outlines = [(series, WHITE, line_scale * (LINE_WIDTHS[series] + 1.5)) for series in poses]
    strokes = [(series, COLOURS[series], line_scale * LINE_WIDTHS[series]) for series in poses]
    left_joints = LIMBS[..., 1].ravel()
    # All white outlines come first, so that they hide no colours.
    for series, colour, width in outlines + strokes:
        joints = poses[series]
        draw_lines(image, joints[np.array(FLOW_BONES)], colour, width)
        draw_lines(image, joints[:, None], colour, width + 2)
        draw_lines(image, joints[left_joints, None], WHITE, width / 2)
