"""Parse the track IDs that another tool has given to people, and discard unreliable ones.

Many formats have a field for an ID even if the tool has not tracked anybody. The field then holds a
placeholder, or just the person's position in the list of their frame.
"""

import logging
import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import pairwise

import numpy as np
from jaxtyping import Shaped

from flowpose.arrays import Indices
from flowpose.geometry.boxes import box_size
from flowpose.geometry.vectors import is_finite, norm
from flowpose.io.joints.plausibility import compute_max_shift
from flowpose.types.people import People

# Two detections show the same person if their keypoints are nearer than this, in sizes of a person.
_SAME_PERSON = 0.11
# An ID may have leapt to another person if it moves by more than this fraction of the distance that
# a human can cover in that time. The fraction is below 1, because people may stand close together.
_LEAP_FRACTION = 0.6
# An ID is ignored if more than this fraction of its detections share a frame with another person
# who has the same ID.
_MAX_DOUBLED = 0.1
# IDs that may be counts overrule the boxes only if the posture then changes by less than this
# fraction of its change according to the boxes.
_MAX_POSTURE_RATIO = 0.5

ToolIds = Shaped[np.ndarray, "n"]  # text; "" for a row without an ID

_log = logging.getLogger(__name__)


def parse_ids(values: Sequence[object]) -> ToolIds:
    """Convert another tool's track IDs to strings, with "" for detections that have no real ID.

    None, NaN and negative numbers are placeholders. So is 0, if no detection has another ID.

    Args:
        values: The ID field of each detection, as the file has it. OpenPose and AlphaPose wrap an
            ID in a list.

    Returns:
        An array of strings, shape (n,).

    Examples:
        >>> parse_ids([7, 7.0, [3], "Ada", 0, None, [-1]]).tolist()
        ['7', '7', '3', 'Ada', '0', '', '']
    """
    ids = np.array([parse_id(value) for value in values], str)
    return np.full(len(ids), "") if set(ids) <= {"", "0"} else ids


def parse_id(value: object) -> str:
    """Convert one track ID to a string, or to "" if it is None, NaN, negative or an empty list."""
    if isinstance(value, list):
        return parse_id(value[0]) if value else ""
    if isinstance(value, int | float | np.number):
        return f"{value:.15g}" if float(value) >= 0 else ""
    return "" if value in (None, "-1") else str(value)


def drop_false_ids(shot: People) -> ToolIds | None:
    """Discard the track IDs from another tool that do not consistently belong to one person.

    Two kinds of error are detected:

    * Two people in one frame have the same ID. The ID is discarded in that frame. If this affects
      over 10 % of its detections, it is discarded in all frames.
    * An ID jumps to the person who had another ID in the previous frame. Both IDs are discarded in
      all frames.

    A warning lists the IDs that were discarded in all frames.

    Args:
        shot: The detections between two cuts of the video, with one row for each person in each
            frame.

    Returns:
        The ID of each detection, with "" where it was discarded. None if the tool gave no IDs.
    """
    ids, keypoints, sizes = shot.tool_ids, shot.keypoints, box_size(shot.boxes)
    if ids is None or not any(ids):
        return ids

    def measure(row: int | np.integer, other: int | np.integer) -> float:
        """Compute the median keypoint distance between two detections, relative to their box size.

        The arguments are the indices of the detections. The result is NaN if they share no
        keypoint.
        """
        distances = norm(keypoints[row] - keypoints[other]) / max(sizes[row], sizes[other])
        known = distances[np.isfinite(distances)]
        return float(np.median(known)) if len(known) else np.nan

    rows = np.flatnonzero(ids != "")
    frames = np.split(rows, np.flatnonzero(np.diff(shot.frames[rows])) + 1)
    pairs = (pair for frame in frames for pair in _pair_by_id(ids, frame, frame))
    doubled = [(a, b) for a, b in pairs if a < b and measure(a, b) > _SAME_PERSON]
    is_doubled = np.isin(np.arange(len(ids)), doubled)
    false = {name for name in set(ids[is_doubled]) if is_doubled[ids == name].mean() > _MAX_DOUBLED}
    for before, after in pairwise(frames):
        elapsed_s = (shot.frames[after[0]] - shot.frames[before[0]]) / shot.header.video.fps
        limit = _LEAP_FRACTION * compute_max_shift(np.array(elapsed_s))
        for old, new in _pair_by_id(ids, before[~is_doubled[before]], after[~is_doubled[after]]):
            if measure(old, new) > limit:
                others = {ids[other] for other in before if measure(other, new) < _SAME_PERSON}
                false |= {ids[new], *others} if others else set()
    if false:
        message = (
            "%s: the IDs %s are ignored from frame %d to %d, because each is on two people at once "
            "or leaps from one person to another. flowpose tracks these people itself (correct "
            "the IDs, or remove them if they only count the people of each frame)"
        )
        _log.warning(message, shot.source, ", ".join(sorted(false)), *shot.frames[[0, -1]])
    return np.where(np.isin(ids, list(false)) | is_doubled, "", ids)


