"""Choose which of the people in a video get a refined pose.

The refinement takes time for each person, so their number is limited, and spectators are left out
by default.
"""

import logging
from collections import Counter

import numpy as np

from flowpose.errors import advise_key, check
from flowpose.estimates.per_frame import check_any_frame
from flowpose.geometry.frames import FramesHeader
from flowpose.settings.parts import MAX_PEOPLE
from flowpose.types.people import People

# A person's whole track is accepted if the limit on people allows it in most of its frames, or for
# at least this long. Otherwise, a person who enters just before another leaves would get no pose.
_MIN_ROOM_S = 2

_log = logging.getLogger(__name__)


def choose_people(
    people: People, header: FramesHeader, limit: int | None, person: int | None
) -> list[int]:
    """Choose which of the tracked people get a refined pose, to limit the computing time.

    People are added in the order of their IDs. Spectators (small people who hardly move) come last.
    A person is skipped if `limit` people have already been chosen in too many of the frames that
    show this person. To be added, they need a free place in most of their frames, or for at least
    two seconds. They are then kept in all their frames, so some frames may exceed the limit. A
    warning is logged if people are left out.

    Args:
        people: The tracks of all people in the video.
        header: Says which frames of the video are processed. Other frames are ignored.
        limit: The maximum number of people per frame. None means at most five, and no spectators.
        person: The ID of the only person to choose, or None to apply the limit.

    Returns:
        The IDs of the chosen people, ascending.

    Raises:
        InputError: `person` does not appear in the processed frames, or all tracks lie outside
            these frames.
    """
    is_used = np.isin(people.frames, header.index)
    frames, numbers = people.frames[is_used], people.numbers[is_used]
    if len(people.frames):
        check_any_frame(people, header)
    if person:
        problem = f"no such person in the selected frames (number of people: {people.count})"
        check(person in numbers, f"person: {person}", problem, "people.png shows their numbers")
        return [person]
    performers = np.setdiff1d(numbers, people.spectators).tolist()
    spectators = np.intersect1d(numbers, people.spectators).tolist()
    taken, n_taken = [], Counter[int]()
    for number in performers + (spectators if limit else []):
        own = frames[numbers == number].tolist()
        n_free = sum(n_taken[frame] < (limit or MAX_PEOPLE) for frame in own)
        if n_free > len(own) / 2 or n_free >= _MIN_ROOM_S * header.fps:
            taken.append(number)
            n_taken.update(own)
    # A low-confidence track that hardly moves is usually an object, so it needs no warning.
    wanted = performers + [number for number in spectators if number not in people.unsure]
    if left_out := set(wanted) - set(taken):
        most = int(np.bincount(frames[np.isin(numbers, wanted)]).max())
        reason = f"{most} are visible at the same time"
        if not limit and left_out <= set(spectators):
            reason = "spectators are left out"
        message = "poses are estimated for only %d of %d people, because %s (%s)"
        n_people = len(taken) + len(left_out)
        _log.warning(message, len(taken), n_people, reason, advise_key("people", most))
    return sorted(taken)


def choose_main_people(people: People, numbers: list[int]) -> list[int]:
    """Choose the most prominent of the given people in each shot (the video between two cuts).

    People are numbered by decreasing prominence, so this is the person with the lowest ID number.

    Args:
        people: The keypoints of all people in the video.
        numbers: The ID numbers of the people to choose from. People without keypoints are skipped.

    Returns:
        One ID number for each shot in which any of these people appears.
    """
    numbers_by_shot: dict[range, int] = {}
    for number in np.intersect1d(numbers, people.numbers).tolist():
        first = int(people.frames[people.numbers == number][0])
        numbers_by_shot.setdefault(people.header.video.find_shot(first), number)
    return list(numbers_by_shot.values())
