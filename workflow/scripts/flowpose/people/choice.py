"""Choosing the people of a video who get a pose."""

import logging
from collections import Counter

import numpy as np

from flowpose.errors import advise_key, check
from flowpose.geometry.frames import FramesHeader
from flowpose.people.checks import check_any_frame
from flowpose.types.people import People

# Somebody is taken with their whole track if there is room in most of it, or for this long.
# Otherwise, one who enters just before another one leaves would get no pose at all.
_MIN_ROOM_S = 2

_log = logging.getLogger(__name__)


def choose_people(
    people: People, header: FramesHeader, limit: int, person: int | None
) -> list[int]:
    """Take only `person`, or everybody but the spectators for whom there is room for long enough.

    Args:
        header: The frames that are used.
        limit: How many people have room at the same time.

    Returns:
        Their numbers, ascending. A warning says if there was no room for somebody.

    Raises:
        InputError: There is no such person, or the people are only in other frames.
    """
    is_used = np.isin(people.frames, header.index)
    frames, numbers = people.frames[is_used], people.numbers[is_used]
    if len(people.frames):
        check_any_frame(people, header)
    if person:
        problem = f"the video has {people.count}"
        check(person in numbers, f"person: {person}", problem, "see people.png")
        return [person]
    performers = np.setdiff1d(numbers, people.spectators).tolist()
    taken, n_taken = [], Counter[int]()
    for number in performers:
        own = frames[numbers == number].tolist()
        n_free = sum(n_taken[frame] < limit for frame in own)
        if n_free > len(own) / 2 or n_free >= _MIN_ROOM_S * header.fps:
            taken.append(number)
            n_taken.update(own)
    if len(taken) < len(performers):
        most = int(np.bincount(frames[np.isin(numbers, performers)]).max())
        message = "only %d of %d people are taken, as %d are seen at the same time (%s)"
        _log.warning(message, len(taken), len(performers), most, advise_key("people", most))
    return taken


def choose_main_people(people: People, numbers: list[int]) -> list[int]:
    """Keep the first of these people who has keypoints in each shot."""
    numbers_by_shot: dict[range, int] = {}
    for number in np.intersect1d(numbers, people.numbers).tolist():
        first = int(people.frames[people.numbers == number][0])
        numbers_by_shot.setdefault(people.header.video.find_shot(first), number)
    return list(numbers_by_shot.values())
