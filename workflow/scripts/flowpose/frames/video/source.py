"""Decode frames of a video on demand, for drawing on them or for passing them to a model."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np

from flowpose.arrays import Progress, RgbImage, Size
from flowpose.errors import check
from flowpose.frames.video.decoding import open_video
from flowpose.frames.video.image_array import VideoInput
from flowpose.geometry.frames import VideoInfo


@dataclass(frozen=True)
class VideoSource:
    """A video with its decoding options, to read its frames again after the poses were estimated.

    The frames are used for drawing overlays, and for measuring the optical flow at the keypoints.

    Attributes:
        file: A video file, a folder of images, or images in memory.
        threads: The number of decoder threads.
        fps: The true frame rate of the recording in Hz. A folder of images requires it. For a video
            file, it rescales the timestamps, for example of slow motion; None keeps them.
        progress: A function that wraps an iterable to show a progress bar. The default shows none.
    """

    file: VideoInput
    threads: int = 1
    fps: float | None = None
    progress: Progress = iter

    def read_images(self, info: VideoInfo, frames: Sequence[int], size: Size) -> Iterator[RgbImage]:
        """Decode a range of frames from a video whose poses were estimated earlier.

        Args:
            info: The video's properties at the time of the pose estimation. Its image size is
                compared with the file's, to catch a wrong video.
            frames: The numbers of the frames to decode.
            size: The width and height in pixels to scale the images to.

        Yields:
            The RGB images of shape (H, W, 3), contiguous and writable so that OpenCV can draw on
            them.

        Raises:
            InputError: The video is damaged, is too short, or has another image size than `info`.
        """
        remedy = "use the video from which the pose was estimated"
        with open_video(self.file, self.threads, self.fps) as source:
            problem = "the video has {} x {} px, expected {} x {}".format(*source.size, *info.size)
            check(source.size == info.size, self.file, problem, remedy)
            decoded = (image for _, image in source.read_images(frames, size))
            for _ in self.progress(frames):
                image = next(decoded, None)
                problem = f"the video ends before frame {frames[-1]}"
                check(image is not None, self.file, problem, remedy)
                yield np.require(image, requirements=["C", "W"])


@dataclass(frozen=True)
class VideoFrames:
    """An iterable over selected frames of a video, as RGB images of shape (H, W, 3).

    Each iteration decodes the frames again, so a long video needs little memory. Every image is a
    fresh copy that the caller may modify. If the video's last frame cannot be decoded, the frame
    before it is repeated.

    Attributes:
        video: A video file, a folder of images, or images in memory.
        numbers: The numbers of the frames to decode, in ascending order.
        fps: The true frame rate of the recording in Hz. A folder of images requires it. For a video
            file, it rescales the timestamps, for example of slow motion; None keeps them.
        progress: A function that wraps an iterable to show a progress bar. The default shows none.
        size: The width and height in pixels to scale the images to. None keeps the original size.
    """

    video: VideoInput
    numbers: Sequence[int]
    fps: float | None = None
    progress: Progress = iter
    size: Size | None = None

    def __len__(self) -> int:
        return len(self.numbers)

    def __iter__(self) -> Iterator[RgbImage]:
        with open_video(self.video, fps=self.fps) as video:
            decoded, image = video.read_images(self.numbers, self.size), None
            for _ in self.progress(self.numbers):
                # A damaged last frame is replaced by the one before it.
                _, image = next(decoded, (0, image))
                # A copy, because a model may draw on it.
                yield np.array(image, order="C")
