"""The geometry of frames: their crop, scale and time in the video."""

from dataclasses import dataclass

import cv2
import numpy as np
from jaxtyping import Float, Int

from flowpose.arrays import Box, Frame, Pixels, RgbImage, Size, Times, VideoTimes


@dataclass(frozen=True)
class VideoInfo:
    """Properties of a decoded video."""

    size: Size  # width and height of its frames, px
    fps: float  # mean frame rate, Hz
    n_frames: int  # number of frames that can be decoded
    aspect: float = 1.0  # pixel aspect ratio, width by height; 1: square
    filenames: tuple[str, ...] = ()  # file names without suffix, if the video is a folder of images
    # Of the camera, such as "1500 px", or "26 mm" as on 35 mm film; None: unknown.
    focal_length: str | None = None
    # Of a calibrated camera: fx, fy, cx, cy in px. They take the place of `focal_length`.
    intrinsics: tuple[float, ...] | None = None


@dataclass(frozen=True)
class CropTransform:
    """The crop and scale that turn images of a video into frames."""

    crop: Box  # x, y, width, height of the part, video px
    scale: tuple[float, float] = (1.0, 1.0)  # frame px per video px, in x and y

    @classmethod
    def from_video_size(
        cls,
        video_size: Size,
        crop: Box | None,
        width: int | None,
        max_side: int | None = None,
        aspect: float = 1.0,
    ) -> "CropTransform":
        """The view of a video, cropped and then scaled to a width.

        Without a width, crops with a longer side than `max_side` are scaled down to that. Frames
        have square px: a video with another pixel aspect ratio is stretched along the shorter side
        of its px. Sides are rounded to whole px, so both scales may differ slightly.
        """
        crop = crop or (0, 0, *video_size)
        shown = (crop[2] * max(1, aspect), crop[3] * max(1, 1 / aspect))
        old = max(shown) if width is None else shown[0]
        new = min(old, max_side or old) if width is None else width
        sides = [round(side * new / old) for side in shown]
        return cls(crop, (sides[0] / crop[2], sides[1] / crop[3]))

    @property
    def size(self) -> Size:
        """Width and height of a frame, px."""
        return round(self.crop[2] * self.scale[0]), round(self.crop[3] * self.scale[1])

    def at(self, t: int) -> "CropTransform":
        """The view of a frame."""
        return self

    def to_next_frame(self, t: int, points: Pixels) -> Pixels:
        """Where the next frame shows the same places, px: at the same ones."""
        return points

    def to_frame(self, points: Pixels) -> Pixels:
        """Video px as frame px; in both, pixel centres are at whole numbers."""
        return (points - np.array(self.crop[:2]) + 0.5) * np.array(self.scale) - 0.5

    def to_video(self, points: Pixels) -> Pixels:
        """Frame px as video px, the inverse of `to_frame`."""
        return (points + 0.5) / np.array(self.scale) - 0.5 + np.array(self.crop[:2])

    def apply(self, picture: RgbImage) -> Frame:
        """Crop and scale an image."""
        x, y, width, height = self.crop
        part = picture[y : y + height, x : x + width]
        # If px are not square, one side may shrink while the other one grows.
        smaller = (min(width, self.size[0]), min(height, self.size[1]))
        for size, way in ((smaller, cv2.INTER_AREA), (self.size, cv2.INTER_CUBIC)):
            if size != part.shape[1::-1]:
                part = cv2.resize(part, size, interpolation=way)
        return part

    def apply_to_resized(self, picture: RgbImage, video_size: Size) -> Frame:
        """The same from a copy of the image in another size."""
        small = np.divide(picture.shape[1::-1], video_size)
        # Interpolating alone would skip px. So the frame is the mean of a finer one.
        fine = max(1, round((small / self.scale).max()))
        step = small / self.scale / fine
        to_copy = np.column_stack([np.diag(step), small * self.crop[:2] + step / 2 - 0.5])
        part = warp_affine(picture, to_copy, (fine * self.size[0], fine * self.size[1]))
        return cv2.resize(part, self.size, interpolation=cv2.INTER_AREA)


@dataclass(frozen=True, eq=False)
class TrackingCrop:
    """A view that follows a person, like a camera that pans and zooms. Its frames have one size."""

    crops: Int[np.ndarray, "T 4"]  # x, y, width, height of the part that each frame shows, video px
    size: Size  # width and height of a frame, px

    @property
    def scale(self) -> Float[np.ndarray, "T 2"]:
        """Frame px per video px, in x and y."""
        return np.array(self.size) / self.crops[:, 2:]

    def at(self, t: int) -> CropTransform:
        """The view of a frame."""
        x, y, width, height = self.crops[t].tolist()
        return CropTransform((x, y, width, height), (self.size[0] / width, self.size[1] / height))

    def to_next_frame(self, t: int, points: Pixels) -> Pixels:
        """Where the next frame shows the same places of the video, px."""
        return self.at(t + 1).to_frame(self.at(t).to_video(points))

    def to_frame(self, points: Float[np.ndarray, "T *n 2"]) -> Float[np.ndarray, "T *n 2"]:
        """Video px as px of the frame, for points in each frame. See `View.to_frame`."""
        return np.stack([self.at(t).to_frame(row) for t, row in enumerate(points)])

    def to_video(self, points: Float[np.ndarray, "T *n 2"]) -> Float[np.ndarray, "T *n 2"]:
        """Px of the frame as video px, the inverse of `to_frame`."""
        return np.stack([self.at(t).to_video(row) for t, row in enumerate(points)])


@dataclass(frozen=True)
class FramesHeader:
    """The data of frames.h5 without the images."""

    index: Int[np.ndarray, "T"]  # number of each frame in the video, from 0
    time: Times  # time of each frame, s after the first of the video
    video: VideoInfo
    view: CropTransform | TrackingCrop

    @property
    def fps(self) -> float:
        """Mean rate of the frames that are used, Hz."""
        return frame_rate(self.time)

    @classmethod
    def for_all_frames(cls, video: VideoInfo, times: VideoTimes) -> "FramesHeader":
        """That of all frames of a video, neither cropped nor scaled."""
        return cls(np.arange(len(times)), times, video, CropTransform((0, 0, *video.size)))


def frame_rate(times: Times) -> float:
    """The mean number of frames per second; 0 if they take no time."""
    span = float(times[-1] - times[0]) if len(times) else 0
    return (len(times) - 1) / span if span else 0.0


def warp_affine(picture: RgbImage, to_picture: Float[np.ndarray, "2 3"], size: Size) -> Frame:
    """The image whose px an affine map leads to those of a picture. The border is repeated."""
    flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
    return cv2.warpAffine(picture, to_picture, size, flags=flags, borderMode=cv2.BORDER_REPLICATE)
