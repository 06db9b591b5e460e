"""Drop false tracks, and give the remaining people ID numbers, with 1 for the most prominent.

This is the last step of person tracking. It also runs on tracks that are imported from another tool
or come from a user's pose model. A track that is kept despite a low confidence or a very short
duration may show an animal or an object. Such tracks are called "unsure", and are numbered last.
"""

from collections.abc import Callable, Sequence
from typing import Any

import numpy as np

from flowpose.errors import Message
from flowpose.estimates.identities.prominence import SMALL
from flowpose.estimates.identities.tracklets import Identity, Tracklet
from flowpose.estimates.scores import SURE_SCORE, TRACK_SCORE
from flowpose.geometry.interpolation import find_runs
from flowpose.types.people import People

# Shorter tracks are mostly false positives. One with a low score has to last longer.
_MIN_TRACK_S, _MIN_UNSURE_TRACK_S = 0.4, 1.0
# In a very short shot, it is enough if a track lasts for this fraction of it.
_MIN_TRACK_FRACTION = 0.5
# A person is no spectator if they move in this fraction of their frames, or for this long at once.
_MOVING_FRACTION, _MOVING_S = 0.25, 1.0
# The joints of a living person move against each other by more than this, in box sizes/s.
_MIN_LIVING_MOTION = 0.005


def select_people(
    tracks: Sequence[Tracklet], searched_s: float, identify: Callable[[list[Any]], list[Identity]]
) -> list[Identity]:
    """Turn raw tracks into a list of people, with the most prominent person first.

    False positives are dropped, and the tracks that show the same person are linked.

    Args:
        tracks: All tracks of one shot (the video between two cuts).
        searched_s: The duration of the video segment in which people were tracked, s.
        identify: The function that groups some of the tracks, or their pieces, by person.

    Returns:
        The people with high-confidence tracks, followed by the others. Each group is sorted by
        decreasing prominence, a score of size, centrality and motion.
    """
    kept = _drop_false([Identity([track]) for track in tracks], searched_s)
    sure = [person.tracklets[0] for person in kept if not find_doubt(person, searched_s)]
    unsure = [person.tracklets[0] for person in kept if find_doubt(person, searched_s)]
    # The groups are linked separately, so that no object is linked to a person of similar colours.
    people = identify(sure) + identify(unsure)
    # A track that was cut may leave pieces that are brief, or that lie on an object.
    return _drop_false(people, searched_s)


def describe_people(people: list[Identity], searched_s: float) -> dict[str, Any]:
    """Classify tracked people, for example as spectators or as possible false positives.

    Args:
        people: The people of one shot (the video between two cuts), the most prominent first. They
            get the ID numbers 1, 2, ... in this order.
        searched_s: The duration of the video segment in which people were tracked, s.

    Returns:
        Keyword arguments for the table `People`. Three of them list IDs: `spectators` (small people
        who hardly move), `motionless`, and `ending_at_crossing` (people whose track ends as they
        cross another person). `unsure` maps the ID of each possible false positive to the reason
        for suspecting it. `prominence` has a score for each person, which is higher for large,
        central and moving people.
    """
    numbered = list(enumerate(people, 1))
    return {
        "ending_at_crossing": tuple(n for n, p in numbered if p.ends_at_crossing),
        "unsure": {n: doubt for n, p in numbered if (doubt := find_doubt(p, searched_s))},
        "spectators": tuple(n for n, p in numbered if is_spectator(p, people[0])),
        "motionless": tuple(n for n, p in numbered if p.join("motion").mean() < _MIN_LIVING_MOTION),
        "prominence": tuple(float(p.join("prominence").sum()) for p in people),
    }


def number_across_shots(shots: list[People]) -> dict[str, Any]:
    """Give the people of a video with cuts ID numbers that are unique across all its shots.

    The numbers start at 1. People with high-confidence tracks come first. Within each group, the
    people are sorted by decreasing prominence, a score of size, centrality and motion. Nobody is
    re-identified after a cut, so a person who appears in two shots gets two numbers.

    Args:
        shots: The detections of each shot (the part of the video between two cuts), with person IDs
            that start at 1 in every shot. The fields that `describe_people` computes must be filled
            in.

    Returns:
        Keyword arguments for the `People` table of the whole video. `numbers` has the new person ID
        of each detection, with the shots concatenated. The other entries hold the per-person
        information, such as the list `spectators`, with the new IDs.
    """
    ranked = sorted(
        (n in people.unsure, -prominence, shot, n)
        for shot, people in enumerate(shots)
        for n, prominence in enumerate(people.prominence, 1)
    )
    numbers = {(shot, n): number for number, (*_, shot, n) in enumerate(ranked, 1)}

    def renumber(name: str) -> tuple[int, ...]:
        """Translate person IDs that are local to a shot into IDs that are unique in the video.

        `name` is the attribute that lists the IDs in each shot, such as "spectators". The
        translated IDs of all shots are concatenated.
        """
        return tuple(numbers[s, n] for s, people in enumerate(shots) for n in getattr(people, name))

    reasons = [doubt for people in shots for doubt in people.unsure.values()]
    return {
        "numbers": np.array(renumber("numbers"), int),
        "unsure": dict(zip(renumber("unsure"), reasons, strict=True)),
        "prominence": tuple(shots[shot].prominence[n - 1] for shot, n in numbers),
        **{name: renumber(name) for name in ("ending_at_crossing", "spectators", "motionless")},
    }


