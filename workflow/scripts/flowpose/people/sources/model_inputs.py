"""The boxes that a user's pose model may ask for."""

import numpy as np
from jaxtyping import Float

from flowpose.types.people import People

# Left, top, right and bottom in px of the video. None if the person is not there.
PersonBox = Float[np.ndarray, "4"] | None


def compute_boxes(track: People, frames: range) -> list[PersonBox]:
    """Compute the box around one tracked person in the frames with these numbers.

    The tracker skips the frames that are not used. Their boxes are interpolated.
    """
    boxes = np.column_stack([np.interp(frames, track.frames, side) for side in track.boxes.T])
    is_tracked = np.isin(frames, track.frames[:, None] + np.arange(track.searched.step))
    has_box = is_tracked & (boxes[:, 2:] > boxes[:, :2]).all(1)
    return [box if is_there else None for box, is_there in zip(boxes, has_box, strict=True)]
