"""Match 3D poses to a person's 2D keypoints when the two come from different sources.

Each source numbers its people on its own, so the match is made by the overlap of bounding boxes.
"""

import numpy as np

from flowpose.arrays import Indices
from flowpose.errors import check
from flowpose.types.people import People

# To match some keypoints, a pose's bounding box must cover this fraction of their bounding box. The
# reverse is not required, because the keypoints may lack most of the body.
_MIN_COVERED = 0.3


def match_poses(poses: People, keypoints: People, number: int) -> People:
    """Select the 3D poses that belong to one person of the 2D keypoints, by bounding-box overlap.

    A track of poses belongs to the person if, in most of their common frames, the pose and the
    person's keypoints are each other's best overlap. Several tracks may match, for example before
    and after an occlusion. Poses without bounding boxes are assumed to be of one person, and are
    returned unchanged.

    Args:
        poses: The 3D poses of all people.
        keypoints: The 2D keypoints of all people.
        number: The number of the person among the keypoints, from 1.

    Returns:
        The person's poses, with at most one row for each frame.

    Raises:
        InputError: No track of poses matches this person.
    """
    if poses is keypoints:
        return poses.select_person(number)
    if not (poses.has_boxes and len(poses.frames)):
        return poses
    own = np.flatnonzero(keypoints.numbers == number)
    best = _find_overlapping(keypoints, own, poses, _MIN_COVERED)
    is_mutual = (best >= 0) & (_find_overlapping(poses, best, keypoints, 0.0) == own)
    is_common = np.isin(poses.frames, keypoints.frames[own])
    n_matches, n_common = (
        np.bincount(poses.numbers[rows], minlength=poses.count + 1)
        for rows in (best[is_mutual], is_common)
    )
    rows = np.flatnonzero((n_matches > n_common / 2)[poses.numbers])
    problem = f"no pose overlaps the keypoints of person {number} in {keypoints.source}"
    remedy = "are both of the same video and frames, and in px? If so, choose another person"
    check(len(rows), poses.source, problem, remedy)
    # If two tracks of poses share a frame, take the track with more matching frames.
    rows = rows[np.argsort(-n_matches[poses.numbers[rows]], kind="stable")]
    return poses.select_rows(rows[np.unique(poses.frames[rows], return_index=True)[1]])


def _find_overlapping(people: People, rows: Indices, others: People, fraction: float) -> Indices:
    """For each given detection, find the best-overlapping box of another source in the same frame.

    Args:
        people: The first source, with one row for each person in each frame.
        rows: The indices of the rows of `people` to match.
        others: The second source.
        fraction: A candidate must cover more than this fraction of the box in `people`.

    Returns:
        For each of the `rows`, the index of the candidate in `others` with the highest intersection
        over union, or -1 if there is no candidate.
    """
    frames, boxes = people.frames[rows], people.boxes[rows, None]
    starts, stops = np.searchsorted(others.frames, [frames, frames + 1])
    candidates = starts[:, None] + np.arange((stops - starts).max(initial=1))
    pairs = np.array(np.broadcast_arrays(boxes, others.boxes.take(candidates, 0, mode="clip")))
    low, high = pairs[..., :2], pairs[..., 2:]
    intersection = (high.min(0) - low.max(0)).clip(0).prod(-1)
    areas = (high - low).prod(-1)
    union = areas.sum(0) - intersection
    overlaps = (candidates < stops[:, None]) & (intersection > fraction * areas[0])
    iou = np.divide(intersection, union, out=np.zeros_like(union), where=overlaps)
    return np.where(overlaps.any(1), starts + iou.argmax(1), -1)
