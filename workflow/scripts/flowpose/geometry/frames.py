"""Describe how the processed frames are selected, cropped and scaled from the original video.

flowpose usually works on *frames*: a selection of the video's images, cropped and scaled down. A
`FramesHeader` records their frame numbers, their timestamps and their crop, so that results can be
converted back to the original video. Pixel centres are at integer coordinates, both in the video
and in the frames.
"""

from bisect import bisect_right
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from itertools import pairwise
from pathlib import PurePath

import cv2
import numpy as np
from jaxtyping import Bool, Float, Int, Shaped

from flowpose.arrays import Box, Frame, Pixels, RgbImage, Size, Times, VideoTimes


@dataclass(frozen=True)
class VideoInfo:
    """The properties of an original video or folder of images: its size, rate, camera and cuts.

    Attributes:
        size: The width and height of the images in pixels.
        fps: The mean frame rate in Hz.
        n_frames: The number of frames that can be decoded.
        aspect: The pixel aspect ratio: the width of a pixel divided by its height.
        filenames: For a folder of images, the name of each frame's file, such as `f007.jpg`. It is
            empty for a video file.
        focal_length: The focal length with its unit, such as "1500 px", or "26 mm" as the 35 mm
            equivalent. None if unknown.
        intrinsics: fx, fy, cx and cy of a calibrated camera in pixels. They override
            `focal_length`.
        bars: The thickness in pixels of the black bars around the picture (letterboxing), as two
            numbers: that of each side bar, and that of the top and bottom bars.
        cuts: The number of the first frame after each scene cut, ascending. Cuts outside the
            processed part of the video are not listed.
        capture_fps: The recording rate in Hz from a phone's metadata. In a slow-motion video, it is
            higher than the playback rate `fps`. It is 0 if the metadata lacks it, or if the user
            has set the frame rate. It is not saved in result files.
        fingerprint: A hash of the video's content, used to check that saved results belong to this
            video. It is empty if the images were passed as arrays.
    """

    size: Size
    fps: float
    n_frames: int
    aspect: float = 1.0
    filenames: tuple[str, ...] = ()
    focal_length: str | None = None
    intrinsics: tuple[float, ...] | None = None
    bars: Size = (0, 0)
    cuts: tuple[int, ...] = ()
    capture_fps: float = field(default=0.0, compare=False)
    fingerprint: str = field(default="", compare=False)

    @property
    def stems(self) -> list[str]:
        """The names of the image files without their suffixes, or an empty list for a video file.

        Other tools name their per-frame results after these.
        """
        return [PurePath(name).stem for name in self.filenames]

    def find_shot(self, frame: int) -> range:
        """Find the shot that contains a frame, that is, the stretch of the video between two cuts.

        Args:
            frame: A frame number in the video, from 0.

        Returns:
            The numbers of all frames of that shot.

        Examples:
            >>> VideoInfo((640, 480), 25, 100, cuts=(30, 70)).find_shot(42)
            range(30, 70)
        """
        bounds, n = (0, *self.cuts, self.n_frames), bisect_right(self.cuts, frame)
        return range(bounds[n], bounds[n + 1])