def _drop_false(people: list[Identity], searched_s: float) -> list[Identity]:
    """Drop the tracked people who are likely false positives, and sort the rest by importance.

    Tracks with very low confidence are dropped. Very brief tracks are dropped too, with two
    exceptions. One is the most prominent high-confidence track. The other is any track that the
    user's own person detector or an external tracking tool has found.
    """
    ranked = rank_people(people, searched_s)
    main = next((person for person in ranked if person.score >= SURE_SCORE), None)
    return [p for p in ranked if p is main or p.is_detected or not is_brief(p, searched_s)]


def _may_be_person(person: Identity) -> bool:
    """Check whether there is enough evidence that a track shows a real person.

    One of these conditions must hold:

    * The confidence score of the whole track reaches `TRACK_SCORE`.
    * The poses have a high confidence score for at least 0.4 s in total.
    * The user's own person detector, or an external tracking tool, has found this person.
    """
    sure_s = sum(track.seen_s * np.mean(track.scores >= SURE_SCORE) for track in person.tracklets)
    return bool(person.score >= TRACK_SCORE or person.is_detected or sure_s >= _MIN_TRACK_S)


def rank_people(people: list[Identity], searched_s: float) -> list[Identity]:
    """Sort tracked people by their importance, and drop those with very low confidence.

    Args:
        people: The people of one shot (the video between two cuts).
        searched_s: The duration of the video segment in which people were tracked, s.

    Returns:
        The people with high-confidence tracks, and then those with low-confidence tracks. Each
        group is sorted by decreasing prominence (size, centrality and motion, summed over the
        frames).
    """
    kept = filter(_may_be_person, people)
    return sorted(
        kept, key=lambda p: (bool(find_doubt(p, searched_s)), -p.join("prominence").sum())
    )


def find_doubt(person: Identity, searched_s: float) -> Message:
    """Give the reason why a tracked person may be a false positive, such as an animal or an object.

    Args:
        person: The person's tracklets.
        searched_s: The duration of the video segment in which people were tracked, s.

    Returns:
        A clause for a warning, such as "it is seen only briefly", or "" if there is no reason for
        doubt.
    """
    min_score = TRACK_SCORE if person.is_detected else SURE_SCORE
    if person.score < min_score:
        return f"its score is below {min_score}"
    if is_brief(person, searched_s):
        return "it is seen only briefly"
    return ""


def is_brief(person: Identity, searched_s: float) -> bool:
    """Check whether a tracked person is visible so briefly that the track may be a false positive.

    Args:
        person: The person's tracklets.
        searched_s: The duration of the video segment in which people were tracked, s.

    Returns:
        True if the person is visible for less than a minimum time. That time is 0.4 s for a track
        with a high confidence score, and 1 s for other tracks. In a very short segment, it is
        reduced to half of `searched_s`.
    """
    seen_s = sum(track.seen_s for track in person.tracklets)
    min_s = _MIN_TRACK_S if person.score >= SURE_SCORE else _MIN_UNSURE_TRACK_S
    return seen_s < min(min_s, _MIN_TRACK_FRACTION * searched_s)


def is_spectator(person: Identity, main: Identity) -> bool:
    """Check whether a tracked person is a bystander, who is small in the image and hardly moves.

    Args:
        person: The person to classify.
        main: The most prominent person in the same part of the video, as the reference for the
            size.

    Returns:
        True if three conditions hold: the person's median size is below 80 % of that of `main`;
        they move in less than a quarter of their frames; and they never move for a whole second.
    """
    time, moves = person.join("time"), person.join("moves")
    longest_s = max((np.ptp(time[run]) for run in find_runs(moves)), default=0)
    is_small = np.median(person.join("size")) < SMALL * np.median(main.join("size"))
    return bool(is_small and moves.mean() < _MOVING_FRACTION and longest_s < _MOVING_S)
