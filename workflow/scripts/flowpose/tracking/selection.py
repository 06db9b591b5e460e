"""Which tracks are of people, and which of these the video is about.

These rules number the people of every source: of flowpose's tracker, of a file and of a model.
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
# Somebody moves if they do so in this fraction of their frames, or for this long without a pause.
_MOVING_FRACTION, _MOVING_S = 0.25, 1.0
# The joints of a living person move against each other by more than this, in sizes/s.
_MIN_LIVING_MOTION = 0.005


def select_people(tracks: list[Tracklet], searched_s: float) -> list[Identity]:
    """Drop the false tracks, group the others by person, and sort these as `rank_people` does.

    Args:
        tracks: All tracks of a shot.
        searched_s: The length of the part of it that was searched, s.
    """
    kept = _drop_false([Identity([track]) for track in tracks], searched_s)
    sure = [person.tracklets[0] for person in kept if not find_doubt(person, searched_s)]
    unsure = [person.tracklets[0] for person in kept if find_doubt(person, searched_s)]
    # Apart, so that a thing cannot become a part of a person who has similar colours.
    people = identify_people(sure) + identify_people(unsure)
    # A track that was cut may leave pieces that are brief, or that are on a thing.
    return _drop_false(people, searched_s)


def describe_people(people: list[Identity], searched_s: float) -> dict[str, Any]:
    """Judge who is unsure, who is a spectator, and how prominent everybody is.

    Args:
        people: The people of one shot, in the order of `rank_people`. The first gets the number 1.
        searched_s: The length of the part of the shot that was searched, s.

    Returns:
        The fields of `People` that have these judgements, by their names.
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
    """Number the people of all shots together: the sure ones first, and then by their prominence.

    Args:
        parts: The people of each shot, numbered from 1, with the fields of `describe_people`.

    Returns:
        `numbers` for the concatenated rows of the parts, and the fields of `describe_people` with
        the new numbers.
    """
    ranked = sorted(
        (n in people.doubts, -prominence, shot, n)
        for shot, people in enumerate(shots)
        for n, prominence in enumerate(people.prominence, 1)
    )
    numbers = {(shot, n): number for number, (*_, shot, n) in enumerate(ranked, 1)}

    def renumber(name: str) -> tuple[int, ...]:
        return tuple(numbers[s, n] for s, people in enumerate(shots) for n in getattr(people, name))

    doubts = [doubt for people in shots for doubt in people.doubts.values()]
    return {
        "numbers": np.array(renumber("numbers"), int),
        "doubts": dict(zip(renumber("doubts"), doubts, strict=True)),
        "prominence": tuple(shots[shot].prominence[n - 1] for shot, n in numbers),
        **{name: renumber(name) for name in ("ending_at_crossing", "spectators", "motionless")},
    }


def _drop_false(people: list[Identity], searched_s: float) -> list[Identity]:
    """Rank people, and drop the brief ones. The first one with a high score may be brief."""
    ranked = rank_people(people, searched_s)
    main = next((person for person in ranked if person.score >= SURE_SCORE), None)
    return [p for p in ranked if p is main or p.is_detected or not is_brief(p, searched_s)]


def _may_be_person(person: Identity) -> bool:
    """Tell whether the score is high enough, or else a detector or some sure poses show them."""
    sure_s = sum(track.seen_s * np.mean(track.scores >= SURE_SCORE) for track in person.tracklets)
    return bool(person.score >= TRACK_SCORE or person.is_detected or sure_s >= _MIN_TRACK_S)


def rank_people(people: list[Identity], searched_s: float) -> list[Identity]:
    """Drop those with a low score. Put the sure ones first, and sort both kinds by prominence."""
    kept = filter(_may_be_person, people)
    return sorted(
        kept, key=lambda p: (bool(find_doubt(p, searched_s)), -p.join("prominence").sum())
    )


def find_doubt(person: Identity, searched_s: float) -> str:
    """Say why a track is unsure, in a clause. For a sure one, this is empty."""
    min_score = TRACK_SCORE if person.is_detected else SURE_SCORE
    if person.score < min_score:
        return f"its score is below {min_score}"
    if is_brief(person, searched_s):
        return "it is seen only briefly"
    return ""


def is_brief(person: Identity, searched_s: float) -> bool:
    """Tell whether somebody is seen as briefly as most false positives."""
    seen_s = sum(track.seen_s for track in person.tracklets)
    min_s = _MIN_TRACK_S if person.score >= SURE_SCORE else _MIN_UNSURE_TRACK_S
    return seen_s < min(min_s, _MIN_TRACK_FRACTION * searched_s)


def is_spectator(person: Identity, main: Identity) -> bool:
    """Tell whether somebody is small beside the main person, and hardly moves."""
    time, moves = person.join("time"), person.join("moves")
    longest_s = max((np.ptp(time[run]) for run in find_runs(moves)), default=0)
    is_small = np.median(person.join("size")) < SMALL * np.median(main.join("size"))
    return bool(is_small and moves.mean() < _MOVING_FRACTION and longest_s < _MOVING_S)