@dataclass(frozen=True)
class CropTransform:
    """A fixed crop followed by scaling, which turns the images of a video into processed frames.

    The transform also converts points between the pixels of the original video and those of the
    frames.

    Attributes:
        box: The left edge, top edge, width and height of the crop, in pixels of the original video.
        scale: The scale factors in x and y: pixels of the frame per pixel of the video.

    Examples:
        >>> half_size = CropTransform(box=(100, 0, 400, 300), scale=(0.5, 0.5))
        >>> half_size.size
        (200, 150)
        >>> half_size.to_video(np.array([0.0, 0.0])).tolist()
        [100.5, 0.5]
    """

    box: Box
    scale: tuple[float, float] = (1.0, 1.0)

    @classmethod
    def from_video_size(
        cls,
        video_size: Size,
        crop: Box | None,
        width: int | None,
        max_side: int | None = None,
        aspect: float = 1.0,
    ) -> "CropTransform":
        """Create the transform that crops a video and scales it to a given width or maximum side.

        Args:
            video_size: The width and height of the original video in pixels.
            crop: The left edge, top edge, width and height of the crop in pixels of the video. None
                is the whole image.
            width: The width of the resulting frames in pixels. None keeps the size, up to
                `max_side`.
            max_side: If `width` is None, larger frames are scaled down to this longer side in
                pixels.
            aspect: The pixel aspect ratio of the video. The image is stretched to square pixels.

        Returns:
            The transform. The sides of the frames are rounded to whole pixels, so the scales in x
            and y may differ slightly.
        """
        crop = crop or (0, 0, *video_size)
        _, _, crop_width, crop_height = crop
        display_size = (crop_width * max(1, aspect), crop_height * max(1, 1 / aspect))
        if width is None:
            old_side = max(display_size)
            new_side = min(old_side, max_side or old_side)
        else:
            old_side = display_size[0]
            new_side = width
        frame_width, frame_height = (round(side * new_side / old_side) for side in display_size)
        return cls(crop, (frame_width / crop_width, frame_height / crop_height))

    @property
    def size(self) -> Size:
        """The width and height in pixels of a frame after cropping and scaling."""
        return round(self.box[2] * self.scale[0]), round(self.box[3] * self.scale[1])

    def at(self, t: int) -> "CropTransform":
        """Return the crop of frame t, which for a fixed crop is always this transform itself.

        The method exists so that callers can treat a fixed crop like a moving `TrackingCrop`.
        """
        return self

    def to_next_frame(self, t: int, points: Pixels) -> Pixels:
        """Map static points from frame t to frame t + 1, which for a fixed crop changes nothing.

        The method exists so that callers can treat a fixed crop like a moving `TrackingCrop`.

        Args:
            t: The index of the frame, which makes no difference here.
            points: Positions in pixels of that frame, shape (..., 2).

        Returns:
            The array `points` itself.
        """
        return points

    def to_frame(self, points: Pixels) -> Pixels:
        """Convert points (..., 2) from pixels of the original video to pixels of the crop."""
        return (points - np.array(self.box[:2]) + 0.5) * np.array(self.scale) - 0.5

    def to_video(self, points: Pixels) -> Pixels:
        """Convert points (..., 2) from pixels of the crop to pixels of the original video."""
        return (points + 0.5) / np.array(self.scale) - 0.5 + np.array(self.box[:2])

    def apply(self, image: RgbImage) -> Frame:
        """Crop and scale an image of the original video.

        Args:
            image: A full-size RGB image of the video, shape (h, w, 3).

        Returns:
            The frame, shape (H, W, 3). It is shrunk by area averaging, and enlarged by cubic
            interpolation. Without scaling, the result is a view of `image`.
        """
        x, y, width, height = self.box
        frame = image[y : y + height, x : x + width]
        # If pixels are not square, one side may shrink while the other one grows.
        shrunk_size = (min(width, self.size[0]), min(height, self.size[1]))
        for size, interpolation in ((shrunk_size, cv2.INTER_AREA), (self.size, cv2.INTER_CUBIC)):
            if size != frame.shape[1::-1]:
                frame = cv2.resize(frame, size, interpolation=interpolation)
        return frame


