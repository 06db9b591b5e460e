"""The sentences at the top of the page: whom it shows, when, and what is not visible."""

from collections.abc import Mapping

import numpy as np

from flowpose.arrays import FrameMask, Values
from flowpose.errors import advise_key
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.skeletons import LIMBS
from flowpose.people.person import Person

# A shorter gap is not worth mentioning.
_MIN_GAP_S = 0.25
# More gaps or people than this are only counted, so that the sentence stays short.
_MAX_LISTED_GAPS, _MAX_LISTED_PEOPLE = 2, 8


def summarise_people(people: Mapping[int, Person], header: FramesHeader) -> list[str]:
    """Say who is shown. A single person gets the sentences of `summarise`."""
    n_shots = len(header.video.cuts) + 1
    about_shots = [f"The video has {n_shots} shots."] if n_shots > 1 else []
    if not people:
        return ["Nobody has a pose.", *about_shots]
    first, *others = people.values()
    if not others:
        return summarise(first) + about_shots
    sure = [number for number, person in people.items() if person.sure]
    shown = [_name_people(sure)] if sure else []
    if n_unsure := len(people) - len(sure):
        shown.append("one unsure track" if n_unsure == 1 else f"{n_unsure} unsure tracks")
    sentences = [f"This page shows {', and '.join(shown)}.", *about_shots]
    if about_shots:
        sentences.append("Each shot has its own ground, and people get new numbers after a cut.")
    if n_unsure:
        sentences.append("An unsure track has a question mark, and may be an animal or an object.")
    if (n_left_out := first.track.n_other_people + first.sure - len(sure)) > 0:
        sentences.append(f"The tracker has found {n_left_out} more.")
    if len({person.shot for person in people.values()}) < len(people):
        sentences.append("Unless their heights were given, their sizes assume a level ground.")
    return sentences


def summarise(person: Person) -> list[str]:
    """Describe a pose in two sentences, and in further ones if it has gaps or doubts."""
    header = person.header
    duration = max(header.video.n_frames / header.video.fps, header.time[-1])
    # The start of each frame, and the end of the last one.
    edges = np.append(header.time, min(header.time[-1] + 1 / header.fps, duration))
    if not person.estimated.any():
        return [f"Nobody was found in the video's {duration:.1f} s."]

    seconds = f"It covers {edges[0]:.1f} to {edges[-1]:.1f} s of the video's {duration:.1f} s"
    if person.track.ends_at_crossing:
        seconds += ", and ends where this person cannot be told from another one"
    sentences = [_name_person(person), f"{seconds}."]
    if gaps := "; ".join(_list_gaps(person, edges)):
        sentences.append(f"{gaps.capitalize()}.")
    if n_carried := person.carried.any(1).sum():
        sentences.append(
            f"The flow has carried a lost joint in {n_carried} of {len(edges) - 1} frames."
        )
    if person.track.doubt:
        sentences.append(f"The track is unsure, because {person.track.doubt}.")
    return sentences


def _name_people(numbers: list[int]) -> str:
    *labels, last = map(str, numbers)
    if len(numbers) > _MAX_LISTED_PEOPLE:
        return f"{len(numbers)} people"
    return f"the people {', '.join(labels)} and {last}" if labels else f"person {last}"


def _name_person(person: Person) -> str:
    """Say who is shown, and how to choose somebody else."""
    kind = "person" if person.sure else "the unsure track"
    sentence = f"This page shows {kind} {person.track.person}"
    if n := person.track.n_other_people:
        others = "one other person" if n == 1 else f"{n} other people"
        advice = advise_key("person", 2 if person.track.person == 1 else 1)
        sentence += f", beside {others} (to choose, {advice})"
    return f"{sentence}."


def _list_gaps(person: Person, edges: Values) -> list[str]:
    """Return a clause for the frames without a pose, and one for each limb that is not visible."""
    has_pose = np.any(person.seen, axis=1)
    gaps = {"the pose is missing": _describe_times(~has_pose, edges)}
    for limb, outer_joints in zip(("leg", "arm"), LIMBS[:, 1:], strict=True):
        is_hidden = has_pose[:, None] & ~person.seen[:, outer_joints].all(1)
        right, left = (_describe_times(side, edges) for side in is_hidden.T)
        if right == left:
            gaps[f"the {limb}s are not visible"] = right
        else:
            gaps[f"the right {limb} is not visible"] = right
            gaps[f"the left {limb} is not visible"] = left
    return [f"{subject} {times}" for subject, times in gaps.items() if times]


def _describe_times(mask: FrameMask, edges: Values) -> str:
    """Return words such as "from 1.0 to 2.5 s", or "" if the mask has no long run."""
    runs = [(edges[run.start], edges[run.stop]) for run in find_runs(mask)]
    runs = [(start, end) for start, end in runs if end - start >= _MIN_GAP_S]
    if len(runs) > _MAX_LISTED_GAPS:
        return f"{len(runs)} times between {runs[0][0]:.1f} and {runs[-1][1]:.1f} s"
    return " and ".join(f"from {start:.1f} to {end:.1f} s" for start, end in runs)
