"""How frames relate to their video: their crop, scale and time.

Pixel centres are at integer coordinates, both in the video and in the frames.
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
    """The properties of a decoded video.

    Attributes:
        size: Width and height of its images in px.
        fps: The mean frame rate in Hz.
        n_frames: The number of frames that can be decoded.
        aspect: The pixel aspect ratio, width divided by height.
        filenames: The name of each frame's file, such as `f007.jpg`, if the video is a folder of
            images. A video file has none.
        focal_length: Such as "1500 px", or "26 mm" as the 35 mm equivalent. None if unknown.
        intrinsics: fx, fy, cx, cy of a calibrated camera in px. They override `focal_length`.
        bars: The width of the black bar at each side, and the height of that above and below, px.
        cuts: The first frame of each shot but the first, ascending. Only the part of the video
            that is used has been searched.
        fingerprint: A hash of the video's content, by which flowpose's own files are recognised as
            results of this video. It is empty for images in memory.
        capture_fps: The rate at which a phone says that it has recorded the video, Hz. It is 0 if
            the file has no such tag, or if the key `fps` is set. Results do not store this rate.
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
        """The `filenames` without their suffixes. Other tools name their results after these."""
        return [PurePath(name).stem for name in self.filenames]

    def find_shot(self, frame: int) -> range:
        """Find the numbers of all frames in the shot of this one."""
        bounds, n = (0, *self.cuts, self.n_frames), bisect_right(self.cuts, frame)
        return range(bounds[n], bounds[n + 1])


@dataclass(frozen=True)
class CropTransform:
    """A fixed crop and scale that turn the images of a video into frames.

    Attributes:
        box: x, y, width and height of the crop in px of the video.
        scale: Frame px per video px, in x and y.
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
        """Create the transform that crops a video and then scales it.

        Args:
            video_size: Width and height of the video in px.
            crop: x, y, width and height in px of the video. None is the whole image.
            width: The width of the frames in px. None keeps the size, up to `max_side`.
            max_side: The limit for the longer side of the frames in px, if `width` is None.
            aspect: The pixel aspect ratio of the video. It is stretched until pixels are square.

        Returns:
            The transform. Sides are rounded to whole px, so its two scales may differ slightly.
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
        """Width and height of a frame in px."""
        return round(self.box[2] * self.scale[0]), round(self.box[3] * self.scale[1])

    def at(self, t: int) -> "CropTransform":
        """Return this transform, which all frames share. It stands in for `TrackingCrop.at`."""
        return self

    def to_next_frame(self, t: int, points: Pixels) -> Pixels:
        """Return the points (..., 2) unchanged. It stands in for `TrackingCrop.to_next_frame`."""
        return points

    def to_frame(self, points: Pixels) -> Pixels:
        """Map points from px of the video to px of the frame, shape (..., 2)."""
        return (points - np.array(self.box[:2]) + 0.5) * np.array(self.scale) - 0.5

    def to_video(self, points: Pixels) -> Pixels:
        """Map points from px of the frame to px of the video, shape (..., 2)."""
        return (points + 0.5) / np.array(self.scale) - 0.5 + np.array(self.box[:2])

    def apply(self, image: RgbImage) -> Frame:
        """Crop and scale a full-size image of the video."""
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
    """A crop that follows a person, like a camera that pans and zooms.

    Attributes:
        boxes: x, y, width and height of each frame's crop in px of the video, shape (T, 4).
        size: Width and height in px to which every crop is scaled.
    """

    boxes: Int[np.ndarray, "T 4"]
    size: Size

    @property
    def scale(self) -> Float[np.ndarray, "T 2"]:
        """Frame px per video px, in x and y."""
        return np.array(self.size) / self.boxes[:, 2:]

    def at(self, t: int) -> CropTransform:
        """Get the crop and the scale of frame t."""
        x, y, width, height = self.boxes[t].tolist()
        return CropTransform((x, y, width, height), (self.size[0] / width, self.size[1] / height))

    def to_next_frame(self, t: int, points: Pixels) -> Pixels:
        """Map points that are static in the video from px of frame t to px of t + 1, (..., 2)."""
        return self.at(t + 1).to_frame(self.at(t).to_video(points))

    def to_frame(self, points: Float[np.ndarray, "T *n 2"]) -> Float[np.ndarray, "T *n 2"]:
        """Map the points of each frame from px of the video to px of that frame, (T, ..., 2)."""
        return np.stack([self.at(t).to_frame(row) for t, row in enumerate(points)])

    def to_video(self, points: Float[np.ndarray, "T *n 2"]) -> Float[np.ndarray, "T *n 2"]:
        """Map the points of each frame from its px to px of the video, shape (T, ..., 2)."""
        return np.stack([self.at(t).to_video(row) for t, row in enumerate(points)])


