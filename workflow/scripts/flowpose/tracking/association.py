"""A track is a box that persists. This is the same for all sources of people.

As in SORT (Bewley et al., ICIP 2016), a box moves with a constant velocity until a detection
corrects it. But boxes are compared by their distance, because at a low frame rate they may not
overlap. Distances are in sizes of the person's box.
"""

from collections.abc import Mapping, Sequence

import numpy as np
from jaxtyping import Float

from flowpose.geometry.vectors import norm
from flowpose.tracking.boxes import BoundingBox, box_centre, box_size, shift_box

# A track that nothing has corrected ends after this time. So it survives a short occlusion.
MAX_LOST_S = 1.0
# A box that is larger or smaller by this factor is of somebody else.
MAX_SIZE_RATIO = 1.6
# A detection continues a track if their corners are this near on average. The limit grows with the
# time in which the person was not seen.
_GATE, _GATE_PER_S = 0.3, 0.5
# The velocity is a moving average with this time constant, because limbs make the box jitter.
_VELOCITY_TIME_CONSTANT_S = 0.25
# Two poses are of the same person if their keypoints are this near on average.
_DUPLICATE_DISTANCE = 0.11


class BoxTrack:
    """Where a person is. Call `predict` for each frame, and `correct` if they are seen in it.

    Attributes:
        box: The box in the present frame, px.
        velocity: In px/s.
        lost_s: The time since the latest correction.
    """

    def __init__(self, box: BoundingBox) -> None:
        self.box = self._corrected = box
        self.velocity = np.zeros(2)
        self.lost_s = 0.0

    def predict(self, elapsed_s: float, shift: Float[np.ndarray, "2"] | None = None) -> None:
        """Move on to the next frame: by a shift in px, or else with the velocity."""
        self.box = shift_box(self.box, self.velocity * elapsed_s if shift is None else shift)
        self.lost_s += elapsed_s

    def correct(self, box: BoundingBox) -> None:
        """Take the box at which the person is seen in the present frame."""
        if self.lost_s:
            measured = (box_centre(box) - box_centre(self._corrected)) / self.lost_s
            decay = np.exp(-self.lost_s / _VELOCITY_TIME_CONSTANT_S)
            self.velocity = measured + decay * (self.velocity - measured)
        self.box = self._corrected = box
        self.lost_s = 0.0


def match_boxes(tracks: Mapping[int, BoxTrack], boxes: Sequence[BoundingBox]) -> dict[int, int]:
    """Assign the detected boxes to the predicted tracks, the nearest pairs first.

    Returns:
        The ID of the track for the index of each box that continues one.
    """
    pairs = []
    for track_id, track in tracks.items():
        uncertainty = _GATE_PER_S * track.lost_s
        for n, box in enumerate(boxes):
            smaller, larger = sorted([box_size(box), box_size(track.box)])
            distance = norm((box - track.box).reshape(2, 2)).mean() / larger
            if larger < MAX_SIZE_RATIO * smaller and distance < _GATE + uncertainty:
                # A lost track must not take the person behind whom it is hidden.
                pairs.append((distance + uncertainty, n, track_id))
    matches: dict[int, int] = {}
    for _, n, track_id in sorted(pairs):
        if n not in matches and track_id not in matches.values():
            matches[n] = track_id
    return matches


def is_duplicate(
    first: Float[np.ndarray, "K 2"], second: Float[np.ndarray, "K 2"], size: float
) -> bool:
    """Tell whether two sets of keypoints are of one person of this size, px. NaN is ignored."""
    distances = norm(first - second)
    distances = distances[np.isfinite(distances)]
    return bool(len(distances) and distances.mean() < _DUPLICATE_DISTANCE * size)
