"""The plain-language summary on a video's web page.

`summarise_people` says how many people were found, and `list_caveats` and `list_doubts` say where
one person's pose should not be trusted.
"""

from collections.abc import Mapping

import numpy as np

from flowpose.arrays import FrameMask, Values
from flowpose.doubts import gather_doubts
from flowpose.errors import advise_key, format_count
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.skeletons import LIMBS
from flowpose.people.person import Person

# A shorter gap is not worth mentioning.
_MIN_GAP_S = 0.25
# More gaps than this are only counted, so that the sentence stays short.
_MAX_LISTED_GAPS = 2
# The kind "versions" compares the scores of a table, so no page has it.
_DOUBTS = {
    "reflection": "This may be a mirror image, with left and right swapped.",
    "sideways": "The video may be on its side or upside down, so that the vertical is wrong.",
    "estimate": "The initial estimate may be wrong.",
    "person": "The estimates may be of somebody or something else.",
    "frames": "Some frames of the video are damaged.",
    "flow": "A given flow does not follow the images.",
    "loss": "The finetuning has raised the loss.",
    "labels": "The labels may be wrong.",
    "unscored": "The labels do not fit the video, and are not scored.",
    "overridden": "Some inputs look wrong, and are used only because of trust_inputs.",
}


def summarise_people(people: Mapping[int, Person], header: FramesHeader) -> str:
    """Write a short text that says how many people were found in a video, and when.

    Low-confidence tracks, which may be animals or objects, are counted separately. The text also
    mentions cuts in the video, and people for whom no pose was estimated.

    Args:
        people: Each person's track and estimated pose, by the person's ID number.
        header: The timestamps of the processed frames, and the cuts of the video.

    Returns:
        One or more sentences, such as "flowpose found 2 people between 0.0 and 6.0 s."
    """
    shown = [person for person in people.values() if person.estimated.any()]
    edges = np.concatenate([_find_edges(own) for own in [p.header for p in shown] or [header]])
    when = f"between {edges.min():.1f} and {edges.max():.1f} s"
    if not shown:
        return f"flowpose found nobody with a usable pose {when}."
    n_sure = sum(person.sure for person in shown)
    n_found = max(n_sure, shown[0].track.n_other_people + shown[0].sure)
    found = [_count(n_found, "person", "people")] if n_found else []
    if n_unsure := len(shown) - n_sure:
        found.append(_count(n_unsure, "unsure track", "unsure tracks"))
    sentences = [f"flowpose found {' and '.join(found)} {when}."]
    if cuts := header.video.cuts:
        sentences.append(f"The video has {len(cuts) + 1} shots. People are counted once per shot.")
    if n_found > n_sure and len(shown) == 1:
        number = shown[0].track.person
        advice = advise_key("person", 2 if number == 1 else 1)
        sentences.append(f"Only person {number} is shown (to choose another, {advice}).")
    elif n_found > n_sure:
        sentences.append(f"No pose was estimated for {n_found - n_sure} of the people.")
    return " ".join(sentences)


def list_caveats(person: Person) -> list[str]:
    """Write sentences that warn the user where a person's estimated pose is unreliable.

    They report a body that is cut off by the image border, a track that may not be a person, times
    at which the pose or a limb is missing, a track that ends in a possible mix-up with another
    person, and joints that were tracked by optical flow instead of being detected.

    Args:
        person: The person's estimated pose over time.

    Returns:
        The sentences. For most poses, the list is empty.
    """
    edges, sentences = _find_edges(person.header), []
    if person.is_cut_off[person.estimated].sum() > person.estimated.sum() / 2:
        sentences.append("The shoulders seem to be outside the image.")
    elif person.track.doubt:
        sentences.append(f"This may be an animal or an object, because {person.track.doubt}.")
    if gaps := "; ".join(_list_gaps(person, edges)):
        sentences.append(f"{gaps.capitalize()}.")
    if person.track.ends_at_crossing:
        sentences.append(f"After {edges[-1]:.1f} s, this person cannot be told apart from another.")
    if n_carried := person.carried.any(1).sum():
        frames = f"{n_carried} of {format_count(len(edges) - 1, 'frame')}"
        sentences.append(f"In {frames}, a joint that the detector lost is tracked by optical flow.")
    return sentences


def _count(n: int, singular: str, plural: str) -> str:
    """Write a count with its noun for running text, such as "one person" or "2 people"."""
    return f"one {singular}" if n == 1 else f"{n} {plural}"


def _find_edges(header: FramesHeader) -> Values:
    """Return the start time of each frame and the end time of the last one, in seconds."""
    duration = max(header.video.n_frames / header.video.fps, header.time[-1])
    return np.append(header.time, min(header.time[-1] + 1 / header.fps, duration))


def list_doubts(person: Person, *shown: object) -> list[str]:
    """Write a sentence for each doubt about a person, and for an unknown path or size.

    `shown` are further results that the page shows with the person, such as scores.
    """
    kinds = {doubt.kind for doubt in gather_doubts(person, *shown)}
    sentences = [sentence for kind, sentence in _DOUBTS.items() if kind in kinds]
    if person.pose.has_doubtful_slope:
        sentences.append("The ground seems to slope, so the vertical and the path may be wrong.")
    elif person.path_unknown.any():
        times = _describe_times(person.path_unknown, _find_edges(person.header)) or "briefly"
        sentences.append(f"The path over the ground is unknown {times}: the camera moves or cuts.")
    if person.metres_guessed:
        sentences.append("No height was given, so all distances in metres are guessed.")
    return sentences


def _list_gaps(person: Person, edges: Values) -> list[str]:
    """Describe in words when a person's whole pose is missing, and when an arm or leg is hidden.

    Each item is a phrase such as "the left arm is not visible from 1.0 to 2.5 s". `edges` has the
    start time of each frame and the end time of the last one, in seconds.
    """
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
    """Describe in words when a per-frame mask is true, such as "from 1.0 to 2.5 s".

    Intervals shorter than 0.25 s are ignored, and the result is "" if none remains. More than two
    intervals are summarised, as in "3 times between 1.0 and 9.0 s". `edges` has the start time of
    each frame and the end time of the last one, in seconds.
    """
    runs = [(edges[run.start], edges[run.stop]) for run in find_runs(mask)]
    runs = [(start, end) for start, end in runs if end - start >= _MIN_GAP_S]
    if len(runs) > _MAX_LISTED_GAPS:
        return f"{len(runs)} times between {runs[0][0]:.1f} and {runs[-1][1]:.1f} s"
    return " and ".join(f"from {start:.1f} to {end:.1f} s" for start, end in runs)
