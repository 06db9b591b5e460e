"""Interpolate the optical flow at the joints, for the paper's pose optimisation.

`FlowSampler` does the interpolation. To reproduce the authors' results, it copies the way their
code treats points at and beyond the image border (see docs/reference/authors-code.md). The flow is
in pixels of the frames, but the optimisation works in pixels of the original video. `VideoPixels`
converts between the two.
"""

from typing import NamedTuple, Self

import numpy as np
from jaxtyping import Float, Int

from flowpose.arrays import Flows, Points2D
from flowpose.errors import check
from flowpose.geometry.frames import FramesHeader

# The default margin of a patch is the longer side of the frames divided by this number. Most
# joints move less than that during the optimisation.
_MARGINS_PER_SIDE = 40


class VideoPixels(NamedTuple):
    """A conversion between pixels of the frames and of the original video.

    The paper's pose optimisation works in pixels of the video, so that the weights of its terms do
    not depend on how the frames were cropped or scaled. Non-square video pixels are stretched to
    square ones, as a video player does.

    Attributes:
        scale: Frame pixels per video pixel in x and y, for each frame, shape (T, 1, 2).
        origin: The position of the video's pixel (0, 0) in each frame, in frame pixels, shape (T,
            1, 2).
    """

    scale: Float[np.ndarray, "T 1 2"]
    origin: Float[np.ndarray, "T 1 2"]

    @classmethod
    def from_header(cls, header: FramesHeader) -> Self:
        """Create the conversion between pixels of the original video and of the processed frames.

        `header` describes how each frame was cropped and scaled from the video.
        """
        stretch = np.maximum(1, [header.video.aspect, 1 / header.video.aspect])
        scale = header.scales[:, None] / stretch
        return cls(scale, header.crop.to_frame(np.zeros_like(scale)))

    def select(self, frames: slice) -> Self:
        """Return the conversion for a window of the frames."""
        return self._replace(scale=self.scale[frames], origin=self.origin[frames])

    def to_video(self, points: Points2D) -> Points2D:
        """Convert points from pixels of the frames to pixels of the video.

        Args:
            points: x and y in each of the T frames, shape (T, J, 2).

        Returns:
            The points in the original video, with the same shape and dtype.
        """
        return ((points - self.origin) / self.scale).astype(points.dtype)

    def to_frame(self, points: Points2D) -> Points2D:
        """Convert points from pixels of the video to pixels of the frames.

        Args:
            points: x and y in the first n frames of the sequence, shape (n, J, 2). n may be less
                than the number of frames.

        Returns:
            The points in these frames, with the same shape and dtype.
        """
        n = len(points)
        return (points * self.scale[:n] + self.origin[:n]).astype(points.dtype)

    def sample_motion(self, sampler: "FlowSampler", points: Points2D, start: int = 0) -> Points2D:
        """Look up how far the optical flow moves points, in pixels of the original video.

        The flow was computed between cropped and scaled frames. If the crop moves from one frame to
        the next, its motion is accounted for, so the result is the displacement in the video.

        Args:
            sampler: The interpolator of the T-1 flow fields, which works in pixels of the frames.
            points: Positions in the first frame of n consecutive frame pairs, in pixels of the
                video, shape (n, J, 2).
            start: The index of the first of these pairs.

        Returns:
            The displacement of each point to the next frame, with the shape and dtype of `points`.

        Raises:
            InputError: A point is too far outside the image.
        """
        window = self.select(slice(start, start + len(points) + 1))
        starts, scale, origin = window.to_frame(points), window.scale, window.origin
        crop_motion = (starts - origin[1:]) / scale[1:] - (starts - origin[:-1]) / scale[:-1]
        return (sampler(starts, start) / scale[1:] + crop_motion).astype(points.dtype)