@dataclass(frozen=True)
class FramesHeader:
    """The metadata of the T frames that are used.

    Attributes:
        index: The number of each frame in the video, from 0, shape (T,).
        time: The time of each frame, in s after the first frame of the video, shape (T,).
    """

    index: Int[np.ndarray, "T"]
    time: Times
    video: VideoInfo
    crop: CropTransform | TrackingCrop

    @property
    def fps(self) -> float:
        """The mean rate of the frames that are used, in Hz."""
        return frame_rate(self.time)

    @property
    def scales(self) -> Float[np.ndarray, "T 2"]:
        """Frame px per video px in each frame, in x and y."""
        return np.broadcast_to(self.crop.scale, (len(self.index), 2))

    @property
    def frame_range(self) -> range:
        """`index` as a range. The frames that are used are evenly spaced."""
        first, second, last = self.index[[0, 1, -1]].tolist()
        return range(first, last + 1, second - first)

    @property
    def shot(self) -> Int[np.ndarray, "T"]:
        """The number of each frame's shot, from 1."""
        return np.searchsorted(self.video.cuts, self.index, "right") + 1

    @property
    def is_cut(self) -> Bool[np.ndarray, "pairs"]:
        """For each pair of frames, whether they are of two shots."""
        return np.diff(self.shot) > 0

    def split_at_cuts(self) -> list[range]:
        """List the rows of each shot."""
        bounds = [0, *(np.flatnonzero(self.is_cut) + 1).tolist(), len(self.index)]
        return [range(start, stop) for start, stop in pairwise(bounds)]

    def with_cuts(self, cuts: Iterable[int]) -> "FramesHeader":
        """Describe the same frames in a video with these cuts."""
        return replace(self, video=replace(self.video, cuts=tuple(cuts)))

    def count_time_from(self, origin_s: float) -> "FramesHeader":
        """Shift the times. The rounding gives a shot the same ones at any place in a film."""
        return replace(self, time=(self.time - origin_s).round(10))

    def select(self, rows: range | list[int]) -> "FramesHeader":
        """Describe some of these frames."""
        crop = self.crop
        crop = replace(crop, boxes=crop.boxes[rows]) if isinstance(crop, TrackingCrop) else crop
        return FramesHeader(self.index[rows], self.time[rows], self.video, crop)

    def scale_to(self, max_side: int | None) -> "FramesHeader":
        """Describe the same frames as whole images, scaled down to a longer side in px if given."""
        whole_image = CropTransform.from_video_size(self.video.size, None, None, max_side)
        return replace(self, crop=whole_image)

    @classmethod
    def for_all_frames(cls, video: VideoInfo, times: VideoTimes) -> "FramesHeader":
        """Create the header of a whole video, uncropped and unscaled, from its times in s (F,)."""
        return cls(np.arange(len(times)), times, video, CropTransform((0, 0, *video.size)))


def frame_rate(times: Times) -> float:
    """Compute the mean frame rate in Hz from times in s (T,). It is 0 if they span no time."""
    duration = float(times[-1] - times[0]) if len(times) else 0
    # 25 Hz must be the same number in each part of a video, as windows of 0.1 s are rounded.
    return round((len(times) - 1) / duration, 7) if duration else 0.0


def frame_interval(times: Times) -> float:
    """Compute the median time between two frames, s. It is 1 for a single frame."""
    return float(np.median(np.diff(times))) if len(times) > 1 else 1.0


def is_in_image(points: Pixels, size: Size) -> Bool[np.ndarray, "*n"]:
    """Tell which points (..., 2) are inside an image of this width and height in px. NaN is not."""
    return np.asarray(((points >= -0.5) & (points <= np.array(size) - 0.5)).all(-1))


def warp_affine(
    image: Shaped[np.ndarray, "h w *c"], to_image: Float[np.ndarray, "2 3"], size: Size
) -> Shaped[np.ndarray, "H W *c"]:
    """Resample an image bilinearly by an affine transform. Its border is replicated.

    Args:
        to_image: The matrix that maps px of the output to px of `image`, shape (2, 3).
        size: Width and height of the output in px.
    """
    flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
    return cv2.warpAffine(image, to_image, size, flags=flags, borderMode=cv2.BORDER_REPLICATE)
