"""A video that is read again, for the frames of a sequence."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np

from flowpose.arrays import Progress, RgbImage, Size
from flowpose.errors import check
from flowpose.geometry.frames import VideoInfo
from flowpose.io.video.decoding import open_video
from flowpose.io.video.image_array import VideoInput


@dataclass(frozen=True)
class VideoSource:
    """A video to draw on, with the settings for decoding it.

    Attributes:
        file: The video, or a folder of images.
        fps: The frame rate of the recording, Hz; see `open_video`.
    """

    file: VideoInput
    threads: int = 1
    fps: float | None = None
    progress: Progress = iter

    def read_images(self, info: VideoInfo, frames: range, size: Size) -> Iterator[RgbImage]:
        """Decode frames, and check that this is the expected video.

        Args:
            info: The properties of the video in which the pose was estimated.
            size: Width and height to scale the frames to, px.

        Yields:
            The RGB images, contiguous and writable so that OpenCV can draw on them.

        Raises:
            InputError: The video is damaged, too short, or has another size than `info`.
        """
        remedy = "was the pose estimated from a different video?"
        with open_video(self.file, self.threads, self.fps) as source:
            problem = "the video has {} x {} px, expected {} x {}".format(*source.size, *info.size)
            check(source.size == info.size, self.file, problem, remedy)
            source.skip_to(frames.start)
            decoded = (image for _, image in source.read_images(frames, size))
            for _ in self.progress(frames):
                image = next(decoded, None)
                problem = f"the video ends before frame {frames[-1]}"
                check(image is not None, self.file, problem, remedy)
                yield np.require(image, requirements=["C", "W"])


@dataclass(frozen=True)
class VideoFrames:
    """Some RGB frames of a video. Each loop decodes them anew, so they take little memory."""

    video: VideoInput
    numbers: Sequence[int]
    fps: float | None = None
    progress: Progress = iter

    def __len__(self) -> int:
        return len(self.numbers)

    def __iter__(self) -> Iterator[RgbImage]:
        with open_video(self.video, fps=self.fps) as video:
            if self.numbers and self.numbers[0]:
                video.skip_to(self.numbers[0])
            # The keys keep their order, and are fast to look up.
            decoded, image = video.read_images(dict.fromkeys(self.numbers)), None
            for _ in self.progress(self.numbers):
                # A damaged last frame is replaced by the one before it.
                _, image = next(decoded, (0, image))
                # A copy, because a model may draw on it.
                yield np.array(image, order="C")
