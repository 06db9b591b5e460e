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
    """Select the 3D poses that belong to one person, who is identified by their 2D keypoints.

    This is needed if poses and keypoints come from different tools, which number the people
    differently. In each frame, the bounding boxes of the poses are compared with those of the
    keypoints. A pose matches the person if each is the other's best match by intersection over
    union. A track of poses is selected if it matches in most of the frames that it shares with the
    person. Several tracks may be selected, for example before and after an occlusion.

    Poses without bounding boxes are assumed to be of one person, and are returned unchanged.

    Args:
        poses: The 3D poses of all people.
        keypoints: The 2D keypoints of all people.
        number: The person's ID in `keypoints`, from 1.

    Returns:
        The person's poses, at most one for each frame.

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
    remedy = "check that both are of the same video and frames and in px, or choose another person"
    check(len(rows), poses.source, problem, remedy)
    # If two tracks of poses share a frame, take the track with more matching frames.
    rows = rows[np.argsort(-n_matches[poses.numbers[rows]], kind="stable")]
    return poses.select_rows(rows[np.unique(poses.frames[rows], return_index=True)[1]])


def _find_overlapping(people: People, rows: Indices, others: People, fraction: float) -> Indices:
    """Match detections of people to another tool's detections, by bounding-box overlap per frame.

    Args:
        people: The detections of the first tool, one for each person in each frame.
        rows: The indices of the detections in `people` to match.
        others: The detections of the second tool.
        fraction: A box in `others` can match only if it covers more than this fraction of the box
            in `people`.

    Returns:
        For each index in `rows`, the index of the detection in `others` that is in the same frame
        and has the highest intersection over union. It is -1 if no box overlaps enough.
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
