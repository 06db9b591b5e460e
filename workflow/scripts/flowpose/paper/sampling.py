"""Reading the flow at points as the authors' code does (docs/paper.md, B6 and B7)."""

from typing import NamedTuple, Self

import numpy as np
from jaxtyping import Float, Int

from flowpose.arrays import Flows, Points2D
from flowpose.errors import check
from flowpose.geometry.frames import FramesHeader

# The default margin is the longer side of the frames divided by this. Most joints move less.
_MARGINS_PER_SIDE = 40


class VideoPixels(NamedTuple):
    """Converts between px of the frames and px of the video, in which the paper's energy is.

    If the video's pixels are not square, they are stretched as for display. For whole and unscaled
    frames, no conversion changes a bit.

    Attributes:
        scale: Frame px per video px in each frame.
        origin: Where the video's pixel (0, 0) is in each frame.
    """

    scale: Float[np.ndarray, "T 1 2"]
    origin: Float[np.ndarray, "T 1 2"]

    @classmethod
    def from_header(cls, header: FramesHeader) -> Self:
        """Describe the crop of each frame."""
        stretch = np.maximum(1, [header.video.aspect, 1 / header.video.aspect])
        scale = header.scales[:, None] / stretch
        return cls(scale, header.crop.to_frame(np.zeros_like(scale)))

    def to_video(self, points: Points2D) -> Points2D:
        """Convert the points of all T frames, in their precision."""
        return ((points - self.origin) / self.scale).astype(points.dtype)

    def to_frame(self, points: Points2D) -> Points2D:
        """Convert the points of the first frames back, in their precision."""
        n = len(points)
        return (points * self.scale[:n] + self.origin[:n]).astype(points.dtype)

    def sample_motion(self, sampler: "FlowSampler", points: Points2D) -> Points2D:
        """Read how the flow moves points (T-1, J, 2) in the video. Both are in its px."""
        starts, scale, origin = self.to_frame(points), self.scale, self.origin
        of_crop = (starts - origin[1:]) / scale[1:] - (starts - origin[:-1]) / scale[:-1]
        return (sampler(starts) / scale[1:] + of_crop).astype(points.dtype)


class FlowSampler:
    """Interpolates a sequence of flows (px) at points that move a little between calls.

    It caches only a square patch of each flow around each point. For 1,000 flows of 1000 x 1000 px
    and 14 joints, this takes 300 MB instead of 8 GB. If a point leaves its patch, that flow is read
    again.

    Args:
        margin: How far a point can move within its patch, px. None is 1/40 of the longer side.

    Attributes:
        size: Width and height of the flows, px.
    """

    def __init__(self, flows: Flows, n_points: int, margin: int | None = None) -> None:
        height, width = flows[0].shape[:2]
        self.size = np.array([width, height])
        self._flows = flows
        self._margin = round(max(width, height) / _MARGINS_PER_SIDE) if margin is None else margin
        self._side = 2 * self._margin + 2
        self._patches = np.empty((len(flows), n_points, self._side, self._side, 2), np.float32)
        # Far outside the image, so that the first call loads all patches.
        self._top_left = np.full((len(flows), n_points, 2), -2 * self._side)

    def __call__(self, points: Points2D) -> Points2D:
        """Interpolate each flow bilinearly at its points, with two quirks of the authors' code.

        Indices are clipped before the weights are computed. So a point outside the image, or in its
        last row or column, gets 0. But a point whose coordinates are integers below the width and
        height reads that pixel, and negative integers count from the opposite border.

        Args:
            points: The points in the first frame of each pair, px.

        Returns:
            The flow at these points, px, in their precision.

        Raises:
            InputError: The numbers of flows and of pairs differ, or an integer coordinate is so
                far below 0 that the authors' code fails.
        """
        n_flows = len(self._flows)
        check(n_flows == len(points), "flow", f"{n_flows} fields for {len(points)} pairs of frames")
        xy = points.astype(np.float64)
        floor = np.floor(xy)
        is_integer = ((floor == xy) & (xy < self.size)).all(-1, keepdims=True)
        is_unreadable = is_integer & (floor < -self.size)
        problem = "a joint is too far outside the image for the paper's lookup of the flow"
        check(not is_unreadable.any(), "pose", problem, "use the algorithm guided")

        last = self.size - 1
        pixels = np.where(is_integer, floor % self.size, floor.clip(-1, last)).astype(int)
        top_left, top_right, bottom_left, bottom_right = self._read_corners(pixels)
        left_weight, top_weight = np.split(np.clip(floor + 1, 0, last) - xy, 2, -1)
        right_weight, bottom_weight = np.split(xy - np.clip(floor, 0, last), 2, -1)
        interpolated = (
            top_left * (left_weight * top_weight)
            + top_right * (right_weight * top_weight)
            + bottom_left * (left_weight * bottom_weight)
            + bottom_right * (right_weight * bottom_weight)
        )
        return np.where(is_integer, top_left, interpolated).astype(points.dtype)

    def _read_corners(self, pixels: Int[np.ndarray, "T J 2"]) -> list[Points2D]:
        """Read the flow in the 2 x 2 px whose top left corners are `pixels`, row by row."""
        side = self._side
        in_patch = pixels - self._top_left
        has_left_patch = ((in_patch < 0) | (in_patch > side - 2)).any((1, 2))
        for t in np.flatnonzero(has_left_patch).tolist():
            self._load_patches(t, pixels[t])
            in_patch[t] = self._margin
        # One flat index is faster than one for each axis.
        n_flows, n_points = pixels.shape[:2]
        patch_starts = np.arange(n_flows * n_points).reshape(n_flows, n_points) * side**2
        indices = patch_starts + in_patch @ [1, side]
        values = self._patches.reshape(-1, 2)
        return [values.take(indices + offset, axis=0) for offset in (0, 1, side, side + 1)]

    def _load_patches(self, t: int, centers: Int[np.ndarray, "J 2"]) -> None:
        """Cut patches out of flow t. Beyond the image, its border is repeated."""
        self._top_left[t] = centers - self._margin
        xy = self._top_left[t, :, None] + np.arange(self._side)[:, None]
        columns, rows = np.moveaxis(np.clip(xy, 0, self.size - 1), -1, 0)
        self._patches[t] = self._flows[t][rows[:, :, None], columns[:, None, :]]
