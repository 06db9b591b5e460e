"""What a user's pose model gets: the frames, and perhaps the person's boxes."""

from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Progress, RgbImage
from flowpose.types.people import People
from flowpose.video.decoding import open_video
from flowpose.video.image_array import VideoInput

# Left, top, right and bottom in px of the video. None if the person is not there.
PersonBox = Float[np.ndarray, "4"] | None


@dataclass(frozen=True)
class VideoFrames:
    """Some RGB frames of a video. Each loop decodes them anew, so they take little memory."""

    video: VideoInput
    numbers: range
    fps: float | None = None
    progress: Progress = iter

    def __len__(self) -> int:
        return len(self.numbers)

    def __iter__(self) -> Iterator[RgbImage]:
        with open_video(self.video, fps=self.fps) as video:
            decoded, image = video.read_images(self.numbers), None
            for _ in self.progress(self.numbers):
                # A damaged last frame is replaced by the one before it.
                _, image = next(decoded, (0, image))
                # A copy, because the model may draw on it.
                yield np.array(image, order="C")


def compute_boxes(track: People, frames: range) -> list[PersonBox]:
    """Compute the box around one tracked person in the frames with these numbers.

    The tracker skips the frames that are not used. Their boxes are interpolated.
    """
    boxes = np.column_stack([np.interp(frames, track.frames, side) for side in track.boxes.T])
    is_tracked = np.isin(frames, track.frames[:, None] + np.arange(track.searched.step))
    has_box = is_tracked & (boxes[:, 2:] > boxes[:, :2]).all(1)
    return [box if is_there else None for box, is_there in zip(boxes, has_box, strict=True)]
