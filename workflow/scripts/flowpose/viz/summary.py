"""The sentences of the page: who was found, and what is not visible of each person."""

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
# More gaps than this are only counted, so that the sentence stays short.
_MAX_LISTED_GAPS = 2


def summarise_people(people: Mapping[int, Person], header: FramesHeader) -> str:
    """Say who was found in these frames and when, and how many of them have a pose."""
    shown = [person for person in people.values() if person.estimated.any()]
    edges = np.concatenate([_find_edges(own) for own in [p.header for p in shown] or [header]])
    when = f"between {edges.min():.1f} and {edges.max():.1f} s"
    if not shown:
        return f"Nobody has a pose {when}."
    n_sure = sum(person.sure for person in shown)
    n_found = max(n_sure, shown[0].track.n_other_people + shown[0].sure)
    found = [_count(n_found, "person", "people")] if n_found else []
    if n_unsure := len(shown) - n_sure:
        found.append(_count(n_unsure, "unsure track", "unsure tracks"))
    sentences = [f"flowpose found {' and '.join(found)} {when}."]
    if cuts := header.video.cuts:
        sentences.append(f"The video has {len(cuts) + 1} shots, and each counts its people anew.")
    if n_found > n_sure and len(shown) == 1:
        number = shown[0].track.person
        advice = advise_key("person", 2 if number == 1 else 1)
        sentences.append(f"Only number {number} is shown (to choose, {advice}).")
    elif n_found > n_sure:
        sentences.append(f"{n_found - n_sure} of the people got no pose.")
    return " ".join(sentences)


def list_caveats(person: Person) -> list[str]:
    """Say in a few sentences where a pose has gaps or doubts. Most poses have none."""
    edges, sentences = _find_edges(person.header), []
    if person.is_cut_off[person.estimated].sum() > person.estimated.sum() / 2:
        sentences.append("The shoulders seem to be outside the picture.")
    elif person.track.doubt:
        sentences.append(f"This may be an animal or an object, because {person.track.doubt}.")
    if gaps := "; ".join(_list_gaps(person, edges)):
        sentences.append(f"{gaps.capitalize()}.")
    if person.track.ends_at_crossing:
        sentences.append(f"After {edges[-1]:.1f} s, this person cannot be told from another one.")
    if n_carried := person.carried.any(1).sum():
        sentences.append(
            f"The flow has carried a lost joint in {n_carried} of {len(edges) - 1} frames."
        )
    return sentences


def _count(n: int, singular: str, plural: str) -> str:
    return f"one {singular}" if n == 1 else f"{n} {plural}"


def _find_edges(header: FramesHeader) -> Values:
    """Return the start of each frame, and the end of the last one, s."""
    duration = max(header.video.n_frames / header.video.fps, header.time[-1])
    return np.append(header.time, min(header.time[-1] + 1 / header.fps, duration))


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