class FlowSampler:
    """A bilinear interpolator for a sequence of flow fields, at points that move little per call.

    The pose optimisation reads the flow at every joint in every optimiser step. Instead of whole
    flow fields, the sampler holds only a square patch around each point in memory. For 1,000 fields
    of 1000 x 1000 pixels and 14 joints, that takes 300 MB instead of 8 GB. When a point leaves its
    patch, the patches of that field are read again.

    Args:
        flows: The flow fields, each of shape (H, W, 2), in pixels.
        n_points: The number of points at which each field is sampled.
        margin: How far a point can move before it leaves its patch, in pixels. The default is 1/40
            of the longer side of the fields.

    Attributes:
        size: The width and height of the flow fields in pixels.
    """

    def __init__(self, flows: Flows, n_points: int, margin: int | None = None) -> None:
        height, width = flows[0].shape[:2]
        self.size = np.array([width, height])
        self._flows = flows
        self._margin = round(max(width, height) / _MARGINS_PER_SIDE) if margin is None else margin
        self._side = 2 * self._margin + 2
        self._patches = np.empty((len(flows), n_points, self._side, self._side, 2), np.float32)
        # Far outside the image, so that the first call loads all patches.
        self._top_left = np.full((2, len(flows), n_points), -2 * self._side)

    def __call__(self, points: Points2D, start: int = 0) -> Points2D:
        """Interpolate each flow field bilinearly at the given points.

        Two quirks of the authors' code are reproduced on purpose:

        - A point with non-integer coordinates gets the flow 0 if it is outside the image, or in the
          image's last row or column.
        - A point with integer coordinates is used as a NumPy index, so negative coordinates wrap
          around. Beyond the right or bottom edge, its flow is 0.

        Args:
            points: x and y in the first frame of n consecutive frame pairs, in pixels, shape (n, J,
                2).
            start: The index of the first of these pairs.

        Returns:
            The flow at the points in pixels, with the shape and dtype of `points`.

        Raises:
            InputError: A negative integer coordinate is too large to wrap around, which also makes
                the authors' code fail.
        """
        # NumPy is several times as fast if the long axis is the last one.
        xy, size = np.array(points.reshape(-1, 2).T, np.float64, order="C"), self.size[:, None]
        floor, last = np.floor(xy), size - 1
        pixels = np.minimum(np.maximum(floor, -1), last)
        is_integer = np.logical_and(*((floor == xy) & (xy < size)))
        if has_integers := is_integer.any():
            problem = (
                "a joint is so far outside the image that the method `paper` cannot read its flow"
            )
            is_readable = (floor >= -size)[:, is_integer].all()
            check(is_readable, "pose", problem, "set `algorithm: guided` instead")
            pixels = np.where(is_integer, floor % size, pixels)

        corners = self._read_corners(pixels.astype(int).reshape(2, *points.shape[:2]), start)
        left, top = np.minimum(np.maximum(floor + 1, 0), last) - xy
        right, bottom = xy - np.minimum(np.maximum(floor, 0), last)
        flow = (
            corners[0] * (left * top)
            + corners[1] * (right * top)
            + corners[2] * (left * bottom)
            + corners[3] * (right * bottom)
        )
        flow = np.where(is_integer, corners[0], flow) if has_integers else flow
        return np.array(flow.T, points.dtype, order="C").reshape(points.shape)

    def _read_corners(
        self, pixels: Int[np.ndarray, "2 n J"], start: int
    ) -> Float[np.ndarray, "4 2 _"]:
        """Read the flow at the four pixels around each point, for a bilinear interpolation.

        `pixels` has the x and y of each point's top left neighbour. The result has the flow's x and
        y at the top left, top right, bottom left and bottom right neighbours of all n * J points.
        If a point has left its cached patch, the patches of that flow field are loaded again first.
        """
        side, (n_pairs, n_points) = self._side, pixels.shape[1:]
        in_patch = pixels - self._top_left[:, start : start + n_pairs]
        has_left_patch = (in_patch < 0) | (in_patch > side - 2)
        if has_left_patch.any():
            for t in np.flatnonzero(has_left_patch.any((0, 2))).tolist():
                self._load_patches(start + t, pixels[:, t].T)
                in_patch[:, t] = self._margin
        # One flat index is faster than one for each axis.
        patches = np.arange(start * n_points, (start + n_pairs) * n_points)
        x, y = in_patch.reshape(2, -1)
        offsets = 2 * np.array([0, 1, side, side + 1])[:, None, None] + [[0], [1]]
        return self._patches.take(2 * ((patches * side + y) * side + x) + offsets)

    def _load_patches(self, t: int, centers: Int[np.ndarray, "J 2"]) -> None:
        """Cut square patches out of the t-th flow field, and keep them in memory for fast lookups.

        `centers` has the pixel (x, y) at the centre of each patch. Where a patch reaches beyond the
        image, the border pixels are repeated.
        """
        self._top_left[:, t] = (top_left := centers - self._margin).T
        xy = top_left[:, None] + np.arange(self._side)[:, None]
        columns, rows = np.moveaxis(np.clip(xy, 0, self.size - 1), -1, 0)
        self._patches[t] = self._flows[t][rows[:, :, None], columns[:, None, :]]