@dataclass(frozen=True, eq=False)
class TrackingCrop:
    """A crop with a different box in each of T frames, which follows a person through the video.

    All boxes are scaled to the same size, so the result looks like a camera that pans and zooms.

    Attributes:
        boxes: The left edge, top edge, width and height of each frame's crop, in pixels of the
            original video, shape (T, 4).
        size: The width and height in pixels to which every crop is scaled.
    """

    boxes: Int[np.ndarray, "T 4"]
    size: Size

    @property
    def scale(self) -> Float[np.ndarray, "T 2"]:
        """The scale factors in x and y from the original video to each cropped frame, shape (T, 2).

        A factor of 0.5 means that the frame has half the resolution of the video.
        """
        return np.array(self.size) / self.boxes[:, 2:]

    def at(self, t: int) -> CropTransform:
        """Return the crop box and the scale of frame t, as a fixed `CropTransform`."""
        x, y, width, height = self.boxes[t].tolist()
        return CropTransform((x, y, width, height), (self.size[0] / width, self.size[1] / height))

    def to_next_frame(self, t: int, points: Pixels) -> Pixels:
        """Find where static points of the scene appear in the next frame, as the crop moves.

        Args:
            t: The index of the frame in which the points are given.
            points: Positions in pixels of the cropped frame t, shape (..., 2).

        Returns:
            The positions in pixels of the cropped frame t + 1, shape (..., 2).
        """
        return self.at(t + 1).to_frame(self.at(t).to_video(points))

    def to_frame(self, points: Float[np.ndarray, "T *n 2"]) -> Float[np.ndarray, "T *n 2"]:
        """Convert points from pixels of the original video to pixels of each frame's own crop.

        The points and the result have the shape (T, ..., 2), where the first axis is the frame.
        """
        return np.stack([self.at(t).to_frame(row) for t, row in enumerate(points)])

    def to_video(self, points: Float[np.ndarray, "T *n 2"]) -> Float[np.ndarray, "T *n 2"]:
        """Convert points from pixels of each frame's own crop to pixels of the original video.

        The points and the result have the shape (T, ..., 2), where the first axis is the frame.
        """
        return np.stack([self.at(t).to_video(row) for t, row in enumerate(points)])


@dataclass(frozen=True)
class FramesHeader:
    """The metadata of the T frames selected for processing: their numbers, timestamps and crop.

    The header has no images. It accompanies poses and flows, and says how they relate to the
    original video.

    Attributes:
        index: The number of each selected frame in the video, from 0, shape (T,).
        time: The time of each frame in seconds after the first frame of the video, shape (T,).
        video: The properties of the original video, such as its size and focal length.
        crop: The crop and scale that turn the video's images into the frames. It is either fixed,
            or follows a person.
    """

    index: Int[np.ndarray, "T"]
    time: Times
    video: VideoInfo
    crop: CropTransform | TrackingCrop

    @property
    def fps(self) -> float:
        """The mean rate of the selected frames in Hz, which drops if frames are skipped."""
        return frame_rate(self.time)

    @property
    def scales(self) -> Float[np.ndarray, "T 2"]:
        """The scale factors in x and y from the original video to each cropped frame, shape (T, 2).

        A factor of 0.5 means that the frame has half the resolution of the video.
        """
        return np.broadcast_to(self.crop.scale, (len(self.index), 2))

    @property
    def frame_range(self) -> range:
        """The numbers of the selected frames in the video, as a `range`.

        There must be at least two frames, and they must be evenly spaced.
        """
        first, second, last = self.index[[0, 1, -1]].tolist()
        return range(first, last + 1, second - first)

    @property
    def shot(self) -> Int[np.ndarray, "T"]:
        """For each selected frame, the number of its shot, shape (T,).

        A shot is a continuous part of the video between two cuts. The video's first shot has the
        number 1.
        """
        return np.searchsorted(self.video.cuts, self.index, "right") + 1

    @property
    def is_cut(self) -> Bool[np.ndarray, "pairs"]:
        """Whether the video has a cut between each selected frame and the next, shape (T-1,)."""
        return np.diff(self.shot) > 0

    def split_at_cuts(self) -> list[range]:
        """Split the selected frames into shots, the continuous parts of the video between its cuts.

        Returns:
            One range for each shot, in order. The ranges hold positions in the list of selected
            frames, not frame numbers of the video.
        """
        bounds = [0, *(np.flatnonzero(self.is_cut) + 1).tolist(), len(self.index)]
        return [range(start, stop) for start, stop in pairwise(bounds)]

    def with_cuts(self, cuts: Iterable[int]) -> "FramesHeader":
        """Copy this frame metadata, replacing the video's list of scene cuts.

        `cuts` has the number of the first frame after each cut.
        """
        return replace(self, video=replace(self.video, cuts=tuple(cuts)))

    def count_time_from(self, origin_s: float) -> "FramesHeader":
        """Copy this frame metadata, with `origin_s` subtracted from all timestamps.

        The new times are rounded to 10 decimals. This removes floating-point noise, so that a scene
        gives identical results wherever it is placed in a longer video.

        Args:
            origin_s: The time in seconds that becomes 0.

        Returns:
            A copy with the shifted timestamps.
        """
        return replace(self, time=(self.time - origin_s).round(10))

    def select(self, rows: range | list[int]) -> "FramesHeader":
        """Return the metadata (frame numbers, timestamps and crop) of a subset of the frames.

        Args:
            rows: The positions of the wanted frames in `index`. For example, 0 is the first
                selected frame, whatever its number in the video.

        Returns:
            A new `FramesHeader` that describes only those frames.
        """
        crop = self.crop
        crop = replace(crop, boxes=crop.boxes[rows]) if isinstance(crop, TrackingCrop) else crop
        return FramesHeader(self.index[rows], self.time[rows], self.video, crop)

    def scale_to(self, max_side: int | None) -> "FramesHeader":
        """Copy this frame metadata, but with the frames uncropped and optionally scaled down.

        Args:
            max_side: The maximum length of the frames' longer side in pixels. None keeps the size
                of the original video.

        Returns:
            A copy with the same frame numbers and timestamps, whose crop is the whole image.
        """
        whole_image = CropTransform.from_video_size(self.video.size, None, None, max_side)
        return replace(self, crop=whole_image)

    @classmethod
    def for_all_frames(cls, video: VideoInfo, times: VideoTimes) -> "FramesHeader":
        """Create the frame metadata for processing all frames of a video, uncropped and unscaled.

        Args:
            video: The properties of the video.
            times: The timestamp of each of its F frames in seconds, shape (F,).

        Returns:
            The frame numbers 0 to F-1 with their timestamps, and a crop that is the whole image.
        """
        return cls(np.arange(len(times)), times, video, CropTransform((0, 0, *video.size)))


