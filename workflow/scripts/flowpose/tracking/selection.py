"""Drop false tracks, and rank and number the remaining people by their prominence.

This is the tracker's last step. The same rules number the people of every source: flowpose's
tracker, another tool's file, and a user's pose model. A track is called unsure if its score is low
or it is very brief, so that it may show an animal or an object. Unsure people get the last numbers.
"""

from typing import Any

import numpy as np

from flowpose.geometry.interpolation import find_runs
from flowpose.tracking.identity import Identity, Tracklet, identify_people
from flowpose.tracking.prominence import SMALL
from flowpose.tracking.scores import SURE_SCORE, TRACK_SCORE
from flowpose.types.people import People

# Shorter tracks are mostly false positives. One with a low score has to last longer.
_MIN_TRACK_S, _MIN_UNSURE_TRACK_S = 0.4, 1.0
# In a very short shot, it is enough if a track lasts for this fraction of it.
_MIN_TRACK_FRACTION = 0.5
# A person is no spectator if they move in this fraction of their frames, or for this long at once.
_MOVING_FRACTION, _MOVING_S = 0.25, 1.0
# The joints of a living person move against each other by more than this, in box sizes/s.
_MIN_LIVING_MOTION = 0.005


def select_people(tracks: list[Tracklet], searched_s: float) -> list[Identity]:
    """Turn the tracks of a shot into a ranked list of people.

    False positives are dropped, tracks are cut at identity switches, and the tracklets of each
    person are linked.

    Args:
        tracks: All tracks of one shot (the video between two cuts).
        searched_s: The duration of the searched part of the shot, s.

    Returns:
        The people, with high-confidence tracks first, and then in the order of decreasing
        prominence.
    """
    kept = _drop_false([Identity([track]) for track in tracks], searched_s)
    sure = [person.tracklets[0] for person in kept if not find_doubt(person, searched_s)]
    unsure = [person.tracklets[0] for person in kept if find_doubt(person, searched_s)]
    # The groups are linked separately, so that no object is linked to a person of similar colours.
    people = identify_people(sure) + identify_people(unsure)
    # A track that was cut may leave pieces that are brief, or that lie on an object.
    return _drop_false(people, searched_s)


def describe_people(people: list[Identity], searched_s: float) -> dict[str, Any]:
    """Classify the people of a shot as spectators, motionless or low-confidence tracks.

    Args:
        people: The people of one shot in ranked order. They are numbered from 1, and the first is
            the main person.
        searched_s: The duration of the searched part of the shot, s.

    Returns:
        Keyword arguments for `People`. `spectators`, `motionless` and `ending_at_crossing` list
        person numbers. `doubts` maps the number of each low-confidence track to the reason.
        `prominence` has each person's prominence, summed over their frames.
    """
    numbered = list(enumerate(people, 1))
    return {
        "ending_at_crossing": tuple(n for n, p in numbered if p.ends_at_crossing),
        "doubts": {n: doubt for n, p in numbered if (doubt := find_doubt(p, searched_s))},
        "spectators": tuple(n for n, p in numbered if is_spectator(p, people[0])),
        "motionless": tuple(n for n, p in numbered if p.join("motion").mean() < _MIN_LIVING_MOTION),
        "prominence": tuple(float(p.join("prominence").sum()) for p in people),
    }


def number_across_shots(shots: list[People]) -> dict[str, Any]:
    """Give the people of all shots unique numbers for the whole video.

    High-confidence tracks come first, and then the order is by decreasing prominence. People are
    not re-identified across shots, so a person gets a new number in each shot.

    Args:
        shots: The people of each shot, numbered from 1 within the shot, with the fields from
            `describe_people`.

    Returns:
        Keyword arguments for `People`: the new `numbers` for the concatenated rows of all shots,
        and `doubts`, `prominence`, `spectators`, `motionless` and `ending_at_crossing` in terms of
        the new numbers.
    """
    ranked = sorted(
        (n in people.doubts, -prominence, shot, n)
        for shot, people in enumerate(shots)
        for n, prominence in enumerate(people.prominence, 1)
    )
    numbers = {(shot, n): number for number, (*_, shot, n) in enumerate(ranked, 1)}

    def renumber(name: str) -> tuple[int, ...]:
        """Concatenate a field of all shots, converting its person numbers to the new ones."""
        return tuple(numbers[s, n] for s, people in enumerate(shots) for n in getattr(people, name))

    doubts = [doubt for people in shots for doubt in people.doubts.values()]
    return {
        "numbers": np.array(renumber("numbers"), int),
        "doubts": dict(zip(renumber("doubts"), doubts, strict=True)),
        "prominence": tuple(shots[shot].prominence[n - 1] for shot, n in numbers),
        **{name: renumber(name) for name in ("ending_at_crossing", "spectators", "motionless")},
    }


