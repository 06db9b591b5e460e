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
# The body reaches beyond its landmarks by about this fraction of their longer side.
_BOX_MARGIN = 0.08


@dataclass(frozen=True)
class VideoFrames:
    """All RGB frames of a video. Each loop decodes them anew, so they take little memory."""

    video: VideoInput
    n_frames: int
    fps: float | None = None
    progress: Progress = iter

    def __len__(self) -> int:
        return self.n_frames

    def __iter__(self) -> Iterator[RgbImage]:
        with open_video(self.video, fps=self.fps) as video:
            decoded, image = video.read_images(range(self.n_frames)), None
            for _ in self.progress(range(self.n_frames)):
                # A damaged last frame is replaced by the one before it.
                _, image = next(decoded, (0, image))
                # A copy, because the model may draw on it.
                yield np.array(image, order="C")


def compute_boxes(track: People, n_frames: int) -> list[PersonBox]:
    """Compute the box around one tracked person in each frame of their video.

    The tracker skips the frames that are not used. Their boxes are interpolated.
    """
    low, high = np.nanmin(track.joints_2d, axis=1), np.nanmax(track.joints_2d, axis=1)
    margin = _BOX_MARGIN * (high - low).max(1, keepdims=True)
    corners = np.hstack([low - margin, high + margin]).clip(0, np.tile(track.header.video.size, 2))
    frames = np.arange(n_frames)
    boxes = np.column_stack([np.interp(frames, track.frames, side) for side in corners.T])
    is_tracked = np.isin(frames, track.frames[:, None] + np.arange(track.searched.step))
    has_box = is_tracked & (boxes[:, 2:] > boxes[:, :2]).all(1)
    return [box if is_there else None for box, is_there in zip(boxes, has_box, strict=True)]