def frame_rate(times: Times) -> float:
    """Compute the mean frame rate of a sequence from its timestamps.

    Args:
        times: The time of each frame in seconds, shape (T,).

    Returns:
        The rate in Hz, rounded to 7 decimals. It is 0 for fewer than two frames, or if no time
        passes.

    Examples:
        >>> frame_rate(np.array([0.0, 0.04, 0.08]))
        25.0
    """
    duration = float(times[-1] - times[0]) if len(times) else 0
    # Without rounding, 25 Hz would differ in its last bits between sections of a video. A window of
    # 0.1 s, which is 2.5 frames, would then be rounded to different lengths.
    return round((len(times) - 1) / duration, 7) if duration else 0.0


def frame_interval(times: Times) -> float:
    """Compute the median time between consecutive frames from their timestamps, in seconds.

    For a single frame, the result is 1.
    """
    return float(np.median(np.diff(times))) if len(times) > 1 else 1.0


def is_in_image(points: Pixels, size: Size) -> Bool[np.ndarray, "*n"]:
    """Tell which 2D points lie inside an image.

    Args:
        points: Positions (x, y) in pixels, shape (..., 2).
        size: The width and height of the image. It extends from -0.5 to each size minus 0.5,
            because pixel centres are at integer coordinates.

    Returns:
        A boolean array of shape (...). It is false for NaN points.
    """
    return np.asarray(((points >= -0.5) & (points <= np.array(size) - 0.5)).all(-1))


def warp_affine(
    image: Shaped[np.ndarray, "h w *c"], to_image: Float[np.ndarray, "2 3"], size: Size
) -> Shaped[np.ndarray, "H W *c"]:
    """Resample an image bilinearly through an affine transform, replicating its border.

    Args:
        image: An image or a flow, shape (h, w) or (h, w, c).
        to_image: The matrix that maps a pixel (x, y, 1) of the output to its position in `image`,
            shape (2, 3).
        size: The width W and the height H of the output in pixels.

    Returns:
        The resampled array, shape (H, W) or (H, W, c).
    """
    flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
    return cv2.warpAffine(image, to_image, size, flags=flags, borderMode=cv2.BORDER_REPLICATE)