def _pair_by_id(ids: ToolIds, first: Indices, second: Indices) -> Iterator[tuple[int, int]]:
    """Yield each pair of one of the first detections and one of the second that has its ID."""
    by_id = defaultdict(list)
    for row in second.tolist():
        by_id[ids[row]].append(row)
    return ((row, other) for row in first.tolist() for other in by_id[ids[row]])


def may_be_counts(shot: People) -> bool:
    """Check whether another tool's IDs could be mere counts of the people in each frame.

    That is so if every frame with k IDs has the numbers 1 to k, or every such frame 0 to k - 1. A
    name such as "person_1" stands for its number. A real tracker gives such IDs, too, until it
    misses the first person while it sees the second.

    Args:
        shot: The detections between two cuts of the video.
    """
    if shot.tool_ids is None or not (has_id := shot.tool_ids != "").any():
        return False
    endings = [re.search(r"\d+$", name) for name in shot.tool_ids[has_id]]
    numbers = [int(ending[0]) for ending in endings if ending]
    if len(numbers) < len(endings) or (first := min(numbers)) > 1:
        return False
    present = set(zip(shot.frames[has_id].tolist(), numbers, strict=True))
    return all(number == first or (frame, number - 1) in present for frame, number in present)


def confirm_ids(shot: People, labels: Indices) -> bool:
    """Check IDs that may be mere counts against flowpose's own tracking by bounding boxes.

    Both give each detection a predecessor: the latest earlier detection of the same person. The IDs
    are confirmed if the predecessors are the same. Boxes can swap two people who meet, so an ID may
    also name another predecessor, provided that its posture is clearly more similar. If the IDs are
    not confirmed, a warning is logged.

    Args:
        shot: The detections between two cuts of the video, with the tool's IDs.
        labels: The person of each detection according to the boxes; 0 for a false detection.
    """
    assert shot.tool_ids is not None
    keypoints = shot.keypoints
    latest_by_id, latest_by_box = dict[str, int](), dict[int, int]()

    def measure_change(row: int, earlier: int | None) -> float:
        """Measure the change of posture in px, without the translation. NaN if it is unknown."""
        if earlier is None:
            return np.nan
        moves = keypoints[row] - keypoints[earlier]
        moves = moves[is_finite(moves)]
        return float(norm(moves - moves.mean(0)).mean()) if len(moves) else np.nan

    for row in np.flatnonzero((labels > 0) & (shot.tool_ids != "")).tolist():
        by_id, by_box = latest_by_id.get(shot.tool_ids[row]), latest_by_box.get(labels[row])
        latest_by_id[shot.tool_ids[row]] = latest_by_box[labels[row]] = row
        if by_id == by_box:
            continue
        # The margin of 1 px keeps rounding from deciding between two equal postures.
        if not measure_change(row, by_id) + 1 < _MAX_POSTURE_RATIO * measure_change(row, by_box):
            message = (
                "%s: the IDs are ignored from frame %d to %d, because they seem only to count the "
                "people of each frame: in frame %d, the ID %s passes to another person. flowpose "
                "tracks the people itself (if the IDs are right, add 10 to each)"
            )
            where = *shot.frames[[0, -1, row]], shot.tool_ids[row]
            _log.warning(message, shot.source, *where)
            return False
    return True