def _drop_false(people: list[Identity], searched_s: float) -> list[Identity]:
    """Rank people, and drop the likely false positives: those with low scores or brief tracks.

    A brief track is retained if a user's detector or another tool has confirmed it, or if it is the
    highest-ranked track with a high score.
    """
    ranked = rank_people(people, searched_s)
    main = next((person for person in ranked if person.score >= SURE_SCORE), None)
    return [p for p in ranked if p is main or p.is_detected or not is_brief(p, searched_s)]


def _may_be_person(person: Identity) -> bool:
    """Check whether a track has enough evidence of a real person to be retained.

    Any of these is enough: a sufficient track score, a confirmation by a user's detector or another
    tool, or poses with a high score for at least 0.4 s.
    """
    sure_s = sum(track.seen_s * np.mean(track.scores >= SURE_SCORE) for track in person.tracklets)
    return bool(person.score >= TRACK_SCORE or person.is_detected or sure_s >= _MIN_TRACK_S)


def rank_people(people: list[Identity], searched_s: float) -> list[Identity]:
    """Sort people by their importance in the video, dropping tracks with very low scores.

    Args:
        people: The people of one shot.
        searched_s: The duration of the searched part of the shot, s.

    Returns:
        The people with high-confidence tracks, and then those with low-confidence tracks. Each
        group is sorted by decreasing prominence (size, centrality and motion, summed over the
        frames).
    """
    kept = filter(_may_be_person, people)
    return sorted(
        kept, key=lambda p: (bool(find_doubt(p, searched_s)), -p.join("prominence").sum())
    )


def find_doubt(person: Identity, searched_s: float) -> str:
    """Give the reason why a track may be a false positive, such as an animal or an object.

    Args:
        person: The person's tracklets.
        searched_s: The duration of the searched part of the shot, s.

    Returns:
        A clause for a warning, such as "it is seen only briefly". The string is empty for a
        high-confidence track.
    """
    min_score = TRACK_SCORE if person.is_detected else SURE_SCORE
    if person.score < min_score:
        return f"its score is below {min_score}"
    if is_brief(person, searched_s):
        return "it is seen only briefly"
    return ""


def is_brief(person: Identity, searched_s: float) -> bool:
    """Check whether a person is visible for as short a time as a typical false positive.

    Args:
        person: The person's tracklets.
        searched_s: The duration of the searched part of the shot, s.

    Returns:
        True if the person is visible for less than 0.4 s, or for less than 1 s if the track's score
        is not high. A person who is visible for half of `searched_s` is never brief.
    """
    seen_s = sum(track.seen_s for track in person.tracklets)
    min_s = _MIN_TRACK_S if person.score >= SURE_SCORE else _MIN_UNSURE_TRACK_S
    return seen_s < min(min_s, _MIN_TRACK_FRACTION * searched_s)


def is_spectator(person: Identity, main: Identity) -> bool:
    """Check whether a person is a spectator: smaller than the main person, and hardly moving.

    Args:
        person: The person to classify.
        main: The most prominent person of the same shot.

    Returns:
        True if the person's median size is below 80 % of the main person's, and the person moves in
        less than a quarter of their frames and never for a whole second.
    """
    time, moves = person.join("time"), person.join("moves")
    longest_s = max((np.ptp(time[run]) for run in find_runs(moves)), default=0)
    is_small = np.median(person.join("size")) < SMALL * np.median(main.join("size"))
    return bool(is_small and moves.mean() < _MOVING_FRACTION and longest_s < _MOVING_S)
