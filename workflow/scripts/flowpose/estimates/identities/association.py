"""Associate detected bounding boxes with tracks from frame to frame.

Both flowpose's own tracker and the tracking of other tools' keypoints use this module. As in SORT
(Bewley et al., ICIP 2016), a track's box moves with a constant velocity until a detection corrects
it. Unlike in SORT, boxes are compared by their distance, because at a low frame rate they may not
overlap. Distances are in box sizes, that is, in units of the longer side of the person's box.
"""

from collections.abc import Mapping, Sequence

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import Values
from flowpose.geometry.boxes import BoundingBox, box_centre, box_size, shift_box
from flowpose.geometry.vectors import norm

# A lost track is deleted after this time without a detection. So it survives a short occlusion.
MAX_LOST_S = 1.0
# Two boxes whose sizes differ by this factor or more belong to different people.
MAX_SIZE_RATIO = 1.6
# A detection can match a track if the mean distance of their corners is below _GATE box sizes. The
# limit grows by _GATE_PER_S for each second in which the track has been lost.
_GATE, _GATE_PER_S = 0.3, 0.5
# The velocity is a moving average with this time constant, because limbs make the box jitter.
_VELOCITY_TIME_CONSTANT_S = 0.25
# Two poses show the same person if their mean keypoint distance is below this many box sizes.
_DUPLICATE_DISTANCE = 0.11


class BoxTrack:
    """A person's bounding box, tracked with a constant-velocity motion model.

    Call `predict` once for each new frame, and then `correct` if the person is detected in that
    frame.

    Attributes:
        box: Left, top, right and bottom in the current frame, px.
        velocity: The smoothed velocity of the box's centre in x and y, px/s.
        lost_s: The time since a detection last corrected the box, s.
    """

    def __init__(self, box: BoundingBox) -> None:
        self.box = self._corrected = box
        self.velocity = np.zeros(2)
        self.lost_s = 0.0

    def predict(self, elapsed_s: float, shift: Float[np.ndarray, "2"] | None = None) -> None:
        """Move the box to its predicted position in the next frame.

        Args:
            elapsed_s: The time since the previous frame, s.
            shift: A measured displacement in x and y, px. If None, the box moves with its velocity.
        """
        self.box = shift_box(self.box, self.velocity * elapsed_s if shift is None else shift)
        self.lost_s += elapsed_s

    def correct(self, box: BoundingBox) -> None:
        """Set the box to the one detected in the current frame (px), and update the velocity."""
        if self.lost_s:
            measured = (box_centre(box) - box_centre(self._corrected)) / self.lost_s
            decay = np.exp(-self.lost_s / _VELOCITY_TIME_CONSTANT_S)
            self.velocity = measured + decay * (self.velocity - measured)
        self.box = self._corrected = box
        self.lost_s = 0.0


def match_boxes(tracks: Mapping[int, BoxTrack], boxes: Sequence[BoundingBox]) -> dict[int, int]:
    """Match detected boxes to tracks greedily, starting with the closest pair.

    The distance of two boxes is the mean distance of their upper left and lower right corners. A
    pair is allowed only if the boxes are close and have similar sizes. The longer a track has been
    lost, the larger its search radius, but the lower its priority.

    Args:
        tracks: The tracks by their IDs, already predicted for the current frame.
        boxes: The detections in the current frame, each as left, top, right and bottom in px.

    Returns:
        A mapping from the index of each matched box to the ID of its track. Unmatched boxes are
        left out.
    """
    ids, detected = np.array(list(tracks), int), np.reshape(boxes, (-1, 4))
    predicted = np.reshape([track.box for track in tracks.values()], (-1, 4))
    uncertainty = _GATE_PER_S * np.array([track.lost_s for track in tracks.values()])
    # A crowd has thousands of pairs in each frame. The left edges alone rule out most of them.
    reach = 2 * (_GATE + uncertainty) * MAX_SIZE_RATIO * box_size(predicted)
    rows, columns = np.nonzero(np.abs(detected[:, 0] - predicted[:, :1]) <= reach[:, None])
    old, new, uncertainty = predicted[rows], detected[columns], uncertainty[rows]
    smaller, larger = np.sort([box_size(old), box_size(new)], axis=0)
    distance = norm((new - old).reshape(-1, 2, 2)).mean(1) / larger
    is_near = (larger < MAX_SIZE_RATIO * smaller) & (distance < _GATE + uncertainty)
    # The penalty keeps the track of an occluded person from taking the occluder's box.
    pairs = (values[is_near].tolist() for values in (distance + uncertainty, columns, ids[rows]))
    matches, taken = dict[int, int](), set[int]()
    for _, n, track_id in sorted(zip(*pairs, strict=True)):
        if n not in matches and track_id not in taken:
            matches[n] = track_id
            taken.add(track_id)
    return matches


def find_overlaps(keypoints: Float[np.ndarray, "n K 2"], sizes: Values) -> Bool[np.ndarray, "n n"]:
    """Tell quickly which poses of a frame could be duplicates: those with nearly touching boxes.

    Args:
        keypoints: The keypoints in px, of which each pose has at least one. Others are NaN.
        sizes: Each person's size in px. `is_duplicate` gets that of the column's pose.
    """
    low, high = np.nanmin(keypoints, 1), np.nanmax(keypoints, 1)
    gaps = np.maximum(*(low[:, None, axis] - high[:, axis] for axis in (0, 1)))
    return np.asarray(np.maximum(gaps, gaps.T) < _DUPLICATE_DISTANCE * sizes)


def is_duplicate(
    first: Float[np.ndarray, "K 2"], second: Float[np.ndarray, "K 2"], size: float
) -> bool:
    """Check whether two sets of 2D keypoints are so close that they show the same person.

    Args:
        first: Keypoints in px, shape (K, 2). Missing keypoints are NaN, and are ignored.
        second: The corresponding keypoints of the other detection, px, shape (K, 2).
        size: The person's size in the image, px.

    Returns:
        True if the mean distance is below 11 % of `size`. False if the sets share no keypoint.
    """
    distances = norm(first - second)
    distances = distances[np.isfinite(distances)]
    return bool(len(distances) and distances.mean() < _DUPLICATE_DISTANCE * size)
